"""Runs and studies of a user's own data, with the assumptions of a draft."""
