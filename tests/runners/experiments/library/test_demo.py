"""The experiment of `make demo` reaches the predicted equilibrium."""

import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare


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
