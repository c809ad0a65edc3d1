"""Generative models that do not need PyTorch, and the protocol that all models implement."""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
