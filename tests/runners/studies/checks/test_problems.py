"""A study reports all its problems in one message, before anything is played."""

from pathlib import Path

import pytest

from nashgossip.runners import ExperimentError, study
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.checks.schema_problems import valid_part

MISTAKES = """
experiment: ring
seeeds: 2
curves: perhaps
set: {play.runner: rounds, play.movs: 3, play.measure: -1}
variants:
  graph:
    a: {topology.generatr: ring}
    b: {topology.generator: rnig}
    c: {topology.generator: regular, topology.arguments: {n: 3, d: 4}}
vary:
  graph: [a, b, c]
  alpha.self_wieght: [0.1, 0.2]
  play.samples: [0, -5, 10, 20]
  network.latency: [0, 1, 2]
measure: [grph]
objective: max:acuracy
figures:
  f: {x: graf, y: mesured_rate, xscale: log}
"""

EXPECTED = [
    "curves: Input should be a valid boolean",
    "unknown key 'seeeds'",
    "unknown key 'figures.f.xscale'",
    "set: unknown key 'play.movs'",
    "set: play.measure: Input should be greater",
    "vary: unknown key 'alpha.self_wieght'",
    "vary: play.samples: Input should be greater",
    "variants.graph.a: unknown key 'topology.generatr'",
    "at 12 of 18 settings (first: graph=a, play.samples=10, network.latency=1): network.latency is set",
    "unknown generator 'rnig'",
    "unknown study metric 'grph'",
    "'acuracy', which is not in table.parquet; did you mean 'accuracy_mean'?",
    "figure 'f' asks for column 'graf'",
    "figure 'f' asks for column 'mesured_rate'",
    "regular refuses n=3, d=4",
]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def refusal(source, error=StudyError):
    with pytest.raises(error) as raised:
        study(source, out="out", jobs=1)
    assert not Path("out").exists()
    return str(raised.value).splitlines()


@pytest.mark.slow
def test_each_mistake_is_listed_once():
    Path("s.yaml").write_text(MISTAKES)
    heading, *lines = refusal("s.yaml")
    assert heading == f"study s has {len(EXPECTED)} problems:"
    assert [sum(text in line for line in lines) for text in EXPECTED] == [1] * len(EXPECTED)


def test_one_mistake_keeps_its_error():
    (line,) = refusal({"experiment": "ring", "vary": {"play.samples": [0, -1, 5]}}, ExperimentError)
    assert "play.samples: Input should be greater" in line


@pytest.mark.parametrize("experiment", ["experiment: none.yaml", "experiment: {topology: {generatr: ring}}", ""])
def test_an_invalid_experiment_hides_no_other_problem(experiment):
    Path("s.yaml").write_text(f"{experiment}\nset: {{play.moves: 0}}\nobjective: max:acuracy")
    message = "\n".join(refusal("s.yaml", ValueError))
    assert all(text in message for text in ("- experiment", "play.moves", "'acuracy'"))


@pytest.mark.parametrize(
    ("keys", "problems"),
    [
        ({"seeds": "many"}, 1),
        ({1.5: 2, None: 3}, 2),
        ({"budget": {"bytes": "1 MB"}, "curves": False}, 1),
        ({"figures": {"f": {"kind": "curve", "y": "accuracy"}, "g": {"x": "seed"}}}, 2),
        ({"claim": {"says": "s", "source": "s", "expected": [{"of": "bytes"}]}}, 1),
    ],
)
def test_removing_an_invalid_key_causes_no_further_problem(keys, problems):
    assert 1 <= len(valid_part({"experiment": "ring", **keys})[1]) <= problems


@pytest.mark.slow
def test_a_graph_that_cannot_be_built_is_reported_before_the_other_points_are_played(caplog):
    def check(*_):
        assert "trials will fail at topology.arguments.n=3: regular refuses" in caplog.text

    fixed = {"topology.generator": "regular", "play.moves": 2}
    content = {"experiment": "ring", "set": fixed, "vary": {"topology.arguments.n": [3, 5]}, "seeds": 1}
    found = study(content, out="out", jobs=1, on_start=check)
    assert (found.failed, len(found.table)) == (1, 2)


def test_a_self_weight_outside_its_range_is_among_the_problems():
    lines = refusal({"experiment": "ring", "seeeds": 2, "vary": {"alpha.self_weight": [0.2, 1.7]}})
    assert "at alpha.self_weight=1.7: alpha.self_weight is 1.7" in lines[-1]
