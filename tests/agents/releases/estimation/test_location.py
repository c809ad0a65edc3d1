"""The private search for the centre and the scale of each column."""

import numpy as np
import pytest

from nashgossip.agents.releases.estimation.frame import Frame
from nashgossip.agents.releases.estimation.location import locate
from nashgossip.games.privacy import noise_multiplier
from nashgossip.games.releases.queries import Queries, gaussian_mechanism

N = 2000


def located(x, declared=None, resolution=0.0, seed=1):
    queries = Queries(noise_multiplier(4.0, 1e-5), gaussian_mechanism(np.random.default_rng(seed)))
    declared = declared or Frame(*np.full((2, x.shape[1]), np.nan))
    return locate(x, len(x), declared, np.full(x.shape[1], resolution), queries), queries


def require_near(frame, centres, deviations):
    """A frame serves if it keeps the bulk of each column in the linear range of `Frame.compressed`."""
    assert (np.abs(frame.centre - centres) < deviations).all()
    assert np.abs(np.log2(frame.scale / deviations)).max() < 2


@pytest.mark.parametrize(
    ("centres", "deviations"),
    [
        pytest.param([0.0] * 4, [1e-3] * 4, id="small unit"),
        pytest.param([0.0] * 4, [1e3] * 4, id="large unit"),
        pytest.param([0.0, 2e-3, 0.0, -1e3], [1.0, 1e-3, 1e3, 1e3], id="mixed units"),
        pytest.param([1000.0, -1000.0] * 8, [1.0] * 16, id="offset in every column"),
    ],
)
def test_centres_and_scales_are_found_with_a_small_part_of_the_budget(centres, deviations):
    frame, queries = located(np.random.default_rng(0).normal(centres, deviations, (N, len(centres))))
    require_near(frame, centres, deviations)
    assert queries.spent < 0.25


@pytest.mark.parametrize(
    ("centres", "deviations"),
    [
        pytest.param([2010.0, 40.0, 0.0], [5.0, 12.0, 1.0], id="years"),
        pytest.param([101_325.0, 15.0, 0.6], [800.0, 8.0, 0.2], id="air pressure"),
        pytest.param([2010.0, 101_325.0, 0.0], [5.0, 800.0, 1.0], id="both"),
    ],
)
def test_large_offsets_of_some_columns_are_found_with_any_noise(centres, deviations):
    x = np.random.default_rng(0).normal(centres, deviations, (N, len(centres)))
    for seed in range(10):
        require_near(located(x, seed=seed)[0], centres, deviations)


@pytest.mark.parametrize("missing", [0.2, 0.5])
def test_missing_values_and_outliers_do_not_move_the_frame(missing):
    rng = np.random.default_rng(0)
    x = np.where(rng.random((N, 2)) < missing, np.nan, rng.normal([2010, 0], [5, 1], (N, 2)))
    x[:5] = 1e100
    require_near(located(x)[0], [2010, 0], [5, 1])


@pytest.mark.parametrize("magnitude", [1e-2, 5e3])
def test_sparse_column_gets_the_magnitude_of_its_values(magnitude):
    rng = np.random.default_rng(0)
    x = rng.normal(size=(N, 4))
    x[:, 0] = (rng.random(N) < 0.1) * magnitude * rng.uniform(0.5, 1.5, N)
    require_near(located(x)[0], x.mean(axis=0), [magnitude, 1, 1, 1])


def test_values_in_a_small_part_of_declared_bounds_are_found():
    x = np.random.default_rng(0).normal(700, 5, (N, 2))
    require_near(located(x, Frame(np.zeros(2), np.full(2, 250.0)))[0], 700, 5)


@pytest.mark.parametrize("value", [0.0, 7.0, np.nan])
def test_constant_column_keeps_its_resolution(value):
    frame, _ = located(np.full((N, 2), value), resolution=1.0)
    require_near(frame, np.nan_to_num(value), 1.0)
    assert (frame.scale >= 1).all()


@pytest.mark.parametrize("rows", [1, 5, 40])
def test_few_rows_give_a_finite_frame_and_leave_some_budget(rows):
    frame, queries = located(np.random.default_rng(0).normal(1e6, 1, (rows, 20)))
    assert np.isfinite(frame).all()
    assert (frame.scale > 0).all()
    assert queries.left > 0.1


def test_expanded_inverts_compressed():
    frame = Frame(np.array([2000.0]), np.array([5.0]))
    x = np.array([[-1e9], [1990.0], [2000.0], [2013.0], [1e6]])
    np.testing.assert_allclose(frame.expanded(frame.compressed(x))[0], x)
