"""The texts on the axes and in the legend of one figure."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any

from ....agents.metrics.declaration import Heading
from ....topology._support.units import is_quantity
from ..columns.titles import Titles, written_heading
from ..rows import Rows, readable_value

_PREPOSITIONS = ("to", "of", "on", "with", "since")


@dataclass(frozen=True)
class Labels:
    """The labels of columns in one figure.

    Arguments:
        custom: the labels that the study file gives, by column. They replace the default ones.
        titles: the default labels.
        full_keys: the dotted key of each varied key that the study file abbreviates, such as `samples`.
    """

    custom: Mapping[str, str]
    titles: Titles = field(default_factory=Titles)
    full_keys: Mapping[str, str] = field(default_factory=dict)

    def axis(self, column: str, unit: str = "") -> str:
        """Returns the axis label of a column. If `unit` is given, it replaces the unit in the default label."""
        default = self._default(column)
        return self.custom.get(column) or str(default._replace(unit=unit or default.unit))

    def setting(self, column: str | None, rows: Rows) -> str:
        """Returns the label of a column whose values appear as text, for example in a legend or at ticks.

        The label omits the unit if the values already include one, as `10 ms` does.
        """
        if column is None:
            return ""
        own_units = any(has_unit(row[column]) for row in rows)
        return _without_unit(self._default(column)) if own_units and column not in self.custom else self.axis(column)

    def shared(self, columns: Sequence[str]) -> tuple[Heading, list[str]]:
        """Returns the label of an axis that several columns share, and a legend entry for each column.

        >>> print(*Labels({}).shared(["variance_measured", "variance_predicted"]))
        variance of the models ['measured', 'predicted']
        >>> print(*Labels({}).shared(["distance_own_data", "distance_all_data"]))
        distance (RMS) ['own data', "all players' data"]
        >>> print(*Labels({"measured_rate": "slope"}).shared(["measured_rate", "predicted_rate"]))
        slope ['measured', 'predicted']
        """
        headings = [self._heading(column) for column in columns]
        if len(headings) == 1:
            return headings[0], [str(headings[0])]
        first, last = self._default(columns[0]), self._default(columns[-1])
        is_pair = [self._default(column).is_prediction for column in columns] == [False, True]
        if is_pair and first.name.startswith(last.name) and first.unit == last.unit and columns[1] not in self.custom:
            return headings[0], ["measured", "predicted"]
        names, units, _ = zip(*headings, strict=True)
        if len(set(units)) > 1:
            return Heading("value", "units in the legend"), list(map(str, headings))
        aligned = zip(*(name.split() for name in names), strict=False)
        common = [words[0] for words in takewhile(lambda words: len(set(words)) == 1, aligned)]
        if not common:
            return Heading("value", units[0]), list(map(_without_unit, headings))
        if " ".join(common) not in names:  # the axis label must not end in the middle of a phrase
            common = common[: max((k for k, word in enumerate(common) if k and word in _PREPOSITIONS), default=None)]
        entries = []
        for heading in headings:
            rest = heading.name.split()[len(common) :]
            rest = rest[1:] if len(rest) > 1 and rest[0] in _PREPOSITIONS else rest
            entries.append(" ".join(["predicted", *rest] if heading.is_prediction else rest) or "measured")
        return Heading(" ".join(common), units[0]), entries if len(set(entries)) == len(entries) else list(columns)

    def _heading(self, column: str) -> Heading:
        label = self.custom.get(column)
        return written_heading(label) if label else self._default(column)

    def _default(self, column: str) -> Heading:
        return self.titles.axis(self.full_keys.get(column, column))


def _without_unit(heading: Heading) -> str:
    return str(heading._replace(unit=""))


def value_text(value: Any) -> str:
    """Returns the value of a setting as it appears in a legend or at a tick.

    >>> [value_text(value) for value in (0.0, 0.25, None, "ring")]
    ['0', '0.25', 'none', 'ring']
    """
    if value is None or isinstance(value, bool):
        return str(value).lower()
    return f"{value:.12g}" if isinstance(value, float) else str(readable_value(value))


def has_unit(value: Any) -> bool:
    """Returns whether the value of a setting is a number with a unit, such as `10 ms`."""
    return is_quantity(value) and value.rstrip()[-1].isalpha()
