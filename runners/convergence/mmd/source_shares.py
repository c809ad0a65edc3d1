"""The share of each site's data in the rows that each player generated, beside the share that theory predicts."""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any, cast

import numpy as np

from ....games import Game
from ....games.families.base import Array
from ....games.game import site_titles
from ....games.theory.mixtures import expected_mixtures
from ..diagnosis.findings import Finding
from ..monitor import Monitor
from .curve import DistanceCurve
from .meter import DistanceMeter, Estimates
from .sources import SourceEstimator

_LARGEST_MISFIT = 1.25
"""The largest mean misfit at which a player's rows count as a mixture of the sites' data; see `SourceEstimator`."""

_MOST_TIMES = 200
"""The number of evenly spaced records whose shares are kept."""


@dataclass(frozen=True, eq=False)
class SourceShares:
    """The shares of S sources in the rows of N players, at T times. A share that is not known is NaN.

    Arguments:
        times: the times, `[T]`.
        players, sources: their names. A player that holds the rows of one site has the name of that site.
        measured: the estimated shares, `[T, N, S]`.
        predicted: the shares of fully expressive models after the moves that were made, `[T, N, S]`.
        equilibrium: the shares at the last equilibrium of the graph's weights, `[N, S]`. This is the influence matrix.
    """

    times: Array
    players: Sequence[str]
    sources: Sequence[str]
    measured: Array
    predicted: Array
    equilibrium: Array

    @property
    def mixed(self) -> float | None:
        """The `progress` of the measured shares."""
        return self.progress(self.measured)

    @property
    def predicted_mixed(self) -> float | None:
        """The `progress` of the predicted shares."""
        return self.progress(self.predicted)

    def progress(self, shares: Array) -> float | None:
        """Returns how far the last `shares` have come from each player's own data (0) to the `equilibrium` (1).

        Distances are total variation distances, summed over the players whose shares are known.
        """
        own = np.array([[player == source for source in self.sources] for player in self.players])
        left = np.abs(shares[-1] - self.equilibrium).sum(axis=1)
        known = ~np.isnan(left)
        whole = np.abs(own - self.equilibrium)[known].sum()
        return float(1 - left[known].sum() / whole) if whole > 0.01 else None

    def columns(self) -> dict[str, Any]:
        """Returns the columns of the table `sources`, which has no rows for players without an estimate."""
        time, player, source = np.nonzero(~np.isnan(self.measured))
        return {
            "time": self.times[time],
            "player": [self.players[k] for k in player.tolist()],
            "source": [self.sources[k] for k in source.tolist()],
            "share": self.measured[time, player, source],
            "predicted": self.predicted[time, player, source],
        }


def source_shares(monitor: Monitor, curve: DistanceCurve | None) -> SourceShares | Finding:
    """Returns the shares of a finished run, or a finding that says why it has none."""
    if curve is None:
        return Finding("no embedding")
    meter = cast("DistanceMeter", monitor.meter)
    estimator = meter.sources
    if not isinstance(estimator, SourceEstimator):
        return estimator
    kept = np.unique(np.linspace(0, len(curve.times) - 1, _MOST_TIMES).round().astype(int))
    estimates = np.full((len(kept), 1 + len(estimator.sources), len(monitor.players)), np.nan)
    for k, number in enumerate(kept):
        stored = cast("Array", monitor.trace[number]._estimates)[len(Estimates._fields) :]
        estimates[k, : len(stored)] = stored  # A stored record may have none.
    misfits = np.ma.masked_invalid(estimates[1:, 0]).mean(axis=0).filled(np.inf)
    measured = estimates[:, 1:].transpose(0, 2, 1)
    measured[:, misfits > _LARGEST_MISFIT] = np.nan
    if np.isnan(measured[-1]).all():
        return Finding("no mixture")
    equilibrium = estimator.estimate(curve.reference.equilibrium_at(curve.times[-1]))[1:].T
    predicted = np.full_like(measured, np.nan)
    if curve.replay is not None:
        start = None if monitor.origin is None else np.nan_to_num(measured[0])
        predicted = _predicted(monitor, curve, estimator.sources, kept, start)
    names = site_titles({player: spec.owner for player, spec in meter.game.specs.items()})
    players, sources = ([names[str(player)] for player in group] for group in (monitor.players, estimator.sources))
    times = np.array(list(map(monitor.whole_time, curve.times[kept])))
    return SourceShares(times, players, sources, measured, predicted, equilibrium)


def _predicted(
    monitor: Monitor, curve: DistanceCurve, sources: Sequence[Hashable], kept: Any, start: Array | None
) -> Array:
    """Replays the moves of a run with a class of its own for the rows of each source."""
    own = np.array([[player == source for source in sources] for player in monitor.players], np.float64)
    game = cast("Game", curve.reference.game)
    shares = expected_mixtures(game, monitor.log, curve.moves[kept], own, curve.reference.graphs, start=start)
    return np.where(shares.sum(axis=2, keepdims=True) > 0.5, shares, np.nan)  # A player without rows starts at 0.
