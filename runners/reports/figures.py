"""The figures of a run: convergence, metrics, class shares, influence, graph, samples, and an animation."""

import io
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from operator import methodcaller
from typing import Any

import networkx as nx
import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import LogNorm, Normalize
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont
from scipy.linalg import eigh
from scipy.sparse import csgraph, csr_array, load_npz

from ...agents.metrics.measures import MEASURES, own_metrics
from ...agents.metrics.regret import RegretEstimate
from ...games import Game
from ...games.fleet.graphs import ARRAY_GRAPHS, array_graph
from ...games.game import title_of, titles_of
from ...topology import UnanchoredError, influence, require_name, solve_listening
from ..engines.clocks import Axis
from ..evaluation.outcome import Outcome
from ..evaluation.pictures import (
    COLOURS,
    Curves,
    Picture,
    curve_style,
    draw_curves,
    new_picture,
    plain_texts,
    series_style,
    show_image,
)
from ..evaluation.quality.examiner import Measurement
from ..evaluation.reference.long_run import reference_name
from ..runs.axes import timeline_of
from ..runs.records import evenly_spaced
from ..runs.run import Run
from ..runs.samples import plan_sheet, read_sheets, read_story
from ..storage.atomic import write_whole
from ..storage.paths import RunPath, run_path
from .modality_figure import draw_modalities, has_modalities

_FEWEST_MEASUREMENTS = 2
"""The number of measurements that every run has: one at the start and one at the end.

Metrics are plotted over time only for runs with more measurements than this.
"""

_MOST_LINES = 10
"""The largest number of players for which a plot shows a separate curve for each player."""

_MOST_NAMED = 40
"""The largest number of players for which a plot shows the players' names."""

_LONGEST_NAME = 30
"""The largest number of characters of a class name in a legend."""


def draw_run(outcome: Outcome, directory: RunPath) -> list[RunPath]:
    """Writes every figure for which the run has data, as PNG files.

    Returns:
        The files that were written: `convergence.png` if the equilibrium is known, `measurements.png` if the players
        were evaluated more than twice, and `samples.png` if they generate images or features.
    """
    return [
        *save_figure(draw_convergence(outcome), directory, "convergence", ["png"]),
        *save_figure(draw_measurements(outcome), directory, "measurements", ["png"]),
        *save_figure(draw_samples(outcome), directory, "samples", ["png"]),
    ]


def save_figure(
    figure: Picture | None, folder: RunPath, name: str, kinds: Sequence[str], dpi: int = 150
) -> list[RunPath]:
    """Writes a figure as `NAME.KIND` for each file format in `kinds`, and returns the paths.

    Nothing is written if `figure` is None.
    """
    if figure is None:
        return []
    files = {kind: folder / f"{name}.{kind}" for kind in kinds}
    for kind, file in files.items():
        write_whole(file, figure.encoded(kind, dpi))
    return list(files.values())


# --- over time --------------------------------------------------------------------------------------------------------


def draw_convergence(run: Outcome | Run, axis: Axis | None = None) -> Picture | None:
    """Draws the distance to the equilibrium with its prediction, and the regret.

    For `axis` see `Outcome.draw_convergence`. The result is None if the game has no closed-form solution, or if the run
    has no record yet.
    """
    if isinstance(run, Outcome):
        return run.draw_convergence(axis)
    finite = np.isfinite(run.column("error_rms")) & np.isfinite(run.column("nash_gap"))
    times, errors, largest = (run.column(name)[finite] for name in ("time", "error_rms", "nash_gap"))
    band = None
    # Rows with an empty player name hold the aggregate over all players.
    if run.expected is not None and (rows := [row for row in run.expected.to_pylist() if row["player"] == ""]):
        at = [row["time"] for row in rows]
        rms, low, high = (np.interp(times, at, [row[k] for row in rows], right=np.nan) for k in ("rms", "low", "high"))
        band = rms, low, high
    reference = reference_name((run.prediction or {}).get("long_run"))
    curves = Curves(times, errors, largest, band=band, floor=run.floor, reference=reference)
    return draw_curves(curves, timeline_of(run, axis))


_MEASURED: tuple[tuple[str, str, Callable[[Measurement], Sequence[Any]]], ...] = (
    ("distance to the predicted class shares", "total variation", lambda m: m.total_variations),
    ("distance to the shares expected from messages", "total variation", lambda m: m.distance_to_expected),
    (
        "diversity of generated rows",
        "variance ratio (generated ÷ real)",
        lambda m: [v and v.diversity for v in m.varieties],
    ),
    ("distance from real rows", "energy coefficient", lambda m: [v and v.distance for v in m.varieties]),
    ("real classes lost", "number of classes", lambda m: [v and v.lost for v in m.varieties]),
    ("estimated regret", "lower bound of the regret (nats)", lambda m: m.regrets),
    *((m.meaning, m.title, methodcaller("figure", m.name)) for m in MEASURES),
    ("loss on test texts", "bits per byte", lambda m: [s and s.bits_per_byte for s in m.scores]),
    ("distinct word bigrams", "fraction of bigrams", lambda m: [v and v.distinct for v in m.varieties]),
    ("copied from private texts", "fraction of six-word passages", lambda m: [v and v.copied for v in m.varieties]),
    ("texts of no known class", "fraction of texts", lambda m: [v and v.unknown for v in m.varieties]),
    ("accuracy on test rows", "accuracy", lambda m: m.accuracies),
    ("true class of test rows", "log-probability (nats per row)", lambda m: [s and s.log_class for s in m.scores]),
)
"""The panels of `draw_measurements`: title, axis label, and the function that reads the value of each player."""


@plain_texts
def draw_measurements(run: Outcome | Run, axis: Axis | None = None) -> Picture | None:
    """Draws the players' metrics over time, or returns None if they were measured only at the start and the end.

    Each metric that has values gets a panel. Estimated regrets are drawn with their 95 % intervals.
    """
    measurements = run.measurements
    if len(measurements) <= _FEWEST_MEASUREMENTS:
        return None
    own: list[tuple[str, str, Callable[[Measurement], Sequence[Any]]]]
    own = [(name, name, methodcaller("figure", name)) for name in own_metrics(measurements[-1].figures)]
    timeline = timeline_of(run, axis)
    placed = list(zip(timeline.at([m.time for m in measurements]).tolist(), measurements, strict=True))
    series = [(title, unit, [(x, read(m)) for x, m in placed]) for title, unit, read in (*own, *_MEASURED)]
    # A metric that is always 0 is not informative.
    series = [one for one in series if any(value not in (None, 0) for _, values in one[2] for value in values)]
    if not series:
        return None
    titles = titles_of(run.graph)
    names = [f"player {titles.get(str(player), player)}" for player in measurements[0].players]
    figure, panels = new_picture(4.6, 3.6, len(series))
    for panel, (title, unit, measured) in zip(panels, series, strict=True):
        if len(names) > _MOST_LINES:
            _draw_many(panel, measured)
        else:
            _draw_each(panel, measured, names)
        if panel.dataLim.ymax > 0:  # negative values, such as log-densities, may be far from zero
            panel.axhline(0, color="black", linewidth=0.6)
        panel.set(xlabel=timeline.label, ylabel=unit, title=title)
    legends = [panel.get_legend_handles_labels() for panel in panels]
    # A player has the same style in every panel, so one legend is enough.
    marks = {label: mark for entry in legends for mark, label in zip(*entry, strict=True)}
    figure.legend(marks.values(), marks, loc="outside right upper", fontsize=8, frameon=False)
    return figure


def _draw_each(panel: Axes, measured: Sequence[tuple[float, Sequence[Any]]], names: Sequence[str]) -> None:
    """Draws a line for each player. Estimated regrets get 95 % intervals."""
    for k, name in enumerate(names):
        points = [(time, values[k]) for time, values in measured if values and values[k] is not None]
        if points and isinstance(points[0][1], RegretEstimate):
            times, gains, bars = zip(*((time, v.gain, 1.96 * v.error) for time, v in points), strict=True)
            panel.errorbar(times, gains, yerr=bars, capsize=2, linewidth=1, label=name, **curve_style(k, len(times)))
        elif points:
            panel.plot(*zip(*points, strict=True), label=name, **curve_style(k, len(points)))


def _draw_many(panel: Axes, measured: Sequence[tuple[float, Sequence[Any]]]) -> None:
    """Draws the mean over players, and a band from the 5th to the 95th percentile."""
    by_time = {
        time: [v.gain if isinstance(v, RegretEstimate) else v for v in values if v is not None]
        for time, values in measured
    }
    times = [time for time, values in by_time.items() if values]
    low, high = np.transpose([np.quantile(by_time[time], (0.05, 0.95)) for time in times])
    count = max(len(values) for _, values in measured)
    panel.plot(times, [np.mean(by_time[time]) for time in times], marker=".", label=f"mean of {count:,} players")
    panel.fill_between(times, low, high, alpha=0.25, linewidth=0, label="5th to 95th percentile")


# --- what players generate, and whose data it is ----------------------------------------------------------------------


@plain_texts
def draw_samples(outcome: Outcome | Run) -> Picture | None:
    """Draws images that the players generate before the first move and after the last, ordered by class.

    The difference between the two panels reflects all training, both on the players' own data and on messages. To
    isolate the effect of the messages, set `alpha.self_weight=1` in a second run of the same length, and compare the
    two runs.

    If the run was read from its directory, the stored sample sheets are drawn instead; see `draw_sheets`.

    With several modalities, each variable gets a block with the players that generate it. Images and log-mel
    spectrograms are drawn as samples, and other features as class means. If the rows have a second categorical
    variable, such as a style, each of its values gets a line of images. The result is None for a plain table, for
    texts, and for exponential families over vectors.
    """
    if isinstance(outcome, Run):
        return draw_sheets(outcome)
    if not outcome.after:  # as for a game of arrays, whose millions of players must not be listed
        return None
    sides = (
        "at the start, before the first move",
        f"at the end, after {_training(outcome.last.moves or outcome.last.time)}",
    )
    if has_modalities(outcome):
        return draw_modalities(outcome, sides)
    plan = plan_sheet({p.player: outcome.after.get(p.player) for p in outcome.players}, outcome.examiner)
    if plan is None:
        return None
    titles = titles_of(outcome.graph)
    names = [titles.get(str(player), str(player)) for player in plan.players]
    figure = Picture(figsize=(10.5, 0.55 + 0.52 * len(names) * plan.lines), layout="constrained")
    before, after = figure.subplots(1, 2)
    for panel, title, batches in zip((before, after), sides, (outcome.before, outcome.after), strict=True):
        sheet = plan.pixels(batches, outcome.examiner)
        shown = np.where(np.isnan(sheet), 1.0, sheet.clip(0, 1)) if sheet.ndim == 3 else sheet
        show_image(panel, shown, names, title, cmap="gray_r", vmin=0, vmax=1)
    before.set_ylabel("player", fontsize=9)
    return figure


def _training(time: float) -> str:
    moves = f"{time:,.1f}".removesuffix(".0")
    return f"{moves} {'move' if moves == '1' else 'moves'} of training per player"


@plain_texts
def draw_sheets(run: Run | RunPath | str, most: int = 6) -> Picture | None:
    """Draws a run's stored sample sheets (grids of generated images) side by side, with the players' names.

    The first and the last sheet are always included.

    Arguments:
        run: a run, its directory or its URL.
        most: the largest number of sheets to show. They are evenly spaced.

    Returns:
        The figure, or None if the run has no sheets because its players generated no images or were not evaluated.

    Raises:
        ValueError: `most` is below 2.
    """
    if most < 2:
        raise ValueError(f"most is {most}, expected at least 2 sheets")
    sheets = read_sheets(run.folder if isinstance(run, Run) else run)
    if not sheets:
        return None
    kept = evenly_spaced(len(sheets), most)
    images = [np.asarray(Image.open(io.BytesIO(sheets[k].png)).convert("RGB")) for k in kept]
    height = max(3.4, 0.25 * len(sheets[0].players))
    width = height * images[0].shape[1] / images[0].shape[0]
    figure = Picture(figsize=(len(kept) * width + 0.4, height + 0.4), layout="constrained")
    for panel, k, image in zip(np.atleast_1d(figure.subplots(1, len(kept))), kept, images, strict=True):
        title = run.clock.count(sheets[k].time) if isinstance(run, Run) else f"time {sheets[k].time:g}"
        show_image(panel, image, sheets[k].players if k == kept[0] else (), title)
    return figure


@plain_texts
def draw_mixtures(run: Run | Outcome) -> Picture | None:
    """Draws a scatter plot of measured against predicted class shares.

    Each point is the share of one class in one player's generated rows.

    Up to ten named classes get a colour and a marker each. The result is None if the data have no classes.
    """
    if isinstance(run, Run):
        pairs = [(p["mixture"], p["predicted_mixture"]) for p in run.players or ()]
        names = (run.summary or {}).get("class_names") or ()
    else:
        pairs, names = [(p.mixture, p.predicted_mixture) for p in run.players], run.class_names
    shares = [(np.asarray(m, float), np.asarray(q, float)) for m, q in pairs if m is not None and q is not None]
    if not shares:
        return None
    measured, predicted = (np.concatenate(side) for side in zip(*shares, strict=True))
    figure, (panel,) = new_picture(4.6, 4.6)
    panel.plot([0, 1], [0, 1], color="black", linewidth=0.8, linestyle="--", label="as predicted")
    dots: dict[str, Any] = {"s": 24, "alpha": 0.7, "linewidth": 0}
    if 0 < len(names) <= len(COLOURS) and all(len(m) == len(names) for m, _ in shares):
        for c, name in enumerate(names):
            own = slice(c, None, len(names))
            panel.scatter(predicted[own], measured[own], label=name[:_LONGEST_NAME], **series_style(c), **dots)
    else:
        panel.scatter(predicted, measured, color=COLOURS[0], label="one class of one player", **dots)
    most = 1.05 * float(max(measured.max(), predicted.max()))
    panel.set(xlim=(0, most), ylim=(0, most), xlabel="predicted class share", ylabel="measured class share")
    panel.set_aspect("equal")
    panel.legend(fontsize=8)
    return figure


@plain_texts
def draw_influence(run: Game | Outcome | Run) -> Picture | None:
    """Draws the influence matrix B as a heat map.

    Row i describes player i's model at the equilibrium. The row holds the share of each player's data in that model,
    and sums to 1. The result is None if there is no graph, or if real data does not reach every player.
    """
    if run.graph is None:
        return None
    try:
        shares = influence(run.graph)
    except UnanchoredError:
        return None
    names = [title_of(run.graph, player) for player in run.graph]
    figure = _heat_map(shares, names if len(names) <= _MOST_NAMED else [], "influence (share of the model)", (5.4, 4.6))
    figure.axes[0].set(xlabel="owner of the data (player)", ylabel="owner of the model (player)")
    return figure


@plain_texts
def draw_resemblance(run: Run) -> Picture | None:
    """Draws a heat map of how closely a generated table resembles the real table. Returns None for other data.

    The diagonal holds the scores of single columns. The other cells hold the scores of pairs of columns.
    """
    if run.resemblance is None:
        return None
    side = 3 + 0.25 * len(run.resemblance.names)
    label = "resemblance (1 = as in real rows)"
    return _heat_map(run.resemblance.scores, run.resemblance.names, label, (side + 0.8, side), vmax=1)


def _heat_map(
    values: NDArray[np.float64], names: Sequence[str], label: str, size: tuple[float, float], vmax: float | None = None
) -> Picture:
    """Draws a square matrix whose rows and columns have the same names."""
    figure = Picture(figsize=size, layout="constrained")
    panel = figure.subplots()
    # With a fixed aspect ratio, the layout can push the axis labels off the figure.
    image = panel.imshow(values, cmap="cividis", interpolation="nearest", vmin=0, vmax=vmax, aspect="auto")
    if names:
        panel.set_xticks(range(len(names)), [name[:20] for name in names], rotation=90, fontsize=8)
        panel.set_yticks(range(len(names)), [name[:20] for name in names], fontsize=8)
    figure.colorbar(image, label=label)
    return figure


# --- the graph --------------------------------------------------------------------------------------------------------

_MOST_DRAWN = 1_500
"""The largest number of players for which the whole graph is drawn. A larger layout takes too long."""

_SAMPLE = 600
"""The number of players that are drawn if the graph is too large to draw whole."""

_ROUNDING = 1e-9
"""The tolerance below which a self-weight counts as 0, because weights sum to 1 only up to rounding."""

_MOST_BY_PATHS = 60
"""The largest number of players for which the Kamada-Kawai layout is used."""


@plain_texts
def draw_graph(run: Game | Outcome | Run, by: str | None = None) -> Picture | None:
    """Draws the graph, with edge widths that grow with α and players coloured by a metric.

    Arguments:
        run: a game, the outcome of a run, or a run that was read from its directory.
        by: the metric that colours the players. `regret` (in nats) and `error` (root mean square distance to the
            equilibrium) are taken at the end of a run. `influence` is the share of a player's data in an equilibrium
            model, averaged over all models. The default is `regret` for a run, and `influence` for a game.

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
            last = run.figures(by, run.detailed[-1:])
            by_player = dict(zip(run.names, last[0], strict=True)) if len(last) else {}
        values = np.array([by_player.get(str(player), np.nan) for player in graph], np.float64)
    finite = values[np.isfinite(values)]
    if not len(finite):
        return None
    if by == "error" and not isinstance(run, Game):
        long_run = run.prediction.long_run if isinstance(run, Outcome) else (run.prediction or {}).get("long_run")
        labels[by] = f"distance to the {reference_name(long_run)} (RMS)"
    norm = LogNorm() if by != "influence" and (finite > 0).all() else Normalize()
    return _coloured_graph(graph, values, norm, labels[by])


def _coloured_graph(graph: "nx.DiGraph[Any]", values: NDArray[np.float64], norm: Normalize, label: str) -> Picture:
    figure = Picture(figsize=(5.4, 4.6), layout="constrained")
    panel = figure.subplots()
    lines = [(i, j) for i, j in graph.edges if i != j]
    number = {player: k for k, player in enumerate(graph)}
    xy = lay_out(len(graph), [(number[i], number[j]) for i, j in lines])
    places = dict(zip(graph, xy, strict=True))
    widths = [0.3 + 2 * float(graph.edges[line].get("alpha", 0.0)) for line in lines]
    nx.draw_networkx_edges(
        nx.DiGraph(lines), places, ax=panel, edgelist=lines, width=widths, edge_color="0.6", arrows=False
    )
    size = max(12.0, min(160.0, 4000.0 / len(graph)))
    x, y = xy.T
    dots = panel.scatter(x, y, c=values, cmap="cividis", norm=norm, s=size, edgecolor="black", linewidth=0.6, zorder=2)
    if len(graph) <= _MOST_NAMED:
        for player, place in places.items():
            text = title_of(graph, player)[:20]
            panel.annotate(text, place, xytext=(8, 4), textcoords="offset points", fontsize=8)
    panel.set_axis_off()
    figure.colorbar(dots, label=label)
    return figure


@dataclass(frozen=True, eq=False)
class Drawing:
    """The layout of the players and edges that a report draws.

    Arguments:
        names: the names of the drawn players.
        columns: the index of each drawn player among the recorded players, `[n]`, or -1 for a player without records.
        x, y: the coordinates of the drawn players in [0, 1], `[n]`.
        edges: the sender, the receiver and α of each edge. Players are given as indices into `names`.
        influence: the share of each player's data in a model, averaged over all models, `[n]`. None if real data does
            not reach every player.
        note: a sentence that states which part of the graph is drawn. It is empty if the whole graph is drawn.
    """

    names: tuple[str, ...]
    columns: NDArray[np.int64]
    x: NDArray[np.float64]
    y: NDArray[np.float64]
    edges: tuple[tuple[int, int, float], ...]
    influence: NDArray[np.float64] | None
    note: str

    def data(self) -> dict[str, Any]:
        """Returns the coordinates of the drawn players, and the edges, in a form that can be written as JSON."""
        return {"x": self.x.round(4).tolist(), "y": self.y.round(4).tolist(), "edges": [list(e) for e in self.edges]}


def drawing_of(view: Run) -> Drawing | None:
    """Returns the layout of a run's graph, or None if its directory holds no graph.

    If there are more than 1,500 players, the layout has only the 600 players that are nearest to one starting player,
    and all edges between them. This breadth-first sample keeps neighbourhoods intact and omits distant parts of the
    graph.
    """
    if (listening := _listening(view)) is None:
        return None
    weights, names = listening
    count = len(names)
    chosen = np.arange(count)
    if count > _MOST_DRAWN:
        _, component = csgraph.connected_components(weights, directed=False)
        start = int(np.flatnonzero(component == np.bincount(component).argmax())[0])  # in the largest component
        order = csgraph.breadth_first_order(weights, start, directed=False, return_predecessors=False)
        chosen = np.asarray(order[:_SAMPLE], np.int64)
    part = weights[chosen][:, chosen].tocoo()
    edges = tuple(
        (int(j), int(i), round(float(a), 4)) for i, j, a in zip(part.row, part.col, part.data, strict=True) if i != j
    )
    xy = lay_out(len(chosen), [(j, i) for j, i, _ in edges])
    shares = _influence(weights)
    column = {name: k for k, name in enumerate(view.names)}
    note = ""
    if len(chosen) < count:
        note = (
            f"The graph shows the {len(chosen):,} of {count:,} players that are nearest to player {names[chosen[0]]}, "
            f"with all {len(edges):,} edges between them. The curves cover all players."
        )
    return Drawing(
        names=tuple(names[k] for k in chosen),
        columns=np.array([column.get(names[k], -1) for k in chosen], np.int64),
        x=xy[:, 0],
        y=xy[:, 1],
        edges=edges,
        influence=None if shares is None else shares[chosen],
        note=note,
    )


def _listening(view: Run) -> tuple[csr_array, list[str]] | None:
    """Returns the mixing matrix of a run with its diagonal removed, and the names of the players.

    The matrix is `[N, N]`, with one row for each receiver.

    If a weighting rule has set the weights, the last recorded weights are used.
    """
    if view.graph is not None:
        graph = nx.relabel_nodes(view.graph, str)
        if view.experiment.alpha.rule is not None and not (weights := view.frame("weights")).empty:
            last = weights.query("time == time.max() and weight > 0")
            graph = nx.create_empty_copy(graph)
            graph.add_weighted_edges_from(last[["source", "player", "weight"]].itertuples(index=False), weight="alpha")
        nodes = list(graph)
        matrix = nx.to_scipy_sparse_array(graph, nodes, weight="alpha", format="coo")
        off = matrix.row != matrix.col
        pairs = (matrix.data[off], (matrix.col[off], matrix.row[off]))
        return csr_array(pairs, shape=matrix.shape), [str(node) for node in nodes]
    file, topology = view.folder / "listening.npz", view.experiment.topology
    if file.is_file():
        listening = csr_array(load_npz(io.BytesIO(file.read_bytes())))
    elif topology.generator in ARRAY_GRAPHS:  # large graphs are not stored, so they are generated again
        shares = array_graph(topology.generator, np.random.default_rng(topology.seed), **topology.arguments)
        listening = csr_array(shares * (1 - float(str(view.experiment.alpha.self_weight))))
    else:
        return None
    return listening, list(view.names or map(str, range(listening.shape[0])))


def _influence(weights: csr_array) -> NDArray[np.float64] | None:
    """Returns the share of each player's data in an equilibrium model, averaged over all models, `[N]`.

    These are the column means of the influence matrix B = (I − W)⁻¹D. The result is None if real data does not reach
    every player.
    """
    count, own = weights.shape[0], 1 - np.asarray(weights.sum(axis=1)).reshape(-1)
    sources = np.flatnonzero(own > _ROUNDING)
    if not len(sources) or np.isinf(csgraph.dijkstra(weights.T, indices=sources, unweighted=True, min_only=True)).any():
        return None
    heard = solve_listening(weights, np.full((count, 1), 1 / count), transpose=True)
    return heard[:, 0] * own


def lay_out(count: int, edges: list[tuple[int, int]]) -> NDArray[np.float64]:
    """Returns a deterministic layout of a graph in [0, 1]², `[count, 2]`.

    A connected graph of up to 60 players gets the Kamada-Kawai layout. Other graphs get a spring layout that starts
    from the two smoothest non-constant eigenvectors of the Laplacian, because a random start leaves a ring folded.

    Source: Kamada & Kawai, *An algorithm for drawing general undirected graphs*, 1989; Fruchterman & Reingold, *Graph
    drawing by force-directed placement*, 1991; Koren, *Drawing graphs by eigenvectors*, 2005.

    Arguments:
        count: number of players.
        edges: pairs of player indices, without self-loops.

    >>> lay_out(2, [(0, 1)]).tolist() in ([[0.0, 0.0], [1.0, 0.0]], [[1.0, 0.0], [0.0, 0.0]])
    True
    """
    graph: nx.Graph[int] = nx.Graph()
    graph.add_nodes_from(range(count))
    graph.add_edges_from(edges)
    if count <= _MOST_BY_PATHS and nx.is_connected(graph):
        places = nx.kamada_kawai_layout(graph)
    else:
        # A little noise separates players that the eigenvectors put in one place.
        start = np.random.default_rng(0).normal(scale=0.005, size=(count, 2))
        if count > 2:
            laplacian = nx.laplacian_matrix(graph, range(count)).toarray().astype(float)
            vectors = eigh(laplacian, subset_by_index=[1, 2])[1]  # eigenvector 0 is constant
            start += vectors / np.abs(vectors).max(axis=0)
        places = nx.spring_layout(graph, pos=dict(enumerate(start)), seed=0, iterations=30)
    xy = np.array([places[k] for k in range(count)])
    low, high = xy.min(axis=0), xy.max(axis=0)
    wide = high - low > 1e-6
    return np.where(wide, (xy - low) / np.where(wide, high - low, 1.0), 0.0)


# --- the animation ----------------------------------------------------------------------------------------------------

_WIDTH, _HEIGHT, _HEAD, _MARGIN = 900, 600, 56, 16
"""The width and height of an animation frame, the height of its heading, and the margin of the graph, in pixels."""

_FIRST, _STEP, _LAST = 1500, 400, 3000
"""The durations of the first frame, of each frame in between, and of the last frame, in milliseconds."""

_INK, _QUIET = "#1a1a1a", "#c8ccd0"

_LONGEST_LABEL = 16
"""The largest number of characters of a player's name in an animation."""


class NoStoryError(ValueError):
    """The run stored no samples over time, so it cannot be animated.

    Unlike with `RunDirectoryError`, the run directory is valid and complete.
    """


def animate(run: RunPath | str | Run, out: RunPath | str | None = None) -> RunPath:
    """Writes an animation of the graph. The animation shows which classes each player generates during a run.

    Arguments:
        run: a run directory, its URL, or a `Run`.
        out: the `.gif` or `.webp` file to write. The default is `story.gif` in the run directory.

    Returns:
        The path of the file that was written.

    Raises:
        RunDirectoryError: `run` is not a run directory.
        NoStoryError: the players generate neither images nor classes, or there are more than 60 players.
        ValueError: `out` has another suffix.
    """
    view = Run.existing(run, 2) if isinstance(run, str | RunPath) else run
    out = view.path / "story.gif" if out is None else run_path(out)
    kind = out.suffix.lower().removeprefix(".")
    if kind not in ("gif", "webp"):
        raise ValueError(f"the animation file is {out.name}, expected a name that ends in .gif or .webp")
    frames = list(_frames(view))
    if not frames:
        raise NoStoryError(
            f"{view.path} cannot be animated: expected at most 60 players that generate images or classes"
        )
    times = [_FIRST, *[_STEP] * (len(frames) - 2), _LAST][-len(frames) :]
    buffer = io.BytesIO()
    frames[0].save(buffer, kind.upper(), save_all=True, append_images=frames[1:], duration=times, loop=0)
    write_whole(out, buffer.getvalue())
    return out


def _frames(view: Run) -> Iterator[Image.Image]:
    """Yields a frame of the animation for each time at which samples were stored."""
    sheets, plan = read_story(view.folder), drawing_of(view)
    if not sheets or plan is None:
        return
    order = {name: k for k, name in enumerate(sheets[0].players)}
    drawn = [k for k, name in enumerate(plan.names) if name in order]
    first = Image.open(io.BytesIO(sheets[0].png))
    wide, high = first.width, first.height // len(order)
    # The samples cover a fifth of the picture. They are enlarged by whole factors, so that pixels stay sharp.
    room = (_WIDTH * (_HEIGHT - _HEAD) / max(len(drawn), 1) / 5) ** 0.5
    scale = max(0.25, room / (wide * high) ** 0.5)
    scale = round(scale) if scale >= 1 else scale
    size = round(wide * scale), round(high * scale)
    left, top = _MARGIN + size[0] / 2, _HEAD + size[1] / 2
    across, down = _WIDTH - 2 * left, _HEIGHT - top - size[1] / 2 - _MARGIN - 14
    places = [(left + x * across, top + y * down) for x, y in zip(plan.x, plan.y, strict=True)]
    large, small = ImageFont.load_default(22), ImageFont.load_default(13)
    end = sheets[-1].time
    for sheet in sheets:
        picture = Image.new("RGB", (_WIDTH, _HEIGHT), "white")
        draw = ImageDraw.Draw(picture)
        for i, j, alpha in plan.edges:
            draw.line([places[i], places[j]], _QUIET, width=1 + round(4 * alpha))
        cells = Image.open(io.BytesIO(sheet.png)).convert("RGB")
        for k in drawn:
            line = order[plan.names[k]]
            cell = cells.crop((0, line * high, wide, (line + 1) * high))
            x, y = round(places[k][0] - size[0] / 2), round(places[k][1] - size[1] / 2)
            frame = (x - 4, y - 4, x + size[0] + 3, y + size[1] + 3)
            draw.rounded_rectangle(frame, 5, "white", _INK, 1)
            picture.paste(cell.resize(size, Image.Resampling.NEAREST if scale >= 1 else Image.Resampling.BOX), (x, y))
            draw.text((places[k][0], frame[3] + 8), plan.names[k][:_LONGEST_LABEL], _INK, small, anchor="mm")
        moment = "before the first move" if sheet.time == 0 else f"after {view.clock.count(float(f'{sheet.time:.3g}'))}"
        draw.text((_MARGIN, 12), f"{sheet.shows.capitalize()}, {moment}", _INK, large)
        done = _WIDTH * (sheet.time / end if end else 1)
        draw.rectangle((0, _HEIGHT - 4, done, _HEIGHT), COLOURS[0])
        yield picture
