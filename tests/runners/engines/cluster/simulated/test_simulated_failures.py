"""Processes that die, and models that fail or hang, in simulated time on Ray."""

import os
import sys
import threading
from functools import partial

import pytest

from nashgossip.agents import ExponentialFamilyModel, ModelError
from nashgossip.runners import Churn, Deployment, Duration, Link, Measurements, Network, cluster, virtual
from nashgossip.runners.engines.cluster.deployment import Persistence
from nashgossip.runners.engines.cluster.errors import PlayerLostError, StallError
from nashgossip.runners.storage import read_journal

from .....random_simulations import comparable
from .....ray_runs import PAIR, ray_session, ring_game

NETWORK = Network(Duration("exponential", 1.0), link=Link(latency=0.7, loss=0.1, duplication=0.2), churn=Churn(9, 1))
OPTIONS = {"seed": 3, "moves": 12, "network": NETWORK, "keep_states": True, "measurements": Measurements(7, 3)}


class FailsOnce:
    """A Gaussian model that fails at a given event, unless a file says that it already has."""

    def __init__(self, marker, how, when):
        self._inner = ExponentialFamilyModel(PAIR, smoothing=1.0)
        self._marker = marker
        self._how = how
        self._when = when
        self._fits = 0
        self.space = PAIR.space

    def learn(self, sources, rng):
        self._fail_at(self._fits)
        self._fits += 1
        self._inner.learn(sources, rng)

    def generate(self, n, rng):
        if n == 7 and self._fits > 2:
            self._fail_at("measurement")
        return self._inner.generate(n, rng)

    def state(self):
        if self._fits > 2:
            self._fail_at("checkpoint")
        return {"inner": self._inner.state(), "fits": self._fits}

    def load(self, state):
        self._inner.load(state["inner"])
        self._fits = state["fits"]

    def _fail_at(self, event):
        if event != self._when or self._marker.exists():
            return
        self._marker.touch()
        if self._how == "dies":
            os._exit(1)
        if self._how == "hangs":
            threading.Event().wait(300)
        raise ArithmeticError("the matrix is singular")


@pytest.fixture(scope="module", autouse=True)
def session():
    with ray_session(models=sys.modules[__name__]):
        yield


@pytest.mark.kills
@pytest.mark.parametrize(
    ("when", "checkpoint_seconds"),
    [
        pytest.param(5, 1e9, marks=pytest.mark.slow),
        pytest.param("checkpoint", 1e-3, marks=pytest.mark.slow),
        pytest.param(0, 1e9, marks=pytest.mark.exhaustive),
        pytest.param("measurement", 1e-3, marks=pytest.mark.exhaustive),
    ],
)
def test_a_restarted_process_changes_no_observation(when, checkpoint_seconds, tmp_path, capsys):
    game = ring_game(6, partial(FailsOnce, tmp_path / "failed", "dies", when))
    settings = {"on_failure": "restart", "storage": tmp_path, "checkpoint_seconds": checkpoint_seconds}
    observed = comparable(cluster(game, deployment=Deployment(players_per_actor=3, **settings), **OPTIONS))
    assert "taken back" in [entry["event"] for entry in read_journal(tmp_path / "logs" / "laboratory.jsonl")]
    assert "failed, so play is repeated from time" in capsys.readouterr().err
    assert observed == comparable(virtual(game, **OPTIONS))


@pytest.mark.parametrize(
    ("how", "when", "error", "message"),
    [
        pytest.param("raises", 5, ModelError, "player 2 .*the matrix is singular", marks=pytest.mark.slow),
        pytest.param("hangs", 5, StallError, "^player 2 did not move or answer for 15 s", marks=pytest.mark.slow),
        pytest.param("hangs", "measurement", StallError, "^player 2 did not", marks=pytest.mark.exhaustive),
        pytest.param("dies", 5, PlayerLostError, "process of player 0, 1, 2 died", marks=pytest.mark.exhaustive),
    ],
)
def test_a_failure_names_the_player_and_leaves_a_checkpoint(how, when, error, message, tmp_path):
    game = ring_game(6, partial(FailsOnce, tmp_path / "failed", how, when))
    saved = {}
    keeping = Persistence(on_checkpoint=lambda number, totals: saved.update(totals, checkpoint=number))
    deployment = Deployment(players_per_actor=3, storage=tmp_path, patience=15, persistence=keeping)
    with pytest.raises(error, match=message):
        list(cluster(game, deployment=deployment, **OPTIONS))

    deployment = Deployment(players_per_actor=6, storage=tmp_path, persistence=Persistence(resume=saved))
    expected = [one for one in virtual(game, **OPTIONS) if one.time > saved["time"]]
    assert comparable(cluster(game, deployment=deployment, **OPTIONS)) == comparable(expected)


def test_players_cannot_be_skipped():
    with pytest.raises(ValueError, match="skip"):
        list(cluster(ring_game(), deployment=Deployment(on_failure="skip"), **OPTIONS))
