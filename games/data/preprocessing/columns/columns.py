"""The raw cells of a user's table, and the categories of a column.

A "word" is a category label. `number_reader` parses the other columns, and a `games.metadata.columns.Column` is the
metadata that remains once the table has become a data set.
"""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.notes import Note
from .....topology._support.phrases import counted
from .....topology._support.values.mappings import by_position
from ....metadata.columns import Column
from ...errors import DatasetCorrupt, DatasetOptionError, numbered
from .number_cells import PLAIN_NUMBER, decimals_of

OTHER = "other"
"""The category that stands for those that are too rare to be chosen within a privacy budget."""

_MOST_COLUMNS = 5000

_LONG = 1_000
"""The number of characters up to which a text is accepted in an array of any size."""

_MOST_PADDING = 100_000_000
"""The number of characters by which a longer text may pad the others. Each takes four bytes."""


@dataclass(frozen=True, eq=False)
class Table:
    """The raw cells of a table, before their columns are interpreted.

    Arguments:
        name: the name of the table in error messages.
        frame: a pandas frame, in which empty cells are missing values.
        lines: the line number of each row in its file, `[n]`; None if the format has no lines.
        notes: sentences on what was skipped or guessed while the file was read.
        units: the unit of each column by name, if a line below the header gives units.
        codes: the columns that look numeric but are stored as text or as categories in a typed source.
        types: the data type of each column by name, if the source is a typed file or a pandas frame; see
            `typed_tables`.
        index: the columns that contain the index of a pandas frame.
        source_dtypes: the `Column.source_dtype` of each column by name, if it is known.
        sheet: the name of the sheet, if the file is a workbook.
        arrays: further variables with several values in each row, `[n, *shape]` each; see `with_array_columns`.
    """

    name: str
    frame: Any
    lines: NDArray[np.int64] | None = None
    notes: tuple[str, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    codes: frozenset[str] = frozenset()
    types: Mapping[str, str] = field(default_factory=dict)
    index: frozenset[str] = frozenset()
    source_dtypes: Mapping[str, str] = field(default_factory=dict)
    sheet: str | None = None
    arrays: Mapping[str, NDArray[Any]] = field(default_factory=dict)

    def has(self, name: str) -> bool:
        """Returns whether any column matches a name; see `find`."""
        return key_of(str(name)) in map(key_of, self.frame.columns)

    def find(self, name: str) -> str:
        """Returns the column that matches a name, ignoring case, surrounding spaces and Unicode normalisation."""
        name = str(name)
        if name in self.frame:
            return name
        matches: list[str] = [column for column in self.frame if key_of(column) == key_of(name)]
        return matches[0] if len(matches) == 1 else require_name(f"column of {self.name},", name, self.frame)

    def renamed(self, names: Mapping[str, str]) -> Table:
        """Returns the table with every column renamed according to `names`."""

        def keyed(mapping: Mapping[str, str]) -> dict[str, str]:
            return {names[column]: value for column, value in mapping.items()}

        return replace(
            self,
            frame=self.frame.rename(columns=names),
            units=keyed(self.units),
            codes=frozenset(names[column] for column in self.codes),
            types=keyed(self.types),
            index=frozenset(names[column] for column in self.index),
            source_dtypes=keyed(self.source_dtypes),
        )

    def place(self, row: int) -> str:
        """Returns the location of a row for error messages, such as `line 7 of patients.csv`."""
        return f"row {row + 1} of {self.name}" if self.lines is None else f"line {self.lines[row]} of {self.name}"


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


def require_few_columns(table: str, count: int, dropped: float = 0) -> None:
    """Raises `DatasetOptionError` if a table has more than 5,000 columns beside those that are dropped."""
    if count - dropped > _MOST_COLUMNS:
        raise DatasetOptionError(
            f"{table} has {count:,} columns, expected at most {_MOST_COLUMNS:,}; name those to keep in the option "
            "columns, or put them into one array of an .npz file"
        )


def array_of_cells(cells: Sequence[Any], place: str) -> NDArray[Any]:
    """Returns `numpy.array(cells)`, which pads every string to the length of the longest.

    Arguments:
        place: the origin of the cells, for the error message.

    Raises:
        DatasetCorrupt: a text is so much longer than the others that the padding would take more than 400 MB.
    """
    lengths = [len(cell) for cell in cells if isinstance(cell, str | bytes)]
    longest = max(lengths, default=0)
    if longest > _LONG and longest * len(cells) - sum(lengths) > _MOST_PADDING:
        raise DatasetCorrupt(
            f"{place} has a text of {longest:,} characters, expected names of at most {_LONG:,}; shorten or remove it"
        )
    return np.array(cells)


# --- categorical columns ----------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Words:
    """A column that is parsed as categories.

    Arguments:
        rows: the category code of each row, `[n]`; -1 for an empty cell.
        words: the category labels, sorted numerically if all are numbers and alphabetically otherwise.
        decimals: the number of decimal places if all labels are numbers, and None otherwise.
    """

    rows: NDArray[np.int64]
    words: tuple[str, ...]
    decimals: int | None = None


def words_of(column: Any) -> Words:
    """Parses a pandas series as categories. Only empty cells count as missing values."""
    filled = column.notna().to_numpy()
    codes, texts = distinct_cells(column[filled])
    words = [word_of(text) for text in texts]
    decimals = None
    if all(re.fullmatch(PLAIN_NUMBER, word) for word in words):
        numbers = {float(word) for word in words}
        if not are_codes(words) and len(numbers) == len(set(words)):  # as codes, 250.1 and 250.10 differ
            words = [word if word.lstrip("-").isdecimal() else word_of(float(word)) for word in words]
            decimals = decimals_of(np.array(sorted(numbers)))
    ordered = sorted({word for word in words if word}, key=float if decimals is not None else str)
    numbered = by_position(ordered)
    rows = np.full(len(column), -1, np.int64)
    rows[filled] = np.array([numbered.get(word, -1) for word in words], np.int64)[codes]
    return Words(rows, tuple(ordered), decimals)


def word_of(value: Any) -> str:
    """Converts a cell to a category label. Whole numbers are written without a decimal point."""
    whole = isinstance(value, float | np.floating) and float(value).is_integer()
    return str(int(value)) if whole else str(value)


def distinct_cells(column: Any) -> tuple[NDArray[np.int64], list[Any]]:
    """Returns an integer code for each cell of a column, and the list of distinct values that the codes index.

    Texts among these values are normalised with `clean`.
    """
    import pandas as pd

    try:
        codes, texts = pd.factorize(column.astype(object))
    except TypeError:  # lists and dictionaries
        codes, texts = pd.factorize(column.map(str))
    return codes, [clean(text) if isinstance(text, str) else text for text in texts]


_INVISIBLE = dict.fromkeys([0, 0xAD, 0x200B, 0x2060, 0xFEFF])


def clean(text: str) -> str:
    """Strips surrounding spaces and invisible characters from a text, and normalises its accents and spaces.

    >>> clean(" Zu\\u0308rich\\u00a0West "), clean("flu\\x00")
    ('Zürich West', 'flu')
    """
    if text.isascii() and text.isprintable():
        return text.strip()
    visible = unicodedata.normalize("NFC", text).translate(_INVISIBLE)
    return re.sub(r"[^\S\r\n]", " ", visible).strip()


def key_of(name: str) -> str:
    """Returns a key for comparing names that ignores case, surrounding spaces and Unicode normalisation.

    >>> key_of("Zu\\u0308rich ") == key_of("ZÜRICH")
    True
    """
    return unicodedata.normalize("NFKC", clean(name)).casefold()


def left_out(name: str, kind: str, *reason: str) -> Column:
    """Returns the metadata of a column that is not modelled. The `reason` follows the words "left out, as"."""
    return Column(name, None, kind, note=Note("left out, as ", *reason, kind="left out", about=name))


def listed(words: Sequence[str], thing: str = "category", plural: str = "categories") -> str:
    """Returns the number of categories or classes, and the first of them with their codes."""
    return f"{counted(len(words), thing, plural)} ({numbered(words)})"


def real_values(values: NDArray[Any]) -> str:
    """Describes the observed values of a real array, for its note."""
    return f"real values, {values.mean():.4g} ± {values.std():.3g}" if values.size else "real values"


def missing_count(missing: NDArray[np.bool_]) -> str:
    """Returns the part of an array's note that counts the rows without it, or nothing if there are none."""
    return f", {missing.sum():,} missing" if missing.any() else ""


def alike(words: Sequence[str]) -> str:
    """Returns a remark for the user if two category labels differ only in case or punctuation.

    The remark names the first such pair. It is an empty string if there is no such pair.

    >>> alike(["flu", "cold", "Flu."])
    "; 'flu' and 'Flu.' are separate categories"
    """
    spellings: dict[str, str] = {}
    for word in words:
        key = re.sub(r"[\W_]", "", key_of(word)) or word
        if spellings.setdefault(key, word) != word and not re.search(r"\d", word):
            return Note(f"; {spellings[key]!r} and {word!r} are separate categories", kind="guess")
    return ""


def are_codes(texts: Iterable[str]) -> bool:
    """Returns whether numeric texts look like codes or version numbers, whose trailing zeros are significant.

    >>> are_codes(["1.10", "1.2"]), are_codes(["1.10", "1.20"])
    (True, False)
    """
    ends = {text.partition(".")[2] for text in texts}
    return len({len(end) for end in ends}) > 1 and any(end.endswith("0") and end.strip("0") for end in ends)
