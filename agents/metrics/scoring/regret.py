"""An estimate of the regret of a black-box model, obtained by training a clone for a few more steps."""

from collections.abc import Callable, Sequence
from copy import copy
from functools import partial
from typing import cast

import numpy as np

from ....games import Batch, BoundaryError, Space
from ....games.folds import folds_of
from ....games.space import groups_of
from ...models.protocol import Array, GenerativeModel, HasLogDensity, Source, TooFewRowsError, accountant_of
from ...parts import model_of
from ...player import Player
from ...releases.stage import Release
from ..results import RegretEstimate
from .scores import model_failures


def estimate_regret(player: Player, steps: int) -> RegretEstimate | None:
    """Estimates a player's regret by training a clone of its model further; see `RegretEstimate`.

    The clone makes `steps` more calls of `learn` on the player's current training mixture. The result is None while the
    model is not ready, and for models without a log-density. The estimate uses the random stream `inspect`, which
    training and generation do not use.

    After a change of the graph, the result is also None until the player holds a message of each neighbour. The clone
    would otherwise train on another mixture than the one that defines the regret, often on the private rows alone.

    Raises:
        ModelError: the model failed.
    """
    if player.graph > 0 and player.neighbours.keys() - player.mailbox.read().keys():
        return None
    sources = player.mixture()
    if not player.ready or not sources:
        return None
    clone = partial(model_of, player.spec)
    rng = player.streams["inspect"]
    release = copy(player.release) if player.accountant is None else None
    with model_failures(player, "learn or log_density of a clone"):
        try:
            return gain_of_clone(player.model, clone, sources, player.spec.holdout_parts, steps, rng, release)
        except BoundaryError, TooFewRowsError:
            return None


def gain_of_clone(
    model: GenerativeModel,
    clone: Callable[[], GenerativeModel],
    sources: Sequence[Source],
    holdout: Sequence[Batch],
    steps: int,
    rng: np.random.Generator,
    release: Release | None = None,
) -> RegretEstimate | None:
    """Trains a clone of the model further, and compares the two on rows that this training did not use.

    Each source is split into a training half and an evaluation half. If there is a holdout, all private rows are used
    for training and the holdout for evaluation. If a private source lacks variables, it is evaluated on the variables
    that it has. If the held-out rows have missing values, every private source is evaluated on all held-out rows.

    If the player has a privacy budget, the clone trains without privacy, so the clone's gain includes the cost of
    privacy. The player's own budget is not spent, and the clone sends nothing.

    Arguments:
        model: the player's model, which is not changed.
        clone: a function that creates a new model of the same kind.
        sources: the player's training mixture, with weights that sum to 1.
        holdout: the held-out private rows, in several batches if they have missing values.
        steps: the number of calls of `learn`.
        rng: the random generator.
        release: what replaces the private rows in the training of the clone, or None.

    Returns:
        The estimate, or None if the model has no log-density, a source has too few rows to be split, or the gain is not
            finite.
    """
    if not isinstance(model, HasLogDensity):
        return None
    taught, compared = [], []
    sources = _joined(sources)
    own = [source.batch for source in sources if source.own]
    is_grouped = groups_of(own) is not None
    folds = dict(zip(map(id, own), folds_of(own, 2), strict=True))
    for source in sources:
        if source.own and (held_rows := _held_out_for(source, holdout)):
            taught.append(source)
            compared.append(held_rows)
            continue
        order = rng.permutation(len(source.batch))
        is_taught = np.arange(len(order)) < len(order) // 2
        if source.own and is_grouped:
            is_taught = folds[id(source.batch)][order] == 0
        if min(is_taught.sum(), (~is_taught).sum()) < 2:
            return None
        taught.append(Source(source.batch.select(order[is_taught]), source.weight, source.own))
        compared.append([source.batch.select(order[~is_taught])])
    better = clone()
    better.load(model.state())
    if accountant_of(better) is not None:
        better.accountant = None  # type: ignore[attr-defined]  # the clone trains without a budget
    learned = taught if release is None else release.applied(taught)
    if not learned:
        return None
    for _ in range(steps):
        better.learn(learned, rng)
    gain = variance = 0.0
    held: list[Array] = []  # parts of one player compared on the same rows are not independent
    gains: dict[int, Array] = {}  # by batch: private sources share held-out rows with missing values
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


def _held_out_for(source: Source, parts: Sequence[Batch]) -> Sequence[Batch]:
    """Returns the batches of held-out rows that stand in for the private training rows `source` during evaluation.

    `parts` holds all held-out rows. The result is empty if there are fewer than two held-out rows, or if `parts` is a
    single batch that lacks a variable of `source`.
    """
    if sum(map(len, parts)) < 2:
        return []
    if len(parts) > 1:
        return parts
    space = source.batch.space
    return [parts[0].restrict(space)] if all(name in parts[0].space for name in space.names) else []


_FEWEST = 4
"""The minimum number of rows that a source needs in order to be split into two halves."""


def _joined(sources: Sequence[Source]) -> Sequence[Source]:
    """Merges training sources (weighted batches of rows), so that each can be halved for training and evaluation.

    Nothing is merged unless a source of received rows is too small to be halved. This can happen if the mailbox limits
    the number of rows that it stores. Sources are merged only if they have the same variables and the same weight per
    row.
    """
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
