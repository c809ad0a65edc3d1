"""The partitions and the planned failures of a simulated network, in the form that a run stores."""

import sys
from collections.abc import Iterable
from typing import Literal, TypedDict

from .base import BaseEngine

_FOREVER = sys.float_info.max
"""The end of a partition that never heals, because JSON has no infinity."""


class Outage(TypedDict):
    """A partition from `start` to `end` in simulated time, or an event of a player, for which both are equal.

    The kind `down` stands for a failure or a leave, and `up` for a return or a join.
    """

    kind: Literal["partition", "down", "up"]
    start: float
    end: float


def outages_of(engine: BaseEngine, since: float = 0.0, until: float = _FOREVER) -> list[Outage]:
    """Returns the partitions and planned events of an engine's network, clipped to a period of simulated time.

    The period includes `since` and excludes `until`. Random churn is not included.
    """
    network = engine.options.get("network")
    if network is None:
        return []
    outages = [Outage(kind="partition", start=one.start, end=one.end) for one in network.partitions]
    for time, _, event in network.events:
        outages.append(Outage(kind="up" if event in ("up", "join") else "down", start=time, end=time))
    return clipped(outages, since, until)


def clipped(outages: Iterable[Outage], since: float, until: float = _FOREVER) -> list[Outage]:
    """Returns the parts of outages that lie in a period; see `outages_of`."""
    return [
        Outage(kind=one["kind"], start=float(max(one["start"], since)), end=float(min(one["end"], until)))
        for one in outages
        if one["start"] < until and (one["start"] >= since or one["end"] > since)
    ]
