"""Preprocessing, which turns raw values into variables with common kinds, categories and scales."""
