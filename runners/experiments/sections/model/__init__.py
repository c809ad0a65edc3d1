"""The section `model`, which defines what the players train."""
