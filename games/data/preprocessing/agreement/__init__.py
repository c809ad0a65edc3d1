"""Gives sources that were converted on their own the same classes, categories, kinds and scales."""
