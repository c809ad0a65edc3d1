"""Plays the trials of a study, in this process or as Ray tasks."""
