"""What follows from the specification of a player."""
