"""The game, in which players exchange synthetic rows."""
