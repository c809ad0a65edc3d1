"""Numbers are standardised, and the output of a model becomes valid rows on the scale of the data."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.encoding import Encoding, standardising
from nashgossip.games import BatchError, Space, Variable

SPACE = Space((Variable("n", "count"), Variable("x", "real", (2,)), Variable("c", "categorical", categories=3)))
ROWS = SPACE.batch({"n": [40, 50, 63], "x": [[0.1, 1e6], [0.1, 2e6], [0.1, 4e6]], "c": [0, 2, 2]})


def test_numbers_are_standardised_and_come_back():
    encoding = Encoding(SPACE, dtype=np.float64)
    encoding.fit([Source(ROWS, 1.0)])
    encoded = encoding.encode(ROWS.arrays)
    numbers = np.c_[encoded["n"], encoded["x"]]
    np.testing.assert_allclose([numbers.mean(axis=0), numbers.std(axis=0)], [[0, 0, 0], [1, 0, 1]], atol=1e-12)
    assert encoded["c"].tolist() == [0, 2, 2]
    restored = Encoding(SPACE, dtype=np.float64)
    restored.load(encoding.state())
    np.testing.assert_allclose(restored.decode(SPACE, encoded).matrix(), ROWS.matrix(), rtol=1e-12)


def test_weights_count_like_repeated_rows():
    values = np.array([[1.0], [5.0]])
    np.testing.assert_allclose(standardising(values, np.array([0.75, 0.25])), standardising(values[[0, 0, 0, 1]]))


@pytest.mark.parametrize(("kind", "value"), [("binary", 0.95), ("binary", 0.3), ("count", 2.25)])
def test_random_rounding_keeps_the_mean(kind, value):
    n, fraction = 10_000, value % 1
    rows = Encoding().decode(Space((Variable("x", kind),)), {"x": np.full(n, value)}, np.random.default_rng(0))
    assert rows["x"].mean() == pytest.approx(value, abs=4 * np.sqrt(fraction * (1 - fraction) / n))


def test_floats_are_clipped_and_categories_are_rounded():
    space = Space((Variable("b", "binary"), Variable("n", "count"), Variable("c", "categorical", categories=3)))
    rows = Encoding().decode(space, dict.fromkeys("bnc", np.array([-0.7, 7.0])), np.random.default_rng(0))
    assert [rows[name].tolist() for name in "bnc"] == [[0, 1], [0, 7], [0, 2]]
    classes = Encoding().decode(Space((space["c"],)), {"c": np.array([0.9, 1.2] * 20)}, np.random.default_rng(0))
    assert set(classes["c"]) == {1}


def test_a_bound_holds_that_single_precision_rounds_outwards():
    rows = Encoding().decode(Space((Variable("x", "real", high=0.1),)), {"x": np.float32([0.1, 3.0])})
    assert rows["x"].tolist() == [0.1, 0.1]


@pytest.mark.parametrize("value", [np.nan, np.inf])
def test_a_discrete_value_that_is_not_finite_is_refused(value):
    with pytest.raises(BatchError, match="'b'"):
        Encoding().decode(Space((Variable("b", "binary"),)), {"b": np.array([value])})


@pytest.mark.parametrize("bounds", [{}, {"low": 0.0, "high": 1.0}])
def test_decoded_rows_do_not_share_the_output_of_the_model(bounds):
    output = np.array([0.25, 0.5])
    rows = Encoding().decode(Space((Variable("x", "real", **bounds),)), {"x": output})
    output[0] = 1.0
    assert rows["x"].tolist() == [0.25, 0.5]
