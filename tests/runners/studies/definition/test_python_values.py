"""Experiments and studies that are written in Python, with dictionaries, arrays and classes."""

import subprocess
import sys
from importlib import import_module

import numpy as np
import pytest

from nashgossip import load_experiment, run_experiment, study
from nashgossip.runners import ExperimentError, build_game, load_study
from nashgossip.topology._support.user_code.identity import identify

X, LABELS = np.arange(120.0).reshape(40, 3), np.arange(40) % 2
PAIR = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "model": {"kind": "empirical"}}


class Own:
    pass


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))


@pytest.mark.parametrize(
    ("name", "values", "text"),
    [
        ("ring", {"moves": np.int64(7)}, "moves=7"),
        ("ring", {"alpha.self_weight": 1e-5}, "alpha.self_weight=0.00001"),
        ("ring", {"gossip.every": None}, "gossip.every=null"),
        ("ring", {"description": "a: b\nc..."}, r'description="a: b\nc..."'),
        ("ring", {"description": "1e3"}, "description='1e3'"),
        ("ring", {"topology.arguments": {"n": 4}}, "topology.arguments={n: 4}"),
        ("fashion", {"images": "10"}, "images=10"),
        ("fashion", {"images": 10}, "images=10"),
        ("digits", {"model.personal.kind": Own}, f"model.personal.kind={__name__}:Own"),
    ],
)
def test_a_dictionary_of_overrides_equals_its_text(name, values, text):
    assert load_experiment(name, values) == load_experiment(name, [text]) == load_experiment(name, text)
    assert load_experiment(name, values) != load_experiment(name)


@pytest.mark.slow
def test_runs_and_studies_take_a_dictionary_of_overrides():
    assert run_experiment("ring", {"moves": 2}).experiment.play.moves == 2
    assert load_study("ring", {"seeds": 2, "moves": 3}) == load_study("ring", ["seeds=2", "moves=3"])
    plan = {"experiment": load_experiment("ring", {"moves": 2}), "vary": {"self_weight": np.linspace(0.5, 1, 2)}}
    found = study(plan, settings={"seeds": range(1)}, jobs=1)
    assert (found.failed, found.table["self_weight"].to_pylist()) == (0, [0.5, 1.0])


def test_values_that_cannot_be_stored_are_refused():
    with pytest.raises(ExperimentError, match=r"play\.moves is <.*expected numbers, strings"):
        load_experiment("ring", {"play.moves": Own()})
    with pytest.raises(ExperimentError, match="'label' of the data holds objects"):
        load_experiment(PAIR, {"data.source": (X, [None] * 40)})


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("rows", [(X, LABELS), [X, list(LABELS)], {"x": X, "label": LABELS}])
def test_arrays_are_a_data_source(rows):
    content = PAIR | {"data": {"source": rows, "holdout": 0.0}}
    plan = load_experiment(content)
    assert plan == load_experiment(PAIR, {"data.source": rows, "holdout": 0.0})
    assert sum(spec.data["label"].sum() for spec in build_game(plan).specs.values()) == LABELS.sum()
    assert not study({"experiment": content, "set": {"moves": 1}, "seeds": 1}, jobs=1).failed


@pytest.mark.parametrize(("folder", "is_edit"), [("site-packages", False), ("project", True)])
def test_the_state_of_a_package_outside_the_environment_is_no_edit(folder, is_edit, tmp_path, monkeypatch):
    (tmp_path / folder).mkdir()
    (tmp_path / folder / f"layers_{is_edit}.py").write_text("class Base:\n    calls = 0\n", "utf-8")
    monkeypatch.syspath_prepend(tmp_path / folder)
    net = type("Net", (base := import_module(f"layers_{is_edit}").Base,), {})
    before = identify(net)
    base.calls += 1
    assert (identify(net) != before) == is_edit


SCRIPT = """
import threading
import nashgossip as ng

lock, FACTOR = threading.Lock(), 7

def seven(*arguments):
    return FACTOR

def locked(*arguments):
    return float(lock.locked())

def play(metric):
    plan = {"experiment": "ring", "set": {"moves": 2, "play.metrics": {"own": metric}}, "measure": ["players"]}
    return ng.study(plan | {"seeds": 2}, jobs=2).frame()

try:
    play(locked)
except ValueError as error:
    print(error)
table = play(seven)
print(table.get("error"))
print(table["own"].tolist())
"""


@pytest.mark.slow
def test_parallel_trials_get_the_definitions_of_the_main_script():
    done = subprocess.run([sys.executable, "-c", SCRIPT], capture_output=True, text=True, timeout=300)
    assert "[7.0, 7.0]" in done.stdout, done.stdout + done.stderr
    assert "__main__:locked cannot be sent to other processes" in done.stdout
