"""Trains and samples many networks of one shape as a single stacked network."""
