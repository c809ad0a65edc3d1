"""Passes the named arrays of an exchange method to the sender, and lets the method inspect received ones."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from ...games import Batch, BatchError, Space
from ...games.adversaries import Poisoner
from ...games.exchange.arrays import arrays_in
from ..sender import Generate, Generated, Speaker
from .interface import Participant


def array_speaker(player: Participant, space: Space) -> Speaker:
    """Returns a sender of single rows over `space`, which are not rounded. A poisoner alters training rows instead."""
    spec = player.spec
    attack = None if isinstance(spec.conduct, Poisoner) else spec.conduct
    sending = replace(spec, samples=1, conduct=attack, gossip=replace(spec.gossip, encoding="plain"))
    return Speaker(player.name, space, sending, player.mailbox, player.streams)


def supplying(content: Batch) -> Generate:
    """Returns the function from which the sender, or an attack, gets the content of a message.

    Only a flooding attack asks for several copies, and receivers reject them.
    """

    def supply(copies: int) -> Generated:
        if copies == 1:
            return content, None
        return content.select(np.zeros(copies, np.intp)), None

    return supply


def require_accepted(accepts: Callable[..., object], content: Batch, setting: Any) -> None:
    """Raises `BatchError` unless `accepts(arrays, setting)` is true.

    An exception rejects the message too, so that a method need not foresee each way in which a message can be wrong.
    """
    try:
        is_accepted = bool(accepts(arrays_in(content), setting))
    except Exception as error:
        raise BatchError("content", f"the exchange method cannot read the message: {error!r}") from error
    if not is_accepted:
        raise BatchError("content", "the exchange method does not accept the message")
