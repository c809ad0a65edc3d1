"""A run that is resumed just before its end has all the results of an uninterrupted run."""

import json
import shutil

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.storage.tree_files import write_tree

from ..cli.pictures import no_pictures as no_pictures
from .test_resume import call, timeless

RING = ["ring", "topology.arguments.n=5", "play.samples=100"]
POISONED = [*RING, 'conduct.players={"1": {kind: poisoner, how: shift, by: 3}}']
TABLE = """\
topology: {generator: complete, arguments: {n: 2}}
data: {source: table, file: rows.csv}
play: {runner: rounds, samples: 100, measure: 200}
"""
MODELS = """\
import numpy as np

class Mean:
    def __init__(self, space):
        self.space, self.mean_parameters = space, np.zeros(2)

    def learn(self, sources, rng):
        self.mean_parameters = sum(s.weight * s.batch.matrix().mean(axis=0) for s in sources)

    def generate(self, n, rng):
        return self.space.batch(dict(zip(self.space.names, rng.normal(self.mean_parameters, 1, (n, 2)).T)))

    def state(self):
        return {"mean": self.mean_parameters}

    def load(self, state):
        self.mean_parameters = state["mean"]

class CopiesAtFirst(Mean):
    rows = None

    def learn(self, sources, rng):
        self.rows = sources[0].batch if len(sources) == 1 else None

    def generate(self, n, rng):
        return super().generate(n, rng) if self.rows is None else self.rows.select(rng.integers(len(self.rows), size=n))
"""
CASES = {
    "poisoner": (POISONED, "misleading sender"),
    "defence": ([*POISONED, "defence={trust: {}}"], "predicted_shift_rms"),
    "copies": (["table.yaml", "model.kind=late_models:CopiesAtFirst", "model.release=public"], "before the first move"),
    "no closed form": (["table.yaml", "model.kind=late_models:Mean"], "late mean"),
    "delays": ([*POISONED, "play.runner=virtual", "network={latency: 1, compute: {kind: exponential}}"], "misleading"),
}


@pytest.fixture(autouse=True)
def desk(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    pd.DataFrame(np.random.default_rng(0).normal(size=(400, 2)), columns=["a", "b"]).round(4).to_csv(
        "rows.csv", index=False
    )
    (tmp_path / "table.yaml").write_text(TABLE)
    (tmp_path / "late_models.py").write_text(MODELS)


def results(folder, *arguments):
    result = call(*arguments, "--trust", "late_models")
    assert result.exit_code == 0, result.output
    files = {file.stem: json.loads(file.read_text("utf-8")) for file in folder.glob("*.json")}
    return {**files, "summary": timeless(files["summary"]), "about": None, "inputs": None}


def run(folder, moves, source, *settings):
    return results(folder, "run", source, f"--out={folder}", f"--moves={moves}", *(f"--set={s}" for s in settings))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("case", CASES)
def test_resuming_before_the_last_move_gives_the_same_results(case, tmp_path):
    settings, finding = CASES[case]
    whole = run(tmp_path / "whole", 20, *settings)
    assert finding in json.dumps(whole)
    folder = shutil.copytree(tmp_path / "whole", tmp_path / "run", ignore=shutil.ignore_patterns("summary.json"))
    assert results(folder, "resume", "run") == whole


@pytest.mark.slow
def test_a_run_that_is_extended_twice_gives_the_same_results(tmp_path):
    run(tmp_path / "run", 14, *POISONED)
    results(tmp_path / "run", "resume", "run", "--moves=18")
    assert results(tmp_path / "run", "resume", "run", "--moves=20") == run(tmp_path / "whole", 20, *POISONED)


@pytest.mark.slow
def test_an_older_checkpoint_finds_the_poisoner_from_the_remaining_records(tmp_path):
    run(tmp_path / "run", 18, *POISONED)
    store = CheckpointStore(tmp_path / "run", "checkpoints")
    number, saved = store.latest()
    del saved["evaluation"]
    write_tree(store.file(number), saved)
    diagnosis = results(tmp_path / "run", "resume", "run", "--moves=20")["diagnosis"]
    assert [s["players"] for s in diagnosis["signatures"] if s["name"] == "misleading sender"] == [["1"]]
