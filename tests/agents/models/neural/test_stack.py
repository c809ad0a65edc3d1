"""Networks that are computed as one learn and generate what each would alone, within rounding."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import ModelError, Source
from nashgossip.agents.deferred_calls import call_model, run_batched
from nashgossip.agents.models.neural import HVAE, TorchModel, stacking
from nashgossip.agents.models.neural.hvae_networks import Fast, _Autoregressive
from nashgossip.agents.models.neural.steps import LossError, RowLosses
from nashgossip.agents.models.neural.tensors import Rows, normal
from nashgossip.agents.models.neural.training import SourceRows
from nashgossip.agents.models.protocol import Request
from nashgossip.games import Batch, Space, Variable

IMAGE, LABEL = Variable("x", "binary", (8, 8)), Variable("c", "categorical", categories=3)
PLAYERS = 5


@pytest.fixture(autouse=True)
def small_stacks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Few networks are computed at once, too."""
    monkeypatch.setattr(stacking, "_LEAST", 2)


def hvae(seed: int, **changes: Any) -> HVAE:
    settings = {"architecture": Fast(width=16), "batch": 20, "steps": 4, "corruption": 0.1, "decay": 50.0} | changes
    return HVAE(IMAGE, {"z0": 4, "z1": 6}, label=LABEL, seed=seed, **settings)


def rows(seed: int, n: int = 30) -> Batch:
    rng = np.random.default_rng(seed)
    space = Space((LABEL, IMAGE))
    return space.batch({"c": rng.integers(3, size=n), "x": rng.integers(2, size=(n, 8, 8)).astype(np.uint8)})


def move(model: Any, k: int, sources: Sequence[Source], moves: int = 2) -> Batch:
    """What a player does: it learns and generates, each from a stream of its own."""
    learns, says = np.random.default_rng(k), np.random.default_rng(100 + k)
    made: Any = None
    for number in range(moves):
        call_model(Request(k, number, model, "learn", sources, learns))
        made = call_model(Request(k, number, model, "generate", 7, says))
    return made  # type: ignore[no-any-return]


def side_by_side(models: Sequence[Any], sources: Sequence[Sequence[Source]]) -> list[Any]:
    """What models say after their moves together."""
    return [*run_batched({k: partial(move, model, k, sources[k]) for k, model in enumerate(models)}).values()]


def weights(model: TorchModel[Any]) -> dict[str, Any]:
    found: dict[str, Any] = model.state()["module"]
    return found


def sources_of(k: int, message: Batch) -> list[Source]:
    """Own rows, rows with latents, and rows without; the shares differ from player to player."""
    own = 0.31 + 0.07 * k
    return [Source(rows(k), own, own=True), Source(message, (1 - own) / 2), Source(rows(50), (1 - own) / 2)]


@pytest.mark.slow
def test_a_stack_learns_and_generates_what_each_does_alone() -> None:
    message = hvae(9).generate(40, np.random.default_rng(1))
    sources = [sources_of(k, message) for k in range(PLAYERS)]
    alone, stack = ([hvae(k) for k in range(PLAYERS)] for _ in range(2))
    for model in (alone[0], stack[0]):  # it is ahead of the others, by steps of its own
        move(model, 9, sources[0], 1)
    move(alone[1], 9, sources[0], 1), move(stack[1], 9, sources[0], 1)
    expected = [move(model, k, sources[k]) for k, model in enumerate(alone)]
    found = side_by_side(stack, sources)
    for k, (one, other, before, after) in enumerate(zip(alone, stack, expected, found, strict=True)):
        assert one.steps == other.steps == (12 if k < 2 else 8)
        for name, values in weights(one).items():
            np.testing.assert_allclose(weights(other)[name], values, atol=2e-5, err_msg=name)
        assert np.mean(before["x"] == after["x"]) > 0.99  # a bit on the edge may fall to the other side


@pytest.mark.slow
def test_networks_that_learn_from_other_variables_keep_steps_of_their_own() -> None:
    whole = rows(1)
    images = whole.restrict(Space((IMAGE,)))
    alone, stack = ([hvae(k) for k in range(4)] for _ in range(2))
    for turn in range(3):
        sources = [[Source(whole if turn == 0 or k % 2 else images, 1.0)] for k in range(4)]
        for k, model in enumerate(alone):
            move(model, k + turn, sources[k], 1)
        run_batched({k: partial(move, model, k + turn, sources[k], 1) for k, model in enumerate(stack)})
    for one, other in zip(alone, stack, strict=True):
        for name, values in weights(one).items():
            np.testing.assert_allclose(weights(other)[name], values, atol=2e-5, err_msg=name)


@pytest.mark.slow
def test_the_first_call_takes_the_steps_of_the_warmup_alone_and_in_a_stack() -> None:
    alone, stack = hvae(0, warmup=6), [hvae(k, warmup=6) for k in range(2)]
    own = [Source(rows(0), 1.0, own=True)]
    move(alone, 0, own)
    side_by_side(stack, [own] * 2)
    assert [model.steps for model in (alone, *stack)] == [10, 10, 10]


def test_the_step_size_begins_again_after_the_warmup() -> None:
    again, ever, plain = (hvae(0, decay=50.0, **more) for more in ({"warmup": 50, "restart": True}, {"warmup": 50}, {}))
    assert [model._trainer.rate_at(50) / model._trainer.rate_at(0) for model in (again, ever, plain)] == [1, 0.5, 0.5]
    assert hvae(0, decay=50.0, restart=True)._trainer.pace == plain._trainer.pace  # without a warm-up it never does


def test_only_models_that_are_alike_have_one_kind() -> None:
    assert hvae(0).kind == hvae(1).kind is not None
    learned, begun = hvae(0), hvae(0, warmup=5)
    learned.learn([Source(rows(0), 1.0, own=True)], np.random.default_rng(0))
    assert learned.kind == hvae(0).kind
    others = [
        hvae(0, steps=5),
        hvae(0, architecture=Fast(width=17)),
        hvae(0, rate=0.1),
        hvae(0, corruption=0.2),
        begun,  # whose next call takes other steps
    ]
    assert len({hvae(0).kind, *(model.kind for model in others)}) == 6


@pytest.mark.slow
def test_learned_and_adaptive_class_priors_are_trained_in_separate_stacks() -> None:
    priors, own = ["learned", "adaptive"] * 2, [Source(rows(0), 1.0, own=True)]
    alone, stack = ([hvae(k, class_prior=prior) for k, prior in enumerate(priors)] for _ in range(2))
    assert stack[0].kind == stack[2].kind != stack[1].kind == stack[3].kind
    for k, model in enumerate(alone):
        move(model, k, own)
    side_by_side(stack, [own] * 4)
    assert stack[1].kind is not None  # it is None after a stack has failed
    for one, other in zip(alone, stack, strict=True):
        np.testing.assert_allclose(weights(other)["shares"], weights(one)["shares"], atol=2e-5)


class Centre(TorchModel[nn.ParameterDict]):
    """A mean; a model of a user's own. `own_way` draws by torch itself, which has no rule for a stack."""

    def __init__(self, own_way: bool = False) -> None:
        super().__init__(
            Space((Variable("x", "real"),)), lambda: nn.ParameterDict({"m": torch.zeros(1)}), steps=3, rate=0.1
        )
        self.own_way = own_way

    def losses(self, minibatch: Sequence[SourceRows], stream: Any) -> Iterator[RowLosses]:
        x = torch.cat([part.rows["x"] for part in minibatch])
        noise = torch.randn(x.shape, generator=stream) if self.own_way else normal(x.shape, stream)
        yield RowLosses(lambda rows: (rows["x"] - self.network["m"]).square(), {"x": x + 0.01 * noise})

    def draw(self, n: int, stream: Any) -> Rows:
        return {"x": self.network["m"] + normal((n,), stream)}


class OwnWay(Centre):
    """Of another type, as a type that failed once works alone from then on."""


class Annealed(Centre):
    """What it learns depends on the steps that it has taken, of which a stack has no common number."""

    def losses(self, minibatch: Sequence[SourceRows], stream: Any) -> Iterator[RowLosses]:
        x = torch.cat([part.rows["x"] for part in minibatch]) / (1 + self.steps)
        yield RowLosses(lambda rows: (rows["x"] - self.network["m"]).square(), {"x": x})


def test_a_model_that_asks_for_its_steps_learns_alone() -> None:
    alone, stack = [Annealed() for _ in range(3)], [Annealed() for _ in range(3)]
    sources = [[Source(alone[0].space.batch({"x": np.full(9, 1.0)}), 1.0, own=True)]] * 3
    for models in (alone, stack):
        move(models[0], 0, sources[0])
    expected = [move(model, k, sources[k]) for k, model in enumerate(alone)]
    for before, after in zip(expected, side_by_side(stack, sources), strict=True):
        np.testing.assert_allclose(before["x"], after["x"], atol=1e-6)


@pytest.mark.parametrize("make", [Centre, partial(OwnWay, own_way=True)])
def test_a_model_of_ones_own_takes_part_or_works_alone(make: Any) -> None:
    space = Space((Variable("x", "real"),))
    sources = [[Source(space.batch({"x": np.full(9, float(k))}), 1.0, own=True)] for k in range(3)]
    alone, stack = [make() for _ in range(3)], [make() for _ in range(3)]
    expected = [move(model, k, sources[k]) for k, model in enumerate(alone)]
    found = side_by_side(stack, sources)
    for before, after in zip(expected, found, strict=True):
        np.testing.assert_allclose(before["x"], after["x"], atol=1e-5)
    assert (stack[0].kind is None) == (make is not Centre)


def test_a_model_with_settings_that_cannot_be_compared_works_alone() -> None:
    model = Centre()
    model.odd = ([1], {"a": 2})  # type: ignore[attr-defined]
    assert model.kind is None


def test_a_loss_that_is_not_finite_is_that_of_one_player() -> None:
    space = Space((Variable("x", "real"),))
    models = [Centre() for _ in range(3)]
    sources = [[Source(space.batch({"x": np.full(9, value)}), 1.0)] for value in (1.0, 1e30, 1.0)]
    found = run_batched(
        {
            k: partial(call_model, Request(k, 1, m, "learn", sources[k], np.random.default_rng(k)))
            for k, m in enumerate(models)
        }
    )
    assert isinstance(found[1], ModelError)
    assert isinstance(found[1].__cause__, LossError)
    assert found[0] is found[2] is None
    assert [model.steps for model in models] == [3, 0, 3]


@pytest.mark.parametrize("given", [0, 3])
def test_bits_that_are_drawn_one_by_one_have_the_probability_that_their_network_says(given: int) -> None:
    prior, size, n = _Autoregressive(given, 4, 24), 4, 100_000
    for weight in (prior.first.weight, prior.last.weight):
        nn.init.normal_(weight, generator=torch.Generator().manual_seed(0))
    drawn = prior.draw(torch.zeros(n, given), torch.Generator().manual_seed(1))
    places = 2 ** torch.arange(size)
    every = ((torch.arange(2**size)[:, None] // places) % 2).float()
    logits = prior(torch.zeros(len(every), given), 2 * every - 1)
    expected = torch.sigmoid((2 * every - 1) * logits).prod(1).detach()
    found = torch.bincount((drawn @ places.float()).long(), minlength=len(every)) / n
    assert float(expected.sum()) == pytest.approx(1.0, abs=1e-5)
    assert bool(((found - expected).abs() <= 5 * (expected / n).sqrt()).all())


class Penalised(nn.Module):
    def __init__(self, penalty: Any) -> None:
        super().__init__()
        self.m, self.penalty = nn.Parameter(torch.zeros(1)), penalty


@pytest.mark.parametrize(
    ("first", "same", "other"),
    [
        (0.0, 0.0, 9.0),
        ([1, {"a": 2}], [1, {"a": 2}], [1, {"a": 3}]),
        (torch.zeros(2), torch.zeros(2), torch.ones(2)),
        (torch.tanh, torch.tanh, torch.relu),
        tuple((lambda factor: lambda x: factor * x)(k) for k in (1, 1, 2)),
    ],
)
def test_networks_with_other_plain_attributes_have_other_kinds(first: Any, same: Any, other: Any) -> None:
    class Mine(Centre):
        def __init__(self, penalty: Any) -> None:
            TorchModel.__init__(self, Space((Variable("x", "real"),)), lambda: nn.Sequential(Penalised(penalty)))

    assert Mine(first).kind == Mine(same).kind != Mine(other).kind


def count_calls(model: Any) -> Any:
    model.calls += 1
    return model.calls


def average_in_a_buffer(model: Any) -> Any:
    model.network.average = 0.5 * model.network.average + 0.5 * model.network["m"].detach()
    return model.network.average


def draw_from_numpy(model: Any) -> Any:
    return np.random.random()  # noqa: NPY002


@pytest.mark.parametrize("effect", [count_calls, average_in_a_buffer, draw_from_numpy])
@pytest.mark.parametrize("method", ["losses", "draw"])
def test_a_model_with_side_effects_works_alone(method: str, effect: Any) -> None:
    class WithEffect(Centre):
        def __init__(self) -> None:
            super().__init__()
            self.calls = 0
            self.network.register_buffer("average", torch.zeros(1))

        def losses(self, minibatch: Sequence[SourceRows], stream: Any) -> Iterator[RowLosses]:
            x = torch.cat([part.rows["x"] for part in minibatch]) + (effect(self) if method == "losses" else 0)
            yield RowLosses(lambda rows: (rows["x"] - self.network["m"]).square(), {"x": x})

        def draw(self, n: int, stream: Any) -> Rows:
            return {"x": super().draw(n, stream)["x"] + (effect(self) if method == "draw" else 0)}

    alone, stack = [WithEffect() for _ in range(3)], [WithEffect() for _ in range(3)]
    sources = [[Source(alone[0].space.batch({"x": np.full(9, float(k))}), 1.0, own=True)] for k in range(3)]
    expected = [move(model, k, sources[k]) for k, model in enumerate(alone)]
    for before, after in zip(expected, side_by_side(stack, sources), strict=True):
        np.testing.assert_allclose(before["x"], after["x"], atol=1e-5)
    assert stack[0].kind is None


def test_each_network_of_a_stack_keeps_the_scale_of_its_rows() -> None:
    image = Variable("x", "real", (4, 4))
    make = partial(HVAE, image, {"z": 2}, architecture=Fast(width=8), steps=2, batch=10)
    pixels = np.random.default_rng(0).random((20, 4, 4))
    sources = [[Source(Space((image,)).batch({"x": scale * pixels}), 1.0, own=True)] for scale in (1, 16, 255, 1)]
    expected = [move(make(), k, own, 1) for k, own in enumerate(sources)]
    stack = [make() for _ in sources]
    found = run_batched({k: partial(move, model, k, sources[k], 1) for k, model in enumerate(stack)})
    assert stack[0].kind is not None
    for k, before in enumerate(expected):
        np.testing.assert_allclose(before["x"], found[k]["x"], atol=0.01)
