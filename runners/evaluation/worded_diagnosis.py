"""The diagnosis of a run as users see it, with sentences in place of findings."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Literal

from ...topology._support.reprs import short_repr
from ..convergence.diagnosis.comparison import SenderScores


@dataclass(frozen=True)
class Signature:
    """A failure mode that was detected in a run.

    Arguments:
        name: one of `SIGNATURES`.
        sentence: a description of the evidence, with numbers.
        remedy: advice on how to fix the problem.
        players: the affected players; empty if all are affected.
    """

    name: str
    sentence: str
    remedy: str
    players: tuple[Hashable, ...] = ()


@dataclass(frozen=True)
class Comparison:
    """A measured metric of a run, compared with its prediction.

    Arguments:
        figure: the metric, either `rate` (the convergence rate) or `floor` (the noise floor).
        verdict: `agrees`, `disagrees` or `not compared`. The values disagree if their difference exceeds both the noise
            and 5 % of the prediction. They are not compared if no standard error is known for a single run.
        predicted: the predicted value.
        measured: the measured value.
        error: the standard error of `measured`, including that of a sampled prediction, or None if it is unknown.
        sentence: a description of the comparison, with the numbers.
    """

    figure: Literal["rate", "floor"]
    verdict: Literal["agrees", "disagrees", "not compared"]
    predicted: float
    measured: float
    error: float | None
    sentence: str


@dataclass(frozen=True)
class Diagnosis:
    """The outcome of a run, with the reasons for it.

    Arguments:
        outcome: one of `OUTCOMES`.
        reasons: sentences that state what was tested, with the numbers. The first one decided the outcome.
        signatures: the failure modes that were detected.
        comparisons: the convergence rate and the noise floor, compared with their predictions. Their sentences also
            appear in `reasons`.
        senders: how well each player's messages fit what its model should generate, or None if that is unknown.
        stationary: whether the players had stopped changing, at the equilibrium or elsewhere.
        objections: sentences that give evidence against convergence, other than a trend in the error. They also appear
            in `reasons`.
        by_class_shares: whether only the class shares of generated rows were tested.
        changing_weights: whether the aggregation weights changed during play, so that the run was not compared with an
            equilibrium.
        final_weights: whether the aggregation weights were learned, and the run was compared with the equilibrium of
            the final weights.
        by_quality: whether the players followed a baseline, so that convergence was not tested.
        tested: whether convergence was tested. If not, `budget reached` does not mean that the players had not settled.
        nash_checks: what the players' checks of the Nash condition add to the first reason, and whether only a sample
            was checked. It also appears in `reasons`. If failed checks alone prevent convergence, they are among the
            `objections` instead.
    """

    outcome: str
    reasons: tuple[str, ...] = ()
    signatures: tuple[Signature, ...] = ()
    comparisons: tuple[Comparison, ...] = ()
    senders: SenderScores | None = None
    stationary: bool = False
    objections: tuple[str, ...] = ()
    by_class_shares: bool = False
    changing_weights: bool = False
    final_weights: bool = False
    by_quality: bool = False
    tested: bool = True
    nash_checks: str | None = None

    __repr__ = short_repr
