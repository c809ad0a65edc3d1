"""A move reads its messages at its start by default, so that latency costs time in asynchronous play."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec, StepSize, predict
from nashgossip.games.theory import ClosedForm
from nashgossip.games.theory.schedule import settling_time
from nashgossip.runners import Duration, Link, Network, Virtual, virtual
from nashgossip.topology import attach_alpha

STANDARD_ERRORS = 4
RHO = 0.7


def game_on(graph, dimension=1, **options):
    family = Gaussian((dimension,))
    specs = {i: PlayerSpec(family, data=np.full((1, dimension), 1e6), **options) for i in graph}
    return Game(attach_alpha(graph, 1 - RHO), specs)


def rate_per_second(game, engine):
    """Returns the slope of the log-error from the tenth to the twentieth move."""
    seen = list(engine(game, seed=0, moves=20))
    errors = [np.abs(seen[k].means - 1e6).mean() for k in (10, 20)]
    return np.log(errors[1] / errors[0]) / (seen[20].simulated_time - seen[10].simulated_time)


@pytest.mark.parametrize(("options", "speedup"), [({}, 390 / 400), ({"read_at": "end"}, 390 / 200)])
def test_a_latency_below_the_compute_time_is_free_only_if_moves_read_at_their_end(options, speedup):
    """A hop takes 390 ms with a barrier. Without one, it takes two moves, or one if moves read at their end."""
    game = game_on(nx.cycle_graph(8), start="reference")
    network = Network(compute="200 ms", link=Link("190 ms"), **options)
    free = rate_per_second(game, Virtual(network))
    barrier = rate_per_second(game, Virtual(network, mode="synchronous"))
    assert free / barrier == pytest.approx(speedup, rel=1e-3)
    assert 0.2 * free == pytest.approx(predict(game, Virtual(network).played_schedule(game)).rate, rel=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize(("step", "link"), [(1.0, Link()), (0.5, Link(1.0, loss=0.3))])
def test_the_mean_error_on_poisson_clocks_falls_at_the_predicted_rate(step, link):
    game = game_on(nx.random_regular_graph(4, 200, seed=0), start="reference", step=StepSize(step), samples=1)
    engine = Virtual(Network(Duration("exponential"), link=link))
    schedule = engine.played_schedule(game)
    first = int(2 * settling_time(RHO, step, schedule))
    ratios = []
    for seed in range(8):
        seen = list(engine(game, seed=seed, moves=first + 15))
        ratios.append((seen[-1].means.mean() - 1e6) / (seen[first].means.mean() - 1e6))
    error = np.std(ratios, ddof=1) / np.sqrt(len(ratios))
    assert error < 0.04 * np.mean(ratios)
    assert abs(np.mean(ratios) - np.exp(15 * predict(game, schedule).rate)) < STANDARD_ERRORS * error


@pytest.mark.slow
@pytest.mark.parametrize(("step", "fresh"), [(1.0, False), (0.5, True)])
def test_the_floor_on_poisson_clocks_is_the_predicted_one(step, fresh):
    game = game_on(nx.star_graph(3), 50, step=StepSize(step), gossip=Gossip(fresh=fresh), samples=1)
    engine = Virtual(Network(Duration("exponential")))
    schedule = engine.played_schedule(game)
    errors = ClosedForm.of(game).errors
    squares = []
    for seed in range(10):
        seen = list(engine(game, seed=seed, moves=400))
        squares.append(np.mean([errors(one.means) ** 2 for one in seen[30:]]))
    error = np.std(squares, ddof=1) / np.sqrt(len(squares))
    at_start = predict(game, schedule).noise_floor_rms ** 2
    at_end = predict(game, replace(schedule, read_at="end")).noise_floor_rms ** 2
    assert abs(np.mean(squares) - at_start) < STANDARD_ERRORS * error < abs(np.mean(squares) - at_end)


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_a_barrier_accepts_both_readings_and_plays_the_same(mode):
    game = game_on(nx.cycle_graph(4))
    network = Network(Duration("exponential"), link=Link(0.5))
    *_, default = virtual(game, seed=0, moves=3, network=network, mode=mode)
    *_, other = virtual(game, seed=0, moves=3, network=replace(network, read_at="end"), mode=mode)
    assert np.array_equal(default.means, other.means)
