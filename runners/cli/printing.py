"""Terminal tables of runs, studies, data and graphs."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np
from rich.cells import cell_len
from rich.console import Group
from rich.filesize import decimal
from rich.table import Table
from rich.text import Text

from ...agents.metrics.gains import Gain
from ...agents.metrics.measures import MEASURES, own_metrics
from ...games.phases import Change
from ...games.theory import NoClosedFormError, expected_regrets
from ...topology import UnanchoredError, effective_sources, influence, self_weights
from ...topology.graph import first_names, names_of
from ..engines.clocks import mixed_clocks_note
from ..engines.observation import LazySequence
from ..evaluation.columns import player_columns
from ..evaluation.outcome import Outcome, PlayerOutcome
from ..evaluation.quality.gain_summary import GAIN_HEADS, gain_cells
from ..evaluation.reference.costs import privacy_sentence, unpaid_sentence
from ..evaluation.reference.long_run import reference_name
from ..experiments.data_view import DataView, rows_line, shorten
from ..runs.progress import harmless
from ..runs.records import MOST_PLAYERS
from ..studies.columns.clock_columns import clocks_of, incomparable_columns
from ..studies.columns.titles import column_title, reference_of
from ..studies.results import (
    MAIN_COLUMNS,
    Study,
    figure_columns,
    leading_columns,
    mean_words,
    objective_of,
    successful_trials,
)
from ..studies.study import finding_cells

_SHOWN = 40
"""The maximum number of players that a table lists."""

_BORDER = 2
"""The number of spaces after a column."""


def run_summary(outcome: Outcome) -> Group:
    """Returns the summary of a run for the terminal.

    It shows the headline, the main metrics, the first warning and the gains over training alone. If the data is a
    table, it also shows the quality report.
    """
    summary = outcome.summary()
    predicted, error, gap = summary["predicted"], summary["equilibrium_error"], summary["nash_gap"]
    lines = Table.grid(padding=(0, 2, 0, 0))
    lines.add_row("outcome", outcome.outcome)
    if outcome.outcome != "converged":
        lines.add_row("reason", outcome.diagnosis.reasons[0])
    # With Byzantine players, the headline already reports the error.
    if error["rms"] is not None and outcome.honest_error is None:
        floor = "0 in the long run" if predicted["noise_floor_rms"] == 0 else _number(predicted["noise_floor_rms"])
        method = outcome.prediction.long_run
        reference, by = reference_name(method), "" if method is None else f" by {method}"
        lines.add_row("distance", f"{_number(error['rms'])} from the {reference}, predicted {floor}{by}")
        lines.add_row("speed", _speed(outcome, predicted["rate"]))
        expected = _expected_regret(outcome)
        noise = "" if expected is None else f"; message noise alone causes {_number(expected)}"
        lines.add_row("regret", f"at most {_number(gap['max'])} nats, {_number(gap['mean'])} on average{noise}")
    if outcome.gain["note"] is not None:
        lines.add_row("gain", Text(harmless(outcome.gain["note"])))
    setting = f"{_counted(summary['players'], 'player')} on {summary['runner']}, seed {summary['seed']}"
    traffic = f"{summary['moves']:,} moves and {summary['messages']:,} messages ({decimal(summary['bytes'])})"
    late = outcome.last.undelivered
    replaced = f"; {late:,} more were lost or replaced by newer ones" if late else ""
    lines.add_row("played", f"{setting}: {traffic} in {summary['seconds']:.1f} s{replaced}")
    if summary["simulated_time"] is not None:
        each = "" if outcome.time_per_round is None else f", {outcome.clock.duration(outcome.time_per_round)} per round"
        lines.add_row("simulated", f"{outcome.clock.duration(summary['simulated_time'])}{each}")
    if privacy := privacy_sentence(summary["privacy"], summary["players"]):
        lines.add_row("privacy", privacy)
    for caveat in outcome.privacy_caveats:
        lines.add_row("", Text(harmless(caveat)), style="yellow")
    if warnings := list(_warnings(outcome)):
        more = f" ({len(warnings) - 1} more: see `nashgossip report`)" if len(warnings) > 1 else ""
        lines.add_row("warning", f"{warnings[0]}{more}", style="yellow")
    return Group(Text(harmless(outcome.headline), style="bold"), "", lines, *_gains(outcome), *_table_quality(outcome))


def _gains(outcome: Outcome) -> Iterator[Table | Text]:
    """Yields a table of the players' gains over training alone, for each evaluation set."""
    for rows, lines in gain_cells(outcome.gain):
        table = _bare_table(*GAIN_HEADS)
        for cells in lines:
            table.add_row(*(Text(one_line(cell)) for cell in cells))
        yield from (Text(), Text(f"Gain over training alone on {rows}", style="bold"), table)


def _table_quality(outcome: Outcome) -> list[Table | Text]:
    """Returns the quality report of a run's generated rows, or an empty list if the data is not a table."""
    try:
        quality = outcome.table_quality
    except Exception as error:  # the other results are written, and must still be shown
        return [Text(harmless(f"no quality report: {type(error).__name__}: {error}"), style="yellow")]
    if quality is None:
        return []
    lines = Table.grid(padding=(0, 2, 0, 0))
    lines.add_column(no_wrap=True)
    for title, text in quality.lines():
        lines.add_row(title, Text(one_line(text, len(text))))
    notes = [Text(harmless(note), style="dim") for note in quality.notes]
    return [Text(), Text("Quality of the generated table", style="bold"), lines, *notes]


def _speed(outcome: Outcome, predicted: float | None) -> str:
    """Formats the measured and the predicted convergence rate, as the reduction of the distance per unit of time."""
    shrinks = f"the distance shrinks by {_shrinks(outcome.rate)} per {outcome.clock.step}"
    if predicted is None:
        return "not predicted" if outcome.rate is None else shrinks
    prediction = f"predicted {_shrinks(predicted)}"
    if outcome.prediction.mode is None:
        return f"{prediction}; the players started too close to the equilibrium to measure it"
    if outcome.rate is None:
        return f"not measured, {prediction}"
    return f"{shrinks}, {prediction}"


def _expected_regret(outcome: Outcome) -> float | None:
    """Returns the mean regret that message noise causes at the equilibrium, or None if it is not known."""
    if outcome.examiner is None or outcome.outcome != "converged" or outcome.changes:
        return None
    try:
        regrets = expected_regrets(outcome.examiner.game, outcome.prediction.schedule)
    except NoClosedFormError:
        return None
    return None if regrets is None else float(regrets.mean())


def _warnings(outcome: Outcome) -> Iterator[str]:
    """Yields the warnings of a run, the most serious first."""
    listed = () if isinstance(outcome.players, LazySequence) else outcome.players
    for player, why in outcome.aside.items():
        yield f"player {player} was set aside, and the others continued: {why}"
    for signature in outcome.diagnosis.signatures:
        yield f"{signature.name}: {signature.sentence}; {signature.remedy}"
    for c in outcome.diagnosis.comparisons:
        if c.verdict != "agrees" and outcome.honest_error is None:  # predictions assume honest players
            yield f"prediction and measurement disagree; {c.sentence}" if c.verdict == "disagrees" else c.sentence
    spent = [(p.player, p.privacy.epsilon, p.privacy.exhausted) for p in listed if p.privacy is not None]
    if unpaid := unpaid_sentence(spent):
        yield unpaid
    if rejected := sum(sum(p.rejected.values()) for p in listed):
        yield f"{rejected} messages were rejected; players.json names the reasons"
    if outcome.copying is not None and outcome.copying.unchecked:
        yield (
            f"generated rows were not checked for copies of the private rows of {names_of(outcome.copying.unchecked)}; "
            "that needs play.measure above 0, data.where=driver and at least ten rows"
        )


# --- the players of a run --------------------------------------------------------------------------------------------

_CLASSES_SHOWN = 12
"""The maximum number of classes for which the player table shows class shares."""

_HEADS = {
    "conduct": ("conduct", "the attack of a Byzantine player"),
    "error_ratio": ("ratio", "distance to the equilibrium, measured/predicted"),
    "gain": ("gain", "over training alone, on own held-out or else test rows (nats per row)"),
    "regret_estimate": ("regret >", "lower bound, from training a copy of the model further (nats)"),
    "epsilon": ("epsilon", "differential privacy budget spent"),
    "accuracy": ("accuracy", "on test rows, or else on the held-out rows of all players"),
    "auc": ("AUC", "area under the ROC curve, on the same rows as accuracy"),
    "regret": ("regret", "utility that a best response would add (nats)"),
    "total_variation": ("TV", "total variation between measured and predicted shares"),
    "held_out": ("held-out", "log-density of its own held-out rows (nats per row)"),
    "frechet_all": ("FD", "Fréchet distance between generated and real rows"),
}
_HEADS |= {m.name: (m.name.replace("_", " "), m.title) for m in MEASURES if m.name not in _HEADS}
"""The column heading and the legend text of each player metric, in order of priority.

The terminal table of players shows as many of these metrics as fit its width.
"""

_LEFT = 17
"""The width, in characters, that must remain for the metrics if the terminal table of players shows class names.

If class names as column headings would leave less space, the classes are shown by number.
"""

_SHARES = "per cent of each class among the generated rows, measured/predicted"


def player_table(outcome: Outcome, width: int) -> Group:
    """Returns a table with a line per player and as many metrics as fit the width. `players.json` has all metrics."""
    if len(outcome.players) > _SHOWN:
        listed = (
            f"all {len(outcome.players):,}" if len(outcome.players) <= MOST_PLAYERS else f"the first {MOST_PLAYERS:,}"
        )
        return Group(f"players.json has the metrics of {listed} players")
    players = list(outcome.players)
    names = [one_line(p.title if p.present else f"{p.title} (absent)") for p in players]
    room = width + 1 - _width({"player": names})  # no blank follows the last column
    shares, share_legend, room = _fitting_shares(players, room)
    figures: dict[str, list[str]] = {}
    meanings, reference = [], reference_name(outcome.prediction.long_run)
    columns = {column.name: column for column in player_columns(players)}
    own = {name: (name, "your own metric") for name in own_metrics(player.figures for player in players)}
    for name, (head, meaning) in (own | _HEADS).items():
        values = [columns[name].read(player) for player in players]
        if all(value is None for value in values):
            continue
        cells = [_gain_cell(player.gain) for player in players] if name == "gain" else list(map(_cell, values))
        if (room := room - _width({head: cells})) < 0:
            break
        figures[head] = cells
        meanings.append(f"{head}: {meaning.replace('to the equilibrium', f'to the {reference}')}")
    if not (figures or shares):
        return Group()
    table = Table(box=None, header_style="bold underline", pad_edge=False, padding=(0, 1, 0, 0))
    table.add_column("player", no_wrap=True)
    for head in (*figures, *shares):
        table.add_column(head, justify="right", no_wrap=True)
    for line in zip(names, *figures.values(), *shares.values(), strict=True):
        table.add_row(*line)
    return Group(table, *meanings, *share_legend)


def _width(columns: Mapping[str, Sequence[str]]) -> int:
    """Returns the total width of table columns, including a space after each."""
    return sum(max(map(cell_len, [head, *cells])) + 1 for head, cells in columns.items())


def _fitting_shares(players: Sequence[PlayerOutcome], room: int) -> tuple[dict[str, list[str]], list[str], int]:
    """Builds the class-share columns of the player table, if they fit into a width of `room` characters.

    Returns three values: a mapping from each heading to the cells of its column, the lines of the legend, and the
    remaining width in characters.

    The columns are headed by class names, or by class numbers if the names are too wide. If the columns do not fit with
    either kind of heading, no columns are returned.
    """
    mixture = next((p.mixture for p in players if p.mixture is not None), None)
    if mixture is None or len(mixture) > _CLASSES_SHOWN:
        return {}, [], room
    classes, names = range(len(mixture)), [one_line(name) for name in players[0].class_names]
    shares = [[_share(p, c) for p in players] for c in classes]
    if names and len({*names, "owns", "player"}) == len(names) + 2:
        owned_names = [[names[c] for c in p.own_classes] for p in players]
        owned = ["all" if len(own) == len(names) else ", ".join(own) for own in owned_names]
        named = {"owns": owned, **dict(zip(names, shares, strict=True))}
        if _width(named) <= room - _LEFT:
            return named, [f"under a class: {_SHARES}"], room - _width(named)
    numbered = {"owns": [_ranges(p.own_classes) for p in players], **dict(zip(map(str, classes), shares, strict=True))}
    if _width(numbered) > room:
        return {}, [], room
    legend = [f"classes: {', '.join(f'{c} {name}' for c, name in enumerate(names))}"] if names else []
    return numbered, [f"0 to {classes[-1]}: {_SHARES}", *legend], room - _width(numbered)


def _cell(value: Any) -> str:
    if isinstance(value, dict):  # a regret estimate with its standard error
        return f"{value['gain']:.2g}±{value['error']:.1g}"
    return value if isinstance(value, str) else _number(value)


def _gain_cell(gain: Gain | None) -> str:
    if gain is None:
        return "–"
    return f"{gain.value:+.3g}" + ("" if gain.error is None else f"±{float(f'{gain.error:.1g}'):g}")


def _share(player: PlayerOutcome, c: int) -> str:
    """Formats the measured and the predicted percentage of class `c` in a player's generated rows."""
    return "/".join("–" if m is None else f"{100 * m[c]:.0f}" for m in (player.mixture, player.predicted_mixture))


def _ranges(classes: list[int]) -> str:
    """Formats ascending class numbers as ranges, for example `[0, 1, 2, 5]` as `0-2,5`."""
    runs: list[list[int]] = []
    for c in classes:
        if runs and c == runs[-1][1] + 1:
            runs[-1][1] = c
        else:
            runs.append([c, c])
    return ",".join(str(a) if a == b else f"{a}-{b}" for a, b in runs)


# --- studies ---------------------------------------------------------------------------------------------------------

_MOST_POINTS = 60
"""The maximum number of settings that the table of a study shows."""

_MOST_LEADING = 12
"""The largest number of a study's `leading_columns` that the terminal always shows.

If these columns do not fit the width, they continue in a second table.
"""

_LAST = "rate_ratio"
"""The name of the last standard column in the results of a study. Measures add their columns after this column."""


def study_table(study: Study, width: int) -> Group:
    """Returns the terminal table of a study, with one row for each setting.

    If the study has an objective, the settings are ranked from the best to the worst.

    The objective, the plotted columns and the user's own metrics are always shown. If they exceed the width, they
    continue in another table. Other columns are added as long as they fit. No word or number is split across lines.
    """
    objective, points = objective_of(study), study.points.to_pylist()
    rows = (points if objective is None else objective.ranked(points))[:_MOST_POINTS]
    names, required = _study_columns(study), {*study.varied, "trials", *leading_columns(study)[:_MOST_LEADING]}
    clocks, reference = clocks_of(trials := successful_trials(study)), reference_of(trials)
    heads = {name: column_title(name, clocks, reference).replace(".", ".\n") for name in names}
    cells = {name: [mean_words(row, name, digits=1) for row in rows] for name in names}
    widths = {name: max(map(len, [*heads[name].split(), *cells[name]])) for name in names}
    parts, omitted = [list(study.varied)], list[str]()
    for name in names[len(study.varied) :]:
        fits = not parts[-1] or sum(widths[shown] + _BORDER for shown in parts[-1]) + widths[name] <= width
        if fits and not omitted:
            parts[-1].append(name)
        elif name not in required:
            omitted.append(name)
        elif parts[-1] == study.varied:
            parts[-1].append(name)
        else:
            parts.append([*study.varied, name])
    order = "" if objective is None or not study.varied else f", ranked by {objective}"
    seeds = study.file.replicates
    fewer = "up to " if any(row["trials"] < seeds for row in rows) else ""
    values = "one seed per setting" if seeds == 1 else f"means ± standard errors over {fewer}{seeds} seeds"
    lines: list[Table | Text] = [Text(f"{study.file.name}: {values}{order}", "italic")]
    for part in parts:
        table, crowded = _bare_table(), sum(widths[name] + _BORDER for name in part) - _BORDER > width
        for name in part:
            flexible = crowded and name in study.varied
            table.add_column(Text(heads[name]), width=None if flexible else widths[name], overflow="fold")
        for line in zip(*(cells[name] for name in part), strict=True):
            table.add_row(*map(Text, line))
        lines += [table] if part is parts[0] else [Text(), table]
    if omitted:
        lines.append(Text(f"more in points.parquet: {', '.join(omitted)}", "dim italic"))
    if note := mixed_clocks_note(clocks):
        lines.append(Text(note, "yellow"))
    return Group(*lines)


def claim_table(study: Study) -> Table:
    """Returns a table that compares the expectations of a published claim with the measured values."""
    table = _bare_table()
    for head in ("setting", "metric", "claimed", "measured", "verdict"):
        table.add_column(head, overflow="fold")
    for finding in study.findings:
        table.add_row(*finding_cells(finding))
    return table


def _study_columns(study: Study) -> list[str]:
    """Returns the names of the columns of a study's terminal table, in the order of display.

    The varied keys come first, then the `leading_columns`, and then the other columns that have values.
    """
    points = study.points
    filled = [n for n in figure_columns(points.column_names) if points.column(n).null_count < len(points)]
    chosen = [n for n in MAIN_COLUMNS if n in filled or (n == "measured_rate" and "predicted_rate" in filled)]
    own = points.column_names.index(_LAST) + 1 if _LAST in points.column_names else 0  # first column of a measure
    rest = [n for n in points.column_names[own:] if n in filled and n != "seconds"]
    missing = ["trials"] if any(n < study.file.replicates for n in points.column("trials").to_pylist()) else []
    asked = [n for n in chosen if n in rest]  # the columns that the study's measures added
    names = [*study.varied, *missing, *leading_columns(study)]
    unlike = incomparable_columns(clocks_of(successful_trials(study)))
    for name in (*asked, *chosen, *rest):
        if name not in unlike and column_title(name) not in map(column_title, names):
            names.append(name)
    return names


# --- data ------------------------------------------------------------------------------------------------------------

_MOST_COLUMNS, _NAME_WIDE, _LONGEST = 100, 24, 400
"""The limits for displaying a user's data table in the terminal.

They are the number of listed columns, the width of a column name, and the length of a text. The width and the length
count characters.
"""


def data_parts(data: DataView) -> Iterator[Table | str]:
    """Yields the tables and lines that show how the data was interpreted."""
    for dataset in data.datasets:
        yield f"{one_line(dataset.name, _LONGEST)}: {len(dataset):,} rows"
        table = _bare_table()
        table.add_column("column", overflow="fold", max_width=_NAME_WIDE)
        table.add_column("what it is", overflow="fold")
        for view in dataset.views[:_MOST_COLUMNS]:
            label = "the label: " if view.column == dataset.label else ""
            table.add_row(one_line(view.column, _LONGEST), label + one_line(view.meaning, _LONGEST))
        yield table
        if len(dataset.views) > _MOST_COLUMNS:
            yield f"and {len(dataset.views) - _MOST_COLUMNS:,} columns more: --json has them all"
        yield ""
    yield from data.notes
    yield from (f"rule: {one_line(rule, _LONGEST)}" for rule in data.rules[:_MOST_COLUMNS])
    if len(data.rules) > _MOST_COLUMNS:
        yield f"and {len(data.rules) - _MOST_COLUMNS:,} rules more: --json has them all"
    if data.rows:
        yield rows_line(data.rows)
    if data.spare:
        yield f"{data.spare:,} rows are kept for tests, or belong to no player"


# --- predictions before play -----------------------------------------------------------------------------------------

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
        yield _changes_table(changes)
        yield ""
    counts = f"{_counted(figures['players'], 'player')}, {_counted(figures['edges'], 'edge')}"
    yield f"{counts}, spectral radius {figures['spectral_radius']:.3g}"
    if graph is not None:
        yield _topology_table(graph)
        yield "sources: effective number of players whose data makes up the player's model"
        if len(graph) > _SHOWN:
            yield f"{len(graph) - _SHOWN} more players"
    if figures.get("collapse") is not None:
        yield ""
        yield from _collapse_lines(figures["collapse"])
    elif figures.get("unreached"):
        yield ""
        yield f"collapse: no real data ever reaches {_listed(figures['unreached'])} (gossip.echo is 1)"
    yield ""
    yield _prediction_table(figures["predicted"])
    if "long_run" in figures:
        yield "shrinks: reduction of the distance to the long-run mean per move (convergence rate)"
        yield "distance: the noise floor, which remains because the graph changes and batches are finite"
        return
    yield "shrinks: reduction of the distance to the equilibrium per move (convergence rate)"
    yield "distance: the noise floor, which remains because batches are finite"


def _collapse_lines(collapse: Mapping[str, Any]) -> Iterator[str]:
    """Yields lines that state which players' models are predicted to collapse, and what would prevent the collapse."""
    lone, drifting = collapse["orphans"][0], collapse["drifting"]
    more = len(collapse["orphans"]) - 1
    others = f" (nor {more} more such {'group' if more == 1 else 'groups'})" if more else ""
    yield f"collapse: no real data ever reaches {_listed(lone)}{others}"
    yield f"{_listed(drifting)} {'drifts' if len(drifting) == 1 else 'drift'} away from the equilibrium"
    if collapse["uniform"]:
        fate = "will generate rows that are all alike, or noise if their models blur"
        yield f"with independent sampling, {_listed(collapse['uniform'])} {fate}"
    edge = "" if collapse["edge"] is None else f"; so would an edge from {collapse['edge'][0]}"
    yield f"real data for {collapse['helper']} would save {collapse['saved']} of {len(drifting)}{edge}"


def _listed(players: Sequence[str]) -> str:
    return f"{'player' if len(players) == 1 else 'players'} {first_names(players, 8)}"


def _changes_table(changes: Sequence[Change]) -> Table:
    """Returns a table of the players that are present at the start, and of each time at which players join or leave.

    Each line includes the noise floor that is predicted from then on.
    """
    table = _bare_table("time", "joined", "left", "players", "distance", "largest shift")
    for change in changes:
        table.add_row(
            f"{change.time:g}",
            ", ".join(map(str, change.joined)),
            ", ".join(map(str, change.left)),
            str(change.players),
            _number(change.noise_floor_rms),
            "–" if change.shift is None else f"{change.shift:.3g} (player {change.shifted})",
        )
    return table


def _topology_table(graph: Any) -> Table:
    """Returns a table of each player's self-weight, in-degree, out-degree and effective number of sources."""
    table = _bare_table("player", "self-weight", "receives from", "sends to", "sources")
    shown = list(graph)[:_SHOWN]
    try:
        sources = effective_sources(influence(graph, listeners=shown))
    except UnanchoredError:
        sources = np.full(len(shown), np.nan)  # players that no real data reaches have no sources
    for player, weight, effective in zip(shown, self_weights(graph), sources, strict=False):
        degrees = [str(len(side.keys() - {player})) for side in (graph.pred[player], graph.succ[player])]
        table.add_row(str(player), f"{weight:.3g}", *degrees, "–" if np.isnan(effective) else f"{effective:.2f}")
    return table


def _prediction_table(predicted: Mapping[str, Any]) -> Table:
    """Returns a table of the predicted convergence rate and noise floor of each schedule."""
    table = _bare_table("played", "shrinks", "distance")
    for name, figures in predicted.items():
        own = f"as here, on {figures['runner']} ({figures['schedule']})" if "schedule" in figures else None
        rate, start, floor, error = (
            figures.get(key) for key in ("rate", "rate_from_start", "noise_floor_rms", "standard_error")
        )
        speed = _shrinks(rate)
        if start is not None and _shrinks(start) != speed:
            speed += f" ({_shrinks(start)} from this start)"
        table.add_row(own or _SCHEDULES.get(name, name), speed, _number(floor) + (f" ± {error:.1g}" if error else ""))
    return table


# --- cells and tables ------------------------------------------------------------------------------------------------


def _bare_table(*heads: str) -> Table:
    """Returns a table without borders, in which all columns but the first are right-aligned."""
    table = Table(box=None, header_style="bold underline", pad_edge=False, padding=(0, _BORDER, 0, 0))
    for head in heads:
        table.add_column(head, justify="left" if head == heads[0] else "right")
    return table


def one_line(text: str, most: int = 40) -> str:
    """Returns a text as one line of at most `most` characters, without line breaks or control characters.

    >>> one_line("Bristol\\n  North"), one_line("a" * 50, 5)
    ('Bristol North', 'aaaa…')
    """
    plain = "".join(c for c in " ".join(text.split()) if c.isprintable())
    return shorten(plain, most)


def _counted(count: int, thing: str) -> str:
    return f"{count:,} {thing}{'' if count == 1 else 's'}"


def _shrinks(rate: float | None) -> str:
    """Formats a convergence rate (the slope of the log-distance) as the percentage reduction per move."""
    return "–" if rate is None else f"{100 * (1 - np.exp(rate)):.3g} %"


def _number(value: float | None) -> str:
    return "–" if value is None else f"{value:.3g}"
