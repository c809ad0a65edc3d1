"""Helpers for plain Python values: numbers, sequences and mappings."""
