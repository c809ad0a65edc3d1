"""`LowRankMixtureModel` against the moments of its training rows, against SciPy's densities, and on bad input."""

import pickle

import numpy as np
import pytest
from scipy.stats import multivariate_normal

from nashgossip.agents import LowRankMixtureModel, Source, check_model
from nashgossip.agents.models.mixture.component import FactorGaussian
from nashgossip.agents.models.mixture.copies import fingerprints
from nashgossip.games import Space, SpaceError, Variable, load_dataset
from nashgossip.runners import build_game, load_experiment

LABEL = Variable("c", "categorical", categories=3)
A, B = Variable("a", "real", (4,)), Variable("b", "real", (3,))
IMAGES = Space((LABEL, Variable("x", "real", (8, 8))))


def fitted(*sources, space=None, **options):
    model = LowRankMixtureModel(space or sources[0].batch.space, **options)
    model.learn(sources, np.random.default_rng(0))
    return model


def private(batch):
    return Source(batch, 1.0, own=True)


def pixels(n, seed=0):
    return np.random.default_rng(seed).integers(256, size=(n, 8, 8)) / 255


def views(n, rng):
    """Two views, each of which shows the class."""
    c = rng.integers(3, size=n)
    values = {v.name: 8 * np.eye(v.size)[c] + rng.normal(size=(n, v.size)) for v in (A, B)}
    return Space((LABEL, A, B)).batch({"c": c, **values})


def only(batch, *variables):
    return batch.restrict(Space(variables))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "variables",
    [
        (Variable("x", "real"),),
        (LABEL, A, B),
        (LABEL, Variable("x", "real", (6, 6, 3), low=0.0, high=1.0), Variable("bits", "binary", (5,))),
    ],
)
def test_the_model_keeps_the_contract(variables):
    assert "completes" in check_model(lambda: LowRankMixtureModel(Space(variables)), rows=200)


def test_samples_have_the_weighted_shares_means_and_covariances():
    rng, space, n = np.random.default_rng(0), Space((LABEL, A)), 20_000
    x = rng.normal(size=(3000, 4)) @ rng.normal(size=(4, 4)) + 100
    first, second = space.batch({"c": [0] * 3000, "a": x}), space.batch({"c": [2] * 50, "a": -x[:50]})
    model = fitted(Source(first, 0.6, own=True), Source(second, 0.4))
    assert model.class_shares() == pytest.approx([0.6, 0, 0.4])
    drawn = model.complete(Space((LABEL,)).batch({"c": [0] * n}), rng)["a"]
    spread = x.std(axis=0)
    assert (abs(drawn.mean(axis=0) - x.mean(axis=0)) < 4 * spread / np.sqrt(n)).all()
    assert (abs(np.cov(drawn.T) - np.cov(x.T)) < 4 * np.outer(spread, spread) * np.sqrt(2 / n)).all()
    assert not np.isin(drawn, x).any(), "a continuous value would identify its row"


def test_discrete_variables_keep_their_levels_and_frequencies():
    rng, n = np.random.default_rng(0), 4000
    space = Space((Variable("x", "real", (8, 8)), Variable("bits", "binary", (3,))))
    rows = space.batch({"x": pixels(300), "bits": rng.random((300, 3)) < [0.05, 0.5, 0.9]})
    drawn = fitted(private(rows)).generate(n, rng)
    assert np.isin(drawn["x"], np.arange(256) / 255).all()
    # A frequency is rounded to a cell of the quantile table, whose probability is at most 0.051.
    assert (abs(drawn["bits"].mean(axis=0) - rows["bits"].mean(axis=0)) < 0.051 / 2 + 4 * 0.5 / np.sqrt(n)).all()


def test_refitting_keeps_correlations_through_skewed_marginals():
    rng, space, n, refits = np.random.default_rng(0), Space((Variable("x", "real", (30,)),)), 4000, 8
    z = 0.6 * rng.normal(size=(n, 1)) + 0.8 * rng.normal(size=(n, 30))
    first = rows = space.batch({"x": np.rint(20 * z.clip(0, 4))})
    for _ in range(refits):
        rows = fitted(private(rows), rows_per_cluster=n).generate(n, rng)
    before, after = (np.corrcoef(b["x"].T)[np.triu_indices(30, 1)].mean() for b in (first, rows))
    assert abs(after - before) < 4 * before * (1 - before) * np.sqrt(2 * refits / n)


def test_capacity_follows_the_effective_number_of_private_rows():
    rng, space = np.random.default_rng(0), Space((A,))
    many, few = (space.batch({"a": rng.normal(size=(n, 4))}) for n in (2000, 100))

    def clusters(*sources, **options):
        return len(fitted(*sources, **options).state()["mixture"]["components"])

    assert (clusters(private(many)), clusters(private(many), rows_per_cluster=200)) == (7, 10)
    assert clusters(Source(many, 1.0)) == 16
    assert clusters(Source(few, 0.5, own=True), Source(many, 0.5)) == 1


def test_the_state_is_smaller_than_the_pixels_as_bytes():
    rows = Space((Variable("x", "real", (400,)),)).batch({"x": np.random.default_rng(0).integers(256, size=(800, 400))})
    assert len(pickle.dumps(fitted(private(rows)).state())) < rows["x"].size / 3


def test_the_factor_gaussian_agrees_with_scipy():
    rng = np.random.default_rng(0)
    mean, loadings, x = (rng.standard_normal(shape, np.float32) for shape in (5, (2, 5), (7, 5)))
    noise = rng.random(5, np.float32) + 0.1
    expected = multivariate_normal(mean, loadings.T @ loadings + np.diag(noise)).logpdf(x)
    assert FactorGaussian(mean, loadings, noise).log_density(x) == pytest.approx(expected, rel=1e-4)


def test_the_density_is_normalised_and_finite_for_unknown_classes():
    rng, space = np.random.default_rng(0), Space((LABEL, Variable("x", "real")))
    model = fitted(private(space.batch({"c": [0, 1] * 500, "x": 5 * rng.exponential(size=1000)})))
    grid = np.linspace(-100, 100, 4001)
    densities = np.array([model.log_density(space.batch({"c": [c] * len(grid), "x": grid})) for c in range(3)])
    assert np.isfinite(densities).all()
    assert np.trapezoid(np.exp(densities), grid) == pytest.approx([0.5, 0.5, 0], abs=1e-4)


def test_labels_cross_a_bridge_of_unlabelled_pairs():
    rng = np.random.default_rng(0)
    labelled, pairs, new = only(views(150, rng), LABEL, A), only(views(150, rng), A, B), views(200, rng)
    model = fitted(Source(pairs, 0.5, own=True), Source(labelled, 0.5), space=new.space)
    assert (model.class_probabilities(only(new, B)).argmax(axis=1) == new["c"]).all()
    assert (model.complete(only(new, A), rng)["b"].argmax(axis=1) == new["c"]).all()


def test_without_labels_all_classes_are_alike_and_an_unseen_variable_is_constant():
    rng = np.random.default_rng(0)
    rows = views(100, rng)
    model = fitted(private(only(rows, A)), space=rows.space)
    assert model.class_probabilities(rows) == pytest.approx(np.full((100, 3), 1 / 3))
    drawn = model.generate(100, rng)
    assert set(drawn["c"]) == {0, 1, 2}
    assert not drawn["b"].any()


@pytest.mark.parametrize(("distinct", "repeats"), [(2, 1), (3, 1), (2, 300), (5, 100)])
def test_no_training_image_is_generated(distinct, repeats):
    x = np.zeros((distinct, 8, 8))
    x[:, :2] = pixels(distinct)[:, :2] > 0.5  # Few black and white pixels vary, so that copies are often drawn.
    x[1, 0] = 1 - x[0, 0]
    rows = IMAGES.batch({"c": [0] * distinct * repeats, "x": np.repeat(x, repeats, axis=0)})
    drawn = fitted(private(rows)).generate(5000, np.random.default_rng(0))["x"]
    assert not (drawn[:, None] == x).all(axis=(2, 3)).any()
    assert not drawn[:, 2:].any(), "constant pixels stay constant"


def test_a_blank_image_beside_other_values_does_not_merge_rows():
    rng = np.random.default_rng(0)
    rows = Space((A, IMAGES["x"])).batch({"a": rng.normal(size=(50, 4)), "x": np.zeros((50, 8, 8))})
    assert len(np.unique(fitted(Source(rows, 1.0)).generate(20, rng)["a"], axis=0)) == 20


def test_one_bit_changes_a_fingerprint():
    assert len(set(fingerprints(np.vstack([np.eye(784), np.zeros(784)])))) == 785


def test_a_class_with_one_distinct_row_is_left_out():
    x = pixels(21)
    model = fitted(private(IMAGES.batch({"c": [0] * 20 + [1] * 30 + [2], "x": x[[*range(20), *[20] * 31]]})))
    assert model.class_shares().tolist() == [1, 0, 0]
    with pytest.raises(ValueError, match="cannot complete rows of class 1, expected a class of which the model has"):
        model.complete(Space((LABEL,)).batch({"c": [0, 1]}), np.random.default_rng(0))


def test_bad_input_is_refused():
    for x in (pixels(1), np.zeros((50, 8, 8))):
        with pytest.raises(ValueError, match="no class has two rows that differ"):
            fitted(private(IMAGES.batch({"c": [0] * len(x), "x": x})))
    all_patterns = IMAGES.batch({"c": [0] * 256, "x": (np.arange(256)[:, None] >> np.arange(64) & 1).reshape(-1, 8, 8)})
    with pytest.raises(ValueError, match="drew copies of its training rows 100 times"):
        fitted(private(all_patterns)).generate(1, np.random.default_rng(0))
    for variables in ((LABEL,), (A, Variable("n", "count")), (A, Variable("d", "categorical", (3,), categories=2))):
        with pytest.raises(SpaceError, match="expected real, binary or scalar categorical"):
            LowRankMixtureModel(Space(variables))
    with pytest.raises(ValueError, match="rows_per_cluster is 2, expected a whole number of at least 10"):
        LowRankMixtureModel(IMAGES, rows_per_cluster=2)
    with pytest.raises(ValueError, match="has not learned yet"):
        LowRankMixtureModel(IMAGES).generate(1, np.random.default_rng(0))
    with pytest.raises(SpaceError, match="no class variable"):
        fitted(private(only(views(20, np.random.default_rng(0)), A))).class_shares()


@pytest.mark.parametrize("source", ["digits", "npz"])
def test_it_is_the_default_for_arrays_and_images(source, tmp_path):
    digits = load_dataset("digits").batch
    np.savez(tmp_path / "rows.npz", x=digits["x"], y=digits["label"])
    data = "{source: digits}" if source == "digits" else "{source: npz, file: rows.npz, label: y}"
    (tmp_path / "e.yaml").write_text(
        f"name: e\ntopology: {{generator: cycle_graph, arguments: {{n: 3}}}}\ndata: {data}\n"
    )
    game = build_game(load_experiment(tmp_path / "e.yaml"))
    assert game.specs[0].traits.name == "LowRankMixtureModel"


def test_it_is_the_default_if_the_model_section_names_no_kind(tmp_path):
    (tmp_path / "e.yaml").write_text(
        "name: e\ntopology: {generator: ring, arguments: {n: 3}}\ndata: {source: digits}\n"
    )
    model = load_experiment(tmp_path / "e.yaml", ["model.options.rank=5", "model.personal.kind=cnn"]).model
    assert (model.kind, model.options, model.personal.kind) == ("low-rank-mixture", {"rank": 5}, "cnn")


@pytest.mark.parametrize("covariance", ["pooled", "separate", "shared"])
def test_categories_beside_the_class_keep_their_shares_in_each_class_over_many_fits(covariance):
    rng = np.random.default_rng(0)
    space = Space((Variable("x", "real", (8,)), Variable("pen", "categorical", categories=4), LABEL))
    shares = np.array([[0.8, 0.1, 0.1, 0.0], [0.1, 0.1, 0.8, 0.0]])
    classes = np.arange(4000) % 2
    pens = np.array([rng.choice(4, p=shares[c]) for c in classes])
    rows = space.batch({"x": rng.normal(size=(4000, 8)), "pen": pens, "c": classes})
    model = LowRankMixtureModel(space, label="c", covariance=covariance)
    for _ in range(4):
        model.learn([private(rows)], rng)
        rows = model.generate(4000, rng)
    found = [np.bincount(rows["pen"][rows["c"] == c], minlength=4) / (rows["c"] == c).sum() for c in (0, 1)]
    np.testing.assert_allclose(found, shares, atol=3 * np.sqrt(9 * 0.16 / 2000))  # The rows were drawn nine times.
    given = Space((space["pen"],)).batch({"pen": [0, 2]})
    assert model.class_probabilities(given).argmax(axis=1).tolist() == [0, 1]
    assert model.complete(given, rng)["pen"].tolist() == [0, 2]


@pytest.mark.parametrize("labelled", [True, False])
def test_many_categories_are_not_taken_for_copies(labelled):
    rng = np.random.default_rng(0)
    space = Space((Variable("x", "real", (8,)), Variable("town", "categorical", categories=80), LABEL))
    towns = np.where(rng.random(2000) < 0.7, 0, rng.integers(80, size=2000))
    rows = space.batch({"x": rng.normal(size=(2000, 8)), "town": towns, "c": np.arange(2000) % 2})
    model = LowRankMixtureModel(space, label="c")
    model.learn([private(rows if labelled else only(rows, space["x"], space["town"]))], rng)
    made = model.complete(only(rows, LABEL), rng)
    assert (made["town"] == 0).mean() == pytest.approx((towns == 0).mean(), abs=4 * np.sqrt(0.21 / 2000))
