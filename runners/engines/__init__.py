"""Engines play a game and yield what is seen of it.

`rounds` and `virtual` are one loop, in `loop.py`. `ray` is in `cluster/`, and `fleet` in `fleet.py`.
"""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
