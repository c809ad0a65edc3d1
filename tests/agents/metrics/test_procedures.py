"""Players that are evaluated side by side get the results of separate evaluations."""

import threading

import numpy as np
import pytest
import torch
from torch import nn

import nashgossip as ng
from nashgossip.agents import ModelError
from nashgossip.agents.metrics import measuring
from nashgossip.agents.metrics.procedures import run_together
from nashgossip.agents.models.neural.modules import instance, side_by_side
from nashgossip.agents.models.protocol import Request
from nashgossip.games import Space, Variable

PLAYERS = 6


class Uniform:
    space = Space((Variable("x", "real"),))

    def generate(self, n, rng):
        if n == 3:
            raise ValueError("three")
        return self.space.batch({"x": rng.random(n)})


def summing(player):
    """Makes as many requests as the number of the player."""
    rng = np.random.default_rng(player)
    total = 0.0
    for _ in range(player):
        try:
            rows = yield Request(player, 0, Uniform(), "generate", player, rng)
        except ModelError as error:
            return str(error)
        total += rows["x"].sum() * rng.random()
    return total


def test_results_and_errors_do_not_depend_on_the_threads():
    alone, together = (dict(run_together(enumerate(map(summing, range(9))), threads=k)) for k in (1, 2))
    assert together == alone
    assert list(alone) == list(range(9))
    assert [player for player, result in alone.items() if isinstance(result, str)] == [3]


SAMPLED_IN_MAIN_THREAD = []


class Independent(nn.Module):
    """It ignores that the columns depend on each other, so its check needs further samples."""

    def __init__(self, shape):
        super().__init__()
        self.mean = nn.Parameter(torch.zeros(shape))

    def loss(self, x):
        return (x - self.mean).square().sum(1)

    def sample(self, n):
        SAMPLED_IN_MAIN_THREAD.append(threading.current_thread() is threading.main_thread())
        return self.mean + torch.randn(n, *self.mean.shape)


@pytest.mark.filterwarnings("ignore")
def test_large_modules_are_checked_in_threads_with_the_same_results(monkeypatch, tmp_path):
    monkeypatch.setattr(instance, "_MOST_STACKED_WEIGHTS", 0)
    rng = np.random.default_rng(0)
    data = {"x": rng.normal(size=(1200, 1)) + 0.1 * rng.normal(size=(1200, 4)), "site": np.arange(1200) % PLAYERS}
    settings = {"model.kind": Independent, "model.options": {"steps": 2, "device": "cpu"}, "after_play": []}
    settings |= {"play.runner": "rounds", "play.moves": 2, "play.samples": 200, "play.measure": 0}
    settings |= {"play.baseline": False, "data.holdout": 0, "data.test_share": 0}
    findings = measuring.Findings

    def files(threads):
        return [file.read_bytes() for file in sorted((tmp_path / str(threads)).glob("models/players/*"))]

    def checks(threads):
        found = []
        monkeypatch.setattr(side_by_side, "parallel_calls", lambda device: threads)
        monkeypatch.setattr(measuring, "Findings", lambda **fields: found.append(fields) or findings(**fields))
        ng.run_data(data, player="site", graph="ring", settings=settings, out=tmp_path / str(threads), progress=False)
        return {fields["generator"].position: fields["nash_check"] for fields in found if "nash_check" in fields}

    alone = checks(1)
    assert len(alone) == PLAYERS
    assert all("utility" in [one.measure for one in check.differences] for check in alone.values())
    assert checks(2) == alone
    assert len(files(1)) == PLAYERS
    assert files(2) == files(1)
    assert not any(SAMPLED_IN_MAIN_THREAD[-3 * PLAYERS :])
