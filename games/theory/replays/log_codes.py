"""The special values in a log of moves. Players write them without importing the theory."""

RESTORED = -1
"""In place of the graph's number, it marks a row that reports a return to the state after the row's move."""

CLIPPED = 2**31 - 1
"""The value that stands for all sequence numbers that are too large for a log."""
