"""Checks of what the settings of a game allow, and warnings about their limits."""
