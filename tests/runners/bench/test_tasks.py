"""Tuning, budgets and paired differences, on small copies of the tasks."""

import copy
import runpy
import sys
from pathlib import Path

import numpy as np
import pytest

from nashgossip.games import load_dataset
from nashgossip.runners import read_study
from nashgossip.runners.bench.halves import load_half
from nashgossip.runners.bench.method_file import Entry
from nashgossip.runners.bench.run import run_benchmark
from nashgossip.runners.bench.suite import BenchmarkError, load_suite
from nashgossip.runners.bench.task import load_task

tune = runpy.run_path(str(Path(__file__).parents[3] / "benchmarks" / "suite.py"))["tune"]

SUITE = load_suite()
FEDAVG = {"baseline": {"FedAvg, once": {"play.exchange": "fedavg"}}}


@pytest.fixture
def small(monkeypatch):
    """Adds the task `small`, with three players, and with changes to its experiment and its other fields."""
    monkeypatch.setattr("nashgossip.topology._support.names._TRUSTED", [])

    def add(sections=None, **fields):
        task = SUITE.tasks["slow-ring"]
        experiment = copy.deepcopy(task.experiment) | {"play": {"moves": 1, "samples": 50}} | (sections or {})
        experiment["topology"]["arguments"]["n"] = 3
        fields = {"experiment": experiment, "seeds": 2, "membership": False, "candidates": FEDAVG} | fields
        monkeypatch.setitem(SUITE.tasks, "small", task.model_copy(update=fields))

    yield add
    sys.modules.pop("my_method", None)


def play(out, **arguments):
    return {row.method: row for row in run_benchmark(["small"], out=out, jobs=1, **arguments)[0].rows}


def test_halves_divide_the_rows():
    halves = [load_half(of="digits", half=half) for half in ("validation", "test")]
    validation, test, whole = ({x.tobytes() for x in one.batch["x"]} for one in (*halves, load_dataset("digits")))
    assert validation | test == whole
    assert not validation & test


@pytest.mark.slow
def test_tuning_chooses_the_best_candidate_on_validation_rows(small, tmp_path):
    small(candidates={"alone": {str(value): {"model.smoothing": value} for value in (0.001, 5.0, 1000.0)}})
    assert tune(SUITE, "small", tmp_path / "out", 1)["alone"].chosen == "5.0"
    assert "half: validation" in (tmp_path / "out" / "study.yaml").read_text()


@pytest.mark.slow
def test_candidate_beyond_the_budget_stops_tuning(small, tmp_path):
    small(candidates={"game": {"short": {}, "long": {"play.moves": 3}}}, seconds=2)
    with pytest.raises(BenchmarkError, match=r"'game - long' of small has no result .* the budget is 2\)"):
        tune(SUITE, "small", tmp_path / "out", 1)


@pytest.mark.slow
def test_game_and_entry_are_compared_with_the_baseline_seed_by_seed(small, tmp_path):
    small()
    game = play(tmp_path / "out")["game"]
    trials = read_study(tmp_path / "out" / "studies" / "small").frame().set_index(["method", "seed"]).quality
    differences = trials["game"] - trials["baseline"]
    assert (game.lead, game.lead_error) == pytest.approx((differences.mean(), differences.sem()))
    assert "(FedAvg)</td>" in (tmp_path / "out" / "report.html").read_text("utf-8")
    (tmp_path / "my_method.py").write_text("METHOD = {'model.smoothing': 1.0}")
    entry = play(tmp_path / "entry", method=tmp_path / "my_method.py", against=tmp_path / "out")["my_method"]
    assert (entry.lead, entry.lead_error) == (game.lead, game.lead_error)


@pytest.mark.slow
def test_personal_model_is_scored_on_the_same_rows_as_a_generator(small, tmp_path):
    candidates = {"game": {"personal": {"model.personal.kind": "same"}}}
    sections = {"play": {"moves": 1, "baseline": True}}
    small(sections, quality="personal log-likelihood", seeds=1, candidates=candidates)
    rows = play(tmp_path / "out")
    trials = read_study(tmp_path / "out" / "studies" / "small").frame().set_index("method")
    assert rows["game"].quality - rows["alone"].quality == pytest.approx(trials.gain_mean["game"])


def test_entry_cannot_evade_the_privacy_budget_of_a_task(small):
    small({"privacy": {"epsilon": 100.0, "secret": False}})
    task = load_task(SUITE, "small")
    assert Entry("entry", {"privacy.epsilon": np.inf}, "").obstacle(task) == "the task fixes the privacy budget"
    assert "privacy budget" in Entry("entry", {"alpha.rule": "learned"}, "").obstacle(task)
    assert Entry("entry", {"play.samples": 5}, "").obstacle(task) is None


def test_entry_with_balanced_messages_replaces_the_stratified_ones_of_a_task(small):
    small()
    task = load_task(SUITE, "small")
    assert task.experiment(Entry("entry", {"gossip.balanced": True}, "").on(task)).gossip.sampling == "independent"


@pytest.mark.slow
def test_rule_that_reads_private_rows_fails_a_private_task_only_if_that_is_named(small, tmp_path, monkeypatch):
    for name, task in SUITE.tasks.items():
        monkeypatch.setitem(SUITE.tasks, name, task.model_copy(update={"default": False}))
    small({"privacy": {"epsilon": 1000.0, "secret": False}}, seeds=1, default=True)
    file = tmp_path / "my_method.py"
    file.write_text("def rule(context):\n    return len(context.data), context.alpha\nMETHOD = {'alpha.rule': rule}")
    for tasks in ([], ["small"]):
        row = run_benchmark(tasks, method=file, out=tmp_path / "out", jobs=1)[0].rows[-1]
        assert "must not depend on its private rows" in row.reason
        assert row.failed == bool(tasks)


@pytest.mark.slow
def test_time_includes_the_training_of_a_personal_network(small, tmp_path):
    pytest.importorskip("torch")
    sections = {
        "data": {"source": "digits", "test_share": 0.2, "holdout": 0.0},
        "model": {"kind": "naive-bayes", "personal": {"kind": "mlp", "sample": 1, "options": {"steps": 50}}},
        "network": {"example_time": "1 ms"},
    }
    small(sections, quality="test accuracy", seeds=1)
    rows = play(tmp_path / "out")
    trials = read_study(tmp_path / "out" / "studies" / "small").frame().set_index("method")
    assert rows["game"].quality == trials.accuracy_mean["game"]
    assert rows["game"].simulated_time == pytest.approx(trials.simulated_time["game"] + 50 * 64 * 0.001)
    assert rows["baseline"].simulated_time == trials.simulated_time["baseline"]
