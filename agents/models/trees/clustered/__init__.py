"""The clusters of the table model, and their local Gaussians."""
