"""Builds the graph of an experiment and its aggregation weights α."""

from collections.abc import Hashable, Mapping
from typing import Any

import networkx as nx

from .....games import Exchange
from .....games.data.partition.owners import sorted_sites
from .....games.data.partition.splits import natural_key
from .....games.data.preprocessing.classes import is_number
from .....games.exchange.dpsgd import DPSGD
from .....games.exchange.methods import METHODS
from .....topology import attach_alpha, generate_graph, read_graph
from .....topology._support.input_files import Given, InputFile
from .....topology._support.notes import Note, Remedy
from .....topology._support.roles import Roles
from .....topology._support.values.mappings import without
from .....topology._support.values.scalars import plain_number
from .....topology.data_graphs import MOST_PLAYERS
from .....topology.formats.assembly import assembled, from_networkx, with_weights
from .....topology.generators import generator_parameters
from .....topology.graph import TOLERANCE, DiGraph, is_nonnegative, isolated_players, name_some, names_of
from .....topology.schemes import PUBLISHED_SCHEMES
from ...experiment import Experiment, ExperimentError, is_stored, with_keys
from ..data.players import names_in
from ..player_names import PlayerNames
from ..section import given, require_unused
from .graph_inputs import GRAPH_INPUTS, Specs
from .keys import TUNED, AlphaSection, TopologySection
from .order import in_player_order

_EQUAL_IN_SOURCE = ("one-peer-exponential", "random-regular", "random-out")
"""The kinds of changing graphs whose papers give a player's own model the weight of a received one."""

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


def with_site_names(experiment: Experiment, graph: Any) -> Any:
    """Returns the graph with the names and the order of the experiment's players."""
    return in_player_order(experiment, _named(experiment, graph))


def _named(experiment: Experiment, graph: Any) -> Any:
    """Returns the graph with the names in `data.players` or `data.sites`, if its nodes are only numbered.

    The names are assigned in natural order, like the owners in a column, so the order of the entries has no effect.

    Raises:
        ExperimentError: the entries have names of their own, but there is not one for each node.
    """
    if experiment.changes.kind == "contacts":  # Each contact refers to the nodes again.
        return graph
    names = sorted(experiment.data.players.keys() - {"default"}, key=lambda name: (natural_key(name), name))
    is_numbered = set(graph) == set(range(len(graph)))
    sites = experiment.data.sites or ()
    # Settings may refer to the nodes of a user's graph, whose numbers must then not be taken by sites.
    may_clash = experiment.topology._is_own and any(map(str.isdecimal, sites))
    if is_numbered and not names and len(sites) == len(graph) and not may_clash:
        kind = int if all(map(is_number, sites)) else str  # as in a graph file
        return nx.relabel_nodes(graph, dict(enumerate(map(kind, sorted_sites(sites)))))
    if not is_numbered or {name.strip() for name in names} <= set(map(str, graph)):
        return graph
    if len(names) == len(graph):
        return nx.relabel_nodes(graph, dict(enumerate(names)))
    if experiment.topology.generator is None or any(name.isdecimal() for name in names):
        return graph  # The entries refer to nodes, and `PlayerNames` reports the unknown one.
    raise ExperimentError(
        f"data.players has entries for {name_some(names)}, but the graph has {len(graph)} numbered players; give each "
        f"player an entry, or change the size of the graph, as with topology.arguments.n={len(names)}"
    )


def dropped_nodes(experiment: Experiment) -> list[str]:
    """Returns the names of the nodes that `topology.isolated` removes."""
    if experiment.topology.isolated != "drop" or data_inputs(experiment.topology):
        return []
    section = experiment.topology.model_copy(update={"isolated": "alone"})
    return list(map(str, isolated_players(bare_graph(section, roles=topology_roles(experiment)))))


def file_graph(file: InputFile, directed: bool | None, roles: Roles) -> Any:
    """Reads a graph file. A networkx graph in its place gives the same graph as the GraphML file that a run stores."""
    if not (isinstance(file, Given) and isinstance(file.value, nx.Graph)):
        return read_graph(file, directed=directed, columns=roles)
    return assembled(file, with_weights(file, from_networkx(file.value), roles), directed=directed, labels=False)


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
        graph = file_graph(section.file, section.directed, roles or Roles(section.columns, "topology.columns"))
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


def weighted_graph(experiment: Experiment, graph: Any, sizes: Mapping[Hashable, int]) -> DiGraph:
    """Returns `graph_with_alpha` for a graph of all players of an experiment.

    Raises:
        ExperimentError: the default self-weight would replace weighted self-loops, unless the run is a stored one.
    """
    if not is_stored(experiment) and (players := _unused_loops(graph, experiment.alpha)):
        raise ExperimentError(
            f"the self-loops of {names_of(players)} have no effect; to play with this mixing matrix, leave "
            "alpha.scheme out and make the weights into each player sum to 1 (reverse the edges if the outgoing ones "
            "do), or set alpha.self_weight to replace them"
        )
    return graph_with_alpha(graph, experiment.alpha, sizes, names_in(experiment, graph))


def graph_with_alpha(
    graph: Any, section: AlphaSection, sizes: Mapping[Hashable, int], names: PlayerNames | None = None
) -> DiGraph:
    """Returns the graph with the aggregation weights α that the experiment's section `alpha` defines.

    `sizes` holds the number of rows of each player, which the scheme `size` needs. Without `names`, the section can
    name only nodes.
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
            if j != i and not is_nonnegative(plain_number(weight)):
                raise ExperimentError(
                    f"the edge from {j!r} to {i!r} has the weight {weight!r}, expected a number >= 0 for each; "
                    "correct the file, or set alpha.scheme=uniform to ignore weights"
                )
    if scheme == TUNED:  # These weights stand in until the players exist.
        scheme = "uniform"
    if scheme == "explicit":
        require_unused("alpha.scheme explicit", section, ("self_weight",))
    return attach_alpha(
        graph, self_weight, scheme, sizes=dict(sizes) if scheme == "size" else None, alpha=explicit, isolated="alone"
    )


def with_chosen_self_weight(experiment: Experiment) -> Experiment:
    """Returns an experiment in which `alpha.self_weight` replaces self-loops and tuning, even as the default.

    A key counts as left out if it has its default value, so that value is rewritten as a mapping.
    """
    topology, alpha = experiment.topology, experiment.alpha
    is_chosen = alpha.scheme == "explicit" or given(alpha).keys() & {"self_weight", "edges"}
    if alpha.scheme == TUNED and not is_chosen:
        return with_keys(experiment, "alpha", self_weight={"default": alpha.self_weight})
    if is_chosen or not (topology.file or topology.generator == "edges"):
        return experiment
    try:
        graph = bare_graph(topology, roles=topology_roles(experiment))
    except OSError, ValueError:  # Building the game reports it.
        return experiment
    if not _loops(graph):
        return experiment
    return with_keys(experiment, "alpha", self_weight={"default": alpha.self_weight})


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
    if not own:
        return notes
    scheme = _default_scheme(graph, None)
    if section.scheme not in (None, "explicit") or section.edges is not None:
        key = "alpha.edges" if section.edges is not None else f"alpha.scheme={section.scheme}"
        if scheme == "explicit":
            notes.append(Note(f"{key} replaces the alpha of the graph file; to keep those, add ", Remedy("alpha", {})))
    elif _alpha_from_weights(graph, section):
        notes.append("the weights into each player sum to 1, so they are alpha, and self-loops are self-weights")
    elif scheme == "uniform":
        notes.append("the graph has no alpha: each player gives equal weight to all its neighbours")
    elif scheme == "weight":
        notes.append(
            "players weight their neighbours in proportion to the edge weights; alpha.scheme=uniform makes them equal"
        )
    return notes


def published_weights_notes(experiment: Experiment) -> list[str]:
    """Returns a note if the players average parameters with the default self-weight, where a paper has other weights.

    >>> from nashgossip.runners import load_experiment
    >>> published_weights_notes(load_experiment("ring", ["play.exchange=d-psgd", "alpha.scheme=metropolis"]))
    ['the scheme metropolis adds the default self-weight 0.3; for the published weights, set alpha.self_weight=0']
    """
    alpha, kind = experiment.alpha, experiment.changes.kind
    exchange = Exchange.of(experiment.play.exchange)
    if "self_weight" in given(alpha) or kind == "base" or exchange is None or exchange.has_server:
        return []
    if exchange.name in METHODS and not isinstance(exchange.loaded, DPSGD):  # A user's method gets the same weights.
        return []
    if alpha.scheme in PUBLISHED_SCHEMES:
        return [
            f"the scheme {alpha.scheme} adds the default self-weight {alpha.self_weight}; for the published weights, "
            "set alpha.self_weight=0"
        ]
    if kind in _EQUAL_IN_SOURCE:
        return [
            f"the {kind} graphs have the default self-weight {alpha.self_weight}; for the published weights, which "
            "are equal for a player's own and its received models, set alpha.scheme=equal and alpha.self_weight=0"
        ]
    return []


def has_alpha(graph: Any) -> bool:
    """Returns whether an edge of a graph has α."""
    return any(alpha is not None for *_, alpha in graph.edges(data="alpha"))


def _default_scheme(graph: Any, explicit: Any) -> str:
    """Returns the default scheme: `explicit` if α is given, `weight` if the edge weights differ, else `uniform`."""
    if explicit is not None or has_alpha(graph):
        return "explicit"
    weights = {plain_number(weight) for j, i, weight in graph.edges(data="weight") if j != i}
    return "weight" if len(weights) > 1 else "uniform"


def _alpha_from_weights(graph: Any, section: AlphaSection) -> Mapping[Any, float] | None:
    """Returns the weight of each directed edge, if there are self-loops and the weights into each player sum to 1.

    The result is None if the graph has α, or if the section `alpha` chooses the weights.
    """
    if given(section).keys() & _WEIGHT_KEYS or not _loops(graph) or has_alpha(graph):
        return None
    directed = graph.to_directed(as_view=True)
    weights = {(j, i): plain_number(weight) for j, i, weight in directed.edges(data="weight")}
    if not all(map(is_nonnegative, weights.values())):
        return None
    sums = (sum(weights[j, i] for j in directed.pred[i]) for i in directed)
    return weights if all(abs(total - 1) <= TOLERANCE for total in sums) else None


def _unused_loops(graph: Any, section: AlphaSection) -> list[Hashable]:
    """Returns the players whose weighted self-loops the default self-weight would replace."""
    players = _loops(graph)
    if not players or given(section).keys() & {"self_weight", "edges"} or has_alpha(graph):
        return []
    return [] if _alpha_from_weights(graph, section) else players


def _loops(graph: Any) -> list[Hashable]:
    return [player for player in nx.nodes_with_selfloops(graph) if graph[player][player].get("weight")]
