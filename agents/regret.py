"""An estimate of the regret of a black-box model, obtained by training a clone for a few more steps."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import cast

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BoundaryError, Space
from .blueprint import model_of
from .models.protocol import (
    GenerativeModel,
    HasLogDensity,
    Source,
    accountant_of,
)
from .player import Player
from .scores import model_failures


@dataclass(frozen=True, slots=True)
class RegretEstimate:
    """What a clone gained by learning on, in nats: on average a lower bound of the regret.

    A black box is not known to have found its best response. What a clone gains in a few more steps on the same mixture
    it could have gained itself, so that its regret is at least that, up to the noise of the rows it is measured on and
    to how well the model knows its own log-density.

    Arguments:
        gain: Σ_k α_k (mean log-density of the clone − that of the player) over rows of source k that the further steps
            have not used; negative where learning on made it worse.
        error: standard error of `gain` over the rows.
    """

    gain: float
    error: float

    @property
    def interval(self) -> tuple[float, float]:
        """The central 95 % confidence interval of the gain."""
        return self.gain - 1.96 * self.error, self.gain + 1.96 * self.error


def estimate_regret(player: Player, steps: int) -> RegretEstimate | None:
    """What the player would gain by `steps` more calls of `learn` on what it learns from now: see `RegretEstimate`.

    None while its model knows nothing, and for models without log-density. From a stream of its own.

    Raises:
        ModelError: the model failed.
    """
    sources = player.mixture()
    if not player.ready or not sources:
        return None
    clone, rng = partial(model_of, player.spec), player.streams["inspect"]
    with model_failures(player, "learn or log_density of a clone"):
        try:
            return gain_of_clone(player.model, clone, sources, player.spec.holdout_parts, steps, rng)
        except BoundaryError:
            return None


def gain_of_clone(
    model: GenerativeModel,
    clone: Callable[[], GenerativeModel],
    sources: Sequence[Source],
    holdout: Batch | Sequence[Batch] | None,
    steps: int,
    rng: np.random.Generator,
) -> RegretEstimate | None:
    """Lets a clone of the model learn on, and compares both on rows that the clone has not learned from.

    A source is cut into two halves, one to learn from and one to compare on; private rows with a holdout are all
    learned from and compared on the holdout, of which those that lack variables are compared on the ones they have.
    Held-out rows that have gaps of their own stand for all private rows together.

    The clone of a player with privacy learns without it. Its gain is then what the player could have had, the price of
    its privacy included; the player's own budget is not touched, and the clone publishes nothing.

    Arguments:
        model: the player's, which is not changed.
        clone: makes a model of the same kind.
        sources: the mixture that the player learns from, weights summing to 1.
        holdout: private rows kept for measuring; several batches if they have gaps.
        steps: calls of `learn`.
        rng: random stream.

    Returns:
        The estimate; None for a model without log-density, where a source has too few rows to be cut, or where no gain
        is finite.
    """
    if not isinstance(model, HasLogDensity):
        return None
    taught, compared = [], []
    sources = _joined(sources)
    parts = [holdout] if isinstance(holdout, Batch) else list(holdout or ())
    for source in sources:
        if source.own and (held_rows := _held_out_for(source, parts)):
            taught.append(source)
            compared.append(held_rows)
            continue
        order = rng.permutation(len(source.batch))
        half = len(order) // 2
        if half < 2:
            return None
        taught.append(Source(source.batch.select(order[:half]), source.weight, source.own))
        compared.append([source.batch.select(order[half:])])
    better = clone()
    better.load(model.state())
    if accountant_of(better) is not None:
        better.accountant = None  # type: ignore[attr-defined]  # the clone learns on without a budget
    for _ in range(steps):
        better.learn(taught, rng)
    gain = variance = 0.0
    held: list[NDArray[np.float64]] = []  # parts of one player compared on the same rows are not independent
    gains: dict[int, NDArray[np.float64]] = {}  # by batch: all private sources share the held-out rows with gaps
    for source, batches, whole in zip(taught, compared, sources, strict=True):
        for rows in batches:
            if id(rows) not in gains:
                gains[id(rows)] = cast("HasLogDensity", better).log_density(rows) - model.log_density(rows)
        difference = source.weight * np.concatenate([gains[id(rows)] for rows in batches])
        gain += float(difference.mean())
        if source is whole:
            held.append(difference)
        else:
            variance += float(difference.var(ddof=1)) / len(difference)
    if held:
        variance += float(np.sum(held, axis=0).var(ddof=1)) / len(held[0])
    return RegretEstimate(gain, float(np.sqrt(variance))) if np.isfinite(gain) else None


def _held_out_for(source: Source, parts: list[Batch]) -> list[Batch]:
    """The held-out rows on which a private source is compared; empty if there are fewer than two."""
    if sum(map(len, parts)) < 2:
        return []
    if len(parts) > 1:
        return parts
    space = source.batch.space
    return [parts[0].restrict(space)] if all(name in parts[0].space for name in space.names) else []


_FEWEST = 4
"""Rows of a source that can be cut into two halves."""


def _joined(sources: Sequence[Source]) -> Sequence[Source]:
    """Joins sources whose rows have equal weight, if any is too small: a memory may hold few rows of a message."""
    if all(source.own or len(source.batch) >= _FEWEST for source in sources):
        return sources
    groups: dict[tuple[Space, bool, float], list[Source]] = {}
    for source in sources:
        key = source.batch.space, source.own, round(source.weight / max(len(source.batch), 1), 12)
        groups.setdefault(key, []).append(source)
    return [
        Source(Batch.concatenate([s.batch for s in group]), sum(s.weight for s in group), own)
        for (_, own, _), group in groups.items()
    ]
