"""The sites of a physical network, from a latency matrix, from regions, or from a graph with distances."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ...topology._support.input_files import input_file, suffix_of
from ...topology._support.roles import Roles
from ...topology._support.units import Timed, quantity
from .latency_tables import MOST_SITES, LatencyTable, read_latencies
from .maps import MAP_ROLES, read_map
from .public_networks import GENERATED, PUBLIC_NETWORKS, generated_network, public_file

_PER_KM = Timed(8.5e-6)
"""The default latency per km of distance, in seconds, from the model of Marfoq et al., 2020."""


@dataclass(frozen=True, eq=False)
class Sites:
    """The sites of a physical network and the latencies between them, before players are placed on the sites.

    `source` is the name of the network in messages to the user. `names` holds the names of the sites, or is None. The
    other fields have the same meaning as in `Routes`.
    """

    source: str
    names: Sequence[str] | None
    latency: NDArray[np.float64]
    bandwidth: NDArray[np.float64] | None
    in_seconds: bool
    notes: tuple[str, ...]


class SiteOptions(NamedTuple):
    """The options for interpreting a network source; see `Routes.read`."""

    unit: str | None = None
    round_trip: bool = False
    fill_zeros: bool = True
    within: float | str | None = None
    per_km: float | str | None = None
    capacity: float | str | None = None
    roles: Roles = Roles()


def read_sites(source: str | Path | Mapping[str, Mapping[str, Any]], options: SiteOptions) -> Sites:
    """Reads the sites of a physical network and the latencies between them.

    See `Routes.read` for the forms of `source`, the options and the errors.
    """
    sites = _read(source, options)
    if options.within is None:
        return sites
    within = _time(options.within, "within")
    np.fill_diagonal(sites.latency, within)
    return replace(sites, in_seconds=sites.in_seconds or isinstance(within, Timed))


def _read(source: str | Path | Mapping[str, Mapping[str, Any]], options: SiteOptions) -> Sites:
    name = str(source)
    roles = options.roles
    is_public = isinstance(source, str) and source.removeprefix(GENERATED) in PUBLIC_NETWORKS
    if roles.columns and (is_public or isinstance(source, Mapping)):
        raise ValueError(f"{roles.key} applies to a file of your own, not to regions or a public network; remove it")
    if isinstance(source, Mapping):
        if options.unit is not None:
            raise ValueError("`unit` is for files; write the latencies of regions with their unit, as in 40 ms")
        return _of_table("the table of regions", _region_table(source), options._replace(fill_zeros=False))
    if is_public and name.startswith(GENERATED):
        return _of_graph(name, generated_network(name.removeprefix(GENERATED)), options)
    file = public_file(name) if is_public else input_file(source)
    if isinstance(file, Path) and not (file := file.expanduser()).exists():
        raise ValueError(f"there is no file {name}, expected a file or a public network: {', '.join(PUBLIC_NETWORKS)}")
    if suffix_of(file) in (".gml", ".graphml", ".gexf") or MAP_ROLES.keys() & roles.columns.keys():
        return _of_graph(name, read_map(file, roles), options)
    if is_public:
        options = options._replace(unit=options.unit or PUBLIC_NETWORKS[name].unit, round_trip=True)
    return _of_table(name, read_latencies(file, roles, options.unit), options)


def _time(value: Any, name: str) -> float:
    time: float = quantity(value, "time", name)
    if not 0 <= time < math.inf:
        raise ValueError(f"{name} is {value}, expected a finite time of at least 0")
    return time


def _region_table(regions: Mapping[str, Mapping[str, Any]]) -> LatencyTable:
    given = {
        (str(a), str(b)): _time(time, f"the latency from {a} to {b}")
        for a, row in regions.items()
        for b, time in row.items()
    }
    names = list(dict.fromkeys([*map(str, regions), *(b for _, b in given)]))
    values = np.array([[given.get((a, b), np.nan) for b in names] for a in names], np.float64)
    return LatencyTable(names, values, any(isinstance(time, Timed) for time in given.values()))


def _of_table(source: str, table: LatencyTable, options: SiteOptions) -> Sites:
    """Estimates each latency that was not measured from the opposite direction, or else from the shortest path."""
    from scipy.sparse.csgraph import csgraph_from_dense, dijkstra

    if options.per_km is not None or options.capacity is not None:
        raise ValueError(f"{source} holds latencies, but per_km and capacity need a graph with distances; remove them")
    read = "round-trip times, which are halved" if options.round_trip else "one-way latencies"
    notes = [*table.notes, f"{source} is read as {read}" + (f", in {options.unit}" if options.unit else "")]
    latency = table.values / (2 if options.round_trip else 1)
    within = np.nan_to_num(latency.diagonal())
    if options.fill_zeros:
        latency[latency == 0] = np.nan
    np.fill_diagonal(latency, within)
    missing = np.isnan(latency)
    latency[missing] = latency.T[missing]
    both = np.isnan(latency)
    if len(rows := np.flatnonzero(both.any(axis=1))):
        latency[both] = dijkstra(csgraph_from_dense(latency, null_value=np.inf), indices=rows)[both[rows]]
    if missing.any():
        notes.append(
            f"{missing.sum():,} latencies that are missing or 0 (see fill_zeros) are those of the opposite direction, "
            "or else of the shortest path"
        )
    _require_connected(source, table.names, latency)
    return Sites(source, table.names, latency, None, table.in_seconds, tuple(notes))


def _of_graph(source: str, graph: Any, options: SiteOptions) -> Sites:
    from scipy.sparse.csgraph import csgraph_from_dense, dijkstra

    if options.unit is not None or options.round_trip or not options.fill_zeros:
        raise ValueError(f"{source} holds distances, but unit, round_trip and fill_zeros need a matrix; remove them")
    if len(graph) > MOST_SITES:
        raise ValueError(f"{source} has {len(graph):,} sites, expected at most {MOST_SITES:,}; use a part of it")
    per_km = _PER_KM if options.per_km is None else _time(options.per_km, "per_km")
    capacity = quantity(options.capacity, "bandwidth", "capacity")
    if capacity is not None and not capacity > 0:
        raise ValueError(f"capacity is {options.capacity}, expected a bandwidth above 0")
    names = list(map(str, graph))
    links = nx.to_numpy_array(graph, weight="distance", nonedge=np.inf)
    distances = dijkstra(csgraph_from_dense(links, null_value=np.inf))
    _require_connected(source, names, distances)
    bandwidth = None
    if capacity is not None:
        # Among paths of equal length, networkx takes the first that it finds.
        paths = (nx.single_source_dijkstra_path(graph, site, weight="distance") for site in graph)
        bandwidth = capacity / np.array([[max(len(path[site]) - 1, 1) for site in graph] for path in paths])
    note = f"the latencies in {source} follow the shortest paths, and only the option capacity limits the bandwidth"
    in_seconds = isinstance(per_km, Timed) or isinstance(capacity, Timed)
    return Sites(source, names, distances * per_km, bandwidth, in_seconds, (note,))


def _require_connected(source: str, names: Sequence[str] | None, lengths: NDArray[np.float64]) -> None:
    for pair in np.argwhere(np.isinf(lengths))[:1].tolist():
        a, b = (names[k] if names else f"site {k}" for k in pair)
        raise ValueError(
            f"{source} has no path from {a} to {b}, also through other sites; add a link or a latency, where 0 counts "
            "only if fill_zeros is false"
        )
