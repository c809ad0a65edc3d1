"""Corrects the two faults of a user's data whose meaning is clear: `Yes` beside `yes`, and a column of site names."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import by_key
from ...metadata.columns import column_of
from ...variables.variable import Variable
from ..dataset import Dataset, rows_by_owner, without_variable
from ..spec import DataSpec, Source
from .classes import row_classes, with_classes
from .columns.columns import key_of, left_out, word_of
from .equal_rows import features_of

_ROWS_OF_SITE = 5
"""The mean number of rows that the sites must have. With one row each, any column tells them apart."""


@dataclass(frozen=True, eq=False)
class Site:
    """The rows of one owner or one source. `labels` has the `row_classes` of these rows."""

    name: str
    dataset: Dataset
    rows: NDArray[np.int64]
    labels: NDArray[np.object_]

    @cached_property
    def classes(self) -> tuple[str, ...]:
        """The sorted names of the classes that occur."""
        return tuple(sorted(set(self.labels) - {""}))


def repaired(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> list[Dataset]:
    """Merges classes that differ only in capitals, and leaves out the columns that repeat the name of each site."""
    sites = sites_of(datasets, sources, spec)
    if not spec.classes and (classes := merged_classes(sites)) is not None:
        note = "classes that differ only in capitals are merged; to keep them apart, list all in data.classes"
        datasets = [with_classes(one, one.label or spec.label, classes) for one in datasets]
        datasets = [replace(one, notes=(*one.notes, note)) for one in datasets]

    result = []
    for dataset, source in zip(datasets, sources, strict=True):
        for variable in unconfirmed(dataset, source):
            values = {} if variable.shape else site_values(sites, variable.name)
            if values and all(key_of(site) == key_of(value) for site, value in values.items()):
                keep = Remedy("data.columns", [feature.name for feature in features_of(dataset)])
                column = left_out(
                    variable.name, "dropped", Note("it repeats the name of the site; keep it with ", keep)
                )
                dataset = without_variable(dataset, variable.name)
                dataset = replace(dataset, columns=(*dataset.columns, column), notes=(*dataset.notes, column.note))
        result.append(dataset)
    return result


def sites_of(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> list[Site]:
    """Returns the real sites. Simulated ones, which share a source, count as one."""
    sites = []
    for dataset, source in zip(datasets, sources, strict=True):
        labels = row_classes(dataset)
        if dataset.owners is not None:
            sites += [Site(owner, dataset, rows, labels[rows]) for owner, rows in rows_by_owner(dataset).items()]
        else:
            name = spec.players[source.players[0]].name if source.players else dataset.name
            sites.append(Site(name, dataset, np.arange(len(dataset)), labels))
    return sites


def unconfirmed(dataset: Dataset, source: Source) -> list[Variable]:
    """Returns the features of a table or an archive that are not named in `columns`, `kinds` or a schema."""
    if source.kind not in ("table", "npz"):
        return []
    named = {key_of(str(name)) for option in ("columns", "kinds") for name in source.options.get(option) or ()}
    named |= {key_of(column.name) for column in dataset.columns if column.public}
    return [variable for variable in features_of(dataset) if key_of(variable.name) not in named]


def merged_classes(sites: Sequence[Site]) -> list[str] | None:
    """Returns the classes with one spelling of each, or None if none has several.

    Single letters stay apart, and so do pairs of letters that one site uses side by side, such as `Aa` and `aa`.
    """
    names = sorted({name for site in sites for name in site.classes})
    spellings = by_key((key_of(name) if len(name) > 1 else name, name) for name in names)
    doubled = [set(alike) for alike in spellings.values() if len(alike) > 1]
    are_words = any(len(min(alike)) > 2 for alike in doubled)
    side_by_side = any(len(alike.intersection(site.classes)) > 1 for alike in doubled for site in sites)
    if not doubled or (side_by_side and not are_words):
        return None
    labels = np.concatenate([site.labels for site in sites])
    return sorted(max(alike, key=lambda name: np.sum(labels == name)) for alike in spellings.values())


def site_values(sites: Sequence[Site], name: str) -> dict[str, str]:
    """Returns the value of a scalar variable at each site, if each has one value of its own, and otherwise nothing."""
    found = {}
    count = 0
    for site in sites:
        dataset = site.dataset
        if name not in dataset.batch.space:
            continue
        values = dataset.batch[name][site.rows][dataset._having(name)[site.rows]]
        if (values != values[:1]).any():
            return {}
        for cell in column_of(dataset.batch.space[name], dataset.columns).cells(values[:1]):
            found[site.name] = word_of(cell)
        count += len(values)
    are_distinct = len(set(found.values())) == len(found) > 1
    return found if are_distinct and count >= _ROWS_OF_SITE * len(found) else {}
