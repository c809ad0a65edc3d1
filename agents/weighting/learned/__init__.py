"""The weighting rule `learned`, which chooses weights and neighbours by cross-validation."""
