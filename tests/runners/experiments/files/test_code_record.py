"""Stored runs after the user's classes and functions have changed."""

import sys
from pathlib import Path
from types import ModuleType

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.runners import ExperimentError, audit_run, classify, generate, read_run, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.topology._support import names

from ...cli.pictures import no_pictures as no_pictures

CELL = """
import numpy as np
from sklearn.naive_bayes import GaussianNB

SCALE = 1
FITS = []

class Normal:
    def fit(self, frame):
        self.mean, self.std = frame.mean(), frame.std() * SCALE
    def sample(self, n):
        return np.random.normal(self.mean, self.std, (n, len(self.mean)))

class Counting(Normal):
    def fit(self, frame):
        FITS.append(len(frame))
        super().fit(frame)

class Bayes(GaussianNB):
    def predict_proba(self, X):
        return super().predict_proba(X) ** 1

def moves(player):
    return 1
"""
EDITED = CELL.replace("frame.std() *", "frame.std() / 10 *")


@pytest.fixture(autouse=True)
def notebook(tmp_path, monkeypatch):
    """A module without a file, as that of a notebook is."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(names, "_TRUSTED", [])
    monkeypatch.setitem(sys.modules, "cells", ModuleType("cells"))
    execute(CELL)
    rows = {"u": np.random.default_rng(0).normal(0, 10, 120), "y": ["a", "b"] * 60}
    pd.DataFrame(rows).to_csv("t.csv", index=False)
    return sys.modules["cells"]


def execute(source):
    exec(source, vars(sys.modules["cells"]))


def played(kind, **settings):
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": "t.csv", "label": "y", "holdout": 0.4},
        "model": {"kind": kind},
        "play": {"moves": 1, "samples": 20, "measure": 0, "baseline": False},
    }
    return run_experiment(experiment, settings, out="run", progress=False)


def changes(caplog):
    """Returns the names of which a warning was logged since the last call."""
    found = {record.args[0] for record in caplog.records if record.name.endswith("code_record")}
    caplog.clear()
    return found


def call(command):
    result = CliRunner().invoke(app, command.split())
    assert result.exit_code == 0, result.output
    return result.stderr


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("edit", [EDITED, "SCALE = 0.1", "Normal.sample = lambda self, n: np.zeros((n, 2))"])
def test_generate_warns_of_an_edit_until_it_is_undone(edit, notebook, caplog):
    run = played(notebook.Normal)
    before = generate(run, 0, rows=50).table()
    execute(edit)
    assert not generate(run, 0, rows=50).table().equals(before)
    assert changes(caplog) == {"cells:Normal"}
    execute(f"# A comment.\n{CELL}\nunrelated = 1")
    assert generate(run, 0, rows=50).table().equals(before)
    assert changes(caplog) == set()


@pytest.mark.slow
def test_every_use_of_the_code_warns(notebook, caplog):
    run = played(notebook.Normal, **{"model.personal.kind": notebook.Bayes, "audit.batches": 1})
    execute(EDITED.replace("** 1", "** 2"))
    both = {"cells:Normal", "cells:Bayes"}
    classify(run, "t.csv", player=0)
    assert changes(caplog) == both
    audit_run(run, shadows=0)
    assert changes(caplog) == both
    call("resume run --moves 2")
    assert changes(caplog) == both
    call("report run")  # A report runs none of the user's code.
    assert changes(caplog) == set()
    assert read_run("run").times[-1] == 2


def test_only_the_needed_code_is_checked(notebook, caplog):
    run = played("naive-bayes", **{"play.metrics": {"own": notebook.moves}})
    execute("def moves(player): return 2")
    generate(run, 0, rows=5)
    assert changes(caplog) == set()
    load_stored(run.folder)
    assert changes(caplog) == {"cells:moves"}


def test_what_play_changes_is_no_edit(notebook, caplog):
    run = played(notebook.Counting)
    assert notebook.FITS
    load_stored(run.folder)
    assert changes(caplog) == set()


def test_code_that_cannot_be_hashed_is_reported(notebook, caplog):
    notebook.Normal.stream = (k for k in [])
    load_stored(played(notebook.Normal).folder)
    assert "cells:Normal cannot be checked" in caplog.text


def test_a_damaged_record_is_refused_and_a_missing_one_is_not(notebook):
    run = played(notebook.Normal)
    Path("run/code.json").write_text("[")
    with pytest.raises(ExperimentError, match="code.json"):
        generate(run, 0, rows=5)
    Path("run/code.json").unlink()
    assert len(generate(run, 0, rows=5).table()) == 5
