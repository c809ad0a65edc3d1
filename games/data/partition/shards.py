"""One player's rows, and their division into training rows and held-out rows."""

from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...metadata.columns import Column
from ...space import Batch
from ..dataset import Dataset
from .splits import Rows, SplitError, largest_remainders


@dataclass(frozen=True)
class Shard:
    """One player's rows, divided into the disjoint sets `train` for training and `holdout` for evaluation.

    `gaps` marks the missing values of `train`, `[n, variables]`. Rows with missing values are used for training.
    `holdout_gaps` marks the missing values of `holdout`, and is None if only complete rows were held out. `owner` is
    the player's name in the table's player column, or None without such a column. `columns` describes the columns of
    the table. `indices` lists the rows of the data set that the split gave to the player, or is None without a split.
    `train_indices` and `holdout_indices` list those of `train` and of `holdout`, in their order.
    """

    train: Batch
    holdout: Batch
    gaps: NDArray[np.bool_] | None = field(default=None, repr=False)
    owner: str | None = None
    columns: tuple[Column, ...] = field(default=(), repr=False)
    holdout_gaps: NDArray[np.bool_] | None = field(default=None, repr=False)
    indices: Rows | None = field(default=None, repr=False)
    train_indices: Rows | None = field(default=None, repr=False, kw_only=True)
    holdout_indices: Rows | None = field(default=None, repr=False, kw_only=True)


def limit_training_rows(shard: Shard, rows: int, rng: np.random.Generator) -> Shard:
    """Returns one player's data (`shard`) with its training rows reduced to a random sample of at most `rows` rows.

    The sample is uniform. The other training rows are added to the held-out rows.
    """
    order = rng.permutation(len(shard.train))
    kept, surplus = np.sort(order[:rows]), np.sort(order[rows:])
    gaps, held_gaps = shard.gaps, shard.holdout_gaps
    if gaps is not None and held_gaps is not None:
        held_gaps = np.concatenate([held_gaps, gaps[surplus]])
    held = Batch.concatenate([shard.holdout, shard.train.select(surplus)])
    gaps = None if gaps is None else gaps[kept]
    if shard.train_indices is not None and shard.holdout_indices is not None:
        held_indices = np.concatenate([shard.holdout_indices, shard.train_indices[surplus]])
        shard = replace(shard, train_indices=shard.train_indices[kept], holdout_indices=held_indices)
    return replace(shard, train=shard.train.select(kept), holdout=held, gaps=gaps, holdout_gaps=held_gaps)


def with_fewer_held_out(shard: Shard, kept: NDArray[np.bool_]) -> Shard:
    """Returns a player's rows with only those held-out rows that the mask `kept` selects."""
    if kept.all():
        return shard
    held = np.asarray(shard.holdout_indices)
    return replace(
        shard,
        holdout=shard.holdout.select(np.flatnonzero(kept)),
        holdout_gaps=None if shard.holdout_gaps is None else shard.holdout_gaps[kept],
        holdout_indices=held[kept],
        indices=np.setdiff1d(np.asarray(shard.indices), held[~kept]),
    )


def random_shard(dataset: Dataset, rows: Rows, fraction: float, rng: np.random.Generator, player: object) -> Shard:
    """Holds out a fraction of a player's rows, or those that the data set holds out; see `split_dataset`."""
    if dataset.held_out is not None:
        return shard_of(dataset, rows[~dataset.held_out[rows]], rows[dataset.held_out[rows]], player)
    try:
        train, held = holdout(rows, fraction, rng, dataset.strata)
    except SplitError as error:
        raise SplitError(f"player {player}: {error}") from error
    return shard_of(dataset, train, held, player)


def shard_of(dataset: Dataset, train: Rows, held: Rows, player: object) -> Shard:
    """Returns the rows with these indices."""
    gaps = dataset.gaps
    return Shard(
        dataset.batch.select(train),
        dataset.batch.select(held),
        gaps=None if gaps is None else gaps[train],
        owner=None if dataset.owners is None else str(player),
        columns=dataset.columns,
        holdout_gaps=None if gaps is None else gaps[held],
        indices=np.sort(np.concatenate([train, held])),
        train_indices=train,
        holdout_indices=held,
    )


def with_complete_holdout(shard: Shard, dataset: Dataset) -> Shard:
    """Moves the held-out rows with missing values to the training rows, given the data set of the shard."""
    if shard.holdout_gaps is None:
        return shard
    held = np.asarray(shard.holdout_indices)
    incomplete = shard.holdout_gaps.any(axis=1)
    train = np.sort(np.concatenate([np.asarray(shard.train_indices), held[incomplete]]))
    return replace(shard_of(dataset, train, held[~incomplete], shard.owner), holdout_gaps=None)


def holdout(
    indices: ArrayLike, fraction: float, rng: np.random.Generator, labels: ArrayLike | None = None
) -> tuple[Rows, Rows]:
    """Splits one player's rows into training rows and held-out rows.

    Of m rows, round(`fraction` · m) are held out. At least one row is held out if `fraction` > 0 and m > 1. With labels
    the split is stratified, and each class keeps at least one training row.

    Arguments:
        indices: the indices of the player's rows, `[m]`.
        fraction: the fraction to hold out, in [0, 1).
        rng: the generator that selects the rows.
        labels: the class of every row of the data set, `[n]`. This array is indexed by `indices`.

    Returns:
        The indices of the training rows and of the held-out rows.

    Raises:
        SplitError: `fraction` is outside [0, 1), or no training row is left.

    >>> holdout([3, 5, 8, 9], 0.5, np.random.default_rng(0), labels=[0, 0, 0, 0, 0, 0, 1, 1, 1, 1])
    (array([5, 9]), array([3, 8]))
    """
    if not 0 <= fraction < 1:
        raise SplitError(f"the fraction to hold out is {fraction!r}, expected at least 0 and less than 1")
    rows = np.asarray(indices, dtype=np.int64)
    size = max(round(fraction * len(rows)), int(fraction > 0 and len(rows) > 1))
    if size >= len(rows):
        raise SplitError(f"holding out {fraction} of {len(rows)} rows leaves none to learn from; hold out less")
    rows = rng.permutation(rows)
    strata = np.zeros(len(rows), dtype=np.int64) if labels is None else np.asarray(labels)[rows]
    _, stratum, counts = np.unique(strata, return_inverse=True, return_counts=True)
    ties = rng.permutation(len(counts))
    quota = np.minimum(largest_remainders(size * counts / len(rows), size, ties), counts - 1)
    held = np.zeros(len(rows), dtype=bool)
    for k, few in enumerate(quota):
        held[np.flatnonzero(stratum == k)[:few]] = True
    return np.sort(rows[~held]), np.sort(rows[held])
