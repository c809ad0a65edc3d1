"""Builds the sequence of graphs of an experiment whose graph changes."""

from typing import cast

from .....games import FleetGame, Game
from .....games.game import game_on
from .....topology import GraphSequence, failing_edges, membership, rewired
from ...experiment import Experiment
from ..network.events import membership_events
from ..network.timeline import Timeline, read_timeline
from ..topology.overlays import designed_graph
from .graph_files import contact_graphs, file_graphs
from .recurring import build_recurring

_MOST_AVERAGED = 300
"""The largest number of players for which the time-averaged graph is built.

The limit exists because the time average of random graphs is a complete graph.
"""


def build_changes(
    experiment: Experiment, game: Game, until: float, timeline: Timeline | None = None, *, unit: float = 1.0
) -> GraphSequence | None:
    """Builds the sequence of graphs up to the time `until`, or returns None if the graph is fixed.

    `unit` is the duration of one move.
    """
    section, alpha = experiment.changes, experiment.alpha
    if section.kind == "none":
        return None
    if section.recurring:
        return build_recurring(experiment, game, until, unit)
    if section.kind == "files":
        return file_graphs(experiment, game)
    if section.kind == "rewiring":
        return rewired(
            designed_graph(experiment, game.specs),
            fraction=section.fraction,
            every=section.every,
            until=until,
            seed=section.seed,
            self_weight=cast("float", alpha.self_weight),  # A condition of `changes.kind` refuses a mapping.
            scheme=alpha.scheme or "uniform",
        )
    if section.kind == "failing-edges":
        return failing_edges(
            game.graph,
            failure_rate=section.failure_rate,
            repair_rate=section.repair_rate,
            until=until,
            seed=section.seed,
        )
    timeline = timeline or read_timeline(experiment)
    if timeline.contacts is not None:
        return contact_graphs(experiment, game, timeline.contacts, until)
    return membership(game.graph, membership_events(experiment, game.players, timeline, until), section.rule)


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
