"""The `Dataset` class, the rules that convert a table to a data set, and helpers that all loaders share."""

import os
import re
import warnings
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from html import escape
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import require_name
from ..space import Batch, Space, Variable, describe_variables
from .coding import Coding
from .errors import DatasetCorrupt, DatasetOptionError, abridged, require_option, warn_misread
from .origin import Origin
from .reading_rules import ALL_DATA_RULES, DataRule, DataRules
from .strings import array_of_cells
from .tables.columns import (
    Column,
    Conventions,
    NumberReader,
    Numbers,
    Table,
    Words,
    alike,
    conventions_of,
    is_gap,
    key_of,
    table_of,
    word_of,
    words_of,
)
from .tables.dates import coarsest_form, compact_dates, date_text
from .tables.declared_rules import recoded_rules
from .tables.gap_variables import gap_variable, lacking_cells, with_units
from .tables.identifiers import MOST_CATEGORIES, is_saved_index, names_codes, why_numbers_identify, why_texts_identify
from .tables.rule_check import add_rules
from .tables.schema import DeclaredColumn, Schema
from .tables.stored_types import typed_column, with_types
from .values import Values as Values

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

    Raises:
        DatasetOptionError: `label` is not a scalar categorical variable of the batch.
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

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update({"encoders": {}, "origins": {}, "coding": Coding(), **state})  # older pickles lack these

    def __post_init__(self) -> None:
        if self.label is None:
            return
        space = self.batch.space
        if self.label not in space or space[self.label].kind != "categorical" or space[self.label].shape:
            raise DatasetOptionError(
                f"{self.label!r} cannot label data set {self.name!r}, expected a scalar categorical variable"
                f" among {', '.join(space.names)}"
            )

    @staticmethod
    def of(frame: Any, label: str | None = None, **options: Any) -> "Dataset":
        """Builds a data set from a pandas frame, a Hugging Face `datasets.Dataset` or a dictionary of columns.

        See `dataset_of` for the options. For a torch `Dataset`, use `load_dataset`.
        """
        return dataset_of(frame, label, **options)

    def __len__(self) -> int:
        return len(self.batch)

    @property
    def labels(self) -> NDArray[np.int32] | None:
        """The class of each row, `[n]`, or None if the data set has no label.

        The value is arbitrary for rows whose class is missing. The mask `classed` is False for these rows.
        """
        return None if self.label is None else self.batch[self.label]

    @property
    def classed(self) -> NDArray[np.bool_]:
        """A mask of the rows whose class is known, `[n]`."""
        if self.label is None or self.gaps is None:
            return np.full(len(self), self.label is not None)
        return ~self.gaps[:, self.batch.space.names.index(self.label)]

    @property
    def strata(self) -> NDArray[np.int32] | None:
        """The class of each row for stratified splits. It equals `labels`, but is -1 where the class is missing."""
        return self.labels if self.labels is None or self.gaps is None else np.where(self.classed, self.labels, -1)

    @property
    def classes(self) -> int | None:
        """Number of classes; None when the data set has no label."""
        return None if self.label is None else self.batch.space[self.label].categories

    def origin(self, name: str) -> Origin:
        """Returns how the file stores a variable."""
        return self.origins.get(name, Origin())

    def select(self, rows: NDArray[Any]) -> "Dataset":
        """Returns the data set restricted to the rows with these indices."""
        gaps, owners, held_out = (None if one is None else one[rows] for one in (self.gaps, self.owners, self.held_out))
        return replace(self, batch=self.batch.select(rows), gaps=gaps, owners=owners, held_out=held_out)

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
    def views(self) -> list["ColumnView"]:
        """A readable description of each column of the table, in the order of the columns.

        If a variable belongs to no column, its description follows at the end.
        """
        # A declared column stores no statistics of the rows, so its missing values are counted here.
        counted = {} if self.gaps is None else dict(zip(self.batch.space.names, self.gaps.sum(axis=0), strict=True))
        views = []
        for c in self.columns:
            gaps = c.gaps or int(counted.get(c.name, 0))
            views.append(
                ColumnView(c.name, "date" if c.date else c.kind, c.unit, gaps, c.note.removeprefix(f"{c.name}: "))
            )
        in_table = {name for column in self.columns for name in (column.variable, column.gap_variable)}
        # A note that begins with the name of a variable describes that variable.
        meanings = {name: text for name, colon, text in (note.partition(": ") for note in self.notes) if colon}
        for v in self.batch.space:
            if v.name not in in_table:
                values = f"{v.categories} categories" if v.kind == "categorical" else _MEANINGS[v.kind]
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
        label = "" if self.label is None else f", label {self.label}"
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


def with_same_words(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Recodes the data sets of several players so that each category label has the same code in all of them.

    >>> north, south = (Dataset.of({"ill": words}) for words in (["angina", "flu"], ["cold", "flu"]))
    >>> [data.batch["ill"].tolist() for data in with_same_words([north, south])]
    [[0, 2], [1, 2]]
    """
    words: dict[str, set[str]] = {}
    for column in (column for dataset in datasets for column in dataset.columns if column.words):
        words.setdefault(str(column.variable), set()).update(column.words)
    return [_with_words(dataset, {name: sorted(union) for name, union in words.items()}) for dataset in datasets]


def with_same_kinds(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Widens the variables of several data sets, so that a variable does not depend on which values a file lacks.

    A categorical variable gets the largest number of categories. A binary one becomes a count if it is one anywhere.
    """
    spaces, widened = [dataset.batch.space for dataset in datasets], []
    for dataset, space in zip(datasets, spaces, strict=True):
        wide = Space(tuple(_widest(v, [other[v.name] for other in spaces if v.name in other]) for v in space))
        widened.append(dataset if wide == space else replace(dataset, batch=wide.batch(dataset.batch.arrays)))
    return widened


def _widest(variable: Variable, namesakes: Sequence[Variable]) -> Variable:
    if variable.kind == "categorical":
        return replace(variable, categories=max(other.categories or 0 for other in namesakes))
    counted = variable.kind == "binary" and any(other.kind == "count" for other in namesakes)
    return replace(variable, kind="count") if counted else variable


def coded_like(tests: Dataset, private: Dataset) -> Dataset:
    """Returns test rows from a separate file with the variables and categories of the data set `private`.

    Raises:
        DatasetCorrupt: the test rows lack a variable, or have other shapes or categories.
    """
    space, names = tests.batch.space, private.batch.space.names
    if lacking := [name for name in names if name not in space]:
        raise DatasetCorrupt(f"the test rows of {tests.name!r} lack {abridged(lacking, 6)}; name the arrays alike")
    tests = replace(
        tests,
        batch=tests.batch.restrict(Space(tuple(space[name] for name in names))),
        gaps=None if tests.gaps is None else tests.gaps[:, [space.names.index(name) for name in names]],
        columns=tuple(column for column in tests.columns if column.variable in names),
    )
    words = {str(column.variable): column.words for column in private.columns if column.words}
    for column in tests.columns:
        if unknown := [word for word in column.words if word not in words.get(str(column.variable), ())]:
            raise DatasetCorrupt(
                f"the test rows of {tests.name!r} have {column.name} {abridged(unknown, 6)}, which {private.name!r} "
                "lacks; spell the categories alike, or remove these rows"
            )
    if unnamed := sorted(words.keys() - {column.variable for column in tests.columns}):
        raise DatasetCorrupt(
            f"the test rows of {tests.name!r} number the categories of {abridged(unnamed, 6)}, but {private.name!r} "
            "names them; save both alike"
        )
    tests = with_same_kinds([_with_words(tests, words), private])[0]
    if odd := sorted({v.name for v in set(tests.batch.space) ^ set(private.batch.space)}):
        raise DatasetCorrupt(
            f"the test rows of {tests.name!r} differ from {private.name!r} in the shape, type or classes of "
            f"{abridged(odd, 6)}; save both alike, or set the option classes or size"
        )
    return tests


def _with_words(dataset: Dataset, words: Mapping[str, Sequence[str]]) -> Dataset:
    """Renumbers the categories of a data set so that they follow new lists of category labels.

    `words` maps each categorical variable to its new list, which must include all of the variable's current labels.
    """
    space, arrays, notes = dataset.batch.space, dict(dataset.batch.arrays), list(dataset.notes)
    variables, columns = {v.name: v for v in space}, list(dataset.columns)
    for k, column in enumerate(columns):
        name = str(column.variable)
        if not column.words or tuple(words[name]) == column.words:
            continue
        numbers = np.array([words[name].index(word) for word in column.words], np.int32)
        arrays[name] = numbers[arrays[name]]
        categories = max(len(words[name]), variables[name].categories or 0)
        variables[name] = replace(
            variables[name], categories=categories, rules=recoded_rules(variables[name], words[name])
        )
        note = f"{column.name}: {len(words[name])} categories of all players ({numbered(words[name])})"
        notes = [note if old == column.note else old for old in notes]
        columns[k] = replace(column, words=tuple(words[name]), note=note, constant="")
    if columns == list(dataset.columns):
        return dataset
    batch = Space(tuple(variables.values())).batch(arrays)
    return replace(dataset, batch=batch, notes=tuple(notes), columns=tuple(columns))


# --- what all loaders share -------------------------------------------------------------------------------------------


def batch_with_gaps(parts: Sequence[Values]) -> tuple[Batch, NDArray[np.bool_] | None]:
    """Combines the data of several variables, and returns a batch and its mask of missing values.

    The mask has the shape `[n, variables]`, as in `Dataset.gaps`. It is None if no value is missing.
    """
    batch = Space(tuple(part.variable for part in parts)).batch({part.variable.name: part.values for part in parts})
    gaps = np.stack([part.missing for part in parts], axis=1)
    return batch, gaps if gaps.any() else None


def values_of(dataset: Dataset) -> list[Values]:
    """Returns the data of each variable of a data set. It is the inverse of `batch_with_gaps`."""
    space = dataset.batch.space
    gaps = np.zeros((len(dataset), len(space.names)), bool) if dataset.gaps is None else dataset.gaps
    return [Values(v, dataset.batch[v.name], gaps[:, k]) for k, v in enumerate(space)]


def label_column(words: Sequence[str], called: str) -> Column:
    """Returns the metadata of a categorical column named `label`, whose classes have the names `words`.

    `called` is the plural noun for the classes in the column's description, such as `kinds` in `label: 3 kinds`.
    """
    listed = ", ".join(f"{k} {word}" for k, word in enumerate(words))
    note = f"label: {len(words)} {called} ({listed}){alike(words)}"
    return Column("label", "label", "categorical", tuple(words), note=note)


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
    """Returns whether an object is a torch `Dataset`, or like one has `__len__` and `__getitem__` but no `__iter__`."""
    kind = type(source)
    indexed = hasattr(kind, "__getitem__") and hasattr(kind, "__len__") and not hasattr(kind, "__iter__")
    return indexed or any(base.__module__ == "torch.utils.data.dataset" for base in kind.__mro__)


def numbered(words: Sequence[str]) -> str:
    """Returns a text that lists up to six category labels with their indices, as in `0 cold, 1 flu`."""
    return abridged([f"{k} {word}" for k, word in enumerate(words)], 6)


def own_folders(name: str) -> list[Path]:
    """Returns a list with the folder `$NASHGOSSIP_DATA/name`, or an empty list if that variable is not set."""
    own = os.environ.get("NASHGOSSIP_DATA")
    return [Path(own).expanduser() / name] if own else []


def cache_folder(name: str) -> Path:
    """Returns the folder `nashgossip/name` in the user's cache directory."""
    import pooch

    return Path(pooch.os_cache("nashgossip")) / name


def user_cache(folder: str = "", *, compress: bool = False) -> Any:
    """Returns a `joblib.Memory` in the user's cache.

    If the cache folder is not writable, a warning is issued and caching is disabled.

    Arguments:
        folder: the name of a subfolder of the cache; see `cache_folder`.
        compress: whether files are compressed, which also gives them checksums.
    """
    import joblib

    place = cache_folder(folder)
    try:
        place.mkdir(parents=True, exist_ok=True)
        with TemporaryFile(dir=place):  # joblib would fail only after computing a result
            return joblib.Memory(place, compress=compress, verbose=0)
    except OSError as error:
        warnings.warn(f"nothing can be cached in {place}: {error}; make it writable", stacklevel=3)
        return joblib.Memory(None)


# --- from a table to a data set ---------------------------------------------------------------------------------------

_KINDS = ("binary", "categorical", "count", "log", "real")

_FAR_BELOW_THE_MEAN = 100
"""The divisor that gives the offset of a log transform.

A column with zeros is shifted by its mean divided by this number.
"""

_FEW = 10
"""The largest number of distinct integers for which a column is read as categorical."""

_STEADY = 2.0
"""An integer column is inferred to hold counts only if its variance and its mean differ by at most this factor.

For a Poisson distribution, the variance equals the mean.
"""

_MOST_COLUMNS = 5000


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
    rules: DataRules = ALL_DATA_RULES,
) -> Dataset:
    """Converts a pandas frame, or any input of `pandas.DataFrame`, to a data set with one variable per column.

    Empty cells are missing values (gaps). The kind of each column is inferred by these rules:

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
    - A column is omitted if it identifies rows or people, is empty, is a saved pandas index, or holds lists or objects.
    - None of these rules applies to a column that `schema` declares.

    `Dataset.notes` describes how each column was interpreted, and `Dataset.columns` converts values back to cells.

    Arguments:
        frame: the rows, which may also be a Hugging Face `datasets.Dataset`.
        label: the column that contains each row's class. It is always categorical.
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
            `{"columns": {"age": {"kind": "real", "bounds": [0, 120], "decimals": 0}}}`; see docs/data.md.
        model_gaps: whether to add what a model needs to reproduce missing values and decimal places. Each column with
            missing values then gets a second variable that indicates them, and each numeric variable records its
            resolution. `agents.TreeModel` uses both, and experiments set this option for that model.
        rules: the names of the reading rules that apply. A stored run uses those under which it began, so that it keeps
            its variables.

    Raises:
        UnknownNameError: a column or a kind is unknown.
        DatasetOptionError: there are too many columns, or an option has an invalid value.
        DatasetCorrupt: no usable column remains, or the numbers or dates of a column are ambiguous.

    >>> rows = dataset_of({"illness": ["flu", "none", "flu"], "fever": [39.5, None, 38.5]}, "illness")
    >>> rows.batch["illness"].tolist(), rows.gaps[:, 1].tolist()
    ([0, 1, 0], [False, True, False])
    """
    import pandas as pd

    if isinstance(frame, Table):
        table = frame
    elif has_items(frame) and not hasattr(frame, "to_pandas"):
        raise DatasetOptionError(f"a {type(frame).__name__} is not a table; pass it to load_dataset")
    else:
        frame = frame.to_pandas() if hasattr(frame, "to_pandas") else pd.DataFrame(frame)
        table = Table(name, frame.set_axis(distinct([str(column) for column in frame.columns]), axis=1))
        table = table if DataRule.STORED_TYPES not in rules else with_types(table, from_file=False)
    names = [str(column) for column in table.frame.columns]

    # Resolve the column names in the options to the table's own spelling.
    require_option("decimal", decimal, decimal in (None, ".", ","), "'.' or ','")
    for kind in (kinds or {}).values():
        require_name("kind of column", kind, _KINDS)
    kinds = {table.find(column): kind for column, kind in (kinds or {}).items()}
    label, player = (None if column is None else table.find(column) for column in (label, player))
    parsed = Schema({}) if schema is None else Schema.of(schema)
    declared = _declared_columns(table, parsed, label, player, kinds)
    if label is not None:
        kinds[label] = "categorical"
    asked = {player, *kinds, *map(table.find, () if columns is None else columns)}
    dropped = set(map(table.find, drop))
    if needed := dropped & {label, player}:
        raise DatasetOptionError(f"drop names {', '.join(map(repr, needed))}, which is the label or the player column")
    kept = {c: k for k, c in enumerate(names) if c not in dropped and (columns is None or c in asked)}
    require_few_columns(table.name, len(kept))

    cells = {c: table.frame.iloc[:, k].rename(c) for c, k in kept.items()}
    described = {c: Column(c, None, "dropped", note=f"{c}: left out, as requested") for c in names}
    owners, merged = None, list[str]()
    if player is not None:
        owners, merged = _row_owners(table, cells.pop(player))
        described[player] = Column(
            player, None, "player", note="; ".join([f"{player}: the owner of each row", *merged])
        )
    if label in declared and label in cells:
        _warn_of_filled_labels(declared[label], cells[label])
    index = (
        []
        if DataRule.SAVED_INDEX not in rules
        else [c for c in cells if c in table.index or is_saved_index(c, cells[c])]
    )
    index = [c for c in index if c not in asked and c not in declared]
    nested = [
        c
        for c in cells
        if DataRule.NESTED_CELLS in rules and c not in asked and c not in declared and _is_nested(cells[c])
    ]
    if nested and len(nested) == len(cells):
        raise DatasetCorrupt(
            f"{table.name} is nested: its cells hold lists or objects, as in LEAF files, expected one value in each; "
            "save the rows of all users with numpy.savez('data.npz', x=x, y=y, owner=owner), and set data.source=npz "
            "and data.player=owner"
        )
    inferred = [c for c in cells if c not in declared and c not in index and c not in nested]
    readers = {c: NumberReader(cells[c], table.place, decimal, rules) for c in inferred}
    conventions = conventions_of(readers.values(), day_first)
    kinds = dict.fromkeys(table.codes, "categorical") | kinds
    variables, changes = [], []
    for c in cells:
        if c in declared:
            described[c], data, change = _as_declared(declared[c], cells[c], decimal, rules)
            changes += [change] if change else []
        elif c in index:
            note = f"{c}: left out, as it is the index of a pandas frame; name it in the option columns to keep it"
            described[c], data = Column(c, None, "identifier", note=note), None
        elif c in nested:
            note = f"{c}: left out, as it holds lists or objects; images need data.source=images, and arrays npz"
            described[c], data = Column(c, None, "dropped", note=note), None
        else:
            described[c], data = _convert(table, readers[c], conventions, kinds.get(c), asked=c in asked)
            if data is not None and DataRule.STORED_TYPES in rules:
                described[c] = typed_column(
                    _with_constant(described[c], cells[c], data), cells[c], table.types.get(c, "")
                )
        if data is not None:
            variables.append(data)
    notes = [described[c].note for c in cells]
    if not variables:
        why = "; ".join(notes) or "it has only the player column"
        raise DatasetCorrupt(f"{table.name} has no column to learn from: {why}")
    if parsed.clauses:
        changes += add_rules(variables, parsed, table)
    if model_gaps:
        _add_gap_variables(variables, described, cells, declared)
    batch, gaps = batch_with_gaps(variables)
    notes += [*changes, *merged, *table.notes]
    dataset = Dataset(table.name, batch, label, gaps, owners, tuple(notes), tuple(described.values()))
    if owners is None or not model_gaps:
        return dataset
    return with_lacking_columns(dataset, [np.flatnonzero(owners == owner) for owner in np.unique(owners)])


def _warn_of_filled_labels(declared: DeclaredColumn, cells: Any) -> None:
    """Warns if unlabelled rows get the first class, which is the default of a schema."""
    column = declared.column
    if declared.fill == 0 and cells.isna().any():
        warn_misread(
            f"the empty cells of the label {column.name!r} are read as {column.words[0]!r}; if these rows have no "
            "label, declare `gaps: true` for it in the schema"
        )


def _is_nested(cells: Any) -> bool:
    """Returns whether a column has a cell that is a list, an array or a mapping."""
    return cells.dtype == object and any(isinstance(cell, list | dict | np.ndarray) for cell in cells)


def _add_gap_variables(
    variables: list[Values],
    described: dict[str, Column],
    cells: Mapping[str, Any],
    declared: Mapping[str, DeclaredColumn],
) -> None:
    """Appends a gap variable, which marks missing cells, for each column that can have missing values.

    The function also records the resolution and scale (`Units`) of each numeric variable. Both `variables` and
    `described` are modified in place.
    """
    for k, (variable, values, missing) in enumerate(list(variables)):
        name = variable.name
        variables[k] = Values(with_units(variable, described[name]), values, missing)
        if declared[name].fill is None if name in declared else missing.any():
            described[name], gap, states = gap_variable(
                described[name], cells[name], missing, described, declared=name in declared
            )
            variables.append(Values(gap, states, np.zeros(len(missing), bool)))


def with_lacking_columns(dataset: Dataset, groups: Sequence[NDArray[Any]]) -> Dataset:
    """Returns the data set with a column marked as unknown in each group of rows that has no values for it.

    `groups` holds the row indices of each owner or file. A player learns an unknown column from its neighbours, instead
    of learning that the column is always empty.
    """
    if dataset.gaps is None:
        return dataset
    public = {column.name for column in dataset.columns if column.public}
    return replace(
        dataset, gaps=dataset.gaps | lacking_cells(dataset.batch.space, dataset.batch.arrays, groups, public)
    )


def distinct(names: Sequence[str]) -> list[str]:
    """Makes column names unique by appending a number to repeated ones.

    >>> distinct(["level", "level", "ill"])
    ['level', 'level.1', 'ill']
    """
    unique: dict[str, None] = {}
    given = set(names)
    for name in names:
        if name in unique:
            candidates = (f"{name}.{k}" for k in range(1, len(names) + 1))
            name = next(other for other in candidates if other not in given and other not in unique)
        unique[name] = None
    return list(unique)


def require_few_columns(table: str, count: int) -> None:
    """Raises `DatasetOptionError` if a table has more than 5,000 columns."""
    if count > _MOST_COLUMNS:
        raise DatasetOptionError(
            f"{table} has {count:,} columns, expected at most {_MOST_COLUMNS:,}; name those to keep in the option "
            "columns, or put them into one array of an .npz file"
        )


def _declared_columns(
    table: Table, schema: Schema, label: str | None, player: str | None, kinds: Mapping[str, str]
) -> dict[str, DeclaredColumn]:
    """Returns the columns that the schema declares, keyed by their names in the table.

    The function first checks that the declarations agree with the options `label`, `player` and `kinds`.
    """
    declared: dict[str, DeclaredColumn] = {}
    for given, one in schema.columns.items():
        name, column = table.find(given), one.column
        if name in declared:
            raise DatasetOptionError(f"the schema declares column {name!r} twice; leave one out")
        if name == player or name in kinds:
            option = "player" if name == player else "kinds"
            raise DatasetOptionError(f"column {name!r} is in the schema and in the option {option}; leave one out")
        if name == label and column.kind != "categorical":
            raise DatasetOptionError(f"the label {name!r} is not categorical in the schema; declare its categories")
        note = name + column.note.removeprefix(given)
        declared[name] = replace(one, column=replace(column, name=name, variable=column.variable and name, note=note))
    return declared


def _as_declared(
    declared: DeclaredColumn, cells: Any, decimal: str | None, rules: DataRules
) -> tuple[Column, Values | None, str]:
    """Encodes the cells of a column as the schema declares it.

    Returns the column's metadata, its encoded values, and a note on the cells that were changed. The values are None if
    the column is not modelled.
    """
    column = declared.column
    if column.variable is None:
        return column, None, ""
    values, missing, note = declared.encode(cells, decimal, rules)
    categories = max(len(column.words), 2) if column.words else None
    variable = Variable(column.name, column.kind, categories=categories)  # type: ignore[arg-type]
    return column, Values(variable, values.astype(variable.dtype), missing), note


def _row_owners(table: Table, column: Any) -> tuple[NDArray[np.str_], list[str]]:
    """Returns the name of each row's owner, and a list of notes that report which spellings were merged.

    If names differ only in case, surrounding spaces or Unicode normalisation, they all get their most frequent
    spelling. Names of a single letter are never merged.
    """
    words = words_of(column)
    if (words.rows < 0).any():
        place = table.place(int(np.flatnonzero(words.rows < 0)[0]))
        raise DatasetCorrupt(f"{place} has no owner: its column {column.name!r} is empty")
    counts = np.bincount(words.rows)
    common: dict[str, str] = {}
    for k in np.argsort(-counts, kind="stable").tolist():
        common.setdefault(key_of(words.words[k]), words.words[k])
    named = [word if len(word) == 1 else common[key_of(word)] for word in words.words]
    merged = [f"{word!r} is read as {name!r}" for word, name in zip(words.words, named, strict=True) if word != name]
    owners = [named[k] for k in words.rows.tolist()]
    return array_of_cells(owners, f"column {column.name!r} of {table.name}"), merged


def _convert(
    table: Table, reader: NumberReader, conventions: Conventions, kind: str | None, *, asked: bool
) -> tuple[Column, Values | None]:
    """Converts a column by the rules of `dataset_of`, and returns its metadata and its values.

    The values are None if the column is omitted.

    Arguments:
        kind: the kind that the user specified; None to infer it.
        asked: whether the user named the column, in which case it is never omitted as an identifier.
    """
    name = str(reader.column.name)
    numbers = None if kind == "categorical" else reader.numbers(conventions, asked=kind is not None)
    if numbers is None and kind not in (None, "categorical"):
        example = next((text for text in reader.texts if text != ""), None)
        raise DatasetCorrupt(f"column {name!r} of {table.name} holds {example!r}, expected numbers for kind {kind}")
    codes = False
    if numbers is not None:
        numbers = replace(numbers, unit=numbers.unit or table.units.get(name, ""))
        if numbers.date and DataRule.DATE_FORMATS in reader.rules:
            numbers = replace(numbers, date=coarsest_form(numbers.date, numbers.values))
        elif DataRule.NUMERIC_CODES in reader.rules and not (kind or numbers.unit):
            codes = _holds_codes(reader, numbers)
            numbers = numbers if names_codes(name) else _with_compact_dates(numbers, reader.column)
    if numbers is not None and not codes:
        present = numbers.values[~np.isnan(numbers.values)]
        if np.isinf(present).any():
            raise DatasetCorrupt(f"column {name!r} of {table.name} holds an infinite number")
        if kind is not None or numbers.date or (present != np.round(present)).any():
            return _as_numbers(table, name, kind or "real", numbers)
        # Whole numbers may be identifiers, counts, real values or categories.
        different = np.unique(present)
        first = name == str(table.frame.columns[0])
        measured = bool(numbers.unit) and DataRule.CHECKED_UNITS in reader.rules
        if (
            not asked
            and not measured
            and (why := why_numbers_identify(name, present, len(different), first, reader.rules))
        ):
            return Column(name, None, "identifier", note=f"{name}: left out, as {why}"), None
        if len(different) > _FEW:
            poisson = present.min() >= 0 and 1 / _STEADY <= present.var() / present.mean() <= _STEADY
            has_unit = numbers.unit or name in table.units
            return _as_numbers(table, name, "count" if poisson and not has_unit else "real", numbers)
        if all(map(is_gap, numbers.strange)):  # otherwise the non-numeric cells are categories too
            rows = np.where(np.isnan(numbers.values), -1, np.searchsorted(different, numbers.values))
            words = Words(rows, tuple(map(word_of, different.tolist())), 0)
            column, data = _as_words(table, name, words, numbers.strange)
            return column if DataRule.CHECKED_UNITS not in reader.rules else replace(
                column, unit=numbers.unit, pattern=numbers.pattern
            ), data
    words = words_of(reader.column)
    if not words.words:
        return Column(name, None, "empty", note=f"{name}: left out, as it is empty"), None
    if not asked and (why := why_texts_identify(name, words, reader.rules)):
        return Column(name, None, "identifier", note=f"{name}: left out, as {why}"), None
    if codes:  # they are written as numbers only if that keeps every digit
        whole = all(word.isdecimal() and str(int(word)) == word and int(word) < 2**63 for word in words.words)
        words = replace(words, decimals=0 if whole else None)
    return _as_words(table, name, words, {})


def _holds_codes(reader: NumberReader, numbers: Numbers) -> bool:
    """Returns whether the numbers of a column are codes, such as postcodes, that must be read as texts.

    A column with only a few distinct whole numbers does not need to be read as texts, because it becomes categorical
    anyway.
    """
    different = np.unique(numbers.values[~np.isnan(numbers.values)])
    if len(different) > MOST_CATEGORIES:
        return False
    named = names_codes(str(reader.column.name)) and (len(different) > _FEW or numbers.decimals > 0)
    return named or reader.has_long_codes()


def _with_compact_dates(numbers: Numbers, cells: Any) -> Numbers:
    """Reinterprets a column of numbers such as 20220314 as dates. Any other column is returned unchanged."""
    days = compact_dates(numbers.values)
    if days is None:
        return numbers
    invalid = Counter(map(word_of, cells[np.isnan(days) & ~np.isnan(numbers.values)]))
    return Numbers(days, 0, {**numbers.strange, **invalid}, date="%Y%m%d")


def _with_constant(column: Column, cells: Any, data: Values) -> Column:
    """Returns the column's metadata. If the column has only one numeric value, the field `constant` is set.

    Generated rows then contain exactly this value, whatever the model produces.
    """
    values = data.values[~data.missing]
    if column.decimals is None or column.kind not in ("real", "categorical") or (values != values[0]).any():
        return column
    if column.kind == "real" and column.offset is None:  # the mean of equal numbers can differ from them
        column = replace(column, mean=column.mean + float(values[0]) * column.deviation)
    (cell,), text = column.cells(values[:1]), str(cells[~data.missing].iloc[0]).strip()
    # Zeros at the end are kept, as in 2.50. Other spellings, such as a decimal comma, are changed as in every column.
    same = re.fullmatch(r"-?\d+\.\d+", text) and float(text) == cell and cells.dtype.kind != "f"
    column = replace(column, constant=text)
    return column if same else replace(column, constant=str(column.cells(values[:1])[0]))


def _as_words(table: Table, name: str, words: Words, strange: Mapping[str, int]) -> tuple[Column, Values]:
    count = len(words.words)
    if count > MOST_CATEGORIES:
        raise DatasetCorrupt(
            f"column {name!r} of {table.name} holds {count:,} different texts, expected at most "
            f"{MOST_CATEGORIES:,} categories; leave it out with the option drop if it only names the rows"
        )
    missing = words.rows < 0
    gaps = int(missing.sum())
    note = f"{name}: {count} categories ({numbered(words.words)}){_gap_note(gaps, strange)}{alike(words.words)}"
    column = Column(name, name, "categorical", words.words, decimals=words.decimals, gaps=gaps, note=note)
    variable = Variable(name, "categorical", categories=max(count, 2))
    return column, Values(variable, np.where(missing, 0, words.rows).astype(np.int32), missing)


def _as_numbers(table: Table, name: str, kind: str, numbers: Numbers) -> tuple[Column, Values]:
    values, missing = numbers.values, np.isnan(numbers.values)
    present, unit = values[~missing], numbers.unit and f" {numbers.unit}"
    misfit = f"column {name!r} of {table.name} has numbers that are invalid for kind {kind!r}"
    column = Column(name, name, kind, unit=numbers.unit, decimals=0, date=numbers.date, pattern=numbers.pattern)
    column = replace(column, capitals=numbers.capitals)
    if kind in ("binary", "count"):
        if (present < 0).any() or (present != np.round(present)).any() or (kind == "binary" and (present > 1).any()):
            raise DatasetCorrupt(misfit)
        meaning = "0 or 1" if kind == "binary" else f"counts up to {int(present.max())}{unit}"
    else:
        least = 0.0 if numbers.date is None and present.min() >= 0 else None
        column = replace(column, kind="real", decimals=numbers.decimals, least=least)
        meaning = f"real values, {present.mean():.4g} ± {present.std() or 1.0:.3g}{unit}"
        offset = None
        if kind == "log":
            if least is None or not present.any():
                raise DatasetCorrupt(misfit)
            offset = 0.0 if present.min() > 0 else float(present.mean()) / _FAR_BELOW_THE_MEAN
            values, present = np.log(values + offset), np.log(present + offset)
            meaning += ", modelled on a log scale"
        column = replace(column, mean=float(present.mean()), deviation=float(present.std()) or 1.0, offset=offset)
        values = (values - column.mean) / column.deviation
        if numbers.date is not None:
            meaning = f"dates and times as real values, {column.cells([0.0])[0]} ± {column.deviation:.3g} days"
            if "%y" in numbers.date and offset is None:
                meaning += f", from {date_text(present.min(), '%Y')} to {date_text(present.max(), '%Y')}"
    gaps = int(missing.sum())
    column = replace(column, gaps=gaps, note=f"{name}: {meaning}{_gap_note(gaps, numbers.strange)}")
    variable = Variable(name, column.kind)  # type: ignore[arg-type]
    return column, Values(variable, np.where(missing, 0.0, values).astype(variable.dtype, copy=False), missing)


def _gap_note(gaps: int, strange: Mapping[str, int]) -> str:
    """Returns a phrase for a column's note. The phrase counts missing values and lists the texts read as missing."""
    cells = abridged([f"{count} with {cell[:20]!r}" for cell, count in Counter(strange).most_common()], 3)
    return f", {gaps} gap{'s' * (gaps > 1)}{cells and f' ({cells})'}" if gaps else ""
