"""Splits delimited text, workbooks and JSON into rows, for `read_table`."""

import csv
import io
import re
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from statistics import multimode
from typing import Any

import numpy as np

from .input_files import InputError
from .json_text import parse_json
from .values.arrays import Integers
from .values.mappings import without

Row = tuple[int, list[Any]]
"""The number of a row's first line, and its cells. An empty cell is an empty string."""

SAMPLE_ROWS = 200
"""The number of rows from which the layout of a file is detected."""

_SEPARATORS = "\t;|,"
_DECLARATION = re.compile(r'"?sep=(.)"?[\r\n]')
_DECIMAL_COMMA = re.compile(r"-?\d+(,\d+)?\s*")
_LITERAL_QUOTE = re.compile(r'(?<![^\t\n])"(?!(?:[^"\t\n]|"")*+"(?![^\t\r\n]))')
_ESCAPES = re.compile(r"\\\\|\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)", re.IGNORECASE)
"""Matches the escapes of JSON for a backslash, for a pair of surrogates, and in its group, for a lone surrogate."""

_MANY_LINES = 5


def find_separator(text: str, suffix: str, comments: str, *, ragged: bool) -> str:
    """Returns the character that splits the most of the first lines into the same number of cells.

    If it splits at most half of them, the result is a space for any white space, except in `.csv` and `.tsv` files.

    >>> find_separator("age;weight\\n31;70,5\\n45;82,0", ".csv", "", ragged=False)
    ';'
    """
    if declared := _DECLARATION.match(text):
        return declared[1]
    csv.field_size_limit(1 << 30)  # A cell may hold a long text.
    lines = list(islice(filter(str.strip, _lines(text[: 1 << 20], comments)), SAMPLE_ROWS))

    def support(separator: str) -> int:
        rows = csv.reader(lines, delimiter=separator, skipinitialspace=separator != "\t")
        widths = [min(len(row), 2) if ragged else len(row) for row in rows]
        usual = 2 if ragged else max(multimode(widths), default=0)
        return widths.count(usual) if usual > 1 else 0

    best = max(_SEPARATORS, key=support)
    has_one_name = bool(lines) and "," not in lines[0]
    if best == "," and has_one_name and all(map(_DECIMAL_COMMA.fullmatch, lines[1:])):
        return ";"
    if suffix in (".csv", ".tsv") or 2 * support(best) > len(lines):
        return best
    return " "


def text_rows(name: str, text: str, separator: str, comments: str) -> Iterator[Row]:
    """Yields the rows of delimited text.

    A quote at the start of a cell extends the cell to the next quote, even across lines. If it is a ditto mark or a
    typing error, the rows in between become one cell, which a model would publish verbatim. Such files are refused.
    """
    csv.field_size_limit(1 << 30)
    lines = _lines(text, comments)
    if separator == " ":
        lines = (line.replace("\t", " ").strip() + "\n" for line in lines)
    is_spaced = all(f"{separator} " in line for line in islice(_lines(text[: 1 << 16], comments), _MANY_LINES))
    reader = csv.reader(
        lines,
        delimiter=separator,
        skipinitialspace=separator != "\t",
        quoting=csv.QUOTE_NONE if separator == "\t" and _has_literal_quotes(text) else csv.QUOTE_MINIMAL,
        strict=True,
    )
    line = 1
    long_rows = 0
    joined: list[range] = []
    try:
        for row in reader:
            if reader.line_num > line:
                long_rows += 1
                if _joins_rows(row, separator, is_spaced=is_spaced):
                    joined.append(range(line, reader.line_num + 1))
            yield line, row
            line = reader.line_num + 1
    except csv.Error:
        raise InputError(
            f"line {line} of {name} opens a quote that is never closed, or not at the end of its cell; remove it, or "
            'put the cell in quotes and write "" for each quote in it'
        ) from None
    # Among many cells of several lines, a short one can resemble rows by chance.
    longest = max(joined, key=len, default=range(0))
    if len(longest) >= _MANY_LINES or 2 * len(joined) > long_rows:
        raise InputError(
            f"the quotes in lines {longest[0]} and {longest[-1]} of {name} join rows into one cell; remove them, or "
            "save the table as a workbook if they do not"
        )


def sheet_rows(name: str, data: bytes, sheet: str | None) -> tuple[Iterator[Row], str, tuple[str, ...]]:
    """Returns the rows of a sheet, by default the largest, its name, and the names of all sheets that have cells."""
    import pandas as pd

    book = pd.read_excel(io.BytesIO(data), None, header=None, dtype=object, na_filter=False, engine="calamine")
    grids = {title: frame.to_numpy(object, na_value="") for title, frame in book.items()}
    sizes = {title: size for title, grid in grids.items() if (size := np.count_nonzero(grid != ""))}
    if sheet is not None and sheet not in sizes:
        raise InputError(f"{name} has no sheet {sheet!r} with cells; it has {', '.join(sizes)}")
    if not sizes:
        raise InputError(f"{name} holds no cell")
    chosen = sheet or max(sizes, key=sizes.__getitem__)
    return enumerate(grids[chosen].tolist(), 1), chosen, tuple(sizes)


def json_frame(name: str, text: str, suffix: str) -> tuple[Any, Integers | None]:
    """Reads JSON Lines or a layout of `DataFrame.to_json`, and returns a frame and the line of each row, if any.

    Half of a surrogate pair, as truncated posts have, becomes the replacement character.
    """
    import pandas as pd

    text = _ESCAPES.sub(lambda match: "\ufffd" if match[1] else match[0], text)
    lines = None
    if text.lstrip().startswith("[") or (suffix == ".json" and not re.match(r"\s*\{.*\}\s*\n\{", text)):
        records = _records(_json_value(name, text))
    else:
        numbered = {number: line for number, line in enumerate(text.split("\n"), 1) if line.strip()}
        records = [_json_value(f"line {number} of {name}", line) for number, line in numbered.items()]
        lines = np.array(list(numbered), np.int64)
    for number, record in enumerate(records, 1):
        if not isinstance(record, dict):
            raise InputError(f"record {number} of {name} is {record!r:.40}, expected an object")
    is_nested = any(isinstance(value, dict) for record in records[:SAMPLE_ROWS] for value in record.values())
    frame = pd.json_normalize(records) if is_nested else pd.DataFrame(records)
    for column in frame.select_dtypes("float").columns:
        if column in records[0] and (frame[column].abs() >= 2**53).any():  # Gaps have turned long codes into floats.
            frame[column] = np.array([record.get(column) for record in records], object)
    return frame, lines


def _lines(text: str, comments: str) -> Iterator[str]:
    """Returns the lines with their ends. Comments and a declaration such as `sep=;` become empty lines."""
    lines: Iterator[str] = io.TextIOWrapper(io.BytesIO(text.encode()), "utf-8", newline="")
    if _DECLARATION.match(text):
        lines = chain(["\n"], islice(lines, 1, None))
    if not comments:
        return lines
    comment = re.compile(rf"\s*[{re.escape(comments)}](?![A-Z/0]+[!?]|N/A)")  # not the error of a spreadsheet
    return ("\n" if comment.match(line) else line for line in lines)


def _has_literal_quotes(text: str) -> bool:
    """Returns whether each line of tab-separated text is a whole row, although a cell's first quote is not closed."""
    if '"' not in text or not _LITERAL_QUOTE.search(text):
        return False
    tabs = {line.count("\t") for line in text.split("\n") if line.strip()}
    return len(tabs) == 1 and tabs != {0}


def _joins_rows(row: Sequence[str], separator: str, *, is_spaced: bool) -> bool:
    """Returns whether each line of a row that spans several lines has as many cells as the whole row."""
    lines = re.split(r"\r\n|\r|\n", separator.join(row))
    if len(row) == 1:
        return lines[0] == lines[-1] == ""
    is_prose = not is_spaced and any(f"{separator} " in cell for cell in row)
    return not is_prose and all(line.count(separator) == len(row) - 1 for line in lines if line)


def _json_value(place: str, text: str) -> Any:
    try:
        return parse_json(text)
    except ValueError as error:
        raise InputError(f"{place} is not valid JSON: {error}") from None


def _records(content: Any) -> list[Any]:
    """Returns the rows of a table in one JSON value, without the row index."""
    if isinstance(content, list):
        return content
    if content.keys() == {"schema", "data"}:
        index = [key for key in content["schema"].get("primaryKey", ()) if re.fullmatch(r"index|level_\d+", key)]
        return [without(row, *index) for row in content["data"]]
    if content.keys() - {"index"} == {"columns", "data"}:
        return [dict(zip(content["columns"], row, strict=True)) for row in content["data"]]
    parts = list(content.values())
    if all(isinstance(part, list) for part in parts):
        if len(parts) == 1 and all(isinstance(row, dict) for row in parts[0]):
            return list(parts[0])
        return [dict(zip(content, row, strict=True)) for row in zip(*parts, strict=True)]
    if not all(isinstance(part, dict) for part in parts):
        return [content]
    inner = dict.fromkeys(chain.from_iterable(parts))
    if all(map(str.isdecimal, content)) and not all(map(str.isdecimal, inner)):  # The outer keys number the rows.
        return parts
    return [{column: cells.get(row) for column, cells in content.items()} for row in inner]
