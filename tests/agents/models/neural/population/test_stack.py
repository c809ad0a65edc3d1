"""Networks that are computed as one learn and generate what each would alone, within rounding."""

from collections.abc import Sequence
from functools import partial
from typing import Any

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import ModelError, Source
from nashgossip.agents.deferred_calls import call_model, run_batched
from nashgossip.agents.models.neural import HVAE, LossError, TorchModel, stacked_models
from nashgossip.agents.models.neural.hvae_networks import Fast, _Autoregressive
from nashgossip.agents.models.protocol import Request
from nashgossip.games import Batch, Space, Variable

IMAGE, LABEL = Variable("x", "binary", (8, 8)), Variable("c", "categorical", categories=3)
PLAYERS = 5


@pytest.fixture(autouse=True)
def small_stacks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Few networks are computed at once, too."""
    monkeypatch.setattr(stacked_models, "FEWEST", 2)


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
    assert [model._rate_at(50) / model._rate_at(0) for model in (again, ever, plain)] == [1, 0.5, 0.5]
    assert hvae(0, decay=50.0, restart=True)._pace == plain._pace  # without a warm-up it never does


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


def test_only_networks_without_code_of_a_user_are_stacked() -> None:
    class Mine(HVAE):
        pass

    class Hooked(Fast):
        def latent(self, given: int, size: int) -> nn.Module:
            network = super().latent(given, size)
            network.register_forward_hook(lambda *_: None)
            return network

    assert hvae(0).kind is not None
    assert Mine(IMAGE, {"z": 2}).kind is hvae(0, architecture=Hooked()).kind is None


def test_a_loss_that_is_not_finite_is_that_of_one_player() -> None:
    models = [hvae(k) for k in range(3)]
    nn.init.constant_(models[1].network.pixels.dense.linear.weight, torch.nan)
    requests = [
        Request(k, 1, m, "learn", [Source(rows(k), 1.0)], np.random.default_rng(k)) for k, m in enumerate(models)
    ]
    found = run_batched({k: partial(call_model, request) for k, request in enumerate(requests)})
    assert isinstance(found[1], ModelError)
    assert isinstance(found[1].__cause__, LossError)
    assert found[0] is found[2] is None
    assert [model.steps for model in models] == [4, 0, 4]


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
