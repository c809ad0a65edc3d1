"""Recordings, images and texts in files, and the encoders that turn them into features."""
