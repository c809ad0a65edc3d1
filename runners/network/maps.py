"""Reads the map of a physical network, with link lengths from the file or from the coordinates of its sites."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import networkx as nx

from ...topology._support.input_files import InputFile
from ...topology._support.roles import Roles
from ...topology._support.values.mappings import without
from ...topology.files import read_edges
from ...topology.formats.assembly import player_names

MAP_ROLES = {"distance": ("distance",), "latitude": ("latitude", "lat"), "longitude": ("longitude", "lon", "lng")}
"""The roles of a map's attributes, with their usual names in lower case."""

_EARTH_RADIUS = 6371.0
"""The mean radius of the Earth, in km."""


def read_map(file: InputFile, roles: Roles) -> Any:
    """Returns a graph whose links have a `distance` in km. Of parallel links, the shortest counts.

    A link without a distance gets the great-circle distance of its ends.

    Raises:
        ValueError: the file cannot be read, or a link has neither a valid distance nor ends with valid coordinates.
    """
    is_named = "distance" in roles.columns
    columns = without(roles.columns, *MAP_ROLES) | {"weight": roles.columns.get("distance")}
    parsed = read_edges(file, None, replace(roles, columns=columns))
    names = player_names(parsed)
    graph: Any = nx.empty_graph(names.values(), nx.DiGraph if parsed.directed else nx.Graph)
    for a, b, data in parsed.edges:
        km = _number(data, "weight" if is_named else "distance", roles)
        if math.isnan(km):
            km = _great_circle(parsed.players[a], parsed.players[b], roles)
        if not 0 <= km < math.inf:
            raise roles.unclear(
                f"the link from {names[a]} to {names[b]} in {file} needs a `distance` in km, at least 0, or two sites "
                "with a `latitude` and a `longitude` in degrees; add them, or name other attributes",
                "distance: length",
            )
        known = graph.get_edge_data(names[a], names[b], {}).get("distance", km)
        graph.add_edge(names[a], names[b], distance=min(km, known))
    return graph


def _number(attributes: Mapping[str, Any], role: str, roles: Roles) -> float:
    """Returns the attribute that has a role, or NaN if there is none or it is no number."""
    usual = next((key for key in attributes if key.lower() in MAP_ROLES.get(role, [role])), None)
    try:
        return float(attributes[roles.columns.get(role, usual)])
    except KeyError, TypeError, ValueError:
        return math.nan


def _great_circle(one: Mapping[str, Any], other: Mapping[str, Any], roles: Roles) -> float:
    """Returns the distance of two sites in km by the haversine formula, or NaN unless both have valid coordinates."""
    phi, psi = (math.radians(_number(site, "latitude", roles)) for site in (one, other))
    east = math.radians(_number(one, "longitude", roles) - _number(other, "longitude", roles))
    if not (abs(phi) <= math.pi / 2 and abs(psi) <= math.pi / 2 and math.isfinite(east)):
        return math.nan
    haversine = math.sin((phi - psi) / 2) ** 2 + math.cos(phi) * math.cos(psi) * math.sin(east / 2) ** 2
    return 2 * _EARTH_RADIUS * math.asin(math.sqrt(min(haversine, 1.0)))
