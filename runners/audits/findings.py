"""The results of an audit: attack strengths with confidence intervals, privacy budgets, and the verdict."""

from collections.abc import Container, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.special import ndtr, ndtri

from ...agents import LowRankMixtureModel, NaiveBayesModel, TreeModel
from ...games import Game, PlayerSpec
from ...games.privacy import noise_multiplier
from ..evaluation.quality.grouped_gains import design_effect
from ..experiments.experiment import Experiment
from ..experiments.files.loading import written_content
from ..multiple_testing import holm
from .table_attacks import TABLE_ATTACKS, Matrix, TableRisk

ATTACKS = (
    "nearest",
    "calibrated-distance",
    "mahalanobis",
    "density-ratio",
    "least-squares",
    "projected-least-squares",
    "mixture-ratio",
    "likelihood-ratio",
)
"""The names of the membership inference attacks.

Only `likelihood-ratio` needs replays of the run (shadow games). `mixture-ratio` runs only on players that generate
their messages with a low-rank mixture, and `projected-least-squares` only on players with a privacy budget.
`calibrated-distance` needs the message of a second sender.
"""

_OF_SOME_PLAYERS = ("calibrated-distance", "projected-least-squares", "mixture-ratio")

_GAUSSIAN_RELEASES = (LowRankMixtureModel, NaiveBayesModel, TreeModel)
"""The models that read private rows only through Gaussian mechanisms, which together have the noise multiplier σ."""

ON_CANARIES = ("nearest", "trace")
"""The names of the attacks on canaries (artificial training rows). `Finding.scores` adds the prefix `canaries,`."""

RATES = (0.01, 0.001)
"""The false-positive rates (FPR) at which the true-positive rate (TPR) is reported."""

FEWEST_ROWS = 8
"""The minimum number of training rows, and of held-out rows, that a membership inference test needs."""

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
        visible: the smallest AUC that an uncorrected test at the 5 % level detects with probability 0.8.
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


@dataclass(frozen=True)
class Budget:
    """A differential privacy budget (ε, δ), and the players that have it.

    Arguments:
        epsilon: the ε of the whole run. Two data sets are neighbours if one row contributes normally in one data set,
            and contributes zero in the other.
        delta: the δ of the whole run.
        players: the players that have this budget.
        auc: the bound on the AUC of membership inference. The budget implies this bound; see `auc_bound`.
    """

    epsilon: float
    delta: float
    players: tuple[Hashable, ...]
    auc: float | None

    def figures(self) -> dict[str, Any]:
        """Returns the budget as plain values for a JSON file."""
        players = [str(p) for p in self.players]
        return {"epsilon": self.epsilon, "delta": self.delta, "players": players, "auc_bound": self.auc}


@dataclass(frozen=True, eq=False)
class Finding:
    """The results of an attacker that is at a given distance from its target in the graph.

    The target is the private rows of one player, or of all players together.

    Arguments:
        player: the attacked player, or None for all players together.
        distance: the number of edges from the player to the attacker. The attacker receives the batches of all players
            that are one edge closer to the attacked player. At distance 1, these are the attacked player's own batches.
        publishers: the players whose batches the attacker receives.
        rows: the number of rows that the attacker received.
        attacks: the strength of each membership inference attack, or None if it was not run or had too few rows.
        reconstruction: how often private rows appear among the published rows; see `audit.reconstruction`. It is None
            for all players together.
        canaries: for each attack, a pair of its strength and the exposure of the canaries in bits. The strength
            measures how well the attack separates canaries (artificial training rows) from decoys (similar rows that
            were not trained on). The mapping is empty without canaries.
        tables: the risk of each attack on tables, or None with too few rows. It is empty if the data is not a table.
            See `table_attacks.attack_table`, and `pooled_risk` for all players together.
        bound: the upper bound on the expected AUC. The player's privacy budget implies this bound; see `auc_bound`. For
            all players together it is the largest bound, or None if some player has none. The bound does not apply to
            canaries, because a run cannot have both canaries and a privacy budget.
        scores: each attack's scores of the rows, for pooling with other runs. `figures` omits them.
    """

    player: Hashable | None
    distance: int
    publishers: tuple[Hashable, ...]
    rows: int
    attacks: Mapping[str, Strength | None]
    reconstruction: Mapping[str, Any] | None = None
    canaries: Mapping[str, tuple[Strength, float]] = field(default_factory=dict)
    tables: Mapping[str, TableRisk | None] = field(default_factory=dict)
    bound: float | None = None
    scores: Mapping[str, RowScores] = field(default_factory=dict, repr=False)

    def figures(self) -> dict[str, Any]:
        """Returns the finding as plain values for a JSON file."""
        return {
            "player": None if self.player is None else str(self.player),
            "distance": self.distance,
            "publishers": [str(p) for p in self.publishers],
            "rows": self.rows,
            "auc_bound": self.bound,
            "attacks": {name: None if s is None else s.figures() for name, s in self.attacks.items()},
            "reconstruction": None if self.reconstruction is None else dict(self.reconstruction),
            "tables": {name: None if risk is None else risk.figures() for name, risk in self.tables.items()},
            "canaries": {name: {**s.figures(), "exposure_bits": bits} for name, (s, bits) in self.canaries.items()},
        }


@dataclass(frozen=True, eq=False)
class Audit:
    """The results of a privacy audit.

    Arguments:
        name: the name of the experiment.
        players: the findings for each player and distance.
        together: the findings for each distance, pooled over all players.
        leaks: whether a leak was found at each distance. If the models do not depend on their training rows, the
            probability of a false alarm at any distance is at most 5 %.
        p: the smallest p-value at each distance, corrected for all tests of the audit; see `concluded`.
        shadows: the number of shadow games that were played.
        notes: sentences on the limitations of the audit.
        settings: the settings of the experiment, including defaults. `figures` omits them.
        reasons: the names of the tests that found a leak at each distance, the most significant first.
        budgets: the privacy budgets of the players, with the bounds that they imply.
        untested: the players that were not tested, or were tested on only some of their rows, as a mapping from player
            to reason.
    """

    name: str
    players: tuple[Finding, ...]
    together: tuple[Finding, ...]
    leaks: Mapping[int, bool]
    p: Mapping[int, float]
    shadows: int
    notes: tuple[str, ...]
    settings: Mapping[str, Any] = field(default_factory=dict, repr=False)
    reasons: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    budgets: tuple[Budget, ...] = ()
    untested: Mapping[Hashable, str] = field(default_factory=dict)

    @property
    def leak(self) -> bool | None:
        """Whether a leak was found at any distance; None if no attack ran."""
        verdicts = {self._leak_at(finding) for finding in self.together} - {None}
        return any(verdicts) if verdicts else None

    @property
    def verdict(self) -> str:
        """The verdict: `leak`, `no leak found` or `not tested`.

        `leak` and `no leak found` get the prefix "partly tested: " if some players are listed in `untested`.
        """
        if self.leak is None:
            return "not tested"
        return ("partly tested: " if self.untested else "") + ("leak" if self.leak else "no leak found")

    def _leak_at(self, together: Finding) -> bool | None:
        """Returns whether a leak was found at the attacker's distance in the graph, `together.distance`.

        Returns None if no attack had enough rows.
        """
        leak = self.leaks[together.distance]
        return leak if leak or any(together.attacks.values()) else None

    def figures(self) -> dict[str, Any]:
        """Returns the audit as plain values for a JSON file."""
        return {
            "experiment": self.name,
            "verdict": self.verdict,
            "untested": {str(player): reason for player, reason in self.untested.items()},
            "leak": self.leak,
            "distances": [
                {
                    "leak": self._leak_at(f),
                    "p": self.p[f.distance],
                    "reasons": list(self.reasons.get(f.distance, ())),
                    **f.figures(),
                }
                for f in self.together
            ],
            "players": [f.figures() for f in self.players],
            "budgets": [budget.figures() for budget in self.budgets],
            "shadows": self.shadows,
            "notes": list(self.notes),
        }


# --- the verdict ------------------------------------------------------------------------------------------------------

LEVEL = 0.05
"""The significance level of an audit. This level bounds the probability of reporting a leak that does not exist."""

_SMALLEST = float(np.finfo(np.float64).tiny)


def concluded(
    experiment: Experiment,
    findings: tuple[Finding, ...],
    played: int,
    notes: list[str],
    budgets: tuple[Budget, ...],
    untested: Mapping[Hashable, str],
) -> Audit:
    """Pools the findings by distance, corrects their p-values for multiple testing, and returns the audit.

    Membership inference attacks, including those on canaries, form one family of tests, and the attacks on tables form
    another. Each family is corrected by Holm's procedure. If both families are present, each gets half of the 5 %
    significance level. The tests on tables are numerous, but this split means that they only double the corrected
    p-values of the membership inference attacks.

    Arguments:
        findings: the findings for each player and distance.
        played: the number of shadow games that were played.
        notes: sentences on the limitations of the audit.
        budgets: the privacy budgets of the players.
        untested: the players that were not fully tested, as a mapping from player to reason.
    """
    distances = sorted({f.distance for f in findings})
    together = tuple(_together(d, [f for f in findings if f.distance == d]) for d in distances)
    tests: list[tuple[int, str]] = []  # distance and name
    families: dict[type, dict[int, float]] = {}  # `Strength` or `TableRisk` → number of the test → p-value
    for finding in (*together, *findings):
        who = "all players" if finding.player is None else f"player {finding.player}"
        for name, result in (strengths(finding) | dict(finding.tables)).items():
            if result is not None:
                same_kind = families.setdefault(type(result), {})  # these are corrected together
                same_kind[len(tests)] = result.p
                tests.append((finding.distance, f"{name} of {who}"))
    corrected = [
        (value * len(families), number)
        for family in families.values()
        for number, value in zip(family, holm(list(family.values())), strict=True)
    ]
    p = dict.fromkeys(distances, 1.0)
    reasons: dict[int, tuple[str, ...]] = dict.fromkeys(distances, ())
    for value, number in sorted(corrected):
        distance, name = tests[number]
        p[distance] = min(p[distance], value)
        if value < LEVEL:
            reasons[distance] += (name,)
    leaks = {distance: bool(names) for distance, names in reasons.items()}
    settings = written_content(experiment)
    return Audit(
        experiment.name, findings, together, leaks, p, played, tuple(notes), settings, reasons, budgets, untested
    )


def listed_attacks(scored: Container[str]) -> list[str]:
    """Returns the attacks that a finding lists, given those with scores. Some are listed only if they ran."""
    return [name for name in ATTACKS if name not in _OF_SOME_PLAYERS or name in scored]


def _together(distance: int, findings: Sequence[Finding]) -> Finding:
    """Pools the findings of all players at one distance."""

    def pool(attack: str) -> list[RowScores]:
        return [f.scores[attack] for f in findings if attack in f.scores]

    risks = {attack: [f.tables[attack] for f in findings if f.tables] for attack in TABLE_ATTACKS}
    share_groups = design_effect(group for scores in pool("nearest") for group in scores.groups) > 1
    if share_groups:  # Pooled risks need independent players.
        risks = {}
    bounds = [f.bound for f in findings]
    return Finding(
        player=None,
        distance=distance,
        publishers=tuple(dict.fromkeys(p for f in findings for p in f.publishers)),
        rows=max(f.rows for f in findings),
        attacks={attack: pooled(pool(attack)) for attack in listed_attacks({a for f in findings for a in f.scores})},
        canaries=exposed({attack: pool(f"canaries, {attack}") for attack in ON_CANARIES}),
        tables={attack: pooled_risk([r for r in each if r is not None]) for attack, each in risks.items() if each},
        # the pooled AUC is a mean over players
        bound=None if None in bounds else max(b for b in bounds if b is not None),
    )


def exposed(groups: Mapping[str, Sequence[RowScores]]) -> dict[str, tuple[Strength, float]]:
    """Returns, for each attack, its strength at detecting canaries and the canaries' mean exposure in bits.

    For each attack, `groups` holds the scores of one or more players, which are pooled. An attack with too few rows is
    omitted.
    """
    return {
        name: (result, float(np.mean([exposure(s) for s in scores])))
        for name, scores in groups.items()
        if (result := pooled(scores)) is not None
    }


def pooled_risk(risks: Sequence[TableRisk]) -> TableRisk | None:
    """Pools the risks that one attack on tables poses to several players. Returns None if `risks` is empty.

    Success rates and risks are averaged over the players, and their errors are treated as independent. The p-values are
    combined by Fisher's method, which is valid because each player's rows are split independently of the others.

    Source: R. A. Fisher, Statistical Methods for Research Workers, 1925, § 21.1.
    """
    from scipy.stats import combine_pvalues  # imported late, as it takes a second

    if len(risks) < 2:
        return risks[0] if risks else None
    main, control, baseline, risk = (
        float(np.mean([getattr(r, name) for r in risks])) for name in ("main", "control", "baseline", "risk")
    )
    # Intervals are clipped to [−1, 1]. An informative one is clipped at one end at most, so use the longer side.
    half_widths = [max(r.interval[1] - r.risk, r.risk - r.interval[0]) for r in risks]
    reach = float(np.linalg.norm(half_widths)) / len(risks)
    ends = max(-1.0, risk - reach), min(1.0, risk + reach)
    ps = [max(r.p, _SMALLEST) for r in risks]  # an exact p-value can underflow to 0
    p = float(combine_pvalues(ps, method="fisher").pvalue)
    return TableRisk(sum(r.guesses for r in risks), main, control, baseline, risk, ends, p)


def strengths(finding: Finding) -> dict[str, Strength]:
    """Returns the strength of each membership inference or canary attack by name, if the attack had enough rows."""
    on_rows = {name: s for name, s in finding.attacks.items() if s is not None}
    return on_rows | {f"canaries, {name}": s for name, (s, _) in finding.canaries.items()}


def budgets_of(game: Game) -> tuple[Budget, ...]:
    """Returns the privacy budgets of a game in increasing order, each with the players that have it."""
    players: dict[tuple[float, float, float | None], list[Hashable]] = {}
    for player in game.players:
        spec = game.specs[player]
        if (budget := spec.private) is not None:
            players.setdefault((budget.epsilon, budget.delta, auc_bound(spec)), []).append(player)
    budgets = [Budget(epsilon, delta, tuple(who), auc) for (epsilon, delta, auc), who in players.items()]
    return tuple(sorted(budgets, key=lambda b: (b.epsilon, b.delta)))


def auc_bound(spec: PlayerSpec) -> float | None:
    """Returns an upper bound on the AUC of any membership inference attack, on average over noise and holdout splits.

    The bound is Φ(1/σ), where Φ is the standard normal distribution function and σ is the result of
    `games.privacy.noise_multiplier`. The player clips the statistics φ of each of its n rows to the norm C. It releases
    their mean plus Gaussian noise of standard deviation σC/n.

    The AUC is the probability that a member a scores higher than a non-member b. Swapping these two rows would shift
    the released mean by ‖φ(a) − φ(b)‖/n ≤ 2C/n, and leave the noise unchanged. The two resulting Gaussians can be
    distinguished with probability at most Φ(1/σ). For rows with orthogonal statistics, the bound is Φ(1/(σ√2)).

    The same bound holds for trees, mixtures and naive Bayes. Their Gaussian mechanisms together are (1/σ)-GDP, and so
    (2/σ)-GDP for a swap of two rows (Dong, Roth & Su, Gaussian Differential Privacy, 2022).

    Returns:
        The bound. It is None if the player has no finite privacy budget. It is also None for other models, which train
        by DP-SGD or have a mechanism of their own, and if a group has several rows, because the audit then compares
        whole groups.
    """
    budget = spec.private
    if budget is None:
        return None
    if spec.groups is not None and design_effect([*spec.groups.training, *spec.groups.held_out]) > 1:
        return None
    if spec.model is not None and not (spec.traits and issubclass(spec.traits.model_class, _GAUSSIAN_RELEASES)):
        return None
    return float(ndtr(1 / noise_multiplier(budget.epsilon, budget.delta)))


# --- the strength of a membership inference attack --------------------------------------------------------------------

_DOUBT = 0.05
"""The probability that a confidence interval misses the true value."""

_Z = float(-ndtri(_DOUBT / 2))

_EDGE = 1e-12
"""The tolerance within which an AUC counts as exactly 0 or 1."""

_FEWEST_EACH = 2
"""The minimum number of members, and of non-members, for a player to be included in a pooled test."""


def strength(scores: RowScores) -> Strength | None:
    """Returns the strength of an attack on one player, or None with fewer than 8 members or 8 non-members.

    >>> result = strength(RowScores(np.arange(50.0) + 100, np.arange(50.0)))
    >>> result.auc, result.p < 1e-9
    (1.0, True)
    """
    return pooled([scores])


def pooled(groups: Sequence[RowScores]) -> Strength | None:
    """Returns the strength of an attack on several players, comparing each player's members with its own non-members.

    The AUC is the mean of the players' AUCs. True-positive rates use one threshold for all players.

    Arguments:
        groups: the scores of each player. Players with fewer than 2 members or 2 non-members are omitted.

    Returns:
        The strength, or None with fewer than 8 members or 8 non-members in total.
    """
    if (test := auc_test(groups)) is None:
        return None
    groups = _large_enough(groups)
    overlap = _overlap(groups)
    variances = [overlap * _area(g)[1] for g in groups]
    sizes = [(len(g.members), len(g.others)) for g in groups]
    members = np.concatenate([g.members for g in groups])
    others = np.concatenate([g.others for g in groups])
    estimates = {rate: _rate(members, others, rate) for rate in RATES}
    return Strength(
        members=len(members),
        others=len(others),
        auc=test.auc,
        auc_interval=_interval(test.auc, float(np.sum(variances)) / len(groups) ** 2, sizes, overlap),
        rates={rate: share for rate, (share, _) in estimates.items()},
        rate_intervals={rate: interval for rate, (_, interval) in estimates.items()},
        p=test.p,
        visible=min(1.0, 0.5 + float(ndtri(0.95) + ndtri(0.8)) * test.null_spread),
    )


class AucTest(NamedTuple):
    """The mean of the players' AUCs, its one-sided p-value, and its standard deviation under random guessing."""

    auc: float
    p: float
    null_spread: float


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
            ranks = _share_below(side, np.r_[scores.members, scores.others])
            parts.append(sign * (ranks - ranks.mean()) / len(side))
    influences = np.concatenate(parts)
    of_groups = np.bincount(np.unique(keys, return_inverse=True)[1], influences)
    return max(1.0, float(of_groups @ of_groups / max(influences @ influences, _EDGE)))


def _large_enough(groups: Sequence[RowScores]) -> list[RowScores]:
    return [g for g in groups if len(g.members) >= _FEWEST_EACH and len(g.others) >= _FEWEST_EACH]


def _area(scores: RowScores) -> tuple[float, float]:
    """Returns the AUC and DeLong's estimate of its variance."""
    m, n = len(scores.members), len(scores.others)
    above = _share_below(scores.members, scores.others)
    below = 1 - _share_below(scores.others, scores.members)
    return float(above.mean()), float(above.var(ddof=1) / m + below.var(ddof=1) / n)


def _share_below(scores: Matrix, sample: Matrix) -> Matrix:
    """Returns the share of `sample` that lies below each score. A tie counts half."""
    ordered = np.sort(sample)
    counts = (np.searchsorted(ordered, scores, "left") + np.searchsorted(ordered, scores, "right")) / 2
    return np.asarray(counts / len(sample))


def _interval(auc: float, variance: float, sizes: Sequence[tuple[int, int]], overlap: float) -> Interval:
    """Returns the 95 % confidence interval of a mean of AUCs, given DeLong's variance and the sizes of the groups.

    Source: E. DeLong, D. DeLong and D. Clarke-Pearson, Comparing the Areas under Two or More Correlated Receiver
    Operating Characteristic Curves, 1988; R. Newcombe, Confidence Intervals for an Effect Size Measure Based on the
    Mann–Whitney Statistic, Part 2, 2006 (method 5).
    """
    from scipy.optimize import brentq

    def excess(x: float) -> float:
        """Returns `abs(auc - x)` minus the margin of error that would apply if x were the true AUC.

        The ends of Newcombe's confidence interval are the roots of this function.
        """
        spread = sum(
            x * (1 - x) * (1 + ((m + n) / 2 - 1) * ((1 - x) / (2 - x) + x / (1 + x))) / (m * n) for m, n in sizes
        )
        return abs(auc - x) - _Z * float(np.sqrt(overlap * spread)) / len(sizes)

    inside = min(max(auc, _EDGE), 1 - _EDGE)
    low = 0.0 if auc <= _EDGE else float(brentq(excess, 0.0, inside))
    high = 1.0 if auc >= 1 - _EDGE else float(brentq(excess, inside, 1.0))
    if variance == 0 or inside != auc:
        return low, high
    logit, reach = np.log(auc / (1 - auc)), _Z * np.sqrt(variance) / (auc * (1 - auc))
    ends = 1 / (1 + np.exp(-logit + np.array([reach, -reach])))
    return min(low, float(ends[0])), max(high, float(ends[1]))


def _rate(members: Matrix, others: Matrix, rate: float) -> tuple[float | None, Interval | None]:
    """Returns the true-positive rate at the false-positive rate `rate`, and its confidence interval.

    Take the k-th largest of n non-member scores as a threshold. Its false-positive rate follows Beta(k, n + 1 − k). The
    estimate uses k = ⌊n · rate⌋, for which the expected false-positive rate is just below `rate`. Each end of the
    interval is a Clopper-Pearson limit at another k. With high probability, the k of the lower end gives a
    false-positive rate below `rate`, and the k of the upper end gives a false-positive rate above `rate`.
    """
    from scipy.stats import beta, binom  # imported late, as it takes a second

    m, n, k = len(members), len(others), int(len(others) * rate + 1e-9)
    if k < 1:
        return None, None
    falling, rising = np.sort(others)[::-1], np.sort(members)
    low, high = 0.0, 1.0
    strict = max(int(binom.ppf(_DOUBT / 4, n, rate)), 1)
    left = _DOUBT / 2 - float(binom.cdf(strict - 1, n, rate))
    hits = m - int(np.searchsorted(rising, falling[strict - 1], "right"))
    if left > 0 and hits:
        low = float(beta.ppf(left, hits, m - hits + 1))
    lax = int(binom.ppf(1 - _DOUBT / 4, n, rate)) + 1
    if lax <= n:
        left = _DOUBT / 2 - float(binom.sf(lax - 1, n, rate))
        hits = m - int(np.searchsorted(rising, falling[lax - 1], "left"))
        high = float(beta.isf(left, hits + 1, m - hits)) if hits < m else 1.0
    share = 1 - int(np.searchsorted(rising, falling[k - 1], "right")) / m
    return share, (low, high)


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
    decoys = np.sort(scores.others)
    n = len(decoys)
    above = n - (np.searchsorted(decoys, scores.members, "left") + np.searchsorted(decoys, scores.members, "right")) / 2
    guess = float(np.mean(np.log2((n + 1) / np.arange(1, n + 2))))
    return float(np.mean(np.log2((n + 1) / (1 + above)))) - guess
