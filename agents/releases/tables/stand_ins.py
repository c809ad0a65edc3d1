"""The synthetic rows that replace a player's private rows by default.

They are drawn once, from a smooth model that knows no rare value. Their small number is the second protection: however
many messages a receiver collects, it sees this model only through the sampling noise of these rows.
"""

import hashlib
from collections.abc import Callable, Sequence

import numpy as np

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from ....games.variables.variable import FEWEST_ROWS
from ...models.numerics import normalised
from ...models.protocol import Array
from ...models.trees import inference
from ...models.trees.chain import Chain
from ...models.trees.clustered.clustering import MOSTLY
from ...models.trees.coding import Codes
from ...models.trees.training_rows import WeightedRows, joined

_LOWEST_RATIO = 0.7
"""The stand-ins per private row that a class gets at least, if it has enough rows to hide them in its mean."""

_ROWS_PER_COLUMN, _VERY_WIDE = 2, 50
"""A mean hides its rows if there are so many for each column, and proportionally more beyond so many columns."""

_WIDEST = 20
"""Further numeric columns do not lower the number of stand-ins, because their covariances are shrunk instead."""

_ENOUGH = 4000
"""Beyond this number, the stand-ins do not outnumber the private rows."""

_CANDIDATES, _BALANCED_CATEGORIES = 3, 8
"""The rows that are drawn for each stand-in, and the number of a column's categories whose shares are kept."""


def digest_of(rows: WeightedRows) -> int:
    """Returns the seed of the stand-ins. It depends on the rows alone, so that no other seed can remove the noise."""
    known = np.where(rows.cells.states == PRESENT, rows.cells.values, 0.0)
    return int.from_bytes(hashlib.sha256(known.tobytes() + rows.cells.states.tobytes()).digest())


def draw_stand_ins(
    fields: Sequence[Field],
    private: WeightedRows,
    label: int,
    fit: Callable[[WeightedRows, np.random.Generator], Chain],
) -> WeightedRows:
    """Returns stand-ins with the class shares of the private rows. Their weights sum to 1.

    Arguments:
        fields, label: the columns, and the index of the label or −1.
        private: the private rows, whose mean weight is 1.
        fit: fits the smooth model.
    """
    rng = np.random.default_rng(digest_of(private))
    rules = DeclaredRules(fields)
    safe = _without_rare(fields, _without_rare_classes(private.cells, label, rng), label)
    chain = fit(WeightedRows(safe, private.weights), rng)
    classes = _classes(private.cells, label)
    labelled = classes >= 0
    if not labelled.any():
        label = -1
        classes = np.zeros(len(private), np.int64)
        labelled = ~labelled
    shares = np.bincount(classes[labelled], private.weights[labelled]) / private.weights[labelled].sum()

    wanted = _counts(shares * len(private), chain)
    drawn = inference.sample(chain, rules, _CANDIDATES * max(int(wanted.sum()), len(private)) + 200, rng)
    cells = drawn.select(_balanced(chain, drawn, _classes(drawn, label).clip(0), wanted, shares))
    cells = joined(cells, inference.complete(chain, rules, _lacking(fields, private.cells, cells, label), rng))

    classes = _classes(cells, label).clip(0)
    weights = shares[classes] / np.bincount(classes)[classes]
    # The model must not pass its guesses of a column that most rows lack for data.
    unknown = private.cells.states == UNKNOWN
    guessed = unknown[rng.integers(len(private), size=len(weights))] & ((~unknown).mean(axis=0) < MOSTLY)
    cells.states[guessed | [not coding.known for coding in chain.codings]] = UNKNOWN
    return WeightedRows(cells, normalised(weights))


def _counts(sizes: Array, chain: Chain) -> Codes:
    """Returns the number of stand-ins of each class, given the numbers of its private rows.

    A model reveals more about a row the fewer rows it has for each parameter. Pruned trees have a few parameters for
    each column, and clusters have a covariance matrix for each class.
    """
    columns = len(chain.codings)
    rows_needed = _ROWS_PER_COLUMN * columns * max(1.0, columns / _VERY_WIDE)
    ratios = np.full(len(sizes), sizes.sum() / rows_needed)
    if chain.clusters is not None:
        ratios = (sizes / min(len(chain.clusters.copula.columns), _WIDEST) ** 2) ** 2
    ratios = ratios.clip(np.minimum(sizes / rows_needed, _LOWEST_RATIO), max(1.0, _ENOUGH / sizes.sum()))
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


def _without_rare_classes(cells: Cells, label: int, rng: np.random.Generator) -> Cells:
    """Gives each row of a rare class the other cells of a random row, because the class would point to its own."""
    classes = _classes(cells, label)
    is_rare = (classes >= 0) & (np.bincount(classes + 1)[classes + 1] < FEWEST_ROWS)
    if not is_rare.any():
        return cells
    donors = np.arange(len(classes))
    donors[is_rare] = rng.choice(np.flatnonzero(~is_rare | is_rare.all()), is_rare.sum())
    replaced = cells.select(donors)
    replaced.values[:, label] = cells.values[:, label]
    replaced.states[:, label] = cells.states[:, label]
    return replaced


def _without_rare(fields: Sequence[Field], cells: Cells, label: int) -> Cells:
    """Marks rare categories as unknown, and so all numbers of a column that has too few to be smoothed."""
    states = cells.states.copy(order="F")
    for j, field in enumerate(fields):
        is_rare_gap = np.bincount(states[:, j])[states[:, j]] < FEWEST_ROWS
        states[is_rare_gap & (states[:, j] > EMPTY), j] = EMPTY  # These states stand for texts.
        present = np.flatnonzero(states[:, j] == PRESENT)
        if not field.categories and len(present) < FEWEST_ROWS:
            states[present, j] = UNKNOWN
        elif field.categories and not _is_exempt(field, j == label):
            codes = cells.values[present, j].astype(np.int64)
            states[present[np.bincount(codes)[codes] < FEWEST_ROWS], j] = UNKNOWN
    return Cells(cells.values, states)


def _is_exempt(field: Field, is_label: bool) -> bool:
    """Returns whether a column has classes or declared categories, which are generated even if they are rare."""
    return is_label or (bool(field.categories) and field.variable.common is None)


def _classes(cells: Cells, label: int) -> Codes:
    """Returns the class of each row, or −1 if it has none."""
    if label < 0:
        return np.full(len(cells.values), -1)
    return np.where(cells.states[:, label] == PRESENT, cells.values[:, label], -1).astype(np.int64)


def _lacking(fields: Sequence[Field], private: Cells, drawn: Cells, label: int) -> Cells:
    """Returns a row for each exempt category that the `drawn` rows have missed. Its other cells are unknown."""
    missed = []
    for j, field in enumerate(fields):
        if _is_exempt(field, j == label):
            wanted, found = (cells.values[cells.states[:, j] == PRESENT, j] for cells in (private, drawn))
            missed += [(j, category) for category in np.setdiff1d(wanted, found)]
    cells = inference.unknown(len(missed), len(fields))
    for row, (j, category) in enumerate(missed):
        cells.values[row, j] = category
        cells.states[row, j] = PRESENT
    return cells
