"""Graph design: the search for the edges and weights on which players reach the pooled data soonest."""
