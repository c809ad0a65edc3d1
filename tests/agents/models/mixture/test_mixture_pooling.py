"""`LowRankMixtureModel` on few rows, incomplete rows and values of very different scales."""

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, Source
from nashgossip.games import Space, Variable

LABEL, A, B = Variable("c", "categorical", categories=3), Variable("a", "real", (6,)), Variable("b", "real", (120,))
BOTH = Space((LABEL, A, B))


def fitted(space, *sources, **options):
    model = LowRankMixtureModel(space, **options)
    model.learn(sources, np.random.default_rng(0))
    return model


def views(per_class, rng, scales=1.0):
    """Two views in which the classes are 14 standard deviations apart. `a` is constant in its last value."""
    c = np.repeat(np.arange(3), per_class)
    a = (10 * np.eye(6)[c] + rng.normal(size=(len(c), 6))) * [1, 1, 1, 1, 1, 0]
    b = 10 * np.eye(3)[c].repeat(40, axis=1) / np.sqrt(40) + rng.normal(size=(len(c), 120))
    return BOTH.batch({"c": c, "a": a * scales, "b": b})


def only(batch, *variables):
    return batch.restrict(Space(variables))


@pytest.mark.parametrize("per_class", [3, 30, 400])
def test_labels_cross_pairs_whatever_the_number_of_rows_and_the_units(per_class):
    rng, scales = np.random.default_rng(0), np.array([1e-6, 1e-3, 1, 1e3, 1e6, 1])
    pairs, labelled, new = (views(n, rng, scales) for n in (per_class, 30, 20))
    model = fitted(BOTH, Source(only(pairs, A, B), 0.3, own=True), Source(only(labelled, LABEL, A), 0.7))
    for view in (A, B):
        assert (model.class_probabilities(only(new, view)).argmax(axis=1) == new["c"]).all()
    assert np.isfinite(model.log_density(new)).all()
    assert not model.generate(20, rng)["a"][:, -1].any()


def test_classes_that_differ_only_in_their_spread_are_told_apart():
    rng, signal = np.random.default_rng(0), Variable("signal", "real", (10, 3))
    space = Space((LABEL, signal))

    def rows(n):
        c = np.repeat([0, 1], n)
        return space.batch({"c": c, "signal": rng.normal(size=(2 * n, 10, 3)) * (1 + 9 * c)[:, None, None]})

    model = fitted(space, Source(only(rows(200), signal), 0.3, own=True), Source(rows(200), 0.7))
    new = rows(50)
    assert (model.class_probabilities(new).argmax(axis=1) == new["c"]).all()


def test_few_rows_borrow_the_covariance_of_the_other_classes():
    rng, space, n = np.random.default_rng(0), Space((LABEL, Variable("x", "real", (40,)))), 2000
    x = rng.normal(size=(502, 1)) + 0.1 * rng.normal(size=(502, 40))
    x[:2] = 0.1 * rng.normal(size=(2, 40))  # These two rows do not show the correlation of 0.99.
    rows = Source(space.batch({"c": [0] * 2 + [1] * 500, "x": x}), 1.0, own=True)

    def correlation(**options):
        drawn = fitted(space, rows, **options).complete(Space((LABEL,)).batch({"c": [0] * n}), rng)["x"]
        return np.corrcoef(drawn.T)[0, 1]

    assert correlation() > 0.9 > correlation(covariance="separate")


def test_generated_pixels_keep_their_levels_and_means():
    rng, image, n = np.random.default_rng(0), Variable("x", "real", (8, 8)), 4000
    x = np.rint(255 * rng.normal(-0.2, 0.5, (200, 8, 8)).clip(0, 1)) / 255
    model = fitted(Space((image,)), Source(Space((image,)).batch({"x": x}), 1.0), covariance="pooled")
    drawn = model.generate(n, rng)["x"]
    assert np.isin(drawn, x).all()
    assert abs(drawn.mean() - x.mean()) < 4 * x.std() / np.sqrt(n)


def test_images_of_one_variable_keep_separate_covariances():
    rng, space = np.random.default_rng(0), Space((LABEL, Variable("x", "real", (8, 8))))
    rows = Source(space.batch({"c": [0, 1] * 10, "x": rng.random((20, 8, 8))}), 1.0, own=True)
    auto, separate, pooled = (
        fitted(space, rows, covariance=choice).generate(5, np.random.default_rng(1))["x"]
        for choice in ("auto", "separate", "pooled")
    )
    assert (auto == separate).all()
    assert (auto != pooled).any()
    with pytest.raises(ValueError, match="covariance is 'full', expected 'auto' or 'pooled' or 'separate'"):
        LowRankMixtureModel(space, covariance="full")


def test_rows_that_have_only_the_label_count_for_the_class_shares():
    rng = np.random.default_rng(0)
    labels = Source(Space((LABEL,)).batch({"c": [2] * 10}), 0.4)
    assert fitted(BOTH, Source(views(5, rng), 0.6, own=True), labels).class_shares() == pytest.approx([0.2, 0.2, 0.6])
