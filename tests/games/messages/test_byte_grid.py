"""The encoding `compact-8`: exact pixels, unbiased rounding of other values, and damaged payloads."""

import struct
import warnings

import numpy as np
import pytest

from nashgossip.games import BatchError, Gaussian, Gossip, PlayerSpec, Space, Variable
from nashgossip.games.checks.rounding_warning import RoundingWarning, warn_of_rounding
from nashgossip.games.families import GaussianDiagonal
from nashgossip.games.messages.byte_grid import ByteGrid
from nashgossip.games.messages.encoding import message_bytes, pack_rows, unpack_rows
from nashgossip.games.messages.rounding import round_rows, rounding_variance


def sent(variable, values):
    space = Space((variable,))
    rounded = round_rows(space.batch({"x": values}), "compact-8", np.random.default_rng(0))
    assert unpack_rows(pack_rows(rounded, "compact-8"), space, len(values)) == rounded
    return rounded["x"]


@pytest.mark.parametrize("bounds", [{}, {"low": 0.0, "high": 1.0}])
@pytest.mark.parametrize("levels", [range(256), range(3, 200), [17]])
def test_pixels_arrive_exactly_and_are_not_copied(bounds, levels):
    space = Space((Variable("x", "real", (28, 28), **bounds), Variable("label", "categorical", categories=10)))
    rng = np.random.default_rng(0)
    rows = space.batch({"x": rng.choice(levels, (100, 28, 28)) / 255, "label": rng.integers(10, size=100)})
    assert round_rows(rows, "compact-8", rng)["x"] is rows["x"]
    payload = pack_rows(rows, "compact-8")
    assert len(payload) == message_bytes(space, 100, "compact-8") == 785 * 100 + 25
    assert unpack_rows(payload, space, 100) == rows


@pytest.mark.parametrize(
    ("bounds", "values"),
    [
        ({}, [0.0003, 0.5, 0.9991]),
        ({}, [-3.3, 0.1, 700.7]),
        ({}, [-1e300, 1e299, 1e300]),
        ({}, [5.0, 5.0, 5.0]),
        ({}, [5.0, 5.0 + 1e-15, 5.0 + 3e-15]),
        ({"low": 0.1003, "high": 0.9003}, [0.1003, 0.1009, 0.9001]),
        ({"low": 0.101, "high": 0.8999}, [0.101, 0.1012, 0.8999]),
        ({"low": -1.0, "high": 1.0}, [-1.0, 0.3, 0.99]),
    ],
)
def test_other_values_are_rounded_without_bias_and_within_the_bounds(bounds, values):
    n, step = 20_000, (1 if 0 <= min(values) <= max(values) <= 1 else np.ptp(values)) / 255
    errors = sent(Variable("x", "real", (3,), **bounds), np.tile(values, (n, 1))) - values
    assert np.abs(errors).max() <= step
    assert np.abs(errors.mean(axis=0)).max() <= 4 * step / 2 / np.sqrt(n)


def test_the_variance_of_rounding_is_a_sixth_of_the_squared_step():
    variance = rounding_variance(Gaussian((8,), variance=0.001), np.full(8, 0.5), "compact-8")
    assert variance.mean() == pytest.approx(1 / 255**2 / 6, rel=4 * np.sqrt(2 / 16_000))


def test_a_range_beyond_float64_and_unrounded_values_are_refused():
    with pytest.raises(BatchError, match="spans -1e.308 to 1e.308, expected a finite range"):
        sent(Variable("x", "real"), [-1e308, 1e308])
    with pytest.raises(ValueError, match="holds 0.5, expected values rounded to bytes"):
        pack_rows(Space((Variable("x", "real"),)).batch({"x": [0.5]}), "compact-8")


@pytest.mark.parametrize("ends", [(np.nan, 1), (0, np.inf), (1, 0), (-1e308, 1e308), (0, 2)])
def test_a_damaged_grid_is_rejected(ends):
    space = Space((Variable("x", "real", low=0.0, high=1.0),))
    good = pack_rows(space.batch({"x": [0.0, 1.0]}), "compact-8").tobytes()
    with pytest.raises(BatchError) as error:
        unpack_rows(np.frombuffer(good[:9] + struct.pack("<dd", *ends) + good[25:], np.uint8), space, 2)
    assert error.value.reason == "range"


def test_columns_of_different_scales_cause_a_warning_and_pixels_do_not():
    family, gossip, rng = GaussianDiagonal((2,)), Gossip(encoding="compact-8"), np.random.default_rng(0)
    with pytest.warns(RoundingWarning, match="compact-8 is too coarse for x: rounding inflates the variance"):
        warn_of_rounding([PlayerSpec(family, data=rng.normal(size=(50, 2)) * [1, 1000], gossip=gossip)])
    with warnings.catch_warnings(action="error"):
        for pixels in (np.eye(300, 2) / 255, np.eye(300, 2) / 16):
            warn_of_rounding([PlayerSpec(model=object, space=family.space, data=pixels, gossip=gossip)])


@pytest.mark.parametrize(
    ("bounds", "ends"), [({}, (0, 1)), ({}, (-3.3, 70.7)), ({"low": 0.1, "high": 0.9}, (0.1, 0.9))]
)
def test_a_value_is_rounded_up_if_its_random_number_is_below_its_share_of_the_gap(bounds, ends):
    values = np.append(np.random.default_rng(0).uniform(*ends, 40_000), ends)
    grid = ByteGrid.of(Variable("x", "real", **bounds), values)
    lower = grid.levels[grid.levels.searchsorted(values, "right") - 1]
    upper = grid.levels[grid.levels.searchsorted(values, "left")]
    is_up = np.random.default_rng(1).random(len(values)) * (upper - lower) < values - lower
    assert np.array_equal(grid.rounded(values, np.random.default_rng(1)), np.where(is_up, upper, lower))
