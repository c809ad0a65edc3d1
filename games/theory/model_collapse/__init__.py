"""Predictions of model collapse."""
