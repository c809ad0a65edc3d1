"""The results of an audit: the findings for each player and distance, the privacy budgets, and the verdict."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from scipy.special import ndtr

from ...games import Game, PlayerSpec
from ...games.game import site_of
from ...games.privacy import noise_multiplier
from ...topology._support.notes import Note
from ...topology._support.reprs import short_repr
from ...topology._support.values.mappings import by_key
from ..experiments.experiment import Experiment
from ..experiments.files.loading import written_content
from ..multiple_testing import holm
from ..scoring.grouped_gains import design_effect
from .auc import (
    RowScores,
    Strength,
    exposure,
    pooled,
)
from .table_attacks import TABLE_ATTACKS, TableRisk

LIKELIHOOD_RATIO = "likelihood-ratio"
"""The name of the attack that needs shadow games. A finding lists it even if it was not run."""

ON_CANARIES = ("nearest", "least-squares")
"""The names of the attacks on canaries (artificial training rows). `Finding.scores` adds the prefix `canaries,`."""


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
        player: the attacked player's site, or else its node. It is None for all players together.
        distance: the number of edges from the player to the attacker. The attacker receives the batches of all players
            that are one edge closer to the attacked player. At distance 1, these are the attacked player's own batches.
        publishers: the players whose batches the attacker receives.
        rows: the number of rows that the attacker received.
        attacks: the strength of each membership inference attack, or None if it was not run or had too few rows.
        reconstruction: how often private rows appear among the published rows; see `reconstruction`. It is None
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

    __repr__ = short_repr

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
                test = Note(f"{name} of {who}", kind="membership inference" if name in finding.attacks else None)
                tests.append((finding.distance, test))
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


def pooled_attacks(players: Sequence[Mapping[str, RowScores]]) -> dict[str, Strength | None]:
    """Returns the strength of each membership inference attack on the players that have its scores."""
    scores = by_key(item for player in players for item in player.items() if not item[0].startswith("canaries, "))
    scores.setdefault(LIKELIHOOD_RATIO, [])
    return {name: pooled(one, attacks=len(scores)) for name, one in scores.items()}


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
        attacks=pooled_attacks([f.scores for f in findings]),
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
    players = []
    for player in game.players:
        spec = game.specs[player]
        if (budget := spec.private) is not None:
            budget = budget.whole or budget
            players.append(((budget.epsilon, budget.delta, auc_bound(spec)), site_of(game.graph, player)))
    budgets = [Budget(epsilon, delta, tuple(who), auc) for (epsilon, delta, auc), who in by_key(players).items()]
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
    if spec.model is not None and not spec.is_measured:
        return None
    budget = budget.whole or budget
    return float(ndtr(1 / noise_multiplier(budget.epsilon, budget.delta)))
