"""The keys of the section `gossip`, whose schema and descriptions are the fields of `games.Gossip` itself."""

from dataclasses import fields

from ....games import Gossip
from .section import Key, NoEffect

_CONDITIONS = {
    "order": (
        NoEffect(
            lambda s, e: s.fan_out is None and s.order == "round-robin",
            "all neighbours are chosen",
            "set gossip.fan_out",
        ),
    ),
    "fresh": (
        NoEffect(
            lambda s, e: s.style == "pull", "pulled batches are always fresh", "set gossip.style=push or push-pull"
        ),
    ),
}

GOSSIP_KEYS = {
    **{one.name: Key(conditions=_CONDITIONS.get(one.name, ()), **one.metadata["key"]) for one in fields(Gossip)},
    "memory.window": Key(label="memory", unit="messages per neighbour"),
    "memory.budget": Key(label="memory", unit="rows per neighbour"),
}
