"""Measures the accuracy and the cost of forecasts, and plays the graph that the optimiser proposes."""
