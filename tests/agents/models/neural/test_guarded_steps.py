"""Gradient steps that fail leave the model as it was, whatever it is that fails; weights come from their seed."""

import pytest
import torch
from torch import Tensor, nn

from nashgossip.agents.models.neural import ArchitectureError, LossError, MemoryLimitError
from nashgossip.agents.models.neural.steps import Trainer
from nashgossip.agents.models.seeding import seeded_globals


def line() -> nn.Linear:
    with seeded_globals(0):
        return nn.Linear(2, 1)


def good(trainer: Trainer) -> Tensor:
    rows = torch.tensor([[1.0, 2.0], [3.0, -1.0]])
    return ((trainer.module(rows) - 5.0) ** 2).mean()


def frozen(trainer: Trainer) -> str:
    return repr(trainer.state())


@pytest.fixture
def trainer() -> Trainer:
    made = Trainer(line(), 0.01)
    made.take(lambda _: [good(made)], 5)
    return made


def test_the_step_size_falls_and_begins_again_once() -> None:
    trainer = Trainer(line(), 0.1, 10.0, restart=20)
    assert [trainer.rate_at(step) for step in (0, 10, 20, 30)] == [0.1, 0.05, 0.1, 0.05]
    assert trainer.rate_at(220) == pytest.approx(0.1 / 21)


def test_steps_lower_the_loss(trainer: Trainer) -> None:
    first = good(trainer).item()
    trainer.take(lambda _: [good(trainer)], 52)
    assert good(trainer).item() < first
    assert trainer.steps == 57


def test_a_loss_that_is_not_finite_leaves_the_last_good_state(trainer: Trainer) -> None:
    before = frozen(trainer)
    with pytest.raises(LossError, match="the loss is nan at step 8"):
        trainer.take(lambda k: [good(trainer) * (float("nan") if k == 2 else 1.0)], 4)
    assert frozen(trainer) == before


def test_a_gradient_that_is_not_finite_at_the_last_step_is_seen(trainer: Trainer) -> None:
    """The loss is finite, its derivative is not: √ at 0."""
    before = frozen(trainer)

    def rooted(_: int) -> Tensor:
        return trainer.module.weight.sub(trainer.module.weight.detach()).pow(2).sum().sqrt()

    with pytest.raises(LossError, match="a parameter became infinite or NaN by step 6"):
        trainer.take(lambda k: [rooted(k)], 1)
    assert frozen(trainer) == before


@pytest.mark.parametrize("error", [ValueError, IndexError, RuntimeError])
def test_any_error_of_a_loss_leaves_the_last_good_state(error: type[Exception], trainer: Trainer) -> None:
    before = frozen(trainer)

    def fails(k: int) -> Tensor:
        if k == 2:
            raise error("a broken loss")
        return good(trainer)

    with pytest.raises(error, match="a broken loss"):
        trainer.take(lambda k: [fails(k)], 4)
    assert frozen(trainer) == before


def test_an_error_that_follows_from_nan_is_called_by_its_cause(trainer: Trainer) -> None:
    before = frozen(trainer)

    def fails(k: int) -> Tensor:
        if k == 1:
            raise ValueError("expected real numbers, found NaN")  # as torch's distributions do
        return good(trainer) * float("nan")

    with pytest.raises(LossError, match="the loss is nan at step 6"):
        trainer.take(lambda k: [fails(k)], 4)
    assert frozen(trainer) == before


def test_memory_that_runs_out_says_what_to_reduce(trainer: Trainer) -> None:
    before = frozen(trainer)

    def greedy(k: int) -> Tensor:
        if k == 1:
            torch.empty(2**60)  # an exabyte and more: refused at once
        return good(trainer)

    with pytest.raises(MemoryLimitError, match=r"memory ran out during a gradient step; reduce .* \(model chunk"):
        trainer.take(lambda k: [greedy(k)], 3)
    assert frozen(trainer) == before


def test_a_state_of_another_module_is_refused_before_anything_is_changed(trainer: Trainer) -> None:
    before, other = frozen(trainer), Trainer(nn.Linear(3, 1), 0.01)
    with pytest.raises(ArchitectureError, match=r"1 other parameters: weight has shape \(1, 3\), expected \(1, 2\)"):
        trainer.load(other.state())
    assert frozen(trainer) == before
