"""The test of whether the players have stopped changing, and whether they did so at the noise floor."""

from dataclasses import dataclass

import numpy as np

from ....games import FleetGame, Game
from ....games.families.base import Array
from ..monitor import average
from .comparison import Fit, critical, fit
from .evidence import Evidence
from .findings import Finding
from .stratified_collapse import frozen

_FAR_BELOW = 10.0
"""The factor by which the squared error must fall for a run to count as converged, if no noise floor is known."""


@dataclass(frozen=True)
class Settling:
    """Whether the players have settled, according to `judge_settling` or, for black-box models, to `Approach`.

    Arguments:
        reason: the result of the test, or why there was none.
        converged: whether the run converged.
        stationary: whether the squared error has no trend.
        tested: whether the records allow any conclusion. If not, the players may or may not have settled.
        model_error: the part of a settled distance that neither noise nor the start explains. It is 0 at the noise
            floor, and None unless `Approach` has estimated it.
        moves_needed: the further time, in the unit of `play.moves`, after which a verdict is expected, or None.
    """

    reason: Finding
    converged: bool = False
    stationary: bool = False
    tested: bool = True
    model_error: float | None = None
    moves_needed: int | None = None


def judge_settling(run: Evidence, significance: float, tolerance: float, *, measured: bool) -> Settling:
    """Tests whether a run has converged. For the arguments see `diagnose`."""
    if run.lost:
        if (reason := frozen(run)) is not None:
            return Settling(reason, stationary=True)
        return Settling(Finding("no real data", players=run.lost), tested=False)
    if run.noise_has_died_out:
        return Settling(Finding("no noise left"), converged=True, stationary=True)
    distance = _distance(run)
    if distance is not None and distance.line.enough:
        return _by_trend(run, distance, significance, tolerance)
    if exchanges_once(run.game):
        return Settling(Finding("one exchange"), tested=False)
    if distance is None:
        return Settling(Finding("only samples"), tested=False)
    advice = Finding("measure more often") if measured else Finding("play longer")
    count = len(run.times[run.half])
    reason = Finding("too few records", count=count, metric=distance.name, level=distance.level, advice=advice)
    return Settling(reason, tested=_is_under_way(run, distance, significance))


def exchanges_once(game: Game | FleetGame) -> bool:
    """Returns whether every player sends only its first message."""
    return isinstance(game, Game) and all(spec.gossip.every is None for spec in game.specs.values())


@dataclass(frozen=True, eq=False)
class _Distance:
    """The distance whose trend is tested: its name, its squares, `[T]`, and the line through their last half."""

    name: str
    squares: Array
    line: Fit

    @property
    def level(self) -> float:
        """The root mean square over the last half."""
        return float(np.sqrt(self.line.level))


def _distance(run: Evidence) -> _Distance | None:
    if run.squares is not None:
        target = "long-run mean" if run.long_run else "equilibrium"
        squares = run.squares
    elif run.means is not None:
        target = "players' late mean"
        end = average(run.means[run.half])
        squares = np.array([((mu - end) ** 2).mean() for mu in run.means])
    else:
        return None
    line = fit(run.times[run.half], squares[run.half], slowest=run.slowest)
    return _Distance(f"distance to the {target}", squares, line)


def _is_under_way(run: Evidence, distance: _Distance, significance: float) -> bool:
    """Returns whether the distance is falling and still far above its floor, which even a few records can show."""
    if run.floor is None or not run.exact:
        return False
    midway = distance.squares[max(run.half.start - 1, 0)]
    noise = critical(significance / 2, np.inf) * run.floor
    return bool(noise**2 < distance.squares[-1] < midway)


def _by_trend(run: Evidence, distance: _Distance, significance: float, tolerance: float) -> Settling:
    if run.floor == 0.0:
        constant = isinstance(run.game, Game) and all(s.step.horizon is None for s in run.game.specs.values())
        kind = "falls without noise" if constant else "falls with the step size"
        return Settling(Finding(kind, metric=distance.name, level=distance.level))
    line = distance.line
    limit = critical(significance / 2, line.freedom)
    score = line.slope / line.slope_error if line.slope_error > 0 else 0.0
    trend = Finding("trend", score=score, limit=limit)
    if abs(score) > limit:
        return Settling(Finding("still changes", metric=distance.name, trend=trend))
    converged, level = _judge_level(run, distance, limit, tolerance)
    return Settling(Finding("stationary", metric=distance.name, trend=trend, level=level), converged, stationary=True)


def _judge_level(run: Evidence, distance: _Distance, limit: float, tolerance: float) -> tuple[bool, Finding]:
    """Returns whether a stationary distance is small enough, allowing `limit` standard errors, and a finding on it."""
    floor = run.floor
    level = distance.level
    if floor is None or not (run.exact or level <= (1 + tolerance) * floor):
        start = float(np.sqrt(distance.squares[0]))
        fell = start**2 >= _FAR_BELOW * distance.line.level
        return fell, Finding("fell far" if fell else "fell little", first=start, level=level)
    error = float(np.hypot(distance.line.level_error, 2 * floor * run.floor_error))
    margin = min(limit * error, floor**2)  # bounded, so that noise alone cannot make a run pass
    allowed = float(np.sqrt(((1 + tolerance) * floor) ** 2 + margin))
    agrees = level <= allowed
    margins = Finding("allowed level", allowed=allowed, tolerance=tolerance, limit=limit)
    return agrees, Finding("at the floor" if agrees else "above the floor", level=level, floor=floor, margins=margins)
