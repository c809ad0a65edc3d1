"""The columns of a study's table and curves: their values, checks and titles."""
