"""The networks of personal models, and their training."""
