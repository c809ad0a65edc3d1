"""The differences between the settings of a study, corrected for multiple comparisons."""

import itertools
import math
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import final

from ...multiple_testing import holm
from ..rows import Rows, rows_by
from .mean_tests import Difference, SeedValues, compare_means

_MOST_TESTS = 20_000
"""The largest number of pairs for Holm's correction, which tests all of them. More get Bonferroni's correction."""


@final
@dataclass(frozen=True)
class Comparisons:
    """The comparisons of all pairs of settings in one metric.

    The best setting is selected by the same values that are tested, and a reader may select a reference in this way
    too. Any pair can thus be shown, so all pairs count. If the settings are equal, the probability that any of them
    has an adjusted p-value below 5 % is at most 5 %, however many outputs show them.

    Arguments:
        settings: the values of each setting, by the number of its point.
    """

    settings: Mapping[int, SeedValues]

    @staticmethod
    def of(trials: Rows, column: str) -> Comparisons:
        """Returns the comparisons of all points at which these trials have values in a column."""
        points = rows_by([row for row in trials if isinstance(row.get(column), int | float)], "point")
        return Comparisons({k: SeedValues.of((row["seed"], row[column]) for row in at) for (k,), at in points.items()})

    @property
    def count(self) -> int:
        """The number of pairs."""
        return math.comb(len(self.settings), 2)

    @property
    def correction(self) -> str:
        """The correction of the p-values in words, or an empty string if there is nothing to correct."""
        if self.count < 2:
            return ""
        procedure = "Holm" if self.count <= _MOST_TESTS else "Bonferroni"
        return f"{procedure}'s correction for all {self.count:,} pairs of {len(self.settings):,} settings"

    def difference(self, one: int, other: int) -> Difference:
        """Returns the mean at the point `one` minus that at the point `other`."""
        found = compare_means(self.settings[one], self.settings[other], max(self.count, 1))
        adjusted_p = found.p
        if found.p is not None and self.count > _MOST_TESTS:
            adjusted_p = min(1.0, found.p * self.count)
        elif found.p is not None and one != other:
            adjusted_p = self.holm_ps[min(one, other), max(one, other)]
        return replace(found, adjusted_p=adjusted_p, correction=self.correction)

    @cached_property
    def holm_ps(self) -> dict[tuple[int, int], float]:
        """Holm's adjusted p-value of each pair of points, the lower number first. An untested pair has 1."""
        pairs = list(itertools.combinations(sorted(self.settings), 2))
        ps = [compare_means(self.settings[one], self.settings[other]).p for one, other in pairs]
        return dict(zip(pairs, holm([1.0 if p is None else p for p in ps]), strict=True))
