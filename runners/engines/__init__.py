"""Engines play a game and yield observations of it.

`base.py` defines the interface of engines. The engines `Rounds` and `Virtual` are in `local/`, the Ray engine
`Cluster` is in `cluster/`, and the vectorised engine `Fleet` is in `fleet/`. `registry.py` builds an engine from a name
and options.
"""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
