"""Stratified random numbers, and the variance of the messages that the families draw from them."""

import copy

import numpy as np
import pytest
from scipy import stats

from nashgossip.games import (
    Bernoulli,
    Categorical,
    ClassConditional,
    ExponentialFamily,
    GameError,
    Gaussian,
    Gossip,
    PlayerSpec,
    stratify_by,
)
from nashgossip.games.families.base import stratified_means
from nashgossip.games.families.composite import Product
from nashgossip.games.families.discrete import Poisson
from nashgossip.games.families.real import Exponential, GaussianDiagonal, GaussianFull
from nashgossip.games.families.strata import category_covariance, category_variance, threshold_variance
from nashgossip.games.fleet.message_noise import law_of
from nashgossip.games.messages.stratified import Stratified

MIXED = Product([Poisson(variable="n"), Categorical(3, variable="c"), GaussianDiagonal()])
FAMILIES = [
    *(Bernoulli((3,)), Categorical(12), Poisson((2,)), Gaussian((2,), variance=3.0), Exponential((2,))),
    *(GaussianDiagonal((2,)), GaussianFull(3), ClassConditional(3, Bernoulli((2,))), ClassConditional(3, MIXED)),
    ClassConditional(2, ClassConditional(3, Gaussian(), label="inner")),
]


def stratified(seed=0, **options):
    return Stratified(np.random.default_rng(seed), **options)


def member_of(family):
    return family.smooth(family.sample_mean(family.reference, 5, np.random.default_rng(1)), 5, 2.3)


def assert_mean(values, expected):
    """The mean over the first axis is within five standard errors of `expected`."""
    error = values.std(axis=0) / np.sqrt(len(values))
    assert (np.abs(values.mean(axis=0) - expected) <= 5 * error + 1e-12).all()


@pytest.mark.parametrize(
    ("draw", "law"),
    [
        (lambda rng: rng.random((50, 3)), stats.uniform()),
        (lambda rng: rng.random(out=np.empty((50, 3), np.float32), dtype=np.float32), stats.uniform()),
        (lambda rng: rng.uniform(2, 5, (50, 3)), stats.uniform(2, 3)),
        (lambda rng: rng.normal(np.ones((50, 3)), 2.0), stats.norm(1, 2)),
        (lambda rng: rng.exponential(3.0, [50, 3]), stats.expon(scale=3)),
    ],
)
def test_each_column_has_one_value_in_each_stratum(draw, law):
    strata = (50 * law.cdf(draw(stratified()))).astype(int)
    assert (np.sort(strata, axis=0) == np.arange(50)[:, None]).all()
    assert (strata[:, 0] != strata[:, 1]).any()


@pytest.mark.parametrize("mean", [0.0, 0.02, 4.5, 3000.0, 1e12])
def test_poisson_counts_are_the_quantiles_of_the_same_uniform_numbers(mean):
    counts, uniform = stratified().poisson(mean, 40), stratified().random(40)
    assert (stats.poisson.cdf(counts - 1, mean) <= uniform).all()
    assert (uniform < stats.poisson.cdf(counts, mean)).all()


def test_integers_and_choices_are_balanced():
    assert np.bincount(stratified().integers(1, 4, 12, endpoint=True)).tolist() == [0, 3, 3, 3, 3]
    assert np.bincount(stratified().choice(2, 12, p=[0.25, 0.75])).tolist() == [3, 9]


def test_draws_that_are_not_rows_equal_those_of_a_plain_generator():
    for draw in (
        lambda rng: rng.random(),
        lambda rng: rng.integers(2**63, size=3),
        lambda rng: rng.choice(5, 3, replace=False, p=[0.1, 0.2, 0.3, 0.2, 0.2]),
        lambda rng: rng.spawn(1)[0].random(3),
    ):
        assert np.array_equal(draw(stratified()), draw(np.random.default_rng(0)))
    assert stratified().standard_normal((0, 2)).shape == stratified().poisson(1.0, (0, 2)).shape == (0, 2)


@pytest.mark.parametrize("grouped", [False, True])
def test_a_row_at_any_position_has_independent_uniform_values(grouped):
    rng = stratified(axis=1)
    if grouped:
        rng = stratify_by(rng, np.tile([7, -2, 7, 7, -2], (4000, 1)))
    u = rng.random((4000, 5, 2))
    assert_mean(
        np.stack([u[..., 0], u[..., 1] ** 2, u.prod(axis=-1), u[..., 0] < 0.1], axis=-1), [1 / 2, 1 / 3, 1 / 4, 0.1]
    )


def test_messages_that_are_drawn_together_equal_those_drawn_alone():
    family = ClassConditional(3, GaussianDiagonal((2,)))
    mu = np.stack([member_of(family), family.reference])
    together = family.draw(mu, 9, Stratified([stratified(0), stratified(1)]))
    for k in range(2):
        alone = family.draw(mu[k], 9, stratified(k))
        assert all(np.array_equal(together[name][k], alone[name]) for name in alone)


def test_a_copy_continues_with_the_same_stratified_numbers():
    rng = stratified()
    assert np.array_equal(copy.deepcopy(rng).random(6), rng.random(6))


def test_bad_arguments_are_named():
    with pytest.raises(ValueError, match="expected one integer per row"):
        stratify_by(stratified(), [0.5, 1.5])
    with pytest.raises(ValueError, match=r"random numbers have shape \(3,\), but the groups have shape \(2,\)"):
        stratify_by(stratified(), [0, 1]).random(3)
    with pytest.raises(ValueError, match="scale is negative or not a number"):
        stratified().normal(0.0, -1.0, 3)
    with pytest.raises(ValueError, match="a Poisson mean is inf"):
        stratified().poisson(np.inf, 3)
    with pytest.raises(ValueError, match="unknown gossip sampling 'latin'"):
        Gossip(sampling="latin")
    with pytest.raises(GameError, match=r"gossip is 'stratified', expected a games\.Gossip"):
        PlayerSpec(Gaussian(), gossip="stratified")


@pytest.mark.parametrize("family", FAMILIES, ids=lambda family: family.name)
def test_messages_are_unbiased_and_have_the_stated_variance(family):
    mu = member_of(family)
    assert np.allclose(family.stratified_variance(mu, 1), family.variance(mu))
    assert not family.stratified_variance(mu, 0).any()
    for n in (2, 13):
        variance = family.stratified_variance(mu, n)
        assert (variance <= family.variance(mu) / (n - 1)).all()  # Owen's bound
        shortcut = np.empty((4000, family.size))
        law_of(family, np.float64, stratified=True)(np.tile(mu, (4000, 1)), n, np.random.default_rng(1), shortcut)
        for means in (stratified_means(family, np.tile(mu, (4000, 1)), n, np.random.default_rng(0)), shortcut):
            assert_mean(means, mu)
            assert_mean((means - mu) ** 2, variance)


def test_the_variance_of_a_family_without_a_formula_is_estimated():
    family = Gaussian((2,))
    estimate = ExponentialFamily.stratified_variance(family, np.zeros((2, 2)), np.array([3, 0]))
    assert np.allclose(estimate, [family.stratified_variance(np.zeros(2), 3), [0, 0]], rtol=5 * np.sqrt(2 / 400))


def test_covariance_of_category_counts():
    p = np.array([0.02, 0.03, 0.4, 0.01, 0.54])
    errors = 7 * (stratified_means(Categorical(5), np.tile(p, (8000, 1)), 7, np.random.default_rng(0)) - p)
    products = errors[:, :, None] * errors[:, None, :]
    assert_mean(products, category_covariance(p, 7))


@pytest.mark.parametrize(("p", "deviation"), [(0.3, 0.004), (0.33, 0.02), (0.002, 0.004), (0.998, 0.004)])
def test_variance_of_bits_is_averaged_over_their_probability(p, deviation):
    near = min(p, 1 - p)
    drawn = np.random.default_rng(0).gamma((near / deviation) ** 2, deviation**2 / near, 4000)
    assert_mean(threshold_variance(drawn, 20), threshold_variance(np.array([p]), 20, deviation**2))


def test_statistics_that_the_sender_does_not_model_are_unbiased():
    """A receiver may fit correlations and higher moments, although the sender has independent values."""
    sender, rng = ClassConditional(2, Gaussian((2,))), stratified(axis=1)
    mu = np.array([0.3, 0.7, 0.3 * 2, 0.0, 0.0, 0.7 * -1])  # the class means are (2, 0) and (0, −1)
    x = sender.draw(np.tile(mu, (6000, 1)), 5, rng)["x"]
    seen = np.stack([x.prod(axis=-1), x[..., 0] ** 4, (x > 0).all(axis=-1)], axis=-1).mean(axis=1)
    quadrant = 0.3 * stats.norm.cdf(2) / 2 + 0.7 * stats.norm.cdf(-1) / 2
    assert_mean(seen, [0.0, 0.3 * (16 + 6 * 4 + 3) + 0.7 * 3, quadrant])


def test_a_rare_category_has_the_same_variance_in_any_position():
    variances = category_variance(np.array([0.01, 0.48, 0.01, 0.5]), 10, 1e-4)
    assert variances[0] == pytest.approx(variances[2])
