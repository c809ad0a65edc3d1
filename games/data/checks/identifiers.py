"""Checks that no variable merely names the site or the individual that a row comes from."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ..dataset import Dataset, rows_by_owner, values_by_name
from ..pipeline import PreparedData
from ..preprocessing.columns.columns import key_of, words_of
from ..preprocessing.columns.identifiers import why_numbers_identify, why_texts_identify
from ..preprocessing.equal_rows import features_of
from ..readers.groups import cells_of_variable
from ..spec import Source
from ..values import Values
from .finding import Finding

_ROWS_OF_SITE = 5
"""The mean number of rows that the sites must have. With one row each, any measurement tells them apart."""


def site_columns(prepared: PreparedData) -> Iterator[Finding]:
    """Finds columns that have one value at each site, and another at every other site."""
    sites: dict[str, list[tuple[Values, NDArray[np.int64]]]] = defaultdict(list)
    for preprocessor, dataset in zip(prepared.preprocessors, prepared.datasets, strict=True):
        if preprocessor.source.is_public:
            continue
        groups = [np.arange(len(dataset))] if dataset.owners is None else rows_by_owner(dataset).values()
        columns = values_by_name(dataset)
        for name in _unconfirmed(dataset, preprocessor.source):
            sites[name] += [(columns[name], rows) for rows in groups]
    for name, of_sites in sites.items():
        if _tells_apart(of_sites):
            yield Finding(
                Note(
                    f"the column {name} has one value at each site, so the scores may show only that the site predicts "
                    "the label; leave it out with ",
                    Remedy("data.drop", [name]),
                    ", or list all predictors in data.columns to keep it",
                )
            )


def identifier_arrays(prepared: PreparedData) -> Iterator[Finding]:
    """Finds modelled arrays that a table would leave out as identifiers, such as row numbers."""
    names: dict[str, None] = {}
    for preprocessor, dataset in zip(prepared.preprocessors, prepared.datasets, strict=True):
        if preprocessor.source.kind == "npz":
            names |= {name: None for name in _unconfirmed(dataset, preprocessor.source) if _identifies(dataset, name)}
    for name in names:
        yield Finding(
            Note(
                f"the array {name} looks like identifiers, which players would learn and send; leave it out with ",
                Remedy("data.drop", [name]),
                ", or name it with ",
                Remedy("data.group", name),
                " if an individual has several rows",
            )
        )


def _unconfirmed(dataset: Dataset, source: Source) -> list[str]:
    """Returns the scalar features that the user has not named in `columns` or `kinds`."""
    named = {key_of(str(name)) for option in ("columns", "kinds") for name in source.options.get(option) or ()}
    return [v.name for v in features_of(dataset) if not v.shape and key_of(v.name) not in named]


def _identifies(dataset: Dataset, name: str) -> bool:
    cells = cells_of_variable(dataset, name).dropna()
    if cells.dtype.kind == "O":
        return bool(why_texts_identify(name, words_of(cells)))
    numbers = cells.to_numpy(np.float64)
    if not len(numbers) or (numbers % 1).any():
        return False
    return bool(why_numbers_identify(name, numbers, len(np.unique(numbers)), False))


def _tells_apart(sites: Sequence[tuple[Values, NDArray[np.int64]]]) -> bool:
    """Returns whether the rows of each site have a value of their own in a column, apart from missing cells."""
    seen: set[Any] = set()
    count = 0
    for column, rows in sites:
        values = column.values[rows][~column.missing[rows]]
        if not len(values):
            continue
        if values[0] in seen or (values != values[0]).any():
            return False
        seen.add(values[0])
        count += len(values)
    return len(seen) > 1 and count >= _ROWS_OF_SITE * len(seen)
