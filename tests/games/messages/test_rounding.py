"""Stochastic rounding: its mean, its variance, its range, and the warning that it is too coarse."""

import warnings
from typing import Any

import numpy as np
import pytest

from nashgossip.agents import TreeModel
from nashgossip.games import BatchError, Bernoulli, ExponentialFamily, Gaussian, Gossip, PlayerSpec, Space, Variable
from nashgossip.games.checks.rounding_warning import RoundingWarning, warn_of_rounding
from nashgossip.games.families.composite import ClassConditional, Product
from nashgossip.games.families.real import Exponential, GaussianDiagonal, GaussianFull
from nashgossip.games.messages.encoding import Encoding
from nashgossip.games.messages.rounding import _simulated, round_rows, rounding_variance
from nashgossip.games.variables.variable import Units

STANDARD_ERRORS, ROWS = 4.5, 40_000


@pytest.mark.parametrize(
    ("value", "low", "high", "floats"),
    [
        (500.1, None, None, [500.0, 500.25]),
        (-511.9, None, None, [-512.0, -511.75]),
        (1e-8, None, None, [0.0, 2.0**-24]),
        (65_500.0, None, None, [65_472.0, 65_504.0]),
        (500.1, 500.05, None, [500.05, 500.25]),
        (500.1, 500.05, 500.2, [500.05, 500.2]),
    ],
)
def test_rounding_is_unbiased_and_respects_bounds(value: float, low: Any, high: Any, floats: list[float]) -> None:
    rows = Space((Variable("x", "real", low=low, high=high),)).batch({"x": np.full(ROWS, value)})
    rounded = round_rows(rows, "compact-16", np.random.default_rng(0))["x"]
    assert np.unique(rounded).tolist() == floats
    assert abs(rounded.mean() - value) < STANDARD_ERRORS * np.sqrt((value - floats[0]) * (floats[1] - value) / ROWS)


@pytest.mark.parametrize(
    ("encoding", "value", "text"),
    [
        ("compact-16", -7e4, "holds -70000, but gossip.encoding=compact-16 sends values up to ±65504; set .*-32,"),
        ("compact-32", 1e39, "; set gossip.encoding=compact, or rescale the data"),
    ],
)
def test_values_beyond_the_type_are_an_error_unless_unpublished(encoding: Encoding, value: float, text: str) -> None:
    rng, arrays = np.random.default_rng(0), {"x": [0.0, value], "y": [1.0, 2.0]}
    public, private = (Space((Variable("x", "real", publish=p), Variable("y", "real"))) for p in (True, False))
    assert round_rows(private.batch(arrays), encoding, rng) == private.batch(arrays)
    with pytest.raises(BatchError, match=text):
        round_rows(public.batch(arrays), encoding, rng)


CASES: dict[str, tuple[ExponentialFamily, list[float]]] = {
    "gaussian": (Gaussian((5,), variance=np.array([1, 1, 1e-4, 1e-3, 1e-2])), [0, 500, 500.02, -512, 511.9]),
    "exponential": (Exponential((3,)), [1e-5, 1, 300]),
    "diagonal": (GaussianDiagonal((2,)), [500.1, -30, 500.1**2 + 0.01, 904]),
    "full": (GaussianFull(2), [500, -90, 500**2 + 1, -45_000 + 0.8, 90**2 + 1]),
    "full around 0": (GaussianFull(2), [0, -1, 1, 1.8, 5]),
    "product": (Product([Bernoulli(variable="b"), Exponential(variable="e"), Gaussian()]), [0.3, 2, 40]),
    "classes": (ClassConditional(2, Gaussian()), [0.2, 0.8, 0.2 * 500, 0.8 * 3]),
}


@pytest.mark.parametrize("encoding", ["compact-32", "compact-16"])
@pytest.mark.parametrize("case", CASES)
def test_the_predicted_variance_is_that_of_rounded_rows(case: str, encoding: Encoding) -> None:
    family, mu, rng = CASES[case][0], np.array(CASES[case][1], float), np.random.default_rng(2)
    rows = family.sample(mu, ROWS, rng)
    one, other = (family.statistics(round_rows(rows, encoding, rng)) for _ in range(2))
    squares, predicted = (one - other) ** 2 / 2, rounding_variance(family, mu, encoding)
    assert (np.abs(squares.mean(axis=0) - predicted) <= STANDARD_ERRORS * squares.std(axis=0) / np.sqrt(ROWS)).all()
    error = STANDARD_ERRORS * squares.std(axis=0) / np.sqrt(2000)  # of the estimate for families that are not built in
    assert (np.abs(_simulated(family, mu, encoding) - predicted) <= error).all()
    many = rounding_variance(family, np.broadcast_to(mu, (2, 3, family.size)), encoding)
    np.testing.assert_allclose(many, np.broadcast_to(predicted, many.shape))
    assert not rounding_variance(family, mu, "compact").any()


def warnings_of(values: Any, encoding: Encoding, family: Any = None, units: Units | None = None) -> list[str]:
    space = Space((Variable("x", "real", units=units),))
    model = None if family else lambda: TreeModel(space)
    spec = PlayerSpec(family, model=model, data={"x": values}, gossip=Gossip(encoding=encoding))
    with warnings.catch_warnings(record=True, action="always", category=RoundingWarning) as caught:
        warn_of_rounding([spec, spec])
    return [str(warning.message) for warning in caught or ()]


def test_a_warning_names_variables_whose_variance_would_grow() -> None:
    values = np.random.default_rng(0).normal(500, 0.3, 100)
    assert warnings_of(values, "compact-16", GaussianDiagonal()) == [
        "gossip.encoding=compact-16 is too coarse for x: rounding inflates the variance that receivers learn by more "
        "than 1 %; set gossip.encoding=compact-32 or compact"
    ]
    assert not warnings_of(values, "compact-32", GaussianDiagonal())
    assert not warnings_of(values, "compact-16", Gaussian())
    assert not warnings_of(values - 500, "compact-16", GaussianDiagonal())


def test_a_warning_names_columns_that_lose_their_resolution_or_a_point_mass() -> None:
    amounts = np.r_[np.zeros(50), np.random.default_rng(0).integers(30_000, size=50)]
    values, whole = (amounts - 1000) / 7000, Units(1.0, 1000.0, 7000.0)
    (warning,) = warnings_of(values, "compact-16", units=whole)
    assert "exact values, such as a frequent 0, arrive as other numbers" in warning
    assert not warnings_of(values, "compact-32", units=whole)
    assert warnings_of(values, "compact-32", units=whole._replace(step=0.0))
    assert not warnings_of(values[50:], "compact-32", units=whole._replace(step=0.0))
