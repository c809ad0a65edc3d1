"""Plays the trials of a study in parallel."""

import contextlib
import logging
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, TypeAlias

from ...topology._support.ignored import warn_ignored
from ...topology._support.plugins import Reference
from .._compat.mislabelled_trials import order_mark
from .._compat.pooling import pooling_note
from .._compat.study_code import upgrade_digests
from ..experiments.conditions import warnings_of
from ..experiments.files.input_record import record_inputs
from ..experiments.files.inputs import SEARCH
from ..experiments.files.python_values import Settings
from ..runs.progress import in_notebook, optional_display
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, run_path
from ..storage.stored import Stored, directory_of
from .checks.empty_columns import empty_column_warnings, unforeseen_warning
from .checks.extras import extras_warnings
from .columns.column_checks import require_figures, require_objective
from .columns.measures import user_metrics
from .columns.metric_references import metric_entries, stored_entries
from .columns.metrics import StudyMetric, load_metric, loaded_metrics
from .definition.inputs import missing_input, study_search
from .definition.overwrites import applying_order, overwrite_warnings
from .definition.study_file import StudyError, StudyFile, load_study, parse_study
from .directory import (
    METRIC_CODE,
    REVIEW,
    TUNING_FOLDER,
    edited_metrics,
    finished_trials,
    lock_study,
    read_metric_code,
    read_tuning,
    write_definition,
    write_metric_code,
    write_tables,
    write_trial,
    write_tuning,
    write_warnings,
)
from .planning.plans import Plans
from .planning.trials import Trial
from .playing.scheduling import joins_cluster, play_all
from .playing.single_trial import STOP, play_trial
from .ranking.budgets import budget_notes, budgets_of
from .results import FAILED, Result, Study, failure_note
from .reuse.matching import EarlierTrials
from .reuse.revisions import changed_sources, continued, earlier_revisions, retire, revised_keys
from .reuse.sources import SOURCES, Sources
from .tuning.choice import choose
from .tuning.record import Tuning

_SECONDS = 5.0
"""The interval, in seconds, at which the tables are rewritten during play."""

_NO_CANDIDATE = "not played, because none of its candidates has a value on the validation rows"

_OTHER_SEEDS = (
    "settings that have moved keep their seeds, so a new directory would give other seeds; study.yaml records these "
    "as seed_streams, and with paired: true no seed depends on the position"
)

_UNSEEDED = "if you have not edited this code, look for a global value that varies, such as an unseeded network"

_Metric: TypeAlias = StudyMetric | Reference


def study(
    source: Stored | Mapping[str, Any] | StudyFile,
    *,
    out: RunPath | str | None = None,
    settings: Settings = (),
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

    A changed study can be played into the same directory. It reuses each trial whose experiment, seed, input files,
    measures and user code are unchanged, and the previous results move to the folder `earlier`.

    If the code of a metric has changed since an unfinished study was last played, the trials that the old code measured
    are played again. A finished study keeps its values, with a note.

    Arguments:
        source: the name of a built-in study, a YAML file, a mapping with the same keys, or the directory of a study
            to resume, or that `Study`. A mapping may hold data sets and classes, as in `run_experiment`.
        out: the directory of the study. If it already holds this study, only the unfinished trials are played. The
            default is `source` if that is a directory, and else a new directory in `runs`.
        settings: a dictionary, or strings `key=value`; see `load_study`.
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
            Without this callback, a notebook shows the progress.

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
    elif not isinstance(source, str | RunPath | Mapping):
        source = directory_of(source, "a Study").absolute()  # A relative path could be the name of a built-in study.
    file, measures = _read(source, settings, measure, objective)
    if seed is not None:
        if seed < 0:
            raise StudyError(f"seed is {seed}, expected a whole number of at least 0")
        file = file.model_copy(update={"seed": seed})
    experiment = file.experiment
    resumed = not isinstance(source, Mapping) and (run_path(source) / "study.yaml").is_file()
    if out is None and resumed and not isinstance(source, Mapping):
        out = source
    file = continued(file.whole(), out)
    revised = revised_keys(out, file)
    search, changed_input = study_search(source, experiment, out)
    if revised and not resumed:  # The files of the new definition count, even if the recorded ones still exist.
        search = replace(search, pinned={})
    base, sources = file.base() | {SEARCH: vars(search)}, Sources()
    candidates, plans = Plans.of_candidates(file, base, sources), Plans.of(file, base, sources)
    player_metrics, planned = plans.player_metrics, len(plans.trials)

    # These checks come before anything is written to the directory.
    require_figures(file, player_metrics)
    inputs = chain(*plans.inputs.values(), *candidates.inputs.values())
    if revised and out is not None and (missing := missing_input(run_path(out), search, inputs)):
        raise StudyError(missing)
    rows = [] if revised else _stored_rows(out, file)
    objective_checked = require_objective(file, player_metrics, rows if user_metrics(measures) else [])
    if len(rows) < planned:
        for name, entry in user_metrics(measures).items():
            load_metric(name, entry)
        if not joins_cluster(address, jobs, plans.trials):  # The packages of another machine are unknown.
            _warn(*extras_warnings(base, plans.trials, plans.missing_extras))
    order = applying_order(file, base["variants"])
    points = [{key: trial.values[key] for key in order} for trial in plans.trials if trial.replicate == 0]
    ignored = warnings_of(*plans.reviews)
    messages = [*overwrite_warnings(file, base, points), *ignored.values()]
    for message in messages:
        warn_ignored(message)
    _warn(*empty_column_warnings(file, plans.trials, plans.obstacles))

    with lock_study(out, file.name) as where:
        code = sources.metric_digests(loaded_metrics(user_metrics(measures), plans.player_references))
        upgrade_digests([where, *earlier_revisions(where)], sources.code)
        revised, notes = revised_keys(where, file), list[str]()  # Another process may have held the lock.
        changes = revised or changed_sources(where, plans, candidates)
        if changed_input is not None and len(rows) < planned and not revised and (resumed or not changes):
            raise StudyError(changed_input)
        if changes and resumed and not revised and len(rows) == planned:
            notes.append(
                f"{' and '.join(changes)} changed after the study ended, and the table holds the old values; to update "
                f"them, run: nashgossip study {where / 'study.yaml'} --out {where}"
            )
        elif changes and (kept := retire(where)) is not None:
            _warn(f"the study has changed ({', '.join(changes)}); its previous results are kept in {kept}")
            if any((SOURCES, name) in sources.code for name in changes):
                _warn(_UNSEEDED)
        earlier = EarlierTrials(where, plans, code)
        if revised and file.seed_streams is None and (streams := earlier.seed_streams()) is not None:
            file = file.model_copy(update={"seed_streams": streams})
            plans = Plans.of(file, base, sources)
            _warn(_OTHER_SEEDS)
        write_definition(where, file)
        write_warnings(where, messages)
        finished, code, edits = _measured_alike(finished_trials(where, file), planned, read_metric_code(where), code)
        _warn(*(notes := [*notes, *edits]))
        if len(finished) < planned:
            write_metric_code(where, code)
        session = _Session(where, measures, code, earlier, jobs, address, on_start, on_trial)
        written, is_first = time.monotonic(), True
        try:
            tuning = read_tuning(where)
            if candidates.trials and (tuning is None or not tuning.complete or not finished):
                write_tuning(where, tuning := choose(file, session.validate(candidates), tuning if finished else None))
            if tuning is not None:
                plans = Plans.of(file, base, sources, tuning)
            with contextlib.closing(session.complete(where, plans, finished, tuning)) as results:
                for result in results:
                    if (row := result["row"])["outcome"] != FAILED:
                        if not objective_checked:
                            rows.append(row)
                            objective_checked = require_objective(file, player_metrics, rows)
                        if is_first and len(finished) < planned:
                            _warn(unforeseen_warning(file, result, plans.obstacles[row["point"]]))
                        is_first = False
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
        finally:
            sources.accept_side_effects()
        late = warnings_of(*(result.get(REVIEW, {}) for result in finished))
        for key in sorted(late.keys() - ignored.keys()):
            messages.append(late[key])
            warn_ignored(late[key])
        write_warnings(where, messages)
        found = write_tables(where, file, finished)
    _warn(*budget_notes(budgets_of(file.budget), finished, found.varied))
    if found.failed:
        first = next(filter(None, found.table["error"].to_pylist()))
        _warn(f"{failure_note(found)} The column `error` gives the reasons. The first is: {first}")
    return replace(found, notes=(*found.notes, *notes))


@dataclass(frozen=True)
class _Session:
    """What the trials on validation rows and on test rows share during one call of `study`."""

    where: RunPath
    measures: Mapping[str, Any]
    code: dict[str, str]
    earlier: EarlierTrials
    jobs: int | None
    address: str | None
    on_start: Callable[[RunPath, int, int], None] | None
    on_trial: Callable[[dict[str, Any]], None] | None

    def validate(self, plans: Plans) -> list[Result]:
        """Plays the unfinished trials of the candidates of `tune`, and returns the results of all of them."""
        folder = self.where / TUNING_FOLDER
        finished = [one for one in finished_trials(folder, plans.file) if not edited_metrics([one], self.code)]
        list(self.complete(folder, plans, finished))
        ignored = warnings_of(*plans.reviews, *(result.get(REVIEW, {}) for result in finished))
        _warn(*(f"tuning: {note}" for note in (*ignored.values(), *write_tables(folder, plans.file, finished).notes)))
        return finished

    def complete(
        self, folder: RunPath, plans: Plans, finished: list[Result], tuning: Tuning | None = None
    ) -> Generator[Result]:
        """Reuses or plays the trials that `finished` lacks, and adds them to it and to `folder`. Yields new ones."""
        unrecorded = dict(plans.inputs)
        mark = order_mark(plans.file, plans.base["variants"]) if folder == self.where else {}

        def pending() -> list[Trial]:
            numbers = {result["row"]["trial"] for result in finished}
            return [trial for trial in plans.trials if trial.number not in numbers]

        def keep(result: Result) -> None:
            # The inputs of a failed trial are not recorded, so that the user can still correct them.
            if result["row"]["outcome"] != FAILED:
                record_inputs(self.where, unrecorded.pop(result["row"]["point"], ()))
            finished.append(result)
            write_trial(folder, result | mark)

        def play(trials: Sequence[Trial]) -> Generator[Result]:
            arguments = plans.file, plans.base, self.measures, trials, plans.with_actors, plans.devices
            return play_all(play_trial, *arguments, jobs=self.jobs, address=self.address)

        if reused := self.earlier.reusable(plans, pending()):
            _warn(f"{len(reused)} of the {len(plans.trials)} trials in {folder} are unchanged and are reused")
        for result in reused:
            keep(result)
        _warn(pooling_note(finished, plans.digests))
        if self.on_start is not None:
            self.on_start(folder, len(finished), len(pending()))
        display = optional_display(wanted=self.on_trial is None and in_notebook())
        with display as progress, contextlib.closing(_with_choices(play, pending(), tuning)) as results:
            for result in results:
                if STOP in result:
                    raise result[STOP]
                if result["row"]["outcome"] != FAILED:
                    digests = {METRIC_CODE: self.code, SOURCES: plans.digests[result["row"]["point"]]}
                    result |= {key: value for key, value in digests.items() if value}
                keep(result)
                progress(len(finished), len(plans.trials), f"{len(finished)} of {len(plans.trials)} trials")
                if self.on_trial is not None:
                    self.on_trial(result["row"])
                yield result


def _warn(*messages: str | None) -> None:
    for message in filter(None, messages):
        logging.getLogger(__name__).warning(message)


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
    source: str | RunPath | Mapping[str, Any], settings: Settings, measure: Any, objective: str | None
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
    results, code = finished_trials(run_path(out), file), read_metric_code(run_path(out))
    return [one["row"] for one in results if not edited_metrics([one], code)]
