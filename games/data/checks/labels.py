"""Checks that the label is what the user means."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ..dataset import Dataset, rows_by_owner
from ..errors import abridged
from ..pipeline import PreparedData
from ..preprocessing.classes import classes_of, is_number
from ..preprocessing.columns.columns import key_of
from ..preprocessing.equal_rows import features_of
from .finding import Finding

_FEWEST_ROWS = 40
"""The number of rows outside the largest class from which a perfect prediction is not a coincidence."""

_ROWS_OF_CATEGORY = 5
"""The mean number of rows that the categories of a column must have. Rare categories determine any label."""

_EXCEPTIONS = 0.01
"""The share of these rows in which a column may be wrong, as through typing errors."""

_MOST_ROWS = 20_000
"""The number of rows on which a column is compared with the label."""


def single_class(prepared: PreparedData) -> Iterator[Finding]:
    """Finds a label that has one class in all rows."""
    classes = set[str]().union(*(_classes_of(dataset) for dataset in prepared.datasets))
    if len(classes) == 1:
        yield Finding(
            Note(
                f"the label {_label_of(prepared)!r} has only the class {classes.pop()!r}, so every accuracy is 100 %; "
                "name the column or the folders of the classes with ",
                Remedy("data.label"),
                " (data.label)",
            ),
            is_certain=True,
        )


def label_alone(prepared: PreparedData) -> Iterator[Finding]:
    """Finds data that has no variable beside its label."""
    label = _label_of(prepared)
    if label is None or any(map(features_of, prepared.datasets)):
        return
    columns = prepared.datasets[0].columns
    omitted = [column.name for column in columns if column.variable is None and column.kind != "player"]
    remedy = f"see with `nashgossip data` why {abridged(omitted, 4)} is left out" if omitted else "add features"
    yield Finding(
        f"{prepared.datasets[0].name} has nothing but its label {label!r}, so it can only be guessed; {remedy}",
        is_certain=True,
    )


def differing_codes(prepared: PreparedData) -> Iterator[Finding]:
    """Finds sites that seem to write the same classes differently. Listing the classes states that they do not."""
    if prepared.spec.classes or all(one.source.is_public for one in prepared.preprocessors):
        return
    sites = _classes_by_site(prepared)
    pair = _spelled_differently(sites) or _two_codings(sites) or _unconnected(sites)
    if pair is not None:
        first, second = (f"{site} has {abridged(sorted(sites[site]), 4)}" for site in pair)
        count = len(set[str]().union(*sites.values()))
        yield Finding(
            f"the sites may code the label {_label_of(prepared)!r} differently, which gives {count} classes ({first}, "
            f"but {second}); write the classes alike, or list them in data.classes if they do differ"
        )


def revealing_columns(prepared: PreparedData) -> Iterator[Finding]:
    """Finds columns of which each alone gives the label of nearly every row."""
    labelled = [dataset for dataset in prepared.datasets if dataset.classed.any()]
    features = {v.name: v for dataset in labelled for v in features_of(dataset)}
    if len(features) < 2:  # The only feature is meant to predict the label.
        return
    names = []
    for name, variable in features.items():
        if variable.shape:
            continue
        pieces = [_values_and_labels(dataset, name) for dataset in labelled if name in dataset.batch.space]
        values, labels = (np.concatenate(arrays) for arrays in zip(*pieces, strict=True))
        if _determines(values, labels, ordered=variable.kind != "categorical"):
            names.append(name)
    if names:
        subject = f"the column {names[0]}" if len(names) == 1 else f"each of the columns {abridged(names, 6)}"
        yield Finding(
            Note(
                f"{subject} alone gives the label {_label_of(prepared)!r} of nearly every row; leave it out with ",
                Remedy("data.drop"),
                " if it is derived from the label, or name it with ",
                Remedy("data.group"),
                " if it identifies patients or other individuals",
            )
        )


def untrained_classes(prepared: PreparedData, tests: Sequence[Dataset]) -> Iterator[Finding]:
    """Finds test labels that no private row has, as when only one of the files counts from 1."""
    if prepared.spec.classes or all(one.source.is_public for one in prepared.preprocessors):
        return
    known = set[str]().union(*map(_classes_of, prepared.datasets))
    for rows in tests:
        if unknown := sorted(_classes_of(rows) - known):
            yield Finding(
                f"the test rows of {rows.name} have the labels {abridged(unknown, 6)}, which no private row has; check "
                "that both number their classes alike"
            )


def _label_of(prepared: PreparedData) -> str | None:
    return next((dataset.predicted for dataset in prepared.datasets if dataset.predicted is not None), None)


def _classes_of(dataset: Dataset, rows: NDArray[np.int64] | slice = slice(None)) -> set[str]:
    """Returns the names of the classes that occur among some rows."""
    if dataset.label is None or dataset.strata is None:
        return set()
    names = classes_of(dataset, dataset.label)
    labels = set(dataset.strata[rows].tolist()) - {-1}
    return {str(label) if isinstance(names, int) or label >= len(names) else names[label] for label in labels}


def _classes_by_site(prepared: PreparedData) -> dict[str, frozenset[str]]:
    """Returns the classes of each file or owner that has labels. Simulated sites share one coding."""
    sites = {}
    for preprocessor, dataset in zip(prepared.preprocessors, prepared.datasets, strict=True):
        if dataset.owners is None:
            player = prepared.spec.players[preprocessor.source.players[0]]
            sites[f"player {player.name}"] = frozenset(_classes_of(dataset))
            continue
        for owner, rows in rows_by_owner(dataset).items():
            sites[f"site {owner}"] = frozenset(_classes_of(dataset, rows))
    return {site: classes for site, classes in sites.items() if classes}


def _spelled_differently(sites: Mapping[str, frozenset[str]]) -> tuple[str, str] | None:
    """Returns two sites with classes such as `Yes` and `yes`, if no site has both, as one with letters would."""
    if any(len(set(map(key_of, classes))) < len(classes) for classes in sites.values()):
        return None
    first: dict[str, tuple[str, str]] = {}
    for site, classes in sites.items():
        for name in sorted(classes):
            other, spelling = first.setdefault(key_of(name), (site, name))
            if spelling != name and len(name) > 1:
                return other, site
    return None


def _two_codings(sites: Mapping[str, frozenset[str]]) -> tuple[str, str] | None:
    """Returns two sites if there are just two sets of classes, which look like codings of one label.

    They do if they are 0, …, k − 1 and 1, …, k, or pairs of numbers, or pairs that several sites use.
    """
    examples = {classes: site for site, classes in reversed(list(sites.items()))}
    if len(examples) != 2:
        return None
    first, second = sorted(examples, key=examples.__getitem__)
    count = len(first)
    are_shifted = examples.keys() == {frozenset(map(str, range(start, start + count))) for start in (0, 1)}
    are_pairs = count == len(second) == 2 and (len(sites) > 2 or all(map(is_number, first | second)))
    if count > 1 and first & second and (are_shifted or are_pairs):
        return examples[first], examples[second]
    return None


def _unconnected(sites: Mapping[str, frozenset[str]]) -> tuple[str, str] | None:
    """Returns two sites that no chain of shared classes connects, if their classes may be translations."""
    graph = nx.Graph((site, ("class", name)) for site, classes in sites.items() for name in classes)
    components = [sorted(sites.keys() & nodes) for nodes in nx.connected_components(graph)]
    classes = [frozenset[str]().union(*(sites[site] for site in members)) for members in components]
    if len(components) < 2 or max(map(len, classes)) < 2 or _number_all_classes(classes):
        return None
    some_sites_agree = max(map(len, components)) > 1
    are_equally_many = len(set(map(len, classes))) == 1
    return (components[0][0], components[1][0]) if some_sites_agree or are_equally_many else None


def _number_all_classes(codings: Iterable[frozenset[str]]) -> bool:
    """Returns whether the classes are consecutive integers, as they are if one data set was divided by class."""
    names = frozenset[str]().union(*codings)
    return all(map(is_number, names)) and max(map(int, names)) - min(map(int, names)) < len(names)


def _values_and_labels(dataset: Dataset, name: str) -> tuple[NDArray[np.float64], NDArray[Any]]:
    """Returns a scalar variable and the label in evenly spaced labelled rows. A missing value is −∞."""
    rows = np.flatnonzero(dataset.classed)
    rows = rows[:: 1 + len(rows) // _MOST_ROWS]
    values = dataset.batch[name][rows].astype(np.float64)
    if dataset.gaps is not None:
        values[dataset.gaps[rows, dataset.batch.space.names.index(name)]] = -np.inf
    return values, dataset.batch[str(dataset.label)][rows]


def _determines(values: NDArray[np.float64], labels: NDArray[Any], *, ordered: bool) -> bool:
    """Returns whether each category has one class, or each class one interval of the ordered values, or nearly so."""
    _, class_of, counts = np.unique(labels, return_inverse=True, return_counts=True)
    beside_largest = len(labels) - counts.max()
    if beside_largest < _FEWEST_ROWS:
        return False
    allowed = int(_EXCEPTIONS * beside_largest)

    distinct, value_of = np.unique(values, return_inverse=True)
    pairs, sizes = np.unique(value_of * len(counts) + class_of, return_counts=True)
    commonest = np.zeros(len(distinct), np.int64)
    np.maximum.at(commonest, pairs // len(counts), sizes)
    if len(labels) - commonest.sum() > allowed:
        return False
    if _ROWS_OF_CATEGORY * len(distinct) <= len(values):
        return True
    changes = np.count_nonzero(np.diff(pairs % len(counts)))
    return bool(ordered and changes < len(counts) + 2 * allowed)  # An exception within an interval adds two changes.
