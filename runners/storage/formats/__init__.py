"""Converts what earlier releases have stored.

This is the only package that knows their formats. Its functions convert what was read and write nothing, so read-only
folders and URLs open too. They recognise a format by its content, because resuming overwrites the number in
`about.json`.
"""

import lazy_loader as _lazy

__getattr__, __dir__, __all__ = _lazy.attach_stub(__name__, __file__)
