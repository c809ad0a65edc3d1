"""The terminal tables of the predictions for a graph."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np
from rich.table import Table
from rich.text import Text

from ....games.game import title_of, titles_of
from ....games.phases import Change
from ....topology import UnanchoredError, effective_sources, influence, self_weights
from ....topology._support.phrases import counted
from ....topology._support.values.mappings import by_key
from ....topology.graph import first_names, names_of
from ...answers.label_flow import LabelFlow, edge_names
from ...answers.wording import number, shrinkage
from .cells import MOST_LISTED, bare_table, one_line

_MOST_NAMED = 8
_SCHEDULES = {"synchronous": "in rounds", "poisson": "at random times (Poisson clocks)"}


def prediction_parts(figures: Mapping[str, Any], graph: Any, changes: Sequence[Change]) -> Iterator[Table | str]:
    """Yields the tables and lines that show the predictions for a graph.

    Arguments:
        figures: the graph properties and predictions, as `graph_figures` or `array_figures` returns them.
        graph: the final graph with its weights α. It is None for a large graph that is stored as arrays. The players of
            such a graph are not listed.
        changes: the set of players at the start, followed by each join or leave. It is empty if no player joins or
            leaves.
    """
    if changes:
        yield _changes_table(changes, titles_of(graph))
        yield ""
    counts = f"{counted(figures['players'], 'player')}, {counted(figures['edges'], 'directed edge')}"
    yield f"{counts}, spectral radius {figures['spectral_radius']:.3g}"
    if graph is not None:
        yield _topology_table(graph)
        yield "sources: effective number of players whose data makes up the player's model"
        if len(graph) > MOST_LISTED:
            yield f"{len(graph) - MOST_LISTED} more players"
    if figures.get("collapse") is not None:
        yield ""
        yield from _collapse_lines(figures["collapse"])
    elif figures.get("unreached"):
        yield ""
        yield f"collapse: no real data ever reaches {names_of(figures['unreached'], _MOST_NAMED)} (gossip.echo is 1)"
    yield ""
    yield _prediction_table(figures["predicted"])
    if "long_run" in figures:
        yield "shrinks: reduction of the distance to the long-run mean per move"
        yield "distance: the noise floor, which remains because the graph changes and batches are finite"
        return
    yield "shrinks: reduction of the distance to the equilibrium per move"
    yield "distance: the noise floor, which remains because batches are finite"


def _collapse_lines(collapse: Mapping[str, Any]) -> Iterator[str]:
    """Yields lines that state which players' models are predicted to collapse, and what would prevent the collapse."""
    lone, drifting = collapse["orphans"][0], collapse["drifting"]
    more = len(collapse["orphans"]) - 1
    others = f" (nor {more} more such {'group' if more == 1 else 'groups'})" if more else ""
    yield f"collapse: no real data ever reaches {names_of(lone, _MOST_NAMED)}{others}"
    yield f"{names_of(drifting, _MOST_NAMED)} {'drifts' if len(drifting) == 1 else 'drift'} away from the equilibrium"
    if collapse["uniform"]:
        effect = "will generate rows that are all alike, or noise if their models blur"
        yield f"with independent sampling, {names_of(collapse['uniform'], _MOST_NAMED)} {effect}"
    edge = "" if collapse["edge"] is None else f"; so would an edge from {collapse['edge'][0]}"
    yield f"real data for {collapse['helper']} would save {collapse['saved']} of {len(drifting)}{edge}"


def _changes_table(changes: Sequence[Change], titles: Mapping[str, str]) -> Table:
    """Returns a table of the players that are present at the start, and of each time at which players join or leave.

    Each line includes the noise floor that is predicted from then on.
    """

    def title(player: Any) -> str:
        return one_line(titles.get(str(player), str(player)))

    table = bare_table("time", "joined", "left", "players", "distance", "largest shift")
    for change in changes:
        table.add_row(
            f"{change.time:g}",
            ", ".join(map(title, change.joined)),
            ", ".join(map(title, change.left)),
            str(change.players),
            number(change.noise_floor_rms),
            "–" if change.shift is None else f"{change.shift:.3g} (player {title(change.shifted)})",
        )
    return table


def _topology_table(graph: Any) -> Table:
    """Returns a table of each player's self-weight, in-degree, out-degree and effective number of sources."""
    table = bare_table("player", "self-weight", "receives from", "sends to", "sources")
    shown = list(graph)[:MOST_LISTED]
    try:
        sources = effective_sources(influence(graph, listeners=shown))
    except UnanchoredError:
        sources = np.full(len(shown), np.nan)  # players that no real data reaches have no sources
    for player, weight, effective in zip(shown, self_weights(graph), sources, strict=False):
        degrees = [str(len(side.keys() - {player})) for side in (graph.pred[player], graph.succ[player])]
        title = one_line(title_of(graph, player))
        table.add_row(title, f"{weight:.3g}", *degrees, "–" if np.isnan(effective) else f"{effective:.2f}")
    return table


def _prediction_table(predicted: Mapping[str, Any]) -> Table:
    """Returns a table of the predicted convergence rate and noise floor of each schedule."""
    table = bare_table("schedule", "shrinks", "distance")
    for name, figures in predicted.items():
        own = f"as here, on {figures['runner']} ({figures['schedule']})" if "schedule" in figures else None
        rate, start, floor, error = (
            figures.get(key) for key in ("rate", "rate_from_start", "noise_floor_rms", "standard_error")
        )
        speed = shrinkage(rate)
        if start is not None and shrinkage(start) != speed:
            speed += f" ({shrinkage(start)} from this start)"
        table.add_row(own or _SCHEDULES.get(name, name), speed, number(floor) + (f" ± {error:.1g}" if error else ""))
    return table


def variable_parts(flow: LabelFlow) -> Iterator[Table | str]:
    """Yields two tables, which group the players by their private variables and the edges by what they carry."""
    players = {names: [flow.titles[one] for one in group] for names, group in _grouped(flow.own).items()}
    edges = {names: edge_names(group) for names, group in _grouped(flow.edges).items()}
    for heads, groups in ((("private rows hold", "players"), players), (("messages can carry", "edges"), edges)):
        table = bare_table(*heads)
        table.columns[1].justify = "left"
        for names, members in list(groups.items())[:MOST_LISTED]:
            cells = (first_names(names, _MOST_NAMED) if names else "nothing", first_names(members, _MOST_NAMED))
            table.add_row(*(Text(one_line(cell, 200)) for cell in cells))
        yield from ("", table)
        if len(groups) > MOST_LISTED:
            yield f"{len(groups) - MOST_LISTED} more sets of variables; --json lists them all"


def _grouped[Key: Hashable](variables: Mapping[Key, tuple[str, ...]]) -> dict[tuple[str, ...], list[Key]]:
    return by_key((tuple(sorted(names)), key) for key, names in variables.items())
