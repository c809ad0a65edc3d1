"""The comparison of generated rows with a training mixture finds each kind of fault, and passes exact rows."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.games import Space, Variable

from .comparing import compare

LABEL = Variable("y", "categorical", categories=2)


def rows(arrays):
    variables = [LABEL if name == "y" else Variable(name, "real", np.shape(one)[1:]) for name, one in arrays.items()]
    return Space(tuple(variables)).batch(arrays)


def table(rng, columns=4, n=600, rule=lambda x: x[:, 0] > 0):
    x = rng.normal(size=(n, columns))
    return {**{f"c{k}": x[:, k] for k in range(columns)}, "y": rule(x).astype(int)}


def images(rng, n=600):
    """Each image has one brightness, and its class marks a corner."""
    y = rng.integers(2, size=n)
    x = rng.normal(size=(n, 1, 1)) + 0.3 * rng.normal(size=(n, 6, 6))
    x[:, 0, 0] += 3 * y
    return {"x": x, "y": y}


def failures(own, received, generated, weight=0.5):
    sources = [Source(rows(own), weight, own=True), Source(rows(received), 1 - weight)]
    found = compare(sources, rows(generated), "y", np.random.default_rng(0))
    assert found
    return [(one.variable, one.measure) for one in found if one.value > one.limit]


@pytest.fixture
def rng():
    return np.random.default_rng(0)


@pytest.mark.parametrize("make", [table, images, lambda rng: table(rng, 150), lambda rng: table(rng, n=60)])
def test_rows_of_the_same_distribution_pass(make, rng):
    assert failures(make(rng), make(rng), make(rng)) == []


@pytest.mark.parametrize("columns", [4, 150, 400])
def test_shuffled_labels_fail_even_if_the_neighbours_shuffle_too(columns, rng):
    received, generated = (table(rng, columns) | {"y": rng.integers(2, size=600)} for _ in range(2))
    assert failures(table(rng, columns), received, generated)[0] == ("y", "utility")


def test_shuffled_labels_fail_if_no_linear_model_predicts_them(rng):
    own, received, generated = (table(rng, rule=lambda x: x[:, 0] * x[:, 1] > 0) for _ in range(3))
    assert failures(own, received, generated | {"y": rng.permutation(generated["y"])}) == [("y", "utility")]


def test_independent_pixels_fail_although_each_has_its_distribution(rng):
    generated = images(rng)
    for label in (0, 1):
        generated["x"][generated["y"] == label] = rng.permuted(generated["x"][generated["y"] == label], axis=0)
    assert ("x", "utility") in failures(images(rng), images(rng), generated)


def test_the_shortfall_of_a_shifted_column_is_that_of_two_normal_distributions(rng):
    generated = table(rng, 30)
    generated["c7"] += 1.1  # A tenth of the deviation is not counted, and 2 Φ(1 / 2) − 1 is 0.383.
    found = compare([Source(rows(table(rng, 30)), 1.0, own=True)], rows(generated), "y", rng)
    (first,) = [one for one in found if one.measure == "distribution"]
    assert first.variable == "c7"
    assert first.value == pytest.approx(0.383, abs=3 * np.sqrt(2 * 0.25 / 600))


def test_a_model_of_the_private_rows_alone_fails_on_the_class_shares(rng):
    own, received, generated = (table(rng) | {"y": np.full(600, label)} for label in (0, 1, 0))
    assert ("y", "distribution") in failures(own, received, generated)


def test_rows_that_lack_a_variable_may_be_completed_in_any_way(rng):
    own = {"c0": rng.normal(size=600), "c1": rng.normal(size=600)}
    received = {"c0": rng.normal(6, size=600)}
    far = np.arange(600) % 2
    generated = {"c0": rng.normal(6 * far), "c1": rng.normal(-4 * far)}
    assert failures(own, received, generated) == []
    assert ("c1", "distribution") in failures(own, received, generated | {"c1": rng.normal(-4, size=600)})


def test_the_compared_pixels_do_not_line_up_with_a_colour_channel(rng):
    own, received, generated = ({"x": rng.random((100, 30, 30, 3))} for _ in range(3))
    generated["x"][..., 1] = 99
    assert ("x", "distribution") in failures(own, received, generated)


def test_too_few_rows_give_no_verdict(rng):
    assert compare([Source(rows(table(rng, n=5)), 1.0, own=True)], rows(table(rng)), "y", rng) == ()


def test_a_column_that_shrinks_in_each_move_loses_variance_although_few_rows_differ(rng):
    own, received = table(rng), table(rng)
    received["c2"] *= 0.23  # With the self-weight 0.1, this is the fixed point of shrinking by 0.6.
    generated = {name: np.where(np.arange(600) < 60, own[name], received[name]) for name in own}
    assert failures(own, received, generated, weight=0.1) == []
    assert ("c2", "variance") in failures(own, received, generated | {"c2": 0.6 * generated["c2"]}, weight=0.1)


def test_copies_within_a_message_do_not_set_the_standard_for_a_label(rng):
    def message():
        noise = table(rng, n=100) | {"y": rng.integers(2, size=100)}
        return {name: values.repeat(6, axis=0) for name, values in noise.items()}

    assert failures(message(), message(), message()) == []
