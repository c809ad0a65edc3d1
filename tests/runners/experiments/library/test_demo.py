"""The experiments `mixed-models`, which `make demo` plays, and `demo` reach the predicted equilibrium."""

import json

import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.prepare import prepare


def test_mixed_models_gossip_on_ray_in_simulated_time():
    play = load_experiment("mixed-models").play
    assert (play.runner, play.mode, play.clock) == ("ray", "asynchronous", "simulated")


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(3))
def test_mixed_models_converge_gain_and_write_a_report(seed, tmp_path):
    command = f"run mixed-models --report --json --runner virtual --seed {seed} --out {tmp_path}/run"
    result = CliRunner().invoke(app, command, catch_exceptions=False)
    summary = json.loads(result.stdout)
    assert summary["outcome"] == "converged"
    assert summary["mmd"]["model_error"] < summary["mmd"]["first_error"]  # Mixing averages the protection.
    assert len(summary["gain"]["pooled"]["accuracy"]["gained"]) == 10
    report = tmp_path / "run/report.html"
    assert result.stderr.endswith(f"report: {report}\n")
    assert "low-rank-mixture, conditional-gaussian" in report.read_text("utf-8")


def test_demo_plays_synchronous_rounds_on_ray():
    play = load_experiment("demo").play
    assert (play.runner, play.mode) == ("ray", "synchronous")


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in (2, 3))])
def test_demo_converges_as_predicted(seed):
    settings = ["play.runner=rounds", "play.measure=0", "play.baseline=false", f"seed={seed}"]
    steps = prepare(load_experiment("demo", settings)).playthrough()
    for _ in steps:
        pass
    outcome = steps.outcome()
    assert outcome.outcome == "converged"
    assert "as theory predicts" in outcome.headline
