"""The joint distribution of a table as a chain of conditional distributions, one for each column."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, final

import numpy as np

from ....games.messages.stratified import stratify_by
from ....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells
from ....topology._support.values.mappings import by_key
from ..protocol import Array, Mask
from .clustered.clusters import ClusteredRows, Clusters
from .coding import Codes, Coding
from .link import Link
from .orders import OrderRules

_NEGLIGIBLE = 1e-12
"""A tiny probability that is given to values that the model would never generate.

Without it, the missing cells of rows with such values could not be imputed.
"""


class Drawn(NamedTuple):
    """The result of `Chain.draw`: rows whose unknown cells were sampled, and the importance weights of these rows.

    Arguments:
        cells: the complete rows.
        log_weights: `[n]`, the logarithm of each row's importance weight.
        possible: a mask, `[n]`, of the valid rows. A valid row has only combinations of codes that the model allows,
            and its given cells have a positive probability. The caller checks the `order_rules`.
    """

    cells: Cells
    log_weights: Array
    possible: Mask


@final
@dataclass(frozen=True, eq=False)
class Chain:
    """A fitted model of a table. The model is a product of conditional distributions, one for each column.

    Arguments:
        codings: the coding of each column.
        links: the conditional distributions, in the order in which columns are drawn.
        orders: pairs of column indices (first, second). In each row, the value of the first column must not exceed the
            value of the second column.
        clusters: the clusters, of which one is drawn before all columns, or None.
    """

    codings: Sequence[Coding]
    links: Sequence[Link]
    orders: Sequence[tuple[int, int]]
    clusters: Clusters | None = None

    def draw(self, given: Cells, rng: np.random.Generator, *, density: bool = False, copies: int = 1) -> Drawn:
        """Draws the `UNKNOWN` cells column by column, and weights each row by the likelihood of its other cells.

        Arguments:
            given: the rows, in which the cells to sample are marked `UNKNOWN`.
            rng: the random generator. A stratified generator stratifies the codes within each leaf, and the numeric
                values within each bin.
            density: whether to compute the weights as smoothed densities. If a row is drawn repeatedly, its mean weight
                then estimates the density of its given cells.
            copies: the number of times that each row is drawn. The copies of a row are adjacent in the result.
        """
        if copies > 1:
            given = given.select(np.repeat(np.arange(len(given.values)), copies))
        inputs, log_slopes = _through_curves(self, given, rng, density=density)
        cells, log_weights, possible = self._draw(inputs, rng, density=density, copies=copies)
        if inputs is not given:
            present = given.states == PRESENT
            cells.values[present], cells.states[present] = given.values[present], PRESENT
        return Drawn(cells, log_weights + log_slopes * density, possible)

    def _draw(self, given: Cells, rng: np.random.Generator, *, density: bool, copies: int) -> Drawn:
        values, states = given.values.copy(order="F"), given.states.copy(order="F")
        n, fixed = len(values), given.states != UNKNOWN
        codes = encode(self.codings, given) if fixed.any() else np.zeros(values.shape, np.int64, order="F")
        log_weights, possible, rows = np.zeros(n), np.ones(n, bool), np.arange(n)
        ahead = {} if density else self._masks_ahead(fixed.any(axis=0))
        clustered = None
        if self.clusters is not None:
            posterior = self._posterior(given.select(slice(None, None, copies))) if fixed.any() else None
            clustered = ClusteredRows(self.clusters, posterior, n, rng, density=density)
            log_weights += clustered.log_weights
        for link in self.links:
            j, coding = link.column, self.codings[link.column]
            offset = _offset(self.codings, coding, Cells(values, states))
            leaves = link.tree.leaves(codes)
            p, allowed = link.probabilities(codes, leaves, None if clustered is None else clustered.indices)
            in_bin = None
            if clustered is not None and j in clustered.columns:
                p, in_bin = clustered.place(coding, p, values[:, j], states[:, j], codes)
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
                others = p[gaps] + _NEGLIGIBLE * (link.tree.table.mean(axis=0) + 1e-30)
                filling[gaps] = _pick(others[:, : coding.filled], rng)
            new = drawn | (states[:, j] >= EMPTY)
            if in_bin is None:
                in_bin = (rng if coding.marginal is None else stratify_by(rng, filling)).random(n)
            values[:, j] = np.where(new, coding.decode(filling, in_bin, offset), values[:, j])
            states[:, j] = kinds
            if coding.base >= 0:
                amount = new & (filling < coding.values)
                inside = np.where(amount, np.clip(values[:, j], coding.summary[0], coding.summary[2]), values[:, j])
                possible &= (inside == values[:, j]) | (kinds != PRESENT)
                values[:, j] = inside
        return Drawn(Cells(values, states), log_weights, possible)

    @cached_property
    def order_rules(self) -> OrderRules:
        """The `orders`, arranged for checks and repairs."""
        return OrderRules(self.orders)

    def class_probabilities(self, cells: Cells, prior_ratios: Array | None) -> Array:
        """Returns the probability of each class for each row, `[n, classes]`.

        The label is the last column of the chain. Cells that are unknown do not affect the prediction.
        `prior_ratios`, `[classes]`, multiply the fitted probabilities, which changes the class prior.
        """
        cells, _ = _through_curves(self, cells, None)
        link, codes = self.links[-1], encode(self.codings, cells)
        used = self._known(cells)
        if link.logistic is None:
            assert link.cluster_factors is not None  # the model has checked that there is a label
            p = self._posterior(cells, with_last=False) @ link.cluster_factors
        else:
            whole_path = used[:, np.unique(link.tree.columns)].all(axis=1)
            p = link.logistic.probabilities(codes, link.tree.leaves(codes), np.c_[used, whole_path]) * link.factors
        for column, mask in link.masks:
            p *= np.where(mask[codes[:, column]] | ~used[:, column, None], 1.0, link.novelty)
        p = p[:, : self.codings[link.column].values] + 1e-300
        if prior_ratios is not None:
            p *= prior_ratios
        return np.asarray((1 - link.novelty) * p / p.sum(axis=1, keepdims=True) + link.novelty / p.shape[1])

    def _known(self, cells: Cells) -> Mask:
        """Returns a mask of the cells whose codes mean something to the model, `[n, columns]`."""
        known = (cells.states != UNKNOWN) & [coding.known for coding in self.codings]
        for j, coding in enumerate(self.codings):
            if coding.base >= 0:
                known[:, j] &= cells.states[:, coding.base] != UNKNOWN
        return np.asarray(known)

    def _posterior(self, cells: Cells, *, with_last: bool = True) -> Array:
        """Returns the approximate probability of each cluster given the known cells, `[n, clusters]`."""
        assert self.clusters is not None
        links = self.links if with_last else self.links[:-1]
        return self.clusters.posterior(self.codings, links, cells, encode(self.codings, cells), self._known(cells))

    def _masks_ahead(self, given: Mask) -> dict[int, list[tuple[int, Mask]]]:
        """Collects the constraints that observed columns place on the columns that are sampled before them.

        `given` marks the observed columns. The result maps an earlier column to a list of pairs (later observed column,
        mask). The mask marks the allowed combinations of codes,
        `[codes of the later column, codes of the earlier column]`.
        """
        links = [link for link in self.links if given[link.column] and self.codings[link.column].base < 0]
        return by_key((column, (link.column, mask.T)) for link in links for column, mask in link.masks)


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


def encode(codings: Sequence[Coding], cells: Cells) -> Codes:
    """Returns the code of each cell, `[n, columns]`."""
    codes = np.empty(cells.values.shape, np.int64, order="F")
    for j, coding in enumerate(codings):
        codes[:, j] = coding.encode(cells.values[:, j], cells.states[:, j], _offset(codings, coding, cells))
    return codes


def _pick(p: Array, rng: np.random.Generator) -> Codes:
    """Samples one code for each row of `p`, with probabilities that are proportional to the entries of that row."""
    ends = np.cumsum(p, axis=1)
    return np.asarray((ends > rng.random((len(p), 1)) * ends[:, -1:] * (1 - 1e-15)).argmax(axis=1))
