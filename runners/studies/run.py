"""Running the trials of a study in parallel."""

import contextlib
import itertools
import os
import time
import warnings
from collections import deque
from collections.abc import Callable, Generator, Mapping, Sequence
from typing import Any

import joblib
import numpy as np
from numpy.typing import NDArray
from threadpoolctl import threadpool_limits

from ...games import Game
from ...topology import trusting
from ...topology.ignored import IgnoredSettingWarning, warn_ignored
from ...topology.old_names import forward_moved_names
from ..evaluation.outcome import Outcome
from ..experiments.ignored import Review, review_for_game, review_settings, warnings_of
from ..experiments.loading import experiment_of
from ..experiments.prepare import prepare
from ..plain_values import finite
from ..runs.records import evenly_spaced
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, run_path
from .curves import CURVE_POINTS, RECORDED_CURVES, curve_of
from .measures import Played, measured, require_figures
from .overwrites import applying_order, overwrite_warnings
from .results import (
    FAILED,
    REORDERED,
    Result,
    Study,
    as_begun,
    is_mislabelled,
    open_study,
    read_trials,
    write_tables,
    write_trial,
    write_warnings,
)
from .study import StudyError, StudyFile, load_study, parse_study
from .trials import Trial, plan_trials

_SECONDS = 5.0
"""Between two writings of the tables while trials are played."""

_REVIEW = "review"
"""Optional key of the result of a trial: the `Review` of settings whose effect is known only once it is played."""


def study(
    source: str | RunPath | Mapping[str, Any] | StudyFile,
    *,
    out: RunPath | str | None = None,
    settings: Sequence[str] = (),
    seed: int | None = None,
    jobs: int | None = None,
    on_start: Callable[[RunPath, int, int], None] | None = None,
    on_trial: Callable[[dict[str, Any]], None] | None = None,
) -> Study:
    """Plays the trials of a study that are not finished yet, side by side, and returns what was found.

    Trials that failed are played again when a study goes on. A setting that has no effect in any trial, or that another
    one replaces, gets one `IgnoredSettingWarning`, which is kept in `Study.notes`.

    Arguments:
        source: a built-in study's name, a YAML file, a mapping as YAML gives it, or the directory of a study to go on
            with.
        out: directory of the study; if it holds this very study already, only what is not finished is played. A new one
            in `runs` if left out, or that of `source`.
        settings: `key=value` each, see `load_study`.
        seed: of the study, instead of that in the file.
        jobs: trials at a time; as many as there are processors if left out.
        on_start: called with the directory, how many trials are finished, and how many are to be played.
        on_trial: called with the row of each trial as it ends.

    Raises:
        UnknownNameError: no such built-in study.
        StudyError: a file, a setting, a column of a figure or a directory that is wrong.
        NewerVersionError: a newer version of the program wrote the directory.
        ExperimentError: a key or value that the experiment refuses.
        BusyError: another process plays the study in this directory.
        KeyboardInterrupt: SIGINT came; what is finished stands in the directory.
    """
    if jobs is not None and jobs < 1:
        raise StudyError(f"jobs is {jobs}, expected at least 1")
    if isinstance(source, StudyFile):
        source = source.model_dump(mode="json", by_alias=True)
    file = parse_study(source, settings=settings) if isinstance(source, Mapping) else load_study(source, settings)
    if seed is not None:
        if seed < 0:
            raise StudyError(f"seed is {seed}, expected a whole number of at least 0")
        file = file.model_copy(update={"seed": seed})
    file = file.whole() if out is None else as_begun(file.whole(), out)
    base = file.base()
    reviews: list[Review] = []
    trials = plan_trials(file, base, lambda plan: reviews.append(review_settings(plan)))
    require_figures(file)
    order = applying_order(file, base["variants"])
    points = [{key: trial.values[key] for key in order} for trial in trials if trial.replicate == 0]
    ignored = warnings_of(*reviews)
    messages = [*overwrite_warnings(file, base, points), *ignored.values()]
    for message in messages:
        warn_ignored(message)
    if out is None and not isinstance(source, Mapping) and (run_path(source) / "study.yaml").is_file():
        out = source  # the study goes on
    with open_study(out, file) as where:
        write_warnings(where, messages)
        stored, _ = read_trials(where, file)
        finished = [one for one in stored if one["row"]["outcome"] != FAILED and not is_mislabelled(one, file)]
        numbers = {result["row"]["trial"] for result in finished}
        pending = [trial for trial in trials if trial.number not in numbers]
        if on_start is not None:
            on_start(where, len(finished), len(pending))
        written = time.monotonic()
        try:
            with contextlib.closing(_play_all(file, base, pending, jobs or joblib.cpu_count())) as results:
                for result in results:
                    if order != list(file.vary):
                        result[REORDERED] = True
                    finished.append(result)
                    write_trial(where, result)
                    if on_trial is not None:
                        on_trial(result["row"])
                    if time.monotonic() - written > _SECONDS:
                        write_tables(where, file, finished)
                        written = time.monotonic()
        except KeyboardInterrupt:
            write_tables(where, file, finished)
            raise KeyboardInterrupt(f"go on with: nashgossip study {where}") from None
        late = warnings_of(*(result.get(_REVIEW, {}) for result in finished))
        for key in sorted(late.keys() - ignored.keys()):
            messages.append(late[key])
            warn_ignored(late[key])
        write_warnings(where, messages)
        return write_tables(where, file, finished)


_LATE = 0.75
"""Share of a run after which mean parameters are kept for the measures."""

_MOST_LATE, _MOST_NUMBERS = 50, 5_000_000
"""Records of them that are kept, and numbers in these."""


def _play_all(file: StudyFile, base: Mapping[str, Any], trials: Sequence[Trial], jobs: int) -> Generator[Result]:
    """Plays trials, `jobs` at a time, and yields the result of each as it ends.

    One job plays in this process, more play as tasks of Ray. Ray's session is the one that is open, or one of this
    machine that ends with the study. A trial that raises, or whose process dies, has failed, and the others go on.

    Raises:
        ConnectionError: there is no cluster at RAY_ADDRESS.
    """
    if min(jobs, len(trials)) <= 1:
        for trial in trials:
            yield play_trial(base, trial, file.measure, curves=file.curves)
        return
    import ray  # not at import: one job needs none of it

    from ..engines.cluster.deployment import Deployment
    from ..engines.cluster.session import ray_session

    with ray_session(Deployment(workers=min(jobs, len(trials)))):
        task: Any = ray.remote(num_cpus=1, max_retries=0)(trusting(play_trial))
        experiment, measures, folder = ray.put(dict(base)), ray.put(dict(file.measure)), os.getcwd()
        waiting, running = iter(trials), dict[Any, Trial]()

        def start(count: int) -> None:
            for trial in itertools.islice(waiting, count):
                running[task.remote(experiment, trial, measures, curves=file.curves, folder=folder)] = trial

        start(jobs)
        try:
            while running:
                (done,), _ = ray.wait(list(running))
                trial = running.pop(done)
                start(1)
                try:
                    result = ray.get(done)
                except ray.exceptions.RayError as error:
                    died = isinstance(error, ray.exceptions.WorkerCrashedError)
                    why = "its process died" if died else f"{type(error).__name__}: {' '.join(str(error).split())}"
                    result = without_credentials({"row": {**trial.row(why), "seconds": 0.0}, "curve": None})
                yield result
        finally:
            for left in running:
                ray.cancel(left, force=True)


def play_trial(
    base: Mapping[str, Any],
    trial: Trial,
    measures: Mapping[str, Mapping[str, Any]],
    *,
    curves: bool = True,
    folder: str = ".",
) -> Result:
    """Plays a trial, and measures what is asked for; an exception becomes the row's `error`.

    Arguments:
        base: the experiment of the study.
        measures: name → options.
        curves: whether a curve is wanted.
        folder: where relative paths begin, if this machine has it: another process may have started elsewhere.
    """
    begun, row, curve = time.perf_counter(), trial.row(), None
    review: Review = {}
    try:
        here = contextlib.chdir(folder) if os.path.isdir(folder) else contextlib.nullcontext()
        quiet = warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning)  # the study warns, once
        with here, quiet, threadpool_limits(1):  # the same numbers, to the last bit, whatever plays beside it
            played = _play(base, trial)
            metrics = measured(played, measures)
        row |= metrics | dict(trial.values)
        review = review_for_game(played.plan, played.game) | {
            f"vary.{key}": f"vary.{key} hides the metric {key!r} in the table; use the full key, or rename the variant"
            for key, value in trial.values.items()
            if metrics.get(key, value) != value
        }
        curve = _curve(played.outcome) if curves else None
    except Exception as error:
        row |= {"outcome": FAILED, "error": f"{type(error).__name__}: {error}"}
    row["seconds"] = round(time.perf_counter() - begun, 4)
    result: Result = without_credentials(finite({"row": row, "curve": curve}))
    return result | ({_REVIEW: review} if review else {})


def _play(base: Mapping[str, Any], trial: Trial) -> Played:
    """Plays a trial, and keeps the mean parameters of its last quarter where all players have some of one shape."""
    plan = experiment_of(dict(base), settings=trial.settings)
    ready = prepare(plan)
    steps, late = ready.playthrough(), deque[NDArray[np.float64]](maxlen=_MOST_LATE)
    for step in steps:
        if step.record.time >= _LATE * plan.play.moves and isinstance(ready.game, Game):
            means = [view.mean for view in step.record.players if view.mean is not None]
            if len(means) == len(step.record.players) and len({mean.shape for mean in means}) == 1:
                late.append(np.stack(means))
                while len(late) > 1 and len(late) * late[0].size > _MOST_NUMBERS:
                    late.popleft()
    return Played(plan, ready.game, steps.outcome(), np.stack(late) if late else None)


def _curve(outcome: Outcome) -> dict[str, list[Any]]:
    """The curve of a trial, of evenly spaced records and all measurements."""
    records = [outcome.trace[int(k)].without_players() for k in evenly_spaced(len(outcome.trace), CURVE_POINTS)]
    rows = [{name: getattr(record, name) for name in RECORDED_CURVES} for record in records]
    return curve_of(rows, outcome.measurements)


forward_moved_names(__name__)
