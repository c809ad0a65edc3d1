"""A run on the user's data has the same results on the engine that it chooses as in one process."""

import json
import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from nashgossip.topology._support.machine_limits import usable_cpus

PREFERS_RAY = """
from nashgossip.runners.cli.main import main
from nashgossip.runners.experiments import processes
processes.START_SECONDS = processes.LEAST_SECONDS = 0.0
processes.LEAST_PROCESS_SECONDS = 0.01
main()
"""


def run(*arguments):
    """Runs the command with the default number of threads, and returns its summary without the time."""
    variables = {name: value for name, value in os.environ.items() if not name.endswith("_THREADS")}
    variables.pop("RAY_ADDRESS", None)
    command = [sys.executable, "-c", PREFERS_RAY, "run", *arguments, "--json"]
    done = subprocess.run(command, capture_output=True, text=True, env=variables, timeout=900)
    assert done.returncode == 0, done.stderr
    summary = json.loads(done.stdout)
    del summary["seconds"]
    return summary


def results(folder):
    """Returns the files of a run that hold no time and no setting of the engine."""
    patterns = (
        "players.json",
        "scores.json",
        "quality.json",
        "models/**/*.*",
        "personal/**/*.*",
        "published/*",
        "sheets/*",
    )
    return {file.relative_to(folder): file.read_bytes() for one in patterns for file in Path(folder).glob(one)}


@pytest.mark.slow
@pytest.mark.skipif(usable_cpus() < 2, reason="Ray is chosen only with two CPUs")
@pytest.mark.parametrize("file", ["table.csv", "images.npz"])
def test_results_do_not_depend_on_the_chosen_engine(file, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    y = np.arange(300) % 3
    table = np.c_[rng.normal(size=(300, 4)) + y[:, None], y]
    np.savetxt("table.csv", table, "%.4g", ",", header="a,b,c,d,y", comments="")
    np.savez("images.npz", x=(rng.integers(200, size=(300, 28, 28)) + 9 * y[:, None, None]).astype(np.uint8), y=y)

    options = [file, "--label", "y", "--set", "play.samples=300"]
    chosen = run(*options, "--out", "chosen")
    single = run(*options, "--out", "single", "--runner", "rounds")
    assert (chosen.pop("runner"), single.pop("runner")) == ("ray", "rounds")
    assert chosen == single
    assert chosen["leak"]["auc"] is not None
    assert {file.parts[0] for file in results("chosen")} >= {"players.json", "models", "published"}
    assert results("chosen") == results("single")
    for written in (f"{Path(file).stem}.yaml", "chosen/experiment.yaml"):
        assert "runner: ray" in Path(written).read_text("utf-8")
