"""The protected release of arrays, against attacks that know the candidates and against the private rows."""

from functools import partial

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter
from scipy.stats import norm
from sklearn.datasets import make_moons
from sklearn.linear_model import Ridge
from sklearn.metrics import roc_auc_score
from sklearn.neighbors import KNeighborsClassifier

from nashgossip.agents import LowRankMixtureModel, Source
from nashgossip.agents.releases.arrays.protected.noise import noisy_covariance, noisy_mean
from nashgossip.games import Space, SpaceError, Variable
from nashgossip.games.space import with_groups
from nashgossip.runners import run_experiment

from ...single_player import message, stand_ins, trained_player

LABEL = Variable("c", "categorical", categories=3)

IDEAL_AUC = norm.cdf(np.sqrt(0.33 / 2))  # The mean of a class has the exposure 0.33.


def rows_of(x, y=0):
    return Space((LABEL, Variable("x", "real", x.shape[1:]))).batch({"c": np.resize(y, len(x)), "x": x})


def player_of(rows, *received, label=None, **settings):
    model = partial(LowRankMixtureModel, rows.space, label=label, covariance="shared")
    return trained_player(model, rows, [Source(one, 0.5) for one in received], **settings)


def fitted(rows, *received, **settings):
    return player_of(rows, *received, **settings).model


def generated(x, y=0, n=4000, **settings):
    return fitted(rows_of(x, y), **settings).generate(n, np.random.default_rng(1))


def images(n, channels=()):
    noise = np.random.default_rng(0).normal(size=(n, 16, 16, *channels))
    x = gaussian_filter(noise, (0, 1, 1, *(1 for _ in channels)), mode="wrap")
    return np.rint(100 + 70 * x / x.std()).clip(0, 255) / 255


def features(n):
    rng = np.random.default_rng(0)
    return rng.normal(size=(n, 200)) * np.arange(1, 201) ** -0.3 @ np.linalg.qr(rng.normal(size=(200, 200))).Q + 3


def worst_auc(candidates, sent, members):
    """Regresses the first and the second moments of the sent rows on those of the candidates."""
    a = candidates.reshape(len(candidates), -1)
    b = sent.reshape(len(sent), -1) - a.mean(axis=0)
    a = a - a.mean(axis=0)
    aucs = []
    for power in (1, 2):
        gram = (a @ a.T) ** power
        target = ((a @ b.T) ** power).mean(axis=1) - gram.mean(axis=1)
        weights = np.linalg.solve(gram + 0.1 * gram.trace() / len(a) * np.eye(len(a)), target)
        aucs.append(roc_auc_score(np.arange(len(a)) < members, weights))
    return max(aucs)


@pytest.mark.parametrize(
    "candidates", [images(240), images(240, (3,)), features(240)], ids=["grey", "colour", "vectors"]
)
def test_moments_of_many_messages_reveal_members_only_without_protection(candidates):
    assert worst_auc(candidates, generated(candidates[:120], release="public")["x"], 120) > 0.9
    (source,) = stand_ins(player_of(rows_of(candidates[:120])))
    for sent in (source.batch, generated(candidates[:120])):
        assert worst_auc(candidates, sent["x"], 120) < IDEAL_AUC + 2 / np.sqrt(6 * 120)


def test_the_noise_of_a_mean_bounds_the_best_test_of_an_attacker_who_knows_all_other_rows():
    rng, rows, exposure, trials = np.random.default_rng(0), 20, 0.4, 1500
    variances, others = np.ones(300), np.full(300, 10.0)
    target = rng.normal(size=300)
    target *= np.sqrt(300) / np.linalg.norm(target)
    scores = [
        noisy_mean(others + k % 2 * target / rows, variances, rows, exposure, rng) @ target for k in range(trials)
    ]
    auc = roc_auc_score(np.arange(trials) % 2, scores)
    assert auc == pytest.approx(norm.cdf(np.sqrt(exposure / 2)), abs=3 / np.sqrt(3 * trials))


def test_few_statistics_of_many_rows_get_no_noise():
    rng = np.random.default_rng(0)
    x = rng.normal(size=(2000, 3)) @ rng.normal(size=(3, 3))
    np.testing.assert_allclose(noisy_mean(np.ones(3), x.var(axis=0), len(x), 0.3, rng), 1, atol=x.var() / 500)
    np.testing.assert_allclose(noisy_covariance(x, np.eye(3), 2.0, rng), x.T @ x / len(x), atol=1e-3)


def test_the_same_rows_get_the_same_noise_in_every_move_and_run_and_other_rows_get_other_noise():
    x = features(60)
    player = player_of(rows_of(x))
    (first,) = stand_ins(player)
    player.move()
    assert stand_ins(player) == stand_ins(player_of(rows_of(x), seed=2)) == [first]
    x[0, 0] += 1e-6
    (other,) = stand_ins(player_of(rows_of(x)))
    shift = other.batch["x"].mean(axis=0) - first.batch["x"].mean(axis=0)
    sampling_error = np.sqrt(2 * first.batch["x"].var(axis=0).mean() / len(first.batch))
    assert np.abs(shift).mean() > 0.01 + sampling_error


def test_received_rows_are_passed_on_unchanged():
    x = images(2300)
    sent = message(player_of(rows_of(x[:100]), rows_of(x[100:], 1), sender="pass-on"), 1000)
    received = {row.tobytes() for row in x[100:]}
    assert [row.tobytes() in received for row in sent["x"]] == (sent["c"] == 1).tolist()
    assert not {row.tobytes() for row in x[:100]} & {row.tobytes() for row in sent["x"]}


def test_images_stay_smooth_and_on_their_grey_levels():
    x = images(300)
    made = generated(x, n=500)["x"]
    assert 0.6 < np.diff(made).var() / np.diff(x).var() < 1.6
    assert np.isin(made, x).all()


def test_columns_keep_their_kinds_units_and_medians_despite_outliers():
    rng, n = np.random.default_rng(0), 1000
    gain = (rng.random(n) < 0.1) * rng.integers(1, 40, n) * 1000
    x = np.c_[rng.integers(20, 70, n), rng.random(n) < 0.3, gain, rng.lognormal(-7, 1, n), rng.normal(1e6, 1, n)]
    x[:2, 3] = 1e9
    made = generated(np.c_[x, np.full(n, 0.5)], n=n)["x"]
    assert set(made[:, 1]) == {0, 1}
    assert (made[:, :3] == np.rint(made[:, :3])).all()
    assert made.min() >= 0
    assert (made[:, 5] == 0.5).all()
    assert (made[:, 2] == 0).mean() > 0.7
    below = (made[:, :5] <= np.median(x, axis=0)).mean(axis=0)
    np.testing.assert_allclose(below[[0, 1, 3, 4]], [0.5, 0.7, 0.5, 0.5], atol=4 / np.sqrt(2 * n))


def test_a_rare_value_is_not_generated():
    x = np.c_[np.random.default_rng(0).normal(size=(200, 2)), np.zeros(200)]
    x[:4, 2] = 7.25
    x[0, 0] = 1000
    made = generated(x)["x"]
    assert not made[:, 2].any()
    assert made[:, 0].max() < 10
    assert not np.isin(made[:, :2], x).any()


def test_a_rare_class_is_not_generated():
    shares = fitted(rows_of(features(100), [0] * 91 + [1] * 5 + [2] * 4)).class_shares()
    np.testing.assert_allclose(shares, [91 / 96, 5 / 96, 0])


def test_a_player_with_only_rare_classes_has_no_stand_ins():
    assert not player_of(rows_of(features(12)[:, :3], [0, 1, 2])).ready


def test_many_similar_rows_reveal_a_person_no_more_than_one_row():
    rng = np.random.default_rng(0)
    people = rng.normal(size=(240, 64))
    who = np.arange(120).repeat(10)
    scans = rows_of(people[who] + 0.3 * rng.normal(size=(len(who), 64)))
    (of_rows,), (of_people,) = (stand_ins(player_of(with_groups(scans, groups))) for groups in (None, 1 + who))
    assert worst_auc(people, of_rows.batch["x"], 120) > 0.85
    assert worst_auc(people, of_people.batch["x"], 120) < IDEAL_AUC + 2 / np.sqrt(6 * 120)


def test_a_class_of_four_people_is_not_generated_however_many_rows_they_have():
    rows = with_groups(rows_of(features(100), [0] * 60 + [1] * 40), np.r_[1:61, np.arange(61, 65).repeat(10)])
    assert fitted(rows).class_shares() == pytest.approx([1, 0, 0])


def test_the_errors_of_class_means_average_out_over_sites():
    rng, sites = np.random.default_rng(0), 16
    y = np.arange(80) % 2
    differences = []
    for _ in range(sites):
        first, second = stand_ins(player_of(rows_of(rng.normal(size=(80, 100)) + 0.2 * y[:, None], y)))
        differences.append(second.batch["x"].mean() - first.batch["x"].mean())
    assert np.mean(differences) == pytest.approx(0.2, abs=4 * np.std(differences) / np.sqrt(sites))


@pytest.mark.parametrize("levels", [(110, 230), (0, 100, 400)])
def test_a_column_keeps_the_gaps_between_its_levels(levels):
    rng = np.random.default_rng(0)
    x = np.c_[rng.choice(levels, 800) + rng.normal(size=800), rng.normal(size=(800, 8))]
    (source,) = stand_ins(player_of(rows_of(x)))
    distances = np.abs(source.batch["x"][:, :1] - levels)
    assert (distances.min(axis=1) > 0.1 * np.ptp(levels)).mean() < 0.08
    np.testing.assert_allclose(np.bincount(distances.argmin(axis=1)) / len(distances), 1 / len(levels), atol=0.08)


def test_a_numeric_target_keeps_its_dependence_on_many_columns():
    rng = np.random.default_rng(0)
    x = rng.normal(size=(1000, 100))
    y = x[:, :9].sum(axis=1) + rng.normal(size=1000)  # The best R² is 0.9.
    space = Space((Variable("x", "real", (100,)), Variable("y", "real")))
    made = fitted(space.batch({"x": x[:400], "y": y[:400]})).generate(2000, rng)
    assert Ridge().fit(made["x"], made["y"]).score(x[400:], y[400:]) > 0.7


def test_few_images_keep_the_slope_of_their_numeric_target():
    rng = np.random.default_rng(0)
    space = Space((Variable("x", "real", (8, 8)), Variable("y", "real")))
    slopes = []
    for _ in range(5):
        y = rng.uniform(20, 180, 40)
        x = y[:, None, None] + rng.uniform(0, 30, (40, 8, 8))
        (source,) = stand_ins(player_of(space.batch({"x": x, "y": y})))
        slopes.append(np.polyfit(source.batch["x"].mean(axis=(1, 2)), source.batch["y"], 1)[0])
    assert np.mean(slopes) == pytest.approx(1, abs=0.2)


def test_a_mark_of_one_person_in_a_blank_line_is_not_sent():
    rng = np.random.default_rng(0)
    x = np.rint(rng.normal(100, 30, (60, 8, 1)) + rng.normal(0, 10, (60, 8, 8))).clip(0, 255)
    x[:, 0] = 0
    x[0, 0, 4] = 255
    (source,) = stand_ins(player_of(rows_of(x)))
    assert not source.batch["x"][:, 0].any()


def test_a_skewed_amount_of_few_rows_gets_hardly_any_zeros():
    rng = np.random.default_rng(0)
    sites = np.stack([rng.lognormal(8, 1, (8, 60)), rng.normal(size=(8, 60))], axis=2)
    sent = np.concatenate([stand_ins(player_of(rows_of(x)))[0].batch["x"][:, 0] for x in sites])
    assert (sent <= 0).mean() < 0.02
    assert np.median(sent) == pytest.approx(np.exp(8), rel=0.2)


def test_features_with_a_common_factor_are_not_filtered_like_a_signal():
    rng = np.random.default_rng(0)
    difference = rng.choice([-0.5, 0.5], 400)
    y = np.arange(200) % 2
    x = 2 * rng.normal(size=(200, 1)) + rng.normal(size=(200, 400)) + y[:, None] * difference
    sent = message(player_of(rows_of(x, y), label="c", sender="pass-on"), 2000)
    first, second = (sent["x"][sent["c"] == c].mean(axis=0) for c in (0, 1))
    assert (second - first) @ difference / (difference @ difference) == pytest.approx(1, abs=0.25)


def test_a_repeated_image_counts_once():
    x = images(100)
    repeated = np.concatenate([x, np.repeat(x[:1], 100, axis=0)])
    direction = (x[0] - x.mean(axis=0)).ravel()
    shift = (generated(repeated)["x"].mean(axis=0) - x.mean(axis=0)).ravel() @ direction / (direction @ direction)
    assert abs(shift) < 0.1  # It would be a half.


def test_curved_classes_of_short_vectors_keep_their_shape():
    x, y = make_moons(800, noise=0.08, random_state=0)
    made = generated(x[:300], y[:300], n=1000)
    assert KNeighborsClassifier().fit(made["x"], made["c"]).score(x[300:], y[300:]) > 0.98


def test_rows_that_lack_a_variable_or_the_label_still_count():
    rng = np.random.default_rng(0)
    a, b = Variable("a", "real", (2,)), Variable("b", "real", (2,))
    c = rng.integers(2, size=1500)
    rows = Space((LABEL, a, b)).batch({"c": c, **{v: rng.normal(size=(1500, 2)) + 6 * c[:, None] for v in "ab"}})
    spaces = Space((LABEL, a)), Space((LABEL, a, b)), Space((a, b))
    parts = tuple(rows.select(slice(k, None, 3)).restrict(space) for k, space in enumerate(spaces))
    made = trained_player(partial(LowRankMixtureModel, rows.space), parts).model.generate(2000, rng)
    for name in "ab":
        residuals = made[name] - 6 * made["c"][:, None]
        np.testing.assert_allclose(residuals.mean(axis=0), 0, atol=0.2)
        np.testing.assert_allclose(residuals.std(axis=0), 1, atol=0.2)


def test_a_player_with_fewer_than_five_rows_passes_only_received_rows_on():
    x = features(109)
    assert not player_of(rows_of(x[:4])).ready
    assert fitted(rows_of(x[:4]), rows_of(x[4:], 1)).class_shares().tolist() == [0, 1, 0]


def test_rare_categories_beside_an_array_are_not_generated():
    def rows(common):
        space = Space(
            (Variable("x", "real", (3,)), Variable("note", "categorical", categories=60, common=common), LABEL)
        )
        return space.batch({"x": features(50)[:, :3], "note": np.arange(50), "c": [0] * 50})

    assert set(fitted(rows((55,)), label="c").generate(500, np.random.default_rng(0))["note"]) == {55}
    with pytest.raises(SpaceError, match="'note'"):
        fitted(rows(()), label="c")


def test_many_pixels_give_the_same_stand_ins_in_single_precision(monkeypatch):
    rows = rows_of((255 * gaussian_filter(np.random.default_rng(0).random((300, 8, 8)), (0, 1, 1))).round() / 255)
    double = stand_ins(player_of(rows))[0].batch["x"]
    monkeypatch.setattr("nashgossip.agents.releases.arrays.protected.coding._MOST_DOUBLES", 0)
    single = stand_ins(player_of(rows))[0].batch["x"]
    assert np.abs(single - double).mean() < 0.5 / 255  # Rounding errors turn axes of nearly equal variance a little.


@pytest.mark.slow
def test_labels_reach_an_unlabelled_modality_whose_noise_differs_from_that_of_the_pairs(require_data, tmp_path):
    require_data("speech-and-images")
    settings = ["method=pooled", "play.runner=rounds", "play.mode=synchronous", "play.rate=20", "play.measure=0"]
    run = run_experiment("speech-and-images", settings, out=str(tmp_path / "run"), progress=False)
    assert run.frame("outcome").set_index("player")["accuracy"]["ear"] > 0.65  # One class for all rows gives 0.1.


@pytest.mark.parametrize("n", [60, 400])
def test_columns_with_nearly_half_zeros_keep_their_magnitude(n):
    rng = np.random.default_rng(0)
    x = rng.exponential(size=(n, 8))
    x[: int(0.48 * n)] = 0
    x = rng.permuted(x, axis=0)
    made = generated(x)["x"]
    assert made.max() < 2 * x.max()
    assert made.mean() == pytest.approx(x.mean(), abs=4 * x.std() / np.sqrt(x.size))


def test_a_heavy_tail_stays_within_a_small_multiple_of_the_largest_value():
    rng = np.random.default_rng(0)
    x = rng.lognormal(size=(400, 8)) * np.where(rng.random((400, 8)) < 0.6, 0.01, 1.0)
    assert generated(x)["x"].max() < 2 * x.max()


@pytest.mark.parametrize("release", ["protected", "public"])
def test_zeros_are_generated_exactly(release):
    x = np.random.default_rng(0).normal(size=(1000, 8)).clip(min=0)
    made = generated(x, release=release)["x"]
    assert made[made > 0].min() > 1e-6
    assert (made == 0).mean() == pytest.approx(0.5, abs=0.1)


def test_small_counts_do_not_cut_off_the_column_of_large_ones():
    rng = np.random.default_rng(0)
    x = np.c_[rng.poisson(2, (300, 49)), rng.negative_binomial(3, 0.05, 300)].astype(float)
    assert np.quantile(generated(x)["x"][:, -1], 0.95) == pytest.approx(np.quantile(x[:, -1], 0.95), rel=0.15)


def test_shares_stay_near_the_unit_interval():
    made = generated(np.random.default_rng(0).beta(0.3, 0.3, (800, 6)))["x"]
    assert 0 <= made.min() < made.max() < 1.02
