"""A study reports all its problems in one message, before anything is played."""

from pathlib import Path

import pytest

from nashgossip.runners import ExperimentError, study
from nashgossip.runners.studies import StudyError

MISTAKES = {
    "experiment": "ring",
    "set": {"play.runner": "rounds"},
    "vary": {"topology.generator": ["ring", "rnig"], "play.samples": [10, 0], "network.latency": [0, 1]},
    "objective": "max:acuracy",
    "figures": {"f": {"x": "graf", "y": "mesured_rate"}},
}

EXPECTED = [
    "network.latency=1: the runner 'rounds' does not support a constant latency",
    "play.samples: Input should be greater",
    "unknown generator 'rnig'",
    "'acuracy', which is not in table.parquet; did you mean 'accuracy_mean'?",
    "figure 'f' asks for column 'graf'",
    "figure 'f' asks for column 'mesured_rate'",
]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def refusal(source, error=StudyError):
    with pytest.raises(error) as raised:
        study(source, out="out", jobs=1)
    assert not Path("out").exists()
    return str(raised.value).splitlines()


def test_each_mistake_is_listed_once():
    heading, *lines = refusal(MISTAKES, ExperimentError)
    assert heading == f"study study has {len(EXPECTED)} problems:"
    assert [sum(text in line for line in lines) for text in EXPECTED] == [1] * len(EXPECTED)


def test_one_mistake_keeps_its_error():
    (line,) = refusal({"experiment": "ring", "vary": {"play.samples": [0, 5]}}, ExperimentError)
    assert "play.samples: Input should be greater" in line


def test_an_invalid_experiment_hides_no_problem_of_the_columns():
    content = {"experiment": {"topology": {"generatr": "ring"}}, "objective": "max:acuracy"}
    message = "\n".join(refusal(content, ValueError))
    assert all(text in message for text in ("generatr", "'acuracy'"))


def test_the_points_that_cannot_be_prepared_are_refused_together():
    vary = {"topology.arguments.n": [3, 5], "alpha.self_weight": [0.2, 1.7]}
    _, first, second = refusal({"experiment": "ring", "set": {"topology.generator": "regular"}, "vary": vary})
    assert "topology.arguments.n=3, alpha.self_weight=0.2: regular refuses" in first
    assert "topology.arguments.n=5, alpha.self_weight=1.7" in second


def test_a_key_that_only_a_late_point_uses_is_accepted():
    def stop(*_):
        raise KeyboardInterrupt

    fixed = {"conduct.behaviour.kind": "free-rider", "topology.arguments.n": 3}
    shares = [k / 100 for k in range(1, 15)]
    with pytest.raises(KeyboardInterrupt):
        study({"experiment": "ring", "set": fixed, "vary": {"conduct.share": [*shares, 0.4]}}, jobs=1, on_start=stop)
