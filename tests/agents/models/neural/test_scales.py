"""Scaled networks answer on the scale of the data."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.neural import HVAE, DependencyNetwork, Fast
from nashgossip.games import Privacy, Space, Variable

LABEL, IMAGE = Variable("c", "categorical", categories=2), Variable("x", "real", (6, 6))
SPACE = Space((LABEL, IMAGE))


def hvae(**options):
    return HVAE(IMAGE, {"z": 2}, label=LABEL, architecture=Fast(width=8), steps=3, batch=10, **options)


def dependency_network(**options):
    return DependencyNetwork(SPACE, sweeps=1, class_sweeps=1, steps=3, batch=10, **options)


def rows_on(scale):
    return SPACE.batch({"c": np.arange(30) % 2, "x": scale * np.random.default_rng(0).random((30, 6, 6))})


def trained(make, scale, **options):
    model = make(**options)
    model.learn([Source(rows_on(scale), 1.0, own=True)], np.random.default_rng(0))
    return model


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("make", [hvae, dependency_network])
def test_another_unit_changes_only_the_unit_of_the_answers(make):
    small, large = trained(make, 16.0), trained(make, 256.0)
    np.testing.assert_allclose(
        small.class_probabilities(rows_on(16.0)), large.class_probabilities(rows_on(256.0)), atol=1e-5
    )
    labels = rows_on(1.0).restrict(Space((LABEL,)))
    first, second = (model.complete(labels, np.random.default_rng(0))["x"] for model in (small, large))
    np.testing.assert_allclose(16 * first, second, rtol=1e-4)


def test_log_density_refers_to_the_unit_of_the_data():
    small, large = (trained(hvae, scale).log_density(rows_on(scale)) for scale in (16.0, 256.0))
    np.testing.assert_allclose(small - large, IMAGE.size * np.log(16), rtol=1e-4)


def test_a_state_without_scales_continues_on_unchanged_values():
    stored = dict(trained(hvae, 1.0).state())
    del stored["scales"]
    model = hvae()
    model.load(stored)
    model.learn([Source(rows_on(16.0), 1.0, own=True)], np.random.default_rng(0))
    assert model.state()["scales"] == {"x": [0.0, 1.0]}


def test_no_scale_is_estimated_under_a_privacy_budget():
    with pytest.warns(UserWarning, match="values of x"):
        model = trained(hvae, 16.0, privacy=Privacy(50.0, noise=1.0, seed=0))
    assert model.state()["scales"] == {"x": [0.0, 1.0]}


def test_networks_that_exchange_parameters_refuse_values_that_need_a_scale():
    first, second = trained(hvae, 16.0), hvae()
    with pytest.raises(ValueError, match="values of x"):
        first.set_parameters(first.get_parameters())
    second.set_parameters(first.get_parameters())
    with pytest.raises(ValueError, match="values of x"):
        second.learn([Source(rows_on(16.0), 1.0, own=True)], np.random.default_rng(0))


def test_later_rows_do_not_change_the_scale():
    model = trained(hvae, 16.0)
    before = model.state()["scales"]
    model.learn([Source(rows_on(256.0), 1.0)], np.random.default_rng(0))
    assert model.state()["scales"] == before


def test_the_columns_of_a_vector_keep_their_own_units():
    space = Space((Variable("x", "real", (3,)),))
    x = np.random.default_rng(0).normal([250_000, 1, 37], [50_000, 0.3, 0.5], (200, 3))
    model = DependencyNetwork(space, sweeps=1, steps=60, batch=32, rate=0.01)
    model.learn([Source(space.batch({"x": x}), 1.0, own=True)], np.random.default_rng(0))
    generated = model.generate(300, np.random.default_rng(0))["x"]
    assert (abs(generated.mean(axis=0) - x.mean(axis=0)) < x.std(axis=0)).all()
    assert (abs(np.log(generated.std(axis=0) / x.std(axis=0))) < np.log(3)).all()
