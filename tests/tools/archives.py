"""Opens, reports and resumes every run and study in archives of released versions.

    python tests/tools/archives.py ARCHIVE...

Each run is resumed for three moves beyond its last record. The exit status is 1 if anything fails.
"""

import contextlib
import sys
import tarfile
import tempfile
from pathlib import Path

from typer.testing import CliRunner

from nashgossip import read_run, read_study
from nashgossip.runners.cli.main import app


def main():
    failed = False
    for archive in sys.argv[1:]:
        with tempfile.TemporaryDirectory() as folder, tarfile.open(archive) as stored, contextlib.chdir(folder):
            stored.extractall(filter="data")
            for path in sorted(Path().iterdir()):
                try:
                    result = check(path)
                except Exception as error:
                    result, failed = f"FAILED: {error!r}", True
                print(Path(archive).parent.name, path, result, flush=True)
    sys.exit(failed)


def check(path):
    command("report", path, "--out", "report.html")
    if (path / "trials").is_dir():
        before = len(read_study(path).table)
        command("study", path, "--jobs", 1)
        assert len(read_study(path).table) >= before > 0
        return f"{before} trials"
    before = max(read_run(path).times, default=0)  # a run can be killed before its first record
    command("resume", path, "--moves", int(before) + 3)
    after = read_run(path)
    assert after.ended
    assert after.times[-1] > before
    return f"resumed from {before:g} to {after.times[-1]:g}"


def command(*words):
    result = CliRunner().invoke(app, list(map(str, words)), catch_exceptions=False)
    assert result.exit_code == 0, result.stderr


if __name__ == "__main__":
    main()
