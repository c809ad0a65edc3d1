"""Gradient steps that fail leave the network as it was, whatever it is that fails."""

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents.models.neural import ArchitectureError, LossError, MemoryLimitError
from nashgossip.agents.models.neural.trainer.adam import Adam
from nashgossip.agents.models.neural.trainer.devices import Placement
from nashgossip.agents.models.neural.trainer.kernels import deterministic_kernels
from nashgossip.agents.models.neural.trainer.modes import ModeSwitch
from nashgossip.agents.models.neural.trainer.trainer import Trainer
from nashgossip.agents.models.neural.trainer.weights import load_arrays
from nashgossip.agents.models.seeding import seeded_globals

ROWS = torch.tensor([[1.0, 2.0], [3.0, -1.0]])


def good(trainer):
    return ((trainer.network(ROWS) - 5.0) ** 2).mean()


def frozen(trainer):
    return repr((trainer.network.state_dict(), trainer.adam.moments(), [p.grad for p in trainer.network.parameters()]))


def take(trainer, loss, steps, taken=5):
    with trainer.undoing_failure():
        return trainer.descend(lambda k: [loss(k)], lambda k: trainer.adam.step(0.01), steps, seed=0, taken=taken)


@pytest.fixture
def trainer():
    with seeded_globals(0):
        network = nn.Linear(2, 1)
    made = Trainer(network, Placement(torch.device("cpu")), ModeSwitch(network))
    made.adam = Adam(network.parameters())
    take(made, lambda _: good(made), 5, taken=0)
    return made


def test_steps_lower_the_loss(trainer):
    losses = take(trainer, lambda _: good(trainer), 52)
    assert list(losses) == list(range(6, 58))
    assert (np.diff(list(losses.values())) < 0).all()


def test_an_enclosing_block_of_autocast_sees_the_new_weights(trainer):
    with torch.autocast("cpu", torch.bfloat16):
        losses = take(trainer, lambda _: good(trainer), 30)
    assert losses[35] < 0.9 * losses[6]


def test_a_loss_that_is_not_finite_leaves_the_last_good_state(trainer):
    before = frozen(trainer)
    with pytest.raises(LossError, match="the loss is nan at step 8"):
        take(trainer, lambda k: good(trainer) * (float("nan") if k == 2 else 1.0), 4)
    assert frozen(trainer) == before


def test_a_gradient_that_is_not_finite_at_the_last_step_is_seen(trainer):
    """The loss is finite, its derivative is not: √ at 0."""
    before = frozen(trainer)
    weight = trainer.network.weight
    with pytest.raises(LossError, match="a parameter became infinite or NaN by step 6"):
        take(trainer, lambda k: weight.sub(weight.detach()).pow(2).sum().sqrt(), 1)
    assert frozen(trainer) == before


@pytest.mark.parametrize("error", [ValueError, IndexError, RuntimeError])
def test_any_error_of_a_loss_leaves_the_last_good_state(error, trainer):
    before = frozen(trainer)

    def fails(k):
        if k == 2:
            good(trainer).backward()
            raise error("a broken loss")
        return good(trainer)

    with pytest.raises(error, match="a broken loss"):
        take(trainer, fails, 4)
    assert frozen(trainer) == before


def test_an_error_that_follows_from_nan_is_called_by_its_cause(trainer):
    before = frozen(trainer)

    def fails(k):
        if k == 1:
            raise ValueError("expected real numbers, found NaN")  # as torch's distributions do
        return good(trainer) * float("nan")

    with pytest.raises(LossError, match="the loss is nan at step 6"):
        take(trainer, fails, 4)
    assert frozen(trainer) == before


def test_memory_that_runs_out_says_what_to_reduce(trainer):
    before = frozen(trainer)

    def greedy(k):
        if k == 1:
            torch.empty(2**60)  # an exabyte and more: refused at once
        return good(trainer)

    with pytest.raises(MemoryLimitError, match=r"memory ran out during a gradient step; reduce .* \(model chunk"):
        take(trainer, greedy, 3)
    assert frozen(trainer) == before


def test_weights_of_another_module_are_refused_before_anything_is_changed(trainer):
    before = frozen(trainer)
    with pytest.raises(ArchitectureError, match=r"1 other parameters: weight has shape \(1, 3\), expected \(1, 2\)"):
        load_arrays(trainer.network, {"weight": np.ones((1, 3)), "bias": np.ones(1)})
    assert frozen(trainer) == before


@pytest.mark.slow  # The flag imports torch's compiler.
def test_deterministic_kernels_are_asked_for_and_the_users_flags_are_restored(monkeypatch):
    def flags():
        fused_attention = torch.backends.cuda.mem_efficient_sdp_enabled()
        return torch.are_deterministic_algorithms_enabled(), torch.backends.cudnn.benchmark, fused_attention

    monkeypatch.setattr(torch.backends.cudnn, "benchmark", True)
    with deterministic_kernels(trains=True):
        assert flags() == (True, False, False)
    assert flags() == (False, True, True)
