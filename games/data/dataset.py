"""The `Dataset` class, and the functions with which loaders build one."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from html import escape
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.notes import Note, as_note, not_about
from ...topology._support.phrases import counted
from ...topology._support.values.mappings import by_position
from ..metadata.columns import Column
from ..space import Batch, Space, batch_with_pixels, describe_variables
from ..variables.variable import Variable, is_numeric_scalar
from .coding import Coding
from .errors import DatasetCorrupt, DatasetOptionError, EmptyLabel, numbered, require_few_classes, require_option
from .hugging_face import UNLABELLED, is_hugging_face, unlabelled_columns
from .origin import Origin
from .preprocessing.columns.columns import Table, alike, distinct
from .preprocessing.columns.conversion import add_gap_variables, convert_columns
from .preprocessing.columns.frames import table_of
from .preprocessing.columns.gap_variables import lacking_cells
from .preprocessing.columns.inference import Inference
from .preprocessing.columns.selection import select_columns
from .preprocessing.columns.typed_tables import with_types
from .values import Values, batch_with_gaps

_MEANINGS = {"binary": "0 or 1", "count": "counts", "real": "real values"}


@dataclass(frozen=True)
class Dataset:
    """The validated rows of a data set, with their metadata.

    Arguments:
        name: the name of the data set in reports.
        batch: the rows, over a space of named variables.
        label: the name of the scalar categorical variable that holds each row's class; None if there is none.
        gaps: a mask of the missing values, `[n, variables]`; None if no value is missing. The batch contains
            placeholders for the missing values.
        owners: the name of the player that owns each row, `[n]`; None if a split assigns the rows to players.
        notes: sentences that describe how each column of a table was interpreted.
        columns: the metadata of a user's table, with one entry per column in the table's order. The metadata is used to
            convert values back to cells.
        held_out: a mask of the rows that a published split holds out, `[n]`; None if held-out rows are drawn at random.
        encoders: a short text that identifies the encoder of each variable that holds features, by variable name.
        origins: how the file stores each variable, by variable name. Loaders set it, for privacy budgets.
        coding: the loader's record of class names and scales, with which experiments compare several sources.
        missing_cells: a mask `[n, *shape]` of the cells that were NaN, for each array that some rows have only in part.
            It omits rows without any value of the array.
        row_keys: the patient, speaker or other group of each row, `[n]`, by the name of its column. An empty text is
            no group. Keys are not variables, and only decide which rows stay together.
        target: the name of the scalar numeric variable that is predicted in place of a class; None if there is none.

    Raises:
        DatasetOptionError: `label` is not a scalar categorical variable of the batch, or `target` no numeric one.
    """

    name: str
    batch: Batch
    label: str | None = None
    gaps: NDArray[np.bool_] | None = None
    owners: NDArray[np.str_] | None = None
    notes: tuple[str, ...] = ()
    columns: tuple[Column, ...] = ()
    held_out: NDArray[np.bool_] | None = None
    encoders: Mapping[str, str] = field(default_factory=dict)
    origins: Mapping[str, Origin] = field(default_factory=dict, kw_only=True, repr=False, compare=False)
    coding: Coding = field(default_factory=Coding, kw_only=True, repr=False, compare=False)
    missing_cells: Mapping[str, NDArray[np.bool_]] = field(
        default_factory=dict, kw_only=True, repr=False, compare=False
    )
    row_keys: Mapping[str, NDArray[Any]] = field(default_factory=dict, kw_only=True, repr=False, compare=False)
    target: str | None = field(default=None, kw_only=True)

    def __post_init__(self) -> None:
        space = self.batch.space
        if self.target is not None:
            is_valid = self.label is None and self.target in space and is_numeric_scalar(space[self.target])
            require_option("target", self.target, is_valid, "a scalar real or count variable, and no label")
        if self.label is not None:
            is_valid = self.label in space and space[self.label].kind == "categorical" and not space[self.label].shape
            require_option("label", self.label, is_valid, "a scalar categorical variable")

    @staticmethod
    def of(frame: Any, label: str | None = None, **options: Any) -> Dataset:
        """Builds a data set from a pandas frame, a Hugging Face `datasets.Dataset` or a dictionary of columns.

        See `dataset_of` for the options. For a torch `Dataset`, use `load_dataset`.
        """
        return dataset_of(frame, label, **options)

    def __len__(self) -> int:
        return len(self.batch)

    @property
    def predicted(self) -> str | None:
        """The name of the variable that models are scored on, which is the class or the numeric target."""
        return self.label or self.target

    @property
    def labels(self) -> NDArray[np.int32] | None:
        """The class of each row, `[n]`, or None if the data set has no label.

        The value is arbitrary for rows whose class is missing. The mask `classed` is False for these rows.
        """
        return None if self.label is None else self.batch[self.label]

    @property
    def classed(self) -> NDArray[np.bool_]:
        """A mask of the rows whose class is known, `[n]`."""
        return self.labelled & (self.label is not None)

    @property
    def labelled(self) -> NDArray[np.bool_]:
        """A mask of the rows whose class or numeric target is known, `[n]`."""
        if self.predicted is None:
            return np.zeros(len(self), bool)
        return self._having(self.predicted)

    def _having(self, name: str) -> NDArray[np.bool_]:
        """Returns a mask of the rows in which a variable is not missing, `[n]`."""
        if self.gaps is None:
            return np.ones(len(self), bool)
        return ~self.gaps[:, self.batch.space.names.index(name)]

    @cached_property
    def strata(self) -> NDArray[np.int32] | None:
        """The class of each row for stratified splits, or the quintile of its target. It is -1 if that is missing."""
        if self.target is not None:
            return _quintiles(self.batch[self.target], self.labelled)
        return None if self.labels is None else np.where(self.labelled, self.labels, -1)

    @property
    def classes(self) -> int | None:
        """Number of classes; None when the data set has no label."""
        return None if self.label is None else self.batch.space[self.label].categories

    def origin(self, name: str) -> Origin:
        """Returns how the file stores a variable."""
        return self.origins.get(name, Origin())

    def column(self, name: str) -> Column | None:
        """Returns the metadata of a variable, or None if it is no column of a table and has no named categories."""
        return next((column for column in self.columns if column.variable == name), None)

    def select(self, rows: NDArray[Any]) -> Dataset:
        """Returns the data set restricted to the rows with these indices."""
        gaps, owners, held_out = (None if one is None else one[rows] for one in (self.gaps, self.owners, self.held_out))
        batch = self.batch.select(rows)
        # A program may have replaced the batch without knowing of the masks.
        cells = {name: mask[rows] for name, mask in self.missing_cells.items() if len(mask) == len(self)}
        keys = {name: own[rows] for name, own in self.row_keys.items() if len(own) == len(self)}
        return replace(
            self, batch=batch, gaps=gaps, owners=owners, held_out=held_out, missing_cells=cells, row_keys=keys
        )

    def table(self, batch: Batch | None = None) -> Any:
        """Returns rows as a pandas frame with the user's own columns, category labels and units.

        Arguments:
            batch: rows over the variables of this data set, such as generated ones; None for the data set's own rows,
                including their missing values.

        >>> data = Dataset.of({"illness": ["flu", "cold", "flu"], "fever": [39.5, 37.1, 38.5]})
        >>> data.table(data.batch.select([1])).to_dict("records")
        [{'illness': 'cold', 'fever': 37.1}]
        """
        return table_of(self.columns, self.batch, self.gaps) if batch is None else table_of(self.columns, batch)

    @property
    def views(self) -> list[ColumnView]:
        """A readable description of each column of the table, in the order of the columns.

        If a variable belongs to no column, its description follows at the end.
        """
        # A declared column stores no statistics of the rows, so its missing values are counted here.
        views = []
        for c in self.columns:
            gaps = c.gaps or (int(np.sum(~self._having(c.name))) if c.name in self.batch.space else 0)
            views.append(ColumnView(c.name, "date" if c.date else c.kind, c.unit, gaps, as_note(c.note).renamed(None)))
        in_table = {name for column in self.columns for name in (column.variable, column.gap_variable)}
        meanings = {note.about: note.renamed(None) for note in map(as_note, self.notes)}
        for v in self.batch.space:
            if v.name not in in_table:
                values = counted(v.categories, "category", "categories") if v.categories else _MEANINGS[v.kind]
                each = f", {'×'.join(map(str, v.shape))} per row" if v.shape else ""
                views.append(ColumnView(v.name, v.kind, unit="", gaps=0, meaning=meanings.get(v.name) or values + each))
        return views

    def overview(self) -> Any:
        """Returns a pandas frame that describes how each column was interpreted, with one row per column.

        >>> Dataset.of({"illness": ["flu", "cold", "flu"], "fever": [39.5, None, 38.5]}).overview()["gaps"].tolist()
        [0, 1]
        """
        import pandas as pd

        return pd.DataFrame(self.views)

    def __repr__(self) -> str:
        label = f", {'label' if self.label else 'target'} {self.predicted}" if self.predicted else ""
        return f"<Dataset {self.name}: {len(self):,} rows over {describe_variables(self.batch.space)}{label}>"

    def _repr_html_(self) -> str:
        return f"<p><b>{escape(repr(self)[1:-1])}</b></p>{self.overview().to_html(index=False)}"


@dataclass(frozen=True)
class ColumnView:
    """A readable description of one column of a data set.

    Arguments:
        column: the name of the column.
        kind: the kind of the column's variable, or `date`. For an omitted column, it is the reason for the omission.
        unit: the unit of the column's numbers.
        gaps: the number of missing values.
        meaning: how the column was interpreted.
    """

    column: str
    kind: str
    unit: str
    gaps: int
    meaning: str


def dataset_of(
    frame: Any,
    label: str | None = None,
    *,
    player: str | None = None,
    kinds: Mapping[str, str] | None = None,
    columns: Sequence[str] | None = None,
    drop: Sequence[str] = (),
    decimal: str | None = None,
    day_first: bool | None = None,
    name: str = "table",
    schema: Mapping[str, Any] | None = None,
    model_gaps: bool = False,
    numeric_label: bool = False,
    standardise: bool = True,
    detailed_kinds: bool = True,
    robust_kinds: bool = False,
) -> Dataset:
    """Converts a pandas frame, or any input of `pandas.DataFrame`, to a data set with one variable per column.

    Empty cells are missing values. The kind of each column is inferred by these rules:

    - A column is numeric if at least 90 % of its cells are numbers. Its other cells, such as `?`, are missing values.
      Decimal commas, thousands separators, units, dates and times are recognised. In a column with more than 10
      distinct numbers or dates, a few repeated words such as `N` are missing values, however frequent they are.
    - Columns of codes are categorical. Codes are numbers with leading zeros, integers beyond 2^53, and the numbers in a
      column with a name such as `zip_code`.
    - Integers are categorical if there are at most 10 distinct ones. Other integer columns are counts if their variance
      is between half and twice their mean, as for a Poisson distribution. The remaining integer columns are treated as
      continuous.
    - Continuous values are standardised to mean 0 and variance 1 over all rows. Dates and times are continuous values,
      in days.
    - Other texts and booleans become categories in alphabetical order. In such columns, only empty cells are missing
      values.
    - A column is omitted if it identifies rows or people, is empty, or is a saved pandas index.
    - None of these rules applies to a column that `schema` declares.

    `Dataset.notes` describes how each column was interpreted, and `Dataset.columns` converts values back to cells.

    Arguments:
        frame: the rows, which may also be a Hugging Face `datasets.Dataset`. Its class −1 is a missing value.
        label: the column to predict. It holds classes, unless `kinds` or `schema` declares it `real` or `count`. It is
            then `Dataset.target`.
        player: the column that names the owner of each row. It becomes `Dataset.owners` instead of a variable.
        kinds: a mapping from column names to `binary`, `categorical`, `count`, `real` or `log`, to override the rules
            above. `log` models non-negative, right-skewed numbers, such as incomes, as continuous values after a log
            transform.
        columns: the only columns to keep besides `label` and `player`; None for all. A column in this list is never
            omitted as an identifier.
        drop: the columns to omit.
        decimal: the decimal separator, `.` or `,`, for tables in which a number such as 1.234 is ambiguous.
        day_first: whether 01/02/2024 is in February, for tables in which the order of day and month is ambiguous.
        name: the name of the data set in reports.
        schema: a declaration of the columns' kinds, categories, bounds and decimals. These properties are then not
            inferred from the rows. The schema may also declare `rules` between columns. An example is
            `{"columns": {"age": {"kind": "real", "bounds": [0, 120], "decimals": 0}}}`; see
            docs/reference/formats.md#schemas.
        model_gaps: whether to add what a model needs to reproduce missing values and decimal places. Each column with
            missing values then gets a second variable that indicates them, and each numeric variable records its
            resolution. Experiments set this option for models with the tag `gaps`, which use both.
        numeric_label: whether a label without a declared kind is `real`. Experiments set this option for amounts.
        standardise: whether to standardise the continuous columns that no schema declares. If false, they keep the
            table's numbers, and no scale or bound is taken from the rows. A privacy budget turns it off.
        detailed_kinds: whether to recognise stored data types, saved indices, numeric codes, repeated words for missing
            values, letters that are no units, further date formats and constant columns. Experiments turn this off for
            exponential families and for models that take only numbers.
        robust_kinds: whether up to four unusual numbers leave the kind and the decimal places of a column as they are.
            Further digits are rounded off. A privacy budget turns it on.

    Raises:
        UnknownNameError: a column or a kind is unknown.
        DatasetOptionError: there are too many columns, or an option has an invalid value.
        DatasetCorrupt: no usable column remains, or the numbers or dates of a column are ambiguous.

    >>> rows = dataset_of({"illness": ["flu", "none", "flu"], "fever": [39.5, None, 38.5]}, "illness")
    >>> rows.batch["illness"].tolist(), rows.gaps[:, 1].tolist()
    ([0, 1, 0], [False, True, False])
    """
    table = as_table(frame, name, detailed_kinds=detailed_kinds)
    require_option("decimal", decimal, decimal in (None, ".", ","), "'.' or ','")
    selection = select_columns(
        table,
        label=label,
        player=player,
        kinds=kinds or {},
        columns=columns,
        drop=drop,
        schema=schema,
        numeric_label=numeric_label,
    )
    how = Inference(standardise, detailed_kinds, robust_kinds)
    conversion = convert_columns(table, selection, how, decimal, day_first)
    if selection.label is not None and conversion.columns[selection.label].variable is None:
        raise EmptyLabel.of(table.name, selection.label)
    if model_gaps:
        add_gap_variables(conversion, selection)
    batch, gaps = batch_with_gaps(conversion.variables)
    dataset = Dataset(
        table.name,
        batch,
        selection.label,
        gaps,
        conversion.owners,
        conversion.notes,
        tuple(conversion.columns.values()),
        coding=Coding(decimal=conversion.conventions.decimal),
        target=selection.target,
    )
    if dataset.owners is None or not model_gaps:
        return dataset
    return with_lacking_columns(dataset, list(rows_by_owner(dataset).values()))


def rows_by_owner(dataset: Dataset) -> dict[str, NDArray[np.int64]]:
    """Returns the ascending row indices of each of the `owners`, in alphabetical order."""
    assert dataset.owners is not None  # checked by the caller
    order = np.argsort(dataset.owners, kind="stable")
    names, starts = np.unique(dataset.owners[order], return_index=True)
    return dict(zip(names.tolist(), np.split(order, starts)[1:], strict=True))


def with_lacking_columns(dataset: Dataset, groups: Sequence[NDArray[Any]]) -> Dataset:
    """Returns the data set with a column marked as unknown in each group of rows that has no values for it.

    `groups` holds the row indices of each owner or file. A player learns an unknown column from its neighbours, instead
    of learning that the column is always empty.
    """
    if dataset.gaps is None:
        return dataset
    public = {column.name for column in dataset.columns if column.public}
    return replace(
        dataset, gaps=dataset.gaps | lacking_cells(dataset.batch.space, dataset.batch.compact, groups, public)
    )


def values_by_name(dataset: Dataset) -> dict[str, Values]:
    """Returns the data of each variable of a data set. Images that are stored as bytes stay `Pixels`."""
    space = dataset.batch.space
    gaps = np.zeros((len(dataset), len(space.names)), bool) if dataset.gaps is None else dataset.gaps
    arrays = dataset.batch.compact
    return {v.name: Values(v, arrays[v.name], gaps[:, k]) for k, v in enumerate(space)}


def with_values(dataset: Dataset, parts: Iterable[Values], **changes: Any) -> Dataset:
    """Returns a data set that has these variables in place of its own, and other fields as in `changes`."""
    batch, gaps = batch_with_gaps(list(parts))
    return replace(dataset, batch=batch, gaps=gaps, **changes)


def with_variable(dataset: Dataset, part: Values, column: Column | None, note: str = "", **changes: Any) -> Dataset:
    """Returns a data set with other data and metadata of one variable. New classes come first, and others last.

    A `note` replaces the earlier notes about the variable.
    """
    name = part.variable.name
    first = {name: part} if name not in dataset.batch.space and part.variable.kind == "categorical" else {}
    parts = first | values_by_name(dataset) | {name: part}
    columns = [column if one.variable == name else one for one in dataset.columns]
    if dataset.column(name) is None:
        columns.insert(0 if part.variable.kind == "categorical" else len(columns), column)
    notes = (note, *not_about(name, dataset.notes)) if note else dataset.notes
    return with_values(dataset, parts.values(), columns=tuple(filter(None, columns)), notes=notes, **changes)


def with_variables(dataset: Dataset, variables: Iterable[Variable]) -> Dataset:
    """Returns a data set with the same values under other definitions of its variables. Bytes stay bytes."""
    space = Space(tuple(variables))
    if space == dataset.batch.space:
        return dataset
    return replace(dataset, batch=batch_with_pixels(space, dataset.batch.compact))


def with_gaps(dataset: Dataset, name: str, missing: NDArray[np.bool_]) -> Dataset:
    """Returns a data set in which a scalar variable is also missing in the rows of a mask."""
    variable, values, own = values_by_name(dataset)[name]
    return with_variable(dataset, Values(variable, np.where(missing, 0, values), own | missing), dataset.column(name))


def without_variable(dataset: Dataset, name: str) -> Dataset:
    """Returns a data set without a variable, its missing-value indicator, its column and its notes."""
    parts = [
        part for part in values_by_name(dataset).values() if name not in (part.variable.name, part.variable.gap_of)
    ]
    columns = tuple(column for column in dataset.columns if column.variable != name)
    return with_values(dataset, parts, notes=not_about(name, dataset.notes), columns=columns)


def renamed(dataset: Dataset, old: str, new: str) -> Dataset:
    """Returns a data set in which the variable `old` is called `new`."""
    if old == new:
        return dataset
    if new in dataset.batch.space:
        raise DatasetOptionError(f"{old!r} of {dataset.name} cannot be called {new!r}, as another variable is")

    def name_of(name: Any) -> Any:
        return new if name == old else name

    def keyed(mapping: Mapping[str, Any]) -> dict[str, Any]:
        return {name_of(name): value for name, value in mapping.items()}

    def noted(note: str) -> str:
        return as_note(note).renamed(new) if as_note(note).about == old else note

    variables = (replace(v, name=name_of(v.name), gap_of=name_of(v.gap_of)) for v in dataset.batch.space)
    return replace(
        dataset,
        batch=batch_with_pixels(Space(tuple(variables)), keyed(dataset.batch.compact)),
        label=name_of(dataset.label),
        target=name_of(dataset.target),
        notes=tuple(map(noted, dataset.notes)),
        columns=tuple(
            replace(c, name=new, variable=new, note=noted(c.note)) if c.variable == old else c for c in dataset.columns
        ),
        encoders=keyed(dataset.encoders),
        missing_cells=keyed(dataset.missing_cells),
        origins=keyed(dataset.origins),
        coding=replace(dataset.coding, scales=keyed(dataset.coding.scales)),
    )


def label_column(words: Sequence[str], called: str) -> Column:
    """Returns the metadata of a categorical column named `label`, whose classes have the names `words`.

    `called` is the plural noun for the classes in the column's description, such as `kinds` in `label: 3 kinds`.
    """
    note = Note(f"{len(words)} {called} ({numbered(words, most=len(words))})", alike(words), about="label")
    return Column("label", "label", "categorical", tuple(words), note=note)


def with_named_labels(dataset: Dataset, classes: Sequence[str | None], called: str) -> Dataset:
    """Adds the `label_column` of the class names of all rows. A row without a name has no label."""
    known = list(filter(None, classes))
    require_few_classes(dataset.name, "label", known)
    column = label_column(sorted(set(known)), called)
    numbers = by_position(column.words)
    labels = np.array([numbers.get(name or "", -1) for name in classes], np.int32)
    part = Values(Variable("label", "categorical", categories=max(len(numbers), 2)), np.maximum(labels, 0), labels < 0)
    return with_variable(dataset, part, column, column.note, label="label")


def owner_names(path: Path, name: str, owners: NDArray[Any]) -> NDArray[np.str_]:
    """Converts the array `name` of a file, which holds an integer or a string for each row, to `Dataset.owners`."""
    if owners.ndim != 1 or owners.dtype.kind not in "iuUS":
        raise DatasetCorrupt(
            f"{path}: {name!r} has shape {owners.shape} and dtype {owners.dtype}, expected the owner of each row as an "
            "integer or a string"
        )
    names = np.char.decode(owners, "utf-8", "replace") if owners.dtype.kind == "S" else owners.astype(str)
    if (names == "").any():
        raise DatasetCorrupt(f"row {np.argmax(names == '')} of {path} has no owner: its {name!r} is empty")
    return names


def has_items(source: Any) -> bool:
    """Returns whether an object is a `Dataset` of torch or Hugging Face, or is indexed and sized but not iterable."""
    if is_hugging_face(source):
        return True
    kind = type(source)
    indexed = hasattr(kind, "__getitem__") and hasattr(kind, "__len__") and not hasattr(kind, "__iter__")
    return indexed or any(base.__module__ == "torch.utils.data.dataset" for base in kind.__mro__)


def _quintiles(values: NDArray[Any], known: NDArray[np.bool_]) -> NDArray[np.int32]:
    """Numbers the fifths of the known values from 0. Equal values stay together, so there may be fewer than five."""
    ranks = np.searchsorted(np.sort(values[known]), values[known])
    strata = np.full(len(values), -1, np.int32)
    strata[known] = np.unique(5 * ranks // max(len(ranks), 1), return_inverse=True)[1]
    return strata


def as_table(frame: Any, name: str, *, detailed_kinds: bool) -> Table:
    """Converts the argument `frame` of `dataset_of`."""
    import pandas as pd

    if isinstance(frame, Table):
        return frame
    if hasattr(frame, "to_pandas"):
        unlabelled = unlabelled_columns(frame) if is_hugging_face(frame) else []
        frame = frame.to_pandas()
        for column in unlabelled:
            frame[column] = frame[column].astype("Int64").replace(UNLABELLED, pd.NA)
    elif has_items(frame):
        raise DatasetOptionError(f"a {type(frame).__name__} is not a table; pass it to load_dataset")
    else:
        frame = pd.DataFrame(frame)
    frame = frame.set_axis(distinct([str(column) for column in frame.columns]), axis=1)
    table = Table(name, frame, source_dtypes={column: dtype.name for column, dtype in frame.dtypes.items()})
    return with_types(table, from_file=False) if detailed_kinds else table


def keys_of_rows(dataset: Dataset, name: str, rows: NDArray[np.int64] | None = None) -> NDArray[np.object_]:
    """Returns one of the `row_keys` of a data set or of some `rows`, or an empty string for each if it lacks them."""
    keys = dataset.row_keys.get(name, np.full(len(dataset), ""))
    return (keys if rows is None else keys[rows]).astype(object)
