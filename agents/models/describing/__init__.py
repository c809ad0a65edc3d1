"""What the runners know about a generator, and what they tell it about a game."""
