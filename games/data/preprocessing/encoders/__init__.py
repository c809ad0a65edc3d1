"""Encoders, which turn recordings, images and texts into features."""
