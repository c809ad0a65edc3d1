"""The random numbers of plain modules, which depend only on the player and its move."""
