"""The texts on the axes and in the legend of one figure."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import Any

from ....topology._support.units import is_quantity
from ...engines.clocks import Clock
from ..columns.clock_columns import clocks_of
from ..columns.titles import axis_title, distance_units, reference_of
from ..columns.units import split_unit
from ..definition.study_file import FigureSection
from ..results import Rows, Study
from ..variation import full_keys

_PREPOSITIONS = ("to", "of", "on", "with", "since")


@dataclass(frozen=True)
class Labels:
    """The labels of columns in one figure.

    Arguments:
        custom: the labels that the study file gives, by column. They replace the default ones.
        clocks: the clocks of the trials that are shown, which determine the units of time.
        reference: the name of the state from which the models' distances are measured, such as `equilibrium`.
        full_keys: the dotted key of each varied key that the study file abbreviates, such as `samples`.
        is_mmd: whether the distances of all trials are a maximum mean discrepancy.
    """

    custom: Mapping[str, str]
    clocks: Collection[Clock] = ()
    reference: str = "equilibrium"
    full_keys: Mapping[str, str] = field(default_factory=dict)
    is_mmd: bool = False

    @staticmethod
    def of(study: Study, section: FigureSection, rows: Rows) -> "Labels":
        """Returns the labels of a figure that shows the given trials."""
        is_mmd = distance_units(rows) == {"MMD"}
        return Labels(section.labels, clocks_of(rows), reference_of(rows), full_keys(study), is_mmd)

    def axis(self, column: str, unit: str = "") -> str:
        """Returns the axis label of a column. If `unit` is given, it replaces the unit in the default label."""
        label = self.custom.get(column) or axis_title(self.full_keys.get(column, column), self.clocks, self.reference)
        if self.is_mmd and not unit and split_unit(label)[1] == "RMS":
            unit = "MMD"
        return f"{split_unit(label)[0]} ({unit})" if unit and column not in self.custom else label

    def setting(self, column: str | None, rows: Rows) -> str:
        """Returns the label of a column whose values appear as text, for example in a legend or at ticks.

        The label omits the unit if the values already include one, as `10 ms` does.
        """
        if column is None:
            return ""
        own_units = any(is_quantity(row[column]) and row[column].rstrip()[-1].isalpha() for row in rows)
        return split_unit(self.axis(column))[0] if own_units and column not in self.custom else self.axis(column)

    def shared(self, columns: Sequence[str]) -> tuple[str, list[str]]:
        """Returns the label of an axis that several columns share, and a legend entry for each column.

        >>> Labels({}).shared(["variance_measured", "variance_predicted"])
        ('variance of the models', ['measured', 'predicted'])
        >>> Labels({}).shared(["distance_own_data", "distance_all_data"])
        ('distance (RMS)', ['own data', "all players' data"])
        >>> Labels({"measured_rate": "slope"}).shared(["measured_rate", "predicted_rate"])
        ('slope', ['measured', 'predicted'])
        """
        titles = [self.axis(column) for column in columns]
        if len(titles) == 1:
            return titles[0], titles
        if [column for column in columns if column in self.custom] == [columns[0]]:
            defaults = replace(self, custom={}).shared(columns)[1]
            if defaults == ["measured", "predicted"]:  # The label names the quantity, and not one of the two series.
                return titles[0], defaults
        names, units = zip(*(split_unit(title.removeprefix("predicted ")) for title in titles), strict=True)
        if len(set(units)) > 1:
            return "value (units in the legend)", titles
        unit = f" ({units[0]})" if units[0] else ""
        aligned = zip(*(name.split() for name in names), strict=False)
        common = [words[0] for words in takewhile(lambda words: len(set(words)) == 1, aligned)]
        if not common:
            return f"value{unit}", [split_unit(title)[0] for title in titles]
        if " ".join(common) not in names:  # the axis label must not end in the middle of a phrase
            common = common[: max((k for k, word in enumerate(common) if k and word in _PREPOSITIONS), default=None)]
        entries = []
        for title, name in zip(titles, names, strict=True):
            rest = name.split()[len(common) :]
            rest = rest[1:] if len(rest) > 1 and rest[0] in _PREPOSITIONS else rest
            entries.append(" ".join(["predicted", *rest] if title.startswith("predicted ") else rest) or "measured")
        return " ".join(common) + unit, entries if len(set(entries)) == len(entries) else list(columns)


def value_text(value: Any) -> str:
    """Returns the value of a setting as it appears in a legend or at a tick.

    >>> [value_text(value) for value in (0.0, 0.25, None, "ring")]
    ['0', '0.25', 'none', 'ring']
    """
    if value is None or isinstance(value, bool):
        return str(value).lower()
    return f"{value:.12g}" if isinstance(value, float) else str(value)
