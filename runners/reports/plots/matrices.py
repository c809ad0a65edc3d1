"""Figures of square matrices: the influence between players, and the resemblance between columns."""

from ....games import Game
from ....games.game import title_of
from ....topology import UnanchoredError, influence
from ...answers.pictures import Picture, bare_picture, plain_texts
from ...evaluation.outcome import Outcome
from ...runs.run import Run, as_run
from ...storage.stored import Stored
from .parts import MOST_NAMED, draw_matrix

_MOST_ROWS = 200
"""The most players whose influence is drawn. In a larger heat map, cells are too small to see."""


@plain_texts
def draw_influence(run: Game | Outcome | Stored) -> Picture | None:
    """Draws the influence matrix B as a heat map.

    Row i describes player i's model at the equilibrium. The row holds the share of each player's data in that model,
    and sums to 1. The result is None without a graph, for more than 200 players, or if real data does not
    reach every player.

    Arguments:
        run: a `Game`, an `Outcome`, a `Run` or its directory.
    """
    graph = (run if isinstance(run, Game | Outcome) else as_run(run)).graph
    if graph is None or len(graph) > _MOST_ROWS:
        return None
    try:
        shares = influence(graph)
    except UnanchoredError:
        return None
    names = [title_of(graph, player) for player in graph] if len(graph) <= MOST_NAMED else []
    figure, (panel,) = bare_picture((5.4, 4.6))
    draw_matrix(panel, shares, names, names, "influence (share of the model)")
    panel.set(xlabel="owner of the data (player)", ylabel="owner of the model (player)")
    figure.shows = "the share of each player's data (column) in each player's model (row) at equilibrium"
    return figure


@plain_texts
def draw_resemblance(run: Run) -> Picture | None:
    """Draws a heat map of how closely a generated table resembles the real table. Returns None for other data.

    The diagonal holds the scores of single columns. The other cells hold the scores of pairs of columns.
    """
    if run.resemblance is None:
        return None
    names = run.resemblance.names
    side = 3 + 0.25 * len(names)
    figure, (panel,) = bare_picture((side + 0.8, side))
    draw_matrix(panel, run.resemblance.scores, names, names, "resemblance (1 = as in real rows)", vmax=1)
    return figure
