"""The graph of a game, with the players coloured by a metric."""

import networkx as nx
import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import LogNorm, Normalize

from ....games import Game
from ....games.game import title_of
from ....topology import influence, require_name
from ....topology._support.values.mappings import by_position
from ...answers.facts import reference_name
from ...answers.pictures import Picture, bare_picture, plain_texts
from ...evaluation.outcome import Outcome
from ...runs.run import as_run
from ...storage.stored import Stored
from ..layout import lay_out
from .parts import LONGEST_NAME, MOST_NAMED


@plain_texts
def draw_graph(run: Game | Outcome | Stored, by: str | None = None, *, ax: Axes | None = None) -> Picture | None:
    """Draws the graph, with edge widths that grow with α and players coloured by a metric.

    Arguments:
        run: a `Game`, an `Outcome`, a `Run` or its directory.
        by: the metric that colours the players. `regret` (in nats) and `error` (root mean square distance to the
            equilibrium) are taken at the end of a run. `influence` is the share of a player's data in an equilibrium
            model, averaged over all models. The default is `regret` for a run, and `influence` for a game.
        ax: the axes to draw on, instead of returning a new figure.

    Returns:
        The figure, or None if there is no graph or no player has a value of the metric.

    Raises:
        UnknownNameError: `by` is not `regret`, `error` or `influence`.
        ValueError: regret or error is requested, but `run` is a game that has not been played.
        UnanchoredError: influence is requested, but real data does not reach every player.
    """
    labels = {
        "regret": "regret (nats)",
        "error": "distance to the equilibrium (RMS)",
        "influence": "influence (mean share in all models)",
    }
    by = by or ("influence" if isinstance(run, Game) else "regret")
    require_name("by", by, labels)
    run = run if isinstance(run, Game | Outcome) else as_run(run)
    graph = run.graph
    if graph is None:
        return None
    if by == "influence":
        values = influence(graph).mean(axis=0)
    elif isinstance(run, Game):
        raise ValueError(f"by is {by!r}, which only a run has; play the game, or take by='influence'")
    else:
        if isinstance(run, Outcome):
            by_player = {str(p.player): getattr(p, by) for p in run.players}
        else:
            by_player = dict(zip(run.names, run.figures(by, run.detailed[-1:]).flat, strict=False))
        values = np.array([by_player.get(str(player)) for player in graph], float)
    finite = values[np.isfinite(values)]
    if not len(finite):
        return None
    if by == "error" and not isinstance(run, Game):
        reference = reference_name(run.prediction.long_run) if isinstance(run, Outcome) else run._reference
        labels[by] = f"distance to the {reference} (RMS)"
    norm = LogNorm() if by != "influence" and (finite > 0).all() else Normalize()

    figure, (panel,) = bare_picture((5.4, 4.6), ax=ax)
    lines = [(i, j) for i, j in graph.edges if i != j]
    number = by_position(graph)
    xy = lay_out(len(graph), [(number[i], number[j]) for i, j in lines])
    places = dict(zip(graph, xy, strict=True))
    widths = [0.3 + 2 * float(graph.edges[line].get("alpha", 0.0)) for line in lines]
    nx.draw_networkx_edges(
        nx.DiGraph(lines), places, ax=panel, edgelist=lines, width=widths, edge_color="0.6", arrows=False
    )
    size = max(12.0, min(160.0, 4000.0 / len(graph)))
    x, y = xy.T
    dots = panel.scatter(x, y, c=values, cmap="cividis", norm=norm, s=size, edgecolor="black", linewidth=0.6, zorder=2)
    if len(graph) <= MOST_NAMED:
        for player, place in places.items():
            name = title_of(graph, player)[:LONGEST_NAME]
            panel.annotate(name, place, xytext=(8, 4), textcoords="offset points", fontsize=8)
    panel.set_axis_off()
    panel.figure.colorbar(dots, label=labels[by])
    return figure
