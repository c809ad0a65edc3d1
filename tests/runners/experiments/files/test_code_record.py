"""Stored runs after the user's classes and functions have changed."""

import json
import linecache
import sys
from functools import partial
from pathlib import Path
from types import ModuleType

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.agents import ModelError
from nashgossip.runners import ExperimentError, audit_run, classify, generate, load_personal, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.topology._support import names

from ...cli.pictures import no_pictures as no_pictures

CELL = """
import numpy as np
from sklearn.naive_bayes import GaussianNB

SCALE = 1
POWER = 1
FITS = []
RNG = np.random.default_rng()

class Normal:
    def fit(self, frame):
        self.mean, self.std = frame.mean(), frame.std() * SCALE
    def sample(self, n):
        return np.random.normal(self.mean, self.std, (n, len(self.mean)))

class Counting(Normal):
    def fit(self, frame):
        FITS.append(len(frame))
        RNG.random()
        super().fit(frame)

class Loading(Normal):
    def __init__(self, weights):
        self.scale = np.load(weights)

class Bayes(GaussianNB):
    def predict_proba(self, X):
        return super().predict_proba(X) ** POWER

def moves(player):
    return 1
"""
EDITED = CELL.replace("frame.std() *", "frame.std() / 10 *")
FORMATTED = (
    CELL.replace("(n, len(self.mean))", "(\n n,  # rows\n len(\n self.mean),\n)")
    .replace("frame.mean(), frame.std() * SCALE", "(\n frame.mean(),\n frame.std() * SCALE,\n)")
    .replace("self.mean, self.std = ", "(self\n.mean, self\n.std) = ")
)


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


def call(command, status=0):
    result = CliRunner().invoke(app, command.split())
    assert result.exit_code == status, result.output
    return result.stderr


def rows(run):
    return generate(run, 0, rows=50).table()


def changed(name):
    return pytest.raises(ExperimentError, match=f"{name}.* has changed since run was played")


def edit_json(file, change):
    Path(file).write_text(json.dumps(change(json.loads(Path(file).read_text()))))


def as_of_python_2():
    """Gives the run the record that another version of Python, with other bytecode, would have written."""
    other = {"digest": "0" * 32, "environment": {"python": "cpython-27"}}
    edit_json("run/code.json", lambda record: {name: entry | other for name, entry in record.items()})


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("edit", [EDITED, "SCALE = 0.1", "Normal.sample = lambda self, n: np.zeros((n, 2))"])
def test_generate_refuses_an_edit_until_it_is_undone(edit, notebook):
    run = played(notebook.Normal)
    before = rows(run)
    execute(edit)
    with changed("cells:Normal"):
        rows(run)
    execute(f"# A comment.\n{CELL}\nunrelated = 1")
    assert rows(run).equals(before)


@pytest.mark.slow
def test_every_use_of_the_code_is_refused(notebook):
    run = played(notebook.Normal, **{"model.personal.kind": notebook.Bayes, "audit.batches": 1})
    execute("POWER = 2")
    for use in (partial(classify, files="t.csv", player=0), partial(load_personal, player=0), audit_run):
        with changed("cells:Bayes"):
            use(run)
    assert "cells:Bayes has changed" in call("resume run --moves 2", status=2)
    call("report run")  # A report runs none of the user's code.


@pytest.mark.slow
def test_a_repaired_run_belongs_to_the_new_code(notebook, caplog):
    execute(CELL.replace("FITS.append(len(frame))", "FITS.append(1 / (len(FITS) < 4))"))
    with pytest.raises(ModelError):
        played(notebook.Counting, **{"play.moves": 5})
    execute(CELL)
    call("resume run")
    assert "cells:Counting has changed" in caplog.text
    execute(CELL)
    assert len(rows("run")) == 50


def test_a_constant_from_another_library_is_an_edit(notebook):
    run = played(notebook.Normal)
    execute("from fractions import Fraction\nSCALE = Fraction(1, 10)")
    with changed("cells:Normal"):
        rows(run)


def test_only_the_needed_code_is_checked(notebook):
    run = played("naive-bayes", **{"play.metrics": {"own": notebook.moves}})
    execute("def moves(player): return 2")
    rows(run)
    with changed("cells:moves"):
        load_stored(run.folder)


def test_what_the_code_changes_itself_and_the_state_of_a_generator_are_no_edits(notebook):
    run = played(notebook.Counting)
    for _ in range(2):
        calls = len(notebook.FITS)
        rows(run)
        assert len(notebook.FITS) > calls
        notebook.RNG.random()
    execute(CELL)
    rows(run)
    execute(EDITED)
    with changed("cells:Counting"):
        rows(run)


def test_what_a_trial_fit_changes_before_play_is_no_edit(notebook):
    execute("Bayes.fit = lambda self, X, y: FITS.append(1) or GaussianNB.fit(self, X, y)")
    run = played("naive-bayes", **{"model.personal.kind": notebook.Bayes})
    assert notebook.FITS
    notebook.FITS.clear()  # As in a new process.
    classify(run, "t.csv", player=0)


def test_a_changed_file_of_weights_is_refused(notebook):
    np.save("scale.npy", 1.0)
    run = played(notebook.Loading, **{"model.options.weights": "scale.npy"})
    rows(run)
    np.save("scale.npy", 2.0)
    with changed("scale.npy"):
        rows(run)


def test_a_model_object_is_refused_after_a_change_of_a_global_value(notebook):
    run = played("naive-bayes", **{"model.personal.kind": notebook.Bayes()})
    classify(run, "t.csv", player=0)
    execute("POWER = 2")
    with changed("Bayes"):
        classify(run, "t.csv", player=0)


@pytest.fixture
def run_cell(monkeypatch):
    """Executes a cell whose source can be looked up, as in a notebook."""

    def run(source):
        monkeypatch.setitem(linecache.cache, "<cell>", (len(source), None, source.splitlines(True), "<cell>"))
        execute(compile(source, "<cell>", "exec"))

    return run


@pytest.mark.parametrize("other_python", [False, True])
def test_formatting_is_no_edit_under_any_python(notebook, run_cell, other_python):
    run_cell(CELL)
    run = played(notebook.Normal)
    before = rows(run)
    if other_python:
        as_of_python_2()
    run_cell(FORMATTED)
    assert rows(run).equals(before)
    run_cell(EDITED)
    with changed("cells:Normal"):
        rows(run)


@pytest.mark.slow
def test_a_moved_module_with_an_unseeded_network_is_unchanged(monkeypatch):
    pytest.importorskip("torch")
    source = "from torch import nn\nclass Net(nn.Sequential): home = __file__\nnet = Net(nn.Linear(1, 2))\n"
    monkeypatch.setattr(names, "_TRUSTED", ["own_net"])

    def install(folder, text):
        Path(folder).mkdir()
        Path(folder, "own_net.py").write_text(text)
        monkeypatch.syspath_prepend(Path(folder).absolute())
        sys.modules.pop("own_net", None)

    install("first", source)
    run = played("naive-bayes", **{"model.personal": {"kind": "own_net:net", "options": {"steps": 2}}})
    before = classify(run, "t.csv", player=0)
    install("moved", source)
    assert classify(run, "t.csv", player=0).equals(before)
    install("edited", source + "net.append(nn.Tanh())")
    with changed("own_net:net"):
        classify(run, "t.csv", player=0)
    del sys.modules["own_net"]


def test_a_run_with_an_older_kind_of_digest_generates(notebook, caplog):
    run = played(notebook.Normal)
    before = rows(run)
    Path("run/code.json").write_text(json.dumps({"cells:Normal": "0" * 32}))
    assert rows(run).equals(before)
    assert "cells:Normal cannot be checked" in caplog.text


def test_code_that_cannot_be_hashed_is_reported_and_its_other_parts_are_compared(notebook, caplog):
    notebook.Normal.stream = (k for k in [])
    run = played(notebook.Normal)
    load_stored(run.folder)
    assert "cells:Normal cannot be checked" in caplog.text
    execute("SCALE = 2")
    with changed("cells:Normal"):
        load_stored(run.folder)


def test_a_damaged_record_is_refused_and_a_missing_one_is_not(notebook):
    run = played(notebook.Normal)
    Path("run/code.json").write_text("[")
    with pytest.raises(ExperimentError, match="code.json"):
        rows(run)
    Path("run/code.json").unlink()
    assert len(rows(run)) == 50
