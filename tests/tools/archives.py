"""Opens and reports every run and study in archives of released versions, and checks what the last release promises.

    python tests/tools/archives.py [--only PATTERN] PATH...

A path is an archive, or a folder that is searched for `runs.tar.*`. Each killed run, and each run of the last release,
is resumed for three moves beyond its last record, unless it needs a Python object from its author's cache. The Python
modules in a run's folder are trusted, so use only archives that you trust. An experiment file that `nashgossip run
PATH` left in a run is played anew. A run's subfolder `cache` stands in for the cache of its author. These files beside
an archive are checked too:

- `expected.json` has the number of records or trials in each folder, and the summary of each run. A killed run is first
  played to its planned end. Its counts must stay, and its scores may be worse only within standard errors. Other
  differences are printed, because random numbers may change between versions.
- `programs/NAME.py` of the last release must print `programs/NAME.txt` in a fresh copy of the archive.

A killed run from before 0.11 must be refused instead, with its files unchanged.
Every resumed run must keep its private releases, and in one process also its records up to its newest checkpoint.
The exit status is 1 if anything fails, unless it does so with the error that `last_release.STOPPED` announces.
"""

import argparse
import contextlib
import json
import re
import subprocess
import sys
import tarfile
import tempfile
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip import read_run, read_study
from nashgossip.runners.cli.main import app
from nashgossip.runners.plain_values import flat
from nashgossip.runners.runs.continuing import require_current_run
from nashgossip.runners.runs.directory import RunDirectoryError
from nashgossip.runners.storage.formats import LAST_OUTDATED_RELEASE

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.releases.last_release import COMMIT, STOPPED
from tests.releases.promises import history_of, is_worse, require_history

COUNTS = ("records", "moves", "messages", "personal_models", "epsilon_max")

SCORES = (("accuracy", "mean", -1), ("r2", "mean", -1), ("equilibrium_error", "rms", 1))
"""The section and the key of each score in a summary, and the sign that makes it a loss."""

CACHED_OBJECT = re.compile(r"kind: .*@[0-9a-f]{12}\b")
"""How a stored experiment names a model that was given as a Python object."""


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("paths", nargs="+", type=Path)
    parser.add_argument("--only", default="*", help="a pattern for the names of runs, studies and programs")
    arguments = parser.parse_args()
    passed = []
    for path in arguments.paths:
        archives = [path] if path.is_file() else sorted(path.rglob("runs.tar.*"))
        if not archives:
            parser.error(f"there is no archive at {path}")
        for archive in archives:
            passed += check_release(archive.resolve(), arguments.only)
    print(f"{sum(passed)} of {len(passed)} checks passed")
    sys.exit(not passed or not all(passed))


def check_release(archive, pattern):
    """Yields whether each run, study and program of a release passes."""
    release = archive.parent
    file = release / "expected.json"
    expected = json.loads(file.read_text("utf-8")) if file.is_file() else {}
    with unpacked(archive):
        for path in sorted({*Path().iterdir(), *map(Path, expected)}):
            if path.match(pattern):
                check = (
                    check_study if (path / "trials").is_dir() else partial(check_run, is_last=release.name == COMMIT)
                )
                with own_cache(path):
                    passed = passes(release, check, path, expected.get(path.name, {}))
                yield passed
    for program in sorted(release.glob("programs/*.py")):
        if release.name == COMMIT and program.match(pattern):
            with unpacked(archive):
                yield passes(release, check_program, program)


@contextlib.contextmanager
def unpacked(archive):
    with tempfile.TemporaryDirectory() as folder, tarfile.open(archive) as stored, contextlib.chdir(folder):
        stored.extractall(filter="data")
        yield


@contextlib.contextmanager
def own_cache(run):
    with pytest.MonkeyPatch.context() as patch:
        if (run / "cache").is_dir():
            patch.setenv("XDG_CACHE_HOME", str((run / "cache").resolve()))
        yield


def passes(release, check, path, *arguments):
    try:
        print(release.name, path.name, check(path, *arguments), flush=True)
    except Exception as error:
        if release.name == COMMIT and path.name in STOPPED and STOPPED[path.name] in str(error):
            print(release.name, path.name, "is stopped by an announced break", flush=True)
            return True
        print(release.name, path.name, f"FAILED: {error!r}", flush=True)
        return False
    return True


def check_study(path, expected):
    command("report", path, "--out", "report.html")
    Path("report.html").unlink()  # The next folder may have another cache, which has no record of this output.
    before = len(read_study(path).table)
    assert before == expected.get("trials", before), f"{before} trials, expected {expected['trials']}"
    command("study", path, "--jobs", 1)  # A finished study is not refused.
    assert len(read_study(path).table) >= before > 0
    return f"{before} trials"


def check_run(path, expected, *, is_last):
    command("report", path, "--out", "report.html")  # Without --trust.
    Path("report.html").unlink()  # The next folder may have another cache, which has no record of this output.
    records = len(read_run(path).times)
    assert records == expected.get("records", records), f"{records} records, expected {expected['records']}"
    changed = {}
    if "summary" in expected:
        changed = differences(path, expected["summary"])
        assert not changed, changed
    for file in drafted_experiments(path):
        command_with_modules(path, "run", file.resolve(), "--out", Path(f"{path.name}-{file.stem}").resolve())
        assert read_run(f"{path.name}-{file.stem}").ended
    if not is_last and read_run(path).ended:
        return "read and reported"
    if not is_last and is_refused(path):
        return "read and reported; resuming is refused"
    if "after_resume" in expected:
        resume(path)
        changed = differences(path, expected["after_resume"])
        assert changed.keys().isdisjoint(COUNTS), changed
        for score in SCORES:
            check_score(path, expected["after_resume"], *score)
    if CACHED_OBJECT.search((path / "experiment.yaml").read_text("utf-8")):
        return "read and reported; its model is an object that the archive lacks"
    before = max(read_run(path).times, default=0)  # a run can be killed before its first record
    resume(path, "--moves", int(before) + 3)
    after = read_run(path)
    assert after.ended
    assert after.times[-1] > before
    return "; CHANGED: ".join([f"resumed from {before:g} to {after.times[-1]:g}", *changed.values()])


def is_refused(path):
    """Returns whether a run cannot continue. The command must then say so, and change nothing."""
    run = read_run(path)
    try:
        require_current_run(run)
    except RunDirectoryError:
        before = contents(path)
        result = CliRunner().invoke(app, ["resume", str(path), "--moves", str(10**7)])
        assert (result.exit_code, LAST_OUTDATED_RELEASE in " ".join(result.stderr.split())) == (2, True), result.stderr
        assert contents(path) == before, "the files changed"
        return True
    return False


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def resume(path, *options):
    releases = {file: file.read_bytes() for file in path.glob("releases.safetensors")}
    history = history_of(path)
    command_with_modules(path, "resume", path.resolve(), *options)
    assert all(file.read_bytes() == stored for file, stored in releases.items()), "the privacy noise changed"
    require_history(path, history)


def check_score(path, expected, section, key, sign):
    recorded = expected.get(section, {}).get(key)
    if recorded is None:
        return
    found = read_run(path).summary[section][key]
    worse = is_worse(path, sign * found, sign * recorded, lambda outcome: sign * outcome.summary()[section][key])
    assert not worse, f"{section}.{key} is {found}, and was {recorded}"


def drafted_experiments(run):
    """Returns the experiment files in a run's folder, apart from the one that the run itself stores."""
    files = sorted(set(run.glob("*.yaml")) - {run / "experiment.yaml"})
    return [file for file in files if re.search("^topology:", file.read_text("utf-8"), re.MULTILINE)]


def differences(path, expected):
    """Describes each entry of a run's summary that differs from `expected` by more than rounding."""
    run = read_run(path)
    privacy = run.summary.get("privacy") or {}  # `epsilon_max` is expected without its section
    summary = flat({**privacy, **run.summary, "records": len(run.times)})
    return {
        key: f"{key} is {summary.get(key)}, and was {value}"
        for key, value in flat(expected).items()
        if summary.get(key) != pytest.approx(value)
    }


def check_program(program):
    printed = python(program)
    expected = program.with_suffix(".txt").read_text("utf-8")
    assert printed == expected, f"printed {printed!r}, expected {expected!r}"
    return "prints what it printed"


def command_with_modules(run, *words):
    """Runs a command that trusts the modules in a run's folder. Another process keeps them out of later checks."""
    trusted = [f"--trust={file.stem}" for file in run.glob("*.py")]
    if trusted:
        python("-m", "nashgossip.runners", *words, *trusted, cwd=run)
    else:
        command(*words)


def python(*words, cwd=None):
    words = [sys.executable, *map(str, words)]
    result = subprocess.run(words, cwd=cwd, capture_output=True, text=True, timeout=900, check=False)
    assert result.returncode == 0, result.stderr[-2000:]
    return result.stdout


def command(*words):
    result = CliRunner().invoke(app, list(map(str, words)), catch_exceptions=False)
    assert result.exit_code == 0, result.stderr


if __name__ == "__main__":
    main()
