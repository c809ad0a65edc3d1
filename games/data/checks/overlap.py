"""Checks that the rows on which players are scored are new to them."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ..dataset import Dataset
from ..partition.splits import Rows
from ..pipeline import PreparedData
from ..preprocessing.equal_rows import features_of, improbable_share, row_digests
from ..readers.groups import FEWEST_GROUPS
from ..spec import ALL_FEATURES, FOLDER
from .finding import Finding

_NOTABLE_SHARE = 0.05
"""The share of the scored rows from which an overlap is reported."""

_FEWEST_ROWS = 3
"""The number of scored rows from which an overlap is reported."""


class _Selection(NamedTuple):
    """Some rows of a data set."""

    dataset: Dataset
    rows: Rows


def overlap_of_split(prepared: PreparedData) -> Iterator[Finding]:
    """Compares the training rows with the test rows from the same sources, or else with the held-out rows."""
    scored = list(map(_Selection, prepared.datasets, prepared.test_shares))
    title = "test rows"
    if not prepared.spec.partitioning.test_share:
        scored = _by_dataset(prepared, [part.held_out_rows for part in prepared.parts.values()])
        title = "held-out rows"
    if prepared.spec.partitioning.split == "whole" and title != "test rows":
        return  # Players train on each other's held-out rows by design.

    for name, share in _shared_keys(_training_rows(prepared), scored):
        if name == prepared.spec.partitioning.group:
            continue  # Players that read their own files cannot agree on the sides of a group.
        yield Finding(_on_shared_key(name, share, title, "keep each on one side with "), group=name)
    if share := _copied_share(prepared, scored):
        yield Finding(
            Note(
                f"about {100 * share:.0f} % of the {title} are duplicates of training rows, so the scores may be too "
                "high; remove the duplicates, or keep them on one side with ",
                Remedy("data.group", ALL_FEATURES),
            ),
            group=ALL_FEATURES,
        )


def overlap_of_files(prepared: PreparedData, tests: Sequence[Dataset]) -> Iterator[Finding]:
    """Compares the training rows with test rows that have their own sources."""
    scored = [_Selection(rows, np.arange(len(rows))) for rows in tests]
    title = f"test rows of {', '.join(dict.fromkeys(rows.name for rows in tests))}"
    for name, share in _shared_keys(_training_rows(prepared), scored):
        yield Finding(_on_shared_key(name, share, title, "keep each in one file, or use data.test_share with "))
    if share := _copied_share(prepared, scored):
        yield Finding(
            f"about {100 * share:.0f} % of the {title} are duplicates of training rows, so the scores may be too high; "
            "remove them from one of the files"
        )


def _on_shared_key(name: str, share: float, title: str, advice: str) -> str:
    return Note(
        f"{100 * share:.0f} % of the {title} share their {_noun(name)} with training rows, so the scores may not "
        f"hold for new ones; {advice}",
        Remedy("data.group", name),
    )


def _noun(key: str) -> str:
    return "subfolder" if key == FOLDER else key


def _training_rows(prepared: PreparedData) -> list[_Selection]:
    return _by_dataset(prepared, [part.training_rows for part in prepared.parts.values()])


def _by_dataset(prepared: PreparedData, rows: Sequence[Rows]) -> list[_Selection]:
    """Joins some rows of each player, in the order of `PreparedData.parts`, for each data set."""
    pieces: dict[int, list[Rows]] = {id(dataset): [np.arange(0)] for dataset in prepared.datasets}
    for part, own in zip(prepared.parts.values(), rows, strict=True):
        pieces[id(part.dataset)].append(own)
    return [_Selection(dataset, np.concatenate(pieces[id(dataset)])) for dataset in prepared.datasets]


def _is_notable(count: float, scored: Sequence[_Selection]) -> bool:
    return count >= max(_FEWEST_ROWS, _NOTABLE_SHARE * sum(len(one.rows) for one in scored))


def _shared_keys(training: Sequence[_Selection], scored: Sequence[_Selection]) -> list[tuple[str, float]]:
    """Returns each row key that many scored rows share with training rows, and their share. The coarsest is first."""
    names = dict.fromkeys(name for one in training for name in one.dataset.row_keys if name != ALL_FEATURES)
    classes = max(one.dataset.classes or 0 for one in training)
    found = []
    for name in names:
        known = set(_keys(training, name)) - {""}
        count = sum(key in known for key in _keys(scored, name))
        if len(known) >= max(FEWEST_GROUPS, classes + 1) and _is_notable(count, scored):
            found.append((len(known), name, count / sum(len(one.rows) for one in scored)))
    return [(name, share) for _, name, share in sorted(found)]


def _keys(selections: Sequence[_Selection], name: str) -> Iterator[Any]:
    for dataset, rows in selections:
        if name in dataset.row_keys:
            yield from dataset.row_keys[name][rows].tolist()


def _copied_share(prepared: PreparedData, scored: Sequence[_Selection]) -> float:
    """Returns the share of the scored rows that equal a training row, but not by chance, or 0 if it is small."""
    scored = [one for one in scored if len(one.rows) and features_of(one.dataset)]
    are_public = all(one.source.is_public for one in prepared.preprocessors)
    if not scored or are_public:  # Built-in sets of words repeat their rows by design.
        return 0.0

    unmatched = np.concatenate([row_digests(dataset, rows) for dataset, rows in scored])
    matches: list[_Selection] = []
    for dataset, rows in _training_rows(prepared):
        twins, unmatched = _equal_rows(rows, row_digests(dataset, rows), unmatched)
        if len(twins):
            matches.append(_Selection(dataset, twins))
    if not _is_notable(sum(len(one.rows) for one in matches), scored):
        return 0.0

    count = sum(len(rows) * improbable_share(dataset, rows) for dataset, rows in matches)
    return count / sum(len(one.rows) for one in scored) if _is_notable(count, scored) else 0.0


def _equal_rows(rows: Rows, digests: NDArray[np.uint64], sought: NDArray[np.uint64]) -> tuple[Rows, NDArray[np.uint64]]:
    """Returns one of the `rows` for each sought digest that they have, and the other sought digests."""
    is_found = np.isin(sought, digests)
    order = np.argsort(digests)
    return rows[order[np.searchsorted(digests[order], sought[is_found])]], sought[~is_found]
