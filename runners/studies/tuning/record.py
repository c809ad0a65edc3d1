"""The record of a study's tuning: the candidates, their validation scores and the choices."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ....topology._support.phrases import counted
from ...reports.numbers import MISSING, with_error


@dataclass(frozen=True)
class Candidate:
    """One candidate for the settings of a method.

    Arguments:
        group: the values of the keys in `tune.for`.
        settings: the experiment keys that the candidate sets.
        value, error: the objective on the validation rows and its standard error over seeds, where they are known.
        failure: the reason why the candidate has no value, or None.
        chosen: whether the trials on the test rows use this candidate.
    """

    group: Mapping[str, Any]
    settings: Mapping[str, Any]
    value: float | None = None
    error: float | None = None
    failure: str | None = None
    chosen: bool = False

    @property
    def text(self) -> str:
        """The settings as `key=value, …`."""
        return ", ".join(f"{key}={_text(value)}" for key, value in self.settings.items()) or "defaults"


@dataclass(frozen=True)
class Tuning:
    """All candidates of a study, with the `objective` by which they were ranked and the number of `seeds` of each."""

    objective: str
    seeds: int
    candidates: tuple[Candidate, ...]

    def chosen(self, values: Mapping[str, Any]) -> Candidate | None:
        """Returns the candidate for the group with these values, or None if all its candidates failed."""
        fitting = (one for one in self.candidates if all(values[key] == value for key, value in one.group.items()))
        return next((one for one in fitting if one.chosen), None)

    @property
    def complete(self) -> bool:
        """Whether a candidate was chosen in every group."""
        return all(self.chosen(one.group) is not None for one in self.candidates)

    @property
    def caption(self) -> str:
        """The title of the table of candidates."""
        seeds = counted(self.seeds, "seed")
        return f"Candidates on the validation rows, {seeds} each, chosen by {self.objective}"

    def cells(self) -> list[list[str]]:
        """Returns the table of candidates as texts. The first row holds the headings."""
        rows = [[*self.candidates[0].group, "settings", "validation", "result"]]
        for one in self.candidates:
            value = MISSING if one.value is None else with_error(one.value, one.error, 2)
            result = "chosen" if one.chosen else f"failed: {one.failure}" if one.failure else ""
            rows.append([*map(_text, one.group.values()), one.text, value, result])
        return rows


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
