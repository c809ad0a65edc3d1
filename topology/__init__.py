"""Communication graphs of players, their weights α, and quantities that depend on the graph alone."""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
