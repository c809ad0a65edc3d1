"""The steps that a run was asked to take after play."""
