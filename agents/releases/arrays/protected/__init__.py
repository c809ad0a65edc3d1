"""The default protection of a mixture: moments of the private rows with as much noise as hides their members."""
