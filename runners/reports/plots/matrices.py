"""Heat maps of the influence between players, of the sources of their rows, and of the resemblance of columns."""

import pandas as pd

from ....games.game import title_of
from ....topology import UnanchoredError, influence
from ...answers.convergence_plot import draw_marks
from ...answers.pictures import Picture, bare_picture, label_time, new_picture, plain_texts
from ...engines.clocks import Axis
from ...runs.axes import timeline_of
from ...runs.run import Run
from .parts import MOST_NAMED, draw_matrix

_MOST_PLAYERS = 200
"""The most players of an influence matrix that is drawn. In a larger heat map, cells are too small to see."""


def influence_shares(run: Run) -> pd.DataFrame | None:
    """Returns the share of each player's data (column) in each player's model (row) at equilibrium.

    The result is None if there is no graph, if it is too large, or if real data does not reach every player.
    """
    if run.graph is None or len(run.graph) > _MOST_PLAYERS:
        return None
    names = [title_of(run.graph, player) for player in run.graph]
    try:
        return pd.DataFrame(influence(run.graph), names, names)
    except UnanchoredError:
        return None


@plain_texts
def draw_influence(run: Run) -> Picture | None:
    """Draws the `influence_shares` as a heat map, if there are any."""
    shares = influence_shares(run)
    if shares is None:
        return None
    names = list(shares) if len(shares) <= MOST_NAMED else []
    figure, (panel,) = bare_picture((5.4, 4.6))
    draw_matrix(panel, shares, names, names, "influence (share of the model)")
    panel.set(xlabel="owner of the data (player)", ylabel="owner of the model (player)")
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


def source_shares(run: Run) -> dict[str, pd.DataFrame]:
    """Returns the last shares by player and source under their titles: the estimated ones, and any predicted ones."""
    if run._sources is None:
        return {}
    frame = run._sources.to_pandas()
    last = frame[frame["time"] == frame["time"].max()]
    players, sources = last["player"].unique(), last["source"].unique()
    columns = {"estimated from generated rows": "share"}
    if last["predicted"].notna().any():
        columns["predicted for these moves"] = "predicted"
    return {
        title: pd.DataFrame(last[column].to_numpy().reshape(len(players), -1), players, sources)
        for title, column in columns.items()
    }


@plain_texts
def draw_sources(run: Run, axis: Axis | None = None, *, with_matrices: bool = True) -> Picture | None:
    """Draws the `source_shares` as heat maps, and if they are predicted, their difference over time."""
    shares = source_shares(run)
    is_predicted = len(shares) > 1
    matrices = shares if with_matrices else {}
    if run._sources is None or not (matrices or is_predicted):
        return None
    figure, panels = new_picture(4.4, 3.8, len(matrices) + is_predicted)
    largest = max(matrix.max(axis=None) for matrix in shares.values())
    for panel, (title, matrix) in zip(panels, matrices.items(), strict=False):
        draw_matrix(panel, matrix, list(matrix.index), list(matrix), "share of the rows", vmax=largest)
        panel.set(title=title, xlabel="source of the data", ylabel="player")
        panel.grid(visible=False)
    if is_predicted:
        frame = run._sources.to_pandas()
        differences = (frame["share"] - frame["predicted"]).abs()
        errors = differences.groupby([frame["time"], frame["player"]]).sum(min_count=1).unstack() / 2
        timeline = timeline_of(run, axis)
        times = timeline.at(errors.index.to_numpy())
        panels[-1].plot(times, errors.mean(axis=1), marker=".", label="mean over players")
        panels[-1].plot(times, errors.max(axis=1), linestyle="--", label="largest")
        label_time(panels[-1], timeline)
        draw_marks(panels[-1], [timeline])
        panels[-1].set(title="difference", ylabel="total variation distance", ylim=(0, None))
        panels[-1].legend(fontsize=8)
    return figure
