"""The stand-ins for the rows of a table."""
