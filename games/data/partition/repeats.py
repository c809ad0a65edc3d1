"""Finds the rows that belong together, so that players are scored only on rows that are new to them.

Rows belong together if they share a row key: a person, a subfolder, a document, or all their features. The splits keep
the groups of one key together. Scored rows that still share any key with a training row are left out.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import only
from ..dataset import Dataset, keys_of_rows
from ..errors import DataSpecError
from ..preprocessing.equal_rows import features_of, improbable_share, with_digests
from ..sources.groups import FEWEST_GROUPS, first_of_groups
from ..spec import ALL_FEATURES, DOCUMENT, FOLDER, DataSpec
from .shards import Rows

PLAIN_SPLIT = Note("if the rows are independent, set ", Remedy("data.plain_split", True))

_NOUNS = {ALL_FEATURES: "features", FOLDER: "subfolder"}

_NOTABLE_SHARE = 0.05
"""The share of copies among the rows from which equal rows are groups. Fewer are only left out of the scores."""

_FEWEST_REPEATS = 3
"""The number of repeats from which scored rows are left out, so that no single row changes which others are scored."""

_FEWEST_NEW = 20
"""The expected number of new rows from which it is no accident if half of them are missing."""


class Selection(NamedTuple):
    """Some rows of a data set."""

    dataset: Dataset
    rows: Rows

    def keys(self, name: str) -> NDArray[Any]:
        """Returns one of the row keys of these rows."""
        return keys_of_rows(self.dataset, name, self.rows)


def with_single_rows(dataset: Dataset, group: str | None) -> Dataset:
    """Keeps the first row of each group at each owner, so that a privacy budget for one row covers the whole group.

    Raises:
        DataSpecError: a person has several rows and `group` does not name its column, or `group` depends on values.
    """
    if group == ALL_FEATURES:
        raise DataSpecError(f"data.group is {group!r}, with which one row moves others despite data.blind; omit it")
    if group is not None and group in dataset.row_keys:
        first = first_of_groups(dataset.row_keys[group], dataset.owners)
        if not first.all():
            note = f"{first.sum():,} of {len(first):,} rows are used, the first of each {group}, so that ε covers it"
            dataset = replace(dataset.select(np.flatnonzero(first)), notes=(*dataset.notes, note))
    if names := repeated_persons(dataset):
        raise DataSpecError(
            Note(
                f"several rows of {dataset.name} share their {noun_of(names[0])}, but a privacy budget covers one row, "
                "and not a person with several; merge them, or use only the first of each with ",
                Remedy("data.group", names[0]),
                "; ",
                PLAIN_SPLIT,
            )
        )
    return dataset


def repeated_persons(dataset: Dataset) -> list[str]:
    """Returns the row keys that name individuals, of which one has several rows at an owner."""
    names = [name for name in dataset.row_keys if name not in (ALL_FEATURES, DOCUMENT)]
    return [name for name in names if not first_of_groups(dataset.row_keys[name], dataset.owners).all()]


def noun_of(name: str) -> str:
    """Returns what the rows with equal values of a row key share."""
    return _NOUNS.get(name, name)


def with_linking_keys(datasets: Sequence[Dataset], players: int, spec: DataSpec) -> list[Dataset]:
    """Returns the data sets of some players with only those row keys that no split may separate."""
    group = spec.partitioning.group
    names = [str(group)]
    if group in (None, ALL_FEATURES):
        found = dict.fromkeys(name for one in datasets for name in one.row_keys if name != ALL_FEATURES)
        names = [name for name in found if _has_groups(datasets, name, players)]
    keyed = [replace(one, row_keys=only(one.row_keys, [*names, ALL_FEATURES])) for one in datasets]
    return [with_digests(one, spec) for one in keyed]


def coarsest_keys(datasets: Sequence[Dataset]) -> list[str | None]:
    """Returns the row key with the fewest groups in each result of `with_linking_keys`, or None if it has no groups."""
    everything = [Selection(one, np.arange(len(one))) for one in datasets]
    digests = np.concatenate([one.row_keys[ALL_FEATURES] for one in datasets])
    values, counts = np.unique(digests, return_counts=True)
    copies = counts[counts > 1].sum() * _copied_share(everything, values[counts > 1])
    has_copies = copies >= max(_FEWEST_REPEATS, _NOTABLE_SHARE * len(digests))

    names = _shared_keys(datasets) + [ALL_FEATURES] * bool(has_copies)

    chosen = []
    for dataset in datasets:
        groups = {name: first_of_groups(keys, None).sum() for name, keys in only(dataset.row_keys, names).items()}
        chosen.append(min(groups, key=groups.__getitem__, default=None))
    return chosen


def large_groups(keys: NDArray[Any], players: int) -> list[Any]:
    """Returns the groups that would dominate the scored rows, given the key of each row of some players.

    Such a group has more than ten times the median size. Its m rows also add more to the variance of a mean than a
    fifth of a player's rows do, since they add as much as m² independent rows.
    """
    sizes = Counter(keys.tolist())
    single = sizes.pop("", 0)
    most = max(10 * np.median([*sizes.values(), *[1] * single]), np.sqrt(len(keys) / players / 5))
    return [key for key, size in sizes.items() if size > most]


def new_rows(
    training: Sequence[Selection], scored: Sequence[Selection], title: str, group: str | None
) -> tuple[list[Rows], list[str]]:
    """Returns the rows of each scored selection that share no row key with a training row, and notes on the others.

    `group` is the key that the user has named.

    Raises:
        DataSpecError: most of the rows, which are called `title`, are not new.
    """
    is_new = np.ones(sum(len(one.rows) for one in scored), bool)
    notes = []
    datasets = {id(one.dataset): one.dataset for one in (*training, *scored)}
    names = _shared_keys(list(datasets.values())) if group in (None, ALL_FEATURES) else [str(group)]
    for name in (*names, ALL_FEATURES):
        repeats = _repeats(training, scored, name)
        if (repeats & is_new).sum() < _FEWEST_REPEATS:
            continue
        is_new &= ~repeats
        found = f"{repeats.sum():,} of the {len(is_new):,} {title} share their {noun_of(name)} with training rows"
        if is_new.mean() < 0.5:
            raise DataSpecError(
                Note(
                    f"{found}, so no score would hold for new rows; remove the repeats, or let the run draw the rows "
                    "with data.test_share and ",
                    Remedy("data.group", name),
                    "; ",
                    PLAIN_SPLIT,
                    kind="overlap",
                )
            )
        notes.append(f"{found}, and are not scored")
    masks = np.split(is_new, np.cumsum([len(one.rows) for one in scored]))
    return [one.rows[mask] for one, mask in zip(scored, masks, strict=False)], notes


def _has_groups(datasets: Sequence[Dataset], name: str, players: int) -> bool:
    """Returns whether a row key may name groups, and not sites, classes or a few parts of the data."""
    keyed = [one for one in datasets if name in one.row_keys]
    rows = set()
    for k, one in enumerate(keyed):
        owners = np.full(len(one), "") if one.owners is None else one.owners
        labels = np.zeros(len(one)) if one.labels is None else one.labels
        rows |= {((k, owner), label, key) for owner, label, key in zip(owners, labels, one.row_keys[name], strict=True)}
    classes = {(site, label) for site, label, _ in rows}
    has_one_class_each = len(classes) == len({site for site, _ in classes})
    fewest = FEWEST_GROUPS if name == FOLDER else 0
    if name == DOCUMENT and has_one_class_each:  # A few documents give no label away, and count as collections.
        fewest = FEWEST_GROUPS * players
    return len(rows) > len(classes) and len({key for _, _, key in rows}) >= fewest


def _shared_keys(datasets: Sequence[Dataset]) -> list[str]:
    """Returns the row keys but `ALL_FEATURES` whose equal values mean the same individual.

    Sites and files often number their rows independently. A key that occurs only once at each therefore counts only if
    its rows have the same label four standard errors more often than chance.
    """
    shared = []
    for name in dict.fromkeys(name for one in datasets for name in one.row_keys if name != ALL_FEATURES):
        keyed = [one for one in datasets if name in one.row_keys]
        are_unique = all(first_of_groups(one.row_keys[name], one.owners).all() for one in keyed)
        if not are_unique or _have_equal_labels([one for one in keyed if one.strata is not None], name):
            shared.append(name)
    return shared


def _have_equal_labels(datasets: Sequence[Dataset], name: str) -> bool:
    first: dict[Any, int] = {}
    pairs = []
    for dataset in datasets:
        for key, label in zip(dataset.row_keys[name], np.asarray(dataset.strata).tolist(), strict=True):
            if key in first and key != "":
                pairs.append((first[key], label))
            first.setdefault(key, label)
    if not pairs:
        return False
    earlier, later = np.transpose(pairs)
    chance = sum(np.mean(earlier == label) * np.mean(later == label) for label in np.unique(later))
    return bool(np.mean(earlier == later) > chance + 4 * np.sqrt(chance * (1 - chance) / len(pairs)))


def _repeats(training: Sequence[Selection], scored: Sequence[Selection], name: str) -> NDArray[np.bool_]:
    """Returns a mask of the scored rows that share a key with a training row, unless they are equal by chance."""
    known = Counter(key for one in training for key in one.keys(name) if key != "")
    keys = np.concatenate([one.keys(name) for one in scored])
    repeats = np.array([key in known for key in keys], bool)
    if name != ALL_FEATURES or not repeats.any():
        return repeats
    # New rows are unseen as often as training rows are unique (Good, 1953).
    expected = len(keys) * sum(count == 1 for count in known.values()) / known.total()
    lacks_new_rows = expected >= _FEWEST_NEW and (~repeats).sum() < expected / 2
    copied = _copied_share(training, keys[repeats].astype(np.uint64))
    # The more rows would be lost, the more of them must be copies.
    are_copies = lacks_new_rows or copied >= min(0.5, repeats.mean())
    return repeats if are_copies else np.zeros_like(repeats)


def _copied_share(selections: Sequence[Selection], repeated: NDArray[np.uint64]) -> float:
    """Estimates the share of copies among the rows with these digests, in the selection that has most of them."""
    twins = [
        Selection(dataset, rows[np.isin(dataset.row_keys[ALL_FEATURES][rows], repeated)])
        for dataset, rows in selections
    ]
    dataset, rows = max(twins, key=lambda one: len(one.rows))
    return improbable_share(dataset, rows) if len(rows) and features_of(dataset) else 0.0
