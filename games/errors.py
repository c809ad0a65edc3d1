"""The error for parts of a game that do not fit together."""


class GameError(ValueError):
    """The parts of a game do not fit together.

    Not `AlphaError` and its kin, which are about the graph alone, and not `BatchError`, about rows alone.
    """
