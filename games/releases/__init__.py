"""The one noisy release of a player with a privacy budget: its secret noise, its storage, and warnings about it."""
