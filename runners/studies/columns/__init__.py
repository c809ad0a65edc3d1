"""The columns of a study's table: their values, checks and titles."""
