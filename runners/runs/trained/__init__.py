"""The trained models of a run: storing them, and generating or classifying rows with them."""
