"""The results of the benchmark: a row for each task and method, as stored in `results.json`."""

from collections.abc import Mapping, Sequence
from importlib import resources
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import Field, FiniteFloat, ValidationError

from ...topology._support.json_text import load_json
from ..experiments.sections.section import Section
from ..studies.results import FAILED, Study, rows_by
from .quality import QUALITY
from .suite import ALONE, BenchmarkError, LoadedTask, Settings

Trials = Sequence[Mapping[str, Any]]

_LACKING = {
    "log-likelihood": "the model has no finite log_density over all variables of the held-out rows",
    "accuracy": "the model has neither class_probabilities nor log_density",
    "TSTR AUC": "the model was never trained",
}


class Row(Section):
    """The result of one method on one task. Values are means over seeds, and `_error` is their standard error.

    Arguments:
        quality: the metric of the task, averaged over the honest players.
        worst_gain: the smallest difference between an honest player's quality and its quality when it trains alone.
        bytes: the size of all delivered messages, or None if real rows are pooled.
        simulated_time: the duration of the run in seconds, or None if real rows are pooled.
        membership_auc: the larger of two AUCs of membership inference. One attack uses a player's first message, and
            the other uses all its messages. The value is None if no message is sent.
        reason: why there is no result.
        failed: whether that reason is an error in a trial.
    """

    task: str
    method: str
    quality: FiniteFloat | None = None
    quality_error: FiniteFloat | None = None
    worst_gain: FiniteFloat | None = None
    worst_gain_error: FiniteFloat | None = None
    bytes: FiniteFloat | None = None
    simulated_time: FiniteFloat | None = None
    membership_auc: FiniteFloat | None = None
    membership_auc_error: FiniteFloat | None = None
    reason: str | None = None
    failed: bool = False


class Results(Section):
    """The content of `results.json`.

    Arguments:
        suite: the version of the suite.
        rows: the results, by task.
        skipped: the tasks that could not be played, each with the reason.
        entries: for each user's method, the SHA-256 checksum of its code.
        notes: warnings about the comparison.
        about: the wall-clock seconds, the machine and the versions of packages.
    """

    suite: int
    rows: list[Row]
    skipped: dict[str, str] = Field(default_factory=dict)
    entries: dict[str, str] = Field(default_factory=dict)
    notes: list[str] = Field(default_factory=list)
    about: dict[str, Any] = Field(default_factory=dict)


def read_results(file: Path | None, version: int) -> Results:
    """Reads a benchmark's `results.json`. If `file` is None, it reads the results that ship with the package.

    Raises:
        BenchmarkError: the file holds no results, or holds the results of another version of the suite.
    """
    source: Any = resources.files(__package__).joinpath("library", "recorded.json") if file is None else file
    if source.is_dir():
        source = source / "results.json"
    try:
        content = load_json(source)
    except (OSError, ValueError) as error:
        raise BenchmarkError(f"{source} cannot be read ({error}); expected the results.json of a benchmark") from None
    if isinstance(content, dict) and content.get("suite", version) != version:
        raise BenchmarkError(
            f"{source} has results of suite version {content['suite']!r:.20}, which cannot be compared with those of "
            f"version {version}; run its methods again with this version of nashgossip"
        )
    try:
        return Results.model_validate(content)
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(map(str, first["loc"])) or "its content"
        raise BenchmarkError(f"{source} is not the results.json of a benchmark ({where}: {first['msg']})") from None


def rows_of(task: LoadedTask, methods: Mapping[str, Settings], study: Study) -> dict[str, Row]:
    """Summarises the trials of a task's study, by method."""
    trials = {method: rows for (method,), rows in rows_by(study.table.to_pylist(), "method").items()}
    return {name: _row(task, name, settings, trials[name], trials[ALONE]) for name, settings in methods.items()}


def _row(task: LoadedTask, method: str, settings: Settings, trials: Trials, alone: Trials) -> Row:
    if errors := [trial["error"] for trial in (*trials, *alone) if trial["outcome"] == FAILED]:
        return Row(task=task.name, method=method, reason=errors[0], failed=True)
    if any(trial[QUALITY] is None for trial in trials):
        return Row(task=task.name, method=method, reason=_LACKING[task.task.quality])
    values = _mean("quality", [trial[QUALITY] for trial in trials])
    values |= _mean("worst_gain", [_worst_gain(*pair) for pair in zip(trials, alone, strict=True)])
    if not settings.get("data.pool"):
        values |= {name: float(np.mean([trial[name] for trial in trials])) for name in ("bytes", "simulated_time")}
    aucs = ([trial[column] for trial in trials] for column in ("membership_auc", "membership_auc_first"))
    if measured := [column for column in aucs if None not in column]:
        values |= _mean("membership_auc", max(measured, key=sum))
    return Row.model_validate({"task": task.name, "method": method, **values})


def _mean(name: str, values: Sequence[float]) -> dict[str, float | None]:
    error = float(np.std(values, ddof=1) / np.sqrt(len(values))) if len(values) > 1 else None
    return {name: float(np.mean(values)), f"{name}_error": error}


def _worst_gain(trial: Mapping[str, Any], alone: Mapping[str, Any]) -> float:
    players = [name for name, value in alone.items() if name.startswith(f"{QUALITY}_of_") and value is not None]
    return float(min(trial[name] - alone[name] for name in players))
