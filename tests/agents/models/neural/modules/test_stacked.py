"""Small modules that run as one stacked network give the results that they give alone."""

import random
from functools import partial

import numpy as np
import pytest
import torch
from torch import nn

import nashgossip as ng
from nashgossip.agents import ModelError, Source
from nashgossip.agents.balancing import generate_balanced
from nashgossip.agents.deferred_calls import call_model, run_batched
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.protocol import Request
from nashgossip.games import Space, Variable

from .....stored_states import through_store

SPACE = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4,))))
PLAYERS = 16


class VAE(nn.Module):
    def __init__(self):
        super().__init__()
        self.encoder = nn.Sequential(nn.Linear(4, 8), nn.Tanh(), nn.Linear(8, 4))
        self.decoder = nn.Sequential(nn.Linear(2, 8), nn.Tanh(), nn.Linear(8, 4))
        self.centres = nn.Embedding(3, 4)

    def latent(self, mean, scale):
        return mean + scale * torch.randn_like(mean)

    def loss(self, x, y):
        mean, log_scale = self.encoder(x).chunk(2, 1)
        error = self.decoder(self.latent(mean, log_scale.exp())) + self.centres(y) - x
        return error.square().sum(1) + (mean.square() + (2 * log_scale).exp() - 2 * log_scale).sum(1)

    def sample(self, n, y):
        return self.decoder(torch.randn(n, 2)) + self.centres(y)


class WithDistributions(VAE):
    def latent(self, mean, scale):
        return torch.distributions.Normal(mean, scale, validate_args=False).rsample() + torch.rand(len(mean), 1)


class WithDropout(VAE):
    def __init__(self):
        super().__init__()
        self.encoder.insert(2, nn.Dropout(0.3))


class PartlyTrained(VAE):
    def __init__(self):
        super().__init__()
        self.unused = nn.Linear(2, 2)
        self.centres.requires_grad_(False)
        self.register_buffer("shift", torch.randn(2))

    def latent(self, mean, scale):
        return mean + self.shift + scale * torch.empty_like(mean).uniform_() * torch.randint(3, (len(mean), 1))


class Counting(VAE):
    calls = 0

    def latent(self, mean, scale):
        self.calls += 1
        return mean + scale / self.calls


class WithRunningMaximum(VAE):
    """The trial on scratch copies leaves the value of the buffer as it is."""

    def __init__(self):
        super().__init__()
        self.register_buffer("largest", torch.tensor(1e6))

    def latent(self, mean, scale):
        self.largest = torch.maximum(self.largest, mean.detach().max())
        return mean


class WithMaximumInPlace(WithRunningMaximum):
    def latent(self, mean, scale):
        self.largest.copy_(torch.maximum(self.largest, mean.detach().max()))
        return mean


LOGGED = []


class Logging(VAE):
    def latent(self, mean, scale):
        LOGGED.append(mean.detach().mean())
        return mean


class WithBatchNorm(VAE):
    def __init__(self):
        super().__init__()
        self.encoder.insert(1, nn.BatchNorm1d(8))


class RarelyRandom(VAE):
    def latent(self, mean, scale):
        return mean * (random.random() > 0.01)


class Branching(VAE):
    def latent(self, mean, scale):
        return mean if mean.sum() > 0 else -mean


class WithOwnConstant(VAE):
    def __init__(self):
        super().__init__()
        self.shift = torch.randn(2)

    def latent(self, mean, scale):
        return mean + self.shift


class WithCapturedConstant(VAE):
    def __init__(self):
        super().__init__()
        shift = float(torch.randn(()))
        self.latent = lambda mean, scale: mean + shift


class WithOtherNoise(VAE):
    def latent(self, mean, scale):
        return mean + torch.poisson(scale.detach())


def sources(k):
    rng = np.random.default_rng(k)
    return [Source(SPACE.batch({"c": rng.integers(3, size=20 + k), "x": rng.normal(k, size=(20 + k, 4))}), 1.0)]


def models_of(module, steps=2):
    return [ModuleModel(SPACE, module, label="c", steps=steps, batch=16, seed=k, tries=False) for k in range(PLAYERS)]


def call(models, method, what, move, *, together):
    requests = [
        Request(k, move, one, method, what(k), np.random.default_rng([move, k])) for k, one in enumerate(models)
    ]
    if not together:
        return [request.answer() for request in requests]
    return list(run_batched({request.player: partial(call_model, request) for request in requests}).values())


def rows_after(models, schedule, rows=20):
    for move, together in enumerate(schedule):
        call(models, "learn", sources, move, together=together)
    return np.array([one["x"] for one in call(models, "generate", lambda _: rows, 9, together=schedule[-1])])


@pytest.mark.parametrize("module", [VAE, WithDistributions, WithDropout, PartlyTrained, WithOwnConstant])
def test_a_stack_differs_only_by_rounding(module):
    stacked, alone = models_of(module), models_of(module)
    assert rows_after(stacked, [True, False, True]) == pytest.approx(rows_after(alone, [False] * 3), abs=1e-4)
    assert all(
        one._placed.instance.member.was_stacked and one._placed.instance.member.samples_alone is None for one in stacked
    )
    for one, other in zip(stacked, alone, strict=True):
        assert np.array(one.recorded_loss_curve()) == pytest.approx(np.array(other.recorded_loss_curve()), rel=1e-4)


@pytest.mark.parametrize(("steps", "rows"), [(1, 1), (40, 1100)])
def test_long_moves_and_any_number_of_rows(steps, rows):
    stacked = rows_after(models_of(VAE, steps), [True], rows)
    assert stacked == pytest.approx(rows_after(models_of(VAE, steps), [False], rows), abs=1e-3)


@pytest.mark.parametrize(
    "module", [Counting, WithBatchNorm, RarelyRandom, Branching, WithCapturedConstant, WithOtherNoise]
)
def test_a_module_that_a_stack_would_change_trains_alone(module):
    together, alone = models_of(module), models_of(module)
    for move in range(2):
        call(together, "learn", sources, move, together=True)
        call(alone, "learn", sources, move, together=False)
    for one, other in zip(together, alone, strict=True):
        assert all(
            map(torch.equal, one.network.state_dict().values(), other.network.state_dict().values(), strict=True)
        )


@pytest.mark.parametrize("module", [WithRunningMaximum, WithMaximumInPlace, Logging])
def test_a_module_that_keeps_tensors_is_not_stacked(module):
    models = models_of(module)
    call(models, "learn", sources, 0, together=True)
    assert models[0].kind is None
    assert all(np.isfinite(float(one)) for one in LOGGED)


def test_a_stack_continues_from_a_checkpoint_to_the_bit(tmp_path):
    models, restored = models_of(VAE), models_of(VAE)
    call(models, "learn", sources, 5, together=True)
    for k, (one, other) in enumerate(zip(models, restored, strict=True)):
        other.load(through_store(one.state(), tmp_path / str(k)))
    assert np.array_equal(rows_after(models, [True]), rows_after(restored, [True]))


def test_a_failure_is_that_of_one_player():
    models, alone = models_of(VAE), models_of(VAE)
    models[3].network.centres.weight.data.fill_(np.inf)
    results = call(models, "learn", sources, 0, together=True)
    assert [k for k, result in enumerate(results) if isinstance(result, ModelError)] == [3]
    assert "LossError" in str(results[3])
    call(alone, "learn", sources, 0, together=False)
    assert torch.equal(models[4].network.centres.weight, alone[4].network.centres.weight)


def test_rows_that_do_not_fit_are_the_failure_of_one_player():
    odd = [Source(Space((SPACE["c"], Variable("x", "real", (5,)))).batch({"c": [0], "x": np.ones((1, 5))}), 1.0)]
    results = call(models_of(VAE), "learn", lambda k: odd if k == 6 else sources(k), 0, together=True)
    assert [k for k, result in enumerate(results) if isinstance(result, ModelError)] == [6]


def test_balanced_messages_are_sampled_in_a_stack():
    models = models_of(VAE)
    call(models, "learn", sources, 0, together=True)

    def requests():
        return [Request(k, 0, one, "generate", 10, np.random.default_rng(k)) for k, one in enumerate(models)]

    stacked = run_batched({one.player: partial(generate_balanced, one, may_defer=True) for one in requests()})
    assert sum(one._placed.instance.member.checks["sampling"] for one in models) == 1
    for (rows, weights), (alone, own_weights) in zip(stacked.values(), map(generate_balanced, requests()), strict=True):
        assert rows["c"].tolist() == [0, 0, 0, 0, 1, 1, 1, 2, 2, 2]
        assert rows["x"] == pytest.approx(alone["x"], abs=1e-4)
        assert np.array_equal(weights.shares, own_weights.shares)


def test_a_game_does_not_depend_on_which_players_move_together(tmp_path):
    rng = np.random.default_rng(0)
    data = {"x": rng.normal(size=(800, 4)), "c": rng.integers(3, size=800), "site": np.arange(800) % 20}
    settings = {"model.kind": VAE, "model.options": {"steps": 2, "batch": 16}, "play.moves": 3, "play.samples": 30}
    settings |= {"play.measure": 0, "play.baseline": False, "model.personal.kind": None, "after_play": []}
    games = [
        ng.start(data, label="c", player="site", graph="ring", settings=settings | {"play.workers": workers}).advance(3)
        for workers in (1, 2)  # Threads call each model alone.
    ]
    stacked, alone = (game.model(7).centres.weight for game in games)
    assert torch.allclose(stacked, alone, atol=1e-5)
