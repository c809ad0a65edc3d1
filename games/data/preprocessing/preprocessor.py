"""The fitted preprocessor of one source, which transforms further rows like those of the source."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from ..dataset import Dataset
from ..readers.groups import column_keys
from ..readers.options import arguments_of, naming_options, table_options
from ..readers.sources import RawData
from ..readers.tables.cells import read_cells
from ..reading_rules import DataRules
from ..spec import OWN_FILES, DataSpec, Source
from .agreement.further_rows import file_rows_like, loader_rows_like, restricted, separate_rows_like
from .agreement.pixel_scales import scaled_like
from .columns.columns import Column, Table, key_of
from .columns.known_columns import table_like
from .conversion import converted
from .inferences import Inference, inferences_of
from .matching import with_known_words
from .noise import with_noise
from .targets import target_like


@dataclass(frozen=True, eq=False)
class Preprocessor:
    """What was learned from the rows of a source.

    Arguments:
        source: the source, with the options that read it.
        spec: the specification under which it was fitted.
        template: a data set without rows, which has the variables, the columns and the encoders.
        sheet: the sheet of a workbook that was read.
        inferred: what the specification did not declare, and was therefore taken from the rows.
    """

    source: Source
    spec: DataSpec
    template: Dataset
    sheet: str | None = None
    inferred: tuple[Inference, ...] = ()

    @staticmethod
    def of(raw: RawData, dataset: Dataset, spec: DataSpec) -> "Preprocessor":
        """Returns the preprocessor that has made `dataset` from `raw`; see `fit_transform`."""
        sheet = raw.content.sheet if isinstance(raw.content, Table) else None
        inferred = inferences_of(dataset, raw.source, spec)
        return Preprocessor(raw.source, spec, dataset.select(np.arange(0)), sheet, inferred)

    def transform(self, raw: RawData) -> Dataset:
        """Returns labelled rows, such as test rows, with the variables, categories and scales of the source.

        The rows of a separate source may lack some variables.

        Raises:
            DatasetError: the rows do not fit the variables.
        """
        how = self.spec.preprocessing
        if isinstance(raw.content, Table) and self._knows_columns(raw.content, raw.source):
            return self._known_table(raw.content, raw.source)

        rows = converted(raw, self.spec)
        if self.template.target is not None:
            rows = target_like(rows, self.template)
        if how.separate:
            return separate_rows_like(rows, self.template, self.spec)
        if self.source.kind in OWN_FILES:
            return file_rows_like(rows, self.template, self.spec)
        if ":" in self.source.kind:
            return loader_rows_like(rows, self.template, self.spec)
        return with_known_words(rows, self.template)

    def cells(self, file: Path) -> Table:
        """Reads a new table with the sheet, header, encoding and decimal separator of the source, where they fit."""
        options = self.source.options
        arguments: dict[str, Any] = {"file": file, "decimal": options.get("decimal"), "rules": self._rules}
        usual: dict[str, Any] = {
            "usual_sheet": options.get("sheet") or self.sheet,
            "usual_encoding": options.get("encoding"),
        }
        table = read_cells(**arguments, header=options.get("header"), **usual)
        first_row = {key_of(str(cell)) for cell in table.frame.iloc[0]}
        if options.get("header") is False and first_row & set(map(key_of, self.template.batch.space.names)):
            return read_cells(**arguments, header=True, **usual)
        return table

    def transform_columns(self, table: Table, names: Sequence[str]) -> Dataset:
        """Returns the named variables of a new table. Numbers are clipped to bounds, and a new category is an error."""
        template = restricted(self.template, names)
        known = {column.variable: replace(column, gap_variable=None) for column in template.columns}
        columns = [known.get(v.name) or Column(v.name, v.name, v.kind) for v in template.batch.space]
        options = {key: self.source.options.get(key) for key in ("decimal", "day_first")}
        template = replace(template, columns=tuple(columns))
        return table_like(template, table, {**options, "rules": self._rules}, strict=True)

    def transform_pixels(self, rows: Dataset) -> Dataset:
        """Scales images that are stored as numbers up to 255, if the images of the source were scaled."""
        known = self.template.coding.scales
        scales = {
            name: own for name, own in rows.coding.scales.items() if name in known and own.is_unscaled(known[name])
        }
        how = self.spec.preprocessing
        if not scales or not how.matches_scales or how.noise:
            return rows
        return scaled_like(replace(rows, coding=replace(rows.coding, scales=scales)), self.template, self.spec)

    @property
    def _rules(self) -> DataRules:
        rules: DataRules = table_options(self.spec.preprocessing)["rules"]
        return rules if self.source.rules is None else self.source.rules

    def _knows_columns(self, table: Table, source: Source) -> bool:
        """Returns whether each variable is an ordinary column, whose kind the table might suggest differently."""
        how = self.spec.preprocessing
        if not how.known_test_columns or (how.separate and (source.unlabelled or source.variable)):
            return False
        space = self.template.batch.space
        columns = {column.name for column in self.template.columns if column.variable == column.name}
        if any(v.shape or (v.gap_of or v.name) not in columns for v in space):
            return False
        return not how.separate or len(self._variables_in(table, source)) == len(space.names)

    def _variables_in(self, table: Table, source: Source) -> list[str]:
        """Returns the variables whose columns a table has."""
        present = set(map(key_of, table.frame.columns))
        renamed = {self.template.predicted: source.options.get("label")}
        columns = {v.name: v.gap_of or v.name for v in self.template.batch.space}
        return [name for name, column in columns.items() if key_of(str(renamed.get(column) or column)) in present]

    def _known_table(self, table: Table, source: Source) -> Dataset:
        template = self.template
        present = self._variables_in(table, source)
        if self.spec.preprocessing.joins_plain_tables and template.predicted in present and len(present) > 1:
            template = restricted(template, present)  # As for separate tables, the rows are scored on these columns.
        with naming_options("data.test"):
            rows = table_like(template, table, arguments_of(source, self.spec))
        rows = replace(rows, row_keys=column_keys(table, self.template.row_keys))
        return with_noise(rows, source, self.spec)
