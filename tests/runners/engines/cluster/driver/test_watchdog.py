"""The driver learns how many players have finished while it waits for its actors, and which player hangs."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

import pytest

from nashgossip.agents import activity
from nashgossip.agents.models.exponential_family import ExponentialFamilyModel
from nashgossip.agents.player_loops import loop_progress, set_loop_progress
from nashgossip.games import Game
from nashgossip.runners import Deployment, Measurements, play
from nashgossip.runners.engines.cluster import StallError

from .....ray_runs import PAIR, ray_session, ring_game

MODES = [{"mode": "synchronous"}, {"clock": "real"}, {"clock": "simulated"}]


@pytest.fixture(scope="module")
def session():
    with ray_session(sys.modules[__name__]):
        yield


def wait_for(condition):
    until = time.monotonic() + 300
    while not (result := condition()) and time.monotonic() < until:
        time.sleep(0.05)
    return result


class Held:
    """A Gaussian model whose second fit waits until a file exists."""

    def __init__(self, file):
        self._file = file
        self._model = ExponentialFamilyModel(PAIR, smoothing=1.0)
        self._fits = 0
        self.space, self.generate = self._model.space, self._model.generate
        self.state, self.load = self._model.state, self._model.load

    def learn(self, sources, rng):
        self._fits += 1
        if self._fits == 2:
            wait_for(self._file.exists)
        self._model.learn(sources, rng)


@pytest.mark.slow
def test_players_that_have_trained_are_counted_while_another_holds_up_the_round(session, tmp_path):
    file = tmp_path / "go"

    def watch():
        try:
            return wait_for(lambda: (loop := loop_progress()) and loop[:4] == (1, "training", 2, 3))
        finally:
            file.touch()

    set_loop_progress(None)
    options = {"deployment": Deployment(players_per_actor=2), "measurements": Measurements(baseline=False)}
    with ThreadPoolExecutor(1) as pool:
        seen = pool.submit(watch)
        play(ring_game(3, partial(Held, file)), "ray", moves=1, mode="synchronous", **options)
    assert seen.result()
    assert loop_progress().finished == 3


class Hanging(Held):
    """Hangs in the fit `number`, and puts the clock of its process forward by an hour."""

    def __init__(self, number):
        super().__init__(None)
        self._number = number

    def learn(self, sources, rng):
        if self._fits == self._number:
            activity.perf_counter = lambda: time.perf_counter() + 3600
            time.sleep(300)
        self._fits += 1
        self._model.learn(sources, rng)


@pytest.mark.slow
@pytest.mark.parametrize("number", [0, 20])
@pytest.mark.parametrize("mode", MODES)
def test_only_the_player_that_hangs_is_named(session, mode, number):
    game = ring_game(4, partial(Hanging, number))
    with pytest.raises(StallError, match="^player 2 did not move or answer for 600 s; check its model"):
        play(game, "ray", moves=10_000, deployment=Deployment(players_per_actor=3), **mode)


class Slow(Held):
    """Takes a tenth of a second for a fit."""

    def learn(self, sources, rng):
        time.sleep(0.1)
        self._model.learn(sources, rng)


@pytest.mark.exhaustive
@pytest.mark.parametrize("mode", MODES)
def test_a_queue_of_players_may_take_longer_than_the_patience(session, mode):
    ring = ring_game(150)
    model = partial(Slow, None)
    game = Game(ring.graph, {name: replace(spec, model=model, smoothing=0.0) for name, spec in ring.specs.items()})
    outcome = play(game, "ray", moves=1, deployment=Deployment(players_per_actor=150, patience=8), **mode)
    assert sum(player.moves for player in outcome.players) >= 150


def test_the_outer_player_is_busy_again_after_an_inner_call():
    with activity.WaitingFor(lambda: ["outer"]):
        with activity.WaitingFor(lambda: ["inner"]):
            assert activity.busy_players() == ["inner"]
        assert activity.busy_players() == ["outer"]
    assert activity.busy_players() == []
