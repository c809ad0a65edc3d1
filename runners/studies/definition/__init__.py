"""The definition of a study: its keys, its input files and the order of its settings."""
