"""The plots of a run over time: the metrics, the losses and the consensus of its players."""

from collections.abc import Callable, Sequence
from operator import methodcaller
from typing import Any

import numpy as np
import pandas as pd

from ....agents.metrics.measures import MEASURES, own_metrics
from ....games.families.base import Array
from ....games.game import titles_of
from ...answers.convergence_plot import draw_marks
from ...answers.pictures import Picture, curve_style, new_picture, plain_texts, round_ticks
from ...convergence.measurement import Measurement
from ...convergence.trace import aggregates_of
from ...engines.clocks import Axis
from ...evaluation.outcome import Outcome
from ...evaluation.player_outcome import titles_in
from ...runs.axes import timeline_of
from ...runs.run import Run
from ...scoring.honest_scores import honest_measurements
from .parts import draw_spread, shared_legend

_FEWEST_MEASUREMENTS = 2
"""The number of measurements that every run has: one at the start and one at the end.

Built-in metrics are plotted over time only for runs with more measurements than this.
"""

_MOST_LINES = 10
"""The largest number of players for which a plot shows a separate curve for each player."""


_Panel = tuple[str, str, Callable[[Measurement], Sequence[Any]]]


def _variety(name: str) -> Callable[[Measurement], Sequence[Any]]:
    """Returns a function that reads a field of each player's `Variety`."""
    return lambda m: [variety and getattr(variety, name) for variety in m.varieties]


_MEASURED: tuple[_Panel, ...] = (
    ("distance to the predicted class shares", "share of rows (total variation)", lambda m: m.total_variations),
    (
        "distance to the shares expected from messages",
        "share of rows (total variation)",
        lambda m: m.distance_to_expected,
    ),
    (
        "diversity of generated rows",
        "variance ratio (generated ÷ real)",
        _variety("diversity"),
    ),
    ("distance from real rows", "energy coefficient", _variety("distance")),
    ("real classes lost", "number of classes", _variety("lost")),
    ("estimated regret", "lower bound of the regret (nats)", lambda m: [one and one.gain for one in m.regrets]),
    *((m.meaning, m.title, methodcaller("figure", m.name)) for m in MEASURES),
    ("loss on test texts", "bits per byte", lambda m: m._score("bits_per_byte")),
    ("distinct word bigrams", "fraction of bigrams", _variety("distinct")),
    ("copied from private texts", "fraction of six-word passages", _variety("copied")),
    ("texts of no known class", "fraction of texts", _variety("unknown")),
    ("accuracy on test rows", "accuracy", lambda m: m.accuracies),
    ("R² on test rows", "R²", lambda m: m._score("r2")),
    ("RMSE on test rows", "RMSE (unit of the target)", lambda m: m._score("rmse")),
    ("true class of test rows", "log-probability (nats per row)", lambda m: m._score("log_class")),
)
"""The panels of `draw_measurements`: title, axis label, and the function that reads the value of each player."""


@plain_texts
def draw_measurements(run: Outcome | Run, axis: Axis | None = None) -> Picture | None:
    """Draws the players' metrics over time, or returns None if there is none to draw.

    Each metric that has values gets a panel. If the run was measured only at the start and the end, only the user's
    metrics are drawn.
    """
    measurements = run.measurements
    own = own_metrics(figures for measurement in measurements for figures in measurement.figures)
    wanted: list[_Panel] = [(name, name, methodcaller("figure", name)) for name in own]
    if len(measurements) > _FEWEST_MEASUREMENTS:
        wanted += _MEASURED
    if not wanted:
        return None
    if len(measurements[0].players) > _MOST_LINES:  # Only means are drawn.
        measurements = honest_measurements(run) if isinstance(run, Outcome) else run._honest_measurements()
    timeline = timeline_of(run, axis)
    times = timeline.at([measurement.time for measurement in measurements])
    series = []
    for title, unit, read in wanted:
        values = pd.DataFrame([read(measurement) for measurement in measurements], times, dtype=float)
        if (values.notna() if title in own else values).any(axis=None):  # A built-in metric may always be 0.
            series.append((title, unit, values.dropna(how="all")))
    if not series:
        return None
    titles = titles_of(run.graph)
    names = [f"player {titles.get(str(player), player)}" for player in measurements[0].players]
    figure, panels = new_picture(4.6, 3.6, len(series))
    for panel, (title, unit, values) in zip(panels, series, strict=True):
        if len(names) > _MOST_LINES:
            draw_spread(panel, values)
        else:
            for k, (name, (_, column)) in enumerate(zip(names, values.items(), strict=True)):
                panel.plot(column.dropna(), label=name, **curve_style(k, len(values)))
        if panel.dataLim.ymax > 0:  # negative values, such as log-densities, may be far from zero
            panel.axhline(0, color="black", linewidth=0.6)
        panel.set(xlabel=timeline.label, ylabel=unit, title=title)
    shared_legend(figure, loc="outside right upper")  # A player has the same style in every panel.
    return figure


@plain_texts
def draw_training_losses(run: Run) -> Picture | None:
    """Draws each player's training loss by gradient step, or returns None if no player has recorded one."""
    players = [row for row in run.players or () if row.get("training_loss")]
    if not players:
        return None
    figure, (panel,) = new_picture(6.0, 3.6)
    panel.set(xlabel="gradient steps", ylabel="mean loss of the minibatches", title="training loss")
    titles = titles_in(players)
    for k, row in enumerate(players):
        steps, losses = zip(*row["training_loss"], strict=True)
        style = curve_style(k, len(steps)) if len(players) <= _MOST_LINES else {"color": "C0", "alpha": 0.4}
        panel.plot(steps, losses, label=f"player {titles[row['player']]}", **style)
    if len(players) <= _MOST_LINES:
        shared_legend(figure, loc="outside right upper")
    return figure


@plain_texts
def draw_consensus(run: Outcome | Run, axis: Axis | None = None) -> Picture | None:
    """Draws the consensus distance on a logarithmic axis, with its predicted slope if there is one.

    The result is None unless the distance was positive at two or more records.
    """
    times, distances = _recorded(run)
    shown = np.isfinite(distances) & (distances > 0)
    exact = times[distances == 0]
    times, distances = times[shown], distances[shown]
    if len(times) < 2:
        return None
    figures = (run.consensus if isinstance(run, Outcome) else (run.summary or {}).get("consensus")) or {}
    timeline = timeline_of(run, axis)
    figure, (panel,) = new_picture(5.0, 3.6)
    panel.plot(timeline.at(times), distances, label="measured", **curve_style(0, len(times)))
    if factor := figures.get("predicted_factor"):
        line = distances[0] * factor ** (2 * (times - times[0]))
        within = line >= distances.min()
        kind = "bound on the expectation" if figures["is_bound"] else "predicted slope"
        label = f"{kind}:\nfactor {factor:.4f}² per {run.clock.step}"
        panel.plot(timeline.at(times[within]), line[within], color="black", linestyle="--", linewidth=1, label=label)
    draw_marks(panel, [timeline])
    panel.legend(fontsize=8)
    panel.set(xlabel=timeline.label, ylabel="mean squared distance to the mean model", yscale="log")
    panel.set_title("consensus distance")
    if len(exact) and exact[-1] > times[-1]:  # A logarithmic axis cannot show 0.
        panel.set_title("consensus distance, which is 0 after the last point")
    round_ticks(panel.yaxis)
    return figure


def _recorded(run: Outcome | Run) -> tuple[Array, Array]:
    """Returns the time and the distance of each record. An unknown distance is NaN."""
    if isinstance(run, Run):
        return run.times, run.column("consensus_distance")
    records = [*aggregates_of(run.trace), run.last]  # A thinned trace may lack the last record.
    by_time = {record.time: record.consensus_distance for record in records}
    return np.array(list(by_time), np.float64), np.array(list(by_time.values()), np.float64)
