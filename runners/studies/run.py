"""Plays the trials of a study in parallel."""

import contextlib
import gc
import logging
import os
import time
import warnings
from collections import deque
from collections.abc import Callable, Generator, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray
from threadpoolctl import threadpool_limits

from ...agents.personal.building import personal_model_of
from ...games import Game
from ...games.model_traits import building_on_cpu
from ...topology._support.ignored import IgnoredSettingWarning, warn_ignored
from ...topology._support.plugins import Reference
from ..engines.published import PublishedBatches
from ..evaluation.columns import examined_players
from ..evaluation.trace import aggregates_of
from ..experiments.conditions import Review, review_for_game, review_settings, warnings_of
from ..experiments.engine_settings import engine_uses
from ..experiments.experiment import Experiment, inputs_of
from ..experiments.files.input_record import record_inputs
from ..experiments.files.inputs import SEARCH, Input
from ..experiments.files.loading import experiment_of
from ..experiments.prepare import prepare
from ..experiments.sections.model.devices import devices_of
from ..plain_values import finite
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, run_path
from .budgets import budget_notes, budgets_of
from .columns.column_checks import measure_columns, require_figures, require_objective
from .columns.measures import KEPT_MESSAGES, Played, built_in_measures, measured, user_metrics
from .columns.metric_references import metric_entries, stored_entries
from .columns.metrics import StudyMetric, StudyMetricError, load_metric, metric_code, metric_columns
from .curves import PREDICTED_CURVES, RECORDED_CURVES, TRAINING_TIME, curve_of
from .directory import (
    METRIC_CODE,
    REORDERED,
    as_begun,
    edited_metrics,
    is_mislabelled,
    open_study,
    read_metric_code,
    read_trials,
    read_tuning,
    write_metric_code,
    write_tables,
    write_trial,
    write_tuning,
    write_warnings,
)
from .inputs import study_search
from .overwrites import applying_order, overwrite_warnings
from .results import FAILED, UNSCORED, Result, Study, failure_note
from .scheduling import play_all
from .study import StudyError, StudyFile, load_study, parse_study
from .training_time import training_times
from .trials import Trial, plan_trials
from .tuned import Tuning
from .tuning import choose, plan_tuning, tuned_settings, tuning_file

_SECONDS = 5.0
"""The interval, in seconds, at which the tables are rewritten during play."""

_LARGE = 1.0
"""After a trial of more seconds than this, its memory is freed at once.

Reference cycles keep the rows of its players, and the garbage collector counts objects, not bytes. Short trials hold
little memory, and a collection after each would slow them down.
"""

_TUNING = "tuning"
"""The folder of a study that holds the trials on validation rows."""

_NO_CANDIDATE = "not played, because none of its candidates has a value on the validation rows"

_REVIEW = "review"
"""The optional key under which a trial's result holds a `Review` of the trial's settings.

This review covers the settings whose effect is known only after the trial has been played.
"""

_STOP = "stop"
"""The key under which a trial returns the exception of a failed study metric.

The exception is returned instead of raised, because Ray would log a raised exception.
"""

_Metric: TypeAlias = StudyMetric | Reference


def study(
    source: str | RunPath | Mapping[str, Any] | StudyFile,
    *,
    out: RunPath | str | None = None,
    settings: Sequence[str] = (),
    measure: _Metric | Sequence[_Metric] = (),
    objective: str | None = None,
    seed: int | None = None,
    jobs: int | None = None,
    address: str | None = None,
    on_start: Callable[[RunPath, int, int], None] | None = None,
    on_trial: Callable[[dict[str, Any]], None] | None = None,
) -> Study:
    """Plays the unfinished trials of a study in parallel, and returns the results.

    Failed trials are played again when a study is resumed. A setting causes one `IgnoredSettingWarning` if it has no
    effect in any trial, or if another setting overwrites it. The warning is also kept in `Study.notes`.

    A failed trial raises no exception. It is logged and counted in `Study.failed`, and its setting is not ranked.

    If the code of a metric has changed since an unfinished study was last played, the trials that the old code measured
    are played again. A finished study keeps its values, with a note.

    Arguments:
        source: the name of a built-in study, a YAML file, a mapping with the same keys, or the directory of a study
            to resume.
        out: the directory of the study. If it already holds this study, only the unfinished trials are played. The
            default is `source` if that is a directory, and else a new directory in `runs`.
        settings: strings `key=value`; see `load_study`.
        measure: additional study metrics, given as a single metric, a list, or a dictionary by column name. Each metric
            is a callable that takes the `Outcome` of a trial, or a name as in a study file. Some metrics cannot be
            imported, such as a lambda or a function of the main script. To resume the study, pass such a metric again.
        objective: `max:COLUMN` or `min:COLUMN`. It overrides the objective of the study file. Changing the objective
            does not cause any trial to be played again.
        seed: the seed of the study. It overrides the seed of the study file.
        jobs: the maximum number of parallel trials. The default is the number of CPUs of the machine or the cluster.
        address: the Ray cluster to play on, as `host:port` or `auto`. The default is the open Ray session or
            `RAY_ADDRESS`, and otherwise this machine.
        on_start: a callback that receives the directory, the number of finished trials and the number of pending
            trials. With `tune`, it is first called for the trials on validation rows, unless all choices are made.
        on_trial: called with the row of each trial when it ends. A trial on validation rows has the column `candidate`.

    Raises:
        UnknownNameError: there is no such built-in study or metric.
        StudyError: a file, a setting, a column or the directory is invalid, or a study metric failed.
        NewerVersionError: a newer version wrote the directory.
        ExperimentError: a key or value of the experiment is invalid.
        StartError: the cluster cannot be reached, or does not grow in time.
        TooLargeError: the cluster can never provide the resources of a trial with actors.
        BusyError: another process is playing the study in this directory.
        KeyboardInterrupt: the study was interrupted. The finished trials are kept.
    """
    if jobs is not None and jobs < 1:
        raise StudyError(f"jobs is {jobs}, expected at least 1")
    if isinstance(source, StudyFile):
        source = source.model_dump(mode="json", by_alias=True)
    file, measures = _read(source, settings, measure, objective)
    if seed is not None:
        if seed < 0:
            raise StudyError(f"seed is {seed}, expected a whole number of at least 0")
        file = file.model_copy(update={"seed": seed})
    experiment = file.experiment
    file = file.whole() if out is None else as_begun(file.whole(), out)
    if out is None and not isinstance(source, Mapping) and (run_path(source) / "study.yaml").is_file():
        out = source  # the study is resumed
    search, changed_input = study_search(source, experiment, out)
    base = file.base() | {SEARCH: vars(search)}
    plans, tuning_plans = _Plans(), _Plans()
    candidates = [] if file.tune is None else plan_tuning(file, base, tuning_plans.add)
    trials = plan_trials(file, base, plans.add, tuned=tuned_settings(file, None))
    player_metrics = plans.player_metrics

    def play(definition: StudyFile, pending: Sequence[Trial], of: _Plans) -> Generator[Result]:
        return play_all(
            play_trial, definition, base, measures, pending, of.with_actors, of.devices, jobs=jobs, address=address
        )

    require_figures(file, player_metrics)
    # Check the objective and load the user's metrics before anything is written to the directory.
    rows = _stored_rows(out, file) if user_metrics(measures) else []
    objective_checked = require_objective(file, player_metrics, rows)
    if len(rows) < len(trials):
        for name, entry in user_metrics(measures).items():
            load_metric(name, entry)
    order = applying_order(file, base["variants"])
    points = [{key: trial.values[key] for key in order} for trial in trials if trial.replicate == 0]
    ignored = warnings_of(*plans.reviews)
    messages = [*overwrite_warnings(file, base, points), *ignored.values()]
    for message in messages:
        warn_ignored(message)
    with open_study(out, file) as where:
        write_warnings(where, messages)
        stored, _ = read_trials(where, file)
        finished = [one for one in stored if one["row"]["outcome"] != FAILED and not is_mislabelled(one, file)]
        code = metric_code(user_metrics(measures), plans.player_references)
        finished, code, notes = _measured_alike(finished, len(trials), read_metric_code(where), code)
        numbers = {result["row"]["trial"] for result in finished}
        pending = [trial for trial in trials if trial.number not in numbers]
        if pending and changed_input is not None:
            raise StudyError(changed_input)
        for note in notes:
            logging.getLogger(__name__).warning(note)
        if pending:
            write_metric_code(where, code)
        written = time.monotonic()
        try:
            tuning = read_tuning(where)
            if candidates and (tuning is None or not tuning.complete or not finished):
                results_of = partial(play, tuning_file(file), of=tuning_plans)
                scored = _validate(where, file, candidates, tuning_plans, results_of, code, on_start, on_trial)
                write_tuning(where, tuning := choose(file, scored, tuning if finished else None))
            if tuning is not None:
                plans = _Plans()
                trials = plan_trials(file, base, plans.add, tuned=tuned_settings(file, tuning))
                pending = [trial for trial in trials if trial.number not in numbers]
            if on_start is not None:
                on_start(where, len(finished), len(pending))
            results = _with_choices(partial(play, file, of=plans), pending, tuning)
            with contextlib.closing(results):
                for result in results:
                    if _STOP in result:
                        raise result[_STOP]
                    if order != list(file.vary):
                        result[REORDERED] = True
                    # The inputs of a failed trial are not recorded, so that the user can still correct them.
                    if result["row"]["outcome"] != FAILED:
                        record_inputs(where, plans.inputs.pop(result["row"]["point"], ()))
                        result |= {METRIC_CODE: code} if code else {}
                    finished.append(result)
                    write_trial(where, result)
                    if on_trial is not None:
                        on_trial(result["row"])
                    if not objective_checked and result["row"]["outcome"] != FAILED:
                        rows.append(result["row"])
                        objective_checked = require_objective(file, player_metrics, rows)
                    if time.monotonic() - written > _SECONDS:
                        write_tables(where, file, finished)
                        written = time.monotonic()
        except KeyboardInterrupt:
            write_tables(where, file, finished)
            raise KeyboardInterrupt(f"resume with: nashgossip study {where}") from None
        except StudyError as error:
            write_tables(where, file, finished)
            error.args = (f"{error} (finished trials are kept; correct this and resume the study in {where})",)
            raise
        late = warnings_of(*(result.get(_REVIEW, {}) for result in finished))
        for key in sorted(late.keys() - ignored.keys()):
            messages.append(late[key])
            warn_ignored(late[key])
        write_warnings(where, messages)
        found = write_tables(where, file, finished)
    for note in budget_notes(budgets_of(file.budget), finished, found.varied):
        logging.getLogger(__name__).warning(note)
    if found.failed:
        logging.getLogger(__name__).warning("%s The column `error` gives the reasons.", failure_note(found))
    return replace(found, notes=(*found.notes, *notes))


@dataclass(frozen=True)
class _Plans:
    """What a study needs to know about the experiments of its points. The mappings of numbers are keyed by point."""

    inputs: dict[int, tuple[Input, ...]] = field(default_factory=dict)  # until they are recorded
    reviews: list[Review] = field(default_factory=list)
    player_metrics: dict[str, Any] = field(default_factory=dict)
    player_references: list[Any] = field(default_factory=list)
    with_actors: dict[int, Experiment] = field(default_factory=dict)
    devices: dict[int, set[str]] = field(default_factory=dict)

    def add(self, plan: Experiment) -> None:
        """Adds the experiment of the next point."""
        point = len(self.reviews)
        self.inputs[point] = inputs_of(plan).entries
        if engine_uses(plan, "cluster"):
            self.with_actors[point] = plan
        else:
            self.devices[point] = devices_of(plan)
        self.reviews.append(review_settings(plan))
        self.player_metrics.update(plan.play.metrics)
        self.player_references.extend(plan.play.metrics.values())


def _validate(
    where: RunPath,
    file: StudyFile,
    trials: Sequence[Trial],
    plans: _Plans,
    play: Callable[[Sequence[Trial]], Generator[Result]],
    code: dict[str, str],
    on_start: Callable[[RunPath, int, int], None] | None,
    on_trial: Callable[[dict[str, Any]], None] | None,
) -> list[Result]:
    """Plays the unfinished trials of the candidates of `tune`, and returns the results of all of them."""
    folder, described = where / _TUNING, tuning_file(file)
    stored = read_trials(folder, described)[0]
    finished = [one for one in stored if one["row"]["outcome"] != FAILED and not edited_metrics([one], code)]
    numbers = {result["row"]["trial"] for result in finished}
    pending = [trial for trial in trials if trial.number not in numbers]
    if on_start is not None:
        on_start(folder, len(finished), len(pending))
    with contextlib.closing(play(pending)) as results:
        for result in results:
            if _STOP in result:
                raise result[_STOP]
            if result["row"]["outcome"] != FAILED:
                record_inputs(where, plans.inputs.pop(result["row"]["point"], ()))
                result |= {METRIC_CODE: code} if code else {}
            finished.append(result)
            write_trial(folder, result)
            if on_trial is not None:
                on_trial(result["row"])
    for note in (
        *warnings_of(*plans.reviews, *(result.get(_REVIEW, {}) for result in finished)).values(),
        *write_tables(folder, described, finished).notes,
    ):
        logging.getLogger(__name__).warning("tuning: %s", note)
    return finished


def _with_choices(
    play: Callable[[Sequence[Trial]], Generator[Result]], trials: Sequence[Trial], tuning: Tuning | None
) -> Generator[Result]:
    """Plays trials and yields their results. A trial fails without being played if tuning chose nothing for it."""
    lacking = {trial.number for trial in trials if tuning is not None and tuning.chosen(trial.values) is None}
    for trial in trials:
        if trial.number in lacking:
            yield without_credentials({"row": {**trial.row(_NO_CANDIDATE), "seconds": 0.0}, "curve": None})
    yield from play([trial for trial in trials if trial.number not in lacking])


def _measured_alike(
    finished: list[Result], planned: int, stored: dict[str, str], current: dict[str, str]
) -> tuple[list[Result], dict[str, str], list[str]]:
    """Selects the finished trials that can be kept without mixing two versions of a metric in one column.

    Arguments:
        finished: the successful trials in the study's directory.
        planned: the number of trials of the study.
        stored: the digests of the metrics with which the study was last played.
        current: the digests of the metrics that can be loaded now.

    Returns:
        The trials to keep, the digests of their metrics, and warnings.
    """
    edited = edited_metrics(finished, stored | current)
    if len(finished) == planned and not edited_metrics(finished, stored):
        old = f"{edited} changed after the study ended, and the table holds the old values; choose another --out"
        return finished, stored, [old] if edited else []
    code = stored | current
    kept = [result for result in finished if not edited_metrics([result], code)]
    notes = [f"{edited} changed, so {len(finished) - len(kept)} finished trials are played again"] if edited else []
    if unknown := sum(not code.keys() <= result.get(METRIC_CODE, {}).keys() for result in kept):
        notes.append(
            f"{unknown} finished trials have no record of the code of their metrics; if you have edited a metric since "
            "they were played, choose another --out"
        )
    return kept, code, notes


def _read(
    source: str | RunPath | Mapping[str, Any], settings: Sequence[str], measure: Any, objective: str | None
) -> tuple[StudyFile, dict[str, Any]]:
    """Loads a study, and applies the caller's settings, metrics and objective to it.

    Returns the study and the entries of its `measure`. In these entries, the Python objects that the caller has
    supplied replace their stored references.
    """
    file = parse_study(source, settings=settings) if isinstance(source, Mapping) else load_study(source, settings)
    try:
        given, added = (
            metric_entries(source.get("measure", ()) if isinstance(source, Mapping) else ()),
            metric_entries(measure),
        )
    except ValueError as error:
        raise StudyError(f"measure: {error}") from None
    if added or objective is not None:
        changes = {"measure": file.measure | added, "objective": file.objective if objective is None else objective}
        file = parse_study(file.model_dump(by_alias=True) | changes)
    objects = {name: entry for name, entry in (given | added).items() if callable(entry)}
    # Keep a Python object only if no setting has replaced its entry in `measure`.
    kept = {name: objects[name] for name, entry in stored_entries(objects).items() if file.measure.get(name) == entry}
    return file, file.measure | kept


def _stored_rows(out: RunPath | str | None, file: StudyFile) -> list[dict[str, Any]]:
    """Returns the rows of the successful trials that a directory already holds, except those with outdated metrics."""
    if out is None:
        return []
    results, code = read_trials(run_path(out), file)[0], read_metric_code(run_path(out))
    return [one["row"] for one in results if one["row"]["outcome"] != FAILED and not edited_metrics([one], code)]


_LATE = 0.75
"""Once this fraction of a run has passed, mean parameters are kept for the built-in measures."""

_MOST_LATE, _MOST_NUMBERS = 50, 5_000_000
"""The limits on the mean parameters that a trial keeps from the last quarter of its run.

`_MOST_LATE` is the maximum number of records. `_MOST_NUMBERS` is the maximum number of values in all of these records
together.
"""


def play_trial(
    base: Mapping[str, Any],
    trial: Trial,
    measures: Mapping[str, Any],
    *,
    curves: bool = True,
    folder: str = ".",
) -> Result:
    """Plays a trial and computes its metrics.

    An exception during play is not raised, but is recorded in the column `error` of the trial's row.

    Arguments:
        base: the experiment of the study.
        trial: the settings and the seed.
        measures: the entries of `StudyFile.measure`, or Python objects in their place.
        curves: whether to return a curve.
        folder: the folder against which relative paths are resolved, if it exists on this machine. It is needed because
            a worker process may have another working directory.
    """
    begun, row, curve = time.perf_counter(), trial.row(), None
    review: Review = {}
    unscored: dict[str, str] = {}
    try:
        here = contextlib.chdir(folder) if os.path.isdir(folder) else contextlib.nullcontext()
        quiet = warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning)  # the study warns, once
        with here, quiet, threadpool_limits(1):  # one thread keeps the results bitwise reproducible
            played = _play(base, trial, keep_messages="membership" in dict(built_in_measures(measures)))
            metrics = measured(played, measures)
            for name, entry in user_metrics(measures).items():
                taken = [*row, "seconds", *measure_columns(measures), *metrics]
                metrics |= metric_columns(name, entry, played.outcome, taken, str(trial))
        row |= metrics | dict(trial.values)
        review = review_for_game(played.plan, played.game) | {
            f"vary.{key}": f"vary.{key} hides the metric {key!r} in the table; use the full key, or rename the variant"
            for key, value in trial.values.items()
            if metrics.get(key, value) != value
        }
        curve = _curve(played) if curves else None
        unscored = _unscored(played)
        del played
    except StudyMetricError as error:
        return {_STOP: error}
    except Exception as error:
        row |= {"outcome": FAILED, "error": f"{type(error).__name__}: {error}"}
    row["seconds"] = round(time.perf_counter() - begun, 4)
    if row["seconds"] > _LARGE:
        gc.collect()
    result: Result = without_credentials(finite({"row": row, "curve": curve, **unscored}))
    return result | ({_REVIEW: review} if review else {})


def _play(base: Mapping[str, Any], trial: Trial, *, keep_messages: bool = False) -> Played:
    """Plays a trial, and returns its game and outcome as a `Played`.

    The result also holds the players' mean parameters over the last quarter of the run, if these have the same shape
    for all players.
    """
    plan = experiment_of(dict(base), settings=trial.settings)
    ready, published = prepare(plan), None
    if keep_messages and isinstance(ready.game, Game):
        published = PublishedBatches.of(ready.game, KEPT_MESSAGES, keep_first=True)
        ready = replace(ready, engine=ready.engine.with_outputs(published))
    steps, late = ready.playthrough(), deque[NDArray[np.float64]](maxlen=_MOST_LATE)
    used = {}  # A long trace is thinned, and may lack the records of measurements.
    for step in steps:
        if step.measurement is not None:
            used[step.measurement.time] = {"bytes": step.record.bytes, "simulated_time": step.record.simulated_time}
        if step.record.time >= _LATE * plan.play.moves and isinstance(ready.game, Game):
            means = [view.mean for view in step.record.players if view.mean is not None]
            if len(means) == len(step.record.players) and len({mean.shape for mean in means}) == 1:
                late.append(np.stack(means))
                while len(late) > 1 and len(late) * late[0].size > _MOST_NUMBERS:
                    late.popleft()
    messages = () if published is None else published.batches
    return Played(plan, ready.game, steps.outcome(), np.stack(late) if late else None, messages, used)


def _unscored(played: Played) -> dict[str, str]:
    """Returns the entry `UNSCORED` of a trial's result, or nothing if all its personal models were scored."""
    for one in examined_players(played.outcome):
        if one.personal and one.scores is None and one.gains and one.gains.note and not one.gains.measured:
            return {UNSCORED: f"player {one.player}: {one.gains.note}"}
    return {}


def _curve(played: Played) -> dict[str, list[Any]]:
    """Returns the curve of a trial, from evenly spaced records and all measurements."""
    outcome = played.outcome
    records, replay = aggregates_of(outcome.trace), outcome.prediction.replay
    columns = {name: [getattr(record, name) for record in records] for name in RECORDED_CURVES}
    if replay is not None:
        columns |= {name: values.tolist() for name, values in zip(PREDICTED_CURVES, replay.band(), strict=True)}
    known = {at: dict(used) for at, used in played.used.items()}
    for at, duration in training_times(played.plan, outcome.measurements, partial(_personal_model, played)).items():
        known[at][TRAINING_TIME] = duration
    return curve_of(columns, outcome.measurements, known)


def _personal_model(played: Played, player: Hashable) -> Any:
    spec = played.require_players().specs[player]
    with building_on_cpu():
        return personal_model_of(spec, 0)
