"""The terminal gives a reason for an unmeasured convergence rate only if the reason is known."""

import pytest

from nashgossip.runners import build_game, load_experiment, play
from nashgossip.runners.cli.output.summary import _why_no_rate


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (["topology.arguments.n=1001"], "not measured for more than 1,000 players"),
        (["play.samples=1"], "it reaches the noise floor too soon to measure this"),
        (["play.samples=10000", "model.start=reference"], "not measured"),  # too few moves
    ],
)
def test_reason_for_an_unmeasured_rate(settings, expected):
    plan = load_experiment("ring", ["data.rows=5", "data.holdout=0", "play.samples=5", *settings])
    outcome = play(build_game(plan), moves=1)
    assert outcome._answer().details["speed"] == "the distance should shrink by 30 % per round"
    assert _why_no_rate(outcome) == expected
