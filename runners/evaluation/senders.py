"""Finds senders whose messages are not rows of their models, by the errors of their listeners."""

from dataclasses import dataclass
from typing import final

import numpy as np

from ...games.theory.equilibrium import ClosedForm
from ...games.theory.replay import Replay, independent_statistics
from .comparison import Array

FALSE_ALARMS = 0.01
"""Probability with which any sender is accused in a run of honest players."""

_MOST_PLAYERS = 120
"""Players up to whose number the histories of a replay tell their covariance."""

_EXACT = 1e9
"""Histories that stand for infinitely many."""

_SINGULAR = 1e-9
"""Share of the largest variance below which it is rounding: players who hear the same have the same noise."""

_AS_LIKELY = 2 * float(np.log(100.0))
"""Difference in χ² up to which one sender is not a hundred times as likely as another."""

_REST = 0.2
"""Share of the clearest score below which another one may be a rest of it: H is that of a long run."""


@final
class RunningMean:
    """The mean of mean parameters over the late records of a run whose end is not known.

    Sums begin anew at records 0, 1, 3, 7, …; the last but one covers between half and three quarters of the run.
    """

    def __init__(self) -> None:
        self._records = 0
        self._sums: list[tuple[int, float, Array | None]] = []

    def add(self, time: float, means: Array | None) -> None:
        """Adds a record of a time, `[N, d]`; None where it is not known."""
        if self._records & (self._records + 1) == 0:  # one below a power of two
            self._sums = [*self._sums[-1:], (self._records, time, None if means is None else np.zeros_like(means))]
        self._records += 1
        self._sums = [
            (first, since, None if total is None or means is None else total + means)
            for first, since, total in self._sums
        ]

    @property
    def since(self) -> float:
        """Time of the first record that counts."""
        return self._sums[0][1] if self._sums else 0.0

    @property
    def mean(self) -> Array | None:
        """The mean since then, `[N, d]`; None where a record is not known."""
        if not self._sums:
            return None
        first, _, total = self._sums[0]
        return None if total is None else total / (self._records - first)


@dataclass(frozen=True, eq=False)
class SenderScores:
    """How far the players are from where honest messages would have taken them, attributed to each sender.

    Arguments:
        scores: of each player, `[N]`: the mean square of what its messages seem to be off by, over that which chance
            makes; 1 on average if all players are honest.
        accused: whose scores chance makes in less than 1 of 100 honest runs, the clearest first. Where several players
            explain what is seen about as well, they stand together: it is one of them.
    """

    scores: Array
    accused: tuple[tuple[int, ...], ...]


def score_senders(replay: Replay, mean: Array, closed_form: ClosedForm) -> SenderScores | None:
    """Looks for players whose messages are not rows of their models.

    If the messages of player j are off by b_j, the mean parameters of all are off by H_·j b_j in the long run, with
    H = (I − W)⁻¹ W. With ē the measured mean minus the one expected of the moves, and Σ the covariance of its noise
    over players, both from a replay, b_j is estimated by generalised least squares, and its square, over that of its
    noise, has about the F distribution, with as many degrees as there are independent statistics, and as histories were
    drawn for Σ. The clearest sender is taken out, and the rest is looked at again. Statistics count
    in units of their noise.

    Arguments:
        replay: of the run, with `level` and `covariance`.
        mean: measured mean parameters over the same records, `[N, d]`.
        closed_form: of the game.

    Returns:
        None for more than 120 players, or where nothing is left to chance, or private rows vanish among all others.

    Source: Aitken, *On least squares and linear combination of observations*, 1936.
    """
    from scipy.special import fdtrc

    n = len(mean)
    if closed_form.limit is not None or n > _MOST_PLAYERS:
        return None
    if replay.level is None or replay.covariance is None or not replay.covariance.any():
        return None
    drawn = min(replay.drawn, _EXACT) - n
    # The inverse of a sample covariance is too large on average; the factor takes that bias out.
    precision = np.linalg.pinv(replay.covariance, rcond=_SINGULAR, hermitian=True) * (drawn - 2) / (drawn + n)
    w = closed_form.listening
    listening = w if isinstance(w, np.ndarray) else w.toarray()
    pushed = np.linalg.solve(np.eye(n) - listening, listening)  # H
    clear = np.einsum("ij,ik,kj->j", pushed, precision, pushed)  # 1 / variance of each estimate of b_j
    heard = np.flatnonzero(clear > 0)
    pushed, weights, clear = pushed[:, heard], clear[heard], clear[heard].copy()
    variance = closed_form.family.variance(closed_form.equilibrium)
    unit = np.sqrt(np.maximum(variance.mean(axis=0), _SINGULAR * variance.max()) / variance.mean())
    clear *= variance[heard].mean(axis=1) / (variance[heard] / unit**2).mean(axis=1)
    residual, scores, accused = (mean - replay.level) / unit, np.ones(n), list[tuple[int, ...]]()
    while len(heard) and len(accused) < n // 2:
        bias = (pushed.T @ precision @ residual) / weights[:, None]
        ratios = (bias**2).mean(axis=1) * clear
        if not accused:
            scores[heard] = ratios
        best = int(np.argmax(ratios))
        degrees, skewed = independent_statistics(closed_form.family, closed_form.equilibrium[heard[best]], unit)
        scaled = 1 + (ratios[best] - 1) * np.sqrt(degrees / skewed)  # of a mean square that is as skewed
        if n * fdtrc(skewed, drawn, scaled) > FALSE_ALARMS or ratios[best] < _REST * scores.max() * bool(accused):
            break
        accused.append(tuple(heard[degrees * (ratios[best] - ratios) < _AS_LIKELY].tolist()))
        residual = residual - pushed[:, best, None] * bias[best]
    return SenderScores(scores, tuple(accused))
