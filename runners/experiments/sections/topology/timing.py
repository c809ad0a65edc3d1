"""Describes a simulated network by the arrays from which graphs are designed."""

import math
from collections.abc import Hashable, Mapping, Sequence
from typing import Any

import numpy as np

from .....games.families.base import Array
from .....games.theory.graph_design.timing import Timing
from .....topology._support.values.mappings import by_position
from ....engines.local.waiting import Mode
from ....network.settings import Network

_COMPUTE_DRAWS = 32


def timing_of(
    network: Network,
    players: Sequence[Hashable],
    mode: Mode,
    *,
    deadline: float | None = None,
    fixed_bytes: float = 0.0,
    row_bytes: float = 0.0,
) -> Timing:
    """Returns the mean properties of a network between all pairs of players. Churn and events are ignored.

    Arguments:
        fixed_bytes, row_bytes: the size of a message, unless the network gives it one; see `Timing`.
    """
    count = len(players)
    link = network.link
    latency = np.full((count, count), link.latency.average)
    bandwidth = np.full((count, count), link.bandwidth or math.inf)
    delivery = np.full((count, count), 1.0 - link.loss)
    position = by_position(players)
    for (sender, receiver), own in network.links.items():
        if sender in position and receiver in position:
            pair = position[receiver], position[sender]
            latency[pair] = own.latency.average
            bandwidth[pair] = own.bandwidth or math.inf
            delivery[pair] = 1.0 - own.loss
    if (routes := network.routes) is not None:
        sites = [routes.sites[player] for player in players]
        latency += routes.latency[np.ix_(sites, sites)].T
        if routes.bandwidth is not None:
            bandwidth = np.minimum(bandwidth, routes.bandwidth[np.ix_(sites, sites)].T)
    return Timing(
        mode,
        network.compute.average,
        _compute_times(network, count) / _of_each(network.speed, players, 1.0),
        latency,
        bandwidth,
        _of_each(network.uplink, players, math.inf),
        _of_each(network.downlink, players, math.inf),
        delivery,
        fixed_bytes=network.message_size or fixed_bytes,
        row_bytes=0.0 if network.message_size else row_bytes,
        reads_at_start=network.read_at == "start",
        deadline=deadline or math.inf,
    )


def _compute_times(network: Network, count: int) -> Array:
    """Returns the same draws for each player in another order, `[S, N]`, so that none seems faster by chance."""
    compute = network.compute
    if compute.kind == "constant" or compute.is_custom:
        return np.full((1, count), compute.average)
    rng = np.random.default_rng(0)
    draws = np.array([compute.draw(rng, turn) for turn in range(_COMPUTE_DRAWS)])
    draws *= compute.average / (draws.mean() or 1.0)
    return rng.permuted(np.tile(draws[:, None], count), axis=0)


def _of_each(given: float | Mapping[Any, float] | None, players: Sequence[Hashable], default: float) -> Array:
    if isinstance(given, Mapping):
        return np.array([given.get(player, default) for player in players], np.float64)
    return np.full(len(players), given or default)
