"""Adds the variables and metadata that a model needs to reproduce a table's missing values and decimals.

Each column with missing values gets a categorical indicator of whether a cell has a value, is empty, or contains a text
such as `<5` or `?`. Each numeric variable gets its `Units`, which give its resolution and scale.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import Column
from ....metadata.common_values import common_categories
from ....metadata.grid import EMPTY, PRESENT
from ....space import Batch, Space
from ....variables.variable import FEWEST_ROWS, Variable
from ...values import Values
from ..schemas.declared_rules import breaks_rules
from .columns import clean
from .number_cells import BOUND_SIGNS

_REPEATED, _MOST_TEXTS = 3, 20
"""The thresholds at which a text such as `<5` becomes a category of a numeric column's missing-value indicator.

`_REPEATED` is the minimum number of occurrences of such a text, and `_MOST_TEXTS` is the maximum number of texts kept.
Other texts count as empty cells.
"""

_LACKING = 0.01
"""The significance level of the test of whether a group of rows lacks a column.

The test applies if all of the group's cells in that column are empty.

The probability that all these cells are empty by chance is computed from the fraction of filled cells in the other
rows.
"""


def gap_variable(
    column: Column, cells: Any, missing: NDArray[np.bool_], taken: Collection[str], *, declared: bool
) -> tuple[Column, Values]:
    """Creates the missing-value indicator of a column, a categorical variable that marks the column's missing cells.

    Returns the column's metadata with the indicator's name added, and the data of the indicator.

    Arguments:
        column: a column that has missing values, or that a schema allows to have them.
        cells: the column's cells as a pandas series.
        missing: a mask of the cells that have no value, `[n]`.
        taken: the names that are already in use. The missing-value indicator must avoid these names.
        declared: whether a schema declares the column. Texts such as `<5` then get no categories, because these
            categories would reveal the content of the rows.
    """
    written = [clean(cell) if isinstance(cell, str) and not declared else "" for cell in cells[missing]]
    counts = Counter(filter(None, written)).most_common(_MOST_TEXTS)
    texts = tuple(sorted(text for text, count in counts if count >= _REPEATED))
    name = gap_name(column.name, taken)
    variable = Variable(name, "categorical", categories=EMPTY + 1 + len(texts), gap_of=column.variable)
    data = gap_values(variable, texts, written, missing)
    if texts:
        common = common_categories(data.values, np.arange(len(missing)))
        data = data._replace(variable=replace(variable, common=common))
    return replace(column, gap_variable=name, gap_texts=texts), data


def empty_cells(column: Column, missing: NDArray[np.bool_], taken: Collection[str]) -> tuple[Column, Values]:
    """Like `gap_variable`, but all missing cells count as empty."""
    name = gap_name(column.name, taken)
    variable = Variable(name, "categorical", categories=EMPTY + 1, gap_of=column.variable)
    return replace(column, gap_variable=name), gap_values(variable, (), [""] * missing.sum(), missing)


def has_only_rare(variable: Variable) -> bool:
    """Returns whether a variable has many categories and no common one, so that its cells can only be sent empty."""
    return variable.common == () and (variable.categories or 0) >= FEWEST_ROWS


def gap_name(column: str, taken: Collection[str]) -> str:
    """Returns the name of a column's missing-value indicator, which avoids the names that are `taken`."""
    name = f"{column} (gap)"
    while name in taken:
        name += "'"
    return name


def gap_values(indicator: Variable, texts: Sequence[str], written: Sequence[str], missing: NDArray[np.bool_]) -> Values:
    """Returns the data of an indicator that knows `texts`, given what is `written` in the missing cells."""
    numbers = {text: EMPTY + 1 + k for k, text in enumerate(texts)}
    states = np.full(len(missing), PRESENT, np.int32)
    states[missing] = [numbers.get(text, EMPTY) for text in written]
    return Values(indicator, states, np.zeros_like(missing))


def without_gaps(batch: Batch, columns: Sequence[Column]) -> Batch:
    """Returns a batch of generated rows with the missing cells of the given columns filled in.

    A model generates a value for every cell, and a separate marker for whether the cell is missing. This function
    clears the markers, so that the values appear. A cell stays as it is if it states a bound, such as `<5`, or if its
    value would break a declared rule.
    """
    arrays = dict(batch.arrays)
    for column in columns:
        if (name := column.gap_variable) is not None and name in arrays:
            gaps = [EMPTY + k for k, text in enumerate(("", *column.gap_texts)) if not text.startswith(BOUND_SIGNS)]
            filled = np.where(np.isin(arrays[name], gaps), PRESENT, arrays[name])
            if column.variable in batch.space and batch.space[str(column.variable)].rules:
                filled = np.where(breaks_rules(batch.space.batch({**arrays, name: filled})), arrays[name], filled)
            arrays[name] = filled
    return batch.space.batch(arrays) if columns else batch


def lacking_cells(
    space: Space, arrays: Any, groups: Sequence[NDArray[Any]], public: Collection[str]
) -> NDArray[np.bool_]:
    """Finds the columns that a group of rows lacks entirely. A group consists of the rows of one owner or one file.

    If a group lacks a whole column, that column's missing-value indicator is treated as unknown in the group's rows.
    The result is a mask of these unknown values, `[n, variables]`.

    Arguments:
        space, arrays: the variables of a table, and their values by name.
        groups: the row indices of each owner or file.
        public: the names of the variables that a schema declares. Their missing values always count as data, so that no
            row affects how other rows are read.
    """
    lacking = np.zeros((len(arrays[space.names[0]]), len(space.names)), bool)
    for k, variable in enumerate(space):
        if variable.gap_of is None or variable.gap_of in public:
            continue
        filled = arrays[variable.name] == PRESENT
        empty = [rows for rows in groups if not filled[rows].any() and len(np.unique(arrays[variable.name][rows])) == 1]
        others = len(filled) - sum(map(len, empty))
        for rows in empty:
            lacking[rows, k] = others > 0 and (1 - filled.sum() / others) ** len(rows) < _LACKING
    return lacking
