"""The counter-based random functions have the distributions, the results and the errors of torch's own."""

import numpy as np
import pytest
import torch
from scipy import stats
from torch.func import vmap
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

from nashgossip.agents.models.neural.modules.randomness.counter_stream import (
    CounterStream,
    as_normal,
    as_uniform,
    random_bits,
)
from nashgossip.agents.models.neural.modules.randomness.draws import Draws
from nashgossip.agents.models.neural.modules.randomness.random_functions import SUBSTITUTES
from nashgossip.agents.models.neural.population.layout import UnstackableError
from nashgossip.agents.models.seeding import seeded_globals

N = 20_000
WEIGHTS = torch.tensor([0.0, 1.0, 6.0, 0.0, 3.0, 0.0])

CALLS = {
    "rand": lambda: torch.rand(N),
    "rand with a size": lambda: torch.rand(size=(N, 1), dtype=torch.float64, device="cpu"),
    "randn": lambda: torch.randn(2, N // 2),
    "randn in double precision": lambda: torch.randn([N], dtype=torch.float64),
    "rand_like": lambda: torch.rand_like(torch.zeros(N, dtype=torch.int64), dtype=torch.float32),
    "randn_like": lambda: torch.randn_like(torch.zeros(N // 2, 2).T),
    "randint": lambda: torch.randint(7, (N,)),
    "randint from a low end": lambda: torch.randint(-3, high=4, size=(N,), dtype=torch.int32),
    "randint_like": lambda: torch.randint_like(torch.zeros(N), 2, 9),
    "randperm": lambda: (torch.randperm(N) - torch.arange(N)).abs(),
    "normal": lambda: torch.normal(2.0, 3.0, (N,)),
    "normal with tensors": lambda: torch.normal(torch.ones(N // 2, 1), std=torch.tensor([0.1, 4.0])),
    "normal with a mean": lambda: torch.normal(torch.full((N,), 5.0)),
    "bernoulli": lambda: torch.bernoulli(torch.tensor([0.0, 0.2, 1.0, 0.2]).repeat(N // 4)),
    "bernoulli with a number": lambda: torch.zeros(N).bernoulli(0.9),
    "multinomial": lambda: torch.multinomial(WEIGHTS, N, replacement=True),
    "multinomial once": lambda: WEIGHTS.expand(N, -1).multinomial(1),
    "multinomial without replacement": lambda: WEIGHTS.expand(N, -1).multinomial(2) @ torch.tensor([6, 1]),
    "uniform_": lambda: torch.empty(N).uniform_(-2, 5),
    "normal_": lambda: torch.empty(N).normal_(std=0.5, mean=1),
    "bernoulli_": lambda: torch.empty(N, dtype=torch.bool).bernoulli_(0.3),
    "exponential_": lambda: torch.empty(N).exponential_(4),
    "random_": lambda: torch.empty(N).random_(3, 8),
    "dropout": lambda: functional.dropout(torch.ones(N), 0.3),
    "Normal": lambda: torch.distributions.Normal(1.0, 2.0).rsample((N,)),
    "Categorical": lambda: torch.distributions.Categorical(WEIGHTS).sample((N,)),
}


def drawn(call, seed=0, *, is_alone=True):
    with seeded_globals(1), Draws(seed, is_alone=is_alone):
        return call()


def test_the_stream_is_splitmix64():
    state, expected = 2**63 - 12345, []
    for _ in range(9):
        z = state = (state + 0x9E3779B97F4A7C15) % 2**64
        z = (z ^ z >> 30) * 0xBF58476D1CE4E5B9 % 2**64
        z = (z ^ z >> 27) * 0x94D049BB133111EB % 2**64
        expected.append(z ^ z >> 31)
    assert random_bits(2**63 - 12345, 3, (2, 3)).numpy().view(np.uint64).ravel().tolist() == expected[3:]


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64])
def test_the_extreme_bits_give_numbers_inside_the_range(dtype):
    bits = torch.tensor([-(2**63), 2**63 - 1])
    low, high = as_uniform(bits, dtype)
    assert (low, high < 1) == (0, True)
    low, high = as_normal(bits, dtype)
    assert 5 < high == -low < 9


@pytest.mark.parametrize("name", CALLS)
def test_a_draw_is_like_that_of_torch(name):
    found = drawn(CALLS[name], is_alone=False)
    with seeded_globals(0):
        expected = CALLS[name]()
    assert (found.dtype, found.shape, found.stride()) == (expected.dtype, expected.shape, expected.stride())
    assert stats.ks_2samp(found.flatten().double(), expected.flatten().double(), method="asymp").pvalue > 1e-3
    if len(expected.unique()) < 20:
        assert found.unique().tolist() == expected.unique().tolist()


@pytest.mark.parametrize("name", CALLS)
def test_a_player_draws_in_a_stack_what_it_draws_alone(name):
    seeds = torch.tensor([5, 2**62, 6])
    stacked = vmap(lambda seed: drawn(lambda: [CALLS[name](), CALLS[name]()], seed, is_alone=False))(seeds)
    for k, seed in enumerate(seeds.tolist()):
        torch.testing.assert_close([one[k] for one in stacked], drawn(lambda: [CALLS[name](), CALLS[name]()], seed))
    assert not torch.equal(stacked[0][0], stacked[0][2])
    assert not torch.equal(stacked[0][0], stacked[1][0])


def test_the_calls_cover_all_substitutes():
    assert {function.__name__ for function in SUBSTITUTES} <= set(CALLS)


def test_successive_draws_and_adjacent_seeds_are_uncorrelated():
    draws = [one for seed in range(3) for one in drawn(lambda: [torch.randn(N), torch.randn(N)], seed)]
    shifted = [one.roll(1) for one in draws]
    assert (torch.stack(draws + shifted).corrcoef() - torch.eye(12)).abs().max() < 4 / N**0.5


@pytest.mark.parametrize(
    "call",
    [
        lambda: torch.bernoulli(torch.tensor([1.5])),
        lambda: torch.multinomial(torch.tensor([1.0, -1.0, 3.0]), 1),
        lambda: torch.multinomial(torch.tensor([1.0, torch.nan]), 1),
        lambda: torch.multinomial(torch.zeros(2), 1),
        lambda: torch.multinomial(torch.ones(2), 3),
        lambda: torch.normal(torch.zeros(2), -torch.ones(2)),
        lambda: torch.randint(3, 3, (2,)),
        lambda: torch.randn(2, dtype=torch.int64),
        lambda: torch.empty(2).uniform_(1, 0),
    ],
)
def test_torch_reports_invalid_arguments(call):
    with pytest.raises(RuntimeError) as expected:
        call()
    with pytest.raises(RuntimeError) as found:
        drawn(call)
    assert str(found.value) == str(expected.value)


def seeding():
    with torch.random.fork_rng():
        torch.manual_seed(3)
        return torch.randn(4)


@pytest.mark.parametrize(
    "call",
    [
        seeding,
        lambda: torch.randn(4, generator=torch.Generator().manual_seed(3)),
        lambda: torch.randn(4, dtype=torch.bfloat16),
        lambda: torch.randn(4, requires_grad=True),
        lambda: torch.randn(4, out=torch.empty(4)),
        lambda: torch.randint(2**40, (4,)),
        lambda: torch.empty(4).uniform_(to=3),
        lambda: torch.normal(torch.zeros(4, requires_grad=True)),
    ],
)
def test_other_draws_are_left_to_torch_alone_and_are_refused_beside_others(call):
    with seeded_globals(1):
        expected = call()
    assert torch.equal(drawn(call), expected)
    with pytest.raises(UnstackableError):
        drawn(call, is_alone=False)


def test_code_that_restores_the_global_generator_gets_its_numbers_again():
    def replaying():
        with torch.random.fork_rng():
            first = torch.rand(3), torch.randn(5)
        return first, (torch.rand(3), torch.randn(5)), torch.rand(3)

    first, again, later = drawn(replaying)
    torch.testing.assert_close(first, again)
    assert not torch.equal(first[0], later)


@pytest.mark.slow
@pytest.mark.parametrize("reentrant", [False, True])
def test_a_checkpoint_recomputes_the_same_dropout(reentrant):
    x = torch.ones(100, requires_grad=True)
    with seeded_globals(1):
        with Draws(0, is_alone=True):
            kept = checkpoint(lambda values: functional.dropout(values, 0.5) * values, x, use_reentrant=reentrant)
        kept.sum().backward()
    assert torch.equal(x.grad, 2 * kept)


def test_bits_that_were_drawn_from_trained_probabilities_have_the_gradient_zero():
    p = torch.full((5,), 0.5, requires_grad=True)
    drawn(lambda: torch.bernoulli(p)).sum().backward()
    assert p.grad.tolist() == [0] * 5


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64])
@pytest.mark.parametrize("convert", [as_normal, as_uniform])
def test_numbers_that_are_computed_ahead_equal_single_draws(convert, dtype):
    stream, start = CounterStream(11), 0
    for size in np.random.default_rng(0).choice([0, 1, 7, 900, 2048, 2049], 80).tolist():
        for position in (start, start // 2):  # Code that restores the generator draws earlier numbers again.
            found = stream.read(position, (size, 1), convert, dtype)
            torch.testing.assert_close(found, convert(random_bits(11, position, (size, 1)), dtype))
            found.zero_()  # This must not change later draws.
        start += size
