"""A fleet has no replay, so its convergence rate is compared with the formula for delay and loss."""

import networkx as nx
import numpy as np
import pytest

from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, play
from nashgossip.games.fleet import FleetSchedule, array_graph, synthetic_fleet
from nashgossip.games.fleet.game import FleetGame
from nashgossip.runners import Fleet

RATES = [
    ("start", 1.0, 0.0, -0.1142),
    ("start", 0.0, 0.0, -0.1633),
    ("start", 0.0, 0.5, -0.1077),
    ("start", 0.5, 0.75, -0.0586),
    ("end", 1.0, 0.0, -0.1702),
    ("end", 0.0, 0.5, -0.15),
    ("end", 0.5, 0.75, -0.0689),
]
"""The reading, the delay, the loss, and the root s of s + p = 0.7 p exp(−s delay) with p = 1 − loss.

If moves read at their start, the left side is (s + 1)(s + p).
"""


def engine(read_at, delay, loss):
    return Fleet(FleetSchedule("poisson", delay=delay, loss=loss, read_at=read_at), precision="float64")


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("read_at", "delay", "loss", "rate"), RATES)
def test_measured_rate_leaves_out_the_faster_start(read_at, delay, loss, rate):
    rng = np.random.default_rng(0)
    game = synthetic_fleet(
        Gaussian((2,)), array_graph("array_k_out", rng, n=2000, k=8), rng, start="common", spread=4.0
    )
    measured = [play(game, engine(read_at, delay, loss), moves=30, seed=seed).rate for seed in range(6)]
    error = np.std(measured, ddof=1) / np.sqrt(len(measured))
    assert error < 0.05 * -rate
    assert np.mean(measured) == pytest.approx(rate, abs=4 * error)


@pytest.mark.slow
@pytest.mark.parametrize(("read_at", "delay", "loss", "rate"), RATES)
def test_game_of_player_objects_has_the_rates_of_its_arrays(read_at, delay, loss, rate):
    graph, rng = attach_alpha(nx.complete_graph(20), self_weight=0.3), np.random.default_rng(0)
    data = {i: rng.normal(100.0, 1.0, (20, 2)) for i in graph}
    game = Game(graph, {i: PlayerSpec(Gaussian((2,)), data=data[i], start="reference") for i in graph})
    objects, arrays = (play(one, engine(read_at, delay, loss), moves=20, seed=0) for one in (game, FleetGame.of(game)))
    assert [objects.prediction.rate, arrays.prediction.rate] == pytest.approx([rate, rate], abs=1e-4)
    assert objects.rate == pytest.approx(arrays.rate)
