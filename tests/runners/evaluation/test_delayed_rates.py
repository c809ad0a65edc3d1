"""A fleet has no replay, so its convergence rate is compared with the formula for delay and loss."""

import numpy as np
import pytest

from nashgossip import play
from nashgossip.games.fleet import FleetSchedule
from nashgossip.games.fleet.game import FleetGame
from nashgossip.runners import Fleet, load_experiment
from nashgossip.runners.experiments.prepare import prepare

EXPERIMENT = [
    "topology={generator: regular, arguments: {n: 200, d: 4}, seed: 1}",
    "play={runner: fleet, mode: asynchronous, samples: 100000, measure: 0}",
    "network.compute={kind: exponential}",
]


@pytest.mark.parametrize("as_arrays", [False, True])
@pytest.mark.parametrize(("delay", "loss", "rate"), [(1.0, 0.0, -0.1702), (0.0, 0.5, -0.15), (0.5, 0.75, -0.0689)])
def test_measured_and_predicted_rate_include_delay_and_loss(as_arrays, delay, loss, rate):
    game = prepare(load_experiment("ring", EXPERIMENT)).game
    game = FleetGame.of(game) if as_arrays else game
    engine = Fleet(FleetSchedule("poisson", delay=delay, loss=loss), precision="float64")
    outcomes = [play(game, engine, moves=40, seed=seed) for seed in range(6)]
    assert [outcome.prediction.rate for outcome in outcomes] == pytest.approx([rate] * 6, abs=1e-4)
    measured = [outcome.rate for outcome in outcomes]
    error = np.std(measured, ddof=1) / np.sqrt(len(measured))
    assert error < 0.05 * -rate
    assert np.mean(measured) == pytest.approx(rate, abs=4 * error)
