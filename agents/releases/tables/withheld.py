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
from ...models.protocol import Array, Indices, Mask
from ...models.trees import inference
from ...models.trees.chain import Chain
from ...models.trees.table import Table

_FEW_RARE, _RARE_PER_PERSON = 13, 0.04
"""So many categories, or so many for each person, may be rare at a site before they are thinned."""

_MOST_THINNED = 10
"""A category of so many people at the site is always kept."""

_NEVER = 1e-15
"""The factor on the probability of a code that is generated only if the rest of its row allows no other."""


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


def thinned(table: Table, chain: Chain, cells: Cells, people: Indices, rng: np.random.Generator) -> Chain:
    """Returns a chain that generates only a random part of the categories that are rare at the site, if it has many.

    Together, such categories would identify their people. A category that is kept with the probability p becomes 1/p
    times as frequent, so its share is right on average over sites (Horvitz–Thompson).
    """
    counts = {}
    for j, field in enumerate(table.grid.fields):
        if j != table.label and field.variable.common is not None:
            is_present = cells.states[:, j] == PRESENT
            counts[j] = count_people(cells.values[is_present, j], people[is_present], len(chain.codings[j]))
    rare = sum(np.count_nonzero((own > 0) & (own < FEWEST_ROWS)) for own in counts.values())
    tolerated = max(_FEW_RARE, _RARE_PER_PERSON * len(np.unique(people)))
    fewest = min((rare / tolerated) ** 2, _MOST_THINNED)
    if fewest <= 1:
        return chain

    links = []
    for link in chain.links:
        if link.column in counts:
            chances = np.where(counts[link.column] > 0, np.minimum(counts[link.column] / fewest, 1.0), 1.0)
            link = replace(link, factors=link.factors * np.where(_sampled(chances, rng), 1 / chances, _NEVER))
        links.append(link)
    return replace(chain, links=links)


def filled(table: Table, chain: Chain, cells: Cells, rng: np.random.Generator) -> Cells:
    """Draws common categories for the empty cells that `table` cannot hold, given the other cells of their rows."""
    columns = _emptied(table, cells)
    if not columns:
        return cells
    links = []
    for link in chain.links:
        j = link.column
        if j in columns:
            is_empty = cells.states[:, j] == EMPTY
            counts = np.bincount(cells.values[~is_empty, j].astype(np.int64), minlength=len(link.factors) - 1)
            link = replace(link, factors=link.factors * np.r_[_increases(counts, is_empty.sum()), _NEVER**2])
        links.append(link)

    is_withheld = np.zeros(cells.states.shape, bool)
    is_withheld[:, columns] = cells.states[:, columns] == EMPTY
    rows = np.flatnonzero(is_withheld.any(axis=1))
    given = Cells(cells.values[rows], np.where(is_withheld, UNKNOWN, cells.states)[rows])
    completed = inference.complete(replace(chain, links=links), table.rules, given, rng)
    values = cells.values.copy()
    values[is_withheld] = completed.values[is_withheld[rows]]
    return Cells(values, np.where(is_withheld, PRESENT, cells.states))


def _increases(counts: Indices, added: int) -> Array:
    """Returns the relative growth of each category when cells are divided evenly, but none grows by more than itself.

    A division in proportion to the counts would give nearly all rare answers to the commonest one.

    >>> _increases(np.array([90, 6, 1]), 7).round(2).tolist()
    [0.03, 0.5, 1.0]
    """
    levels = np.unique(np.r_[0, counts])
    level = np.interp(added, np.minimum(counts, levels[:, None]).sum(axis=1), levels)
    return np.asarray(np.minimum(1.0, max(level, 1.0) / np.maximum(counts, 1)))


def _sampled(chances: Array, rng: np.random.Generator) -> Mask:
    """Chooses each entry with its chance, and as many as expected, by systematic sampling in a random order."""
    order = rng.permutation(len(chances))
    is_chosen = np.zeros(len(chances), bool)
    is_chosen[order] = np.diff(np.floor(rng.random() + chances[order].cumsum()), prepend=0.0) > 0
    return np.asarray(is_chosen | (chances == 1))


def _emptied(table: Table, cells: Cells) -> list[int]:
    """Returns the columns that have an empty cell, but no indicator."""
    has_empty = (cells.states == EMPTY).any(axis=0)
    return [j for j, field in enumerate(table.grid.fields) if has_empty[j] and field.gap is None]
