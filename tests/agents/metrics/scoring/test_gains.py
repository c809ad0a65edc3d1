"""Paired comparisons of two models, against independent computations."""

import runpy
from pathlib import Path

import numpy as np
import pytest
from scipy import stats
from sklearn.metrics import roc_auc_score

from nashgossip.agents import ExponentialFamilyModel, HasClasses, JointTable, NaiveBayesModel, TreeModel
from nashgossip.agents.metrics.gains import Gain
from nashgossip.agents.metrics.scoring.baseline import is_cheap
from nashgossip.agents.metrics.scoring.comparison import class_variable, compare
from nashgossip.games import Bernoulli, ClassConditional, Gaussian, PlayerSpec, Space, Variable, family_for

FAMILY = ClassConditional(2, Gaussian((1,)))


def two_gaussians(share, means):
    shares = np.array([1 - share, share])
    return ExponentialFamilyModel(FAMILY, mean=np.r_[shares, shares * means])


def test_a_rounding_error_is_neither_a_gain_nor_a_loss():
    gain = Gain("test", "auc", played=0.3, alone=0.1 + 0.2, error=0.0, count=100)
    assert (gain.value, gain.verdict) == (0, "unclear")


def test_a_class_conditional_family_classifies_by_bayes_rule():
    x = np.linspace(-3, 3, 7)[:, None]
    joint = np.array([0.7, 0.3]) * stats.norm.pdf(x, [-1.0, 2.0])
    found = two_gaussians(0.3, [-1.0, 2.0]).class_probabilities(FAMILY.family.space.batch({"x": x}))
    np.testing.assert_allclose(found, joint / joint.sum(axis=1, keepdims=True))


def test_a_family_on_its_boundary_still_classifies():
    family = ClassConditional(3, Bernoulli((3,)))
    rows = family.space.batch({"label": [0, 1], "x": [[0, 0, 0], [1, 1, 1]]})
    model = ExponentialFamilyModel(family, mean=family.mean_statistics(rows))
    unseen = family.family.space.batch({"x": [[0, 0, 1], [1, 1, 0]]})
    np.testing.assert_allclose(model.class_probabilities(unseen), [[1, 0, 0], [0, 1, 0]], atol=1e-6)
    gains = compare(model, model, [rows], "held_out", "label")
    assert [gain.metric for gain in gains.measured] == ["accuracy"]
    assert gains.note == "a model is on the boundary of its family, where it has no log-density; use smoothing"


def test_a_singular_covariance_of_large_values_still_classifies():
    space = Space((Variable("label", "categorical", categories=2), Variable("x", "real", (4,))))
    family = family_for("class-conditional-gaussian-full", space)
    rows = family.space.batch({"label": [0, 1], "x": 1e4 * np.random.default_rng(0).normal(3, size=(2, 4))})
    np.testing.assert_allclose(family.class_probabilities(rows, family.mean_statistics(rows)), np.eye(2), atol=1e-6)


def test_three_equal_rows_show_no_clear_difference():
    family = Bernoulli((1,))
    rows, alone = family.space.batch({"x": [[1]] * 3}), ExponentialFamilyModel(family, mean=np.array([0.5]))
    played = [ExponentialFamilyModel(family, mean=np.array([p])) for p in np.linspace(0.55, 0.95, 20)]
    assert {compare(model, alone, [rows], "held_out", None).get().verdict for model in played} == {"unclear"}


@pytest.mark.parametrize("kind", [JointTable, NaiveBayesModel, TreeModel])
def test_models_in_closed_form_get_a_baseline_by_default(kind):
    assert is_cheap(kind(Space((Variable("c", "categorical", categories=2), Variable("x", "binary")))))


def test_only_families_with_classes_have_classes():
    assert isinstance(ExponentialFamilyModel(FAMILY), HasClasses)
    assert not isinstance(ExponentialFamilyModel(Gaussian((1,))), HasClasses)


def test_gains_and_errors_equal_those_of_scipy_and_of_the_jackknife():
    family = ClassConditional(2, Bernoulli((4,)))  # few distinct rows, so that scores tie
    rng = np.random.default_rng(0)
    truth, other = (np.r_[0.5, 0.5, 0.5 * rng.uniform(0.1, 0.9, 8)] for _ in range(2))
    played, alone = (ExponentialFamilyModel(family, mean=mean) for mean in (truth, other))
    rows = family.sample(truth, 60, rng)
    gains, y = compare(played, alone, [rows], "held_out", "label"), rows["label"]

    joint = [stats.bernoulli.logpmf(rows["x"][:, None], 2 * m[2:].reshape(2, 4)).sum(axis=2) for m in (truth, other)]
    per_row = {
        "log_likelihood": (joint[0] - joint[1])[np.arange(60), y],
        "accuracy": 1.0 * (joint[0].argmax(axis=1) == y) - (joint[1].argmax(axis=1) == y),
    }
    for metric, differences in per_row.items():
        gain = gains.get(metric)
        assert (gain.value, gain.error) == pytest.approx((differences.mean(), stats.sem(differences)))

    scores = [log[:, 1] - log[:, 0] for log in joint]
    assert gains.get("auc").value == pytest.approx(roc_auc_score(y, scores[0]) - roc_auc_score(y, scores[1]))
    # DeLong's variance equals the two-sample jackknife, which leaves out one row of a class at a time.
    wins = [np.sign(s[y == 1, None] - s[y == 0]) / 2 for s in scores]
    variance = 0.0
    for axis in (0, 1):
        n = wins[0].shape[axis]
        variance += (n - 1) * np.var([np.delete(wins[0] - wins[1], k, axis).mean() for k in range(n)])
    assert gains.get("auc").error == pytest.approx(np.sqrt(variance))


@pytest.mark.parametrize(
    ("labels", "has_error"),
    [
        ([1], {"log_likelihood": False, "accuracy": False}),
        ([1, 1, 1], {"log_likelihood": True, "accuracy": True}),
        ([0, 1, 1], {"log_likelihood": True, "auc": False, "accuracy": True}),
    ],
)
def test_one_row_or_one_class_gives_no_error_or_no_auc(labels, has_error):
    rows = FAMILY.space.batch({"label": labels, "x": np.arange(len(labels), dtype=float)[:, None]})
    gains = compare(two_gaussians(0.5, [0, 1]), two_gaussians(0.5, [9, -9]), [rows], "held_out", "label").measured
    assert {gain.metric: gain.error is not None for gain in gains} == has_error
    assert all(np.isfinite(gain.value) and (gain.error is not None or gain.verdict == "unclear") for gain in gains)


def test_rows_of_probability_zero_give_an_infinite_gain_or_none():
    space = Space((Variable("a", "binary"),))
    both, zeros = (JointTable(space, start=np.array(p)) for p in ([0.5, 0.5], [1.0, 0.0]))
    rows = [space.batch({"a": [0, 1]})]
    better, worse = (compare(*models, rows, "held_out", None).get() for models in ((both, zeros), (zeros, both)))
    assert (better.value, better.error, better.verdict) == (np.inf, None, "gained")
    assert (worse.value, worse.verdict) == (-np.inf, "lost")
    neither = compare(zeros, zeros, rows, "held_out", None)
    assert (neither.measured, neither.note) == ((), "both models give some rows the probability 0; use smoothing")


@pytest.mark.parametrize(
    ("value", "error", "count", "verdict"),
    [
        (0.24, 0.1, 50, "gained"),
        (0.19, 0.1, 50, "unclear"),
        (-0.24, 0.1, 50, "lost"),
        (1.0, 0.0, 2, "unclear"),
        (1.0, 0.0, 5, "unclear"),
        (1.0, 0.0, 6, "gained"),
        (0.0, 0.0, 50, "unclear"),
    ],
)
def test_verdicts_on_accuracy(value, error, count, verdict):
    assert Gain("held_out", "accuracy", value, 0.0, error, count).verdict == verdict


@pytest.mark.parametrize("rows", [2, 6, 11, 30])
def test_the_verdict_on_accuracy_is_the_exact_sign_test(rows):
    for wins in range(rows + 1):
        for losses in range(rows + 1 - wins):
            differences = np.repeat([1.0, -1.0, 0.0], [wins, losses, rows - wins - losses])
            gain = Gain("held_out", "accuracy", differences.mean(), 0.0, differences.std(ddof=1) / rows**0.5, rows)
            significant = 2 * stats.binom.cdf(min(wins, losses), wins + losses, 0.5) < 0.05
            assert gain.verdict == ("unclear" if not significant else "gained" if wins > losses else "lost")


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("rows", [2, 3, 5, 10, 20, 50])
def test_at_most_seven_percent_of_verdicts_are_false(rows):
    rng = np.random.default_rng(rows)
    normal = rng.normal(size=(5000, rows))
    for differences in (normal, normal**2 - 1, 1 - rng.exponential(size=normal.shape)):
        pairs = zip(differences.mean(axis=1), stats.sem(differences, axis=1), strict=True)
        verdicts = [Gain("held_out", "log_likelihood", mean, 0.0, error, rows).verdict for mean, error in pairs]
        assert verdicts.count("unclear") >= 0.93 * len(verdicts)


@pytest.mark.parametrize(("rows", "critical"), [(10, 4.1), (50, 2.3), (1000, 2.0)])
def test_the_critical_value_falls_to_two_standard_errors(rows, critical):
    gains = [Gain("held_out", "log_likelihood", critical + step, 0.0, 1.0, rows) for step in (-0.05, 0.05)]
    assert [gain.verdict for gain in gains] == ["unclear", "gained"]


def test_identical_differences_of_log_densities_need_many_rows():
    assert [Gain("held_out", "log_likelihood", 1.0, 0.0, 0.0, n).verdict for n in (28, 29)] == ["unclear", "gained"]


@pytest.mark.parametrize(("positives", "verdict"), [(2, "unclear"), (10, "gained")])
def test_the_verdict_on_the_auc_counts_the_rows_of_the_rarer_class(positives, verdict):
    labels = (np.arange(50) < positives).astype(int)
    rows = FAMILY.space.batch({"label": labels, "x": labels[:, None] * 1.0})
    gain = compare(two_gaussians(0.5, [0, 1]), two_gaussians(0.5, [1, 0]), [rows], "held_out", "label").get("auc")
    assert (gain.value, gain.rarest, gain.verdict) == (1.0, positives, verdict)


@pytest.mark.parametrize("kind", [JointTable, NaiveBayesModel, TreeModel])
def test_the_label_of_a_model_overrides_that_of_the_data(kind):
    space = Space(tuple(Variable(name, "categorical", categories=2) for name in "ab"))
    spec = PlayerSpec(model=lambda: kind(space, label="b"), label="a")
    assert class_variable(spec.model(), spec) == "b"


@pytest.mark.parametrize(
    ("case", "lowest", "highest"),
    [
        ("log-likelihood, normal", 0.0, 0.05),
        ("accuracy, guessing", 0.0, 0.05),
        ("AUC, guessing", 0.0, 0.05),
        ("true gain of one standard deviation", 0.85, 1.0),
    ],
)
def test_simulated_players_rarely_get_a_false_verdict_and_mostly_a_true_one(case, lowest, highest):
    script = runpy.run_path(str(Path(__file__).parents[4] / "benchmarks" / "false_gains.py"))
    assert lowest <= script["verdict_rate"](script["CASES"][case], rows=20, players=200) <= highest
