"""Private gradients by hand: each row clipped, noise of the right size, and nothing of it told by how many came."""

import math

import numpy as np
import pytest
import torch
from torch import Tensor, nn

from nashgossip.agents import Source
from nashgossip.agents.models import GradientAccountant, PrivacyPlan
from nashgossip.agents.models.neural import LossError, RowLosses, TorchModel
from nashgossip.agents.models.neural.steps import PrivateSteps
from nashgossip.agents.models.sampling import PrivateMinibatches
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError

SILENT = 1e-9
"""A noise multiplier that is lost among the digits of a float."""


class Two(nn.Module):
    """Two vectors of parameters, each with a loss that is linear in it: the gradient of a row is the row."""

    def __init__(self, size: int = 2) -> None:
        super().__init__()
        self.left, self.right = nn.Parameter(torch.zeros(size)), nn.Parameter(torch.zeros(size))

    def to_left(self, rows: dict[str, Tensor]) -> Tensor:
        return rows["x"] @ self.left

    def to_right(self, rows: dict[str, Tensor]) -> Tensor:
        return rows["x"] @ self.right


def steps_of(module: nn.Module, *, clip: float = 1.0, noise: float = SILENT, parts=("left",), seed=0) -> PrivateSteps:
    accountant = GradientAccountant(Privacy(1.0, clip=clip, noise=noise, seed=seed))
    return PrivateSteps(module, {part: (part,) for part in parts}, accountant)


def added(steps, losses, size, seed=0):
    assert not list(steps.losses(losses, size, 100, torch.Generator().manual_seed(seed)))


def test_rows_are_clipped_one_by_one_summed_and_divided_by_what_was_expected():
    module = Two()
    rows = torch.tensor([[3.0, 4.0], [0.3, -0.4], [0.0, -20.0]])
    added(steps_of(module), [RowLosses(module.to_left, {"x": rows}, "left")], 10)
    assert module.left.grad is not None
    # [0.6, 0.8] + [0.3, -0.4] + [0, -1], over 10 and not over 3
    assert module.left.grad.tolist() == pytest.approx([0.09, -0.06], abs=1e-6)
    assert module.right.grad is None


def test_a_second_loss_of_a_part_is_refused():
    """A row in both would change the gradient by 2C, and the noise is made for C."""
    module = Two()
    losses = [RowLosses(module.to_left, {"x": torch.ones((1, 2))}, "left")] * 2
    with pytest.raises(PrivacyError, match="two losses for the part 'left' of the network; .* give one, over all rows"):
        added(steps_of(module), losses, 1)


def test_many_rows_count_as_few_do():
    whole = Two(5)
    rows = torch.randn((180, 5), generator=torch.Generator().manual_seed(1))
    added(steps_of(whole), [RowLosses(whole.to_left, {"x": rows}, "left")], 7)
    by_hand = (rows * (1 / rows.norm(dim=1, keepdim=True)).clamp(max=1)).sum(0) / 7
    assert torch.allclose(whole.left.grad, by_hand, atol=1e-5)


def test_each_of_two_parts_is_clipped_so_that_both_together_keep_the_bound():
    module = Two()
    rows = {"x": torch.tensor([[30.0, 40.0]])}
    parts = ("left", "right")
    losses = [RowLosses(module.to_left, rows, "left"), RowLosses(module.to_right, rows, "right")]
    added(steps_of(module, clip=2.0, parts=parts), losses, 1)
    both = torch.cat([module.left.grad, module.right.grad])
    assert both.norm().item() == pytest.approx(2.0, rel=1e-5)
    assert module.left.grad.norm().item() == pytest.approx(2.0 / math.sqrt(2), rel=1e-5)


@pytest.mark.parametrize("parts", [("left",), ("left", "right")])
@pytest.mark.parametrize("rows", [0, 3])
def test_where_nothing_is_to_be_learned_the_step_is_noise_of_sigma_c_over_b(parts, rows):
    module = Two(20_000)
    zeros = {"x": torch.zeros((rows, 20_000))}
    added(
        steps_of(module, clip=0.5, noise=3.0, parts=parts),
        [RowLosses(module.to_left, zeros, "left")] if rows else [],
        10,
    )
    for part in (module.left, module.right)[: len(parts)]:
        expected = 3.0 * 0.5 / 10
        assert abs(part.grad.mean().item()) < 4 * expected / math.sqrt(20_000)
        assert part.grad.std().item() == pytest.approx(expected, rel=4 / math.sqrt(2 * 20_000))


@pytest.mark.parametrize("parts", [("left",), ("left", "right")])
def test_secret_noise_and_sampling_come_from_the_operating_system(monkeypatch, parts):
    def drawn(system_seed, stream_seed):
        monkeypatch.setattr("os.urandom", np.random.default_rng(system_seed).bytes)
        module = Two(20_000)
        steps = steps_of(module, clip=0.5, noise=3.0, parts=parts, seed=None)
        added(steps, [RowLosses(module.to_left, {"x": torch.ones((4, 20_000))}, "left")], 10, stream_seed)
        rows = Space((Variable("x", "real"),)).batch({"x": np.zeros(20_000)})
        filled = PrivateMinibatches([Source(rows, 1.0, own=True)], 2000)
        coins, _ = steps.streams(filled, 1, np.random.default_rng(stream_seed), torch.device("cpu"))
        return module.left.grad, filled.picks(1, coins)[0][0].tolist()

    (gradient, picks), same, other = drawn(0, 0), drawn(0, 1), drawn(1, 0)
    assert (torch.equal(gradient, same[0]), picks == same[1]) == (True, True)
    assert (torch.equal(gradient, other[0]), picks == other[1]) == (False, False)
    assert gradient.std().item() == pytest.approx(3.0 * 0.5 / 10, rel=4 / math.sqrt(2 * 20_000))
    assert len(picks) == pytest.approx(2000, abs=4 * math.sqrt(2000))


def test_noise_comes_from_the_stream():
    grads = []
    for seed in (1, 1, 2):
        module = Two()
        added(steps_of(module, noise=1.0), [], 10, seed)
        grads.append(module.left.grad.tolist())
    assert grads[0] == grads[1] != grads[2]


def test_one_row_more_moves_the_sum_by_no_more_than_the_bound_however_large_it_is():
    rows = torch.randn((6, 4), generator=torch.Generator().manual_seed(0))
    for odd in (1e-3, 1.0, 1e6, math.inf, math.nan):
        changed = torch.cat([rows, torch.full((1, 4), odd)])
        found = []
        for some in (rows, changed):
            module = Two(4)
            added(steps_of(module, clip=0.7), [RowLosses(module.to_left, {"x": some}, "left")], 1)
            found.append(module.left.grad)
        assert (found[1] - found[0]).norm() <= 0.7 * (1 + 1e-5)
        assert bool((found[1] != found[0]).any()) == math.isfinite(odd)  # other rows teach nothing


def test_public_gradients_are_added_without_noise_and_unclipped():
    module = Two()
    module.left.grad = torch.tensor([5.0, -7.0])
    added(steps_of(module), [RowLosses(module.to_left, {"x": torch.tensor([[0.5, 0.0]])}, "left")], 1)
    assert module.left.grad.tolist() == pytest.approx([5.5, -7.0])


class Mixing(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.dense, self.norm = nn.Linear(2, 2), nn.BatchNorm1d(2)


def test_layers_that_mix_rows_are_refused():
    with pytest.raises(PrivacyError, match=r"cannot learn privately.*BatchNorm.*keep rows apart"):
        steps_of(Mixing())


class Leaning(TorchModel):
    """A model that only learns which way its rows point."""

    def losses(self, minibatch, stream):
        yield RowLosses(self.network.to_left, {"x": torch.cat([part.rows["x"] for part in minibatch])}, "left")

    def generate(self, n, rng):
        return self.space.batch({"x": np.zeros((n, 2))})


class Lost(Leaning):
    """One whose public loss is no number."""

    def losses(self, minibatch, stream):
        yield RowLosses(
            lambda rows: rows["x"].sum(1) * self.network.right.sum() * math.nan, {"x": torch.ones(1, 2)}, None
        )


def leaning(privacy=None, plan=None, kind=Leaning, steps=7) -> Leaning:
    space = Space((Variable("x", "real", (2,)),))
    return kind(space, Two, parts={"left": ("left",)}, batch=10, steps=steps, rate=0.1, privacy=privacy, plan=plan)


def learn(model) -> None:
    batch = model.space.batch({"x": np.ones((50, 2))})
    model.learn([Source(batch, 1.0, own=True)], np.random.default_rng(0))


def test_states_with_and_without_privacy_are_not_exchanged():
    plain, private = leaning(), leaning(Privacy(1.0, noise=2.0, seed=0))
    assert leaning(Privacy(math.inf)).accountant is None
    with pytest.raises(PrivacyError, match="only one of the state and this model has privacy"):
        private.load(plain.state())
    with pytest.raises(PrivacyError, match="only one of the state and this model has privacy"):
        plain.load(private.state())


@pytest.mark.slow
def test_steps_are_paid_for_before_and_end_with_the_budget():
    model = leaning(Privacy(1.0, seed=0), PrivacyPlan(50, ((1.0, 1),)))
    model.accountant.spend(0.2, 2)
    learn(model)
    assert (model.steps, model.accountant.steps) == (5, 7)  # five of the seven are paid for
    assert model.accountant.spent().exhausted
    before = model.network.left.detach().clone()
    learn(model)
    assert model.steps == 5
    assert torch.equal(model.network.left, before)


def test_a_higher_weight_than_planned_takes_the_planned_steps_at_the_planned_rate():
    model = leaning(Privacy(1.0, seed=0), PrivacyPlan(50, ((0.5, 1),)))
    planned = model.accountant.affordable(model.accountant.max_rate, 100)
    learn(model)  # with the weight 1
    assert model.steps == model.accountant.steps == planned == 7


def test_what_a_lost_call_has_spent_stays_spent():
    model = leaning(kind=Lost, steps=1, privacy=Privacy(1.0, noise=2.0, seed=0))
    with pytest.raises(LossError):
        learn(model)
    assert model.accountant.steps == 1
    assert model.accountant.spent().epsilon > 0


ROWS = Space((Variable("x", "real", (2,)),)).batch({"x": np.ones((50, 2))})
OTHERS = Space((Variable("x", "real", (2,)),)).batch({"x": np.zeros((50, 2))})


BUDGET = Privacy(1.0, noise=2.0, seed=3)


def drawn(privacy=BUDGET, own=ROWS, weight=0.5, heard=OTHERS, seed=0, steps=3):
    """The first numbers of both streams."""
    sources = [Source(own, weight, own=True), Source(heard, 1 - weight)]
    made = PrivateSteps(Two(), {"left": ("left",)}, GradientAccountant(privacy))
    coins, stream = made.streams(
        PrivateMinibatches(sources, 10), steps, np.random.default_rng(seed), torch.device("cpu")
    )
    return (*coins.random(2).tolist(), *torch.randn(2, generator=stream).tolist())


@pytest.mark.parametrize(
    "change",
    [
        {"privacy": Privacy(1.0, noise=2.0, seed=4)},
        {"privacy": Privacy(1.1, noise=2.0, seed=3)},
        {"privacy": Privacy(1.0, 1e-6, noise=2.0, seed=3)},
        {"privacy": Privacy(1.0, noise=2.1, seed=3)},
        {"privacy": Privacy(1.0, noise=2.0, clip=0.5, seed=3)},
        {"own": OTHERS},
        {"heard": ROWS},
        {"weight": 0.4},
        {"seed": 1},
        {"steps": 4},
    ],
    ids=repr,
)
def test_what_differs_in_anything_has_other_coins_and_other_noise(change):
    first, other = drawn(), drawn(**change)
    assert first == drawn()
    assert all(a != b for a, b in zip(first, other, strict=True))


def test_the_rows_of_the_call_before_are_not_read_again():
    made = steps_of(Two())
    sources = [Source(ROWS, 1.0, own=True)]
    first = made._words(sources)
    kept = made._digests[0][1]
    assert made._words(sources) == first
    assert made._digests[0][1] is kept
    assert made._words([Source(OTHERS, 1.0, own=True)]) != first
