"""The baselines of the game, in which players merge parameters, or forward rows or generators."""
