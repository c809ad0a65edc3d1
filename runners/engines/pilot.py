"""The engine of a pilot run. A pilot run estimates the long-run behaviour on a time-varying graph."""

from dataclasses import replace

from ...topology import GraphSequence
from .base import StandIn
from .local import Virtual


def pilot_of(stand_in: StandIn, graphs: GraphSequence) -> StandIn | None:
    """Returns the substitute engine for a pilot run. That run estimates the long-run behaviour on changing graphs.

    The result is a copy of `stand_in` that plays on `graphs`. The one-time events and the partitions of its network are
    removed. The result is None if the engine of `stand_in` is not `Virtual`.
    """
    engine = stand_in.engine
    if not isinstance(engine, Virtual):
        return None
    network = engine.network and replace(engine.network, events=(), partitions=())
    return replace(stand_in, engine=replace(engine, network=network, graphs=graphs))
