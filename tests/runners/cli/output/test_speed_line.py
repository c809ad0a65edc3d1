"""The terminal gives a reason for an unmeasured convergence rate only if the reason is known."""

import pytest

from nashgossip.runners import build_game, load_experiment, play
from nashgossip.runners.cli.output.summary import _speed


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (["topology.arguments.n=1001"], "predicted 30 %; not measured for more than 1,000 players"),
        (["play.samples=1"], "predicted 30 %; the distance reaches the noise floor too soon to measure it"),
        (["play.samples=10000", "model.start=reference"], "not measured, predicted 30 %"),  # too few moves
    ],
)
def test_reason_for_an_unmeasured_rate(settings, expected):
    plan = load_experiment("ring", ["data.rows=5", "data.holdout=0", "play.samples=5", *settings])
    outcome = play(build_game(plan), moves=1)
    assert _speed(outcome, outcome.prediction.rate) == expected
