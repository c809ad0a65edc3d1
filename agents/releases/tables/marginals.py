"""Differential privacy for tables: noisy marginals of the private rows, and rows drawn from these marginals.

An adaptive release of a table with a target is made by `adaptive.release`. Otherwise the private rows are read once, in
three steps that each use the Gaussian mechanism. The first step computes a histogram of each column. The second step
scores the dependence of each pair of columns. The third step finds the maximum spanning tree of these scores, and
computes a contingency table for each edge. Everything else is post-processing.

Declared rules are post-processing too. They change neither what is measured nor the noise, and private rows that break
them are counted like any others. They only restrict the rows that are drawn from the noisy tables.

Sources: McKenna, Miklau & Sheldon, *Winning the NIST contest*, 2021, for the spanning tree; Zhang et al., *PrivSyn*,
2021, for noisy scores of pairs.
"""

import math
from collections.abc import Mapping, Sequence
from hashlib import blake2b
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games import Privacy
from ....games.data.preprocessing.schemas.allowed import Allowed, mended, refined, spans_between
from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from ....games.privacy import noise_multiplier, queries_of
from ....games.releases.queries import Queries
from ....topology._support.values.shares import row_shares
from ....topology.graph import AnyGraph
from ...models.numerics import totals_by
from ...models.protocol import Array, Indices
from ..estimation.frame import Frame
from .adaptive.histograms import as_shares, column_frames, declared_bounds, lowered_counts, table_codes
from .adaptive.release import adaptive_rows

SHARES = {"columns": 0.3, "scores": 0.1, "pairs": 0.6}
"""The fraction of the privacy budget that is spent on histograms, on pairwise scores and on contingency tables.

Gaussian mechanisms compose exactly by adding their values of 1/σ².
"""

_NEAR = 20
"""The maximum distance between two columns, in positions, at which their dependence is still scored.

The limit exists because each additional score increases the noise on all scores. Pairs that include the label are
always scored.
"""

_FEWEST_BINS, _MOST_BINS, _MOST_GROUPS, _MOST_ROWS = 8, 100, 16, 50_000

_NOISY = 0.25
"""The standard deviation of the noise on a share of the rows above which the owner is told that rows are too few."""

_FLOOR, _FITS = 1e-6, 10
"""The probability of a code that only a rule may require, and the number of rounds of proportional fitting."""

_UNDECLARED = 4.0
"""The bound, in absolute value, that is assumed for a standardised column, or for a column in its frame."""


def private_rows(
    fields: Sequence[Field], cells: Cells, count: int, label: int, budget: Privacy, *, target: int = -1
) -> Cells:
    """Returns synthetic rows that are (ε, δ)-differentially private with respect to adding or removing a row.

    Arguments:
        fields: the columns. Their categories and resolution must be public, and so must their bounds unless the budget
            is adaptive.
        cells: the private rows.
        count: the number of private rows, which is public.
        label: the index of the label column, or −1 if there is no label. Each contingency table includes the label if
            there are enough rows.
        budget: the privacy budget.
        target: the index of the label or of a numeric target, or −1.
    """
    query = (list(fields), count, label, *(["adaptive", target] if budget.adaptive else []))
    queries, rng = queries_of(budget, _words(cells, budget), query)
    if not budget.adaptive:
        return _spanning_tree_rows(fields, {}, cells, count, label, queries, rng)
    frames = column_frames(fields, cells, count, queries)
    if target < 0 or len(fields) < 2:
        return _spanning_tree_rows(fields, frames, cells, count, label, queries.part(queries.left), rng)
    rows = adaptive_rows(fields, frames, cells, count, target, queries, rng)
    rules = DeclaredRules(fields)
    return mended(rules, rows, 1 + (np.arange(len(fields)) != target), rng) if rules else rows


def _spanning_tree_rows(
    fields: Sequence[Field],
    frames: Mapping[int, Frame],
    cells: Cells,
    count: int,
    label: int,
    queries: Queries,
    rng: np.random.Generator,
) -> Cells:
    """Spends the whole budget of `queries`. The bins of the columns in `frames` follow their centres and scales."""
    sigma, width = queries.sigma, len(fields)
    noise = _histogram_noise(width, sigma)
    most = int(np.clip(count / noise, _FEWEST_BINS, _MOST_BINS))
    edges = [_public_bins(field, most, frames.get(j)) for j, field in enumerate(fields)]
    sizes = [len(e) - 1 + field.gap_states for e, field in zip(edges, fields, strict=True)]
    codes = table_codes(edges, cells)

    noisy = [queries.noisy(_histogram(codes, [j], sizes), 1.0, noise) for j in range(width)]
    # The player lacks a column if its histogram is significantly too small.
    known = [one.sum() > min(count / 2, count - 4 * noise * np.sqrt(len(one))) for one in noisy]
    marginals = [_denoised(one, count, noise) for one in noisy]

    pair_noise = sigma * np.sqrt(max(width - 1, 1) / SHARES["pairs"])
    most = int(np.clip(np.sqrt(count / pair_noise / 2), 2, _MOST_GROUPS))
    groups = [
        _grouping(m, 0 if f.categories else len(e) - 1, most, pair_noise / count)
        for m, e, f in zip(marginals, edges, fields, strict=True)
    ]
    coarse = np.stack([np.where(codes[:, j] < 0, -1, g[codes[:, j]]) for j, g in enumerate(groups)], axis=1)
    shares = list(map(totals_by, groups, marginals, strict=True))
    counts = list(map(len, shares))

    # A row changes the L1 distance of a table from a fixed one by at most 1.
    pairs = [(i, j) for j in range(width) for i in range(j) if j - i <= _NEAR or label in (i, j)]
    noise, scores = sigma * np.sqrt(len(pairs) / SHARES["scores"]), {}
    for i, j in pairs:
        distance = np.abs(_histogram(coarse, [i, j], counts) - count * np.outer(shares[i], shares[j])).sum()
        scores[i, j] = float(queries.noisy(np.asarray(distance), 1.0, noise)) - 0.5 * pair_noise * counts[i] * counts[j]

    n = min(count, _MOST_ROWS)
    drawn = np.zeros((n, width), np.int64)
    measured: dict[int, _Measured] = {}
    for parent, column in _spanning_tree(scores, width, max(label, 0)):
        given = [] if parent < 0 else [parent]
        if (
            given
            and label not in (-1, parent)
            and 3 * pair_noise * counts[parent] * counts[column] * counts[label] < count
        ):
            given.append(label)
        table = shares[column][None]
        if given:
            table = _histogram(coarse, [*given, column], counts)
            table = _denoised(queries.noisy(table, 1.0, pair_noise).ravel(), count, pair_noise)
            table = table.reshape(-1, counts[column])
        measured[column] = _Measured(edges[column], marginals[column], groups[column], given, table)
        context, table = _in_context(measured, column, drawn, shares[column])
        drawn[:, column] = _draw(table, context, rng)

    if rules := DeclaredRules(fields):
        lacking = [j for j, field in enumerate(fields) if not known[j] and field.gap is not None]
        return _rows_within(rules, measured, lacking, n, rng)
    values, states = np.zeros((n, width)), np.zeros((n, width), np.int64)
    for j, (field, e) in enumerate(zip(fields, edges, strict=True)):
        fine = _draw((groups[j] == np.arange(counts[j])[:, None]) * (marginals[j] + 1e-12), drawn[:, j], rng)
        k = np.minimum(fine, len(e) - 2)
        values[:, j] = e[k] + rng.random(n) * (e[k + 1] - e[k])
        values[:, j] = np.floor(values[:, j]) if field.stepped else values[:, j]
        states[:, j] = np.where(fine == k, PRESENT, EMPTY + fine - k - 1) if known[j] or field.gap is None else UNKNOWN
    return Cells(values, states)


def fewest_rows(width: int, budget: Privacy) -> int:
    """Returns the number of rows below which the noise on each share of a histogram exceeds `_NOISY`.

    `width` is the number of columns.
    """
    return math.ceil(_histogram_noise(width, noise_multiplier(budget.epsilon, budget.delta)) / _NOISY)


def _histogram_noise(width: int, sigma: float) -> float:
    # A row adds 1 to one cell of each histogram, so k histograms have the sensitivity √k.
    return float(sigma * np.sqrt(width / SHARES["columns"]))


class _Measured(NamedTuple):
    """What was released about one column.

    Arguments:
        edges: the edges of its bins.
        marginal: the probability of each code, `[codes]`.
        groups: the group of each code, `[codes]`.
        given: the columns on which it depends.
        table: the probabilities of the groups of these columns and of its own groups, `[contexts, groups]`.
    """

    edges: Array
    marginal: Array
    groups: Indices
    given: list[int]
    table: Array


def _rows_within(
    rules: DeclaredRules, measured: Mapping[int, _Measured], lacking: Sequence[int], n: int, rng: np.random.Generator
) -> Cells:
    """Draws n rows from the noisy tables, with the declared rules as structural zeros.

    Each column is drawn from the codes that the earlier cells of the row still allow. Its probabilities are then
    rescaled by iterative proportional fitting, so that it keeps its noisy histogram where the rules permit that.
    Rejecting whole rows would instead remove most of the rows that many rules apply to, such as children.

    `lacking` lists the columns that the player does not have.
    """
    fields = rules.fields
    edges = {j: refined(rules, j, one.edges) for j, one in measured.items()}
    spans = {j: spans_between(fields[j], e) for j, e in edges.items()}
    allowed = Allowed(rules, {j: spans[j] for j in rules.places.values()})
    possible, domains = allowed.domains(1), allowed.domains(n)
    for j in domains.keys() & lacking:
        domains[j][:] = spans[j].states == UNKNOWN
    shape = n, len(fields)
    values, states, drawn = np.zeros(shape), np.zeros(shape, np.int64), np.zeros(shape, np.int64)
    order = _rules_first(rules, measured)
    for j in order:
        one, e = measured[j], edges[j]
        # A bin that rules divide shares its probability by width among the parts that any row may have. The last code,
        # the unknown cell, has no probability.
        bins, gaps = np.searchsorted(one.edges, e[:-1], "right") - 1, np.arange(len(one.edges) - 1, len(one.marginal))
        source = np.r_[bins, gaps, 0]
        widths = np.diff(e) * (np.where(possible[j][0, : len(bins)], 1.0, 1e-30) if j in possible else 1.0)
        parts = np.r_[widths / np.bincount(bins, widths)[bins], np.ones(len(gaps)), 0]
        target = (one.marginal[source] + _FLOOR) * parts
        groups, shares = one.groups[source], totals_by(one.groups[source], target)
        context, table = _in_context(measured, j, drawn, shares)

        keys = np.c_[context, np.packbits(domains[j], axis=1)] if j in domains else context[:, None]
        _, first, kinds, counts = np.unique(keys, axis=0, return_index=True, return_inverse=True, return_counts=True)
        p = (row_shares(table) + _FLOOR)[context[first]][:, groups] * target / shares[groups]
        p = (p + 1e-100) * (domains[j][first] if j in domains else spans[j].states != UNKNOWN)
        for _ in range(_FITS):
            p /= p.sum(axis=1, keepdims=True)
            p *= np.clip(target / np.maximum(counts @ p / n, 1e-300), 0.5, 2.0)
        codes = _draw(p, kinds.reshape(-1), rng)
        if j in domains:
            allowed.fix(domains, j, codes)
        low, high = spans[j].low[codes], spans[j].high[codes]
        x = low + rng.random(n) * (high - low + fields[j].stepped)
        values[:, j], drawn[:, j] = np.floor(x) if fields[j].stepped else x, groups[codes]
        states[:, j] = UNKNOWN if j in lacking else spans[j].states[codes]
    return mended(rules, Cells(values, states), np.argsort(order) + 1, rng)


def _in_context(measured: Mapping[int, _Measured], column: int, drawn: Indices, shares: Array) -> tuple[Indices, Array]:
    """Returns the context of each row, and the column's table after fitting it to these contexts and its `shares`.

    A context numbers the groups that were `drawn`, `[n, columns]`, for the columns on which this one depends.
    """
    one = measured[column]
    context = np.zeros(len(drawn), np.int64)
    for i in one.given:
        context = context * (measured[i].groups.max() + 1) + drawn[:, i]
    return context, _fitted(one.table, np.bincount(context, minlength=len(one.table)) / len(drawn), shares)


def _rules_first(rules: DeclaredRules, measured: Mapping[int, _Measured]) -> list[int]:
    """Returns an order for drawing the columns, in which each follows the columns on which it depends.

    Columns that share rules with many others come early, while the rules still leave them free.
    """
    priority = rules.partners().tolist()
    for j in reversed(list(measured)):  # Children come after their parents, which inherit their priority.
        for i in measured[j].given:
            priority[i] = max(priority[i], priority[j])
    return sorted(measured, key=lambda j: -priority[j])


def _words(cells: Cells, budget: Privacy) -> list[int]:
    """Returns a hash of the private rows and the budget as a list of integers."""
    digest = blake2b(np.array([budget.epsilon, budget.delta]).tobytes(), digest_size=32)
    for array in cells:
        digest.update(np.ascontiguousarray(array).tobytes())
    return [int(word) for word in np.frombuffer(digest.digest(), "<u8")]


def _public_bins(field: Field, most: int, frame: Frame | None) -> Array:
    """Returns the bin edges of a column. They depend only on its public declaration, and on its noisy frame.

    In a column with discrete steps, the lower bound, the upper bound and 0 each get a bin of their own.
    """
    if field.categories:
        return np.arange(field.categories + 1.0)
    units, variable = field.units, field.variable
    fallback = (0.0, 99.0) if variable.kind == "count" else np.clip([-_UNDECLARED, _UNDECLARED], *variable.bounds)
    low, high = field.to_steps(
        [fallback[0] if units.low is None else units.low, fallback[1] if units.high is None else units.high]
    )
    if frame is not None:
        ends = frame.restored(np.array([-_UNDECLARED, _UNDECLARED]))
        low, high = (ends.round() if field.stepped else ends).clip(*declared_bounds(field))
    if not field.stepped:
        return np.linspace(low, high, min(most, 32) + 1)
    if high - low < most:
        return np.arange(low, high + 2)
    exact = np.array([low, high, *([0.0] if low < 0 < high else [])])
    return np.unique(np.r_[np.linspace(low, high, min(most, 32) + 1).round(), exact, exact + 1])


def _histogram(codes: Indices, columns: Sequence[int], sizes: Sequence[int]) -> Array:
    """Returns the contingency table of the given columns, counting only rows in which all of them are known."""
    shape, chosen = [sizes[j] for j in columns], codes[:, columns]
    cells = np.ravel_multi_index(tuple(chosen[(chosen >= 0).all(axis=1)].T), shape)
    return np.bincount(cells, minlength=math.prod(shape)).reshape(shape).astype(np.float64)


def _denoised(noisy: Array, count: int, noise: float) -> Array:
    """Converts a noisy histogram into probabilities.

    The noisy counts are replaced by the nearest non-negative counts, and are then normalised. The total of the new
    counts is limited to `count`, the number of private rows.
    """
    total = float(np.clip(noisy.sum(), 1.0, count)) if noise * np.sqrt(len(noisy)) < count / 10 else float(count)
    kept = lowered_counts(noisy, total)
    is_clear = kept > noise
    if is_clear.sum() > 1 and kept[is_clear].sum() > 0.9 * kept.sum():
        kept[~is_clear] = 0.0
    return as_shares(kept)


def _grouping(marginal: Array, ordered: int, most: int, rare: float) -> Indices:
    """Merges the codes of a column into coarser groups for the contingency tables, and returns each code's group.

    The integer codes 0 to `ordered` − 1 stand for numeric bins, and the other codes for categories. Neighbouring bins
    are merged by quantiles, and all rare categories form one group. If there are only a few bins, they are treated
    like categories.
    """
    keys = np.where(marginal >= 3 * rare, np.arange(len(marginal)), -1)
    if ordered > _MOST_GROUPS or (ordered and most < 4):
        bins = marginal[:ordered] / (marginal[:ordered].sum() or 1.0)
        keys[:ordered] = -2 - np.floor((np.cumsum(bins) - bins / 2) * most * (1 - 1e-9))
    return np.unique(keys, return_inverse=True)[1]


def _spanning_tree(scores: dict[tuple[int, int], float], width: int, root: int) -> list[tuple[int, int]]:
    """Returns the edges (parent, column) of the maximum spanning tree of the pairwise scores, in sampling order.

    Each parent comes before its children. The first pair is (−1, root).
    """
    import networkx as nx

    graph: AnyGraph = nx.empty_graph(width)
    graph.add_weighted_edges_from((i, j, score) for (i, j), score in scores.items())
    return [(-1, root), *nx.bfs_edges(nx.maximum_spanning_tree(graph), root)]


def _fitted(table: Array, rows: Array, columns: Array) -> Array:
    """Rescales a contingency table so that its row sums approach `rows` and its column sums approach `columns`.

    The method is iterative proportional fitting.
    """
    table = table + 1e-3 * np.outer(rows + 1e-9, columns + 1e-9)
    for _ in range(10):
        table = table * ((rows + 1e-12) / table.sum(axis=1))[:, None]
        table = table * ((columns + 1e-12) / table.sum(axis=0))
    return table


def _draw(table: Array, context: NDArray[Any], rng: np.random.Generator) -> Indices:
    """Samples an integer code for each row, by systematic sampling. Row i uses the distribution `table[context[i]]`."""
    drawn = np.zeros(len(context), np.int64)
    for value in np.unique(context):
        rows, ends = rng.permutation(np.flatnonzero(context == value)), np.cumsum(table[value])
        targets = (np.arange(len(rows)) + rng.random()) / len(rows) * ends[-1]
        drawn[rows] = np.minimum(np.searchsorted(ends, targets, "right"), len(ends) - 1)
    return drawn
