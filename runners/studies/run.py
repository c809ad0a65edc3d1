"""Runs a study: plans its trials, reconciles them with its directory, tunes, and plays."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...topology._support.ignored import warn_ignored
from ...topology._support.plugins import Reference
from ..experiments.derived.notice import showing_notes, tell_caller
from ..experiments.files.overwriting import check_directory
from ..experiments.files.python_values import Settings
from ..runs.outdated import refusal
from ..storage.paths import RunPath, run_path
from ..storage.stored import Stored
from .checks.problems import reporting_all_problems
from .checks.study_checks import check_before_play, setting_warnings
from .columns.column_checks import require_study_columns
from .columns.metrics import StudyMetric
from .columns.notes import derived_notes
from .definition.request import StudyRequest, read_request
from .definition.study_file import StudyError, StudyFile
from .directory import holds_outdated_study, lock_study, read_study, write_warnings
from .log import warn
from .planning.study_plan import plan_study
from .playing.scheduling import joins_cluster
from .playing.session import Session, ignored_in_trials
from .ranking.fairness import fairness_notes
from .results import Study, failure_note, successful_trials
from .reuse.reconciling import reconcile

type _Metric = StudyMetric | Reference


def study(
    source: Stored | Mapping[str, Any] | StudyFile,
    *,
    out: RunPath | str | None = None,
    settings: Settings = (),
    measure: _Metric | Sequence[_Metric] = (),
    objective: str | None = None,
    target_pooled: float | None = None,
    seed: int | None = None,
    jobs: int | None = None,
    address: str | None = None,
    on_start: Callable[[RunPath, int, int], None] | None = None,
    on_trial: Callable[[dict[str, Any]], None] | None = None,
    progress: bool = True,
) -> Study:
    """Plays the unfinished trials of a study in parallel, and returns the results.

    Failed trials are played again when a study is resumed. A setting that no trial would use is refused. One that
    another setting overwrites causes an `IgnoredSettingWarning`, which is also kept in `Study.notes`.

    The settings that the trials derive respect the study's budgets. They are shown once per process, and are listed
    in the column `derived_settings`.

    An invalid study raises one error that lists its problems, before anything is played. Up to twelve settings are
    prepared for this. A trial that fails later raises no exception. It is logged and counted in `Study.failed`, and its
    setting is not ranked.

    A changed study can be played into the same directory. It reuses each trial whose experiment, seed, input files,
    measures and user code are unchanged, and the previous results move to the folder `earlier`.

    A finished study that is given by its directory keeps its values after such a change, with a note.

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
        target_pooled: the mean distance to the pooled data for which the answer gives the time and the bytes. By
            default it lies three quarters of the way to the nearest final distance. Changing it repeats no trial.
        seed: the seed of the study. It overrides the seed of the study file.
        jobs: the maximum number of parallel trials. The default is the number of CPUs of the machine or the cluster.
            Trials with networks share the GPUs, by default at most eight on each.
        address: the Ray cluster to play on, as `host:port` or `auto`. The default is the open Ray session or
            `RAY_ADDRESS`, and otherwise this machine.
        on_start: a callback that receives the directory, the number of finished trials and the number of pending
            trials. With `tune`, it is first called for the trials on validation rows, unless all choices are made.
        on_trial: called with the row of each trial when it ends. A trial on validation rows has the column `candidate`.
            Without this callback, a notebook shows the progress.
        progress: with False, only warnings are printed, and the logger `nashgossip` gets the notes at the level INFO.

    Raises:
        UnknownNameError: there is no such built-in study or metric.
        StudyError: a file, a setting, a column or the directory is invalid, a study metric failed, or the stored trials
            were played under other rules.
        NewerVersionError: a newer version wrote the directory.
        ExperimentError: a key or value of the experiment is invalid.
        StartError: the cluster cannot be reached, or does not grow in time.
        TooLargeError: the cluster can never provide the resources of a trial with actors.
        BusyError: another process is playing the study in this directory.
        KeyboardInterrupt: the study was interrupted. The finished trials are kept.
    """
    if jobs is not None and jobs < 1:
        raise StudyError(f"jobs is {jobs}, expected at least 1")
    request = read_request(
        source, out=out, settings=settings, measure=measure, objective=objective, seed=seed, target_pooled=target_pooled
    )
    with showing_notes(progress):
        return play_request(
            request, jobs=jobs, address=address, on_start=on_start, on_trial=on_trial, progress=progress
        )


def play_request(
    request: StudyRequest,
    *,
    jobs: int | None,
    address: str | None = None,
    on_start: Callable[[RunPath, int, int], None] | None,
    on_trial: Callable[[dict[str, Any]], None] | None,
    progress: bool = True,
) -> Study:
    """Plays a study that has been read; see `study`."""
    if request.out is not None and holds_outdated_study(where := run_path(request.out)):
        return _finished_study(where, request.file)
    with reporting_all_problems(request.source, request.file):
        plan = plan_study(request)
        require_study_columns(plan.main.file, plan.player_metrics, plan.stored_rows)
        of_defaults = []
        if not plan.is_finished:
            of_defaults = check_before_play(plan, is_local=not joins_cluster(address, jobs, plan.main.trials))
        of_settings = setting_warnings(plan.main)
    warn(*of_defaults)
    for message in of_settings:
        warn_ignored(message)

    with lock_study(request.out, plan.main.file.name) as where:
        check_directory(where, plan.inputs)
        outdated = reconcile(where, plan)
        write_warnings(where, of_settings)
        session = Session(where, plan, jobs, address, on_start, on_trial, progress)
        try:
            session.play()
        except KeyboardInterrupt:
            session.write_tables()
            raise KeyboardInterrupt(f"resume with: nashgossip study {where}") from None
        except StudyError as error:
            session.write_tables()
            error.args = (f"{error} (finished trials are kept; correct this and resume the study in {where})",)
            raise
        finally:
            plan.sources.accept_side_effects()
        for message in ignored_in_trials(session.finished):
            of_settings.append(message)
            warn_ignored(message)
        write_warnings(where, of_settings)
        found = session.write_tables()

    tell_caller(derived_notes(successful_trials(found)))
    warn(*(note for note in fairness_notes(plan.main.file, session.finished) if note not in of_defaults))
    if found.failed:
        first = next(filter(None, found.table["error"].to_pylist()))
        warn(f"{failure_note(found)} The column `error` gives the reasons. The first is: {first}")
    return replace(found, notes=(*found.notes, *outdated))


def _finished_study(where: RunPath, asked: StudyFile) -> Study:
    """Returns an outdated study if it has all trials that are asked for, and otherwise refuses to continue it."""
    found = read_study(where)
    is_complete = len(found.table) == found.file.planned and not found.failed
    if not is_complete or asked != found.file:
        raise StudyError(refusal(where))
    return found
