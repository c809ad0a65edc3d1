"""Experiment tracking with TensorBoard, MLflow, Weights & Biases and Ray's metrics."""

import hashlib
import json
import math
import os
import re
import time
import warnings
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Protocol, Self, final

import numpy as np

from ...agents.metrics.declaration import (
    AGGREGATES,
)
from ...agents.metrics.measures import MEASURES, Measure, own_metrics
from ...agents.metrics.recorded import COUNTERS
from ...topology._support.extras import install_command
from ...topology._support.phrases import error_text
from ..convergence.trace import Record
from ..engines.observation import PlayerArrays
from ..evaluation.outcome import Outcome
from ..experiments.experiment import Experiment, ExperimentError
from ..experiments.files.loading import as_written
from ..experiments.sections.observe import ObserveSection
from ..plain_values import flat
from ..playing import Step
from ..scoring.honest_scores import honest_measurement
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, is_local


class MissingExtraError(ValueError):
    """The package of a requested experiment tracker is not installed.

    Unlike with `ExperimentError`, the experiment is valid, and can be played where the package is installed.
    """


class Observer(Protocol):
    """A callback object that receives the steps and the outcome of a run."""

    def on_step(self, step: Step) -> None:
        """Receives a step of the run as soon as it has been played."""

    def close(self, outcome: Outcome | None) -> None:
        """Receives the outcome once at the end, or None if the run failed or was interrupted."""


@final
class Observers:
    """A group of observers of one run. The group can be used as a context manager.

    On exit it closes any observers that are still open, and passes them None as the outcome.

    An observer that raises an error is removed with a warning, and the run continues.
    """

    def __init__(self, observers: Iterable[Observer] = ()) -> None:
        self._observers = list(observers)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close(None)

    def on_step(self, step: Step) -> None:
        """Passes a step to each observer."""
        self._call(lambda observer: observer.on_step(step))

    def close(self, outcome: Outcome | None) -> None:
        """Closes each observer, once."""
        self._call(lambda observer: observer.close(outcome))
        self._observers = []

    def _call(self, method: Callable[[Observer], None]) -> None:
        for observer in list(self._observers):
            try:
                method(observer)
            except (Exception, SystemExit) as error:
                self._observers.remove(observer)
                _warn(getattr(observer, "name", type(observer).__name__), error)


def _warn(observer: str, error: BaseException) -> None:
    why = without_credentials(error_text(error))
    warnings.warn(f"{observer} failed, and the run continues without it: {why}", stacklevel=4)


def require_observers(section: ObserveSection, directory: RunPath | None = None) -> None:
    """Checks that the enabled trackers can write. `directory` is the run directory, if it is already known.

    Raises:
        MissingExtraError: the package of an enabled tracker is not installed.
        ExperimentError: the directory is on remote storage, whereas the trackers write local files.
    """
    for name, (package, _) in _TRACKERS.items():
        if not getattr(section, name).enabled:
            continue
        if find_spec(package) is None:
            raise MissingExtraError(
                f"observe.{name} needs the package {package}, which is not installed; "
                f"run {install_command(name)}, or leave observe.{name} out"
            )
        if directory is not None and not is_local(directory):
            raise ExperimentError(
                f"observe.{name} writes into the directory of the run, which is on remote storage ({directory}); "
                f"use a local directory, or leave observe.{name} out"
            )


def open_observers(
    plan: Experiment, directory: RunPath, players: Sequence[Hashable], more: Iterable[Observer] = ()
) -> Observers:
    """Creates the observers that an experiment enables.

    Arguments:
        plan: the experiment, whose section `observe` selects the trackers.
        directory: the run directory, in which the trackers write by default.
        players: the names of the players, in the order of the records.
        more: additional observers.

    Returns:
        The observers that could be created. An observer is left out with a warning if it cannot be created, for example
        because its server does not answer.

    Raises:
        MissingExtraError, ExperimentError: the package of a tracker is not installed, or the run directory is on remote
            storage; see `require_observers`.
    """
    require_observers(plan.observe, directory)
    observers = []
    for name in _TRACKERS:
        if getattr(plan.observe, name).enabled:
            try:
                observers.append(Tracker(name, plan, Path(str(directory)), players))
            except (Exception, SystemExit) as error:
                _warn(name, error)
    return Observers([*observers, *more])


# --- the tracked metrics ---------------------------------------------------------------------------------------------


def step_figures(step: Step, players: Sequence[Hashable], most: int) -> dict[str, float]:
    """Returns the metrics that trackers log for a step, by name.

    They include the metrics of the whole run, the declared aggregates of the players' counters, and `regret/PLAYER` in
    nats for the first `most` players. At a measurement they also include each player metric, averaged over the players
    that have it. Missing and non-finite values are left out.
    """
    record = step.record
    measurement = step.measurement
    figures: dict[str, float | None] = {
        **_run_figures(record),
        "regret_mean_nats": record.regret_mean,
        "moves_per_player": record.time,  # The name is the same for every unit of `time`.
        "moves_made": record.moves,
        "simulated_time": record.simulated_time,
        "seconds": record.seconds,
    }
    if record.regrets is not None:
        regrets = zip(_safe_names(map(str, players[:most])), record.regrets[:most], strict=True)
        figures |= {f"regret/{name}": float(regret) for name, regret in regrets}
    for counter in COUNTERS:
        for key in counter.aggregates:
            counts = PlayerArrays.of(record.players).received.get(counter.name)
            figures[f"{counter.name}_{key}"] = None if counts is None else AGGREGATES[key].combine(counts.tolist())
    if measurement is not None:
        measurement = honest_measurement(measurement, record)
        by_player = {
            "measurement/total_variation": measurement.total_variations,
            "measurement/regret_estimate_nats": [None if r is None else r.gain for r in measurement.regrets],
            **{f"measurement/{_with_unit(m)}": measurement.figure(m.name) for m in MEASURES},
            **{f"measurement/{name}": measurement._score(name) for name in ("r2", "rmse")},
            **{f"measurement/{name}": measurement.figure(name) for name in own_metrics(measurement.figures)},
            "measurement/accuracy": measurement.accuracies,
        }
        present = {name: [v for v in values if v is not None] for name, values in by_player.items()}
        figures |= {name: float(np.mean(values)) for name, values in present.items() if values}
    return _finite(figures)


def _with_unit(measure: Measure) -> str:
    """Returns the name of a metric followed by the first word of its unit, such as `held_out_nats`."""
    return "_".join([measure.name, *measure.unit.split()[:1]])


def _run_figures(record: Record) -> dict[str, float | None]:
    """Returns the run-level metrics that all trackers log."""
    return {
        "nash_gap_nats": record.nash_gap,
        "error_rms": record.error_rms,
        "messages": record.messages,
        "bytes": record.bytes,
        "undelivered": record.undelivered,
    }


def closing_figures(outcome: Outcome) -> dict[str, float]:
    """Returns the numeric values of a run's summary by dotted name, such as `summary/measured.rate`."""
    numbers = {name: v for name, v in flat(outcome.summary()).items() if not isinstance(v, str | bool | list)}
    return _finite({f"summary/{name}": v for name, v in numbers.items()})


def setting_figures(plan: Experiment) -> dict[str, Any]:
    """Returns the settings of an experiment as a flat mapping from dotted names to values.

    Lists are encoded as JSON. The sections `observe` and `variants` are left out.
    """
    settings = without_credentials(as_written(plan).model_dump(mode="json", exclude={"observe", "variants"}))
    return {
        name: json.dumps(value) if isinstance(value, list) else value
        for name, value in flat(settings).items()
        if value is not None
    }


def _finite(figures: Mapping[str, float | None]) -> dict[str, float]:
    return {name: float(v) for name, v in figures.items() if v is not None and math.isfinite(v)}


def _safe_names(names: Iterable[str]) -> list[str]:
    """Converts names so that all trackers accept them, by replacing special characters and truncating long names.

    If two converted names would be equal, a hash of the original name is appended.

    >>> _safe_names(["Oslo", "Charité (Berlin)", "Köln", "Kéln"])
    ['Oslo', 'Charit___Berlin_', 'K_ln-430b4fc5', 'K_ln-541bd440']
    """
    names = list(names)
    plain = [re.sub(r"[^\w.-]|^\.*$", "_", name, flags=re.ASCII)[:200] for name in names]
    many = Counter(plain)
    return [
        short if short == name or many[short] == 1 else f"{short}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"
        for name, short in zip(names, plain, strict=True)
    ]


# --- TensorBoard, MLflow, and Weights & Biases -----------------------------------------------------------------------


type _Log = Callable[[dict[str, float], int], None]
"""Logs metrics at a step of a tracker."""

type _End = Callable[[dict[str, float], int, str | None], None]
"""Logs the summary, the last step and the outcome, which is None after a failure, and ends the run of a tracker."""


@final
class Tracker:
    """An observer that logs the settings and metrics of a run to the tracker with the key `name` in `observe`.

    Each run directory has one run in the tracker, which is continued when the run is resumed. The tracker's step is the
    `time` of a record, rounded to a whole number. `players` holds the names in the order of the records.
    """

    def __init__(self, name: str, plan: Experiment, directory: Path, players: Sequence[Hashable]) -> None:
        self.name = name
        self._section = getattr(plan.observe, name)
        self._players = players
        self._step = 0
        self._log, self._end = _TRACKERS[name][1](self._section, directory.resolve(), setting_figures(plan))

    def on_step(self, step: Step) -> None:
        """Logs the metrics of a step."""
        self._step = round(step.record.time)
        self._log(step_figures(step, self._players, self._section.series), self._step)

    def close(self, outcome: Outcome | None) -> None:
        """Logs the outcome, and ends the run of the tracker."""
        if outcome is None:
            self._end({}, self._step, None)
        else:
            self._end(closing_figures(outcome), self._step, outcome.outcome)


def _tensorboard(section: Any, directory: Path, settings: dict[str, Any]) -> tuple[_Log, _End]:
    """Writes event files to `RUN/tensorboard`. The settings are shown as text and as hyperparameters."""
    from tensorboardX import SummaryWriter

    writer: Any = SummaryWriter(logdir=str(directory / "tensorboard"))
    table = "\n".join(f"| {name} | {value} |" for name, value in settings.items())
    writer.add_text("settings", f"| key | value |\n|---|---|\n{table}")

    def log(figures: dict[str, float], step: int) -> None:
        for name, value in figures.items():
            writer.add_scalar(name, value, step)

    def end(figures: dict[str, float], step: int, outcome: str | None) -> None:
        log(figures, step)
        writer.add_text("outcome", outcome or "none", step)
        if outcome is not None:
            infinite = {name: str(value) for name, value in settings.items() if value in (math.inf, -math.inf)}
            writer.add_hparams({**settings, **infinite, "outcome": outcome}, figures, name="settings")
        writer.close()

    return log, end


def _mlflow(section: Any, directory: Path, settings: dict[str, Any]) -> tuple[_Log, _End]:
    """Logs to MLflow, without its telemetry. The settings become parameters, cut to 6,000 characters each.

    `MLFLOW_ALLOW_FILE_STORE=true mlflow ui --backend-store-uri RUN/mlruns` shows the local store.
    """
    os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
    os.environ.setdefault("MLFLOW_ALLOW_FILE_STORE", "true")
    from mlflow import MlflowClient
    from mlflow.entities import Metric, Param

    client: Any = MlflowClient(tracking_uri=section.tracking or (directory / "mlruns").as_uri())
    experiment = client.get_experiment_by_name(section.experiment)
    group = client.create_experiment(section.experiment) if experiment is None else experiment.experiment_id
    path = str(directory).replace("'", "_")
    if before := client.search_runs([group], f"tags.`nashgossip.directory` = '{path}'", max_results=1):
        run = before[0].info.run_id
        client.update_run(run, "RUNNING")
    else:
        run = client.create_run(group, run_name=directory.name, tags={"nashgossip.directory": path}).info.run_id
        named = zip(_safe_names(settings), settings.values(), strict=True)
        client.log_batch(run, params=[Param(name, str(value)[:6000]) for name, value in named])

    def log(figures: dict[str, float], step: int) -> None:
        now = int(time.time() * 1000)
        client.log_batch(run, metrics=[Metric(name, value, now, step) for name, value in figures.items()])

    def end(figures: dict[str, float], step: int, outcome: str | None) -> None:
        if outcome is not None:
            log(figures, step)
            client.set_tag(run, "outcome", outcome)
        client.set_terminated(run, "FAILED" if outcome is None else "FINISHED")

    return log, end


def _wandb(section: Any, directory: Path, settings: dict[str, Any]) -> tuple[_Log, _End]:
    """Logs to Weights & Biases, without error reports, machine details, code, packages and console output.

    In offline mode nothing leaves the machine until you call `wandb sync RUN/wandb/offline-run-*`.
    """
    os.environ.setdefault("WANDB_ERROR_REPORTING", "false")
    import wandb

    quiet = wandb.Settings(
        console="off",
        silent=True,
        disable_code=True,
        disable_git=True,
        x_disable_machine_info=True,
        x_disable_meta=True,
        x_disable_stats=True,
        x_save_requirements=False,
    )
    digest = hashlib.sha256(str(directory).encode()).hexdigest()[:12]
    run: Any = wandb.init(
        project=section.project,
        entity=section.entity,
        name=directory.name,
        id=f"{re.sub(r'[^A-Za-z0-9_-]', '-', directory.name)[:50]}-{digest}",  # unique, and the same when resumed
        resume="allow" if section.online else None,
        dir=str(directory),
        mode="online" if section.online else "offline",
        config=settings,
        settings=quiet,
        reinit="create_new",
    )
    run.define_metric("*", step_metric="moves_per_player")

    def end(figures: dict[str, float], step: int, outcome: str | None) -> None:
        if outcome is not None:
            run.summary.update({**figures, "outcome": outcome})
        run.finish(exit_code=int(outcome is None))

    return lambda figures, step: run.log(figures), end


_TRACKERS = {"tensorboard": ("tensorboardX", _tensorboard), "mlflow": ("mlflow", _mlflow), "wandb": ("wandb", _wandb)}
"""The required package, and the function that opens the tracker, for each key of the section `observe`."""


# --- Ray's metrics ---------------------------------------------------------------------------------------------------

_MOST_EXPORTED = 1000
"""The number of players that get their own gauges, each of which is a time series."""

_EVERY_S, _EVERY_PER_PLAYER_S = 2.0, 0.015
"""The least seconds between updates of the gauges, and the seconds per exported player if that gives more."""


@final
class PlayerMetrics:
    """Exports metrics of a run and of its players as Ray gauges, with the tags `run` and `player`.

    Missing and non-finite values are not set. Ray exports gauges every few seconds, at the Prometheus endpoint of the
    node on which this process runs. Ray adds the prefix `ray_`, as in `ray_nashgossip_regret_nats`.
    The metrics have the meaning of the columns in the records of the run.

    Arguments:
        run: the name of the run, which is the value of the tag `run`.
        players: the names of the players, in the order of the records.
    """

    def __init__(self, run: str, players: Sequence[Hashable]) -> None:
        self._run = run
        self._players = players[:_MOST_EXPORTED]
        self._gauges: dict[str, Any] = {}
        self._due = 0.0

    def on_step(self, step: Step) -> None:
        """Publishes the record of a step, at most once every two seconds."""
        if time.monotonic() >= self._due:
            self._due = time.monotonic() + max(_EVERY_S, _EVERY_PER_PLAYER_S * len(self._players))
            self.publish(step.record)

    def close(self, outcome: Outcome | None) -> None:
        """Does nothing. The gauges keep their values until this process ends."""

    def publish(self, record: Record) -> None:
        """Sets all gauges to the values in a record. Ray must have been started."""
        for k, (player, view) in enumerate(zip(self._players, record.players, strict=False)):
            figures = {
                "regret_nats": None if record.regrets is None else record.regrets[k],
                "error": None if record.errors is None else record.errors[k],
                "staleness_moves": view.staleness,
                "moves": view.moves,
                "accepted": view.received.get("accepted"),
                "rejected": sum(view.rejected.values()),
                "bytes": view.bytes,
            }
            self._set("nashgossip_", figures, run=self._run, player=str(player))
        rejected = int(PlayerArrays.of(record.players).rejected.sum())
        totals = {**_run_figures(record), "time_moves": record.time, "rejected": rejected}
        self._set("nashgossip_run_", totals, run=self._run)

    def _set(self, prefix: str, figures: Mapping[str, float | None], **tags: str) -> None:
        from ray.util.metrics import Gauge  # only runs on Ray import it

        for name, value in _finite(figures).items():
            gauge = prefix + name
            if gauge not in self._gauges:
                self._gauges[gauge] = Gauge(gauge, tag_keys=tuple(tags))
            self._gauges[gauge].set(value, tags)
