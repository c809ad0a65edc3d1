"""The scores of a player's models, their gains over training alone, and their estimated regret."""
