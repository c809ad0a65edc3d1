"""The section `audit`, which defines what a run keeps for membership inference."""
