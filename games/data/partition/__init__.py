"""The partition of rows among players, and into training, held-out and test rows."""
