"""The default predictor's answer for the player's own population."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.ensemble.scaling import Scaling

from ....row_losses import row_losses
from ....stored_states import through_store
from .test_ensemble import rows_of
from .test_stacking import classes_of, excess_loss, fitted

both_kinds = pytest.mark.parametrize("noisy", [False, pytest.param(True, marks=pytest.mark.slow)])


def site(n, seed, slope=1.0, offset=0.0, *, classes=False):
    rng = np.random.default_rng(seed)
    x = rng.normal(size=(n, 12))
    y = slope * (x.sum(axis=1) + rng.normal(0, 2, n)) + offset
    return rows_of(x, (y > 0).astype(int), classes=2) if classes else rows_of(x, y)


@both_kinds
def test_a_site_learns_from_others_whose_targets_have_another_scale(noisy):
    own, new = site(24, 0, 0.5, -20), site(1000, 1, 0.5, -20)
    played = fitted(own, site(600, 2, 1.0, 30), noisy=noisy)._for_own_population()
    assert excess_loss(played, fitted(own)._for_own_population(), new) < -3


@pytest.mark.parametrize("classes", [False, True])
@both_kinds
def test_a_site_does_not_lose_if_the_others_have_the_opposite_relation(noisy, classes):
    own, new = site(100, 0, classes=classes), site(400, 1, classes=classes)
    played = fitted(own, site(600, 2, -1.0, classes=classes), noisy=noisy)._for_own_population()
    assert excess_loss(played, fitted(own)._for_own_population(), new) < 3


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("rows", [6, 12])
def test_a_tiny_site_is_not_harmed_by_targets_in_another_unit(rows):
    own, new = site(rows, 0), site(400, 1)
    played = fitted(own, site(600, 2, 1000, 5000), noisy=False)._for_own_population()
    assert excess_loss(played, fitted(own)._for_own_population(), new) < 3


@pytest.mark.filterwarnings("error")
def test_few_rows_of_many_classes_give_no_warning():
    own = rows_of(np.random.default_rng(0).normal(size=(60, 3)), np.arange(60) % 26, classes=26)
    assert fitted(own).state()["own"] is not None


def test_each_answer_has_the_class_shares_of_its_population():
    own, received = classes_of(60, (0,) * 9 + (1,)), classes_of(600, (0, 1, 2), seed=1)
    model = fitted(own, received, noisy=False, prior="equal")
    between = rows_of(np.zeros((1, 4)), np.zeros(1, int), classes=3)
    overall = model.class_probabilities(between)
    assert model._for_own_population().class_probabilities(between)[0, 0] > 0.7 > overall[0, 0]
    np.testing.assert_array_equal(model.class_probabilities(between), overall)


def test_predictions_stay_near_the_training_targets():
    own = site(60, 0)
    model = fitted(own)
    far = rows_of(np.full((1, 12), 50.0), np.zeros(1))
    for answer in (model, model._for_own_population()):
        assert own["y"].mean() < answer.predict_values(far)[0] <= own["y"].max() + 0.2501 * np.ptp(own["y"])


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("classes", [False, True])
@pytest.mark.parametrize("rows", [1, 2, 9, 200])
def test_the_own_answer_is_stored(rows, classes, tmp_path):
    own, new = site(rows, 0, classes=classes), site(50, 1, classes=classes)
    model = fitted(own, site(100, 2, classes=classes), noisy=False)
    loaded = type(model)(own.space, "y")
    loaded.load(through_store(model.state(), tmp_path))
    losses = row_losses(loaded._for_own_population(), new)
    assert np.isfinite(losses).all()
    np.testing.assert_array_equal(losses, row_losses(model._for_own_population(), new))


def test_there_is_no_own_answer_in_a_released_state_or_without_private_rows():
    model = fitted(site(30, 0))
    model.load({key: value for key, value in model.state().items() if key not in ("own", "limits")})
    assert model._for_own_population() is None
    model.learn([Source(site(30, 0), 1.0)], np.random.default_rng(0))
    assert model._for_own_population() is None


@pytest.mark.parametrize("classes", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_training_alone_reuses_the_quick_models_and_keeps_its_predictions(classes):
    own, new = site(40, 0, classes=classes), site(100, 1, classes=classes)
    played, alone = fitted(own, site(100, 2, 3.0, 5.0, classes=classes), noisy=False), fitted(own)
    alone._reuse_own(played)
    assert alone._own_stack().local.forest is played._own_stack().local.forest
    expected = fitted(own)._for_own_population()._outputs(new)
    np.testing.assert_allclose(alone._for_own_population()._outputs(new), expected, atol=1e-4)  # Inputs are float32.


def test_scalings_match_in_other_units_but_not_with_another_filled_value():
    x = np.random.default_rng(0).normal(size=(50, 3)).astype(np.float32)
    scaling = Scaling.fit(x)
    assert scaling.matches(Scaling.fit(3 * x + 1))
    assert not scaling.matches(Scaling.fit(x[:, :2]))
    x[0, 0] = 1.0
    assert not scaling.matches(Scaling.fit(x))
