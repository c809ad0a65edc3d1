"""The error that is raised if the parts of a game do not fit together."""


class GameError(ValueError):
    """The parts of a game do not fit together.

    It differs from `AlphaError` and the other graph errors, which concern only the graph, and from `BatchError`, which
    concerns only rows.
    """
