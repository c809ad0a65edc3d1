"""Readers, which turn files into raw values."""
