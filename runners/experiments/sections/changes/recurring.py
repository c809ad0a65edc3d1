"""Builds time-varying graphs that repeat a cycle or are redrawn at random at regular intervals."""

from collections.abc import Hashable, Mapping
from typing import Any

import networkx as nx

from .....games import FleetGame, Game
from .....games.game import game_on
from .....topology import GraphSequence, base_graphs, one_peer_exponential, random_graphs, repeating, self_weights
from .....topology._support.roles import Roles
from .....topology.generators import generator_parameters
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..topology.graph import bare_graph, graph_with_alpha, weighted_graph
from ..topology.keys import TopologySection

_MOST_AVERAGED = 300
"""The largest number of players for which the time-averaged graph is built.

The limit exists because the time average of random graphs is a complete graph.
"""


def build_recurring(experiment: Experiment, game: Game, until: float, unit: float) -> GraphSequence:
    """Builds a sequence of graphs that repeat in a cycle or are redrawn at random, up to the time `until`.

    `changes.kind` must be one of `RECURRING_KINDS`. `unit` is the duration of one move.
    """
    section, players = experiment.changes, game.players
    every = section.moves_per_graph * unit
    rows = {player: spec.rows for player, spec in game.specs.items()}
    if section.kind == "cycle":
        graphs = (
            _on_players(experiment, one, game.specs, f"changes.graphs.{k}") for k, one in enumerate(section.graphs)
        )
        weighted = [weighted_graph(experiment, graph, rows) for graph in graphs]
        return repeating(weighted, until=until, every=every, scheme="explicit")
    if section.kind == "base":
        return base_graphs(players, until=until, degree=section.degree, every=every)
    scheme = experiment.alpha.scheme or "uniform"
    # The ring serves only to read the self-weights, on a graph in which every player has a sender.
    uniform = experiment.alpha.model_copy(update={"scheme": "uniform"})
    ring = graph_with_alpha(nx.cycle_graph(players), uniform, rows, names=names_in(experiment, players))
    own = dict(zip(players, self_weights(ring).tolist(), strict=True))
    if section.kind == "one-peer-exponential":
        return one_peer_exponential(players, until=until, every=every, self_weight=own, scheme=scheme)
    kind = section.kind.removeprefix("random-")
    degree = 1 if kind == "matching" else section.degree
    return random_graphs(
        players, kind, until=until, seed=section.seed, degree=degree, every=every, self_weight=own, scheme=scheme
    )


def on_mean_graph(game: Game | FleetGame, graphs: GraphSequence | None) -> Game | FleetGame:
    """Returns the game on the time-averaged graph, if its graphs repeat in a cycle or are redrawn at random.

    Any other game is returned unchanged. With more than `_MOST_AVERAGED` players, the first graph is used in place of
    the time-averaged one.
    """
    if isinstance(game, FleetGame) or graphs is None or graphs.recurrence is None:
        return game
    graph = graphs.recurrence.mean_graph() if len(game.players) <= _MOST_AVERAGED else graphs.graphs[0].copy()
    graph.add_nodes_from(game.graph.nodes(data=True))
    return game_on(game, graph)


def shown_graph(players: int) -> str:
    """Returns a sentence that states which graph a run's reports show in place of its time-varying graphs."""
    which = "the mean of the graphs over time" if players <= _MOST_AVERAGED else "the first graph"
    return f"edges, influence and predicted class shares are those of {which}"


def _on_players(experiment: Experiment, section: TopologySection, specs: Mapping[Hashable, Any], key: str) -> Any:
    """Builds one of the graphs in `changes.graphs`, with all players as its nodes in their given order.

    If a generator numbers its nodes, node k becomes the k-th player.
    """
    players = list(specs)
    if section.generator is not None and not section.arguments and "n" in generator_parameters(section.generator):
        section = section.model_copy(update={"arguments": {"n": len(players)}})
    graph = bare_graph(section, specs, roles=Roles(section.columns, f"{key}.columns"))
    if section.generator is None or not all(isinstance(node, int) for node in graph) or section.generator == "edges":
        nodes = names_in(experiment, players).of_edges(map(str, graph), key)
        names = [nodes[str(node)] for node in graph]
    elif len(graph) == len(players):
        names = players
    else:
        raise ExperimentError(
            f"{key} has {len(graph)} players, expected the {len(players)} of the topology; change its arguments"
        )
    whole: Any = nx.DiGraph() if graph.is_directed() else nx.Graph()
    whole.add_nodes_from(players)
    whole.add_edges_from(nx.relabel_nodes(graph, dict(zip(graph, names, strict=True))).edges(data=True))
    return whole
