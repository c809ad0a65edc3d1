"""The sites of a physical network, from a latency matrix, from regions, or from a graph with distances."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace
from numbers import Real
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ...topology import read_graph
from ...topology._support.roles import MAP_ROLES, Roles
from ...topology._support.units import Timed, quantity
from ...topology._support.values.mappings import by_position
from .maps import read_map
from .public_networks import GENERATED, PUBLIC_NETWORKS, generated_network, public_file

if TYPE_CHECKING:
    from .latency_lists import LatencyTable

_GRAPH_SUFFIXES = (".gml", ".graphml", ".gexf")

_PER_KM = Timed(8.5e-6)
"""The default latency per km of distance, in seconds, from the model of Marfoq et al., 2020."""


@dataclass(frozen=True, eq=False)
class Sites:
    """The sites of a physical network and the latencies between them, before players are placed on the sites.

    `source` is the name of the network in messages to the user. `names` holds the names of the sites, or is None. The
    other fields have the same meaning as in `Routes`.
    """

    source: str
    names: tuple[str, ...] | None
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
    from .latency_tables import read_latencies  # The table reader is slow to import.

    name, roles = str(source), options.roles
    public = isinstance(source, str) and source.removeprefix(GENERATED) in PUBLIC_NETWORKS
    if roles.columns and (public or isinstance(source, Mapping)):
        raise ValueError(f"{roles.key} applies to a file of your own, not to regions or a public network; remove it")
    if isinstance(source, Mapping):
        sites = _of_table("the table of regions", _region_table(source), options._replace(fill_zeros=False))
    elif isinstance(source, str) and public:
        if source.startswith(GENERATED):
            sites = _of_graph(name, generated_network(source.removeprefix(GENERATED)), options)
        elif (unit := PUBLIC_NETWORKS[source].unit) is None:
            sites = _of_graph(name, read_graph(public_file(source)), options)
        else:
            options = options._replace(unit=options.unit or unit, round_trip=True)
            sites = _of_table(name, read_latencies(public_file(source)), options)
    elif not (file := Path(source).expanduser()).exists():
        raise ValueError(f"there is no file {name}, expected a file or a public network: {', '.join(PUBLIC_NETWORKS)}")
    elif name.lower().removesuffix(".gz").endswith(_GRAPH_SUFFIXES) or set(MAP_ROLES).intersection(roles.columns):
        graph, notes = read_map(file, roles)
        sites = _of_graph(name, graph, options)
        sites = replace(sites, notes=(*notes, *sites.notes))
    else:
        sites = _of_table(name, read_latencies(file, roles), options)
    if options.within is None:
        return sites
    within = _time(options.within, "within")
    np.fill_diagonal(sites.latency, within)
    return replace(sites, in_seconds=sites.in_seconds or isinstance(within, Timed))


def _time(value: Any, name: str) -> float:
    time: float = quantity(value, "time", name)
    if not 0 <= time < math.inf:
        raise ValueError(f"{name} is {value}, expected a finite time of at least 0")
    return time


def _region_table(regions: Mapping[str, Mapping[str, Any]]) -> "LatencyTable":
    from .latency_lists import LatencyTable

    given = {
        (str(a), str(b)): _time(time, f"the latency from {a} to {b}")
        for a, row in regions.items()
        for b, time in row.items()
    }
    names = tuple(dict.fromkeys([*map(str, regions), *(b for _, b in given)]))
    times = {(a, a): 0.0 for a in names} | {(b, a): time for (a, b), time in given.items()} | given
    for a, b in ((a, b) for a in names for b in names if (a, b) not in times):
        raise ValueError(f"the latency between the regions {a} and {b} is missing; give it in either direction")
    values = np.array([[times[a, b] for b in names] for a in names], np.float64)
    return LatencyTable(names, values, np.array([[isinstance(times[a, b], Timed) for b in names] for a in names]))


def _of_table(source: str, table: "LatencyTable", options: SiteOptions) -> Sites:
    if options.per_km is not None or options.capacity is not None:
        raise ValueError(f"{source} holds latencies, but per_km and capacity need a graph with distances; remove them")
    try:
        unit = 1.0 if options.unit is None else quantity(f"1 {options.unit}", "time", "unit")
    except ValueError:
        raise ValueError(f"the unit of {source} is {options.unit!r}, expected ns, us, ms, s, min or h") from None
    if options.unit is None and table.timed.any() and (table.values[~table.timed] > 0).any():
        raise ValueError(f"only some latencies in {source} have a unit; give all of them one, or set the option unit")
    latency = table.values * np.where(table.timed, 1.0, unit) / (2 if options.round_trip else 1)
    in_seconds = options.unit is not None or bool(table.timed.any())
    read = "round-trip times, which are halved" if options.round_trip else "one-way latencies"
    notes = [*table.notes, f"{source} is read as {read}" + (f", in {options.unit}" if options.unit else "")]
    if (unlisted := np.isnan(latency)).any():
        names = table.names or tuple(f"site {k}" for k in range(len(latency)))
        notes.append(_fill_unlisted(latency, unlisted, source, names, keep_zeros=not options.fill_zeros))
    if options.fill_zeros:
        notes += _fill_zeros(latency, source, table.names)
    return Sites(source, table.names, latency, None, in_seconds, tuple(notes))


def _fill_unlisted(
    latency: NDArray[np.float64], unlisted: NDArray[np.bool_], source: str, names: tuple[str, ...], *, keep_zeros: bool
) -> str:
    """Estimates the latencies of the pairs that a file omits, in place, and returns a note for the user."""
    from scipy.sparse.csgraph import csgraph_from_dense, dijkstra

    latency[unlisted] = latency.T[unlisted]
    both = np.isnan(latency)
    if len(rows := np.flatnonzero(both.any(axis=1))):
        links = latency if keep_zeros else np.where(latency == 0, latency.T, latency)
        graph = csgraph_from_dense(links, null_value=np.inf if keep_zeros else 0)
        latency[both] = dijkstra(graph, indices=rows)[both[rows]]
    for i, j in np.argwhere(np.isinf(latency))[:1].tolist():
        raise ValueError(f"{source} has no latency from {names[i]} to {names[j]}, also through other sites; add one")
    return (
        f"{unlisted.sum():,} pairs are not in {source}: {(unlisted & ~both).sum():,} get the latency of the opposite "
        f"direction, and {both.sum():,} that of the shortest path"
    )


def _fill_zeros(latency: NDArray[np.float64], source: str, names: tuple[str, ...] | None) -> list[str]:
    """Estimates the unmeasured latencies, which are the off-diagonal zeros, and overwrites them in place.

    It returns a list with a note for the user, or an empty list if there are no such zeros.
    """
    from scipy.sparse.csgraph import dijkstra

    zeros = (latency == 0) & ~np.eye(len(latency), dtype=np.bool_)
    if not zeros.any():
        return []
    latency[zeros] = latency.T[zeros]
    both = zeros & zeros.T
    rows = np.flatnonzero(both.any(axis=1))
    if len(rows):
        latency[both] = dijkstra(latency, indices=rows)[both[rows]]
    for pair in np.argwhere(np.isinf(latency))[:1].tolist():
        a, b = (names[k] if names else f"site {k}" for k in pair)
        raise ValueError(
            f"{source} has only zeros between {a} and {b}, also through other sites, and a zero means not measured; "
            "add a latency, or set fill_zeros to false"
        )
    return [
        f"{zeros.sum()} zeros in {source} are taken as not measured: {(zeros & ~both).sum()} get the latency of the "
        f"opposite direction, and {both.sum()} that of the shortest path (fill_zeros: false keeps them)"
    ]


def _of_graph(source: str, graph: Any, options: SiteOptions) -> Sites:
    from scipy.sparse.csgraph import csgraph_from_dense, dijkstra

    if options.unit is not None or options.round_trip or not options.fill_zeros:
        raise ValueError(f"{source} holds distances, but unit, round_trip and fill_zeros need a matrix; remove them")
    per_km = _PER_KM if options.per_km is None else _time(options.per_km, "per_km")
    capacity = quantity(options.capacity, "bandwidth", "capacity")
    if capacity is not None and not capacity > 0:
        raise ValueError(f"capacity is {options.capacity}, expected a bandwidth above 0")
    names, index = tuple(map(str, graph)), by_position(graph)
    links = np.full((len(graph), len(graph)), np.inf)
    for a, b, km in graph.edges(data="distance"):
        if not (isinstance(km, Real) and 0 <= float(km) < math.inf):
            fault = "no distance" if km is None else f"the distance {km!r}"
            raise options.roles.unclear(
                f"the link from {a} to {b} in {source} has {fault}, expected a `distance` in km, at least 0, or sites "
                "with a `latitude` and a `longitude`",
                "distance: length",
            )
        links[index[a], index[b]] = km
    distances = dijkstra(csgraph_from_dense(links, null_value=np.inf), directed=graph.is_directed())
    for i, j in np.argwhere(np.isinf(distances))[:1].tolist():
        raise ValueError(f"{source} has no path from {names[i]} to {names[j]}, expected a connected network")
    latency, bandwidth = distances * per_km, None
    if capacity is not None:
        # Among paths of equal length, networkx takes the first that it finds.
        paths = (nx.single_source_dijkstra_path(graph, site, weight="distance") for site in graph)
        bandwidth = capacity / np.array([[max(len(path[site]) - 1, 1) for site in graph] for path in paths])
    note = f"{source} is read as a physical network of {graph.size()} links, whose latencies follow the shortest paths"
    if capacity is None and any("capacity" in attributes for *_, attributes in graph.edges(data=True)):
        note += "; the capacities in the file are not used (set the option capacity)"
    return Sites(source, names, latency, bandwidth, isinstance(per_km, Timed) or isinstance(capacity, Timed), (note,))
