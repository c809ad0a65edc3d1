"""The replay of a run, which computes the expected errors from the moves that the players made."""
