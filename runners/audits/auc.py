"""The strength of a membership inference attack: its AUC and true-positive rates, with intervals and tests."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.special import expit, logit, ndtr, ndtri

from ...agents.metrics.scoring.comparison import share_below
from .row_encoder import Matrix

RATES = (0.01, 0.001)
"""The false-positive rates (FPR) at which the true-positive rate (TPR) is reported."""

FEWEST_ROWS = 8
"""The minimum number of training rows, and of held-out rows, that a membership inference test needs."""

_FEWEST_EACH = 2
"""The minimum number of members, and of non-members, for a player to be included in a pooled test."""

_DOUBT = 0.05
"""The probability that a confidence interval misses the true value."""

_FOLDS = 5
"""The number of folds in which the strongest attack is chosen."""

_EDGE = 1e-12
"""The tolerance within which an AUC counts as exactly 0 or 1."""

Interval = tuple[float, float]


@dataclass(frozen=True, eq=False)
class RowScores:
    """An attack's scores of rows whose membership is known; higher means more likely a member.

    Arguments:
        members: the scores of the player's training rows, `[m]`.
        others: the scores of non-members from the same distribution, `[n]`.
        groups: the group that each score stands for, `[m + n]`. It is empty if single rows were scored.
    """

    members: NDArray[np.float64]
    others: NDArray[np.float64]
    groups: Sequence[int] = field(default=(), kw_only=True)


@dataclass(frozen=True)
class Strength:
    """The performance of a membership inference attack, with 95 % confidence intervals.

    In an audit, the intervals hold for all attacks of a finding together.

    Arguments:
        members: the number of members (training rows, or their groups with `data.group`).
        others: the number of non-members.
        auc: the area under the ROC curve. Random guessing gives 0.5.
        auc_interval: the confidence interval of the AUC. It is DeLong's interval on the logit scale, widened to include
            Newcombe's interval. DeLong's interval alone would have width 0 at perfect separation.
        rates: a mapping from each false-positive rate f to the true-positive rate at f. The value is None if there are
            fewer than 1/f non-members.
        rate_intervals: exact, distribution-free intervals for `rates`. The lower end is 0 if there are fewer than 3.7/f
            non-members, since no threshold is then known to achieve the false-positive rate f.
        p: the one-sided Mann-Whitney p-value for the hypothesis that members and non-members are indistinguishable.
        visible: the smallest AUC that is detected with probability 0.8, if the attacks share a level of 5 %.
    """

    members: int
    others: int
    auc: float
    auc_interval: Interval
    rates: dict[float, float | None]
    rate_intervals: dict[float, Interval | None]
    p: float
    visible: float

    def figures(self) -> dict[str, Any]:
        """Returns the results as plain values for a JSON file."""
        return {
            "members": self.members,
            "others": self.others,
            "auc": self.auc,
            "auc_interval": list(self.auc_interval),
            "true_positives": {
                f"{rate:g}": {"rate": value, "interval": None if interval is None else list(interval)}
                for (rate, value), interval in zip(self.rates.items(), self.rate_intervals.values(), strict=True)
            },
            "p": self.p,
            "visible_auc": self.visible,
        }


class AucTest(NamedTuple):
    """The mean of the players' AUCs, its one-sided p-value, and its standard deviation under random guessing."""

    auc: float
    p: float
    null_spread: float


def pooled(groups: Sequence[RowScores], *, attacks: int = 1) -> Strength | None:
    """Returns the strength of an attack on several players, comparing each player's members with its own non-members.

    The AUC is the mean of the players' AUCs. True-positive rates use one threshold for all players.

    Arguments:
        groups: the scores of each player. Players with fewer than 2 members or 2 non-members are omitted.
        attacks: the number of attacks whose intervals must hold together (Bonferroni), so that those of the strongest
            are valid too.

    Returns:
        The strength, or None with fewer than 8 members or 8 non-members in total.

    >>> result = pooled([RowScores(np.arange(50.0) + 100, np.arange(50.0))])
    >>> result.auc, result.p < 1e-9
    (1.0, True)
    """
    if (test := auc_test(groups)) is None:
        return None
    groups = _large_enough(groups)
    overlap = _overlap(groups)
    variances = [overlap * _area(g)[1] for g in groups]
    sizes = [(len(g.members), len(g.others)) for g in groups]
    members, others = _sides(groups)
    doubt = _DOUBT / attacks
    return Strength(
        members=len(members),
        others=len(others),
        auc=test.auc,
        auc_interval=_interval(test.auc, float(np.sum(variances)) / len(groups) ** 2, sizes, overlap, doubt),
        rates={rate: share_found(groups, rate) for rate in RATES},
        rate_intervals={rate: _rate_interval(members, others, rate, doubt) for rate in RATES},
        p=test.p,
        visible=min(1.0, 0.5 + float(ndtri(1 - doubt) + ndtri(0.8)) * test.null_spread),
    )


def auc_test(groups: Sequence[RowScores]) -> AucTest | None:
    """Tests whether an attack on several players is better than chance. It is `pooled` without the intervals."""
    groups = _large_enough(groups)
    if min(sum(len(g.members) for g in groups), sum(len(g.others) for g in groups)) < FEWEST_ROWS:
        return None
    auc = float(np.mean([_area(g)[0] for g in groups]))
    sizes = [(len(g.members), len(g.others)) for g in groups]
    null = [(m + n + 1) / (12 * m * n) for m, n in sizes]  # variance of each AUC under random guessing
    null_spread = float(np.sqrt(_overlap(groups) * np.sum(null)) / len(groups))
    if len(groups) > 1:
        return AucTest(auc, float(ndtr((0.5 - auc) / null_spread)), null_spread)
    from scipy.stats import mannwhitneyu  # imported late, as it takes a second

    p = float(mannwhitneyu(groups[0].members, groups[0].others, alternative="greater").pvalue)
    return AucTest(auc, p, null_spread)


def share_found(groups: Sequence[RowScores], rate: float = RATES[0]) -> float | None:
    """Returns the true-positive rate at a false-positive rate, or None with fewer than 1/`rate` non-members.

    The threshold is the ⌊n · rate⌋-th largest score of the n non-members of all players. Its expected false-positive
    rate is just below `rate`.

    >>> share_found([RowScores(np.array([0.0, 98.5, 100.0, 101.0]), np.arange(100.0))])
    0.5
    """
    members, others = _sides(groups)
    k = int(len(others) * rate + 1e-9)
    return float(np.mean(members > np.sort(others)[-k])) if k else None


def strongest_attack(players: Sequence[Mapping[str, RowScores]]) -> tuple[float, float | None] | None:
    """Estimates the AUC and the `share_found` of the strongest attack by cross-validation.

    The largest AUC of several attacks exceeds 0.5 even without a leak, most of all with few rows. Here, the attack that
    scores a fold of the rows is chosen on the other folds, which removes that bias.

    Arguments:
        players: each player's scores of the same rows by the same attacks.

    Returns:
        The estimates, or None with too few rows for `auc_test`.
    """
    ranked = [_large_enough([_ranks(one) for one in scores.values()]) for scores in players]
    ranked = [attacks for attacks in ranked if attacks]
    if auc_test([attacks[0] for attacks in ranked]) is None:
        return None
    by_attack = list(zip(*ranked, strict=True))
    chosen = [int(np.argmax([_lead(attack, fold) for attack in by_attack])) for fold in range(_FOLDS)]
    areas, parts = [], []
    for attacks in ranked:
        folds = [_fold(attacks[number], fold) for fold, number in enumerate(chosen)]
        comparable = [one for one in folds if len(one.members) and len(one.others)]
        areas.append(np.mean([share_below(one.members, one.others).mean() for one in comparable]))
        parts += folds
    return float(np.mean(areas)), share_found(parts)


def exposure(scores: RowScores) -> float:
    """Returns the mean exposure in bits of the canaries, `scores.members`, among the decoys, `scores.others`.

    Canaries are artificial rows that were added to the training rows, and decoys are similar rows that were not added.
    The exposure of a canary is −log₂ s, where s is the share of decoys that score higher than the canary. The value for
    random guessing is subtracted, so the exposure is 0 on average if nothing leaks. The mean exposure in bits is at
    most about log₂(decoys + 1) − 1.44.

    Source: N. Carlini, C. Liu, Ú. Erlingsson, J. Kos and D. Song, The Secret Sharer, 2019.

    >>> round(exposure(RowScores(np.array([9.0]), np.arange(8.0))), 2)
    2.05
    """
    n = len(scores.others)
    above = n * (1 - share_below(scores.members, scores.others))
    guess = float(np.mean(np.log2((n + 1) / np.arange(1, n + 2))))
    return float(np.mean(np.log2((n + 1) / (1 + above)))) - guess


def _ranks(scores: RowScores) -> RowScores:
    both = np.r_[scores.members, scores.others]
    return RowScores(share_below(scores.members, both), share_below(scores.others, both))


def _lead(players: Sequence[RowScores], fold: int) -> float:
    """Returns by how much the members outrank the non-members outside a fold, summed over the players."""

    def mean_outside(ranks: Matrix) -> float:
        return float(np.delete(ranks, slice(fold, None, _FOLDS)).mean())

    return sum(mean_outside(one.members) - mean_outside(one.others) for one in players)


def _fold(scores: RowScores, fold: int) -> RowScores:
    return RowScores(scores.members[fold::_FOLDS], scores.others[fold::_FOLDS])


def _sides(groups: Sequence[RowScores]) -> tuple[Matrix, Matrix]:
    return np.concatenate([g.members for g in groups]), np.concatenate([g.others for g in groups])


def _overlap(players: Sequence[RowScores]) -> float:
    """Estimates the factor by which groups that several players hold raise the variance of a pooled AUC.

    It is a cluster-robust estimate, because equal keys need not be the same person: sites may each count from 1.
    """
    keys = [group for scores in players for group in scores.groups]
    if len(set(keys)) == len(keys):
        return 1.0
    parts = []
    for scores in (one for one in players if one.groups):
        for sign, side in ((1, scores.members), (-1, scores.others)):
            ranks = share_below(side, np.r_[scores.members, scores.others])
            parts.append(sign * (ranks - ranks.mean()) / len(side))
    influences = np.concatenate(parts)
    of_groups = np.bincount(np.unique(keys, return_inverse=True)[1], influences)
    return max(1.0, float(of_groups @ of_groups / max(float(influences @ influences), _EDGE)))


def _large_enough(groups: Sequence[RowScores]) -> list[RowScores]:
    return [g for g in groups if len(g.members) >= _FEWEST_EACH and len(g.others) >= _FEWEST_EACH]


def _area(scores: RowScores) -> tuple[float, float]:
    """Returns the AUC and DeLong's estimate of its variance."""
    m, n = len(scores.members), len(scores.others)
    above = share_below(scores.members, scores.others)
    below = 1 - share_below(scores.others, scores.members)
    return float(above.mean()), float(above.var(ddof=1) / m + below.var(ddof=1) / n)


def _interval(auc: float, variance: float, sizes: Sequence[tuple[int, int]], overlap: float, doubt: float) -> Interval:
    """Returns the confidence interval of a mean of AUCs, given DeLong's variance and the sizes of the groups.

    Source: E. DeLong, D. DeLong and D. Clarke-Pearson, Comparing the Areas under Two or More Correlated Receiver
    Operating Characteristic Curves, 1988; R. Newcombe, Confidence Intervals for an Effect Size Measure Based on the
    Mann–Whitney Statistic, Part 2, 2006 (method 5).
    """
    from scipy.optimize import brentq

    z = float(-ndtri(doubt / 2))

    def excess(x: float) -> float:
        """Returns `abs(auc - x)` minus the margin of error that would apply if x were the true AUC.

        The ends of Newcombe's confidence interval are the roots of this function.
        """
        spread = sum(
            x * (1 - x) * (1 + ((m + n) / 2 - 1) * ((1 - x) / (2 - x) + x / (1 + x))) / (m * n) for m, n in sizes
        )
        return abs(auc - x) - z * float(np.sqrt(overlap * spread)) / len(sizes)

    inside = min(max(auc, _EDGE), 1 - _EDGE)
    low = 0.0 if auc <= _EDGE else float(brentq(excess, 0.0, inside))
    high = 1.0 if auc >= 1 - _EDGE else float(brentq(excess, inside, 1.0))
    if variance == 0 or inside != auc:
        return low, high
    reach = z * np.sqrt(variance) / (auc * (1 - auc))
    return min(low, float(expit(logit(auc) - reach))), max(high, float(expit(logit(auc) + reach)))


def _rate_interval(members: Matrix, others: Matrix, rate: float, doubt: float) -> Interval | None:
    """Returns the confidence interval of `share_found`.

    Take the k-th largest of n non-member scores as a threshold. Its false-positive rate follows Beta(k, n + 1 − k).
    Each end of the interval is a Clopper-Pearson limit at its own k. With high probability, the k of the lower end
    gives a false-positive rate below `rate`, and the k of the upper end gives one above `rate`.
    """
    from scipy.stats import beta, binom  # imported late, as it takes a second

    m, n = len(members), len(others)
    if n * rate + 1e-9 < 1:
        return None
    falling, rising = np.sort(others)[::-1], np.sort(members)
    low, high = 0.0, 1.0
    strict = max(int(binom.ppf(doubt / 4, n, rate)), 1)
    left = doubt / 2 - float(binom.cdf(strict - 1, n, rate))
    hits = m - int(np.searchsorted(rising, falling[strict - 1], "right"))
    if left > 0 and hits:
        low = float(beta.ppf(left, hits, m - hits + 1))
    lax = int(binom.ppf(1 - doubt / 4, n, rate)) + 1
    if lax <= n:
        left = doubt / 2 - float(binom.sf(lax - 1, n, rate))
        hits = m - int(np.searchsorted(rising, falling[lax - 1], "left"))
        high = float(beta.isf(left, hits + 1, m - hits)) if hits < m else 1.0
    return low, high
