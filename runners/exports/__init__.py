"""The outputs that are written for both runs and studies."""
