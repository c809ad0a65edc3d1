"""The stand-ins for texts."""
