"""The objective of a study: the column by which it ranks its settings."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..rows import readable_value

type _Row = Mapping[str, Any]

_MOST_NAMED = 4


@dataclass(frozen=True)
class Objective:
    """A column by which a study ranks its settings, and whether higher values are better.

    `failed_points` holds the numbers of the points at which a trial failed. These points are not ranked.
    """

    column: str
    maximise: bool
    failed_points: frozenset[int] = frozenset()

    @staticmethod
    def parse(text: str) -> Objective:
        """Parses `max:COLUMN` or `min:COLUMN`.

        Raises:
            ValueError: the text has another form.
        """
        direction, _, column = (part.strip() for part in text.partition(":"))
        if direction not in ("max", "min") or not column:
            raise ValueError("expected max:COLUMN or min:COLUMN, such as max:accuracy_mean")
        return Objective(column, direction == "max")

    def __str__(self) -> str:
        return f"{'max' if self.maximise else 'min'}:{self.column}"

    def is_known(self, point: _Row) -> bool:
        """Returns whether every trial of a point succeeded and has a value in the objective's column.

        A mean over only some of the seeds would be biased.
        """
        return point["point"] not in self.failed_points and point.get(f"{self.column}_count") == point["trials"]

    def ranked(self, points: Sequence[_Row]) -> list[_Row]:
        """Sorts rows of `Study.points` from the best to the worst. Rows that cannot be ranked come last."""
        return [*self.best_first(points), *(point for point in points if not self.is_known(point))]

    def best_first(self, points: Sequence[_Row]) -> list[_Row]:
        """Returns only the points whose value is known, from the best to the worst."""
        return sorted(filter(self.is_known, points), key=lambda point: point[self.column], reverse=self.maximise)


def trials_text(varied: Sequence[str], rows: Sequence[_Row]) -> str:
    """Returns `trials of …` with the first few settings of these trials, and the number of the other settings."""
    settings = list(dict.fromkeys(setting_text(varied, row) or "the study" for row in rows))
    text = f"trials of {'; '.join(settings[:_MOST_NAMED])}"
    if len(settings) > _MOST_NAMED:
        text += f" and {len(settings) - _MOST_NAMED} more settings"
    return text


def setting_text(varied: Sequence[str], row: _Row) -> str:
    """Returns the values of the varied keys in the row of a point or a trial, as `key=value, …`."""
    return ", ".join(f"{key}={'none' if row[key] is None else readable_value(row[key])}" for key in varied)
