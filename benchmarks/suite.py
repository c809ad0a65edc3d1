"""Maintains the records of `nashgossip bench`, and the table that docs/results/benchmark.md shows of them.

    python benchmarks/suite.py tune [TASK ...]    # chooses among the candidates, on validation rows
    python benchmarks/suite.py record             # plays the default suite, stores its results, and rewrites the table
    python benchmarks/suite.py page               # only rewrites the table

Trials are kept in runs/records/, or in --out. An interrupted command resumes there as long as the commit is the same.
"""

import argparse
import re
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from nashgossip.runners.bench.results import read_results, rows_of
from nashgossip.runners.bench.suite import BenchmarkError, Suite, load_suite
from nashgossip.runners.bench.summary import summary_table
from nashgossip.runners.bench.task import load_task
from nashgossip.runners.bench.tuning import TUNINGS, Candidate, Choice, Tuning, recorded_tuning
from nashgossip.runners.studies.run import study

ROOT = Path(__file__).parents[1]
LIBRARY = ROOT / "runners" / "bench" / "library"
PAGE = ROOT / "docs" / "results" / "benchmark.md"


def main() -> None:
    """Runs one of the three commands."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=["tune", "record", "page"])
    parser.add_argument("tasks", nargs="*", help="the tasks to tune (all)")
    parser.add_argument("--jobs", type=int, default=2, help="the number of trials that run at once")
    parser.add_argument("--out", type=Path, default=ROOT / "runs" / "records")
    given = parser.parse_args()
    suite = load_suite()
    tunable = [name for name, task in suite.tasks.items() if task.tuning_seeds]
    if given.tasks and (given.action != "tune" or not set(given.tasks) <= set(tunable)):
        parser.error(f"only `tune` takes tasks, and only these: {', '.join(tunable)}")
    if given.action == "tune":
        _tune(suite, given.tasks or tunable, given.out, given.jobs)
        return
    if given.action == "record":
        _record(given.out, given.jobs)
    PAGE.write_text(with_recorded_table(PAGE.read_text("utf-8")), "utf-8")


def with_recorded_table(page: str) -> str:
    """Returns the text of the page with the table of the record, which is found by its headings."""
    results = read_results(None)
    table = summary_table(load_suite(), results)
    head = f"| {' | '.join(table.heads)} |\n"
    rows = "".join(f"| `{task}` | {' | '.join(cells)} |\n" for task, *cells in table.cells)
    text = head + "|---" * len(table.heads) + "|\n" + re.sub(r" -(?=\d)", " −", rows)
    page, count = re.subn(re.escape(head) + r"(\|.*\n)*", text, page)
    if count != 1:
        raise ValueError(f"the page has {count} tables that begin with {head!r}, expected one")
    return page


def tune(suite: Suite, name: str, out: Path, jobs: int) -> dict[str, Choice]:
    """Plays the candidates of a task on its validation rows, for each method that has several.

    Raises:
        BenchmarkError: a candidate has no result, so its method would be tuned less than the others.
    """
    task = load_task(suite, name, validation=True)
    tuned = {method: candidates for method, candidates in task.task.candidates.items() if len(candidates) > 1}
    played = {f"{method} - {one}": suite.settings(name, method, one) for method in tuned for one in tuned[method]}
    qualities = {}
    for label, row in rows_of(task, played, study(task.study(played), out=out, jobs=jobs)).items():
        if row.quality is None:
            raise BenchmarkError(f"the candidate {label!r} of {name} has no result ({row.reason}); replace it")
        qualities[label] = row.quality
    choices = {}
    for method, candidates in tuned.items():
        scores = {one: qualities[f"{method} - {one}"] for one in candidates}
        scored = {one: Candidate(settings=settings, quality=scores[one]) for one, settings in candidates.items()}
        choices[method] = Choice(chosen=max(scores, key=scores.__getitem__), candidates=scored)
    return choices


def _tune(suite: Suite, tasks: Sequence[str], out: Path, jobs: int) -> None:
    commit = _commit()
    for name in tasks:
        choices = tune(suite, name, out / f"tuning-{name}-{commit}", jobs)
        tuning = Tuning(command=f"python benchmarks/suite.py tune {name}", commit=commit, methods=choices)
        known = recorded_tuning() | {name: tuning}
        content = TUNINGS.dump_json({task: known[task] for task in suite.tasks if task in known}, indent=1)
        (LIBRARY / "tuning.json").write_bytes(content + b"\n")
        for method, choice in choices.items():
            for label, one in choice.candidates.items():
                print(f"{name} {method:8} {one.quality:9.4f} {'*' if label == choice.chosen else ' '} {label}")


def _record(out: Path, jobs: int) -> None:
    commit = _commit(tuned=True)
    command = ["nashgossip", "bench"]
    folder = out / f"bench-{commit}"
    played = subprocess.run([sys.executable, "-m", *command, "--jobs", str(jobs), "--out", str(folder)])
    if played.returncode or (results := read_results(folder)).skipped:
        sys.exit("a task failed or was skipped, so nothing was recorded")
    record = results.model_copy(update={"about": {"command": shlex.join(command), "commit": commit, **results.about}})
    (LIBRARY / "recorded.json").write_text(record.model_dump_json(indent=1) + "\n", "utf-8")


def _commit(*, tuned: bool = False) -> str:
    """Returns the current commit. Exits if the sources differ from it, which with `tuned` include the choices."""

    def git(*arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=ROOT, check=True, capture_output=True, text=True).stdout.strip()

    outputs = f":!runners/bench/library/{'recorded' if tuned else ''}*.json"
    if changed := git("status", "--porcelain", "--", "agents", "games", "runners", "topology", outputs):
        sys.exit(f"a record names its commit, so commit these changes first:\n{changed}")
    return git("rev-parse", "--short=8", "HEAD")


if __name__ == "__main__":
    main()
