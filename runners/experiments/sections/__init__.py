"""The sections of an experiment file. Each has its keys, with their descriptions and conditions, and its builder."""
