"""The settings and the seed of each trial of a study."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple, final

import numpy as np

from ....games.families.registry import FAMILIES
from ....games.fleet.graphs import ARRAY_GRAPHS
from ....topology import SCHEMES, generator_names, named
from ...experiments.capabilities import simulates_time
from ...experiments.conditions import require_play
from ...experiments.engine_settings import automatic_clock, engine_uses, why_not_built_in
from ...experiments.experiment import Experiment, ExperimentError
from ...experiments.files.loading import experiment_of
from ...experiments.files.overrides import given_by, override_text
from ...experiments.sections.topology.keys import TUNED
from ...storage.credentials import without_credentials
from ..columns.measures.section import require_measures
from ..columns.trial_results import FAILED, Result
from ..definition.overwrites import applying_order
from ..definition.study_file import MOST_TRIALS, StudyError, StudyFile
from ..ranking.budgets import Budget, budgets_of
from .points import varied_values

_REPLICATE = 0x5E
"""The spawn key of the random stream from which the seeds of the trials derive."""

_IN_SECONDS = "network.in_seconds"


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
        lacks_gpus: whether it is played without the GPUs that its experiment names.
    """

    number: int
    point: int
    replicate: int
    seed: int
    values: Mapping[str, Any]
    settings: tuple[str, ...]
    budgets: tuple[Budget, ...] = ()
    curves: bool = False
    lacks_gpus: bool = False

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
    plans = [PointPlan(study, base, point) for point in points]
    _share_clock(plans)
    for plan in plans:
        require_trial(plan.experiment, played=played)
        if played:
            _share_machine(plan, base)
    _share_time_unit(study, plans)

    trials: list[Trial] = []
    budgets = tuple(budgets_of(study.budget))
    for p, plan in enumerate(plans):
        on_point(plan.experiment)
        for r, seed in enumerate(_seeds_at(study, p)):
            settings = (*plan.settings, f"seed={seed}")
            trials.append(Trial(len(trials), p, r, seed, points[p].values, settings, budgets, curves))
    return trials


@final
class PointPlan:
    """The `settings` that a study gives at one point, as `key=value` in their order, and the resulting `experiment`."""

    def __init__(self, study: StudyFile, base: Mapping[str, Any], point: Point) -> None:
        variants = base.get("variants") or {}
        varied = [(key, point.values[key]) for key in applying_order(study, variants)]
        pairs = [*study.settings.items(), *varied, *point.settings.items()]
        self.settings = [_setting(key, value, variants) for key, value in pairs]
        self._load = partial(experiment_of, dict(base), f"study {study.name}")
        self.experiment = self._load(self.settings)

    def add(self, setting: str) -> None:
        """Applies a further setting."""
        self.settings.append(setting)
        self.experiment = self._load(self.settings)


def require_trial(experiment: Experiment, *, played: bool = True) -> None:
    """Raises `ValueError` if an experiment cannot be a trial. Errors in building its game are left to the trials."""
    if problem := why_not_built_in(experiment):
        raise StudyError(f"{problem}: studies play on the built-in engines; add `play.runner: rounds` to `set`")
    if played and experiment.data.where != "driver":
        raise StudyError("data.where is 'players', but each trial reads all its data in one process; leave it out")
    if engine_uses(experiment, "cluster") and experiment.cluster.address not in (None, "local"):
        raise StudyError(
            f"cluster.address is {experiment.cluster.address!r}, but all trials of a study share one cluster; set it "
            "to null, and name the cluster with --address"
        )
    for name, section in experiment.observe:
        if section.enabled:
            raise StudyError(f"observe.{name} tracks single runs, not the trials of a study; leave it out")
    require_play(experiment)
    for kind, given, known in (  # A study on a cluster prepares no point, so a misspelt name would fail every trial.
        ("generator", experiment.topology.generator, [*generator_names(), *ARRAY_GRAPHS]),
        ("alpha scheme", experiment.alpha.scheme, [*SCHEMES, TUNED]),
        ("family", experiment.model.family, list(FAMILIES)),
    ):
        if given is not None:
            named(kind, given, dict.fromkeys(known))


def _setting(key: str, value: Any, variants: Mapping[str, Any]) -> str:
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


def _share_clock(plans: Sequence[PointPlan]) -> None:
    """If `play.clock: auto` is simulated at one point, makes it so at all.

    Otherwise a study of the latencies 0 and 1 would compare real time with simulated time.
    """
    if any(automatic_clock(plan.experiment) == "simulated" for plan in plans):
        for plan in plans:
            if automatic_clock(plan.experiment) == "real":
                plan.add("play.clock=simulated")


def _share_time_unit(study: StudyFile, plans: Sequence[PointPlan]) -> None:
    """Makes all points count time in seconds if one of them does, unless the study varies the unit itself."""
    needs_seconds = any(budget.seconds < math.inf for budget in budgets_of(study.budget))
    simulated = []
    for plan in plans:
        if simulates_time(plan.experiment):
            simulated.append(plan)
        elif needs_seconds:
            remedy = "play.clock=simulated" if engine_uses(plan.experiment, "play.clock") else "play.runner=virtual"
            raise StudyError(
                f"the budget has seconds, but the engine {plan.experiment.play.runner} does not simulate them; set "
                f"{remedy}, and play.mode=synchronous for rounds"
            )
    without_unit = [plan for plan in simulated if not plan.experiment.network.in_seconds]
    if without_unit != simulated and _IN_SECONDS not in study.vary:
        for plan in without_unit:
            plan.add(f"{_IN_SECONDS}=true")
    elif without_unit and needs_seconds:
        raise StudyError(f"the budget has seconds, but the network's times have no unit; set {_IN_SECONDS}=true")


def _share_machine(plan: PointPlan, base: Mapping[str, Any]) -> None:
    """Adds the settings that keep a trial from taking all cores, as a single run may."""
    if engine_uses(plan.experiment, "cluster") and plan.experiment.cluster.address == "local":
        plan.add(_instead_of_own_ray(plan.experiment, given_by(plan.settings, base)))
    has_local_workers = engine_uses(plan.experiment, "play.workers") and not engine_uses(plan.experiment, "cluster")
    if has_local_workers and plan.experiment.play.workers is None:
        plan.settings.append("play.workers=1")  # It changes no result, so the experiment is not loaded again.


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
