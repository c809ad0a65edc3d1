"""The graph of an experiment, and its α."""

import difflib
import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, TypeVar

import networkx as nx

from ...topology import attach_alpha, generate_graph, read_graph
from ...topology.errors import name_some
from ...topology.formats.assembly import plain_name
from .experiment import ExperimentError
from .needs import require_unused
from .sections import AlphaSection, TopologySection

T = TypeVar("T")


def bare_graph(section: TopologySection) -> Any:
    """The graph of an experiment, without α unless its file has some."""
    if section.file is not None:
        graph = read_graph(section.file, directed=section.directed)
    else:
        graph = generate_graph(section.generator or "", seed=section.seed, **section.arguments)
    if section.isolated == "drop":
        alone = _isolated(graph)
        if len(alone) == len(graph):
            raise ExperimentError("topology.isolated is drop, but nobody has a neighbour; take alone")
        graph = graph.copy()
        graph.remove_nodes_from(alone)
    return graph


def graph_with_alpha(graph: Any, section: AlphaSection, sizes: Mapping[Hashable, int]) -> "nx.DiGraph[Any]":
    """The bare graph with the α of an experiment; the scheme `size` goes by the private rows of each player."""
    self_weight: Any = section.self_weight
    if isinstance(self_weight, dict):
        self_weight = of_each_player(self_weight, list(graph), "alpha.self_weight")
        lacking = [player for player, weight in self_weight.items() if weight is None]
        if lacking:
            raise ExperimentError(f"alpha.self_weight lacks player {name_some(lacking)}; add them, or a `default`")
    explicit = None
    if section.edges is not None:
        ends = players_named([name for edge in section.edges for name in edge[:2]], graph, "alpha.edges")
        weights = [alpha for _, _, alpha in section.edges]
        explicit = dict(zip(zip(ends[::2], ends[1::2], strict=True), weights, strict=True))
    scheme = section.scheme or _scheme(graph, explicit)
    if scheme == "weight" and section.scheme is None:
        _require_weights(graph)
    if scheme == "explicit":
        require_unused("alpha.scheme explicit", section, ("self_weight",))
    return attach_alpha(
        graph, self_weight, scheme, sizes=dict(sizes) if scheme == "size" else None, alpha=explicit, isolated="alone"
    )


def graph_notes(read: Any, section: AlphaSection, *, own: bool) -> list[str]:
    """Sentences on the choices that were made in reading a bare graph.

    For a user's `own` file they also name the default scheme of α.
    """
    notes = [read.graph["read"]] if "read" in read.graph else []
    alone = _isolated(read) if len(read) > 1 else []
    if alone:
        notes.append(
            f"players {name_some(alone)} have no neighbour and play alone; topology.isolated=drop leaves them out"
        )
    if not own or section.scheme is not None:
        return notes
    scheme = _scheme(read, section.edges)
    if scheme == "uniform":
        notes.append("the graph says nothing of alpha: players listen to all their neighbours alike")
    if scheme == "weight":
        notes.append("players listen in proportion to the weights of the edges; alpha.scheme=uniform makes them equal")
    return notes


def _isolated(graph: Any) -> list[Hashable]:
    return [player for player in graph if not set(nx.all_neighbors(graph, player)) - {player}]


def _scheme(graph: Any, explicit: Any) -> str:
    """The default scheme: `explicit` if α is given, `weight` if edge weights differ, else `uniform`."""
    if explicit is not None or any(alpha is not None for *_, alpha in graph.edges(data="alpha")):
        return "explicit"
    weights = {weight for j, i, weight in graph.edges(data="weight") if j != i}
    return "weight" if len(weights) > 1 else "uniform"


def _require_weights(graph: Any) -> None:
    """Refuses a graph unless every edge has a finite weight of at least 0."""
    for j, i, weight in graph.edges(data="weight"):
        if j != i and not (isinstance(weight, int | float) and 0 <= weight < math.inf):
            found = "no weight" if weight is None else f"the weight {weight!r}"
            raise ExperimentError(
                f"the edge from {j!r} to {i!r} has {found}, and others have one, expected a number >= 0 for each; "
                "correct the file, or set alpha.scheme=uniform to pass over weights"
            )


def players_named(names: Iterable[str], players: Iterable[Hashable], key: str) -> list[Any]:
    """The players that an experiment file names under a key; blanks at the ends and the Unicode form do not matter.

    Raises:
        ExperimentError: no player has one of the names; the nearest is suggested.
    """
    exact = {str(player): player for player in players}
    written = {plain_name(name): player for name, player in exact.items()}
    found = {name: exact.get(name, written.get(plain_name(name))) for name in names}
    unknown = next((name for name, player in found.items() if player is None), None)
    if unknown is not None:
        near = difflib.get_close_matches(unknown, exact, n=1)
        hint = f"; did you mean {near[0]!r}?" if near else ""
        raise ExperimentError(f"{key} names player {unknown!r}; the players are {name_some(exact.values())}{hint}")
    return [found[name] for name in names]


def by_player(values: Mapping[str, T], players: Iterable[Hashable], key: str) -> dict[Any, T]:
    """A mapping with player names as keys, keyed by graph nodes instead."""
    return dict(zip(players_named(values, players, key), values.values(), strict=True))


def of_each_player(values: Mapping[str, T], players: Sequence[Hashable], key: str) -> dict[Any, T | None]:
    """The value of a section for every player; `default` applies to players that it does not name."""
    own = by_player({name: value for name, value in values.items() if name != "default"}, players, key)
    return {player: own.get(player, values.get("default")) for player in players}
