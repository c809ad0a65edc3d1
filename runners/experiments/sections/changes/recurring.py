"""Builds time-varying graphs that repeat a cycle or are redrawn at random at regular intervals."""

from typing import Any

import networkx as nx

from .....games import Game
from .....topology import GraphSequence, base_graphs, one_peer_exponential, random_graphs, repeating, self_weights
from .....topology._support.roles import Roles
from .....topology.generators import generator_parameters
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..topology.graph import bare_graph, graph_with_alpha
from ..topology.keys import TopologySection
from .graph_files import weighted_on_players


def build_recurring(experiment: Experiment, game: Game, until: float, unit: float) -> GraphSequence:
    """Builds a sequence of graphs that repeat in a cycle or are redrawn at random, up to the time `until`.

    `changes.kind` must be one of `RECURRING_KINDS`. `unit` is the duration of one move.
    """
    section, players = experiment.changes, game.players
    every = section.moves_per_graph * unit
    if section.kind == "cycle":
        graphs = [_of_cycle(experiment, one, game, f"changes.graphs.{k}") for k, one in enumerate(section.graphs)]
        return repeating(graphs, until=until, every=every, scheme="explicit")
    if section.kind == "base":
        return base_graphs(players, until=until, degree=section.degree, every=every)
    scheme = experiment.alpha.scheme or "uniform"
    # The ring serves only to read the self-weights, on a graph in which every player has a sender.
    uniform = experiment.alpha.model_copy(update={"scheme": "uniform"})
    ring = graph_with_alpha(nx.cycle_graph(players), uniform, {}, names=names_in(experiment, players))
    own = dict(zip(players, self_weights(ring).tolist(), strict=True))
    if section.kind == "one-peer-exponential":
        return one_peer_exponential(players, until=until, every=every, self_weight=own, scheme=scheme)
    kind = section.kind.removeprefix("random-")
    degree = 1 if kind == "matching" else section.degree
    return random_graphs(
        players, kind, until=until, seed=section.seed, degree=degree, every=every, self_weight=own, scheme=scheme
    )


def _of_cycle(experiment: Experiment, section: TopologySection, game: Game, key: str) -> Any:
    """Builds one of the graphs in `changes.graphs`, with its weights.

    If a generator numbers its nodes, node k becomes the k-th player.
    """
    players = game.players
    if section.generator is not None and not section.arguments and "n" in generator_parameters(section.generator):
        section = section.model_copy(update={"arguments": {"n": len(players)}})
    graph = bare_graph(section, game.specs, roles=Roles(section.columns, f"{key}.columns"))
    if section.generator is None or not all(isinstance(node, int) for node in graph) or section.generator == "edges":
        nodes = names_in(experiment, players).of_edges(map(str, graph), key)
        names = [nodes[str(node)] for node in graph]
    elif len(graph) == len(players):
        names = players
    else:
        raise ExperimentError(
            f"{key} has {len(graph)} players, expected the {len(players)} of the topology; change its arguments"
        )
    return weighted_on_players(experiment, game, nx.relabel_nodes(graph, dict(zip(graph, names, strict=True))))
