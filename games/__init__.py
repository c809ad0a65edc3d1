"""Definitions of games: variables, exponential families, equilibria, predictions, data sets and their splits."""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
