"""The last stage of a player, which decides where the rows of its messages come from."""
