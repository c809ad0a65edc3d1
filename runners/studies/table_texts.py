"""The texts that the tables of a study share in the terminal, in the report and in a paper."""

from collections.abc import Sequence
from functools import cached_property
from typing import final

from ...topology.graph import first_names
from ..evaluation.wording import unit_notes
from ..reports.numbers import size_text
from .columns.alone import alone_column
from .columns.cells import NAMING, ColumnTexts
from .columns.declarations import DECLARED, declaration_of
from .columns.method_columns import MESSAGES, METHOD_KEYS, RUN_NAME
from .columns.notes import column_notes
from .results import Study, successful_trials
from .rows import Rows, rows_by
from .variation import full_keys

_MOST_NAMED = 3
"""The largest number of runs, or of values that depend on the seed, that a cell names."""


@final
class TableTexts(ColumnTexts):
    """The texts of a study's tables.

    Attributes:
        points: the rows of `Study.points`, with the names of each setting's runs and method.
    """

    def __init__(self, study: Study) -> None:
        super().__init__(successful_trials(study), study.varied, study._averaged)
        self._study = study
        by_point = rows_by(self.trials, "point")
        self.points = [point | _names_of(by_point[(point["point"],)]) for point in study.points.to_pylist()]

    def renamed(self, names: Sequence[str]) -> list[str]:
        """Returns those of the columns that can be an objective, and whose name is not their heading."""
        return [name for name in names if name in self._averaged and name not in (*NAMING, self.heading(name))]

    @cached_property
    def run_columns(self) -> list[str]:
        """A list with the column that names compared runs, unless the varied key names them all."""
        return [RUN_NAME] if any(point[RUN_NAME] not in (None, point.get("run")) for point in self.points) else []

    @cached_property
    def method_columns(self) -> list[str]:
        """The columns in which the methods of the settings differ, unless they only repeat a varied key."""
        varied = {full: key for key, full in full_keys(self._study).items()}
        columns = []
        for name, key in METHOD_KEYS.items():
            told_apart = [varied[key]] if key in varied else []
            if len(rows_by(self.points, name, *told_apart)) > len(rows_by(self.points, *told_apart)):
                columns.append(name)
        return columns

    def notes(self, names: Sequence[str]) -> list[str]:
        """Returns the notes that a reader of these columns needs, beginning with the method that all settings share."""
        shared = [name for name in METHOD_KEYS if len(rows_by(self.points, name)) == 1 and self.points[0][name]]
        method = "; ".join(f"{DECLARED[name].meaning}: {self.points[0][name]}" for name in shared)
        terms = unit_notes(self._titles.column(name).unit for name in names)
        terms += dict.fromkeys(metric.note for metric in map(declaration_of, names) if metric)
        return list(filter(None, [method, *column_notes(names, self.trials), *terms, self._no_baseline_note(names)]))

    def _no_baseline_note(self, names: Sequence[str]) -> str:
        filled = {name for row in self.trials for name, value in row.items() if value is not None}
        alone = {alone_column(name) for name in filled.intersection(names)}.intersection(self._study.table.column_names)
        return "play.baseline=true adds the scores of training alone" if alone and not alone & filled else ""


def _names_of(trials: Rows) -> dict[str, str | None]:
    """Returns the texts of the columns `NAMING` for the trials of one setting."""
    names: dict[str, str | None] = {}
    for name in NAMING:
        values = dict.fromkeys(str(row[name]) for row in trials if row.get(name) is not None)
        names[name] = first_names(list(values), _MOST_NAMED) or None
    messages = sum(row.get("messages") or 0 for row in trials)
    if messages and names[MESSAGES] in ("parameters", "generators"):  # The size of other messages is given in rows.
        size = sum(row["bytes"] for row in trials) / messages
        names[MESSAGES] = f"{names[MESSAGES]} ({size_text(float(f'{size:.3g}'))})"
    return names
