"""The default predictor if received rows carry privacy noise."""

import numpy as np
import pytest
from scipy.stats import norm

from nashgossip.agents import Source
from nashgossip.agents.models.ensemble.model import ensemble_for
from nashgossip.agents.models.ensemble.stacking import network_prior

from ....row_losses import row_losses
from ....stored_states import through_store
from .test_ensemble import rows_of

TEST_ROWS = 2000


def classes_of(n, classes=(0, 1), seed=0):
    """Any two of the three classes are 3 standard deviations apart."""
    y = np.resize(classes, n)
    return rows_of(np.random.default_rng(seed).normal(3 / np.sqrt(2) * np.eye(3, 4)[y]), y, classes=3)


def values_of(n, low=-2.0, high=2.0, seed=0):
    rng = np.random.default_rng(seed)
    x = rng.uniform(low, high, (n, 1))
    return rows_of(x, 1000 + np.abs(x[:, 0]) + 0.1 * rng.normal(size=n))


def fitted(own, *received, noisy=True, **options):
    model = ensemble_for(own.space, "y")(own.space, "y", noisy=noisy, **options)
    model.learn([Source(own, 0.2, own=True), *(Source(one, 0.8) for one in received)], np.random.default_rng(0))
    return model


def excess_loss(model, other, rows):
    """Returns by how many standard errors of the other's mean loss the model's is larger."""
    losses = row_losses(other, rows)
    return (row_losses(model, rows).mean() - losses.mean()) / (losses.std() / np.sqrt(len(rows)))


def test_few_rows_of_a_rare_class_do_not_choose_a_constant_answer():
    y = (np.arange(100) < 5).astype(int)
    uninformative = rows_of(np.random.default_rng(0).normal(size=(100, 4)), y, classes=3)
    new = classes_of(TEST_ROWS, seed=2)
    p = fitted(uninformative, classes_of(200, seed=1)).class_probabilities(new)[:, 1]
    assert p[new["y"] == 1].mean() > 2 * p[new["y"] == 0].mean()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("rows", "n"), [(classes_of, 8), (values_of, 8), (classes_of, 30), (values_of, 30)])
def test_checkpoint_restores_the_predictions(tmp_path, rows, n):
    own, new = rows(n), rows(50, seed=2)
    model = fitted(own, rows(60, seed=1))
    restored = ensemble_for(own.space, "y")(own.space, "y", noisy=True)
    assert "stack" in model.state()
    restored.load(through_store(model.state(), tmp_path))
    predict = "class_probabilities" if rows is classes_of else "predict_values"
    np.testing.assert_array_equal(getattr(restored, predict)(new), getattr(model, predict)(new))


@pytest.mark.slow
def test_without_received_rows_it_is_the_plain_ensemble():
    own = classes_of(30)
    np.testing.assert_equal(fitted(own).state(), fitted(own, noisy=False).state())


@pytest.mark.slow
def test_received_rows_with_exchanged_classes_harm_only_the_plain_ensemble():
    own, other, test = classes_of(200), classes_of(400, seed=1), classes_of(TEST_ROWS, seed=2)
    misleading = rows_of(other["x"], 1 - other["y"], classes=3)
    alone = fitted(own)
    assert excess_loss(fitted(own, misleading), alone, test) < 3
    assert excess_loss(fitted(own, misleading, noisy=False), alone, test) > 10


@pytest.mark.slow
def test_received_rows_with_reversed_targets_harm_only_the_plain_ensemble():
    own, other, test = values_of(200), values_of(400, seed=1), values_of(TEST_ROWS, seed=2)
    misleading = rows_of(other["x"], 2002 - other["y"])
    alone = fitted(own)
    assert excess_loss(fitted(own, misleading), alone, test) < 3
    assert excess_loss(fitted(own, misleading, noisy=False), alone, test) > 10


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("own_classes", [(0,), (0, 1)])
def test_classes_without_private_rows_are_learned(own_classes):
    model = fitted(classes_of(100, own_classes), classes_of(300, (0, 1, 2), seed=1), prior="equal")
    test = classes_of(TEST_ROWS, (0, 1, 2), seed=2)
    most = 2 * norm.cdf(-1.5)  # the union bound on the Bayes error
    assert row_losses(model, test).mean() < most + 4 * np.sqrt(most * (1 - most) / TEST_ROWS)


@pytest.mark.slow
def test_targets_outside_of_the_private_range_are_learned():
    own, test = values_of(100, low=-0.5), values_of(TEST_ROWS, high=-1.0, seed=2)
    assert excess_loss(fitted(own, values_of(400, seed=1)), fitted(own), test) < -10


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("prior", "ones", "share"),
    [
        ("received", 2, 0.8),
        ("fitted", 2, 0.2 * 0.2 + 0.8 * 0.8),
        ("equal", 2, 0.5),
        pytest.param("received", 7, 0.75, id="representative private rows count half"),
    ],
)
def test_without_information_it_predicts_its_prior(prior, ones, share):
    own, received = (rows_of(np.zeros((10, 1)), (np.arange(10) < k).astype(int), classes=2) for k in (ones, 8))
    assert fitted(own, received, prior=prior).class_probabilities(own)[:, 1] == pytest.approx(share, abs=1e-3)


def test_class_that_was_not_received_keeps_a_share_of_the_prior():
    prior = network_prior(np.array([0.5, 0.4, 0.1, 0.0]), np.array([0.6, 0.4, 0.0, 0.0]))
    assert prior.sum() == pytest.approx(1.0)
    assert prior[2] >= 0.1 / 1.1
    assert prior[3] == 0


def test_prior_is_equal_if_received_shares_only_echo_skewed_private_ones():
    prior = network_prior(np.array([0.5, 0.5, 0.0, 0.0]), np.array([0.3, 0.3, 0.2, 0.2]))
    assert prior == pytest.approx(0.25)
