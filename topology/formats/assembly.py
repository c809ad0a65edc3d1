"""Builds a graph of players from raw edges: names the players, finds the weights and merges repeated edges."""

import math
import re
import unicodedata
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from numbers import Real
from typing import Any

import networkx as nx

from .._support.roles import Column, Roles
from .._support.values.scalars import plain_number
from ..graph import AnyGraph, GraphFileError, name_some

type Edge = tuple[Any, Any, dict[str, Any]]
"""The sender, the receiver and the attributes of an edge."""

BY_IDS = "players"
"""The graph attribute that names the players by their ids, whatever their `label` and `name`."""

_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,17}")
_WHOLE = re.compile(r"-?\d\.\d+[eE][-+]\d\d|-?\d{1,15}\.0+")

_WEIGHTS = ("weight", "weights", "gewicht", "poids", "peso", "vikt", "vekt", "waga", "value")
"""Usual names of the attribute that holds the weight of an edge, in order of preference."""


@dataclass(slots=True)
class FileGraph:
    """The raw content of a graph file.

    Attributes:
        players: the attributes of each player, by id.
        edges: one edge for each line of the file. Edges may repeat.
        directed: whether the edges are one-way.
        attributes: the attributes of the graph.
        notes: remarks for the user on how the file was interpreted.
        times: the columns `time`, and `end`, `duration` or `event`, of a contact list. Each has a cell for each edge.
    """

    players: dict[Any, dict[str, Any]]
    edges: list[Edge]
    directed: bool = False
    attributes: dict[str, Any] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    times: dict[str, Column] = field(default_factory=dict)


def from_networkx(G: AnyGraph) -> FileGraph:
    """Returns a copy of what GraphML can hold of a graph: names as text, and the `plain_attributes`."""
    players = {str(player): plain_attributes(data) for player, data in G.nodes(data=True)}
    edges = [(str(j), str(i), plain_attributes(data)) for j, i, data in G.edges(data=True)]
    return FileGraph(players, edges, G.is_directed(), plain_attributes(G.graph))


def plain_attributes(attributes: Mapping[Any, Any]) -> dict[str, Any]:
    """Returns the attributes that are strings, Booleans or real numbers, which includes decimals and scalar tensors.

    Any other weight becomes a string, so that it is refused where it is used, and does not vanish.
    """
    plain = {}
    for name, given in attributes.items():
        value = plain_number(given)
        if isinstance(value, float | int | str):
            plain[str(name)] = value
        elif isinstance(value, Real):
            plain[str(name)] = float(value)
        elif name in ("weight", "alpha") and value is not None:
            plain[name] = str(value)
    return plain


def with_weights(where: str, parsed: FileGraph, roles: Roles) -> FileGraph:
    """Gives the edges of a graph that is no table the numeric attributes `weight` and `alpha`, in place.

    Unless the user names another attribute, the weight is called `weight` or `value`, in any letter case.
    """
    keys = list(dict.fromkeys(key for _, _, data in parsed.edges for key in data))
    for role, name in roles.columns.items():
        if role not in ("weight", "alpha") or name not in (*keys, None):
            raise GraphFileError(
                f"{roles.key} has {role}: {name!r}, expected weight or alpha, and an attribute of the edges in "
                f"{where}: {', '.join(keys):.200}"
            )
    usual = [key for word in _WEIGHTS for key in keys if key.lower() == word]
    sources = {"weight": next(iter(usual), None), "alpha": "alpha", **roles.columns}
    for _, _, data in parsed.edges:
        for role, name in sources.items():
            value = data.pop(name, "")
            data.pop(role, None)
            if value and isinstance(value, str):
                with suppress(ValueError):
                    value = float(value)
            if value == value != "":  # NaN and an empty text are missing values.
                data[role] = value
    return parsed


def assembled(where: str, parsed: FileGraph, *, directed: bool | None = None, labels: bool = True) -> AnyGraph:
    """Builds the graph of players. Its attribute `read` describes how the file was interpreted.

    Arguments:
        where: the name of the file, for messages.
        parsed: the content of the file.
        directed: whether all edges are one-way or two-way. None keeps the direction in the file.
        labels: whether players are named by their labels instead of their ids; see `player_names`.
    """
    if directed is None:
        directed = parsed.directed
    names = player_names(parsed, labels=labels)
    G: AnyGraph = nx.DiGraph() if directed else nx.Graph()
    G.graph.update(parsed.attributes)
    G.graph.pop(BY_IDS, None)
    G.add_nodes_from((name, parsed.players[player]) for player, name in names.items())
    edges = _merged(where, parsed, directed=directed)
    G.add_edges_from((names[j], names[i], data) for j, i, data in edges)
    notes = list(parsed.notes)
    if len(edges) < len(parsed.edges):
        notes.append(f"{len(parsed.edges)} lines are merged into {len(edges)} edges")
    if notes:
        G.graph["read"] = f"{where}: {'; '.join(notes)}"
    return G


def player_names(parsed: FileGraph, *, labels: bool = True) -> dict[Any, Any]:
    """Returns the name of each player by its id, in the order of the graph.

    The name is the attribute `label` or `name` if most players have distinct values of it, and otherwise the id. The
    id is appended to a label that several players share. If all names are whole numbers, they become sorted integers.

    >>> players = {1: {"label": "Mill"}, 2: {"label": "Port"}, 3: {"label": "Mill"}, 4: {"label": "Farm"}, 5: {}}
    >>> player_names(FileGraph(players, []))
    {1: 'Mill (1)', 2: 'Port', 3: 'Mill (3)', 4: 'Farm', 5: '5'}
    """
    names = {player: str(player) for player in parsed.players}
    for key in ("label", "name", "Label", "Name") if labels and BY_IDS not in parsed.attributes else ():
        given = {p: plain_name(data[key]) for p, data in parsed.players.items() if isinstance(data.get(key), str)}
        if 2 * len({*given.values()} - {""}) > len(names):
            names = {p: given.get(p) or name for p, name in names.items()}
            counts = Counter(names.values())
            names = {p: f"{name} ({p})" if counts[name] > 1 else name for p, name in names.items()}
            break
    if all(map(_INTEGER.fullmatch, names.values())):
        numbers = {player: int(name) for player, name in names.items()}
    elif all(_WHOLE.fullmatch(name) and float(name).is_integer() for name in names.values()):
        numbers = {player: int(float(name)) for player, name in names.items()}
    else:
        return names
    return dict(sorted(numbers.items(), key=lambda item: item[1]))


def plain_name(text: str) -> str:
    """Normalises the white space and the Unicode form (NFC) of a name."""
    return " ".join(unicodedata.normalize("NFC", text).split())


def usual_spellings(names: Sequence[str]) -> dict[str, str]:
    """Maps each name to the most common of its spellings in lower case, in capitals and with capital initials.

    Other names may be codes in which capitals matter, so they stay as they are. Among integers, 2.0 becomes 2.

    >>> usual_spellings(["Oslo", "oslo", "Oslo", "a", "A", "xYz", "xyz"])
    {'Oslo': 'Oslo', 'oslo': 'Oslo', 'a': 'a', 'A': 'A', 'xYz': 'xYz', 'xyz': 'xyz'}
    """
    if all(re.fullmatch(r"\d+(\.0)?", name) for name in names):
        return {name: name.removesuffix(".0") for name in names}
    usual: dict[str, str] = {}
    spellings = {}
    for name, _ in Counter(names).most_common():
        is_word = re.match(r"[^\W\d_]{3}", name) and name in (name.lower(), name.upper(), name.title())
        spellings[name] = usual.setdefault(name.lower(), name) if is_word else name
    return spellings


def _merged(where: str, parsed: FileGraph, *, directed: bool) -> Sequence[Edge]:
    """Merges repeated edges into one, whose weight is their number or the sum of their weights.

    If no line repeats and none has a time, `j i` and `i j` are one two-way edge that is listed from both of its ends.
    """
    groups: dict[tuple[Any, Any], list[dict[str, Any]]] = {}
    for j, i, data in parsed.edges:
        groups.setdefault((i, j) if not directed and (i, j) in groups else (j, i), []).append(data)
    if len(groups) == len(parsed.edges):
        return parsed.edges
    is_mirrored = not parsed.times and len({edge[:2] for edge in parsed.edges}) == len(parsed.edges)
    default = math.nan if any("weight" in data for _, _, data in parsed.edges) else 1
    edges = list[Edge]()
    for (j, i), group in groups.items():
        data = dict(group[0])
        if not is_mirrored and "alpha" not in data:
            data["weight"] = sum(one.get("weight", default) for one in group)
        elif len({(one.get("weight"), one.get("alpha")) for one in group}) > 1:
            raise GraphFileError(
                f"{where} gives edges {name_some([(j, i)])} several times with different data, expected each once; "
                "pass directed=True (--directed, topology.directed=true) if j i and i j of a list differ"
            )
        edges.append((j, i, data))
    return edges
