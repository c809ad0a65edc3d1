"""The mixture with `covariance="shared"`, against its training rows and against scikit-learn's discriminant."""

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter
from sklearn.datasets import make_circles
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis

from nashgossip.agents import LowRankMixtureModel, Source, check_model
from nashgossip.agents.models.mixture.discriminant import _Moments, _solve
from nashgossip.agents.models.mixture.residual import ResidualScatter
from nashgossip.games import Space, Variable

LABEL = Variable("c", "categorical", categories=3)


def rows_of(x, y):
    return Space((LABEL, Variable("x", "real", x.shape[1:]))).batch({"c": y, "x": x})


def fitted(x, y, *received):
    rows = rows_of(x, y)
    model = LowRankMixtureModel(rows.space, covariance="shared")
    model.learn([Source(rows, 1.0, own=True), *(Source(one, 1.0) for one in received)], np.random.default_rng(0))
    return model


def drawn(model, classes):
    return model.complete(Space((LABEL,)).batch({"c": classes}), np.random.default_rng(1))["x"]


def correct(x, y, train):
    """Which of the rows after the first `train` are classified correctly."""
    probabilities = fitted(x[:train], y[:train]).class_probabilities(rows_of(x[train:], y[train:]))
    return probabilities.argmax(axis=1) == y[train:]


def assert_as_accurate(found, expected):
    differences = found.astype(float) - expected
    assert differences.mean() >= -3 * differences.std() / np.sqrt(len(differences))


def linear_classes(n, d=60):
    """Classes that differ mostly along directions of little variance."""
    rng = np.random.default_rng(0)
    y = np.arange(n) % 3
    x = rng.normal(size=(n, d)) + 0.3 * rng.normal(size=(3, d))[y]
    return x * np.arange(1, d + 1) ** -0.6 @ np.linalg.qr(rng.normal(size=(d, d))).Q, y


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "variables",
    [
        (Variable("x", "real"),),
        (LABEL, Variable("x", "real", (6, 6, 3), low=0.0, high=1.0), Variable("bits", "binary", (5,))),
    ],
)
def test_the_model_keeps_the_contract(variables):
    assert "completes" in check_model(lambda: LowRankMixtureModel(Space(variables), covariance="shared"), rows=200)


def test_it_classifies_like_a_linear_discriminant_and_loses_little_in_a_relay():
    x, y = linear_classes(4500)
    expected = LinearDiscriminantAnalysis().fit(x[:1500], y[:1500]).predict(x[1500:]) == y[1500:]
    assert_as_accurate(correct(x, y, 1500), expected)
    x[:1500] = drawn(fitted(x[:1500], y[:1500]), y[:1500])
    assert correct(x, y, 1500).mean() > expected.mean() - 0.025  # The covariance is estimated a second time.


def test_classes_with_equal_means_are_separated():
    x, y = make_circles(600, noise=0.03, factor=0.3, random_state=0)
    assert correct(x, y, 400).all()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("change", ["units", "channels", "float32", "integers", "rows", "classes"])
def test_the_form_of_the_data_does_not_change_the_accuracy(change):
    x, y = linear_classes(1600, d=24)
    expected = correct(x, y, 600)
    order = np.r_[np.argsort(x[:600, 0]), 600:1600]
    changed = {
        "units": (x * np.logspace(-6, 6, 24) + 1000, y),
        "channels": (x.reshape(-1, 3, 8) * np.array([[0.01], [1], [100]]), y),
        "float32": (x.astype(np.float32), y),
        "integers": (np.rint(1000 * x), y),
        "rows": (x[order], y[order]),
        "classes": (x, 2 - y),
    }
    assert_as_accurate(correct(*changed[change], 600), expected)


@pytest.mark.parametrize("images", [200, 1200])
def test_smooth_images_stay_smooth_and_on_their_grey_levels(images):
    x = gaussian_filter(np.random.default_rng(0).normal(size=(images, 16, 16)), (0, 1.3, 1.3), mode="wrap")
    x = np.rint(128 + 35 * x / x.std()).clip(0, 255) / 255
    made = drawn(fitted(x, [0] * images), [0] * 300)
    assert 0.6 < np.diff(made).var() / np.diff(x).var() < 1.6
    assert np.isin(made, x).all()


def test_each_column_keeps_its_kind_and_its_mean():
    rng = np.random.default_rng(0)
    n = 1000
    gain = (rng.random(n) < 0.1) * rng.integers(1, 40, n) * 1000
    x = np.c_[rng.integers(20, 70, n), rng.random(n) < 0.3, gain, rng.exponential(1e-3, n), np.full(n, 0.5)]
    made = drawn(fitted(x, [0] * n), [0] * n)
    assert set(made[:, 1]) == {0, 1}
    assert (made[:, :3] == np.rint(made[:, :3])).all()
    assert (made[:, 4] == 0.5).all()
    assert (abs(made.mean(axis=0) - x.mean(axis=0)) <= x.std(axis=0) / np.sqrt(n)).all()


def test_a_few_outliers_change_neither_the_accuracy_nor_the_bulk():
    rng = np.random.default_rng(0)
    y = np.arange(1600) % 3
    x = np.exp(rng.normal(size=(1600, 3)) + 2 * np.eye(3)[y])
    expected = correct(x, y, 600)
    x[:3] = 1e6
    assert_as_accurate(correct(x, y, 600), expected)
    made = drawn(fitted(x, y), y)
    assert made.min() >= 0
    assert (abs((made < np.median(x, axis=0)).mean(axis=0) - 0.5) < 4 * 0.5 / np.sqrt(len(y))).all()


def test_the_restored_density_of_a_heavy_tailed_column_integrates_to_one():
    model = fitted(np.random.default_rng(0).standard_cauchy((500, 1)), [0] * 500)
    model.load(model.state())
    grid = np.sinh(np.linspace(-15, 15, 4001))
    density = np.exp(model.log_density(rows_of(grid[:, None], [0] * len(grid))))
    assert np.trapezoid(density, grid) == pytest.approx(1, abs=1e-3)


@pytest.mark.parametrize("varying", [6, 100])
def test_a_class_that_varies_in_few_columns_is_kept(varying):
    y = np.arange(200) % 2
    x = np.random.default_rng(0).normal(size=(200, 100)) * (np.arange(100) < np.where(y, 6, varying)[:, None])
    assert fitted(x, y).class_shares() == pytest.approx([0.5, 0.5, 0])


def test_a_class_of_two_short_rows_is_not_published():
    x = np.random.default_rng(0).integers(5, size=(100, 10))
    assert fitted(x, [0] * 98 + [1] * 2).class_shares() == pytest.approx([1, 0, 0])


def test_a_message_has_the_class_mean_without_its_sampling_error():
    x, y = linear_classes(600)
    real = x[y == 0]
    errors = (drawn(fitted(x, y), [0] * 100).mean(axis=0) - real.mean(axis=0)) / (real.std(axis=0) / 10)
    assert (errors**2).mean() < 0.01  # Independent rows give 1.


@pytest.mark.parametrize(("own", "expected"), [([0] * 8 + [1] * 2, 0.8), ([1], 0.5)])
def test_class_shares_are_the_prior_unless_labels_are_skewed(own, expected):
    x = np.random.default_rng(0).normal(size=(2, 2000, 1))
    model = fitted(x[0], np.resize(own, 2000), rows_of(x[1], np.resize([0] * 8 + [1] * 2, 2000)))
    restored = LowRankMixtureModel(model.space, covariance="shared")
    restored.load(model.state())
    rows = rows_of(x[0], [0] * 2000)
    assert model.class_probabilities(rows).mean(axis=0).round(1) == pytest.approx([expected, 1 - expected, 0])
    np.testing.assert_array_equal(restored.class_probabilities(rows), model.class_probabilities(rows))


@pytest.mark.parametrize("n", [3, 12, 60])
@pytest.mark.parametrize("noise", [0, 0.01])
def test_few_rows_and_constant_classes_are_classified(n, noise):
    y = np.arange(2 * n) % 3
    x = np.eye(3)[y] + noise * np.random.default_rng(0).normal(size=(2 * n, 3))
    assert correct(x, y, n).all()


@pytest.mark.parametrize("rank", [3, 12])
def test_the_linear_weights_solve_the_regularised_covariance(rank):
    rng = np.random.default_rng(0)
    moments = _Moments(np.zeros(7), rng.normal(size=(2, 7)), rng.normal(size=(rank, 7)), 1 + rng.random(7))
    covariance = moments.factors.T @ moments.factors + np.diag(moments.ridge)
    np.testing.assert_allclose(covariance @ _solve(moments), moments.means.T)


@pytest.mark.parametrize("exact_columns", [0, 1024])
def test_the_collected_scatter_is_that_of_the_rows(exact_columns, monkeypatch):
    monkeypatch.setattr("nashgossip.agents.models.mixture.residual._MOST_EXACT_COLUMNS", exact_columns)
    rng = np.random.default_rng(0)
    x = (rng.normal(size=(10_000, 4)) @ rng.normal(size=(4, 4)) + 1).astype(np.float32)
    scatter = ResidualScatter(*x.shape)
    for part in np.split(x, [3, 6000]):
        scatter.add(part, rng)
    factors = scatter.covariance(len(x), len(x), rng).factors.astype(float)
    expected = x.T @ x / len(x)
    error = np.sqrt(2 * np.outer(expected.diagonal(), expected.diagonal()) / 3072)
    assert (abs(factors.T @ factors - expected) < 4 * error).all()


def test_long_vectors_are_classified_by_their_covariances():
    rng = np.random.default_rng(0)
    y = np.arange(900) % 3
    subspaces = rng.normal(size=(3, 8, 256))
    x = np.einsum("nk,nkd->nd", rng.normal(size=(900, 8)), subspaces[y]) + rng.normal(size=(900, 256))
    projections = [np.linalg.norm(x[600:] @ np.linalg.qr(basis.T).Q, axis=1) for basis in subspaces]
    assert_as_accurate(correct(x, y, 600), np.argmax(projections, axis=0) == y[600:])


def test_max_clusters_limits_private_and_received_classes():
    x = np.random.default_rng(0).normal(size=(1000, 4))
    sources = [Source(rows_of(x + c, np.full(1000, c)), 1.0, own=c == 0) for c in range(2)]
    model = LowRankMixtureModel(sources[0].batch.space, covariance="shared", rows_per_cluster=50, max_clusters=2)
    model.learn(sources, np.random.default_rng(0))
    assert [component["label"] for component in model.state()["mixture"]["components"]] == [0, 0, 1, 1]
    with pytest.raises(ValueError, match="max_clusters is 0"):
        LowRankMixtureModel(model.space, max_clusters=0)
