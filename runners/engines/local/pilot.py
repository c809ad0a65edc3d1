"""The engines of pilot runs, which play only the timing of a game, to predict it before it is played."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ....topology import GraphSequence
from ...network.settings import Network
from ..base import BaseEngine, StandIn
from .engine import Virtual


def pilot_of(stand_in: StandIn, graphs: GraphSequence) -> StandIn | None:
    """Returns the engine for a pilot run, which is a simulation that estimates long-run behaviour on changing graphs.

    The result is a copy of `stand_in` that plays on `graphs`. The copy's network has no one-time events and no
    partitions. The result is None if `stand_in.engine` is not a `Virtual` engine.
    """
    engine = stand_in.engine
    if not isinstance(engine, Virtual):
        return None
    network = engine.network and replace(engine.network, events=(), partitions=())
    return replace(stand_in, engine=replace(engine, network=network, graphs=graphs))


class SizedPilot(NamedTuple):
    """An engine that charges every message `message_size` bytes. `events` holds the times of its planned events."""

    engine: BaseEngine
    message_size: float
    events: Sequence[float]


def sized_pilot(stand_in: StandIn, size: float) -> SizedPilot:
    """Returns the pilot whose messages have `size` bytes, unless the network gives them a size of its own."""
    engine = stand_in.engine
    if not isinstance(engine, Virtual):
        return SizedPilot(engine, size, events=())
    network = engine.network or Network()
    size = network.message_size or size
    sized = replace(engine, network=replace(network, message_size=size or None))
    splits = [time for part in network.partitions for time in (part.start, part.end)]
    return SizedPilot(sized, size, events=[*(time for time, _, _ in network.events), *splits])
