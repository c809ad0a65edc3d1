"""Derives the trials of a study from its definition. Nothing is played or written."""
