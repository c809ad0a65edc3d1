"""Parameters between Ray actors."""

import numpy as np
import pytest

from nashgossip.games import Exchange
from nashgossip.runners import Deployment, cluster, rounds

from ....ray_runs import ray_session
from ....trees import frozen
from .games import gaussians, private_means

pytestmark = pytest.mark.slow

TWO_PROCESSES = Deployment(players_per_actor=3, rate=None)


@pytest.fixture(scope="module", autouse=True)
def session():
    with ray_session():
        yield


@pytest.mark.parametrize("exchange", ["push-sum", Exchange("fedavg", {"fraction": 0.5})])
def test_synchronous_ray_equals_rounds(exchange):
    options = {"seed": 3, "moves": 5, "keep_states": True}
    *_, plain = rounds(gaussians(exchange), **options)
    *_, last = cluster(gaussians(exchange), mode="synchronous", deployment=TWO_PROCESSES, **options)
    assert frozen(last.states) == frozen(plain.states)
    assert (last.messages, last.bytes) == (plain.messages, plain.bytes)


def test_asynchronous_push_sum_stays_within_the_private_means_and_mixes_them():
    game = gaussians(Exchange("push-sum", rate=0))
    *_, last = cluster(game, seed=0, moves=20, deployment=TWO_PROCESSES)
    own = private_means(game)
    assert ((own.min(axis=0) < last.means) & (last.means < own.max(axis=0))).all()
    assert not np.isclose(last.means, own).any()
