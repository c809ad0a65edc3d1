"""The keys of a fleet's random streams."""

NOISE = 0
"""The sampling noise of messages in rounds."""

CLOCK_NOISE = 1
"""The sampling noise of messages on Poisson clocks."""

EVENTS = 2
"""The ticks of clocks, and the losses of messages."""

MEASURE = 4
"""The rows that are generated for measurements."""
