"""A run with a time limit uses nothing that happened after it."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest

from nashgossip.runners import Duration, Link, Network, Virtual, play, virtual

from ....agents.exchange.parameters.games import gaussians
from ....random_simulations import comparable, random_simulation

MODES = ["asynchronous", "synchronous", "neighbours"]


@pytest.mark.slow_after(8)
@pytest.mark.parametrize("seed", range(40))
def test_events_after_the_limit_change_nothing(seed):
    game, options = random_simulation(seed)
    network = options["network"]
    limit = network.compute.average * (0.3, 1.3, 2.9, 4.4)[seed % 4]
    options |= {"time_limit": limit, "moves": 50}
    failures = tuple((limit * 1.000001, player, "down") for player in game.players)
    never = tuple((1e9, player, "down") for player in game.players)
    runs = [
        list(virtual(game, **options | {"network": replace(network, events=(*network.events, *events))}))
        for events in (never, failures)
    ]
    assert comparable(runs[0]) == comparable(runs[1])
    *earlier, last = runs[0]
    assert last.simulated_time == limit
    assert last.has_measurement
    assert last.states
    assert (np.diff([one.time for one in runs[0]]) > 0).all()
    assert all(one.simulated_time < limit for one in earlier)


@pytest.mark.parametrize("every", [1, 4])
@pytest.mark.parametrize(
    ("mode", "limit", "fast", "slow"),
    [
        ("synchronous", 0.05, 0, 0),
        ("synchronous", 2.0, 2, 2),
        ("synchronous", 2.05, 2, 2),
        ("synchronous", 2.5, 3, 2),
        ("asynchronous", 0.3, 3, 0),
        ("asynchronous", 2.55, 25, 2),
    ],
)
def test_only_moves_that_end_within_the_limit_count(mode, limit, fast, slow, every):
    game = gaussians("data")
    network = Network(0.1, speed={game.players[0]: 0.1})
    outcome = play(game, Virtual(network, every=every, mode=mode, time_limit=limit), moves=100)
    assert [player.moves for player in outcome.players] == [slow] + [fast] * (len(game.players) - 1)
    assert outcome.last.simulated_time == limit
    assert outcome.summary()["simulated_time"] == limit


@pytest.mark.parametrize("mode", MODES)
def test_a_limit_that_is_not_reached_changes_no_model(mode):
    network = Network(Duration("exponential", 1.0), link=Link(0.3))
    run = partial(virtual, gaussians("data"), seed=0, moves=4, mode=mode, network=network)
    assert comparable(run(time_limit=1000.0)) == comparable(run())
