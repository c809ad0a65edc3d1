"""Finds, as early as possible, what a study asks for but cannot get."""
