"""Builds the sequence of graphs of an experiment whose graph changes."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import cast

from .....games import Game
from .....topology import GraphSequence, failing_edges, membership, rewired
from ...experiment import Experiment
from ..network.events import membership_events
from ..network.timeline import Contacts, Timeline, read_timeline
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
    kind = experiment.changes.kind
    if kind == "none":
        return None
    return _BUILDERS[kind](experiment, _Run(game, until, unit, timeline or read_timeline(experiment)))


@dataclass(frozen=True, eq=False)
class _Run:
    """The arguments of `build_changes`, as its builders receive them."""

    game: Game
    until: float
    unit: float
    timeline: Timeline


def _rewiring(experiment: Experiment, run: _Run) -> GraphSequence:
    section, alpha = experiment.changes, experiment.alpha
    return rewired(
        designed_graph(experiment, run.game.specs),
        fraction=section.fraction,
        every=section.every,
        until=run.until,
        seed=section.seed,
        self_weight=cast("float", alpha.self_weight),  # a condition of `changes.kind` refuses a mapping
        scheme=alpha.scheme or "uniform",
    )


def _failing_edges(experiment: Experiment, run: _Run) -> GraphSequence:
    section = experiment.changes
    return failing_edges(
        run.game.graph,
        failure_rate=section.failure_rate,
        repair_rate=section.repair_rate,
        until=run.until,
        seed=section.seed,
    )


def _membership(experiment: Experiment, run: _Run) -> GraphSequence:
    events = membership_events(experiment, run.game.players, run.timeline, run.until)
    return membership(run.game.graph, events, experiment.changes.rule)


_BUILDERS: dict[str, Callable[[Experiment, _Run], GraphSequence]] = {
    **dict.fromkeys(RECURRING_KINDS, lambda e, run: build_recurring(e, run.game, run.until, run.unit)),
    "rewiring": _rewiring,
    "failing-edges": _failing_edges,
    "files": lambda e, run: file_graphs(e, run.game),
    "membership": _membership,
    "contacts": lambda e, run: contact_graphs(e, run.game, cast("Contacts", run.timeline.contacts), run.until),
}
"""The builder of each kind in `keys.KINDS`."""
