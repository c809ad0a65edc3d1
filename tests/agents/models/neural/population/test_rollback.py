"""A module that loads a state in place continues like one that is built anew for that state."""

from functools import partial

import numpy as np
import pytest
import torch

from nashgossip.agents.deferred_calls import run_batched
from nashgossip.agents.models.neural.modules.instance import Instance
from nashgossip.agents.models.neural.trainer.errors import ArchitectureError

from .....trees import frozen
from ..contract.test_stacks import move
from ..contract.ways import WAYS, Plain
from .test_tables import group, seat_of


def play(models, number):
    return frozen(run_batched({k: partial(move, one, k, number) for k, one in enumerate(models)}))


def states_of(models):
    return [model.state() for model in models]


def load(models, states):
    for model, state in zip(models, states, strict=True):
        model.load(state)


@pytest.mark.slow_after(3)
@pytest.mark.parametrize("name", sorted(WAYS, key=lambda name: name not in ("Plain", "TensorAttribute", "Lazy")))
def test_used_and_new_modules_continue_like_rebuilt_ones(name, monkeypatch):
    used, new, rebuilt = (group(16, WAYS[name].module) for _ in range(3))
    play(used, 0)
    saved = states_of(used)
    play(used, 1)
    load(used, saved)
    load(new, saved)
    monkeypatch.setattr(Instance, "load_in_place", lambda instance, state: False)
    load(rebuilt, saved)
    results = [frozen([states_of(models), play(models, 2), states_of(models)]) for models in (used, new, rebuilt)]
    np.testing.assert_equal(results[:2], [results[2]] * 2)


def test_a_rollback_keeps_the_rows_of_the_population_and_leaves_the_state_unchanged():
    models = group(16)
    play(models, 0)
    saved = states_of(models)
    before = frozen(saved)
    seats = list(map(seat_of, models))
    expected = play(models, 1)
    for _ in range(2):
        load(models, saved)
        assert all(model._computation() is None for model in models)
        assert play(models, 1) == expected
    assert all(seat_of(model) is seat for model, seat in zip(models, seats, strict=True))
    assert frozen(saved) == before


class WithUnusedLayer(Plain):
    def __init__(self):
        super().__init__()
        self.unused = torch.nn.Linear(2, 2)


@pytest.mark.parametrize("moves_alone", [0, 1])
def test_a_member_returns_to_a_state_from_before_its_first_stack(moves_alone):
    used, new = group(16, WithUnusedLayer), group(16, WithUnusedLayer)
    for k, model in enumerate(used * moves_alone):
        move(model, k, 0)
    saved = states_of(used)
    play(used, 1)
    load(used, saved)
    load(new, saved)
    assert frozen(states_of(used)) == frozen(saved)
    assert play(used, 2) == play(new, 2)


def test_a_rollback_does_not_change_a_module_that_the_user_holds():
    models = group(16)
    network = models[0].network
    play(models, 0)
    saved = states_of(models)
    play(models, 1)
    weights = network.decoder.weight.detach().clone()
    load(models, saved)
    assert torch.equal(network.decoder.weight, weights)


def test_the_state_of_another_architecture_is_refused():
    models = group(16, WithUnusedLayer)
    play(models, 0)
    with pytest.raises(ArchitectureError, match="unused"):
        group(1)[0].load(models[0].state())


def test_a_tensor_that_an_older_state_lacks_keeps_its_first_values():
    (model,) = group(1, WithCounter)
    model.load(model.state() | {"creates": True, "changes": [], "adam": {"used": [], "values": np.zeros(0)}})
    assert model.network.steps == 0


class WithCounter(Plain):
    def __init__(self):
        super().__init__()
        self.register_buffer("steps", torch.zeros(()))

    def loss(self, x):
        self.steps += 1
        return super().loss(x)
