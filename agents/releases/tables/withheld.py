"""Withholds the rare categories of a table, without changing the distribution of its other columns.

A withheld cell is modelled as an empty one, so its row keeps its place in the model. If its column has no empty cells,
the stand-ins finally get the common category that fits the rest of their row.
"""

from dataclasses import replace

import numpy as np

from ....games import Space, Variable
from ....games.metadata.common_values import count_people
from ....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells
from ....games.variables.variable import FEWEST_ROWS
from ...models.protocol import Indices
from ...models.trees import inference
from ...models.trees.chain import Chain
from ...models.trees.table import Table


def without_rare(table: Table, cells: Cells, people: Indices) -> Cells:
    """Empties the categories and texts that are not common in the game.

    A column is unknown if it would be filled with other values than its own: it has the numbers of fewer than five
    people, or only rare categories and no empty cells.
    """
    states = cells.states.copy(order="F")
    for j, field in enumerate(table.grid.fields):
        column = states[:, j]
        if field.gap is not None and field.gap.common is not None:  # Its further states stand for texts.
            column[(column > EMPTY) & ~np.isin(column, field.gap.common)] = EMPTY
        is_present = column == PRESENT
        if not field.categories:
            if count_people(column, people)[PRESENT] < FEWEST_ROWS:
                column[is_present] = UNKNOWN
        elif j != table.label and field.variable.common is not None:
            is_common = is_present & np.isin(cells.values[:, j], field.variable.common)
            column[is_present & ~is_common] = EMPTY if is_common.any() or field.gap is not None else UNKNOWN
    return Cells(cells.values, states)


def with_indicators(table: Table, cells: Cells) -> Table:
    """Returns a table of the same columns, in which each column with an empty cell has a missing-value indicator."""
    space = table.grid.space
    added = []
    for j in _emptied(table, cells):
        name = table.grid.fields[j].variable.name
        added.append(Variable(f"{name} (withheld)", "categorical", categories=EMPTY + 1, gap_of=name))
    if not added:
        return table
    label = None if table.label < 0 else table.grid.fields[table.label].variable.name
    return Table(Space((*space, *added)), label)


def filled(table: Table, chain: Chain, cells: Cells, rng: np.random.Generator) -> Cells:
    """Draws common categories for the empty cells that `table` cannot hold, given the other cells of their rows."""
    columns = _emptied(table, cells)
    if not columns:
        return cells
    links = []
    for link in chain.links:
        if table.grid.fields[link.column].gap is None:
            is_value = np.arange(len(link.factors)) < chain.codings[link.column].filled
            link = replace(link, factors=link.factors * np.where(is_value, 1.0, 1e-30))
        links.append(link)

    is_withheld = np.zeros(cells.states.shape, bool)
    is_withheld[:, columns] = cells.states[:, columns] == EMPTY
    rows = np.flatnonzero(is_withheld.any(axis=1))
    given = Cells(cells.values[rows], np.where(is_withheld, UNKNOWN, cells.states)[rows])
    completed = inference.complete(replace(chain, links=links), table.rules, given, rng)
    values = cells.values.copy()
    values[is_withheld] = completed.values[is_withheld[rows]]
    return Cells(values, np.where(is_withheld, PRESENT, cells.states))


def _emptied(table: Table, cells: Cells) -> list[int]:
    """Returns the columns that have an empty cell, but no indicator."""
    has_empty = (cells.states == EMPTY).any(axis=0)
    return [j for j, field in enumerate(table.grid.fields) if has_empty[j] and field.gap is None]
