"""The declared columns of a table, and the rules between its columns."""
