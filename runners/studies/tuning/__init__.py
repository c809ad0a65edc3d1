"""Chooses the settings of each method on validation rows."""
