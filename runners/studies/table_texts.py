"""The texts that the tables of a study share in the terminal, in the report and in a paper."""

from collections.abc import Sequence
from functools import cached_property
from typing import final

from ..answers.wording import unit_notes
from .columns.cells import NAMING, ColumnTexts
from .columns.declarations import DECLARED, declaration_of
from .columns.notes import column_notes
from .columns.run_columns import METHOD_KEYS
from .definition.varied_keys import full_keys
from .results import Study, successful_trials
from .rows import rows_by


@final
class TableTexts(ColumnTexts):
    """The texts of a study's tables, with their notes."""

    def __init__(self, study: Study) -> None:
        super().__init__(successful_trials(study), study.points.to_pylist(), study.varied, study._averaged)
        self._study = study

    def renamed(self, names: Sequence[str]) -> list[str]:
        """Returns those of the columns that can be an objective, and whose name is not their heading."""
        return [name for name in names if name in self._averaged and name not in (*NAMING, self.heading(name))]

    @cached_property
    def method_columns(self) -> list[str]:
        """The columns in which the methods of the settings differ, unless they only repeat a varied key."""
        varied = {full: key for key, full in full_keys(self._study.file).items()}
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
        return list(filter(None, [method, *column_notes(names, self.trials), *terms]))
