"""The synthetic rows that replace a player's private rows by default.

They are drawn once, from a smooth model that knows no rare value. Their small number is the second protection: however
many messages a receiver collects, it sees this model only through the sampling noise of these rows.
"""

from collections.abc import Sequence

import numpy as np

from ....games.metadata.grid import PRESENT, UNKNOWN, Cells, Field
from ...models.numerics import normalised
from ...models.protocol import Array
from ...models.trees import inference
from ...models.trees.chain import Chain
from ...models.trees.clustered.clustering import MOSTLY
from ...models.trees.coding import Codes
from ...models.trees.table import Table
from ...models.trees.training_rows import WeightedRows, joined
from .people import PeopleRows, classes_of

_LOWEST_RATIO = 0.7
"""The stand-ins per private row that a class gets at least, if it has enough rows to hide them in its mean."""

_ROWS_PER_COLUMN, _VERY_WIDE = 2, 50
"""A mean hides its rows if there are so many for each column, and proportionally more beyond so many columns."""

_WIDEST = 20
"""Further numeric columns do not lower the number of stand-ins, because their covariances are shrunk instead."""

_ENOUGH = 4000
"""Beyond this number, the stand-ins do not outnumber the private rows."""

_MOST_OF_CLUSTERS, _MOST_OF_ONE_COLUMN = 2.0, 20.0
"""Clusters give at most max(2, 20 / columns²) stand-ins for each person, because more would locate each cluster."""

_CANDIDATES, _BALANCED_CATEGORIES = 3, 8
"""The rows that are drawn for each stand-in, and the number of a column's categories whose shares are kept."""


def draw_stand_ins(table: Table, chain: Chain, private: PeopleRows, rng: np.random.Generator) -> WeightedRows:
    """Returns stand-ins from the smooth `chain`, with the class shares of the private rows. Their weights sum to 1."""
    rows = private.rows
    label = table.label
    classes = classes_of(rows.cells, label)
    labelled = classes >= 0
    if not labelled.any():
        label = -1
        classes = np.zeros(len(rows), np.int64)
        labelled = ~labelled
    shares = normalised(np.bincount(classes[labelled], rows.weights[labelled]))

    wanted = _counts(shares * private.effective_people, chain)
    drawn = inference.sample(chain, table.rules, _CANDIDATES * max(int(wanted.sum()), len(rows)) + 200, rng)
    cells = drawn.select(_balanced(chain, drawn, classes_of(drawn, label).clip(0), wanted, shares))
    lacking = _lacking(table.grid.fields, rows.cells, cells, label)
    cells = joined(cells, inference.complete(chain, table.rules, lacking, rng))

    classes = classes_of(cells, label).clip(0)
    weights = shares[classes] / np.bincount(classes)[classes]
    # The model must not pass its guesses of a column that most rows lack for data.
    unknown = rows.cells.states == UNKNOWN
    guessed = unknown[rng.integers(len(rows), size=len(weights))] & ((~unknown).mean(axis=0) < MOSTLY)
    cells.states[guessed | [not coding.known for coding in chain.codings]] = UNKNOWN
    return WeightedRows(cells, normalised(weights))


def _counts(sizes: Array, chain: Chain) -> Codes:
    """Returns the number of stand-ins of each class, given the number of people in each.

    A model reveals more about a row the fewer rows it has for each parameter. Pruned trees have about one for each
    category or bin, and clusters have a covariance matrix for each class.
    """
    columns = len(chain.codings)
    rows_needed = _ROWS_PER_COLUMN * columns * max(1.0, columns / _VERY_WIDE)
    highest = max(1.0, _ENOUGH / sizes.sum())
    if chain.clusters is None:
        codes = sum(np.count_nonzero(link.tree.table.any(axis=0)) - 1 for link in chain.links)
        ratios = np.full(len(sizes), (sizes.sum() / (_ROWS_PER_COLUMN * max(codes, 1))) ** 2)
    else:
        numeric = len(chain.clusters.copula.columns)
        ratios = (sizes / min(numeric, _WIDEST) ** 2) ** 2
        highest = min(highest, max(_MOST_OF_CLUSTERS, _MOST_OF_ONE_COLUMN / numeric**2))
    ratios = ratios.clip(np.minimum(sizes / rows_needed, _LOWEST_RATIO), highest)
    return np.asarray(np.ceil(sizes * ratios), np.int64)


def _balanced(chain: Chain, drawn: Cells, classes: Codes, counts: Codes, shares: Array) -> Codes:
    """Chooses `counts` rows of each class, so that their sampling errors cancel in the overall mean of each column.

    These means reveal little, and their errors would keep all players away from the equilibrium. Each row is
    the better one of a pair. The best of more would rarely be a middle row, which would widen a narrow table.
    """
    features = []
    for coding, x, states in zip(chain.codings, drawn.values.T, drawn.states.T, strict=True):
        if coding.marginal is None:
            codes = coding.encode(x, states)
            features += [codes == code for code in np.argsort(-np.bincount(codes))[:_BALANCED_CATEGORIES]]
        else:
            _, median, _, scale = coding.summary
            features.append((coding.reference(x, states) - median) / scale)
    points = np.array(features, np.float64).T
    error = np.zeros(len(features))
    chosen = []
    for c in np.argsort(-shares / counts.clip(1), kind="stable"):  # Later rows weigh less, and correct the earlier.
        rows = np.flatnonzero(classes == c)
        if count := min(counts[c], len(rows)):
            candidates = points[rows]
            changes = (candidates - candidates.mean(axis=0)) * shares[c] / count
            for group in np.array_split(np.arange(len(rows))[: 2 * count], count):
                best = group[candidates.take(group, 0).dot(error).argmin()]
                chosen.append(rows[best])
                error += changes[best]
    return np.sort(np.array(chosen, np.int64))


def _lacking(fields: Sequence[Field], private: Cells, drawn: Cells, label: int) -> Cells:
    """Returns a row of unknown cells for each class and declared category that the `drawn` rows have missed."""
    missed = []
    for j, field in enumerate(fields):
        if j == label or (field.categories and field.variable.common is None):
            wanted, found = (cells.values[cells.states[:, j] == PRESENT, j] for cells in (private, drawn))
            missed += [(j, category) for category in np.setdiff1d(wanted, found)]
    cells = inference.unknown(len(missed), len(fields))
    for row, (j, category) in enumerate(missed):
        cells.values[row, j] = category
        cells.states[row, j] = PRESENT
    return cells
