"""Reuses the finished trials of a study after the study has been changed."""
