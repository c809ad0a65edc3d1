"""A published claim as a study: what its authors expect of each setting, beside what was measured."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

from pydantic import Field, model_validator

from ..experiments.built_in import built_in_names, built_in_text
from ..experiments.sections import Section

_SURE = 2.0
"""Standard errors by which a mean has to be on one side of what it is compared with."""


_SAME, _CLOSE = 3.0, 0.05
"""Standard errors, or share of a published number, within which a mean counts as that number."""


class Expectation(Section):
    """What the claim says of one setting: column `of` is above, below or near a number, or above that of another one.

    `where` is the setting, varied key → value. `more_than` and `less_than` name the other one, as far as it differs.
    """

    of: str
    where: dict[str, Any] = Field(default_factory=dict)
    above: float | None = None
    below: float | None = None
    near: float | None = None
    more_than: dict[str, Any] | None = None
    less_than: dict[str, Any] | None = None

    @model_validator(mode="after")
    def _one_comparison(self) -> "Expectation":
        given = (self.above, self.below, self.near, self.more_than, self.less_than)
        if sum(value is not None for value in given) != 1:
            raise ValueError("give one of `above`, `below`, `near`, `more_than` and `less_than`")
        return self

    @property
    def other(self) -> dict[str, Any] | None:
        """The setting that it is compared with; None for a number."""
        return self.more_than if self.less_than is None else self.less_than

    @property
    def rises(self) -> bool:
        """Whether more is expected, and not less."""
        return self.above is not None or self.more_than is not None

    @property
    def words(self) -> str:
        """What is expected, as text."""
        if self.other is not None:
            return f"{'more' if self.rises else 'less'} than with {_setting(self.other)}"
        if self.near is not None:
            return f"{self.near:g}"
        return f"above {self.above:g}" if self.above is not None else f"below {self.below:g}"


class ClaimSection(Section):
    """A claim and where it was published."""

    says: str
    source: str
    expected: list[Expectation] = Field(min_length=1)


@dataclass(frozen=True)
class Finding:
    """One expectation beside what was measured.

    Arguments:
        setting: what was played.
        figure: the column that was looked at.
        expected: what the claim says of it.
        measured: mean over seeds; None if no trial has a value for it.
        error: its standard error; None of a single seed.
        verdict: `agrees`, `does not agree`, `undecided` where the seeds do not tell, or `not measured`.
    """

    setting: str
    figure: str
    expected: str
    measured: float | None
    error: float | None
    verdict: Literal["agrees", "does not agree", "undecided", "not measured"]


def compare(claim: ClaimSection, points: list[dict[str, Any]]) -> list[Finding]:
    """Compares the points of a study with a claim.

    A mean counts as above or below if it is so by two standard errors, and as near a number within three of them, or
    within 5 %. Of a single seed the mean decides.

    Arguments:
        points: rows of `Study.points`.
    """
    return [_finding(expected, points) for expected in claim.expected]


def finding_cells(finding: Finding) -> tuple[str, str, str, str, str]:
    """A finding as the cells of a table: setting, figure, what is claimed, what was measured, verdict."""
    error = "" if finding.error is None else f" ± {finding.error:.1g}"
    measured = "–" if finding.measured is None else f"{finding.measured:.3g}{error}"
    return finding.setting, finding.figure.replace("_", " "), finding.expected, measured, finding.verdict


def claim_names() -> dict[str, str]:
    """The built-in claims: name → what is claimed, sorted."""
    names = built_in_names("studies")
    return {name: said for name, said in names.items() if "\nclaim:\n" in built_in_text("studies", name)}


def _finding(expected: Expectation, points: list[dict[str, Any]]) -> Finding:
    mean, error = _mean(points, expected.where, expected.of)
    spread: float | None = 0.0
    other: float | None
    if expected.near is not None:
        other = expected.near
    elif expected.other is None:
        other = expected.above if expected.above is not None else expected.below
    else:
        other, spread = _mean(points, {**expected.where, **expected.other}, expected.of)
    setting, name = _setting(expected.where) or "every setting", expected.of
    if mean is None or other is None:
        return Finding(setting, name, expected.words, mean, error, "not measured")
    if expected.near is not None:
        agrees = abs(mean - other) <= max(_SAME * (error or 0.0), _CLOSE * abs(other))
        return Finding(setting, name, expected.words, mean, error, "agrees" if agrees else "does not agree")
    ahead = mean - other if expected.rises else other - mean
    if abs(ahead) > _SURE * math.hypot(error or 0.0, spread or 0.0):
        return Finding(setting, name, expected.words, mean, error, "agrees" if ahead > 0 else "does not agree")
    return Finding(setting, name, expected.words, mean, error, "undecided")


def _mean(points: list[dict[str, Any]], where: Mapping[str, Any], column: str) -> tuple[float | None, float | None]:
    """The mean of a column over the points with these settings, and its standard error."""
    here = [p for p in points if all(p.get(key) == value for key, value in where.items())]
    known = [(p[column], p.get(f"{column}_error")) for p in here if p.get(column) is not None]
    if not known:
        return None, None
    errors = [error for _, error in known if error is not None]
    error = math.sqrt(sum(e**2 for e in errors)) / len(known) if len(errors) == len(known) else None
    return sum(value for value, _ in known) / len(known), error


def _setting(where: Mapping[str, Any]) -> str:
    return ", ".join(f"{key.rpartition('.')[2]}={value}" for key, value in where.items())
