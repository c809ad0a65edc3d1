"""The section `data`, which defines the private rows of the players."""
