"""Single variables, of which a `Space` consists."""
