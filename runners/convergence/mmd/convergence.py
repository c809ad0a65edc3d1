"""Decides from a `DistanceCurve` whether the players approach the equilibrium, have reached it, or stay away from it.

The replay predicts when fully expressive models would converge. The measured distance is compared with the noise
floor only from then on, so that the verdict depends little on chance.
"""

import math
from dataclasses import dataclass, replace
from functools import cached_property
from typing import cast

import numpy as np
from numpy.typing import NDArray

from ....games import Game, predict
from ....games.families.base import Array
from ....games.theory.equilibrium import ClosedForm
from ..diagnosis.comparison import judged
from ..diagnosis.evidence import player_titles
from ..diagnosis.findings import ComparisonData, Finding
from ..diagnosis.settling import Settling, exchanges_once
from .curve import DistanceCurve
from .source_shares import SourceShares

_AT_FLOOR = 1.5
"""The factor by which the distance of a converged run may exceed its noise floor."""

_ONE_AT_FLOOR = 3.0
"""The same factor for a single player. It applies to the floor and the noise of the measurement together."""

_CLOSE = 0.15
"""The relative difference up to which two distances, or two rates, count as equal."""

_LIMIT = 3.0
"""The number of standard errors by which they may differ besides."""

_FITTED = 0.25
"""The rate is measured until the distance has fallen to this fraction of its first value."""

_FEWEST = 3
"""The fewest records that can show that a distance has stopped changing."""

_STANDS_OUT = 2.5
"""A verdict names a player whose squared distance exceeds this multiple of the mean."""

_PACE = 0.3
"""A distance still falls if its late speed is at least this fraction of its mean speed."""

_EXPLAINED = 0.25
"""A cause matters if it accounts for this share of the squared distance, which is half of the distance."""

_MOSTLY_CLOSED = 0.75
"""Players that settle before they have closed this share of their distance get a warning about their models."""

_MOST_ROUNDS = 2000
"""The longest time for which the further moves are estimated."""


@dataclass(frozen=True, eq=False)
class Approach:
    """The approach to the last equilibrium of a run.

    Arguments:
        sources: whose data the players generate, or why that is not known.
        keeps_learning: whether a model is a network that keeps its weights between moves. No run shows that such a
            model has stopped improving, because it may learn some of its parameters arbitrarily slowly.
    """

    curve: DistanceCurve
    sources: SourceShares | Finding
    keeps_learning: bool = False

    @property
    def closed_share(self) -> float:
        """The share of the first distance that is gone in the final records. It is negative if the distance grew."""
        return 1 - _root(self._final_square) / self._first if self._first else 0.0

    @cached_property
    def verdict(self) -> Settling:
        """How far the players have come, and if the distance stays large, what limits it."""
        verdict = self._by_distance()
        if verdict.converged or not verdict.tested or verdict.reason.kind == "started too close":
            return verdict
        level = self._final_square
        is_alike = isinstance(self.sources, Finding) and self.sources.kind == "sources alike"
        mixing = self._mixing()
        is_falling = verdict.reason.values.get("trend") == "falling"
        if is_alike and level < 4 * self._first_expected and not self.curve.disturbed:
            reason = Finding("nothing to mix", progress=self._progress(level))
        elif self._is_limited_by_models(level):
            reason = Finding(
                "limited by models",
                mixing=mixing,
                first=self._first,
                distance=_root(level),
                falling=Finding("still falling") if is_falling else None,
                error=self.curve.first_error,
            )
        elif self.curve.steered:
            reason = Finding("aims elsewhere", progress=self._progress(level), more=self._still_falls())
        elif mixing.kind == "sources mixed" and not (verdict.stationary or is_falling or self.keeps_learning):
            reason = Finding("mixing fails", progress=self._progress(level), mixing=mixing)
        else:
            return verdict
        return replace(verdict, reason=reason, moves_needed=None)

    def _by_distance(self) -> Settling:
        curve = self.curve
        if exchanges_once(self._game):
            return Settling(Finding("one exchange"), tested=False)
        late = self._arrived & (curve.times >= self._midway)
        if not late.any():
            return self._under_way()
        last = late & curve.is_final
        level = float(curve.squares[last].mean())
        expected = float(self._expected[last].mean())
        noise = float(curve.deviation(expected)[last].mean() / np.sqrt(last.sum()))
        # Protected rows have their own equilibrium, as a release has. A large shift must not count as convergence.
        shift = min(curve.protection[1], (1 - _MOSTLY_CLOSED) ** 2 / _AT_FLOOR**2 * self._first_expected)
        allowed = _AT_FLOOR**2 * (expected + shift) + 2 * noise + curve.uncertainty / 2
        if level <= allowed and not self._far_players(expected + shift).any():
            excess = _root(level - expected) if level > _AT_FLOOR**2 * expected else 0.0
            if self._first_expected < 4 * allowed:  # A model that ignores its messages would pass too.
                return Settling(Finding("started too close"), stationary=True, model_error=excess)
            reason = Finding("converged up to noise", goal=self._goal)
            if shift and excess:
                reason = Finding("converged up to protection", goal=self._goal)
            return Settling(reason, converged=True, stationary=True, model_error=excess)
        if late.sum() < _FEWEST:
            return self._too_short(level, missing=_FEWEST - int(late.sum()))
        if trend := self._trend(late):
            return Settling(Finding("distance still changes", progress=self._progress(level), trend=trend))
        if self.keeps_learning:
            return Settling(Finding("network may still learn", progress=self._progress(level)))
        return Settling(self._settled(level), stationary=True, model_error=_root(level - expected))

    def rates(self) -> tuple[float | None, ComparisonData | None]:
        """Returns the mean slope of the log-distance in the `_window`, and its comparison with the predicted one."""
        if self._window is None:
            return None, None
        curve = self.curve
        path = self._path
        records, change = self._window
        slope = change / (2 * change @ curve.times[records])  # The logarithm of a distance is half that of its square.
        measured = float(slope @ np.log(curve.squares[records]))
        if curve.replay is None or curve.unpredicted:
            return measured, None
        error = float((slope @ (curve.replay.histories[records] / path[records, None])).std())
        # The errors of protected rows mix like the rows themselves, so they fall to their lasting part as fast.
        at_first, lasting = curve.protection
        protected = path + lasting + (at_first - lasting) * np.minimum(path / path[0], 1)
        rate = judged("rate", float(slope @ np.log(protected[records])), measured, error, _LIMIT, close=_CLOSE)
        return measured, replace(rate, finding=Finding("predicted for expressive models", comparison=rate.finding))

    def predicted_distance(self) -> float | None:
        """Returns the predicted final distance, or None."""
        return None if self.curve.unpredicted else _root(self._expected[self.curve.is_final].mean())

    def rate_until(self) -> float | None:
        """Returns the fraction of the distance that is left at the end of the `_window`, or None without a rate."""
        if self._window is None:
            return None
        records, change = self._window
        return float(np.exp(change @ np.log(self._path[records]) / 2))

    @property
    def _path(self) -> Array:
        """The squared distances that determine the `_window`, `[T]`. They are the predicted ones if there are any."""
        return self.curve.squares if self.curve.unpredicted else self._expected

    @cached_property
    def _window(self) -> tuple[NDArray[np.intp], Array] | None:
        """The records over which the rate is measured, and the weights that give the change of a value over them.

        The window ends when the distance has fallen to the fraction `_FITTED`, nears the noise, or the run ends. Its
        end is interpolated between two records. The decay slows down, so a window of whole records would make the rate
        jump whenever a slightly slower run needs another record.
        """
        records = np.flatnonzero(self.curve.times >= self.curve.since)
        records = records[np.logical_and.accumulate(np.minimum(self.curve.squares, self._path)[records] > 0)]
        path = self._path[records]
        margins = np.log(path / np.maximum(_FITTED**2 * path[:1], _LIMIT**2 * self._resolution[records]))
        far = int(np.cumprod(margins > 0).sum())
        if len(records) < 2 or not far:
            return None
        share = 1.0 if far == len(records) else margins[far - 1] / (margins[far - 1] - margins[far])
        records = records[: far + 1]
        change = np.zeros(len(records))
        change[-2:] = 1 - share, share
        change[0] -= 1
        return records, change

    # --- the verdicts ---------------------------------------------------------------------------------------------

    def _is_limited_by_models(self, level: float) -> bool:
        """Returns whether the error of the first messages explains a squared distance, and mixing does not."""
        error = self.curve.first_error
        is_large = self.closed_share < _MOSTLY_CLOSED and level > _AT_FLOOR**2 * self._expected[-1]
        if error is None or error**2 < _EXPLAINED * level or not is_large:
            return False
        return self._unmixed < _EXPLAINED * level

    @property
    def _unmixed(self) -> float:
        """The squared distance that further mixing could remove, by the measured shares or else by the theory."""
        progress = self.sources.mixed if isinstance(self.sources, SourceShares) else None
        return float(self._bias[-1]) if progress is None else (1 - progress) ** 2 * self._first_expected

    def _still_falls(self) -> Finding | None:
        """Returns the advice to play longer if the distance has clearly fallen since the run's third quarter."""
        curve = self.curve
        before = min(int(curve.is_final.argmax()), len(curve.times) - 2)
        noise = _LIMIT * curve.deviation(curve.squares)[before]
        has_fallen = curve.squares[before] - curve.squares[-1] > max(2 * _CLOSE * curve.squares[before], noise)
        return Finding("falls further") if has_fallen else None

    def _mixing(self) -> Finding:
        """Returns a finding on how far the shares of the sources have come."""
        if isinstance(self.sources, Finding):
            is_result = self.sources.kind in ("no mixture", "sources alike")
            return self.sources if is_result else Finding("no sources", cause=self.sources)
        measured = self.sources.mixed
        if measured is None:
            return Finding("no sources", cause=Finding("one source"))
        predicted = self.sources.predicted_mixed
        has_worked = measured >= _MOSTLY_CLOSED * (predicted or _MOSTLY_CLOSED)
        return Finding(
            "gossip worked" if has_worked else "sources mixed",
            share=max(measured, 0.0),
            predicted=None if predicted is None else Finding("predicted share", share=predicted),
        )

    def _under_way(self) -> Settling:
        curve = self.curve
        measured = _root(curve.squares[-1])
        expected = _root(self._expected[-1])
        spread = 0.0 if curve.replay is None else float(curve.replay.histories[-1].std())
        needed = self._moves_needed()
        agrees = abs(measured - expected) <= _CLOSE * expected or abs(measured**2 - expected**2) <= _LIMIT * spread
        more = None if needed is None else Finding("moves needed", moves=needed)
        if agrees and not curve.unpredicted:
            reason = Finding("approaching as predicted", goal=self._goal, more=more)
        else:
            reason = Finding("under way", progress=self._progress(measured**2), expected=expected, more=more)
        return Settling(reason, moves_needed=needed)

    def _too_short(self, level: float, missing: int) -> Settling:
        needed = math.ceil(2 * missing * self._spacing)  # Half of the further records fall into the last half.
        reason = Finding("too short to settle", progress=self._progress(level), moves=needed)
        return Settling(reason, moves_needed=needed)

    def _settled(self, level: float) -> Finding:
        squares = self.curve.final.squares
        worst = int(np.nanargmax(squares))
        stands_out = squares[worst] > _STANDS_OUT * level
        farthest = Finding("farthest player", player=player_titles(self._game)[worst]) if stands_out else None
        cause = None
        if self.curve.disturbed:
            cause = Finding("disturbed")
        elif self.closed_share < _MOSTLY_CLOSED:
            cause = Finding("inexpressive model")
        return Finding(
            "settled at a distance", progress=self._progress(level, "settled"), cause=cause, farthest=farthest
        )

    def _progress(self, level: float, verb: str = "are") -> Finding:
        """Returns a finding on the share of the distance that was closed, and on the squared distance `level`."""
        if self.closed_share < _CLOSE:
            return Finding("little progress", verb=verb, distance=_root(level), goal=self._goal, first=self._first)
        return Finding(
            "progress", verb=verb, distance=_root(level), goal=self._goal, share=min(self.closed_share, 0.99)
        )

    def _far_players(self, usual: float) -> NDArray[np.bool_]:
        """Returns a mask of the players whose squared distance is far above both the `usual` one and their own."""
        curve = self.curve
        own = usual if curve.replay is None else curve.replay.squares[curve.is_final].mean(axis=0)
        noise = np.maximum(own, usual) + curve.final.variance + curve.uncertainty
        return np.asarray(curve.final.squares > _ONE_AT_FLOOR**2 * noise)

    def _trend(self, late: NDArray[np.bool_]) -> str | None:
        """Compares two halves of the `late` records, and returns `falling`, `rising`, or None if they agree."""
        curve = self.curve
        before, after = (float(half.mean()) for half in np.array_split(curve.squares[late], 2))
        level = max(before, after)
        # The noise of earlier messages adds to that of the measurement.
        error = curve.deviation(level, self._expected)[late].mean()
        if abs(after - before) > max(_CLOSE * level, _LIMIT * error):
            return "falling" if after < before else "rising"
        # A slow model changes little between the halves, but keeps much of its mean pace.
        start = curve.squares[curve.times >= curve.since][0]
        apart = np.ptp(curve.times[late]) / 2 / (curve.times[-1] - curve.since)
        keeps_pace = _root(before) - _root(after) > _PACE * apart * (_root(start) - _root(after))
        return "falling" if keeps_pace and before - after > error and start - after > _LIMIT * error else None

    def _moves_needed(self) -> int | None:
        """Follows the noise-free rounds of the game to the floor, at the pace that the run had in its last half."""
        specs = self._game.specs.values()
        if any(spec.step.horizon is not None or spec.gossip.keeps.window is None for spec in specs):
            return None  # The players keep slowing down.
        times = self.curve.times
        if self.curve.unpredicted or self.curve.disturbed or self.curve.since > times[-1] / 2:
            return None
        earlier = min(int(np.searchsorted(times, self._midway)), len(times) - 2)
        levels = np.array([self._bias[earlier], self._bias[-1], self._negligible[-1]])
        if not levels[0] > levels[1] > levels[2] > 0:
            return None
        error = self._closed_form.start - self._closed_form.equilibrium
        path = [float((error**2).mean())]
        while path[-1] > levels[2] and len(path) < _MOST_ROUNDS:
            error = self._closed_form.listening @ error
            path.append(min(path[-1], max(float((error**2).mean()), np.finfo(float).tiny)))
        then, now, end = np.interp(-np.log(levels), -np.log(path), np.arange(len(path)))
        if path[-1] > levels[2] or now <= then:
            return None
        remaining: float = (end - now) * (times[-1] - times[earlier]) / (now - then)
        return math.ceil(remaining + (_FEWEST - 1) * self._spacing) if remaining < _MOST_ROUNDS else None

    # --- what fully expressive models would do --------------------------------------------------------------------

    @cached_property
    def _floor(self) -> Array:
        """The squared noise floor at each record, `[T]`. Without a replay, it is that of prompt delivery."""
        curve = self.curve
        if curve.reference.recurring:
            prediction = curve.reference.prediction
        elif curve.replay is not None:
            return np.asarray(np.nanmean(curve.replay.variances, axis=1))
        else:
            prediction = predict(self._game, curve.reference.prediction.schedule.lossless)
        return np.full(len(curve.times), (prediction.noise_floor_rms or 0.0) ** 2)

    @cached_property
    def _expected(self) -> Array:
        """The expected squared distance at each record, `[T]`. Without a replay, only its limit is known."""
        return self._floor if self.curve.replay is None else self.curve.replay.together

    @property
    def _bias(self) -> Array:
        """The part of `_expected` that remains of the start."""
        return np.asarray(np.maximum(self._expected - self._floor, 0.0))

    @property
    def _resolution(self) -> Array:
        """The squared distance below which noise prevails, be it that of the messages or of the measurement."""
        return np.asarray(np.maximum(self._floor, self.curve.deviation(0.0)))

    @property
    def _negligible(self) -> Array:
        """The bias that no longer matters. The second term applies if messages have almost no noise."""
        return np.asarray(np.maximum(self._resolution / 2, 1e-5 * self._first_expected))

    @property
    def _arrived(self) -> NDArray[np.bool_]:
        """A mask of the records from which on the start adds little to the noise, or to the measured distance."""
        curve = self.curve
        is_small = self._bias <= np.maximum(self._negligible, _CLOSE**2 * curve.squares)
        return np.asarray(np.logical_or.accumulate(is_small & (curve.times >= curve.since)))

    @cached_property
    def _first_expected(self) -> float:
        """The squared distance between the private data and the last equilibrium."""
        return float((self._closed_form.errors(self._closed_form.start) ** 2).mean())

    @property
    def _first(self) -> float:
        return _root(self.curve.squares[0])

    @property
    def _final_square(self) -> float:
        return float(self.curve.squares[self.curve.is_final].mean())

    @property
    def _closed_form(self) -> ClosedForm:
        return cast("ClosedForm", self.curve.reference.closed_form_at(self.curve.times[-1]))

    @property
    def _game(self) -> Game:
        return cast("Game", self.curve.reference.game)

    @property
    def _goal(self) -> str:
        return "long-run mean" if self.curve.reference.recurring else "equilibrium"

    @property
    def _midway(self) -> float:
        return float(self.curve.since + self.curve.times[-1]) / 2

    @property
    def _spacing(self) -> float:
        return max(float(self.curve.times[-1]) / max(len(self.curve.times) - 1, 1), 1.0)


def _root(square: float) -> float:
    return math.sqrt(max(square, 0.0))
