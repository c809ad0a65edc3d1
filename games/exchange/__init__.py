"""The methods by which players exchange parameters instead of synthetic rows. They are the baselines of the game."""
