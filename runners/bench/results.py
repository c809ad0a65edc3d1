"""The results of the benchmark: a row for each task and method, as stored in `results.json`."""

from collections.abc import Iterator, Mapping, Sequence
from importlib import resources
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import Field, FiniteFloat, ValidationError

from ...topology._support.json_text import load_json
from ...topology._support.values.mappings import by_key
from ..experiments.sections.section import Section
from ..studies.columns.curves import TRAINING_TIME
from ..studies.columns.trial_results import FAILED
from ..studies.results import Study
from ..studies.rows import mean_with_error, rows_by
from .quality import METRICS, QUALITY
from .suite import ALONE, BenchmarkError, Settings, load_suite
from .task import LoadedTask

Trials = Sequence[Mapping[str, Any]]


class Row(Section):
    """The result of one method on one task. Values are means over seeds, and `_error` is their standard error.

    Arguments:
        quality: the metric of the task, averaged over the honest players.
        worst_gain: the smallest difference between an honest player's quality and its quality when it trains alone.
        bytes: the size of all delivered messages, or None if real rows are pooled.
        simulated_time: the duration in seconds, with the training of personal networks, or None if rows are pooled.
        membership_auc: the larger of two AUCs of membership inference. One attack uses a player's first message, and
            the other uses all its messages. The value is None if no message is sent or attacked.
        reason: why there is no result.
        failed: whether that reason is an error in a trial.
        choice: the name of the candidate that a built-in method played.
        lead: for the game and a user's method, the paired difference between its quality and that of the baseline.
        qualities: the quality with each seed.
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
    choice: str | None = None
    lead: FiniteFloat | None = None
    lead_error: FiniteFloat | None = None
    qualities: list[FiniteFloat] = Field(default_factory=list)

    def compared_with(self, baseline: Row | None) -> Row:
        """Returns this row with its `lead`, provided that both rows have a quality for every seed."""
        if baseline is None or not self.qualities or len(self.qualities) != len(baseline.qualities):
            return self
        return self.model_copy(update=mean_with_error("lead", np.subtract(self.qualities, baseline.qualities).tolist()))


class Results(Section):
    """The content of `results.json`.

    Arguments:
        suite: the version of the suite.
        rows: the results, by task.
        skipped: the tasks that could not be played, each with the reason.
        entries: for each user's method, the SHA-256 checksum of its code.
        notes: warnings about the comparison.
        about: the wall-clock seconds, the machine and the versions of packages. A record adds its command and commit.
    """

    suite: int
    rows: list[Row]
    skipped: dict[str, str] = Field(default_factory=dict)
    entries: dict[str, str] = Field(default_factory=dict)
    notes: list[str] = Field(default_factory=list)
    about: dict[str, Any] = Field(default_factory=dict)

    def by_task(self) -> dict[str, list[Row]]:
        """Returns the rows of each task."""
        return by_key((row.task, row) for row in self.rows)


def read_results(file: Path | None) -> Results:
    """Reads a benchmark's `results.json`. If `file` is None, it reads the results that ship with the package.

    Raises:
        BenchmarkError: the file holds no results, or holds the results of another version of the suite.
    """
    version = load_suite().version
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
            f"version {version}; run its methods again"
        )
    try:
        return Results.model_validate(content)
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(map(str, first["loc"])) or "its content"
        raise BenchmarkError(f"{source} is not the results.json of a benchmark ({where}: {first['msg']})") from None


def rows_of(task: LoadedTask, methods: Mapping[str, Settings], study: Study) -> dict[str, Row]:
    """Summarises the trials of a task's study, by method."""
    table = study.table.to_pylist()
    points = [] if study.curves is None else study.curves.to_pylist()
    training = {point["trial"]: point[TRAINING_TIME] for point in points if point.get(TRAINING_TIME)}
    for row in table:
        if row["trial"] in training:  # Personal networks are trained after play.
            row["simulated_time"] += training[row["trial"]]
    trials = {method: rows for (method,), rows in rows_by(table, "method").items()}
    return {name: _row(task, name, settings, trials[name], trials.get(ALONE, ())) for name, settings in methods.items()}


def _row(task: LoadedTask, method: str, settings: Settings, trials: Trials, alone: Trials) -> Row:
    if errors := [trial["error"] for trial in (*trials, *alone) if trial["outcome"] == FAILED]:
        return Row(task=task.name, method=method, reason=errors[0], failed=True)
    if any(trial[QUALITY] is None for trial in trials):
        return Row(task=task.name, method=method, reason=METRICS[task.task.quality].lacking)
    longest, budget = max(trial["simulated_time"] for trial in trials), task.task.seconds
    if budget is not None and longest > budget:
        reason = f"it takes {longest:.4g} simulated seconds, and the budget is {budget:g}"
        return Row(task=task.name, method=method, reason=reason)
    qualities = [trial[QUALITY] for trial in trials]
    values = mean_with_error("quality", qualities)
    if alone:
        values |= mean_with_error("worst_gain", [_worst_gain(*pair) for pair in zip(trials, alone, strict=True)])
    if not settings.get("data.pool"):
        values |= {name: float(np.mean([trial[name] for trial in trials])) for name in ("bytes", "simulated_time")}
    aucs: Iterator[list[Any]] = (
        [trial.get(column) for trial in trials] for column in ("membership_auc", "membership_auc_first")
    )
    if measured := [column for column in aucs if None not in column]:
        values |= mean_with_error("membership_auc", max(measured, key=sum))
    return Row.model_validate({"task": task.name, "method": method, "qualities": qualities, **values})


def _worst_gain(trial: Mapping[str, Any], alone: Mapping[str, Any]) -> float:
    players = [name for name, value in alone.items() if name.startswith(f"{QUALITY}_of_") and value is not None]
    return float(min(trial[name] - alone[name] for name in players))
