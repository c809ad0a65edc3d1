"""The joint distribution of a table as a chain of conditional distributions, one for each column."""

import heapq
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....games.data.preprocessing.schemas.allowed import Allowed
from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.data.preprocessing.schemas.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from ....games.data.preprocessing.schemas.rules import find_rules
from ....games.messages.stratified import stratify_by
from ..protocol import Array
from .coding import Codes, Coding, fit_codings
from .curves import Curve
from .logistic import Logistic
from .marginal import Marginal
from .pairs import Coded, analyse_pairs
from .tree import Tree

_PARENTS = 8
"""The largest number of columns that the tree of a column may split on."""

_BINS = 0.7
"""The factor that sets the number of bins of a numeric column.

The number of bins is this factor times the square root of the number of rows, but at least 6 and at most 32.
"""

_NOVEL = 2.0
"""The pseudo-count, in rows, for values that the model would never generate. It is used in log-densities."""

_NEGLIGIBLE = 1e-12
"""A tiny probability that is given to values that the model would never generate.

Without it, the missing cells of rows with such values could not be imputed.
"""


@final
@dataclass(frozen=True, eq=False)
class Link:
    """The conditional distribution of one column given the columns before it in the chain.

    The distribution is over the column's integer codes, which stand for categories, bins and kinds of missing value.

    Arguments:
        column: the position of the column in the table.
        tree: the decision tree that gives the conditional distribution. For the label column, the tree only provides
            interaction features for `logistic`.
        logistic: the conditional distribution of the label; None for other columns.
        masks: the constraints from earlier columns, as pairs (earlier column, mask). The mask marks the allowed
            combinations of codes, `[codes of the earlier column, codes of this column]`.
        factors: a factor for each code, `[codes]`. The probabilities are multiplied by these factors so that the
            marginal distribution of the column matches the data.
        novelty: the probability of a value that the model would never generate. It is used to evaluate probabilities,
            and not to generate rows.
    """

    column: int
    tree: Tree
    logistic: Logistic | None
    masks: Sequence[tuple[int, NDArray[np.bool_]]]
    factors: Array
    novelty: float = 0.0

    def probabilities(self, codes: Codes, leaves: Codes | None = None) -> tuple[Array, NDArray[np.bool_]]:
        """Returns the distribution of this column's code in each row, given the earlier columns.

        A code is the index of a category, a bin or a kind of missing value. The result is a pair of arrays. The first,
        `[n, codes]`, has the probabilities. The second, `[n]`, is False for rows in which the constraints from earlier
        columns (`masks`) exclude every code. The constraints are ignored for these rows.
        """
        leaves = self.tree.leaves(codes) if leaves is None else leaves
        free = self.tree.table[leaves] if self.logistic is None else self.logistic.probabilities(codes, leaves)
        p = free = free * self.factors
        for column, mask in self.masks:
            p = p * mask[codes[:, column]]
        total = p @ np.ones(p.shape[1])
        possible = total > 0
        if not possible.all():
            p = np.where(possible[:, None], p, free)
            total = p.sum(axis=1)
        return p / total[:, None], possible


class Drawn(NamedTuple):
    """The result of `Chain.draw`: rows whose unknown cells were sampled, and the importance weights of these rows.

    Arguments:
        cells: the complete rows.
        log_weights: `[n]`, the logarithm of each row's importance weight.
        possible: a mask, `[n]`, of the valid rows. A valid row satisfies all constraints that the model learned, and
            its given cells have a positive probability.
    """

    cells: Cells
    log_weights: Array
    possible: NDArray[np.bool_]


@final
@dataclass(frozen=True, eq=False)
class Chain:
    """A fitted model of a table. The model is a product of conditional distributions, one for each column.

    Arguments:
        codings: the coding of each column.
        links: the conditional distributions, in the order in which columns are drawn.
        orders: pairs of column indices (first, second). In each row, the value of the first column must not exceed the
            value of the second column.
    """

    codings: Sequence[Coding]
    links: Sequence[Link]
    orders: Sequence[tuple[int, int]]

    @staticmethod
    def fit(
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
        effect_scale: float = 1.0,
    ) -> "Chain":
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
        """
        rules = find_rules(fields, cells, real)
        bins = int(np.clip(_BINS * np.sqrt(rows), 6, 32))
        codings, clipped = fit_codings(fields, cells, weights, rules, bins, real, declared=declared)
        observed = np.asfortranarray(cells.states != UNKNOWN)
        whole = Cells(np.where(observed, clipped.values, imputed.values), imputed.states)
        data = Coded(codings, _encode(codings, whole), observed, weights, real)
        strength, allowed = analyse_pairs(data, rules, label)
        order = _drawing_order(codings, strength, label)
        position = {column: k for k, column in enumerate(order)}
        ruled = _declared_masks(declared, codings)

        links = []
        for j in order:
            earlier = [i for i in strength[j] if position[i] < position[j]]
            parents = sorted(earlier, key=lambda i: -strength[j][i])[:_PARENTS]
            parents = [i for i in parents if strength[j][i] > 0]
            tree = Tree.fit(data, j, parents, leaf, int(rng.integers(2**31)))
            pairs = ((i, allowed.get((min(i, j), max(i, j)))) for i in earlier)
            masks = [(i, mask if i < j else mask.T.copy()) for i, mask in pairs if mask is not None]
            masks += [(i, mask) for (i, k), mask in ruled.items() if k == j and position[i] < position[j]]
            logistic = Logistic.fit(data, j, tree, effect_scale) if j == label else None
            links.append(_calibrated(Link(j, tree, logistic, masks, np.ones(len(codings[j]))), data))
        return Chain(codings, links, [(rule.first, rule.second) for rule in rules if rule.kind == "precedes"])

    def draw(self, given: Cells, rng: np.random.Generator, *, density: bool = False) -> Drawn:
        """Draws the `UNKNOWN` cells column by column, and weights each row by the likelihood of its other cells.

        Arguments:
            given: the rows, in which the cells to sample are marked `UNKNOWN`.
            rng: the random generator. A stratified generator stratifies the codes within each leaf, and the numeric
                values within each bin.
            density: whether to compute the weights as smoothed densities. If a row is drawn repeatedly, its mean weight
                then estimates the density of its given cells.
        """
        inputs, log_slopes = _through_curves(self, given, rng, density=density)
        cells, log_weights, possible = self._draw(inputs, rng, density=density)
        if inputs is not given:
            present = given.states == PRESENT
            cells.values[present], cells.states[present] = given.values[present], PRESENT
        return Drawn(cells, log_weights + log_slopes * density, possible)

    def _draw(self, given: Cells, rng: np.random.Generator, *, density: bool) -> Drawn:
        values, states = given.values.copy(order="F"), given.states.copy(order="F")
        n, fixed = len(values), given.states != UNKNOWN
        codes = _encode(self.codings, given) if fixed.any() else np.zeros(values.shape, np.int64, order="F")
        log_weights, possible, rows = np.zeros(n), np.ones(n, bool), np.arange(n)
        ahead = {} if density else self._masks_ahead(fixed.any(axis=0))
        for link in self.links:
            j, coding = link.column, self.codings[link.column]
            offset = _offset(self.codings, coding, Cells(values, states))
            leaves = link.tree.leaves(codes)
            p, allowed = link.probabilities(codes, leaves)
            possible &= allowed
            here, drawn = fixed[:, j], ~fixed[:, j]
            if here.any():
                codes[:, j] = coding.encode(values[:, j], states[:, j], offset)
                chance = p[rows, codes[:, j]]
                if coding.marginal is not None:
                    amount = coding.is_amount(values[:, j], states[:, j])
                    if density or coding.base >= 0:  # otherwise this factor is the same for all draws of a row
                        chance = chance * np.where(amount, coding.marginal.density_in_bin(values[:, j] - offset), 1.0)
                if density:
                    broad = coding.broad_density(values[:, j], states[:, j])
                    chance = (1 - link.novelty) * chance + link.novelty * broad
                else:
                    possible &= (chance > 0) | drawn
                    chance = chance + _NEGLIGIBLE
                log_weights += np.where(here, np.log(chance), 0.0)
                if here.all() and (density or not (states[:, j] >= EMPTY).any()):
                    continue
            for later, mask in ahead.get(j, ()):  # proposes only codes that the given cells allow
                q = p * np.where((fixed[:, later] & drawn)[:, None], mask[codes[:, later]], 1.0) + _NEGLIGIBLE * p
                total = q.sum(axis=1)
                p, log_weights = q / total[:, None], log_weights + np.log(total)
            codes[:, j] = np.where(drawn, _pick(p, stratify_by(rng, leaves)), codes[:, j])
            kinds = np.where(codes[:, j] < coding.filled, PRESENT, EMPTY + codes[:, j] - coding.filled)
            filling = codes[:, j].copy()
            if (gaps := np.flatnonzero(kinds != PRESENT)).size:  # a missing cell also gets an imputed value
                others = p[gaps, : coding.filled] + _NEGLIGIBLE * (
                    link.tree.table.mean(axis=0)[: coding.filled] + 1e-30
                )
                filling[gaps] = _pick(others, rng)
            new = drawn | (states[:, j] >= EMPTY)
            in_bin = (rng if coding.marginal is None else stratify_by(rng, filling)).random(n)
            values[:, j] = np.where(new, coding.decode(filling, in_bin, offset), values[:, j])
            states[:, j] = kinds
            if coding.base >= 0:
                amount = new & (filling < coding.values)
                inside = np.where(amount, np.clip(values[:, j], coding.summary[0], coding.summary[2]), values[:, j])
                possible &= (inside == values[:, j]) | (kinds != PRESENT)
                values[:, j] = inside
        for first, second in self.orders:
            both = (states[:, first] == PRESENT) & (states[:, second] == PRESENT)
            possible &= ~both | (values[:, first] <= values[:, second])
        return Drawn(Cells(values, states), log_weights, possible)

    def class_probabilities(self, cells: Cells, prior_ratios: Array | None = None) -> Array:
        """Returns the probability of each class for each row, `[n, classes]`.

        The label is the last column of the chain. Cells that are unknown do not affect the prediction.
        `prior_ratios`, `[classes]`, multiply the fitted probabilities, which changes the class prior.
        """
        cells, _ = _through_curves(self, cells, None)
        link, codes = self.links[-1], _encode(self.codings, cells)
        assert link.logistic is not None  # the model has checked that there is a label
        used = (cells.states != UNKNOWN) & [coding.known for coding in self.codings]
        for j, coding in enumerate(self.codings):
            if coding.base >= 0:
                used[:, j] &= cells.states[:, coding.base] != UNKNOWN
        whole_path = used[:, np.unique(link.tree.columns)].all(axis=1)
        p = link.logistic.probabilities(codes, link.tree.leaves(codes), np.c_[used, whole_path]) * link.factors
        for column, mask in link.masks:
            p *= np.where(mask[codes[:, column]] | ~used[:, column, None], 1.0, link.novelty)
        p = p[:, : self.codings[link.column].values] + 1e-300
        if prior_ratios is not None:
            p *= prior_ratios
        return np.asarray((1 - link.novelty) * p / p.sum(axis=1, keepdims=True) + link.novelty / p.shape[1])

    def state(self) -> dict[str, Any]:
        """Returns a copy of the fitted chain as dictionaries, lists and arrays."""
        return asdict(self)

    @staticmethod
    def load(state: Mapping[str, Any]) -> "Chain":
        """Restores a chain from a result of `state()`."""
        codings = [
            Coding(
                **{
                    **one,
                    "marginal": one["marginal"] and Marginal(**one["marginal"]),
                    "curve": one.get("curve") and Curve(**one["curve"]),
                }
            )
            for one in state["codings"]
        ]
        links = [
            Link(**{**one, "tree": Tree(**one["tree"]), "logistic": one["logistic"] and Logistic(**one["logistic"])})
            for one in state["links"]
        ]
        return Chain(codings, links, [(first, second) for first, second in state["orders"]])

    def _masks_ahead(self, given: NDArray[np.bool_]) -> dict[int, list[tuple[int, NDArray[np.bool_]]]]:
        """Collects the constraints that observed columns place on the columns that are sampled before them.

        `given` marks the observed columns. The result maps an earlier column to a list of pairs (later observed column,
        mask). The mask marks the allowed combinations of codes,
        `[codes of the later column, codes of the earlier column]`.
        """
        ahead: dict[int, list[tuple[int, NDArray[np.bool_]]]] = {}
        for link in self.links:
            for column, mask in link.masks if given[link.column] and self.codings[link.column].base < 0 else ():
                ahead.setdefault(column, []).append((link.column, mask.T))
        return ahead


def _declared_masks(rules: DeclaredRules, codings: Sequence[Coding]) -> dict[tuple[int, int], NDArray[np.bool_]]:
    """Returns the combinations of codes that the declared rules allow, by ordered pair of columns."""
    if not rules:
        return {}
    spans = {}
    for j in rules.places.values():
        spans[j] = codings[j].spans(rules.bounds(j) if codings[j].base >= 0 else (0.0, 0.0))
        if not codings[j].known:  # Its values are arbitrary, and must not constrain other columns.
            spans[j].states[:] = UNKNOWN
    masks = Allowed(rules, spans).pairs()
    return {(i, j): mask & masks.get((j, i), mask.T).T for (i, j), mask in masks.items()} | {
        (j, i): mask.T.copy() for (i, j), mask in masks.items() if (j, i) not in masks
    }


def _offset(codings: Sequence[Coding], coding: Coding, cells: Cells) -> Any:
    base = coding.base
    if base < 0:
        return 0.0
    reference = codings[base].reference(cells.values[:, base], cells.states[:, base])
    return reference if coding.curve is None else coding.curve(reference)


def _through_curves(
    chain: Chain, cells: Cells, rng: np.random.Generator | None, *, density: bool = False
) -> tuple[Cells, Array]:
    """Replaces each given result of a curve by the curve's input, if that input is unknown.

    A sampled input would almost never lead to the given result. Returns the new cells, and the log-Jacobian of this
    change of variables, `[n]`.
    """
    log_slopes = np.zeros(len(cells.values))
    for link in reversed(chain.links):
        j, coding = link.column, chain.codings[link.column]
        if coding.curve is None:
            continue
        rows = coding.is_amount(cells.values[:, j], cells.states[:, j]) & (cells.states[:, coding.base] == UNKNOWN)
        if density:  # the Jacobian is 0 beyond the ends of the curve
            rows &= (coding.curve.y.min() <= cells.values[:, j]) & (cells.values[:, j] <= coding.curve.y.max())
        if rows.any():
            x, slopes = coding.curve.invert(cells.values[rows, j], 0.5 if rng is None else rng.random(rows.sum()))
            marginal = chain.codings[coding.base].marginal
            cells = Cells(cells.values.copy(), cells.states.copy())
            cells.values[rows, coding.base] = x.round() if marginal is not None and marginal.stepped else x
            cells.states[rows, coding.base], cells.states[rows, j] = PRESENT, UNKNOWN
            log_slopes[rows] += np.log(np.maximum(slopes, _NEGLIGIBLE))
    return cells, log_slopes


def _encode(codings: Sequence[Coding], cells: Cells) -> Codes:
    codes = np.empty(cells.values.shape, np.int64, order="F")
    for j, coding in enumerate(codings):
        codes[:, j] = coding.encode(cells.values[:, j], cells.states[:, j], _offset(codings, coding, cells))
    return codes


def _pick(p: Array, rng: np.random.Generator) -> Codes:
    """Samples one code for each row of `p`, with probabilities that are proportional to the entries of that row."""
    ends = np.cumsum(p, axis=1)
    return np.asarray((ends > rng.random((len(p), 1)) * ends[:, -1:] * (1 - 1e-15)).argmax(axis=1))


def _drawing_order(codings: Sequence[Coding], strength: Sequence[Mapping[int, float]], label: int) -> list[int]:
    """Returns the order in which the columns are sampled.

    Each column is placed after a column on which it depends strongly, as in Prim's algorithm for a maximum spanning
    tree.

    A column that is modelled as a difference from a base column comes after that base column. The label comes last.
    """
    order: dict[int, None] = {}

    def place(column: int) -> None:
        if codings[column].base >= 0:
            place(codings[column].base)
        if column not in order:
            order[column] = None
            for other, value in strength[column].items():
                heapq.heappush(queue, (-value, other))

    queue: list[tuple[float, int]] = []
    for start in sorted(range(len(codings)), key=lambda j: -sum(strength[j].values())):
        heapq.heappush(queue, (0.0, start))
        while queue:
            if (column := heapq.heappop(queue)[1]) != label:
                place(column)
    return [*order, *([label] if label >= 0 else [])]


def _calibrated(link: Link, data: Coded) -> Link:
    """Adjusts a column's conditional distribution, `link`, so that each code is as frequent as in the training rows.

    Iterative proportional fitting finds a factor for each code, so that the expected weight of the code equals its
    weight in the data. The result is a copy of `link` with these factors. The copy also has an estimate of `novelty`,
    the probability of a value that the model would never generate.
    """
    j, coding = link.column, data.codings[link.column]
    rows = np.flatnonzero(data.observed[:, j])
    if not len(rows):
        return replace(link, novelty=1.0)
    weights, factors = data.weights[rows], link.factors
    total = np.bincount(data.codes[rows, j], weights, len(coding))
    if link.masks or link.logistic is not None or len(link.tree.table) > 1:
        p = link.probabilities(data.codes if len(rows) == len(data.codes) else data.codes[rows])[0]
        for _ in range(4):
            expected = (weights / (p @ factors)) @ p * factors
            factors = factors * np.clip(total / np.maximum(expected, 1e-300), 0.2, 5.0)
    unseen = (
        (np.bincount(data.codes[rows, j]) == 1).sum() / len(rows)
        if coding.marginal is None
        else coding.marginal.novelty
    )
    return replace(link, factors=factors, novelty=float(min(0.5, unseen + _NOVEL / (total.sum() + 2))))
