"""Engines play a game and yield observations of it.

`base.py` defines their interface. `Rounds` and `Virtual` (`local.py`) share the loop in `loop.py`, `Cluster` is in
`cluster/`, and `Fleet` (`fleet_engine.py`) runs `fleet.py`. `registry.py` builds an engine from a name and options.
"""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
