"""Holds equal networks as one population, and computes many of them in one step."""
