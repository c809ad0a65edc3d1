"""The HTML report of a run. The report shows what was played, what was predicted, and what happened.

`page_of` fills the template `pages/report_page.html`, and names the function that produces each sentence, table and
plot. `_script_data` provides the graph and the curves that the page's time slider controls. All these functions read
from a `Run`. The module `live` serves the same page during a run.

To bound the page's size, it has images of at most 20 players, draws 600 players of a graph with more than 1,500, and
omits the influence matrix above 5,000.
"""

import base64
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.declaration import filled_in
from ...games.families.base import Array
from ...games.game import titles_of
from ...topology._support.characters import escaped
from ...topology._support.values.mappings import without
from ...topology.graph import names_of
from ..answers.colours import COLOURS
from ..answers.columns import PLAYER_COLUMNS
from ..answers.content import GAIN_NOTE, score_columns
from ..answers.facts import seeks_equilibrium
from ..answers.wording import NAT_IN_BITS, REGRET_NOTE, amount_text, outcome_label, unit_notes
from ..engines.clocks import Axis
from ..experiments.experiment import UNNAMED
from ..experiments.sections.changes.building import shown_graph
from ..experiments.sections.changes.keys import RECURRING_KINDS
from ..runs.axes import timeline_of
from ..runs.length import length_text
from ..runs.provenance import FORKS, OUTAGES, ROWS_HASH, fork_line
from ..runs.record_tables.record_schemas import BAND
from ..runs.record_tables.records import evenly_spaced
from ..runs.run import Run
from ..runs.samples import Sheet, read_sheets, read_story
from ..runs.trained.names import message_content
from ..scoring.gain_summary import METRICS
from ..scoring.player_scores import population_columns, with_population_columns
from ..scoring.resemblance import Resemblance
from ..scoring.table_quality import TableQuality
from ..storage.paths import RunPath
from .answer.building import answer_of_run
from .answer.chart import score_charts
from .frame import MOST_FAILURES, MOST_ROWS, PageTable, png_url, render_page, write_page
from .layout import Drawing, drawing_of
from .numbers import number_text
from .page_figures import gain_figure, page_figures

_NASH_CAPTION = "The Nash condition: does each checked player generate its own training mixture?"

MOST_POINTS = 600
"""The maximum number of points in time that a report shows."""


def write_run_report(view: Run, out: RunPath | str | None = None, *, axis: Axis | None = None) -> RunPath:
    """Writes the report of a run, and returns the path of the file; see `write_report`."""
    return write_page(render_report(view, axis=axis), view.path, out)


def render_report(view: Run, *, axis: Axis | None = None) -> str:
    """Returns the report of a run as self-contained HTML, which loads no external style, script, font or image.

    The records are thinned to at most 600 points in time, and the page states this. A Content-Security-Policy forbids
    all connections. It allows only the page's own scripts, which it identifies by hash.
    """
    return page_of(view, drawing_of(view), axis=axis)


def page_of(
    view: Run,
    drawing: Drawing | None,
    *,
    live: str | None = None,
    axis: Axis | None = None,
    played: Sequence[str] = (),
    models: Mapping[str, str] | None = None,
) -> str:
    """Renders the HTML page of a run, either as a standalone report or as the live dashboard.

    Arguments:
        drawing: the layout of the graph; see `drawing_of`.
        live: a hash that identifies the current state of the run's files. A live page sends the hash when it polls for
            updates. With None, the page is a standalone report.
        axis: the horizontal axis of the curves.
        played: sentences on a game that has no experiment. They replace the experiment's description and settings.
        models: the `model_names` of such a game.
    """
    at, written, words_file = chosen_records(view, drawing), _written_texts(view), view.folder / "words.txt"
    if not len(at):
        shown = "There is no record yet." if view.summary is None else "No record can be read."
    elif len(at) < len(view.run):
        shown = f"The page shows {len(at)} of {len(view.run)} records, evenly spaced."
    else:
        shown = f"All {len(at)} records are shown."
    answer = answer_of_run(view)
    players = players_table(view)
    checks = _nash_cells(view)
    failed = [title for title, result, _ in checks if result == "failed"]
    samples = view.folder / "samples.png"
    if models is None:
        models = {**view._model_names(), "messages": message_content(view.experiment)}
    return render_page(
        "report_page.html",
        scripts=["report_page.js", "report_table.js", *(["live_page.js"] if live else [])],
        data={**_script_data(view, at, drawing, axis), "live": live, "ended": view.ended},
        live=live is not None,
        settings={} if played else view.experiment.model_dump(mode="json"),
        name=_title(view),
        outcome=outcome_label(view.outcome or "not ended"),
        ended=view.ended,
        about=view.about and without(view.about, "consent", ROWS_HASH, OUTAGES, FORKS),
        notes=view.notes,
        answer=answer,
        main_scores=score_columns(answer.comparisons),
        other_scores=score_columns([one for one in answer.scores if one not in answer.comparisons]),
        charts=score_charts(answer),
        samples=png_url(samples.read_bytes()) if samples.is_file() else None,
        facts={**models, **answer.lines, **fork_line(view.about or {})},
        played=[*(played or _played(view)), *_spectral_radius(view)],
        diagnosis=view.diagnosis,
        troubles=_troubles_table(view),
        shown=shown,
        undrawn="The graph is not shown, because the run directory does not contain it."
        if drawing is None
        else drawing.note,
        players=players,
        players_notes=_notes_on(players),
        regret_note=REGRET_NOTE,
        nat_in_bits=NAT_IN_BITS,
        nash_checks=checks and PageTable.first(_NASH_CAPTION, ["player", "check", "largest difference"], checks),
        failed_players=failed and names_of(failed),
        gain_note=GAIN_NOTE,
        gain_picture=gain_figure(view),
        quality=view.table_quality,
        rules=view.table_quality and _rules_table(view.table_quality),
        resemblance=view.resemblance,
        resembling=view.resemblance and _resemblance_table(view.resemblance),
        pictures=page_figures(view, axis) if live is None or view.ended else [],
        words=words_file.read_text("utf-8") if words_file.is_file() and not written["rows"] else "",
        written=written,
    )


def _title(view: Run) -> str:
    """Returns the experiment's name. Data that was given as an object has no name, so the title describes the game."""
    if view.experiment.name != UNNAMED:
        return view.experiment.name
    label = view.experiment.data.label
    return "Players learning from each other" if label is None else f"Players learning to predict {label}"


def _played(view: Run) -> list[str]:
    """Returns sentences that describe the experiment. The page also has all its settings."""
    experiment = view.experiment
    count = len(view.names) or (view.summary or {}).get("players", 0)
    graph = f"the graph {experiment.topology.generator}" if experiment.topology.generator else "a given graph"
    if experiment.changes.kind in RECURRING_KINDS:
        graph = f"changing graphs of the kind {experiment.changes.kind} ({shown_graph(count)})"
    end = float(view.times[-1]) if view.ended and len(view.times) else None
    length = length_text(experiment.play, view.clock, end)
    return [
        experiment.description or f"The experiment {experiment.name}.",
        f"{count} players on {graph}, with messages of {message_content(experiment)}.",
        f"Played on the runner {experiment.play.runner} with seed {experiment.seed}, for {length}.",
    ]


def _spectral_radius(view: Run) -> Iterator[str]:
    """Yields the sentence on the spectral radius, if the players play the game with fixed weights."""
    prediction = view.prediction or {}
    is_fixed = view.experiment.alpha.rule is None and not prediction.get("long_run")
    if is_fixed and seeks_equilibrium(view.experiment.play.exchange) and prediction.get("spectral_radius"):
        yield f"The spectral radius of the weights is {prediction['spectral_radius']:.3g}."


_MOST_MOMENTS = 5
"""The largest number of points in time for which a report shows the generated texts side by side."""

_COLUMNS = {
    column.name: column.heading
    for column in PLAYER_COLUMNS
    if column.written
    and (column.single or column.name == "own_class_names")
    and not column.name.startswith(("gain", "owner"))
}
"""The column headings of the report's table of players, taken from `PLAYER_COLUMNS`.

The `population_columns` replace the gains, so that each gain stands beside the scores on the same rows.
"""

_MOST_CLASSES = 12
"""The largest number of classes for which the table of players has one column per class."""


def players_table(view: Run) -> PageTable:
    """Returns the table of players. A column is included only if at least one player has a value in it."""
    if view.players is not None:
        shown = with_population_columns(view.players[:MOST_ROWS])
        title, count = "Metrics of each player at the end", len(view.players)
    else:
        floors = (view.prediction or {}).get("floors", {})
        last = view.player_rows.slice(max(0, len(view.player_rows) - len(view.names)), MOST_ROWS)
        rows = last.select([name for name in _COLUMNS if name in last.column_names]).to_pylist()
        shown = [{**row, "floor": floors.get(row["player"])} for row in rows]
        title, count = "Metrics of each player at the last record", len(view.names)
    titles = view._titles
    shown = [{**row, "player": titles.get(row["player"], row["player"])} for row in shown]
    columns = _COLUMNS | {column.name: column.heading for column in population_columns()}
    columns |= {name: name for name in view.experiment.play.metrics}
    names = [name for name in columns if any(p.get(name) is not None for p in shown)]
    for metric in METRICS:
        if metric in names and all(p.get(metric) == p.get(f"{metric}_all") for p in shown):
            names.remove(metric)
    classes = next((list(shares) for p in shown if (shares := p.get("shares_by_class"))), [])
    classes = classes if len(classes) <= _MOST_CLASSES else []
    heads = [columns[name] for name in names] + [f"share of {name}" for name in classes]
    cells = [[_cell(p.get(name)) for name in names] + _share_cells(p, classes) for p in shown]
    return PageTable(title, heads, cells, max(0, count - len(shown)))


def _notes_on(players: PageTable) -> list[str]:
    """Explains the terms in the table of players, and the rows of each population."""
    shown = [column for column in PLAYER_COLUMNS if column.heading in players.heads]
    notes = unit_notes(column.unit for column in shown)
    notes += [column.note for column in shown if column.note]
    if any(column.heading in players.heads for column in population_columns()):
        notes.append(
            "the own population is scored on the player's held-out rows, and the overall population on the test rows "
            "or else on all held-out rows"
        )
    return notes


def _share_cells(player: Mapping[str, Any], classes: Sequence[str]) -> list[str]:
    """Formats the share of each class in a player's generated rows, with its standard error if there is one."""
    shares, errors = player.get("shares_by_class") or {}, (player.get("quality") or {}).get("share_errors")
    if classes and shares and errors:
        return [f"{shares[name]:.2f} ± {error:.2f}" for name, error in zip(classes, errors, strict=True)]
    return [_cell(shares.get(name)) for name in classes]


def _nash_cells(view: Run) -> list[list[str]]:
    """Returns the title, the result and the details of each checked player. Those that have failed come first."""
    titles = titles_of(view.graph)
    checks = {row["player"]: row["nash_check"] for row in view.players or () if row.get("nash_check")}
    return [
        [titles.get(player, player), one["result"], "; ".join(filter(None, (one["detail"], one["omission"])))]
        for player, one in sorted(checks.items(), key=lambda pair: pair[1]["result"] != "failed")
    ]


def _troubles_table(view: Run) -> PageTable:
    heads, cells = ("time", "player", "event"), []
    for event in view.troubles[:MOST_FAILURES]:
        detail = "; ".join(f"{k}: {v}"[:300] for k, v in event.items() if k not in (*heads, "level") and v is not None)
        cells.append([*("" if event.get(name) is None else str(event[name]) for name in heads), detail])
    caption = "Warnings and errors in the logs of the run"
    return PageTable(caption, [*heads, "detail"], cells, len(view.troubles) - len(cells))


def _rules_table(quality: TableQuality) -> PageTable | None:
    cells = [[text, *(number_text(share, ".1%") for share in shares)] for text, *shares in quality.rules]
    heads = ["rule", "generated rows", "held-out rows"]
    return PageTable.first("Rules of the training rows, and the rows that break them", heads, cells) if cells else None


def _resemblance_table(resemblance: Resemblance) -> PageTable:
    heads = ["column", "resemblance", "worst pair", "with the column"]
    cells = [list(map(_cell, row)) for row in resemblance.frame().itertuples(index=False)]
    return PageTable("Similarity of generated and real columns, where 1 is best", heads, cells)


def _cell(value: Any) -> str:
    if isinstance(value, float) and np.isfinite(value):
        return amount_text(value)
    return ", ".join(map(str, value)) if isinstance(value, list) else number_text(value)


def _written_texts(view: Run) -> dict[str, Any]:
    """Returns the data for the report's table of generated texts, as a dictionary.

    `times` holds the column headings, one for each of several evenly spaced times of the run. `rows` holds a pair for
    each player: its name, and the texts that it generated at each of these times.
    """
    texts, titles = view.written, titles_of(view.graph)
    times = [list(texts)[int(k)] for k in evenly_spaced(len(texts), _MOST_MOMENTS)]
    players = dict.fromkeys(player for time in times for player in texts[time])
    rows = [(titles.get(p, p), [texts[time].get(p, []) for time in times]) for p in players]
    return {
        "times": [f"after {view.clock.count(time)}" if time else "before the first move" for time in times],
        "rows": rows,
    }


_MOST_CELLS = 300_000
"""The largest number of values (points in time × players) that a report holds for one player metric.

Larger runs are shown with fewer points in time.
"""

_STEPS = 65_534
"""The number of steps between the smallest and the largest 16-bit code of a value; see `_packed`."""

_CURVES = ("error_rms", "nash_gap", "amplitude")
_OF_PLAYERS = {"regret": "regret (nats)", "error": "distance to the $reference"}


def chosen_records(view: Run, drawing: Drawing | None = None) -> NDArray[np.int64]:
    """Returns the indices of the records that a report shows, including the first and the last.

    The chosen records are evenly spaced. There are at most `MOST_POINTS` of them, and fewer if a player metric would
    otherwise have more than 300,000 values.
    """
    count, players = len(view.detailed), len((drawing or view).names)
    most = max(2, min(MOST_POINTS, _MOST_CELLS // max(1, players)))
    return view.detailed[evenly_spaced(count, most)]


def _script_data(view: Run, at: NDArray[np.int64], drawing: Drawing | None, axis: Axis | None = None) -> dict[str, Any]:
    """Returns the JSON data that the page's script draws for the records with the indices `at`.

    Returns:
        A dictionary. `times` holds the times of the records, and `unit` holds their unit. `axis` holds the `label` of
        the horizontal axis and the `positions` of the times on that axis, with the `Timeline.marks`. `curves` holds
        the values of each curve by name. `predicted` holds the predicted noise floor, the time `since` which it holds,
        and the convergence rate. `reference` holds the name of the point from which errors are measured: `equilibrium`
        or `long-run mean`. `names` and `classes` hold the names of the players and of the classes.
        `graph` holds the players' positions in [0, 1], and the edges with their
        weights α. `sheets` holds images of generated samples, and `story` the frames of the animation.
        `rings` holds the legend of its ring charts.

        `measures` holds the player metrics in order of time. They are stored as base64 of 16-bit codes on a logarithmic
        scale, where 0 means unknown. `bands` holds the limits that theory predicts for the errors. Its entries `low`
        and `high` apply to all players together. Its entry `players` holds the limits of each player, encoded like
        `measures`.
    """
    predicted, titles, timeline = view.prediction or {}, titles_of(view.graph), timeline_of(view, axis)
    curves = {name: _json_numbers(view.column(name)[at]) for name in _CURVES}
    measures = {}
    columns = np.arange(len(view.names)) if drawing is None else drawing.columns
    if len(view.player_rows):
        regrets = np.ma.masked_invalid(view.figures("regret", at))
        curves["regret_mean"] = _json_numbers(regrets.mean(axis=1).filled(np.nan))
        for name, label in _OF_PLAYERS.items():
            values = _drawn(view.figures(name, at), columns)
            if np.isfinite(values).any():
                measures[name] = {"label": filled_in(label, view._reference), **_packed(values)}
    # The drawing has the last weights of a rule. Only those of `learned` are known to settle.
    learned = view._learns_weights
    if drawing is not None and drawing.influence is not None and (learned or view.frame("weights").empty):
        label = f"influence (mean share in all models{', with the last weights' if learned else ''})"
        measures["influence"] = {"label": label, **_packed(drawing.influence[None])}
    return {
        "times": _json_numbers(view.times[at]),
        "unit": view.clock.time_unit,
        "oneUnit": view.clock.count(1),
        "axis": {"label": timeline.label, "positions": _json_numbers(timeline.positions[at]), "marks": timeline.marks},
        "curves": {name: values for name, values in curves.items() if any(v is not None for v in values)},
        "predicted": {
            "floor": None if learned else view.floor,
            "rate": predicted.get("rate"),
            "since": timeline.last_change,
        },
        "reference": view._reference,
        "bands": _bands(view, view.times[at], columns),
        "names": [escaped(titles.get(name, name)) for name in (drawing or view).names],
        "measures": measures,
        "graph": None if drawing is None else drawing.data(),
        "sheets": [_sheet_data(sheet, titles) for sheet in read_sheets(view.folder)],
        "story": [_sheet_data(sheet, titles) | {"shows": sheet.shows} for sheet in read_story(view.folder)],
        "classes": [escaped(str(name)) for name in (view.summary or {}).get("class_names") or []],
        "rings": _ring_legend(view),
    }


def _ring_legend(view: Run) -> list[dict[str, str]]:
    """Returns the `name` and the `colour` of each class in the ring charts of the animation.

    Only the summary has the names of the classes, so an unfinished run shows their numbers.
    """
    names = (view.summary or {}).get("class_names")
    if not names:
        counts = [len(shares) for one in view.measurements[-1:] for shares in one.shares if shares is not None]
        names = [f"class {k}" for k in range(max(counts, default=0))]
    return [{"name": escaped(str(name)), "colour": COLOURS[k % len(COLOURS)]} for k, name in enumerate(names)]


def _bands(view: Run, times: Array, columns: NDArray[np.int64]) -> dict[str, Any] | None:
    """Returns the lower and upper limits that theory predicts for the error at the given times.

    The entries `low` and `high` are the limits for all players together, and `players` holds the limits for each drawn
    player. `mean` is the prediction itself. The result is None if the run has no such prediction. In a branch,
    the values before the fork are unknown.
    """
    if view.expected is None or len(view.expected) % (len(view.names) + 1):
        return None
    # For each time, the table has one row for all players together, followed by one row per player.
    table = {name: view.expected[name].to_numpy().reshape(-1, len(view.names) + 1) for name in ("time", *BAND)}
    together, players = {}, {}
    for name in ("low", "high"):
        limits = np.stack([np.interp(times, table["time"][:, 0], column, np.nan) for column in table[name].T], axis=1)
        together[name], players[name] = _json_numbers(limits[:, 0]), _packed(_drawn(limits[:, 1:], columns))
    mean = _json_numbers(np.interp(times, table["time"][:, 0], table["rms"][:, 0], np.nan))
    return {**together, "mean": mean, "players": players}


def _sheet_data(sheet: Sheet, titles: Mapping[str, str]) -> dict[str, Any]:
    players = [escaped(titles.get(name, name)) for name in sheet.players]
    return {"time": sheet.time, "players": players, "url": png_url(sheet.png)}


def _drawn(values: Array, columns: NDArray[np.int64]) -> Array:
    """Selects the columns of `values` that belong to the n players shown in the graph.

    The result is `[T, n]` for T records. A player without records has the index -1 in `columns`, and gets NaN.
    """
    return np.where(columns >= 0, values[:, columns], np.nan)


def _packed(values: Array) -> dict[str, Any]:
    """Encodes `[T, N]` values as 16-bit codes on a logarithmic scale.

    A code k ≥ 1 stands for low·(high/low)^((k−1)/65534), where low and high are the smallest and the largest positive
    value. The code 0 stands for an unknown value. Zeros are encoded as low.
    """
    finite = np.isfinite(values)
    positive = values[finite & (values > 0)]
    low, high = (float(positive.min()), float(positive.max())) if positive.size else (1e-12, 1.0)
    span = max(np.log(high / low), 1e-12)
    scaled = np.log(np.where(finite & (values > 0), values, low) / low) / span
    codes = np.where(finite, 1 + (scaled * _STEPS).round(), 0).clip(0, _STEPS + 1).astype("<u2")
    return {"low": low, "high": high, "times": len(values), "codes": base64.b64encode(codes.tobytes()).decode()}


def _json_numbers(values: Array) -> list[float | None]:
    return [float(f"{v:.6g}") if np.isfinite(v) else None for v in values]
