"""The diagnosis of a trace that a user supplies."""

from collections.abc import Sequence

from ...games import FleetGame, Game, Prediction
from ..convergence.diagnosis.comparison import SenderScores
from ..convergence.diagnosis.outcomes import SIGNIFICANCE, diagnose_trace
from ..convergence.trace import Record
from .parts import worded
from .worded_diagnosis import Diagnosis


def diagnose(
    game: Game | FleetGame,
    trace: Sequence[Record],
    prediction: Prediction,
    *,
    significance: float = SIGNIFICANCE,
    tolerance: float = 0.2,
    before: float = 0.0,
    senders: SenderScores | None = None,
    measured: bool = False,
) -> Diagnosis:
    """Classifies how a run ended from its trace. For a `FleetGame` it uses the joint error of all players.

    Arguments:
        trace: the evenly spaced records of the run, at least one.
        significance: the false-alarm probability of each test.
        tolerance: the fraction by which the root mean square error may exceed the predicted noise floor, in addition to
            the margin for its standard error. A tolerance is needed because the floor is an approximation, from an
            expansion in 1/n around the equilibrium.
        before: how long the players had played when the trace began, if it does not cover the whole run.
        senders: the bias score of each sender's messages, or None if the scores are unknown.
        measured: whether the trace has only one record per measurement. Even a long run may then have few records.

    Raises:
        ValueError: there are no records, or `significance` or `tolerance` is outside (0, 1).
    """
    if not trace:
        raise ValueError("the trace has no records, expected at least one")
    for name, value in (("significance", significance), ("tolerance", tolerance)):
        if not 0 < value < 1:
            raise ValueError(f"{name} is {value}, expected above 0 and below 1")
    data = diagnose_trace(
        game,
        trace,
        prediction,
        significance=significance,
        tolerance=tolerance,
        before=before,
        senders=senders,
        measured=measured,
    )
    return worded(data)
