"""The engine of a pilot run. A pilot run estimates the long-run behaviour on a time-varying graph."""

from dataclasses import replace

from ....topology import GraphSequence
from ..base import StandIn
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
