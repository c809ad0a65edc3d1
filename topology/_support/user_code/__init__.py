"""Identifies the user's code, so that results are reused only while it is unchanged."""
