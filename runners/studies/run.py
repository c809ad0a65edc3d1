"""Makes a study: plays its trials side by side, or takes runs that were played before as its trials."""

import contextlib
import itertools
import math
import os
import time
import warnings
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeAlias

import joblib
import numpy as np
import yaml
from numpy.typing import NDArray
from threadpoolctl import threadpool_limits

from ...agents.measures import MEASURES
from ...games import Game
from ...games.families.registry import FAMILIES
from ...games.fleet.game import ARRAY_GRAPHS
from ...topology import SCHEMES, generator_names, named, trusting
from ...topology.ignored import IgnoredSettingWarning, warn_ignored
from ..evaluation.outcome import Outcome
from ..experiments.experiment import USED_BY, Experiment, ExperimentError, dump_experiment, experiment_of
from ..experiments.ignored import Review, review_for_game, review_settings, warnings_of
from ..experiments.needs import require_play
from ..experiments.prepare import prepare
from ..runs.records import evenly_spaced
from ..runs.run import Run
from ..storage.paths import RunPath, finite, run_path, without_credentials
from .measures import (
    CURVE_POINTS,
    RECORDED_CURVES,
    Played,
    curve_of,
    measured,
    require_figures,
    require_measures,
    summary_columns,
)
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
from .study import FigureSection, StudyError, StudyFile, load_study, parse_study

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


# --- which settings and seed each trial has ---------------------------------------------------------------------------

_SAMPLE, _REPLICATE = 0x5A, 0x5E
"""Keys of the random streams for sampled points and for the seeds of trials."""

_ENGINES = ("fleet", "rounds", "virtual")
_MOST_TRIALS = 100_000

Draw: TypeAlias = Callable[[np.random.Generator], Any]


@dataclass(frozen=True)
class Trial:
    """One run of a study.

    Arguments:
        number: of the trial, from 0.
        point: of its settings, from 0.
        replicate: which of the seeds of this point, from 0.
        seed: of the run, spawned from that of the study.
        values: the varied keys → their values at this point.
        settings: what is applied to the experiment, `key=value` each, the seed included.
    """

    number: int
    point: int
    replicate: int
    seed: int
    values: Mapping[str, Any]
    settings: tuple[str, ...]

    def row(self, error: str | None = None) -> dict[str, Any]:
        """Its row in the table of the study before anything is measured of it: it counts as failed."""
        names = {"trial": self.number, "point": self.point, "replicate": self.replicate}
        return {**names, **self.values, "seed": self.seed, "outcome": FAILED, "error": error}


def plan_trials(
    study: StudyFile, base: Mapping[str, Any], on_point: Callable[[Experiment], None] = lambda plan: None
) -> list[Trial]:
    """All trials of a study, point by point, each with a seed of its own.

    The seed of replicate r at point p is the first word of SeedSequence(study.seed, spawn_key=(…, p, r)); of a `paired`
    study it is that of (…, r), the same at all points, so that points can be compared seed by seed. Seeds that are
    listed are taken as they are, at all points.

    Arguments:
        base: its experiment, as `StudyFile.base` gives it.
        on_point: called with the experiment of each point.

    Raises:
        StudyError: values that do not fit the mode, unknown laws, a setting that is varied under two names, or an
            engine that studies do not play on.
        ExperimentError: a key or value that the experiment refuses; the nearest key is suggested.
        UnknownNameError: a measure, generator, scheme or family that does not exist.
    """
    require_measures(study.measure)
    if study.planned > _MOST_TRIALS:
        raise StudyError(
            f"study {study.name} has {study.points} points with {study.replicates} seeds each, expected at most "
            f"{_MOST_TRIALS} trials; take fewer values, or mode sample"
        )
    points = _grid(study) if study.mode == "grid" else _sample(study)
    variants = base.get("variants") or {}
    fixed = [_setting(key, value, variants) for key, value in study.settings.items()]
    order = applying_order(study, variants)
    trials: list[Trial] = []
    for p, values in enumerate(points):
        settings = [*fixed, *(_setting(key, values[key], variants) for key in order)]
        plan = _checked_experiment(study, base, settings)
        on_point(plan)
        if plan.play.runner in USED_BY["play.workers"] and plan.play.workers is None:
            settings.append("play.workers=1")  # trials share the machine among each other
        for r in range(study.replicates):
            if isinstance(study.seeds, int):
                stream = (_REPLICATE, r) if study.paired else (_REPLICATE, p, r)
                seed = int(np.random.SeedSequence(study.seed, spawn_key=stream).generate_state(1)[0])
            else:
                seed = study.seeds[r]
            trials.append(Trial(len(trials), p, r, seed, values, (*settings, f"seed={seed}")))
    return trials


def _checked_experiment(study: StudyFile, base: Mapping[str, Any], settings: Sequence[str]) -> Experiment:
    """The experiment at one point, if it can be played as a trial."""
    plan = experiment_of(dict(base), f"study {study.name}", settings)
    if plan.play.runner not in _ENGINES:
        raise StudyError(
            f"play.runner is {plan.play.runner!r}, expected one of {', '.join(_ENGINES)}: each trial of a study is "
            "played inside one process; add `play.runner: rounds` to `set`"
        )
    if plan.data.where != "driver":
        raise StudyError("data.where is 'players', but a trial is played inside one process; leave it out")
    watching = [name for name, section in plan.observe if section.enabled]
    if watching:
        raise StudyError(f"observe.{watching[0]} watches single runs, not the trials of a study; leave it out")
    require_play(plan)
    # A misspelt name would fail every trial. Errors that show only when the game is built are left to the trials.
    if plan.topology.generator is not None:
        named("generator", plan.topology.generator, dict.fromkeys([*generator_names(), *ARRAY_GRAPHS]))
    if plan.alpha.scheme is not None:
        named("alpha scheme", plan.alpha.scheme, SCHEMES)
    if plan.model.family is not None:
        named("family", plan.model.family, dict.fromkeys(FAMILIES))
    return plan


def _setting(key: str, value: Any, variants: Mapping[str, Any]) -> str:
    """`key=value` as `experiment_of` takes it: the name of a variant as it is, any other value as YAML."""
    if key in variants:
        return f"{key}={value}"
    if key == "seed":
        raise ExperimentError("the seeds of trials come from that of the study; set `seed` and `seeds` of the study")
    text = yaml.safe_dump(value, default_flow_style=True, width=10**9, allow_unicode=True)
    return f"{key}=" + text.removesuffix("...\n").strip()


def _grid(study: StudyFile) -> list[dict[str, Any]]:
    if study.trials is not None:
        raise StudyError(f"trials is {study.trials}, but a grid has as many points as its lists say; take mode: sample")
    for key, values in study.vary.items():
        if not isinstance(values, list) or not values:
            raise StudyError(
                f"vary.{key} is {values!r:.60}, expected a list of values in a grid; laws such as "
                "{uniform: [0.1, 0.9]} need mode: sample"
            )
    return [dict(zip(study.vary, chosen, strict=True)) for chosen in itertools.product(*study.vary.values())]


def _sample(study: StudyFile) -> list[dict[str, Any]]:
    """Points drawn one after the other, so that more `trials` add points and change none."""
    if study.trials is None:
        raise StudyError("mode is sample, but `trials`, the number of points to draw, is missing")
    if not study.vary:
        raise StudyError("mode is sample, but `vary` is empty; say what is drawn")

    laws = {key: _law(key, law) for key, law in study.vary.items()}
    rng = np.random.default_rng(np.random.SeedSequence(study.seed, spawn_key=(_SAMPLE,)))
    return [{key: draw(rng) for key, draw in laws.items()} for _ in range(study.trials)]


def _law(key: str, law: Any) -> Draw:
    """How a value is drawn: from a list with equal chances, or by a law such as `{uniform: [0.1, 0.9]}`."""
    if isinstance(law, list) and law:
        law = {"choice": law}
    if len(law) != 1 or next(iter(law)) not in _LAWS:
        raise StudyError(
            f"vary.{key} is {law!r:.60}, expected a list of values or one law of {', '.join(sorted(_LAWS))}, such as "
            "{uniform: [0.1, 0.9]}"
        )
    ((name, arguments),) = law.items()
    try:
        draw = _LAWS[name](*arguments) if isinstance(arguments, list) else _LAWS[name](**arguments)
        draw(np.random.default_rng(0))
    except (TypeError, ValueError, ArithmeticError) as error:
        raise StudyError(f"vary.{key}: {name} refuses {arguments!r:.60}: {error}") from None
    return draw


def _between(draw: Callable[..., Any]) -> Callable[..., Draw]:
    """A law with a lower and an upper limit, and perhaps a step."""

    def law(low: float, high: float, *step: float) -> Draw:
        if not low < high:
            raise ValueError(f"the lower limit {low} is not below the upper limit {high}")
        return lambda rng: draw(rng, low, high, *step)

    return law


def _log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return float(math.exp(rng.uniform(math.log(low), math.log(high))))


_LAWS: dict[str, Callable[..., Draw]] = {
    "choice": lambda *values: lambda rng: values[rng.integers(len(values))],
    "lograndint": _between(lambda rng, low, high: int(_log_uniform(rng, low, high))),
    "loguniform": _between(_log_uniform),
    "normal": lambda mean=0.0, sd=1.0: lambda rng: float(rng.normal(mean, sd)),
    "quniform": _between(lambda rng, low, high, step: round(rng.uniform(low, high) / step) * step),
    "randint": _between(lambda rng, low, high: int(rng.integers(low, high))),
    "uniform": _between(lambda rng, low, high: float(rng.uniform(low, high))),
}
"""How a value is drawn, by the names that study files use; upper limits of whole numbers are left out."""


# --- playing trials ---------------------------------------------------------------------------------------------------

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


# --- runs that were played before -------------------------------------------------------------------------------------

_APART = ("name", "description", "seed", "variants", "observe", "cluster", "audit")
"""Sections of experiments by which runs are not told apart."""

_CURVES = ("error_rms", "nash_gap", "total_variation", "bits_per_byte", "accuracy", *(m.name for m in MEASURES))
"""Columns of curves that are drawn over time."""

_LOGARITHMIC = ("error_rms", "nash_gap")


def compare(runs: Sequence[RunPath | str | Run], *, out: RunPath | str | None = None) -> Study:
    """Makes a study of runs that have ended.

    Runs of the same settings are the seeds of one point.

    Arguments:
        runs: directories or URLs of runs, or what was read from them; at least two.
        out: directory of the study; a new one in `runs` if left out.

    Raises:
        StudyError: fewer than two runs, one that has not ended, or a directory that holds something else.
        RunDirectoryError: one is no run directory.
    """
    read = [run if isinstance(run, Run) else Run.existing(run) for run in runs]
    if len(read) < 2:
        raise StudyError(f"{len(read)} runs were given, expected two or more to compare")
    for run in read:
        if run.summary is None:
            raise StudyError(f"{run.path} has not ended; go on with: nashgossip resume {run.path}")
    plans = [yaml.safe_load(without_credentials(dump_experiment(run.experiment))) for run in read]
    values, variants = _differences(plans, [Path(str(run.path)).name for run in read])
    points = [value for k, value in enumerate(values) if value not in values[:k]]
    results = [
        _result_of(run, Trial(k, points.index(value), values[:k].count(value), run.experiment.seed, value, ()))
        for k, (run, value) in enumerate(zip(read, values, strict=True))
    ]
    file = StudyFile(
        name="compare",
        description=f"{len(read)} runs side by side.",
        experiment=plans[0],
        variants=variants,
        vary={key: [point[key] for point in points] for key in points[0]},
        seeds=max(map(values.count, points)),
        figures=_curve_figures([result["curve"] for result in results], by=next(iter(points[0]), None)),
    )
    with open_study(out, file) as where:
        for result in results:
            write_trial(where, result)
        return write_tables(where, file, results)


def _differences(
    plans: Sequence[Mapping[str, Any]], folders: Sequence[str]
) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """How the experiments of runs differ: for each run the varied key with its value, and the variants of the study.

    If one key differs and has plain values, it is the varied key. Otherwise each setting is a variant of `run`, named
    after the folder of its first run. If nothing differs, nothing is varied.
    """
    settings = [dict(_leaves({key: value for key, value in plan.items() if key not in _APART})) for plan in plans]
    shared = {key for key, value in settings[0].items() if all(key in one and one[key] == value for one in settings)}
    keys = list(dict.fromkeys(key for one in settings for key in one if key not in shared))
    own = [{key: one[key] for key in keys if key in one} for one in settings]
    if not keys or (len(keys) == 1 and all(isinstance(one.get(keys[0]), str | int | float) for one in own)):
        return own, {}
    points = [one for k, one in enumerate(own) if one not in own[:k]]
    names = [folders[own.index(point)] for point in points]
    if len(set(names)) < len(names):
        names = [f"{name} ({number})" for number, name in enumerate(names, 1)]
    return [{"run": names[points.index(one)]} for one in own], {"run": dict(zip(names, points, strict=True))}


def _leaves(tree: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Dotted keys and their values. Unlike `paths.flat` it keeps empty mappings: a variant may have to set one."""
    for name, value in tree.items():
        if isinstance(value, Mapping) and value:
            yield from _leaves(value, f"{prefix}{name}.")
        else:
            yield f"{prefix}{name}", value


def _result_of(run: Run, trial: Trial) -> Result:
    """What `play_trial` would return of a run that has ended."""
    summary, records = run.summary or {}, run.run.take(evenly_spaced(len(run.run), CURVE_POINTS)).to_pylist()
    row = trial.row() | summary_columns(summary) | {"seconds": summary.get("seconds")}
    result: Result = finite({"row": row, "curve": curve_of(records, run.measurements)})
    return result


def _curve_figures(curves: Sequence[Mapping[str, list[Any]]], by: str | None) -> dict[str, FigureSection]:
    """A figure for each of `_CURVES` of which all runs have at least two values."""
    names = [name for name in _CURVES if all(sum(v is not None for v in curve[name]) > 1 for curve in curves)]
    return {
        name: FigureSection(kind="curves", y=[name], by=by, y_scale="log" if name in _LOGARITHMIC else "linear")
        for name in names
    }
