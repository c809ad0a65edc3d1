"""A population owns the weights of its members, and the work of a step does not grow with their number."""

import copy
import gc
import pickle
import weakref
from functools import partial

import numpy as np
import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode

from nashgossip.agents.deferred_calls import run_batched
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.modules import stacked
from nashgossip.agents.models.neural.population import guards
from nashgossip.agents.models.neural.population.stack import Stack

from ..contract.test_stacks import SPACE, move
from ..contract.ways import WAYS, Plain


def group(players, module=Plain):
    options = {"steps": 2, "batch": 8, "rate": 0.1, "tries": False, "device": "cpu"}
    return [ModuleModel(SPACE, module, seed=k, **options) for k in range(players)]


def assert_moves_as_alone(models, alone, chosen, number):
    found = run_batched({k: partial(move, models[k], k, number) for k in chosen})
    for k in chosen:
        np.testing.assert_allclose(found[k]["x"], move(alone[k], k, number)["x"], atol=1e-3)


def seat_of(model):
    return model._placed.instance.member.seat


class Counting(TorchDispatchMode):
    operations = 0

    def __torch_dispatch__(self, func, types, args=(), kwargs=None):
        self.operations += 1
        return func(*args, **kwargs or {})


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Plain", "Dropping", "TensorAttribute", "ChoosesAComponent"])
def test_the_number_of_tensor_operations_does_not_depend_on_the_players(name):
    counts = []
    for players in (16, 150):
        models = group(players, WAYS[name].module)
        for number in range(2):
            with Counting() as counting:
                run_batched({k: partial(move, one, k, number) for k, one in enumerate(models)})
        counts.append(counting.operations)
    assert counts[0] == counts[1]


def test_groups_that_change_from_move_to_move_end_in_one_population():
    models, alone = group(70), group(70)
    rng = np.random.default_rng(0)
    for number, chosen in enumerate([range(16), range(20, 40), range(10, 30), [3, 60], range(35, 55)]):
        assert_moves_as_alone(models, alone, chosen, number)
    for number in range(5, 8):
        assert_moves_as_alone(models, alone, rng.permutation(70)[:25].tolist(), number)
    assert_moves_as_alone(models, alone, range(70), 8)
    assert len({seat_of(model).population for model in models}) == 1
    assert len({seat_of(model).row for model in models}) == 70


def test_a_move_alone_keeps_the_row_of_a_member():
    models, alone = group(16), group(16)
    assert_moves_as_alone(models, alone, range(16), 0)
    seat = seat_of(models[2])
    assert_moves_as_alone(models, alone, [2], 1)
    assert_moves_as_alone(models, alone, range(16), 2)
    assert seat_of(models[2]) is seat


def test_a_parameter_that_the_user_replaces_later_is_used():
    models, alone = group(16), group(16)
    networks = models[9].network, alone[9].network
    assert_moves_as_alone(models, alone, range(16), 0)
    for network in networks:
        network.decoder.bias.data = torch.full((6,), 7.0)
    assert_moves_as_alone(models, alone, range(16), 1)


@pytest.mark.parametrize("threads", [1, 3])
def test_a_large_population_is_played_in_parts(threads, monkeypatch):
    widths, write = [], Stack.write
    monkeypatch.setattr(Stack, "write", lambda stack: widths.append(len(stack._rows)) or write(stack))
    monkeypatch.setattr(stacked, "_VALUES_PER_STACK", 1)
    monkeypatch.setattr(guards, "parallel_calls", lambda device: threads)
    models, alone = group(60), group(60)
    for number in range(2):
        assert_moves_as_alone(models, alone, range(60), number)
    assert widths == [15] * 8


def test_a_copy_of_a_member_holds_no_weights_of_the_others():
    models, alone = group(16), group(16)
    assert_moves_as_alone(models, alone, range(16), 0)
    theirs = models[1].network.decoder.weight.detach().numpy().tobytes()
    trainer = models[0]._placed.instance.trainer
    assert theirs not in pickle.dumps((trainer.network, trainer.adam))
    assert copy.deepcopy(trainer.network).decoder.weight.untyped_storage().nbytes() == len(theirs)


@pytest.mark.parametrize("name", [name for name, way in WAYS.items() if way.stacks])
def test_the_state_of_a_member_is_that_of_a_full_inspection(name):
    models = group(16, WAYS[name].module)
    run_batched({k: partial(move, one, k, 0) for k, one in enumerate(models)})
    quick = models[5].state()
    instance = models[5]._placed.instance
    instance.member.forget_layout()
    instance.trainer.adam.state = dict(instance.trainer.adam.state)
    np.testing.assert_equal(quick, models[5].state())


def test_loading_frees_the_former_modules_and_their_population_without_a_collection():
    models = group(16)
    run_batched({k: partial(move, one, k, 0) for k, one in enumerate(models)})
    gc.collect()
    # A module that the user has seen is replaced.
    former = [weakref.ref(one) for one in (seat_of(models[0]).population, *(model.network for model in models))]
    gc.disable()
    try:
        for model in models:
            model.load(model.state())
        assert [reference() for reference in former] == [None] * 17
    finally:
        gc.enable()
