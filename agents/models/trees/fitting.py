"""Fits a `Chain` to the weighted rows of a table."""

import heapq
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal

import numpy as np

from ....games.data.preprocessing.schemas.allowed import Allowed
from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.data.preprocessing.schemas.rules import find_rules
from ....games.metadata.grid import UNKNOWN, Cells, Field
from ....games.variables.variable import FEWEST_ROWS
from ....topology._support.values.mappings import by_position, without
from ..protocol import Array, Indices, Mask
from ..seeding import draw_seed
from .chain import Chain, encode
from .clustered.clustering import Clustering, copula_roles, suits_clusters
from .coding import Coding, fit_codings
from .link import Link, calibrated
from .logistic import Logistic
from .pairs import Coded, analyse_pairs
from .tree import Tree

Rules = Literal["exact", "approximate", "declared"]
"""The rules between columns that a chain keeps; see `TreeModel`."""

_PARENTS = 8
"""The largest number of columns that the tree of a column may split on."""

_BINS = 0.7
"""The factor that sets the number of bins of a numeric column.

The number of bins is this factor times the square root of the number of rows, but at least 6 and at most 32.
"""


def fit_chain(
    fields: Sequence[Field],
    cells: Cells,
    imputed: Cells,
    weights: Array,
    *,
    real: int,
    label: int,
    leaf: float,
    rows: float,
    declared: DeclaredRules,
    rng: np.random.Generator,
    effect_scale: float,
    clustered: bool,
    detected: Rules,
    people: Indices | None,
) -> Chain:
    """Fits the coding and the conditional distribution of every column, and returns the resulting chain.

    Arguments:
        fields: the columns.
        cells: the training rows.
        imputed: the same rows without `UNKNOWN` cells. Imputed cells serve as inputs, but never as targets.
        weights: the weight of each row, `[n]`. The weights sum to the effective number of rows.
        real: the number of private rows. The private rows come before the received rows.
        label: the index of the label column, or −1 if there is no label. The label is sampled last, from a logistic
            regression.
        leaf: the minimum total weight of the rows in a leaf of a tree.
        rows: the number of rows from which the number of bins is chosen.
        declared: the declared rules. Combinations of two codes that they exclude get the probability 0.
        rng: the random generator that breaks ties between splits.
        effect_scale: the scale of the effects of numeric columns on the label; see `Logistic.fit`.
        clustered: whether to draw rows from clusters if these suit the table. They then determine the label.
        detected: which rules are searched for in the rows.
        people: the person of each row if the rows are private. The chain then has no rare number, and less detail.
    """
    smooth = people is not None
    rules = []
    if detected != "declared":
        repeats = 2 if people is None else 2 * FEWEST_ROWS * len(people) // len(np.unique(people))
        rules = find_rules(fields, cells, real, repeats, exact_curves=detected == "exact")
    bins = int(np.clip(_BINS * np.sqrt(rows), 6, 32))
    codings, clipped = fit_codings(fields, cells, weights, rules, bins, real, declared=declared, people=people)
    observed = np.asfortranarray(cells.states != UNKNOWN)
    whole = Cells(np.where(observed, clipped.values, imputed.values), imputed.states)
    data = Coded(codings, encode(codings, whole), observed, weights, real, leaf / 2 if smooth else 0.0)
    strength, allowed = analyse_pairs(data, rules, label)
    order = _drawing_order(codings, strength, label)
    ruled = _declared_masks(declared, codings)
    orders = [(rule.first, rule.second) for rule in rules if rule.kind == "precedes"]
    clustering = None
    inputs, numeric, copula_order = copula_roles(data, order, rules, strength, label)
    if clustered and suits_clusters(data, numeric, label, rows):
        order = copula_order
        clustering = Clustering(data, whole.values, inputs, numeric, label, leaf, rng, smooth=smooth)
        # A class never has a number far from its clusters. Rejecting the near misses would change the class shares.
        for j in set(numeric).difference(rule.first for rule in rules if rule.second == label):
            allowed.pop((min(j, label), max(j, label)), None)
    position = by_position(order)

    links = []
    for j in order:
        earlier = [i for i in strength[j] if position[i] < position[j]]
        parents = [i for i in sorted(earlier, key=lambda i: -strength[j][i])[:_PARENTS] if strength[j][i] > 0]
        if clustering is not None and clustering.determines(j):
            parents = []
        tree = Tree.fit(data, j, parents, leaf, draw_seed(rng))
        pairs = ((i, allowed.get((min(i, j), max(i, j)))) for i in earlier)
        masks = [(i, mask if i < j else mask.T.copy()) for i, mask in pairs if mask is not None]
        masks += [(i, mask) for (i, k), mask in ruled.items() if k == j and position[i] < position[j]]
        logistic = Logistic.fit(data, j, tree, effect_scale) if j == label and clustering is None else None
        factors = np.ones(len(codings[j]))
        if not codings[j].known and (common := fields[j].variable.common):  # An arbitrary one must not be rare.
            factors = np.isin(np.arange(len(factors)), common).astype(np.float64)
        links.append(calibrated(Link(j, tree, logistic, masks, factors), data))
    if clustering is None:
        return Chain(codings, links, orders)
    links = [replace(link, cluster_factors=clustering.factors(link)) for link in links]
    return Chain(codings, links, orders, clustering.clusters(rng))


def _declared_masks(rules: DeclaredRules, codings: Sequence[Coding]) -> dict[tuple[int, int], Mask]:
    """Returns the combinations of codes that the declared rules allow, by ordered pair of columns."""
    if not rules:
        return {}
    spans = {}
    for j in rules.places.values():
        spans[j] = codings[j].spans(rules.bounds(j) if codings[j].base >= 0 else (0.0, 0.0))
        if not codings[j].known:  # Its values are arbitrary, and must not constrain other columns.
            spans[j].states[:] = UNKNOWN
    masks = Allowed(rules, spans).pairs()
    mirrored = {(j, i): mask.T.copy() for (i, j), mask in masks.items()}
    return {pair: mask & mirrored.get(pair, True) for pair, mask in masks.items()} | without(mirrored, *masks)


def _drawing_order(codings: Sequence[Coding], strength: Sequence[Mapping[int, float]], label: int) -> list[int]:
    """Returns the order in which the columns are sampled.

    Each column is placed after a column on which it depends strongly, as in Prim's algorithm for a maximum spanning
    tree.

    A column that is modelled as a difference from a base column comes after that base column. The label comes last.
    """
    order: dict[int, None] = {}

    def place(column: int) -> None:
        unplaced = []
        while column >= 0 and column not in order:
            unplaced.append(column)
            column = codings[column].base
        for j in reversed(unplaced):
            order[j] = None
            for other, value in strength[j].items():
                heapq.heappush(queue, (-value, other))

    queue: list[tuple[float, int]] = []
    for start in sorted(range(len(codings)), key=lambda j: -sum(strength[j].values())):
        heapq.heappush(queue, (0.0, start))
        while queue:
            if (column := heapq.heappop(queue)[1]) != label:
                place(column)
    return [*order, *([label] if label >= 0 else [])]
