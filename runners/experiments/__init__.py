"""Experiment files, and the construction of the games that they describe."""
