"""The fitted preprocessor of one source, which transforms further rows like those of the source."""

from collections.abc import Container
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from ....topology._support.values.mappings import only
from ...metadata.inferences import Inference
from ...metadata.same_encoders import require_same_encoders
from ...variables.variable import is_text
from ..dataset import Dataset, values_by_name
from ..errors import DatasetCorrupt, abridged
from ..readers.arrays.conversion import dataset_of_arrays
from ..readers.groups import column_keys
from ..readers.media import variables
from ..readers.media.paired import column_values, media_columns
from ..readers.media.values import RawValues
from ..readers.options import arguments_of, encoders_of, naming_options
from ..readers.sources import RawData
from ..spec import OWN_FILES, DataSpec, Source
from ..values import Values
from .agreement.further_rows import file_rows_like, loader_rows_like, no_variable, restricted, separate_rows_like
from .agreement.pixel_scales import scaled_like
from .chosen_categories import with_chosen
from .columns.columns import Table, key_of
from .columns.known_columns import table_like
from .conversion import converted
from .inferences import inferences_of
from .matching import with_known_words, with_parts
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
        unrestricted: the preprocessor before `spec.chosen` was applied, or None. It is not stored.
    """

    source: Source
    spec: DataSpec
    template: Dataset
    sheet: str | None = None
    inferred: tuple[Inference, ...] = ()
    unrestricted: "Preprocessor | None" = None

    @staticmethod
    def of(raw: RawData, dataset: Dataset, spec: DataSpec) -> "Preprocessor":
        """Returns the preprocessor that has made `dataset` from `raw`; see `fit_transform`."""
        sheet = raw.content.sheet if isinstance(raw.content, Table) else None
        inferred = inferences_of(dataset, raw.source, spec)
        return Preprocessor(raw.source, spec, dataset.select(np.arange(0)), sheet, inferred)

    def restricted(self, dataset: Dataset, spec: DataSpec) -> "Preprocessor":
        """Returns the preprocessor that also applies `spec.chosen`, which has given `dataset`."""
        inferred = inferences_of(dataset, self.source, spec)
        return Preprocessor(self.source, spec, dataset.select(np.arange(0)), self.sheet, inferred, self)

    def transform(self, raw: RawData, optional: Container[str] = ()) -> Dataset:
        """Returns test rows, or rows to predict, with the variables, categories and scales of the source.

        A table or an archive may lack only the `optional` variables. Any other separate source may lack any variable.

        Raises:
            DatasetError: the rows do not fit the variables.
        """
        if self.unrestricted is not None:
            return with_chosen(self.unrestricted.transform(raw), self.spec.chosen, self.spec)
        if isinstance(raw.content, Table) and self._knows_columns(raw.content, raw.source):
            with naming_options(raw.source.key):
                rows = self._known_table(raw.content, raw.source)
        else:
            rows = self._matched_rows(raw)
        columns = raw.content.frame.columns if isinstance(raw.content, Table) else ()  # They may be empty.
        present = set(map(key_of, (*rows.batch.space.names, *columns)))
        needed = [v.name for v in self.template.batch.space if v.gap_of is None and v.name not in optional]
        lacking = [name for name in needed if key_of(name) not in present]
        if lacking and raw.source.kind in ("table", "npz"):
            raise DatasetCorrupt(
                f"{rows.name} lacks {abridged(lacking, 12)}; name its columns or arrays like the private ones, and "
                "give unknown values as empty cells or NaN"
            )
        return rows

    def media_values(self, name: str, raw: RawValues, missing: Any, source: Source) -> Values:
        """Converts recordings, images or texts to a variable. `missing` masks the rows without one, or is None."""
        variable = self.template.batch.space[name]
        encoder = encoders_of(source, self.spec).get(name)
        if raw.medium == "image":
            options: dict[str, Any] = {key: source.options.get(key) for key in ("size", "binarize", "colour")}
            raw = replace(raw, **options)
        if raw.medium == "image" and encoder is None and len(variable.shape) > 1:
            threshold = None if variable.kind != "binary" else 0.5 if raw.binarize is None else raw.binarize
            size = variable.shape[-1] if variable.shape[-1] == variable.shape[-2] else None
            raw = replace(raw, size=size, binarize=threshold, colour=len(variable.shape) == 3)
        normalises = self.spec.preprocessing.normal_texts
        values, _, identity = variables.converted(
            name, raw, encoder, missing, length=variable.size, normalises=normalises
        )
        require_same_encoders({raw.place(0): ([name], identity), self.template.name: ([name], self.template.encoders)})
        return values

    def _matched_rows(self, raw: RawData) -> Dataset:
        """Converts rows on their own, and then matches them to the variables of the source."""
        how = self.spec.preprocessing
        if isinstance(raw.content, Dataset) and raw.source.encoders:
            # Pixels cannot be rescaled after their encoder.
            raw = RawData(raw.source, scaled_like(raw.content, self.template, self.spec))
        persons = [name for name in self.template.row_keys if name not in self.template.batch.space]
        rows = converted(raw, self.spec, persons)
        if self.template.target is not None:
            rows = target_like(rows, self.template)
        if how.separate:
            return separate_rows_like(rows, self.template, self.spec, self.source.options)
        if self.source.kind in OWN_FILES:
            return file_rows_like(rows, self.template, self.spec, self.source.options)
        if ":" in self.source.kind:
            return loader_rows_like(rows, self.template, self.spec)
        return with_known_words(rows, self.template)

    def _knows_columns(self, table: Table, source: Source) -> bool:
        """Returns whether the columns of a table are read as the variables of the source, and nothing is inferred."""
        how = self.spec.preprocessing
        if how.separate and (source.unlabelled or source.variable):
            return False
        space = self.template.batch.space
        are_scalars = not any(v.shape for v in space)
        same_selection = all(source.options.get(key) == self.source.options.get(key) for key in ("columns", "drop"))
        if same_selection:
            return are_scalars or self.source.kind == "table"
        needed = {v.gap_of or v.name for v in space}
        are_columns = needed <= {column.name for column in self.template.columns if column.variable == column.name}
        is_complete = not how.separate or needed <= self._columns_in(table, source).keys()
        return how.known_test_columns and are_scalars and are_columns and is_complete

    def _columns_in(self, table: Table, source: Source) -> dict[str, str]:
        """Returns the table's column for each variable that it has, or raises an error if it lacks a required one."""
        how = self.spec.preprocessing
        present = set(map(key_of, table.frame.columns))
        needs_all = not (how.separate or how.joins_plain_tables)
        columns = {}
        for v in self.template.batch.space:
            if v.name == self.template.predicted:
                columns[v.name] = table.find(source.options.get("label") or v.name)
            elif v.gap_of is None and (needs_all or key_of(v.name) in present):
                columns[v.name] = table.find(v.name)
        return columns

    def _known_table(self, table: Table, source: Source) -> Dataset:
        template = self.template
        space = template.batch.space
        columns = self._columns_in(table, source)
        frame = table.frame[list(columns.values())].set_axis(list(columns), axis=1)
        cells = replace(table, frame=frame, units={name: table.units.get(own, "") for name, own in columns.items()})

        media = [name for name in columns if space[name].shape or name in template.encoders]
        scalars = replace(cells, frame=frame.drop(columns=media))
        parts = table_like(template, scalars, arguments_of(source, self.spec), self.spec.chosen)
        encoders = {v.name: None for v in space if is_text(v)} | encoders_of(source, self.spec)
        for name in media:
            if isinstance(frame[name].iloc[0], bytes):
                parts[name] = self.media_values(name, RawValues("image", list(frame[name]), table.place), None, source)
            elif medium := media_columns(cells, [name], encoders).get(name):
                raw, missing = column_values(cells, name, medium, Path(source.options["file"]).parent)
                parts[name] = self.media_values(name, raw, missing, source)
        if arrays := only(table.arrays, space.names):
            of_arrays = replace(self, template=restricted(template, arrays))
            stored = dataset_of_arrays(Path(table.name), arrays)
            parts |= values_by_name(of_arrays._matched_rows(RawData(source, stored)))
        if {space[name].gap_of or name for name in parts} <= {template.predicted}:
            raise no_variable(table.name, template)

        keys = column_keys(table, template.row_keys)
        rows = replace(template, name=table.name, notes=table.notes, owners=None, held_out=None, row_keys=keys)
        return with_noise(with_parts(rows, parts, space), source, self.spec)
