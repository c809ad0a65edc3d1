"""The fitted preprocessor of one source, which transforms further rows like those of the source."""

from collections.abc import Container, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from ....topology import require_name
from ....topology._support.values.mappings import by_key, only, without
from ...metadata.inferences import Inference
from ...metadata.same_encoders import require_same_encoders
from ...variables.variable import BatchError, is_text
from ..coding import INTENSITIES, limits_of, sizes_of
from ..dataset import Dataset, renamed, values_by_name, with_values
from ..errors import DatasetCorrupt, DataSpecError, abridged
from ..file_types import media_columns
from ..readers.arrays.conversion import dataset_of_arrays
from ..readers.media import variables
from ..readers.media.paired import column_values
from ..readers.media.values import RawValues
from ..sources.groups import column_keys
from ..sources.options import arguments_of, encoders_of, naming_options
from ..sources.reading import RawData
from ..spec import ALL_FEATURES, FOLDER, DataSpec, Source
from ..values import Values
from .chosen_categories import with_chosen
from .classes import classes_of, is_number, with_classes, with_numbering
from .columns.columns import Table, key_of
from .columns.known_columns import cells_of_values, table_like
from .conversion import converted, converted_together, with_noise
from .equal_rows import with_digests
from .inferences import inferences_of
from .matching import in_agreement, with_words
from .pixel_scales import require_scale, with_scales
from .repairs import repaired
from .unmeasured import divided_like


def fit_transform(raw: Sequence[RawData], spec: DataSpec) -> tuple[list[Preprocessor], list[Dataset]]:
    """Infers what the specification does not declare, and returns the preprocessor and the rows of each source.

    The rows equal those that `Preprocessor.transform` gives for the same files.
    """
    how = spec.preprocessing
    sources = [one.source for one in raw]
    datasets = in_agreement(converted_together(raw, spec), sources, spec)
    if how.repairs and how.compares_sources and not how.blind and not all(one.is_public for one in sources):
        datasets = repaired(datasets, sources, spec)
    if len(raw) == len(spec.sources) or how.at_players:
        _require_group(datasets, spec.partitioning.group)
    if spec.partitioning.group == ALL_FEATURES:
        datasets = [with_digests(dataset, spec) for dataset in datasets]
    if how.compares_sources:
        limits = _column_limits(datasets)
        datasets = [replace(dataset, coding=replace(dataset.coding, limits=limits)) for dataset in datasets]
    preprocessors = []
    for one, dataset in zip(raw, datasets, strict=True):
        sheet = one.content.sheet if isinstance(one.content, Table) else None
        inferred = tuple(inferences_of(dataset, one.source, spec))
        preprocessors.append(Preprocessor(one.source, spec, dataset.select(np.arange(0)), sheet, inferred))
    return preprocessors, datasets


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
    unrestricted: Preprocessor | None = None

    def restricted(self, dataset: Dataset, spec: DataSpec) -> Preprocessor:
        """Returns the preprocessor that also applies `spec.chosen`, which has given `dataset`."""
        inferred = tuple(inferences_of(dataset, self.source, spec))
        return Preprocessor(self.source, spec, dataset.select(np.arange(0)), self.sheet, inferred, self)

    def transform(self, raw: RawData, optional: Container[str] = ()) -> Dataset:
        """Returns test rows, or rows to predict, with the variables, categories and scales of the source.

        A table or an archive may lack only the `optional` variables. Any other source may lack any but the label.

        Raises:
            DatasetError: the rows do not fit the variables.
        """
        if self.unrestricted is not None:
            return with_chosen(self.unrestricted.transform(raw), self.spec.chosen, self.spec)
        template = self.template
        source = raw.source
        if source.is_public and not self.spec.preprocessing.separate:  # Its loader gives all parts one scale.
            rows = with_words(converted(raw, self.spec), {column.variable: column for column in template.columns})
            return with_noise(rows, source, self.spec)

        with naming_options(source.key):
            if isinstance(raw.content, Table) and not source.variable:
                parts, rows = self._of_table(raw.content, source)
            else:
                parts, rows = self._of_variables(raw)
        names = [v.name for v in template.batch.space if v.gap_of is None]
        if not any(name in parts and name != template.predicted for name in names):
            raise DatasetCorrupt(
                f"{rows.name} has none of {abridged(names, 12)}; give its columns or arrays these names"
            )
        needed = names if source.kind in ("table", "npz") else filter(None, [template.predicted])
        if lacking := [name for name in needed if name not in parts and name not in optional]:
            raise DatasetCorrupt(
                f"{rows.name} lacks {abridged(lacking, 12)}; name its columns or arrays like the private ones, and "
                "give unknown values as empty cells or NaN"
            )
        try:
            known = [parts[v.name]._replace(variable=v) for v in template.batch.space if v.name in parts]
            rows = with_values(rows, known, label=template.label, target=template.target, columns=template.columns)
        except BatchError as error:
            raise DatasetCorrupt(
                f"{rows.name} does not fit the private rows: {error}; save both alike, or set classes or size"
            ) from error
        return with_noise(rows, source, self.spec)

    def media_values(self, name: str, raw: RawValues, missing: Any, source: Source) -> Values:
        """Converts recordings, images or texts to a variable. `missing` masks the rows without one, or is None."""
        variable = self.template.batch.space[name]
        encoder = encoders_of(source, self.spec).get(name)
        are_pixels = raw.medium == "image" and encoder is None and len(variable.shape) > 1
        if raw.medium == "image":
            raw = replace(raw, **only(source.options, ("size", "binarize", "colour")))
        if are_pixels:
            threshold = None if variable.kind != "binary" else 0.5 if raw.binarize is None else raw.binarize
            size = variable.shape[-1] if variable.shape[-1] == variable.shape[-2] else None
            raw = replace(raw, size=size, binarize=threshold, colour=len(variable.shape) == 3)
        normalises = self.spec.preprocessing.normal_texts
        rows = variables.converted(name, raw, encoder, missing, length=variable.size, normalises=normalises)
        known = self.template.encoders
        require_same_encoders({raw.place(0): ([name], rows.encoders), self.template.name: ([name], known)})
        part = values_by_name(rows)[name]
        if part.variable.shape != variable.shape:
            raise DatasetCorrupt(f"{raw.place(0)} has the shape {part.variable.shape}, expected {variable.shape}")
        if are_pixels and self.template.coding.scales.get(name, INTENSITIES).is_unscaled(INTENSITIES):
            part = part._replace(values=np.asarray(part.values) * 255)
        return part._replace(variable=variable)

    def _of_table(self, table: Table, source: Source) -> tuple[dict[str, Values], Dataset]:
        """Reads the columns that have the names of variables. The data set holds what else is known of the rows."""
        template = self.template
        space = template.batch.space
        wanted = {v.name: v.name for v in space if v.gap_of is None}
        if template.predicted:
            wanted[template.predicted] = source.options.get("label") or template.predicted
        present = set(map(key_of, table.frame.columns))
        columns = {name: table.find(own) for name, own in wanted.items() if key_of(str(own)) in present}
        frame = table.frame[list(columns.values())].set_axis(list(columns), axis=1)
        if source.unlabelled is not None and template.predicted in frame:
            frame[template.predicted] = _without_placeholder(frame[template.predicted], source.unlabelled)
        cells = replace(table, frame=frame, units={name: table.units.get(own, "") for name, own in columns.items()})

        media = [name for name in columns if space[name].shape or name in template.encoders]
        scalars = replace(cells, frame=frame.drop(columns=media))
        parts = table_like(template, scalars, arguments_of(source, self.spec), self.spec.chosen)
        encoders = {v.name: None for v in space if is_text(v)} | encoders_of(source, self.spec)
        for name in media:
            if isinstance(frame[name].iloc[0], bytes):
                parts[name] = self.media_values(name, RawValues("image", list(frame[name]), table.place), None, source)
            elif medium := media_columns(cells, [name], encoders).get(name):
                raw, missing = column_values(cells, name, medium, Path(str(source.options["file"])).parent)
                parts[name] = self.media_values(name, raw, missing, source)
            elif frame[name].isna().all():
                zeros = np.zeros((len(frame), *space[name].shape), space[name].dtype)
                parts[name] = Values(space[name], zeros, np.ones(len(frame), bool))

        keys = column_keys(table, template.row_keys)
        rows = replace(template, name=table.name, notes=table.notes, owners=None, held_out=None, row_keys=keys)
        if arrays := only(table.arrays, space.names):
            more, of_arrays = self._of_variables(RawData(source, dataset_of_arrays(Path(table.name), arrays)))
            return parts | more, replace(rows, missing_cells=of_arrays.missing_cells)
        return parts, rows

    def _of_variables(self, raw: RawData) -> tuple[dict[str, Values], Dataset]:
        """Converts rows on their own, and reads their scalar variables again as the cells of a table."""
        import pandas as pd

        template = self.template
        if isinstance(raw.content, Dataset):  # Pixels cannot be rescaled after their encoder.
            raw = RawData(raw.source, self._scaled(raw.content))
        rows = converted(raw, self.spec, [name for name in template.row_keys if name not in template.batch.space])
        rows = divided_like(rows, template.batch.space.names)
        if rows.predicted and template.predicted:
            rows = renamed(rows, rows.predicted, template.predicted)
        if rows.label and template.label:
            rows = self._with_known_classes(rows, template.label)
        parts = only(values_by_name(rows), template.batch.space.names)
        require_same_encoders(
            {rows.name: (list(parts), rows.encoders), template.name: (list(parts), template.encoders)}
        )

        cells = {}
        for name, part in without(parts, *filter(None, [rows.label])).items():
            if (rows.column(name) or template.column(name)) and not part.variable.shape:
                cells[name] = cells_of_values(part, rows.column(name), template.column(name))
        table = Table(rows.name, pd.DataFrame(cells))
        parts = {name: part for name, part in parts.items() if part.variable.gap_of in (None, rows.label)}
        return parts | table_like(template, table, self.source.options, self.spec.chosen), rows

    def _scaled(self, rows: Dataset) -> Dataset:
        """Converts pixels to the scale of the source, and refuses arrays on any other scale."""
        known = self.template.coding.scales
        if self.spec.preprocessing.compares_sources:
            rows = with_scales(rows, known)
        for name, scale in only(rows.coding.scales, known).items():
            require_scale(f"{name} in {rows.name}", scale, known[name], len(rows))
        return rows

    def _with_known_classes(self, rows: Dataset, label: str) -> Dataset:
        """Matches classes by name. Numbers stand for names only in the order of `data.classes`."""
        classes = classes_of(self.template, label)
        numbering = self.template.coding.classes
        own = rows.coding.classes
        names = numbering or (() if isinstance(classes, int) else classes)
        if not all(map(is_number, names)) and isinstance(classes_of(rows, label), int):
            if unknown := sorted(own.keys() - set(names)):
                raise DatasetCorrupt(
                    f"{rows.name} has the classes {abridged(unknown, 6)}, expected {abridged(list(names), 12)}; "
                    "spell the classes alike, or list all of them in data.classes"
                )
            if not (own or numbering or self.spec.classes):
                raise DatasetCorrupt(
                    f"{rows.name} numbers its classes, but the private rows name them; list the names in the order of "
                    "the numbers in data.classes"
                )
        if own:
            rows = with_numbering(rows, numbering)
        return with_classes(rows, label, classes)


def _without_placeholder(cells: Any, placeholder: str) -> Any:
    import pandas as pd

    is_equal = pd.to_numeric(cells, errors="coerce") == pd.to_numeric(placeholder, errors="coerce")
    return cells.mask(is_equal | (cells == placeholder))


def _column_limits(datasets: Sequence[Dataset]) -> dict[str, tuple[float, float]]:
    """Returns the limits of each numeric column over all sources. Dates and durations state their own unit."""
    numbers = []
    for dataset in datasets:
        parts = values_by_name(dataset)
        for column in dataset.columns:
            is_time = column.date or column.dtype.startswith("duration")
            if column.variable in parts and column.decimals is not None and not is_time:
                _, values, missing = parts[column.variable]
                known = values[~missing]
                own = np.array(column.words, float)[known] if column.words else column.numbers(known)
                numbers.append((column.name, own))
    sizes = {name: sizes_of(np.concatenate(own)) for name, own in by_key(numbers).items()}
    return {name: limits_of(own) for name, own in sizes.items() if own.size}


def _require_group(datasets: Sequence[Dataset], group: str | None) -> None:
    if group in (None, ALL_FEATURES) or any(group in dataset.row_keys for dataset in datasets):
        return
    if group == FOLDER:
        raise DataSpecError(
            f"data.group is {FOLDER}, but the classes of {datasets[0].name} have no subfolders; arrange the files as "
            "CLASS/GROUP/FILE, or leave it out"
        )
    names = [name for one in datasets for name in (*(column.name for column in one.columns), *one.batch.space.names)]
    require_name("column or array in data.group,", str(group), dict.fromkeys(names))
    raise DataSpecError(f"data.group is {group!r}, which {datasets[0].name} does not keep for each row; leave it out")
