"""Estimates each player's distance to the equilibrium from the embedding that it reports."""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....agents.metrics.view_table import ViewTable
from ....games import Game
from ....games.embedding.choice import feature_map_of, has_readable_rows, why_not_embedded
from ....games.embedding.features import FEATURES, Embedding
from ....games.embedding.linear_game import linear_game
from ....games.families.base import Array
from ....games.game import specs_of
from ....games.theory.equilibrium import ClosedForm
from ....topology import blend
from ...engines.observation import PlayerArrays
from ..diagnosis.findings import Finding
from ..reference.base import Reference
from ..trace import Record
from .sources import SourceEstimator, source_estimator

_NOT_RECORDED = "the records lack the features of generated rows"

_PROBES = 256
"""The number of random vectors with which the noise of first messages is propagated to the equilibrium."""


class Estimates(NamedTuple):
    """The measurement of N players at one record, `[N]` each. `Record._estimates` holds the fields as one array.

    If the run has a `SourceEstimator`, its estimates follow as further rows of that array.

    Arguments:
        squares: the unbiased estimate of the squared distance. It can be negative, and is NaN for an absent player.
        variance, freedom, move: as in `Embedding`.
    """

    squares: Array
    variance: Array
    freedom: Array
    move: Array

    @staticmethod
    def of(record: Record) -> Estimates:
        """Returns the estimates of a record that a `DistanceMeter` has measured."""
        assert record._estimates is not None
        return Estimates(*record._estimates[: len(Estimates._fields)])


@final
class DistanceMeter:
    """Measures the distance to the equilibrium of fully expressive models, in a game that `needs_embedding`.

    That equilibrium mixes the players' private rows. If these have a privacy budget or stay on another machine, the
    player's first message stands for them. The first record therefore fixes the reference.

    Arguments:
        reference_of: a function that returns the reference of a `linear_game` on the engine of the run.
        at_fork: the packed embeddings from which a branch starts; see `Origin.means`.

    Attributes:
        reference: the reference of the linear game, or None if no distance is measured.
        reason: a clause that says why no distance is measured, or None.
        from_messages: a mask of the players whose first message stands for their private rows, `[N]`.
        gradual: whether a model is a network, whose moves only approach a best response.
        uncertainty: the variance that first messages leave in each player's equilibrium, `[N]`.
        first_error: the root mean square distance between a player's first message and its own private rows, or None
            if the driver may read no rows. No message has had an effect on it, so it is an error of the models.
        protection: the mean squared error of the first messages that the default protection of private rows accounts
            for, and the mean squared shift of the equilibrium that these errors cause.
        sources: the estimator of whose data the players generate, or a `Finding` that says why there is none.
    """

    def __init__(
        self, game: Game, reference_of: Callable[[Game], Reference], at_fork: Sequence[Array | None] = ()
    ) -> None:
        self.game = game
        self.features = feature_map_of(game)
        self.reference: Reference | None = None
        self.reason = why_not_embedded(game)
        self.gradual = False
        self._reference_of = reference_of
        self._at_fork = at_fork
        self._start: Array | None = None
        n = len(game.specs)
        self.from_messages = np.array([spec.rows > 0 and not has_readable_rows(spec) for spec in specs_of(game)])
        self.uncertainty = np.zeros(n)
        self.first_error: float | None = None
        self.protection = 0.0, 0.0
        self.sources: SourceEstimator | Finding = Finding("no embedding")
        self._anchors = np.zeros((n, FEATURES))
        self._pooled_bias = 0.0
        self._first_bias = np.zeros(n)
        self._newest = np.tile(Embedding(np.zeros(FEATURES), 0.0, 1.0, 0, False).packed(), (n, 1))

    def read(self, record: Record, offsets: NDArray[np.int64]) -> Record:
        """Returns the record with the players' distances, which a stored one has already; see `MoveLog.offsets`."""
        if self.reason is not None or (self.reference is not None and record._estimates is not None):
            return record
        table = ViewTable.of(record.players)
        for players, packed in table.embedding.groups():
            self._newest[players] = packed
        if np.isnan(self._newest).any():
            self.reason = "a model failed to generate rows in a move that sent none"
        elif isinstance(record.players, PlayerArrays) and table.mean.stacked() is None:
            self.reason = _NOT_RECORDED
        elif self.reference is None:
            self.reason = self._obstacle(table) or self._begin(table)
        if self.reason is not None or self.reference is None:
            self.reference = None
            return record
        embedding = Embedding.unpacked(self._newest)
        self.gradual |= bool(embedding.gradual.any())
        is_own_anchor = self.from_messages & (embedding.move == 0)
        bias = np.where(is_own_anchor, self._first_bias, embedding.variance + self.uncertainty)
        squares = ((embedding.mean - self.reference.equilibrium_at(record.time)) ** 2).mean(axis=1) - bias
        logged_move = np.minimum(embedding.move, table.moves) + offsets
        estimates = Estimates(squares, embedding.variance, embedding.freedom, logged_move)
        means = np.where(np.isnan(squares)[:, None], np.nan, embedding.mean)  # Absent players count for nothing.
        stored = np.array(estimates)
        if isinstance(self.sources, SourceEstimator):
            stored = np.vstack([stored, self.sources.estimate(means)])
        record = replace(record, errors=distances_of(squares), _estimates=stored)
        if self.reference.pooled is None:
            return record
        pooled = ((means - self.reference.pooled) ** 2).mean(axis=1) - embedding.variance - self._pooled_bias
        return record._with_pooled(distances_of(pooled))

    def linear_game(self, variances: Array) -> Game:
        """Returns the linear game in which the players' messages have the given variances, `[N]`."""
        return linear_game(self.game, self._anchors, variances, self._start)

    def _obstacle(self, table: ViewTable) -> str | None:
        first = Embedding.unpacked(self._newest)
        if table.mean.stacked() is not None:
            return "the models expose mean parameters, on which convergence is tested instead"
        if not table.embedding.known.any():
            return _NOT_RECORDED
        if (self.from_messages & ~(table.embedding.known & (first.move == 0))).any():
            return "a player whose private rows the driver may not read generated no rows at the start"
        if first.gradual[self.from_messages].any():
            return "the driver may not read the private rows of a network, and its first message cannot stand for them"
        return None

    def _begin(self, table: ViewTable) -> str | None:
        """Fixes the reference, or returns why there is none."""
        assert self.features is not None  # There would be a reason otherwise.
        first = Embedding.unpacked(self._newest)
        specs = specs_of(self.game)
        for k, spec in enumerate(specs):
            self._anchors[k] = self.features.mean(spec.parts) if has_readable_rows(spec) else first.mean[k]
        # As in the replay, a model that cannot generate yet stands at its private rows, or at 0 if it has none.
        unknown = ~table.embedding.known
        self._newest[unknown, :FEATURES] = self._anchors[unknown]
        reference = self._reference_of(self.linear_game(first.variance))
        if not isinstance(reference.closed_forms[0], ClosedForm):
            return "the limit of the game on these graphs and weights is not known"
        if self._at_fork:
            self._start = self._start_at_fork(reference.equilibrium_at(0.0))
            reference = self._reference_of(self.linear_game(first.variance))
        self.reference = reference
        rows = np.array([spec.rows for spec in specs])
        is_compared = table.embedding.known & ~self.from_messages & (rows > 0)
        deviations = (first.mean - self._anchors)[is_compared]
        is_models_own = all(spec.gossip.send is None for spec in specs)
        if is_compared.any() and is_models_own:
            self.first_error = math.sqrt(max((deviations**2).mean() - first.variance[is_compared].mean(), 0.0))
        is_protected = is_compared & [spec.release_kind == "protected" for spec in specs]
        if is_protected.any() and is_models_own:
            errors = (first.mean - self._anchors) * is_protected[:, None]
            noise = _noise_of(first.variance * is_protected)
            at_first = np.mean(errors**2) - np.mean(noise**2)
            lasting = np.mean(blend(self.game.graph, errors) ** 2) - np.mean(blend(self.game.graph, noise) ** 2)
            self.protection = max(float(at_first), 0.0), max(float(lasting), 0.0)
        self.sources = source_estimator(self.game, self.features, self._anchors, deviations, first.variance)
        if self.from_messages.any():
            self._pooled_bias = float(((rows / rows.sum()) ** 2 * first.variance)[self.from_messages].sum())
            noise = _noise_of(first.variance * self.from_messages)
            shift = blend(self.game.graph, noise)
            self.uncertainty = (shift**2).mean(axis=1)
            self._first_bias = ((noise - shift) ** 2).mean(axis=1)
        return None

    def _start_at_fork(self, equilibrium: Array) -> Array:
        """Returns the embeddings at the fork, moved towards the equilibrium by as much as their noise adds to it."""
        packed = [
            first if newest is None else newest for newest, first in zip(self._at_fork, self._newest, strict=True)
        ]
        embedding = Embedding.unpacked(np.stack(packed))
        errors = np.nan_to_num(embedding.mean - equilibrium)  # An absent player has no equilibrium.
        squares = (errors**2).mean(axis=1)
        scale = distances_of(squares - embedding.variance) / np.sqrt(np.maximum(squares, np.finfo(float).tiny))
        return np.asarray(embedding.mean - (1 - scale[:, None]) * errors)


def _noise_of(variances: Array) -> Array:
    """Returns fixed probes `[N, _PROBES]` of independent noise with these variances, `[N]`."""
    return np.asarray(
        np.random.default_rng(0).choice([-1.0, 1.0], (len(variances), _PROBES)) * np.sqrt(variances)[:, None]
    )


def distances_of(squares: Array) -> Array:
    """Converts unbiased estimates of the players' squared distances, `[N]`, to distances with the same mean square.

    A negative estimate becomes 0. That alone would bias the mean, so the other estimates shrink to make up for it.

    >>> distances_of(np.array([5.0, -1.0, np.nan]))
    array([ 2.,  0., nan])
    """
    clipped = np.maximum(squares, 0.0)
    total = np.nansum(squares)
    return np.asarray(np.sqrt(clipped * (total / np.nansum(clipped) if total > 0 else 0.0)))
