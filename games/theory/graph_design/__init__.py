"""Graph design: the search for the weights and edges with the least predicted error."""
