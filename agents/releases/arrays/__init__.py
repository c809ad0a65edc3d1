"""The stand-ins for images and other arrays."""
