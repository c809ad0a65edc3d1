"""Checks the expectations of a published claim against the trials of a study."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Literal

from ....topology._support.values.mappings import by_key
from ...multiple_testing import holm
from ...reports.numbers import number_text
from ..definition.study_file import ClaimSection, Expectation
from ..rows import ReadOnlyRows
from .mean_tests import LEVEL, Difference, SeedValues, compare_means

FINDING_HEADS = ("setting", "metric", "claimed", "measured", "p", "verdict")
"""The headings of `finding_cells`."""

_SAME, _CLOSE = 3.0, 0.05
"""The tolerances within which a mean agrees with a published number.

`_SAME` is a number of standard errors, and `_CLOSE` is a relative difference. Meeting either tolerance is enough.
"""

_Verdict = Literal["agrees", "does not agree", "undecided", "not measured"]


@dataclass(frozen=True)
class ClaimFinding:
    """One expectation of a claim, with the measured value.

    Arguments:
        setting: the setting that was played.
        figure: the column that was compared.
        expected: the claim's expectation for that column, as text.
        measured: the mean over seeds, or None if no trial has a value.
        error: the standard error of that mean, or None for a single seed.
        verdict: `agrees`, `does not agree`, `not measured`, or `undecided` if the difference is within the noise.
        p: the two-sided p-value of the difference from the bound or from the other setting. It is None for `near`,
            and for a single seed.
        adjusted_p: that value with Holm's correction for all tests of the claim.
        digits: the significant digits with which `measured` is shown: those of the claimed number, and at least three.
    """

    setting: str
    figure: str
    expected: str
    measured: float | None
    error: float | None
    verdict: _Verdict
    p: float | None = None
    adjusted_p: float | None = None
    digits: int = 3


def check_claim(claim: ClaimSection, trials: ReadOnlyRows) -> list[ClaimFinding]:
    """Checks each expectation of a published claim against the successful trials of a study.

    A mean counts as above or below a number, or another setting's mean, if `compare_means` finds a significant
    difference. It counts as near a number if it is within three standard errors or within 5 %, unless the
    expectation has a tolerance of its own.

    The claim holds only if all its expectations do, so their agreement needs no correction for multiple comparisons
    (an intersection-union test). A single contradiction refutes it, so contradictions get Holm's correction.
    """
    measured = [_values(trials, expected.where, expected.of) for expected in claim.expected]
    tests = [_test(expected, values, trials) for expected, values in zip(claim.expected, measured, strict=True)]
    ps = {k: test.p for k, test in enumerate(tests) if test is not None and test.p is not None}
    adjusted = dict(zip(ps, holm(list(ps.values())), strict=True))
    return [
        ClaimFinding(
            setting=expected.setting or "every setting",
            figure=expected.of,
            expected=expected.words,
            measured=None if values is None else values.mean,
            error=None if values is None or len(values.by_seed) < 2 else values.error,
            verdict=_verdict(expected, values, tests[k], adjusted.get(k)),
            p=ps.get(k),
            adjusted_p=adjusted.get(k),
            digits=max(3, len(Decimal(f"{expected.near or 0:g}").as_tuple().digits)),
        )
        for k, (expected, values) in enumerate(zip(claim.expected, measured, strict=True))
    ]


def finding_cells(finding: ClaimFinding) -> tuple[str, ...]:
    """Formats a checked expectation as table cells, in the order of `FINDING_HEADS`."""
    error = "" if finding.error is None else f" ± {finding.error:.1g}"
    measured = number_text(finding.measured, f".{finding.digits}g") + error
    p = number_text(finding.p, ".2g")
    return finding.setting, finding.figure.replace("_", " "), finding.expected, measured, p, finding.verdict


def findings_note(findings: Sequence[ClaimFinding]) -> str:
    """Returns a sentence on how the p-values decide the verdicts, or an empty string if there are none."""
    count = sum(finding.p is not None for finding in findings)
    if not count:
        return ""
    text = f"Agreement needs p ≤ {LEVEL} in a two-sided test over seeds, which is paired if the settings share them."
    return text if count == 1 else f"{text} A contradiction needs this after Holm's correction for {count} tests."


def _values(trials: ReadOnlyRows, where: Mapping[str, Any], column: str) -> SeedValues | None:
    """Returns each replicate's mean over the points that match `where`, or None if no replicate has all values."""
    selected = [row for row in trials if all(row.get(key) == value for key, value in where.items())]
    rows = [row for row in selected if isinstance(row.get(column), int | float)]
    points = len({row["point"] for row in rows})
    replicates = by_key((row["replicate"], row) for row in rows)
    # Two means are paired if they come from the same set of seeds.
    means = [
        (frozenset(row["seed"] for row in group), sum(row[column] for row in group) / points)
        for group in replicates.values()
        if len(group) == points
    ]
    return SeedValues.of(means) if means else None


def _test(expected: Expectation, values: SeedValues | None, trials: ReadOnlyRows) -> Difference | None:
    """Tests an inequality. The result is None for `near`, and if one side was not measured."""
    if values is None:
        return None
    if expected.other is not None:
        other = _values(trials, expected.where | expected.other, expected.of)
        return None if other is None else compare_means(values, other)
    bound = expected.above if expected.rises else expected.below
    return None if bound is None else compare_means(values, SeedValues(dict.fromkeys(values.by_seed, bound)))


def _verdict(
    expected: Expectation, values: SeedValues | None, test: Difference | None, adjusted_p: float | None
) -> _Verdict:
    if values is not None and expected.near is not None:
        tolerance = expected.within or max(_SAME * values.error, _CLOSE * abs(expected.near))
        return "agrees" if abs(values.mean - expected.near) <= tolerance else "does not agree"
    if test is None:
        return "not measured"
    if test.p is None or adjusted_p is None:
        return "undecided"
    if (test.mean > 0) == expected.rises:
        return "agrees" if test.p <= LEVEL else "undecided"
    return "does not agree" if adjusted_p <= LEVEL else "undecided"
