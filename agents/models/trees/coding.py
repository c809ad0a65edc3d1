"""The encoding of a table column as integer codes.

There is one code for each category or bin, for each sentinel value (such as −999), and for each kind of missing value.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, final

import numpy as np

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules, Spans
from ....games.data.preprocessing.schemas.rules import WINDOW, Rule, comparable
from ....games.metadata.common_values import common_numbers
from ....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from ....games.variables.common_numbers import CommonNumbers
from ....topology._support.values.mappings import by_key
from ..protocol import Array, Indices, Mask
from .curves import Curve, derives_from, fit_curves
from .knots import after, inner_range
from .marginal import Marginal, holds_codes, isolate

Codes = Indices

_FREQUENT = 0.1
"""The minimum frequency at which a single value, such as 0, is modelled separately from the rest of its column."""


@final
@dataclass(frozen=True, eq=False)
class Coding:
    """Translates between the cells of one column and integer codes, which stand for categories or bins.

    Arguments:
        values: the number of codes for ordinary values (categories or bins). These codes come first.
        sentinels: the outlying values that occur repeatedly, such as −999. Their codes follow the codes of the ordinary
            values.
        gaps: the number of codes for missing values. These codes come last.
        marginal: the distribution of a numeric column and its bins, or None for a categorical column.
        base: the index of a column whose value is subtracted from this column before binning, or −1 for no such column.
            For example, an admission date may be subtracted from a discharge date.
        summary: the lowest value, the median, the highest value and the scale of the column.
        known: whether any training row had information about the column.
        curve: the function that is applied to the base column before it is subtracted, if any.
    """

    values: int
    sentinels: Array
    gaps: int
    marginal: Marginal | None = None
    base: int = -1
    summary: tuple[float, float, float, float] = (0.0, 0.0, 0.0, 1.0)
    known: bool = True
    curve: Curve | None = None

    def __len__(self) -> int:
        return self.values + len(self.sentinels) + self.gaps

    @property
    def filled(self) -> int:
        """The number of codes that do not stand for a missing value."""
        return self.values + len(self.sentinels)

    @cached_property
    def apart(self) -> Mask:
        """A mask, `[codes]`, that is True for every code that is not an ordinary numeric bin.

        These are the codes of categories, frequent single values, sentinels and missing values.
        """
        apart = np.ones(len(self), bool)
        if self.marginal is not None:
            apart[: self.values] = self.marginal.single & (self.marginal.shares >= _FREQUENT)
        return apart

    @cached_property
    def groups(self) -> Array:
        """The sets of codes that are tested for combinations that never occur, as a 0/1 matrix `[sets, codes]`.

        A code is the index of a category, a bin or a kind of missing value. A set is a single code of this column, or a
        union of codes such as all non-zero values. The model tests whether each set ever occurs in the same row as the
        codes of another column.
        """
        codes, alone = np.arange(len(self)), self.apart
        unions = [~alone, *([codes < self.filled, codes >= self.filled] if self.gaps else [])]
        return np.vstack([np.eye(len(self))[alone], *(one for one in unions if one.sum() > 1)], dtype=np.float64)

    def spans(self, bounds: tuple[float, float]) -> Spans:
        """Returns the range of values that each code generates. A code of a difference may have any within `bounds`."""
        low = high = np.arange(self.values, dtype=np.float64)
        if self.base >= 0:
            low, high = (np.full(self.values, bound) for bound in bounds)
        elif self.marginal is not None:
            low, high = (self.marginal.draw(np.arange(self.values), np.full(self.values, u)) for u in (0.0, 1.0))
        others = np.r_[self.sentinels, np.zeros(self.gaps)]
        states = np.r_[np.full(self.filled, PRESENT), EMPTY + np.arange(self.gaps)]
        return Spans(np.r_[low, others], np.r_[high, others], states)

    def reference(self, x: Array, states: Codes) -> Array:
        """Returns this column's values, with its median in place of missing values and sentinels such as −999.

        If another column is modelled as a difference from this column, these are the values that are subtracted.
        """
        return np.where(self.is_amount(x, states), x, self.summary[1])

    def is_amount(self, x: Array, states: Codes) -> Mask:
        """Returns a mask of the cells whose value is neither missing nor a sentinel such as −999."""
        present = states == PRESENT
        return np.asarray(present & ~np.isin(x, self.sentinels) if len(self.sentinels) else present)

    def encode(self, x: Array, states: Codes, offset: Any = 0.0) -> Codes:
        """Returns the code of each cell. The code of an `UNKNOWN` cell is arbitrary."""
        codes = x.astype(np.int64) if self.marginal is None else self.marginal.bin_of(x - offset)
        for k, sentinel in enumerate(self.sentinels):
            codes = np.where(x == sentinel, self.values + k, codes)
        return np.where(states >= EMPTY, self.filled + states - EMPTY, codes)

    def decode(self, codes: Codes, uniform: Array, offset: Any) -> Array:
        """Converts codes (indices of categories or bins) back to values. A value within a bin is drawn at random.

        The codes of missing values are not allowed.
        """
        if self.marginal is None:
            return codes.astype(np.float64)
        x = self.marginal.draw(np.minimum(codes, self.values - 1), uniform) + offset
        for k, sentinel in enumerate(self.sentinels):
            x = np.where(codes == self.values + k, sentinel, x)
        return np.asarray(x)

    def broad_density(self, x: Array, states: Codes) -> Array:
        """Returns a fallback density that is positive everywhere: uniform over categories, and Cauchy over numbers."""
        if self.marginal is None:
            return np.full(len(x), 1 / len(self))
        _, centre, _, scale = self.summary
        z = np.clip((x - centre) / scale, -1e100, 1e100)
        density = 1 / (np.pi * scale * (1 + z**2))
        return np.asarray(np.where(states >= EMPTY, 1.0, density) / (1 + self.gaps))


def fit_codings(
    fields: Sequence[Field],
    cells: Cells,
    weights: Array,
    rules: Sequence[Rule],
    bins: int,
    real: int,
    *,
    declared: DeclaredRules,
    people: Indices | None,
) -> tuple[list[Coding], Cells]:
    """Chooses the codes of all columns.

    Arguments:
        fields: the columns.
        cells, weights: the training rows, and the weight of each row.
        rules: the rules that hold in these rows. The bins are chosen so that each dependency can be expressed in codes.
        bins: the number of bins of an ordinary numeric column.
        real: the number of private rows. The private rows come before the received rows.
        declared: the declared rules. A bin begins wherever the result of one of their checks changes.
        people: the person of each row if the rows are private. No coding then reproduces a rare number.

    Returns:
        A pair. The first element holds the coding of each column. The second element is a copy of the training rows. In
        this copy, an isolated outlier is clipped if it occurs only once.
    """
    values, present = cells.values.copy(order="F"), cells.states == PRESENT
    sentinels, amounts = [np.zeros(0)] * len(fields), present.copy()
    exact = {k for rule in rules if rule.kind == "determines" for k in rule[1:3]}
    bands = by_key((rule.first, rule.second) for rule in rules if rule.kind == "bands")
    exact = exact.union(*bands.values())
    commons = [CommonNumbers()] * len(fields)
    summaries = []
    for j, field in enumerate(fields):
        rows = present[:, j]
        if not field.categories and rows.any():
            owners = None if people is None else people[rows]
            commons[j] = field.variable.numbers or _own_numbers(field, values[rows, j], owners)
            if j not in exact:
                values[rows, j], sentinels[j] = isolate(
                    values[rows, j], stepped=field.stepped, common=commons[j], people=owners
                )
                amounts[:, j] &= ~np.isin(values[:, j], sentinels[j])
        summaries.append(_summary(field, values[amounts[:, j], j], None if people is None else commons[j]))
    curves = fit_curves(fields, cells, amounts, rules, exact.union(bands), real)
    bases = {j: base for j, (base, _) in curves.items()}

    ordered = [(rule.first, rule.second) for rule in rules if rule.kind == "precedes"]
    partners = by_key([*ordered, *((second, first) for first, second in ordered)])

    codings = []
    for j, field in enumerate(fields):
        known, rows = bool((cells.states[:, j] != UNKNOWN).any()), amounts[:, j]
        if field.categories:
            codings.append(Coding(field.categories, sentinels[j], field.gap_states, known=known))
            continue
        x, w = (values[rows, j], weights[rows]) if rows.any() else (np.array(summaries[j][1:2]), np.ones(1))
        base = -1 if j in exact or j in bands else _base(j, fields, values, amounts, summaries, partners.get(j, []))
        base, curve = curves.get(j, (-1 if derives_from(base, j, bases) else base, None))
        cuts = [_band_starts(values, present, j, band) for band in bands.get(j, [])]
        if curve is not None:
            inputs = np.where(amounts[:, base], cells.values[:, base], summaries[base][1])
            rows = rows & (cells.states[:, base] != UNKNOWN) & (curve.covers(inputs) | ~amounts[:, base])
            x, w = cells.values[rows, j] - curve(inputs[rows]), weights[rows]
        elif base >= 0:
            bases[j] = base
            x = x - np.where(amounts[rows, base], values[rows, base], summaries[base][1])
        else:
            cuts.append(declared.cuts(j))
        owners = None if people is None or not rows.any() else people[rows]
        common = commons[j]
        if base >= 0:
            common = _own_numbers(field, x, owners)
            cuts.append(_range_of_differences(x, amounts[rows, base], stepped=field.stepped))
        marginal = Marginal.fit(
            x,
            w,
            stepped=field.stepped,
            bins=bins,
            cuts=np.concatenate([[], *cuts]),
            exact=j in exact,
            real=int(rows[:real].sum()),
            common=common,
            people=owners,
        )
        codings.append(
            Coding(len(marginal), sentinels[j], field.gap_states, marginal, base, summaries[j], known, curve)
        )
    return codings, Cells(values, cells.states)


def _own_numbers(field: Field, x: Array, people: Indices | None) -> CommonNumbers:
    """Returns what private numbers have in common, for a column about which the game has decided nothing."""
    return CommonNumbers() if people is None else common_numbers(x, people, stepped=field.stepped)


def _range_of_differences(x: Array, has_base: Mask, *, stepped: bool) -> Array:
    """Returns the cuts that keep true differences apart from those to the placeholder of a missing base value."""
    if has_base.all() or not has_base.any():
        return x[:0]
    return np.array([x[has_base].min(), after(x[has_base].max(), stepped=stepped)])


def _summary(field: Field, x: Array, private: CommonNumbers | None) -> tuple[float, float, float, float]:
    """Returns the lowest value, the median, the highest value and the scale of a column, for `Coding.summary`.

    If the column has no numeric values, the lowest value, the median and the highest value are all set to the mean of a
    standardised column. The range of `private` values follows from what they have in common.
    """
    if field.categories or not len(x):
        centre, one = field.to_steps(np.clip([0.0, 1.0], *field.variable.bounds)).tolist()
        return centre, centre, centre, max(one - centre, 1.0)
    low, high = inner_range(x, stepped=field.stepped)
    if private is not None and (known := private.bounds + private.frequent):
        low = min(known)
        high = max(known)
    ordered = np.sort(x)
    middle = float(ordered[max(len(x) // 2 - 1, 0) : len(x) // 2 + 1].mean())
    scale = float(np.abs(x - middle).mean()) or 1.0
    return low, round(middle) if field.stepped else middle, high, max(scale, 1.0) if field.stepped else scale


def _band_starts(values: Array, present: Mask, number: int, band: int) -> Array:
    """Returns the thresholds at which a numeric column passes from one band to the next.

    The column `band` is a binned version of the column `number`, as an age group is of an age. The thresholds are the
    smallest value of `number` in each band except the first.
    """
    both = values[present[:, number] & present[:, band]][:, [number, band]]
    both = both[np.argsort(both[:, 0])]
    return np.asarray(both[1:, 0][np.diff(both[:, 1]) != 0])


def _base(
    j: int,
    fields: Sequence[Field],
    values: Array,
    amounts: Mask,
    summaries: Sequence[tuple[float, ...]],
    partners: Sequence[int],
) -> int:
    """Chooses a base column for column j, so that the difference between the two is modelled instead of j itself.

    Returns the index of the candidate whose difference from j has the smallest spread, or −1 if no difference is
    clearly easier to model than j.

    The candidates are the `partners`, which are always below or always above column j. If j is a date column, the
    nearby date columns are candidates too. A base column must have fewer missing values than j, or as many and a lower
    median, so the choices cannot form a cycle.
    """
    is_date = fields[j].units.unit == "date"
    candidates = set(partners)
    if is_date:
        near = range(max(0, j - WINDOW), min(len(fields), j + WINDOW + 1))
        candidates |= {i for i in near if comparable(fields[i], fields[j])}
    x = values[amounts[:, j], j]
    if not candidates or len(x) < 4:
        return -1
    counts = np.unique(x, return_counts=True)[1]
    if counts.max() > max(_FREQUENT * len(x), 3) or (holds_codes(counts) and not is_date):
        return -1  # adding a difference would not reproduce these values exactly
    best, least = -1, 0.5 * summaries[j][3]
    for i in sorted(candidates):
        if (-amounts[:, i].sum(), summaries[i][1], i) < (-len(x), summaries[j][1], j):
            differences = x - np.where(amounts[amounts[:, j], i], values[amounts[:, j], i], summaries[i][1])
            if (spread := np.abs(differences - np.median(differences)).mean()) < least:
                best, least = i, spread
    return best
