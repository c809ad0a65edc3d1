"""The first stage of a player, which decides what its generator sees of the private rows."""
