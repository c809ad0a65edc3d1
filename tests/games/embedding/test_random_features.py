"""Mean random features estimate the MMD, with a known sampling variance."""

import pickle

import numpy as np
import pytest
from scipy.spatial.distance import cdist

from nashgossip.games import Space, Variable
from nashgossip.games.embedding.features import FEATURES, FeatureMap
from nashgossip.games.messages.balanced import ClassWeights
from nashgossip.games.metadata.grid import EMPTY, PRESENT

X, CLASS = Variable("x", "real", (3,)), Variable("c", "categorical", categories=3)
SPACE = Space((X, CLASS))
MAP = FeatureMap(SPACE, {"x": np.full(3, 2.0)}, "c")


def rows(labels, rng):
    return SPACE.batch({"x": rng.normal(labels[:, None], 2, (len(labels), 3)), "c": labels})


def test_features_approximate_the_gaussian_kernel():
    rng = np.random.default_rng(0)
    batch = rows(rng.integers(3, size=50), rng)
    coordinates = np.hstack([batch["x"] / 2 / np.sqrt(3), np.eye(3)[batch["c"]]])
    kernel = np.exp(-cdist(coordinates, coordinates, "sqeuclidean") / 2)
    error = (1 - kernel**2) / np.sqrt(FEATURES)
    assert (np.abs(MAP(batch) @ MAP(batch).T / FEATURES - kernel) <= 4 * error + 1e-5).all()


@pytest.mark.parametrize("balanced", [False, True])
def test_a_message_is_unbiased_and_knows_its_variance(balanced):
    rng = np.random.default_rng(1)
    shares = np.array([0.8, 0.15, 0.05])
    weights = ClassWeights("c", shares) if balanced else None
    labels = [np.arange(3).repeat(10) if balanced else rng.choice(3, 30, p=shares) for _ in range(400)]
    means, variances, _ = map(np.array, zip(*(MAP.of_message(rows(one, rng), weights) for one in labels), strict=True))
    excess = ((means - MAP.mean([rows(rng.choice(3, 50_000, p=shares), rng)])) ** 2).mean(axis=1) - variances
    assert abs(excess.mean()) < 4 * excess.std() / np.sqrt(len(excess)) < variances.mean() / 4


def test_a_missing_value_counts_by_its_indicator_alone():
    value, gap = Variable("v", "real"), Variable("g", "categorical", categories=3, gap_of="v")
    space = Space((value, gap))
    features = FeatureMap(space, {"v": np.ones(1)}, None)
    imputed, present = features(space.batch({"v": [5.0, 0.0], "g": [EMPTY, PRESENT]}))
    np.testing.assert_array_equal(imputed, features(Space((gap,)).batch({"g": [EMPTY]}))[0])
    assert ((imputed - present) ** 2).mean() > 0.3


@pytest.mark.parametrize("scale", [0.02, 1.0, 200.0])
def test_a_shift_is_seen_if_the_scale_is_unknown(scale):
    features = FeatureMap(Space((X,)), {}, None)
    values = np.random.default_rng(2).normal(size=(2000, 3))
    (one, variance, _), (other, _, _) = (
        features.of_message(features.space.batch({"x": scale * (values + shift)}), None) for shift in (0, 1)
    )
    assert ((one - other) ** 2).mean() > 10 * variance


def test_another_process_draws_the_same_frequencies():
    batch = rows(np.arange(3), np.random.default_rng(3))
    expected = MAP(batch)
    sent = pickle.dumps(MAP)
    assert len(sent) < 2000
    np.testing.assert_array_equal(pickle.loads(sent)(batch), expected)


@pytest.mark.parametrize("kind", ["real", "categorical"])
def test_gaps_without_an_indicator_are_filled_given_the_other_variables(kind):
    rng = np.random.default_rng(0)
    group = Variable("group", "categorical", categories=2)
    value = Variable("v", "real") if kind == "real" else Variable("v", "categorical", categories=4)
    space = Space((group, value))
    groups = np.arange(2000) % 2
    rows = space.batch({"group": groups, "v": 2 * groups + rng.integers(2, size=2000)})
    is_empty = (groups == 1) & (rng.random(2000) < 0.7)
    parts = [rows.select(~is_empty), rows.select(is_empty).restrict(Space((group,)))]
    features = FeatureMap(space, {"v": np.ones(1)}, None)

    def error(parts):
        return np.sqrt(np.mean((features.mean(parts) - features.mean([rows])) ** 2))

    # The features have a variance of at most 1, and about 200 donors stand for the incomplete rows.
    assert error(parts) < 4 * is_empty.mean() / np.sqrt(200) < error(parts[:1])


@pytest.mark.parametrize("count", [30, 3500])
@pytest.mark.parametrize("weights", [None, ClassWeights("c", np.array([0.8, 0.15, 0.05]))])
def test_the_freedom_is_that_of_evenly_spaced_rows(count, weights):
    batch = rows(np.arange(count) * 3 // count, np.random.default_rng(4))
    variances = np.linalg.eigvalsh(np.cov(MAP(batch)[:: max(1, count // 64)].T))
    assert MAP.of_message(batch, weights)[2] == pytest.approx(variances.sum() ** 2 / (variances**2).sum())
