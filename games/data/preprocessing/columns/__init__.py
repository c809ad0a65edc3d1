"""The kinds, categories and scales of the columns of a table."""
