"""A module learns as one player what it learns in a plain loop, also if the player is saved and restored."""

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import Source
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.adapting.moving import move_tensors
from nashgossip.games import Space, Variable
from nashgossip.runners.storage import model_cache

from .....stored_states import through_store
from .unusual_modules import MODULES, SIZE, Closures, Linear, ParameterOfFirstBatch

SPACE = Space((Variable("x", "real", (SIZE,)),))
BITS = np.random.default_rng(0).integers(2, size=(64, SIZE))
BITS[:, 1] = 1 - BITS[:, 0]
SOURCES = [Source(SPACE.batch({"x": BITS}), 1.0, own=True)]
STEPS, RATE = 4, 0.05
BATCHES = []


def player(module, **options):
    return ModuleModel(SPACE, module, **{"steps": STEPS, "batch": 16, "rate": RATE, **options})


def play(model, *moves):
    for move in moves:
        model.learn(SOURCES, np.random.default_rng(move))
    return model


class Recorder(Linear):
    def loss(self, x):
        BATCHES.append(x)
        return super().loss(x)


def seeded(module_class):
    with torch.random.fork_rng():
        torch.manual_seed(0)
        return module_class()


def plain_loop(module_class):
    """Returns the module after the minibatches of two moves, in which the rate is still rising."""
    recorder = player(Recorder)
    BATCHES.clear()
    play(recorder, 0, 1)
    module, adam = seeded(module_class), None
    for k, x in enumerate(BATCHES):
        if hasattr(module, "train_step"):
            module.train_step(x)
            continue
        module.zero_grad()
        module.loss(x).mean().backward()
        adam = adam or torch.optim.Adam(module.parameters(), betas=(0.9, 0.99))
        adam.param_groups[0]["lr"] = RATE * (k + 1) / 10
        adam.step()
    return module


def trained(module):
    return {name: p for name, p in module.named_parameters() if p.requires_grad}


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("as_object", [False, True])
@pytest.mark.parametrize("module_class", MODULES)
def test_a_player_has_the_parameters_of_a_plain_loop(module_class, as_object, tmp_path):
    model, restored = (player(seeded(module_class) if as_object else module_class) for _ in range(2))
    restored.load(through_store(play(model, 0).state(), tmp_path))
    expected = trained(plain_loop(module_class))
    for one in (model, restored):
        torch.testing.assert_close(trained(play(one, 1).network), expected)
    assert np.array_equal(*(one.generate(9, np.random.default_rng(0))["x"] for one in (model, restored)))


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("moves", [(), (0,)])
@pytest.mark.parametrize("module_class", MODULES)
def test_a_player_returns_to_an_earlier_state(module_class, moves):
    model = play(player(module_class, steps=1), *moves)
    earlier = model.state()
    expected = play(model, 1, 2).generate(9, np.random.default_rng(0))["x"]
    model.load(earlier)
    assert np.array_equal(play(model, 1, 2).generate(9, np.random.default_rng(0))["x"], expected)


def test_a_restored_player_stores_what_its_first_step_created():
    first, second, third = (player(ParameterOfFirstBatch) for _ in range(3))
    second.load(play(first, 0).state())
    third.load(second.state())
    torch.testing.assert_close(trained(third.network), trained(first.network))


class Opaque(Linear):
    def __init__(self):
        super().__init__()
        self.centred = None

    def code(self, x):
        if self.centred is None:
            mean = x.mean(0)
            self.centred = lambda rows: rows - mean
        return self.layer(self.centred(x))


def test_an_object_that_cannot_be_stored_is_refused_in_the_first_fit():
    with pytest.raises(ValueError, match=r"attribute network\.centred"):
        play(player(Opaque), 0)


GLOBAL = Linear()
GLOBAL.code = lambda x: GLOBAL.layer(x)


class ThroughGlobal(Linear):
    def code(self, x):
        return GLOBAL.layer(x)


def test_a_lambda_may_use_its_module_through_a_global_but_a_method_may_not():
    weight = GLOBAL.layer.weight.clone()
    assert not torch.equal(play(player(GLOBAL), 0).network.layer.weight, weight)
    assert GLOBAL.layer.weight.grad is None
    with pytest.raises(ValueError, match="none of the module's parameters"):
        player(ThroughGlobal)


@pytest.mark.parametrize("in_this_process", [True, False])
def test_a_cached_object_keeps_its_closures_and_its_present_weights(in_this_process, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    module = seeded(Closures)
    name = model_cache.cache_model(module, "Closures")
    nn.init.zeros_(module.layer.weight)
    if not in_this_process:
        del model_cache._OWN_DEFINITIONS[model_cache._path(name)]
    model_cache._load.cache_clear()
    model = play(player(model_cache.cached_model(name)), 0, 1)
    torch.testing.assert_close(trained(model.network), trained(plain_loop(Closures)))


def test_plain_tensors_move_to_the_device():
    module = nn.Sequential(Linear())
    part = module[0]
    part.alpha_bar, part.levels = torch.ones(3), {"low": [torch.ones(1)]}
    part.prior = torch.distributions.Normal(0.0, 1.0)
    part.limits, part.loose = (torch.zeros(1), (torch.ones(1),)), torch.ones(1, requires_grad=True)
    adam = torch.optim.Adam([part.layer.weight, part.loose])
    move_tensors(module, torch.device("meta"))
    tensors = [part.layer.weight, part.alpha_bar, part.levels["low"][0], part.prior.scale, part.limits[1][0]]
    assert all(tensor.is_meta for tensor in (*tensors, part.loose))
    assert list(map(id, adam.param_groups[0]["params"])) == [id(part.layer.weight), id(part.loose)]


def test_memory_that_runs_out_names_only_options_of_a_module():
    model = player(Linear)

    def exhausted(x):
        raise torch.OutOfMemoryError("out of memory")

    model.network.code = exhausted
    with pytest.raises(Exception, match="model batch"):
        play(model, 0)


def test_an_object_with_a_view_of_a_parameter_is_refused(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    module = nn.Linear(2, 2)
    module.first = module.bias.data[:1]
    with pytest.raises(ValueError, match="parameter bias"):
        model_cache.cache_model(module, "Linear")
