"""Reads the raw cells of a table from each file format."""
