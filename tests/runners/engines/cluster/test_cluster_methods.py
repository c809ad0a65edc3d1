"""Peer samplers, weighting rules and player metrics of users on Ray."""

import numpy as np
import pytest

from nashgossip.agents import ModelError
from nashgossip.games import Gossip
from nashgossip.runners import Deployment, Measurements, play

from ....extending import methods
from ....ray_runs import ray_session


@pytest.fixture(scope="module", autouse=True)
def session():
    with ray_session(models=methods):
        yield


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "settings",
    [
        {"gossip": Gossip(order=methods.Oldest), "rule": methods.Momentum()},
        {"rule": {"kind": "learned", "options": {"neighbours": 1}}},
        {"gossip": Gossip(sampling="stratified", encoding="compact-16")},
    ],
    ids=["own", "learned", "compact"],
)
def test_synchronous_run_equals_rounds(settings):
    game = methods.ring(**settings, metrics={"calls": methods.Calls})
    options = {"moves": 6, "seed": 2, "measurements": Measurements(count=4)}
    here = play(game, **options)
    there = play(game, "ray", mode="synchronous", deployment=Deployment(players_per_actor=2), **options)
    assert np.array_equal([v.mean for v in there.last.players], [v.mean for v in here.last.players])
    assert there.summary()["metrics"] == here.summary()["metrics"]
    assert there.last.bytes == here.last.bytes
    if "rule" in settings:
        assert there.frame("weights").equals(here.frame("weights"))


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("mode", "policy"), [("asynchronous", "skip"), ("synchronous", "skip")])
def test_failing_rule_ends_the_run_under_any_policy(mode, policy):
    deployment = Deployment(players_per_actor=4, on_failure=policy, rate=200.0)
    with pytest.raises(ModelError, match=r"weighting rule \S+:negative_at_five failed for player 2 at move 5"):
        play(methods.ring(rule=methods.negative_at_five), "ray", mode=mode, moves=10**6, deployment=deployment)
