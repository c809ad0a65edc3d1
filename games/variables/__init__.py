"""The variables of which a `Space` consists, and the forms in which their values are held."""
