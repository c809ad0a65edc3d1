"""The baselines of the game, in which peers, or clients and their server, exchange parameters."""
