"""The default model for tables. It draws each column from a decision tree, conditional on the earlier columns."""
