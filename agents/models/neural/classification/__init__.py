"""The classifier networks of personal models, and their training."""
