"""The default model for tables, which draws each column from a decision tree on the columns drawn before it."""
