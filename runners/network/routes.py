"""The latency and bandwidth between the sites at which players are placed."""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.reprs import short_repr
from ...topology._support.roles import Columns, Roles
from ...topology.graph import name_some
from .assignment import Assignment, assign_sites
from .sites import SiteOptions, Sites, read_sites


@dataclass(frozen=True, eq=False)
class Routes:
    """The physical network between all pairs of players. It is independent of the gossip graph.

    Arguments:
        sites: the index of each player's site. Several players may share a site.
        latency: the one-way latency from each site to each site, `[sites, sites]`. It adds to the latency of a `Link`.
        bandwidth: the bytes per unit of time that one transfer achieves, `[sites, sites]`, or None for no limit. If the
            edge's `Link` also has a bandwidth, the smaller of the two bandwidths applies.
        in_seconds: whether the unit of time is the second.
        notes: sentences that describe how the source file was interpreted.

    Raises:
        ValueError: a matrix has the wrong shape, a latency is negative or not finite, a bandwidth is not positive, or
            a player's site is not in the matrices.

    >>> Routes({"a": 0, "b": 1}, np.array([[0, 2], [3, 0]])).between("b", "a")
    (3.0, inf)
    """

    sites: Mapping[Any, int]
    latency: NDArray[np.float64]
    bandwidth: NDArray[np.float64] | None = None
    in_seconds: bool = False
    notes: tuple[str, ...] = field(default=(), repr=False)

    __repr__ = short_repr

    def __post_init__(self) -> None:
        latency = np.asarray(self.latency, np.float64)
        bandwidth = None if self.bandwidth is None else np.asarray(self.bandwidth, np.float64)
        vars(self).update(latency=latency, bandwidth=bandwidth)
        if latency.ndim != 2 or len(latency) != latency.shape[1]:
            raise ValueError(f"the latencies of routes have the shape {latency.shape}, expected a square matrix")
        if not (np.isfinite(latency) & (latency >= 0)).all():
            raise ValueError("a latency of routes is negative or missing, expected finite times of at least 0")
        if bandwidth is not None and not (bandwidth.shape == latency.shape and (bandwidth > 0).all()):
            raise ValueError(f"the bandwidths of routes must be a matrix of shape {latency.shape} with numbers above 0")
        if outside := [player for player, site in self.sites.items() if site not in range(len(latency))]:
            raise ValueError(f"players {name_some(outside)} have no valid site, expected 0 to {len(latency) - 1}")

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Routes)
            and (self.sites, self.in_seconds) == (other.sites, other.in_seconds)
            and np.array_equal(self.latency, other.latency)
            and np.array_equal(np.asarray(self.bandwidth), np.asarray(other.bandwidth))
        )

    def __hash__(self) -> int:
        return hash(frozenset(self.sites.items()))

    @staticmethod
    def read(
        source: str | Path | Mapping[str, Mapping[str, float | str]],
        players: Iterable[Hashable],
        *,
        assignment: Assignment = "auto",
        seed: int = 0,
        unit: str | None = None,
        round_trip: bool = False,
        fill_zeros: bool = True,
        within: float | str | None = None,
        per_km: float | str | None = None,
        capacity: float | str | None = None,
        columns: Columns | Roles | None = None,
    ) -> Routes:
        """Reads a physical network, and places players on its sites.

        A pair of sites that a list measures several times gets the median.

        Arguments:
            source: the description of the network, in one of four forms. It may be a table file with a latency matrix,
                whose rows are the senders, or with two sites and a latency in each line. It may be a map, which is a
                graph file whose edges have a `distance` in km or whose nodes have a latitude and a longitude. It
                may be the name of a public network, such as `planetlab`. Finally, it may be a nested mapping in which
                `source[a][b]` is the latency from region a to region b. One direction of each pair of regions is
                enough.
            players: the players of the game.
            assignment: how players are placed on sites. `name` puts each player on the site with the same name. `order`
                puts the k-th player on the k-th site. `sample` puts each player on a different random site. `even` puts
                the same number of consecutive players on each site. A mapping gives either the site of each player (the
                key `default` covers the other players) or the list of players on each site. `auto` means `name` if a
                player has the name of a site. Otherwise `auto` means `order` if there are as many players as sites.
            seed: the random seed for the assignment `sample`.
            unit: the unit of the bare numbers in a matrix, such as `ms`. The default is the network's unit of time.
            round_trip: whether the latencies are round-trip times. If so, they are halved.
            fill_zeros: whether an off-diagonal zero in a file means "not measured". Such a zero is then replaced by the
                latency of the opposite direction, or else by the latency of the shortest path through other sites.
            within: the one-way latency between players on the same site. The default is the diagonal of the matrix.
            per_km: the latency per km, for a graph file. Distances are measured along the shortest path. The default is
                8.5 µs.
            capacity: the bandwidth of the links in a graph file. A transfer over h links achieves capacity / h.
            columns: the columns `from`, `to` and `latency` of a list, or the attributes `distance`, `latitude` and
                `longitude` of a map, in the form of `topology.read_graph`. Other roles are inferred.

        Raises:
            ValueError: the source cannot be read or has an invalid entry, an option does not apply to it, or the
                players do not fit the sites.

        >>> Routes.read({"eu": {"us": "40 ms"}}, range(4), assignment="even", within="2 ms").between(0, 3)
        (0.04, inf)
        """

        found = read_sites(
            source, SiteOptions(unit, round_trip, fill_zeros, within, per_km, capacity, Roles.of(columns))
        )
        return Routes._placed(found, players, assignment, seed)

    @staticmethod
    def _placed(found: Sites, players: Iterable[Hashable], assignment: Assignment, seed: int) -> Routes:
        sites, note = assign_sites(found, list(players), assignment, seed)
        return Routes(sites, found.latency, found.bandwidth, found.in_seconds, (*found.notes, note))

    def between(self, sender: Hashable, receiver: Hashable) -> tuple[float, float]:
        """Returns the latency and the bandwidth from one player to another. An unlimited bandwidth is infinite."""
        pair = self.sites[sender], self.sites[receiver]
        return float(self.latency[pair]), np.inf if self.bandwidth is None else float(self.bandwidth[pair])
