"""Reads the map of a physical network, with link lengths from the file or from the coordinates of its sites."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ...topology._support.roles import MAP_ROLES, Roles
from ...topology._support.values.mappings import without
from ...topology.files import graph_of, read_edges
from ...topology.formats.assembly import as_number, link_of, require_attribute
from ...topology.graph import name_some

_MOST_SITES = 20_000

_EARTH_RADIUS = 6371.0
"""The mean radius of the Earth, in km."""

_NAMES = {"distance": ("distance",), "latitude": ("latitude", "lat"), "longitude": ("longitude", "lon", "lng", "long")}


def read_map(file: Path, roles: Roles) -> tuple[Any, list[str]]:
    """Reads a graph file, and returns it with a `distance` in km for its links, and with notes for the user.

    A link without a distance gets the great-circle distance of its ends, if the sites have coordinates.

    Raises:
        ValueError: the file cannot be read or is too large, an attribute is ambiguous, or a coordinate is invalid.
    """
    roles.require(("from", "to", *MAP_ROLES), str(file))
    graph = _with_distances(file, roles)
    if len(graph) > _MOST_SITES:
        raise ValueError(f"{file} has {len(graph):,} sites, expected at most {_MOST_SITES:,}; use a part of it")
    lacking = [(a, b) for a, b, km in graph.edges(data="distance") if km is None]
    if not lacking and not roles.named.keys() & {"latitude", "longitude"}:
        return graph, []
    latitude, longitude = (_attribute(file, graph.nodes.values(), role, roles) for role in ("latitude", "longitude"))
    if latitude is None or longitude is None:
        return graph, []
    points = _points(file, graph, latitude, longitude)
    estimated = _place_at_neighbours(graph, points)
    for a, b in lacking:
        if a in points and b in points:
            angle = math.atan2(np.linalg.norm(np.cross(points[a], points[b])), points[a] @ points[b])
            graph.edges[a, b]["distance"] = _EARTH_RADIUS * angle
    notes = [
        f"{len(lacking)} links of {file} have no distance and get the great-circle distance of their ends, read with "
        f"{roles.key}={{latitude: {latitude}, longitude: {longitude}}}"
    ]
    if estimated and lacking:
        notes.append(
            f"warning: {len(estimated)} of the {len(graph)} sites of {file} have no coordinates, and are placed at the "
            f"centre of their neighbours, so their latencies are estimates: {name_some(estimated)}"
        )
    return graph, notes


def _with_distances(file: Path, roles: Roles) -> Any:
    """Reads a map with the distances that it states. Of parallel links, the shortest counts."""
    columns = without(roles.columns, *MAP_ROLES)
    named = roles.named.get("distance", ())
    numbered = bool(named) and isinstance(named[0], int)  # Only the reader of tables can find a column by its number.
    parsed = read_edges(file, roles=replace(roles, columns=columns | ({"weight": named} if numbered else {})))
    links = [data for _, _, data, _ in parsed.edges]
    key = "weight" if numbered else _attribute(file, links, "distance", roles)
    stated = defaultdict(list)
    for edge, data in zip(parsed.edges, links, strict=True):
        if key is not None and (km := data.get(key)) is not None:
            stated[link_of(edge)].append(km if (number := as_number(str(km))) is None else number)
    for edge, data in zip(parsed.edges, links, strict=True):
        lengths = stated[link_of(edge)]  # An invalid length is kept, so that it is reported.
        data["distance"] = min(lengths, key=lambda km: km if isinstance(km, float) else -1.0, default=None)
    return graph_of(file, parsed)


def _attribute(file: Path, parts: Iterable[Mapping[str, Any]], role: str, roles: Roles) -> str | None:
    """Returns the name of the node or edge attribute that has a role, or None if there is none."""
    if (named := roles.named.get(role)) is not None:
        if named:
            require_attribute(str(file), parts, role, roles)
        return named[0] if named else None
    found = sorted({key for data in parts for key in data if str(key).casefold() in _NAMES[role]})
    if len(found) > 1 and role not in found:
        raise roles.unclear(f"{file} may have the {role} in {' or '.join(found)}", f"{role}: {found[0]}")
    return role if role in found else next(iter(found), None)


def _points(file: Path, graph: Any, latitude: str, longitude: str) -> dict[Any, NDArray[np.float64]]:
    """Returns the unit vector, `[3]`, of each site that has coordinates."""
    points = {}
    for site, data in graph.nodes(data=True):
        texts = [str(data.get(key)).strip() for key in (latitude, longitude)]
        if any(text.lower() in ("", "none", "nan", "na") for text in texts):
            continue
        north, east = map(as_number, texts)
        if north is None or east is None or abs(north) > 90 or not -180 <= east <= 360:
            raise ValueError(
                f"the site {site} in {file} has the latitude {texts[0]:.30} and the longitude {texts[1]:.30}, expected "
                "degrees from -90 to 90 and from -180 to 360"
            )
        phi, lam = math.radians(north), math.radians(east)
        points[site] = np.array([math.cos(phi) * math.cos(lam), math.cos(phi) * math.sin(lam), math.sin(phi)])
    return points


def _place_at_neighbours(graph: Any, points: dict[Any, NDArray[np.float64]]) -> list[Any]:
    """Adds the other sites to `points`, outwards from those with coordinates, and returns the added sites."""
    links, added = graph.to_undirected(as_view=True), list[Any]()
    for layer in list(nx.bfs_layers(links, list(points)))[1:]:
        points |= {site: np.mean([points[one] for one in links[site] if one in points], axis=0) for site in layer}
        added += layer
    return sorted(added, key=str)
