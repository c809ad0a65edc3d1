"""Builds the graph of an experiment and its aggregation weights α."""

import math
from collections.abc import Hashable, Mapping
from numbers import Real
from typing import Any

import networkx as nx

from .....topology import attach_alpha, generate_graph, read_graph
from .....topology._support.ignored import report_ignored
from .....topology._support.notes import Note, Remedy
from .....topology._support.roles import Roles
from .....topology._support.values.mappings import without
from .....topology._support.values.scalars import plain_number
from .....topology.data_graphs import MOST_PLAYERS
from .....topology.generators import generator_parameters
from .....topology.graph import isolated_players, name_some, names_of
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..data.site_names import with_site_names
from ..player_names import PlayerNames
from ..section import given, require_unused
from .graph_inputs import GRAPH_INPUTS, Specs
from .keys import AlphaSection, TopologySection
from .self_loops import mixing_weights, unused_loops

_WEIGHT_KEYS = {"scheme", "self_weight", "edges"}
"""The keys of the section `alpha` that choose the weights."""

NETWORK_INPUTS = ("delays", "time_to_error")
"""The graph generator arguments that are computed from the experiment's network; see `overlays.designed_graph`."""


def topology_graph(experiment: Experiment) -> Any:
    """Returns the `bare_graph` of the section `topology`, whose file may be played as a contact list."""
    return with_site_names(experiment, bare_graph(experiment.topology, roles=topology_roles(experiment)))


def topology_roles(experiment: Experiment) -> Roles:
    """Returns what the experiment states about the columns of `topology.file`."""
    return Roles(experiment.topology.columns, "topology.columns", timed=experiment.changes.kind == "contacts")


def bare_graph(
    section: TopologySection,
    specs: Specs | None = None,
    of_network: Mapping[str, Any] | None = None,
    *,
    roles: Roles | None = None,
) -> Any:
    """Builds the graph of an experiment without assigning aggregation weights α. Any α in a graph file are kept.

    Some generators take arguments that are computed from the data or the network; see `data_inputs`. These generators
    need the players' `specs`, and the properties of the network in `of_network`. Without `specs`, the result for such a
    generator has all players but no edges. `roles` replaces the section's own settings for reading a file.
    """
    if section.file is not None:
        roles = roles or Roles(section.columns, "topology.columns")
        graph = read_graph(section.file, directed=section.directed, columns=roles)
    elif not data_inputs(section):
        graph = generate_graph(section.generator or "", seed=section.seed, **section.arguments)
    elif specs is None:
        return nx.empty_graph(_player_count(section))
    else:
        return _graph_from_data(section, specs, of_network or {})
    if section.isolated == "drop":
        alone = isolated_players(graph)
        if len(alone) == len(graph):
            raise ExperimentError("topology.isolated is drop, but no player has a neighbour; set it to alone")
        graph = graph.copy()
        graph.remove_nodes_from(alone)
    return graph


def data_inputs(section: TopologySection) -> list[str]:
    """Returns the names of the graph generator's required arguments that are computed from the data or the network."""
    parameters = {} if section.generator is None else generator_parameters(section.generator)
    required = {name for name, parameter in parameters.items() if parameter.default is parameter.empty}
    return [name for name in (*GRAPH_INPUTS, *NETWORK_INPUTS) if name in required and name not in section.arguments]


def _player_count(section: TopologySection) -> int:
    n = section.arguments.get("n")
    if not isinstance(n, int) or not 2 <= n <= MOST_PLAYERS:
        raise ExperimentError(
            f"topology.arguments.n is {n!r}, expected the number of players of {section.generator}, from 2 to "
            f"{MOST_PLAYERS:,}"
        )
    return n


def _graph_from_data(section: TopologySection, specs: Specs, of_network: Mapping[str, Any]) -> Any:
    name, players = str(section.generator), range(_player_count(section))
    arguments = {
        key: value for key, value in section.arguments.items() if key != "n" or key in generator_parameters(name)
    }
    are_numbered = all(player in specs for player in players)
    ordered = {player: specs[player] for player in players} if are_numbered else specs
    inputs = {key: of_network[key] if key in of_network else GRAPH_INPUTS[key](ordered) for key in data_inputs(section)}
    graph = generate_graph(name, seed=section.seed, **arguments, **inputs)
    if list(graph) != list(players):
        raise ExperimentError(
            f"{name} made the players {name_some(graph)}, expected 0 to {players[-1]} in this order, one for each row "
            f"of {' and '.join(inputs)}; add the nodes before the edges"
        )
    if section.isolated == "drop" and (alone := isolated_players(graph)):
        raise ExperimentError(
            f"topology.isolated is drop, but {names_of(alone)} already got rows for {name} to use; set it to alone"
        )
    return graph


def weighted_graph(experiment: Experiment, graph: Any, sizes: Mapping[Hashable, int]) -> "nx.DiGraph[Any]":
    """Returns `graph_with_alpha` for a graph of all players of an experiment."""
    return graph_with_alpha(graph, experiment.alpha, sizes, names_in(experiment, graph))


def graph_with_alpha(
    graph: Any, section: AlphaSection, sizes: Mapping[Hashable, int], names: PlayerNames | None = None
) -> "nx.DiGraph[Any]":
    """Returns the graph with the aggregation weights α that the experiment's section `alpha` defines.

    `sizes` holds the number of rows of each player, which the scheme `size` needs. Without `names`, the section can
    name only nodes. Weighted self-loops that the default self-weight replaces are passed to `report_ignored`.
    """
    names = names or PlayerNames(list(graph))
    self_weight: Any = section.self_weight
    if isinstance(self_weight, dict):
        own = names.by_player(without(self_weight, "default"), "alpha.self_weight")
        self_weight = dict.fromkeys(graph, self_weight.get("default")) | own
        lacking = [names.name_of(player) for player, weight in self_weight.items() if weight is None]
        if lacking:
            raise ExperimentError(f"alpha.self_weight lacks player {name_some(lacking)}; add them, or a `default`")
    explicit: Mapping[Any, float] | None
    if section.edges is not None:
        nodes = names.of_edges([name for edge in section.edges for name in edge[:2]], "alpha.edges")
        explicit = {(nodes[sender], nodes[receiver]): alpha for sender, receiver, alpha in section.edges}
    else:
        explicit = _alpha_from_weights(graph, section)
    scheme = section.scheme or _default_scheme(graph, explicit)
    if scheme == "weight" and section.scheme is None:
        for j, i, weight in graph.edges(data="weight"):
            if j != i and not (isinstance(plain_number(weight), Real) and 0 <= weight < math.inf):
                fault = "no weight" if weight is None else f"the weight {weight!r}"
                raise ExperimentError(
                    f"the edge from {j!r} to {i!r} has {fault}, and others have one, expected a number >= 0 for each; "
                    "correct the file, or set alpha.scheme=uniform to ignore weights"
                )
    if scheme == "explicit":
        require_unused("alpha.scheme explicit", section, ("self_weight",))
    weighted = attach_alpha(
        graph, self_weight, scheme, sizes=dict(sizes) if scheme == "size" else None, alpha=explicit, isolated="alone"
    )
    unused = unused_loops(graph, section)
    if unused and _default_scheme(graph, explicit) != "explicit":
        report_ignored("topology", unused)
    return weighted


def with_chosen_self_weight(experiment: Experiment) -> Experiment:
    """Returns an experiment in which `alpha.self_weight` replaces the weights of self-loops, even as the default.

    A key counts as left out if it has its default value, so that value is rewritten as a mapping.
    """
    topology, alpha = experiment.topology, experiment.alpha
    is_explicit = alpha.scheme == "explicit" or alpha.edges is not None
    if is_explicit or not (topology.file or topology.generator == "edges"):
        return experiment
    try:
        graph = bare_graph(topology, roles=topology_roles(experiment))
    except (OSError, ValueError):  # Building the game reports it.
        return experiment
    if unused_loops(graph, alpha) is None:
        return experiment
    alpha = alpha.model_copy(update={"self_weight": {"default": alpha.self_weight}})
    return experiment.model_copy(update={"alpha": alpha})


def graph_notes(graph: Any, experiment: Experiment, *, own: bool) -> list[str]:
    """Returns notes on how a graph was interpreted.

    If `own` is true, the graph comes from a user's file, and the notes also name the default scheme of α.
    """
    section = experiment.alpha
    notes = [graph.graph["read"]] if "read" in graph.graph else []
    alone = isolated_players(graph) if len(graph) > 1 else []
    if alone:
        notes.append(
            f"players {name_some(alone)} have no neighbour and play alone; topology.isolated=drop leaves them out"
        )
    replaced = section.scheme not in (None, "explicit") or section.edges is not None
    if own and replaced and _default_scheme(graph, None) == "explicit":
        key = "alpha.edges" if section.edges is not None else f"alpha.scheme={section.scheme}"
        notes.append(
            Note(f"warning: {key} replaces the alpha of the graph file; to play with those, add ", Remedy("alpha", {}))
        )
    if not own or section.scheme is not None:
        return notes
    if _alpha_from_weights(graph, section):
        return [*notes, "the weights into each player sum to 1, so they are alpha, and self-loops are self-weights"]
    scheme = _default_scheme(graph, section.edges)
    if scheme == "uniform":
        notes.append("the graph has no alpha: each player gives equal weight to all its neighbours")
    if scheme == "weight":
        notes.append(
            "players weight their neighbours in proportion to the edge weights; alpha.scheme=uniform makes them equal"
        )
    return notes


def _alpha_from_weights(graph: Any, section: AlphaSection) -> Mapping[Any, float] | None:
    """Returns the weights of a mixing matrix, unless the graph has α or the section `alpha` chooses the weights."""
    if given(section).keys() & _WEIGHT_KEYS:
        return None
    weights = mixing_weights(graph)
    return weights if weights and _default_scheme(graph, None) != "explicit" else None


def _default_scheme(graph: Any, explicit: Any) -> str:
    """Returns the default scheme: `explicit` if α is given, `weight` if the edge weights differ, else `uniform`."""
    if explicit is not None or any(alpha is not None for *_, alpha in graph.edges(data="alpha")):
        return "explicit"
    weights = {plain_number(weight) for j, i, weight in graph.edges(data="weight") if j != i}
    return "weight" if len(weights) > 1 else "uniform"
