"""Builds the sequence of graphs of an experiment whose graph changes."""

from typing import cast

from .....games import Game
from .....topology import GraphSequence, failing_edges, membership, rewired
from ...experiment import Experiment
from ..network.events import membership_events
from ..network.timeline import Timeline, read_timeline
from ..topology.overlays import designed_graph
from .graph_files import contact_graphs, file_graphs
from .keys import RECURRING_KINDS
from .recurring import build_recurring


def build_changes(
    experiment: Experiment, game: Game, until: float, timeline: Timeline | None = None, *, unit: float = 1.0
) -> GraphSequence | None:
    """Builds the sequence of graphs up to the time `until`, or returns None if the graph is fixed.

    `unit` is the duration of one move.
    """
    section, alpha = experiment.changes, experiment.alpha
    if section.kind == "none":
        return None
    if section.kind in RECURRING_KINDS:
        return build_recurring(experiment, game, until, unit)
    if section.kind == "files":
        return file_graphs(experiment, game)
    timeline = timeline or read_timeline(experiment)
    if timeline.contacts is not None:
        return contact_graphs(experiment, game, timeline.contacts, until)
    if section.kind == "membership":
        return membership(game.graph, membership_events(experiment, game.players, timeline, until), section.rule)
    if section.kind == "failing-edges":
        return failing_edges(
            game.graph,
            failure_rate=section.failure_rate,
            repair_rate=section.repair_rate,
            until=until,
            seed=section.seed,
        )
    return rewired(
        designed_graph(experiment, game.specs),
        fraction=section.fraction,
        every=section.every,
        until=until,
        seed=section.seed,
        self_weight=cast("float", alpha.self_weight),  # see `require_play`
        scheme=alpha.scheme or "uniform",
    )
