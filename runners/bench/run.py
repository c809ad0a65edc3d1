"""Plays the studies of the benchmark, and writes its results."""

import contextlib
import math
import time
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from ...topology._support.ignored import IgnoredSettingWarning
from ...topology._support.machine_limits import usable_cpus
from ...topology._support.values.mappings import only, without
from ..engines.cluster.deployment import Deployment
from ..engines.cluster.session import ray_session
from ..runs.provenance import about
from ..storage.paths import new_folder
from ..studies.definition.request import read_request
from ..studies.run import play_request
from .directory import STUDIES, open_directory
from .method_file import Entry, entered
from .outputs import write_outputs
from .results import Results, Row, read_results, rows_of
from .suite import ALONE, BASELINE, GAME, BenchmarkError, Suite, load_suite
from .task import LoadedTask, UnavailableError, load_task
from .tuning import chosen_candidate


def run_benchmark(
    tasks: Sequence[str] = (),
    *,
    method: Path | None = None,
    against: Path | None = None,
    out: Path | None = None,
    jobs: int | None = None,
    on_progress: Callable[[float, float, str], None] = lambda done, total, text: None,
) -> tuple[Results, Path]:
    """Plays the benchmark on this machine, and returns its results and their directory.

    Arguments:
        tasks: the names of the tasks, by default all but the long ones.
        method: a user's method file. It is played instead of the built-in methods, and shown beside their results.
        against: the `results.json` to show beside `method`. The default is the results that ship with the package.
        out: the output directory. If it holds a benchmark of the same method, only the missing trials are played, and
            the results of its other tasks are kept.
        jobs: the maximum number of trials that run at once, by default one for each CPU.
        on_progress: a callback that receives the number of finished tasks, the total number of tasks and a description.

    Raises:
        ValueError: an argument or the method is invalid.
        KeyboardInterrupt: the benchmark was interrupted. Its message names the directory.
    """
    begun = time.monotonic()
    machine = only(about(0), ("started", "python", "platform", "versions"))
    if jobs is not None and jobs < 1:
        raise BenchmarkError(f"jobs is {jobs}, expected at least 1")
    if method is None and against is not None:
        raise BenchmarkError("--against names the results to show beside your method; add --method FILE")
    suite = load_suite()
    chosen = suite.select(tasks)
    reference = None if method is None else read_results(against)
    jobs = jobs or usable_cpus()
    with _user_method(suite, method) as entry:
        out = out or new_folder(Path("runs"), f"bench-{datetime.now(UTC):%Y%m%d-%H%M%S}")
        earlier = open_directory(out, entry)
        benchmark = _Benchmark(suite, entry, reference, out, jobs, tasks_are_named=bool(tasks))
        # One Ray session serves the studies of all tasks.
        with ray_session(Deployment("local", workers=jobs)) if jobs > 1 else contextlib.nullcontext():
            results = benchmark.play(chosen, on_progress)
    if earlier is not None:
        results = _with_earlier(results, earlier, chosen)
    rows = [row for name in suite.tasks for row in results.rows if row.task == name]
    facts = {"seconds": round(time.monotonic() - begun), "jobs": jobs} | machine
    results = results.model_copy(update={"rows": rows, "about": facts})
    write_outputs(suite, results, out)
    return results, out


@dataclass(frozen=True)
class _Benchmark:
    """What the tasks of one call of `run_benchmark` share.

    Arguments:
        entry: the user's method, or None if the built-in methods are played.
        reference: the results that are shown beside the user's method.
        tasks_are_named: whether the user has chosen the tasks. If not, the user's method may fail on a special task.
    """

    suite: Suite
    entry: Entry | None
    reference: Results | None
    out: Path
    jobs: int
    tasks_are_named: bool

    def play(self, names: Sequence[str], on_progress: Callable[[float, float, str], None]) -> Results:
        """Plays the named tasks, and skips those that are unavailable on this machine."""

        def report(number: int, share: float) -> None:
            on_progress(number + share, len(names), f"task {number + 1} of {len(names)}: {names[number]}")

        rows = []
        notes = []
        skipped = {}
        for number, name in enumerate(names):
            try:
                task_rows, task_notes = self._play_task(name, partial(report, number))
            except UnavailableError as error:
                skipped[name] = str(error)
            except KeyboardInterrupt:
                raise KeyboardInterrupt(f"to resume, repeat the command with --out {self.out}") from None
            else:
                rows += task_rows
                notes += task_notes
        entries = {} if self.reference is None else dict(self.reference.entries)
        if self.entry is not None:
            entries[self.entry.name] = self.entry.checksum
        return Results(suite=self.suite.version, rows=rows, skipped=skipped, entries=entries, notes=notes)

    def _play_task(self, name: str, report: Callable[[float], None]) -> tuple[list[Row], list[str]]:
        """Returns the rows of a task, including those of the reference, and its warnings."""
        entry = self.entry
        task = load_task(self.suite, name)
        rows, notes = _play(self.suite, task, entry, self.out / STUDIES / name, self.jobs, report)
        if entry is not None and task.is_special and not self.tasks_are_named:  # The error stays as the reason.
            rows[entry.name] = rows[entry.name].model_copy(update={"failed": rows[ALONE].failed})
        if self.reference is not None:
            recorded = {row.method: row for row in self.reference.rows if row.task == name}
            notes += _comparison_notes(rows[ALONE], recorded.get(ALONE))
            rows = recorded | rows
        compared = GAME if entry is None else entry.name
        rows[compared] = rows[compared].compared_with(rows.get(BASELINE))
        return list(rows.values()), notes


@contextlib.contextmanager
def _user_method(suite: Suite, file: Path | None) -> Iterator[Entry | None]:
    if file is None:
        yield None
        return
    with entered(file) as entry:
        if entry.name in suite.methods:
            raise BenchmarkError(f"{entry.name!r} is the name of a built-in method; rename {file}")
        yield entry


def _with_earlier(results: Results, earlier: Results, chosen: Sequence[str]) -> Results:
    """Adds the earlier results of the tasks that have no new ones."""
    kept = {row.task for row in earlier.rows} - {row.task for row in results.rows}
    rows = results.rows + [row for row in earlier.rows if row.task in kept]
    notes = results.notes + [note for note in earlier.notes if note.partition(":")[0] in kept]
    skipped = without(earlier.skipped, *chosen) | results.skipped
    return results.model_copy(update={"rows": rows, "notes": notes, "skipped": skipped})


def _play(
    suite: Suite, task: LoadedTask, entry: Entry | None, out: Path, jobs: int, report: Callable[[float], None]
) -> tuple[dict[str, Row], list[str]]:
    """Plays one benchmark task, and returns the result of each method and a list of warnings.

    If `entry` is None, all built-in methods are played. Otherwise `entry` is the user's method, and it is played
    together with the baseline `alone`, in which each player trains on its own data only.
    """
    names = list(suite.methods) if entry is None else [ALONE]
    reasons = {name: task.task.not_applicable[name] for name in names if name in task.task.not_applicable}
    choices = {name: chosen_candidate(suite, task.name, name) for name in names if name not in reasons}
    methods = {name: suite.settings(task.name, name, choice) for name, choice in choices.items()}
    if entry is not None:
        names.append(entry.name)
        with warnings.catch_warnings(action="ignore"):  # The trials repeat them.
            obstacle = entry.obstacle(task)
        if obstacle is None:
            methods[entry.name] = entry.on(task)
        else:
            reasons[entry.name] = obstacle
    done = total = 0

    def on_start(path: Any, finished: int, pending: int) -> None:
        nonlocal done, total
        done, total = finished, finished + pending
        report(done / total)

    def on_trial(row: Mapping[str, Any]) -> None:
        nonlocal done
        done += 1
        report(done / total)

    request = read_request(task.study(methods), out=out, settings=(), measure=(), objective=None, seed=None)
    with warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning):  # They are in `Study.notes`.
        played = play_request(replace(request, accepts_unused=True), jobs=jobs, on_start=on_start, on_trial=on_trial)
    rows = rows_of(task, methods, played)
    rows |= {name: rows[name].model_copy(update={"choice": choice}) for name, choice in choices.items()}
    rows |= {name: Row(task=task.name, method=name, reason=reason) for name, reason in reasons.items()}
    return {name: rows[name] for name in names}, [f"{task.name}: {note}" for note in played.notes]


def _comparison_notes(here: Row, recorded: Row | None) -> list[str]:
    """Checks that this benchmark is comparable with the reference results, and returns a list of warnings.

    `here` and `recorded` are the results of training alone on one task, in this benchmark and in the reference. There
    is a warning if the two qualities differ, or if the reference lacks the task.
    """
    if recorded is None or recorded.quality is None:
        return [f"{here.task}: the results that are compared do not have this task."]
    if here.quality is None or math.isclose(here.quality, recorded.quality, rel_tol=1e-6):
        return []
    return [
        f"{here.task}: training alone has the quality {here.quality:.6g} here and {recorded.quality:.6g} in the "
        "results that are compared, so the data or the numerical libraries differ. For an exact comparison, run "
        "`nashgossip bench` on this machine and pass its results.json to --against."
    ]
