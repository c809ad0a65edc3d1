"""Writes the HTML report of a run, a study or an outcome."""

from dataclasses import asdict
from itertools import chain
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from ...games import Game
from ...games.checks.personal_scope import keeps_generator_scores
from ...games.learned_weights import LearnedWeights
from ...games.personal import Personal
from ...topology import write_graph
from ...topology._support.plugins import plugin_name
from ..answers.columns import metric_names
from ..answers.model_names import generator_names
from ..answers.presentation import Presentation
from ..answers.scores.coverage import GENERATORS_TOO
from ..engines.clocks import Axis
from ..evaluation.outcome import Outcome
from ..experiments.files.plain_yaml import dump_yaml
from ..reports.frame import write_page
from ..reports.layout import drawing_of
from ..reports.run_page import MOST_POINTS, page_of, write_run_report
from ..runs.provenance import about
from ..runs.record_tables.record_writer import RecordWriter
from ..runs.recording.history import ObservedFile
from ..runs.run import Run
from ..runs.samples import SHEETS, draw_sheet, sheet_name, written
from ..runs.writer import RunWriter
from ..storage.paths import RunPath
from ..storage.stored import Stored
from ..studies.page import write_study_report
from ..studies.results import Study
from .source import run_or_study


def write_report(run: Stored | Outcome, out: RunPath | str | None = None, *, axis: Axis | None = None) -> RunPath:
    """Writes the report of a run or a study atomically.

    Arguments:
        run: a `Run` or a `Study`, or its directory or URL, or the `Outcome` of `play`.
        out: the file to write; by default `report.html` in that directory. An `Outcome` needs it.
        axis: the horizontal axis of the curves; see `Outcome.draw_convergence`.

    Returns:
        The path of the file.

    Raises:
        TypeError: an `Outcome` is given without `out`.
        ValueError: the run or study does not have this axis, or `out` is one of its inputs or stored files.
        RunDirectoryError: `run` holds no run or study, or the file cannot be written.
        StorageError: the installed packages cannot access the storage of a URL.
    """
    if isinstance(run, Outcome):
        if out is None:
            raise TypeError("got Outcome, which has no directory; name the file: write_report(outcome, 'report.html')")
        return write_page(render_outcome(run, axis), Path(), out)
    view = run_or_study(run, MOST_POINTS)
    if isinstance(view, Study):
        return write_study_report(view, out, axis=axis)
    return write_run_report(view, out, axis=axis)


def render_outcome(outcome: Outcome, axis: Axis | None) -> str:
    """Returns the report of the result of `play`. It is made from a temporary run directory."""
    with TemporaryDirectory() as folder:
        run = Run(folder)
        _write_description(run, outcome)
        _write_records(run, outcome)
        _write_samples(run, outcome)
        for error in RunWriter(run).write_results(outcome).values():
            raise error
        view = Run.existing(folder, MOST_POINTS)
        models = Presentation(outcome).model_names()
        return page_of(view, drawing_of(view), axis=axis, played=_played(outcome), models=models)


def _game_of(outcome: Outcome) -> Game | None:
    """Returns the game, or None for a `FleetGame`, which an outcome does not keep."""
    return None if outcome.examiner is None else outcome.examiner.game


def _played(outcome: Outcome) -> list[str]:
    length = outcome.clock.count(outcome.last.time)
    sentences = [
        f"A game of {len(outcome.players):,} players that was built in Python.",
        f"Played on the runner {outcome.runner} with seed {outcome.seed}, for {length}.",
    ]
    game = _game_of(outcome)
    if game is None:
        return sentences
    specs = game.specs.values()
    sentences.append(f"The players' models: {', '.join(sorted(set(generator_names(game))))}.")
    if game.exchange is not None and game.exchange.forwards:
        sentences.append(f"The players fit their generators once, and forward {game.exchange.forwards}.")
    elif game.exchange is not None:
        sentences.append("The players exchange parameters instead of rows.")
    if any(map(keeps_generator_scores, specs)):
        sentences.append(GENERATORS_TOO)
    elif personal := {spec.personal.name for spec in specs if isinstance(spec.personal, Personal)}:
        sentences.append(f"Test metrics and gains describe the personal models: {', '.join(sorted(personal))}.")
    return sentences


def _write_description(run: Run, outcome: Outcome) -> None:
    facts = about(outcome.seed) | asdict(outcome.clock)
    del facts["started"]  # An outcome does not record when it was played.
    RunWriter(run).write("about.json", facts)
    RunWriter(run).write("experiment.yaml", dump_yaml(_placeholder_experiment(outcome)))
    if outcome.graph is not None:
        write_graph(outcome.graph, run.folder / "graph.graphml")


def _placeholder_experiment(outcome: Outcome) -> dict[str, Any]:
    """Returns the required keys of an experiment, and those that select columns and plots. The page omits them."""
    game = _game_of(outcome)
    specs = [] if game is None else list(game.specs.values())
    rules = (_rule_name(spec.rule) for spec in specs if spec.rule is not None)
    metrics = {name: plugin_name(metric) for spec in specs for name, metric in spec.metrics.items()}
    return {
        "name": "game",
        "cares_about": outcome.cares_about,
        "topology": {"file": "graph.graphml"},
        "alpha": {"rule": next(rules, None)},
        "model": {"kind": "python"},
        "play": {"metrics": metrics},
    }


def _rule_name(rule: object) -> str:
    return "learned" if isinstance(rule, LearnedWeights) else plugin_name(rule)


def _write_records(run: Run, outcome: Outcome) -> None:
    game = _game_of(outcome)
    metrics = [] if game is None else metric_names(game)
    has_players = len(outcome.trace[0].players) > 0  # A large game keeps them only in its newest records.
    players = [one.player for one in outcome.players] if has_players else []
    with RecordWriter(run.records, players, hostile=outcome.honest_error is not None, metrics=metrics) as writer:
        earlier = (record for record in outcome.trace if record.time < outcome.last.time)
        for record in chain(earlier, [outcome.last]):  # A thinned trace may lack the last record.
            writer.write(record if has_players else record.without_players())
        for measurement in outcome.measurements:
            writer.write_measurement(measurement)
        writer.write_weights(list(outcome._shares))  # An outcome keeps them apart from its records.


def _write_samples(run: Run, outcome: Outcome) -> None:
    for time, samples in ((0.0, outcome.before), (outcome.last.time, outcome.after)):
        if not samples:
            continue
        if texts := written(samples, outcome.examiner):
            ObservedFile.of_texts(time, texts).write(run.folder)
        if (sheet := draw_sheet(time, samples, outcome.examiner)) is not None:
            ObservedFile(time, sheet_name(sheet, SHEETS), sheet.png).write(run.folder)
