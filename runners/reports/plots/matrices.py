"""Heat maps of the influence between players, of the sources of their rows, and of the resemblance of columns."""

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from ....games import Game
from ....games.game import title_of
from ....topology import UnanchoredError, influence
from ...answers.convergence_plot import draw_marks
from ...answers.pictures import Picture, bare_picture, label_time, new_picture, plain_texts, round_ticks
from ...engines.clocks import Axis
from ...evaluation.outcome import Outcome
from ...runs.axes import timeline_of
from ...runs.run import Run, as_run
from ...storage.stored import Stored
from .parts import MOST_NAMED, draw_matrix

SHARES_AT_EQUILIBRIUM = "the share of each player's data (column) in each player's model (row) at equilibrium"
"""The meaning of the influence matrix, for a caption."""

_MOST_ROWS = 200
"""The most rows of the influence matrix that are used. In a larger heat map, cells are too small to see."""


@plain_texts
def draw_influence(run: Game | Outcome | Stored) -> Picture | None:
    """Draws the influence matrix B as a heat map, or summarises its rows if there are more than 200 players.

    Row i describes player i's model at the equilibrium. The row holds the share of each player's data in that model,
    and sums to 1. The summary shows the sum of the k largest shares against k, for a fixed random sample of 200 rows.
    The result is None if there is no graph, or if real data does not reach every player.

    Arguments:
        run: a `Game`, an `Outcome`, a `Run` or its directory.
    """
    graph = (run if isinstance(run, Game | Outcome) else as_run(run)).graph
    if graph is None:
        return None
    players = list(graph)
    try:
        if len(players) > _MOST_ROWS:
            sample = np.random.default_rng(0).choice(len(players), _MOST_ROWS, replace=False)
            return _cumulative_shares(influence(graph, listeners=[players[k] for k in sample]))
        shares = influence(graph)
    except UnanchoredError:
        return None
    names = [title_of(graph, player) for player in players] if len(players) <= MOST_NAMED else []
    figure, (panel,) = bare_picture((5.4, 4.6))
    draw_matrix(panel, shares, names, names, "influence (share of the model)")
    panel.set(xlabel="owner of the data (player)", ylabel="owner of the model (player)")
    figure.shows = SHARES_AT_EQUILIBRIUM
    return figure


def _cumulative_shares(rows: NDArray[np.float64]) -> Picture:
    """Draws the sum of the k largest entries against k, for some rows of the influence matrix, `[n, N]`."""
    sums, count = np.sort(rows, axis=1)[:, ::-1].cumsum(axis=1), rows.shape[1]
    low, median, high = np.quantile(sums, (0.05, 0.5, 0.95), axis=0)
    k = np.arange(1, count + 1)
    figure, (panel,) = new_picture(5.4, 4.0)
    panel.plot(k, median, label=f"median of {len(rows)} random players")
    panel.fill_between(k, low, high, alpha=0.25, linewidth=0, label="5th to 95th percentile")
    panel.plot(k, k / count, color="black", linestyle="--", linewidth=0.8, label=f"equal shares of all {count:,}")
    panel.set(xscale="log", xlabel="number of most influential players", ylim=(0, 1.02))
    panel.set_ylabel("share of their data in a player's model")
    round_ticks(panel.xaxis, sparse=True)
    panel.legend(fontsize=8)
    figure.shows = "the share of a player's model at equilibrium that comes from the players who influence it most"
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
