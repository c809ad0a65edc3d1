"""Players, their messages, mailboxes and generative models, and the Ray actor that hosts them."""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
