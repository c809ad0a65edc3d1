"""The fitted combination of attacks adds up weak ones, and keeps the tests of an audit valid."""

import numpy as np
import pytest
from scipy.stats import chi2, norm

from nashgossip.runners.audits.auc import RowScores, auc_test, pooled, strongest_attack
from nashgossip.runners.audits.membership.combination import with_combination


def player(shifts, m, n, rng, groups=()):
    """Each attack has independent normal scores, which are shifted for the members."""
    return {
        str(k): RowScores(rng.normal(shift, 1, m), rng.normal(0, 1, n), groups=groups) for k, shift in enumerate(shifts)
    }


def combined(players):
    return [scores["combined"] for scores in with_combination(players)]


def test_weak_attacks_add_up_and_useless_ones_do_not_dilute_them():
    rng = np.random.default_rng(0)
    shifts = [0.4] * 3 + [0.0] * 9
    found = pooled(combined([player(shifts, 600, 600, rng) for _ in range(4)]))
    error = np.sqrt(1 / (6 * found.members))
    assert found.auc == pytest.approx(norm.cdf(np.linalg.norm(shifts) / np.sqrt(2)), abs=3 * error)
    assert found.auc_interval[0] > norm.cdf(sum(shifts) / np.sqrt(2 * len(shifts)))  # the AUC of the plain sum


@pytest.mark.parametrize(("m", "n", "shares_groups"), [(12, 4, False), (200, 50, False), (40, 40, True)])
def test_without_a_leak_the_auc_has_the_mean_and_the_variance_that_the_test_assumes(m, n, shares_groups):
    rng = np.random.default_rng(1)
    runs = 200
    deviations = []
    for _ in range(runs):
        players = [player([0.0] * 8, m, n, rng) for _ in range(3)]
        if shares_groups:
            players = [player([0.0] * 8, m, n, rng, groups=list(range(m + n)))] * 3
        test = auc_test(combined(players))
        deviations.append((test.auc - 0.5) / test.null_spread)
    assert abs(np.mean(deviations)) < 3 / np.sqrt(runs)
    assert np.square(deviations).sum() < chi2.isf(0.001, runs)


def test_the_combination_does_not_bias_the_choice_of_the_strongest_attack():
    rng = np.random.default_rng(2)
    games = [[player([0.0] * 6, 40, 15, rng) for _ in range(2)] for _ in range(200)]
    areas = [strongest_attack(with_combination(players))[0] for players in games]
    assert np.mean(areas) == pytest.approx(0.5, abs=3 * np.std(areas) / np.sqrt(len(areas)))


def test_players_may_have_different_attacks():
    rng = np.random.default_rng(3)
    players = with_combination([player([1.0] * 2, 9, 5, rng), player([1.0] * 3, 7, 4, rng)])
    assert [(len(scores), len(scores["combined"].members)) for scores in players] == [(3, 9), (4, 7)]
