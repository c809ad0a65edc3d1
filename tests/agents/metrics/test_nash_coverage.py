"""A fault that all players share is found at every self-weight, even if it concerns few rows or small values."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.games import Space, Variable

from .comparing import compare

UNITS = np.array([1e-3, *np.ones(14), 1e3])
SPACE = Space(
    (
        Variable("number", "real"),
        Variable("modes", "real"),
        Variable("visits", "count"),
        Variable("flag", "binary"),
        Variable("code", "categorical", categories=1000),
        Variable("vector", "real", (12,)),
        Variable("signal", "real", (10, 16)),
        Variable("y", "categorical", categories=3),
    )
)


def population(rng, n):
    return {
        "number": rng.normal(size=n),
        "modes": rng.normal(rng.choice([-10, 0, 10], n, p=[0.45, 0.1, 0.45])),
        "visits": rng.poisson(5, n) * (rng.random(n) < 0.06),
        "flag": rng.random(n) < 0.03,
        "code": rng.integers(1000, size=n),
        "vector": rng.normal(size=(n, 12)),
        "signal": UNITS * rng.normal(size=(n, 10, 16)),
        "y": rng.choice(3, n, p=[0.6, 0.375, 0.025]),
    }


def without(index):
    return lambda values: values * (np.arange(values.shape[-1]) != index)


FAULTS = {
    "a constant": ("number", np.zeros_like),
    "a collapsed variance": ("number", lambda values: values / 5),
    "a cut tail": ("number", lambda values: values.clip(max=0.5)),
    "a missing mode": ("modes", lambda values: np.where(abs(values) < 5, values + 10, values)),
    "no counts above 0": ("visits", np.zeros_like),
    "a missing flag": ("flag", np.zeros_like),
    "10 of 1,000 codes": ("code", lambda values: values % 10),
    "100 of 1,000 codes": ("code", lambda values: values % 100),
    "a constant in a vector": ("vector", without(7)),
    "a dead small channel": ("signal", without(0)),
    "a dead ordinary channel": ("signal", without(5)),
    "a missing class": ("y", lambda values: values % 2),
}


def failures(self_weight, name=None, spoil=None, private=1200):
    """Checks a player whose own messages and whose neighbours' messages have the same fault."""
    rng = np.random.default_rng(0)

    def message():
        rows = population(rng, 600)
        return SPACE.batch(rows | ({name: spoil(rows[name])} if name else {}))

    sources = [Source(SPACE.batch(population(rng, private)), self_weight, own=True), Source(message(), 1 - self_weight)]
    found = compare(sources, message(), "y", rng, (message() for _ in range(15)))
    return [one for one in found if one.value > one.limit]


@pytest.mark.slow_after(len(FAULTS))
@pytest.mark.parametrize(("self_weight", "fault"), [(weight, fault) for weight in (0.2, 0.1, 0.9) for fault in FAULTS])
def test_a_shared_fault_fails_and_is_named(self_weight, fault):
    name, spoil = FAULTS[fault]
    assert (name, "coverage") in [(one.variable, one.measure) for one in failures(self_weight, name, spoil)]


@pytest.mark.parametrize("private", [100, 1200])
@pytest.mark.parametrize("self_weight", [0.1, 0.5])
def test_rows_of_the_population_pass(self_weight, private):
    assert failures(self_weight, private=private) == []


def categories(rng, n, shares):
    space = Space((Variable("y", "categorical", categories=len(shares)),))
    return space.batch({"y": rng.choice(len(shares), n, p=shares)})


def test_the_shortfall_is_relative_to_the_self_weight_times_the_private_share():
    rng = np.random.default_rng(0)
    private, generated = categories(rng, 2000, [0.5, 0.5]), categories(rng, 600, [0.98, 0.02])
    first = compare([Source(private, 0.4, own=True), Source(generated, 0.6)], generated, "y", rng)[0]
    assert first.measure == "coverage"
    assert first.value == pytest.approx(1 - generated["y"].mean() / (0.4 * private["y"].mean()))


def test_a_rare_class_that_only_neighbours_send_must_be_generated_too():
    rng = np.random.default_rng(0)
    own = [0.5, 0.5, 0]
    sources = [Source(categories(rng, 600, own), 0.5, own=True), Source(categories(rng, 600, [0.45, 0.45, 0.1]), 0.5)]
    (found,) = compare(sources, categories(rng, 600, own), "y", rng)
    assert found.measure == "distribution"
    assert found.limit < found.value == pytest.approx(0.5 * np.mean(sources[1].batch["y"] == 2))


def test_no_further_rows_are_generated_without_a_suspicion():
    rng = np.random.default_rng(0)
    further = iter([categories(rng, 600, [0.5, 0.5])])
    compare(
        [Source(categories(rng, 600, [0.5, 0.5]), 1.0, own=True)], categories(rng, 600, [0.5, 0.5]), "y", rng, further
    )
    assert len(list(further)) == 1


@pytest.mark.parametrize("share", [0.02, 0.05])
def test_rare_flags_of_small_sites_accuse_nobody(share):
    space = Space(tuple(Variable(f"flag {k}", "categorical", categories=2) for k in range(20)))
    for rng in np.random.default_rng(0).spawn(8):
        own, received, generated = (
            space.batch({name: rng.random(100) < share for name in space.names}) for _ in range(3)
        )
        found = compare([Source(own, 0.5, own=True), Source(received, 0.5)], generated, None, rng)
        assert all(one.value <= one.limit for one in found)
