"""The settings and the seed of each trial of a study."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, NamedTuple

import numpy as np

from ....agents.streams import keyed_stream
from ...experiments.capabilities import simulates_time
from ...experiments.engine_settings import automatic_clock, engine_uses
from ...experiments.experiment import Experiment, ExperimentError
from ...experiments.files.loading import experiment_of
from ...experiments.files.overrides import given_by, override_text
from ...storage.credentials import without_credentials
from ..columns.measures.section import require_measures
from ..columns.trial_results import FAILED, Result
from ..definition.overwrites import applying_order
from ..definition.study_file import MOST_TRIALS, StudyError, StudyFile
from ..ranking.budgets import Budget, budgets_of
from ..rows import Rows
from .refusals import refusals

_SAMPLE, _REPLICATE = 0x5A, 0x5E
"""The spawn keys of a study's two random streams.

`_SAMPLE` is for drawing the settings, and `_REPLICATE` is for deriving the seeds of the trials.
"""

_IN_SECONDS = "network.in_seconds"

Draw = Callable[[np.random.Generator], Any]


@dataclass(frozen=True)
class Trial:
    """One run of a study.

    Arguments:
        number: the index of the trial, from 0.
        point: the index of its setting, from 0.
        replicate: the index of its seed at this point, from 0.
        seed: the seed of the run. This seed is derived from the seed of the study.
        values: the value of each varied key.
        settings: the strings `key=value` that are applied to the experiment, including the seed.
        budgets: the budgets that its derived settings must respect.
        curves: whether its derived settings include measurements during the run.
    """

    number: int
    point: int
    replicate: int
    seed: int
    values: Mapping[str, Any]
    settings: tuple[str, ...]
    budgets: tuple[Budget, ...] = ()
    curves: bool = False

    def __str__(self) -> str:
        settings = "".join(f"{key}={value}, " for key, value in self.values.items())
        return f"trial {self.number} ({settings}seed {self.seed})"

    def with_settings(self, *settings: str) -> Trial:
        """Returns the trial with further settings, which are applied last."""
        return replace(self, settings=(*self.settings, *settings))

    def row(self, error: str | None = None) -> dict[str, Any]:
        """Returns the trial's table row without metrics. The outcome is `failed` until a result replaces it."""
        names = {"trial": self.number, "point": self.point, "replicate": self.replicate}
        return {**names, **self.values, "seed": self.seed, "outcome": FAILED, "error": error}

    def failure(self, error: str) -> Result:
        """Returns the result that is stored if the trial cannot be played, or does not return."""
        result: Result = without_credentials({"row": {**self.row(error), "seconds": 0.0}, "curve": None})
        return result


class Point(NamedTuple):
    """The `values` of the varied keys at one point of a study, and further `settings` that are applied after them."""

    values: Mapping[str, Any]
    settings: Mapping[str, Any]


def plan_trials(
    study: StudyFile,
    base: Mapping[str, Any],
    on_point: Callable[[Experiment], None] = lambda experiment: None,
    *,
    points: Sequence[Point] | None = None,
    tuned: Callable[[Mapping[str, Any]], Mapping[str, Any]] = lambda values: {},
    played: bool = True,
) -> list[Trial]:
    """Returns all trials of a study, ordered by point. A point is one combination of values of the varied keys.

    The seed of replicate r at a point with the `seed_stream` p is the first 32-bit integer from NumPy's
    `SeedSequence(study.seed, spawn_key=(…, p, r))`. A `paired` study uses the spawn key (…, r), so all points have the
    same seeds and can be compared seed by seed. If the study lists its seeds, they are used unchanged at all
    points.

    If a time has a unit at any point of the study, times without a unit are read as seconds at all points that play in
    simulated time. An example is the list of values `[0, 10 ms]`.

    Arguments:
        base: the experiment of the study, as `StudyFile.base` returns it.
        on_point: called with the experiment of each point.
        points: the points to play instead of those of the study.
        tuned: returns the further settings of a point of the study, given its varied values.
        played: whether the trials will be played. Those of a forecast may leave their rows with the players.

    Raises:
        StudyError: the values do not fit the mode, a distribution is unknown, a setting is varied under two names, or
            studies do not support the engine.
        ExperimentError: a key or value of the experiment is invalid. The nearest key is suggested.
        UnknownNameError: a measure, generator, scheme or family does not exist.
    """
    require_measures(study.measure)
    if study.planned > MOST_TRIALS:
        raise StudyError(
            f"study {study.name} has {study.points} points with {study.replicates} seeds each, expected at most "
            f"{MOST_TRIALS} trials; use fewer values, or mode: sample"
        )
    curves = study.curves and points is None  # The candidates of `tune` are not drawn.
    if points is None:
        _require_seed_streams(study)
        points = [Point(values, tuned(values)) for values in varied_values(study)]
    trials: list[Trial] = []
    budgets = tuple(budgets_of(study.budget))
    in_seconds: dict[int, bool] = {}
    for p, (point, experiment, settings) in enumerate(_on_common_clock(study, base, points)):
        for error in refusals(experiment, played=played):
            raise error
        if played:
            experiment, settings = _on_shared_machine(study, base, experiment, settings)
        on_point(experiment)
        if simulates_time(experiment):
            in_seconds[p] = experiment.network.in_seconds
        elif _has_timed_budget(study):
            remedy = "play.clock=simulated" if engine_uses(experiment, "play.clock") else "play.runner=virtual"
            raise StudyError(
                f"the budget has seconds, but the engine {experiment.play.runner} does not simulate them; set "
                f"{remedy}, and play.mode=synchronous for rounds"
            )
        for r, seed in enumerate(_seeds_at(study, p)):
            trials.append(Trial(len(trials), p, r, seed, point.values, (*settings, f"seed={seed}"), budgets, curves))
    return _with_common_time_unit(study, trials, in_seconds)


def varied_values(study: StudyFile) -> Rows:
    """Returns the values of the varied keys at each point. It raises `StudyError` if they do not fit the mode."""
    return _grid(study) if study.mode == "grid" else _sample(study)


def point_settings(study: StudyFile, base: Mapping[str, Any], point: Point) -> list[str]:
    """Returns the settings that a study gives at one point, as `key=value`, in the order in which they apply."""
    variants = base.get("variants") or {}
    varied = [(key, point.values[key]) for key in applying_order(study, variants)]
    pairs = [*study.settings.items(), *varied, *point.settings.items()]
    return [trial_setting(key, value, variants) for key, value in pairs]


def trial_setting(key: str, value: Any, variants: Mapping[str, Any]) -> str:
    """Formats a key and its value as a string `key=value` that overrides a setting of an experiment.

    The value is written as YAML. If the key names one of the `variants`, the value is written as plain text instead.
    """
    if key in variants:
        return f"{key}={value}"
    if key == "seed":
        raise ExperimentError("the seeds of trials come from that of the study; set `seed` and `seeds` of the study")
    return override_text(key, value)


def _require_seed_streams(study: StudyFile) -> None:
    streams = study.seed_streams
    if streams is not None and not len(set(streams)) == len(streams) == study.points:
        raise StudyError(f"seed_streams is {streams!r:.60}, expected {study.points} different numbers; leave it out")


def _seeds_at(study: StudyFile, point: int) -> list[int]:
    if not isinstance(study.seeds, int):
        return study.seeds
    stream = (_REPLICATE,) if study.paired else (_REPLICATE, study.seed_stream(point))
    sequences = (np.random.SeedSequence(study.seed, spawn_key=(*stream, r)) for r in range(study.seeds))
    return [int(sequence.generate_state(1)[0]) for sequence in sequences]


def _has_timed_budget(study: StudyFile) -> bool:
    return any(budget.seconds < math.inf for budget in budgets_of(study.budget))


def _with_common_time_unit(study: StudyFile, trials: list[Trial], in_seconds: Mapping[int, bool]) -> list[Trial]:
    """Makes all trials count time in seconds if one of them does, unless the study varies the unit itself.

    Arguments:
        in_seconds: whether the times of a point have a unit, for the points whose engine can simulate seconds.
    """
    without_unit = {point for point, has_unit in in_seconds.items() if not has_unit}
    if any(in_seconds.values()) and _IN_SECONDS not in study.vary:
        return [
            trial.with_settings(f"{_IN_SECONDS}=true") if trial.point in without_unit else trial for trial in trials
        ]
    if without_unit and _has_timed_budget(study):
        raise StudyError(f"the budget has seconds, but the network's times have no unit; set {_IN_SECONDS}=true")
    return trials


def _on_common_clock(
    study: StudyFile, base: Mapping[str, Any], points: Sequence[Point]
) -> Iterator[tuple[Point, Experiment, list[str]]]:
    """Yields each point with its `_experiment_at`. If `play.clock: auto` is simulated at one point, it is at all.

    Otherwise a study of the latencies 0 and 1 would compare real time with simulated time.
    """

    @cache
    def any_is_simulated() -> bool:
        return any(automatic_clock(_experiment_at(study, base, point)[0]) == "simulated" for point in points)

    for point in points:
        experiment, settings = _experiment_at(study, base, point)
        if automatic_clock(experiment) == "real" and any_is_simulated():
            settings.append("play.clock=simulated")
            experiment = _checked_experiment(study, base, settings)
        yield point, experiment, settings


def _experiment_at(study: StudyFile, base: Mapping[str, Any], point: Point) -> tuple[Experiment, list[str]]:
    """Returns the checked experiment of a point, and the settings of its trials apart from the seed."""
    settings = point_settings(study, base, point)
    return _checked_experiment(study, base, settings), settings


def _on_shared_machine(
    study: StudyFile, base: Mapping[str, Any], experiment: Experiment, settings: list[str]
) -> tuple[Experiment, list[str]]:
    """Adds the settings that keep a trial from taking all cores, as a single run may."""
    if engine_uses(experiment, "cluster") and experiment.cluster.address == "local":
        settings = [*settings, _instead_of_own_ray(experiment, given_by(settings, base))]
        experiment = _checked_experiment(study, base, settings)
    has_local_workers = engine_uses(experiment, "play.workers") and not engine_uses(experiment, "cluster")
    if has_local_workers and experiment.play.workers is None:
        settings = [*settings, "play.workers=1"]
    return experiment, settings


def _instead_of_own_ray(experiment: Experiment, given: Mapping[str, Any]) -> str:
    """Returns the setting for an experiment that starts Ray on this machine, as `nashgossip run PATH` may write it.

    A trial is played in one process if that gives the same results, unless the study itself asks for Ray. Otherwise
    its actors join the cluster of the study. `given` holds the keys that the study sets.
    """
    play = given.get("play", {})
    if "cluster" not in given and play.keys().isdisjoint({"runner", "workers"}):
        if simulates_time(experiment):
            return "play.runner=virtual"
        if experiment.play.mode == "synchronous" and "mode" not in play and experiment.changes.kind == "none":
            return "play.runner=rounds"
    return "cluster.address=null"


def _checked_experiment(study: StudyFile, base: Mapping[str, Any], settings: Sequence[str]) -> Experiment:
    """Returns the study's experiment with `settings` applied, after checking its keys and values."""
    return experiment_of(dict(base), f"study {study.name}", settings)


def _grid(study: StudyFile) -> Rows:
    if study.trials is not None:
        raise StudyError(
            f"trials is {study.trials}, but a grid has one point for each combination of its values; set mode: sample"
        )
    for key, values in study.vary.items():
        if not isinstance(values, list) or not values:
            raise StudyError(
                f"vary.{key} is {values!r:.60}, expected a list of values in a grid; distributions such as "
                "{uniform: [0.1, 0.9]} need mode: sample"
            )
    return study.grid()


def _sample(study: StudyFile) -> Rows:
    """Draws the random settings (points) of a study in the mode `sample`.

    The points are drawn one after another, so that raising `trials` adds points without changing the earlier ones.
    """
    if study.trials is None:
        raise StudyError("mode is sample, but `trials`, the number of points to draw, is missing")
    if not study.vary:
        raise StudyError("mode is sample, but `vary` is empty; name the keys to draw")

    laws = {key: _law(key, law) for key, law in study.vary.items()}
    rng = keyed_stream(study.seed, _SAMPLE)
    return [{key: draw(rng) for key, draw in laws.items()} for _ in range(study.trials)]


def _law(key: str, law: Any) -> Draw:
    """Returns a function that samples a value of a varied key.

    `law` is a list of equally likely values, or a distribution such as `{uniform: [0.1, 0.9]}`.
    """
    if isinstance(law, list) and law:
        law = {"choice": law}
    if len(law) != 1 or next(iter(law)) not in _LAWS:
        raise StudyError(
            f"vary.{key} is {law!r:.60}, expected a list of values or one distribution of {', '.join(sorted(_LAWS))}, "
            f"such as {{uniform: [0.1, 0.9]}}"
        )
    ((name, arguments),) = law.items()
    try:
        draw = _LAWS[name](*arguments) if isinstance(arguments, list) else _LAWS[name](**arguments)
        draw(np.random.default_rng(0))
    except (TypeError, ValueError, ArithmeticError) as error:
        raise StudyError(f"vary.{key}: {name} refuses {arguments!r:.60}: {error}") from None
    return draw


def _between(draw: Callable[..., Any]) -> Callable[..., Draw]:
    """Wraps the sampling function `draw` as a distribution with a lower limit, an upper limit and an optional step.

    The result is a function that takes these parameters, checks the limits, and returns a sampler.
    """

    def law(low: float, high: float, *step: float) -> Draw:
        if not low < high:
            raise ValueError(f"the lower limit {low} is not below the upper limit {high}")
        return lambda rng: draw(rng, low, high, *step)

    return law


def _log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return float(math.exp(rng.uniform(math.log(low), math.log(high))))


def _normal(mean: float = 0.0, sd: float = 1.0) -> Draw:
    return lambda rng: float(rng.normal(mean, sd))


_LAWS: dict[str, Callable[..., Draw]] = {
    "choice": lambda *values: lambda rng: values[rng.integers(len(values))],
    "lograndint": _between(lambda rng, low, high: int(_log_uniform(rng, low, high))),
    "loguniform": _between(_log_uniform),
    "normal": _normal,
    "quniform": _between(lambda rng, low, high, step: round(rng.uniform(low, high) / step) * step),
    "randint": _between(lambda rng, low, high: int(rng.integers(low, high))),
    "uniform": _between(lambda rng, low, high: float(rng.uniform(low, high))),
}
"""The distributions by their names in study files. Integer distributions exclude the upper limit."""
