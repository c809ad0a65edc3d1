"""Rows in the names and units of the user's data."""
