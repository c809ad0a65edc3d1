"""One player's rows, and their division into training rows and held-out rows."""

from dataclasses import dataclass, field

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...metadata.columns import Column
from ...space import Batch
from ..dataset import Dataset

Rows = NDArray[np.int64]
"""Indices of rows."""

_NO_ROWS = np.arange(0)


class SplitError(ValueError):
    """The rows cannot be split among the players as requested.

    It differs from `DatasetError`: the rows themselves are valid.
    """


@dataclass(frozen=True)
class Shard:
    """One player's rows, divided into the disjoint sets `train` for training and `holdout` for evaluation.

    `gaps` marks the missing values of `train`, `[n, variables]`. Rows with missing values are used for training.
    `holdout_gaps` marks the missing values of `holdout`, and is None if only complete rows were held out. `owner` is
    the player's name in the table's player column, or None without such a column. `columns` describes the columns of
    the table. `train_indices` and `holdout_indices` list the rows of the data set in `train` and in `holdout`. They are
    empty for synthetic rows.
    """

    train: Batch
    holdout: Batch
    gaps: NDArray[np.bool_] | None = field(default=None, repr=False)
    owner: str | None = None
    columns: tuple[Column, ...] = field(default=(), repr=False)
    holdout_gaps: NDArray[np.bool_] | None = field(default=None, repr=False)
    train_indices: Rows = field(default_factory=_NO_ROWS.copy, repr=False, kw_only=True)
    holdout_indices: Rows = field(default_factory=_NO_ROWS.copy, repr=False, kw_only=True)

    @property
    def indices(self) -> Rows:
        """The sorted indices of all the player's rows."""
        return np.union1d(self.train_indices, self.holdout_indices)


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
        train_indices=train,
        holdout_indices=held,
    )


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


def largest_remainders(exact: NDArray[np.float64], total: int, ties: NDArray[np.int64]) -> NDArray[np.int64]:
    """Rounds the numbers `exact` to integers that sum to `total`, using the largest remainder method.

    Among entries with equal remainders, those with lower values in `ties` are rounded up first.
    """
    whole = np.floor(exact).astype(np.int64)
    most_first = np.lexsort((ties, whole - exact))
    whole[most_first[: total - int(whole.sum())]] += 1
    return whole
