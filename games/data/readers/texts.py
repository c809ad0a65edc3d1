"""Loads texts from files, folders, tables and Hugging Face data sets, and divides them into rows."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from hashlib import sha256
from pathlib import Path

import numpy as np

from ....topology import require_name
from ....topology._support.extras import missing_extra
from ....topology._support.input_files import (
    Given,
    InputError,
    InputFile,
    decoded,
    encoding_of,
    input_file,
    most_bytes_of_data,
    read_input,
    suffix_of,
)
from ....topology._support.notes import Note
from ....topology._support.phrases import error_text
from ...metadata.texts import cut_bytes, encode_texts, normalised, text_variable
from ..dataset import Dataset, as_table, with_named_labels
from ..errors import (
    DatasetCorrupt,
    DatasetNotFound,
    DatasetOptionError,
    EmptyLabel,
    require_whole,
)
from ..file_types import name_files
from ..preprocessing.columns.columns import Table, array_of_cells
from ..sources.cells import TABLE_SUFFIXES, read_cells
from ..sources.groups import keys_of, person_keys
from ..sources.parsed import parsed
from ..spec import DOCUMENT, FOLDER
from ..values import Values, batch_with_gaps
from .folder_parts import folder_files

_MOST_BYTES = 1_000_000_000
"""The maximum total size of all text rows with their padding, in bytes. In memory, they take four times as much."""


def load_texts(
    file: str | Path | None = None,
    label: str | None = None,
    *,
    hub: str | None = None,
    player: str | None = None,
    column: str = "text",
    by: str = "paragraph",
    length: int = 200,
    long: str = "split",
    encoding: str | None = None,
    group: str | None = None,
) -> Dataset:
    """Loads texts and splits them into rows of the variable `text`. `Dataset.notes` lists what was skipped or guessed.

    Arguments:
        file: a text file, a folder that is searched recursively for text files, a table with a column of texts (see
            `cells_of`), or a folder that `save_to_disk` of Hugging Face's `datasets` wrote.
        label: the column with the class of each text, which becomes the variable `label`. Text files have the columns
            `folder` (the top-level subfolder) and `file`. Hugging Face data sets with several splits have the column
            `split`. If there are several subfolders, the default is `folder`.
        hub: the name of a Hugging Face data set, or a folder that its `load_dataset` reads, as an alternative to
            `file`.
        player: the column that names the owner of each text.
        column: the column with the texts. Rows without a text are skipped.
        by: the unit of text that becomes one row. It is a `line`, a `paragraph`, a whole `text`, or with `length`, as
            much text as fits into a row.
        length: the largest number of bytes in a row.
        long: the treatment of a piece of text if it is longer than `length`. `split` divides it between words, and
            `cut` truncates it.
        encoding: the encoding of the files, such as `cp1252`; None to detect it.
        group: the column of the persons or other groups in `Dataset.row_keys`, if there is such a column; None to find
            it by its name and values. The rows of one text also have a common key.

    Raises:
        DatasetNotFound: the file is missing, or `datasets` is not installed.
        DatasetCorrupt: there is no text, a file is not text, a text has no owner, or the texts are too large.
        DatasetOptionError: `file` and `hub` are both given or both missing, or a value is out of range.
        UnknownNameError: a column is unknown.
    """
    if (file is None) == (hub is None):
        raise DatasetOptionError("texts need `file`, the path of a folder or file, or `hub`, the name of a data set")
    require_name("way to cut texts: by", by, ("line", "paragraph", "text", "length"))
    require_name("what happens to long texts: long", long, ("split", "cut"))
    require_whole("length", length, 1, 1_000_000)
    if by == "length" and long == "cut":
        raise DatasetOptionError("long is cut, but by is length, which splits texts wherever a row is full; drop one")
    table = text_table(file, hub, encoding)
    frame = table.frame
    if label is None and FOLDER in frame and frame[FOLDER].nunique() > 1:
        label = FOLDER
    texts = [normalised(str(cell)) for cell in frame[table.find(column)].astype(object).fillna("")]
    rows, sources, longer = _rows_of(texts, by, length, long)
    notes = list(table.notes)
    if longer:
        notes.append(f"{longer:,} {by}s had more than {length} bytes, and were {long}")

    classes = None if label is None else keys_of(frame[table.find(label)])[sources].tolist()
    dataset = text_dataset(table.name, rows, classes, length)
    if player is not None:
        owners = keys_of(frame[table.find(player)])[sources].tolist()
        if "" in owners:
            raise DatasetCorrupt(
                f"{table.place(sources[owners.index('')])} has no {player!r}; fill it in, or remove it"
            )
        dataset = replace(dataset, owners=array_of_cells(owners, f"an owner in {table.name}"))
    keys = {name: own[sources] for name, own in person_keys(table, group, (column, label, player)).items()}
    if len(set(sources)) < len(sources):
        digests = [sha256(text.encode(errors="replace")).hexdigest() for text in texts]
        keys[DOCUMENT] = np.array(digests, object)[sources]
    return replace(dataset, notes=(*dataset.notes, *notes), row_keys=keys)


def text_dataset(name: str, rows: Sequence[str], classes: Sequence[str] | None, length: int) -> Dataset:
    """Builds a data set from texts of at most `length` bytes, and the class of each. An empty class is missing."""
    if not rows:
        raise DatasetCorrupt(f"{name} holds no text")
    if len(rows) * length > _MOST_BYTES:
        raise DatasetCorrupt(
            f"{name} gives {len(rows):,} rows of {length} bytes, expected at most {_MOST_BYTES:,} bytes; take fewer "
            "texts, or a smaller options.length"
        )
    texts = Values(text_variable(length), encode_texts(rows, length), np.zeros(len(rows), bool))
    note = Note(f"{len(rows):,} rows of at most {length} bytes in {name}", about="text")
    dataset = Dataset(name, batch_with_gaps([texts])[0], notes=(note,))
    if classes is None:
        return dataset
    if not any(classes):
        raise EmptyLabel.of(name, "label")
    return with_named_labels(dataset, classes, "kinds")


# --- from texts to rows -----------------------------------------------------------------------------------------------


def pieces_of(text: str, by: str, length: int) -> list[str]:
    """Divides a `normalised` text into the units that the option `by` of `load_texts` names, without blank ones."""
    if by == "length":
        return split_bytes(text.strip().encode("utf-8", "replace"), length)
    if by == "text":
        return [text.strip("\n")] if text.strip() else []
    parts = re.split("\n" if by == "line" else r"\n\s*\n", text)  # `splitlines` also ends a line at U+2028.
    return [part.strip() for part in parts if part.strip()]


def split_bytes(raw: bytes, length: int) -> list[str]:
    """Splits UTF-8 bytes into texts of at most `length` bytes, between words where possible."""
    pieces, start = [], 0  # a position, as a copy of the rest for each piece would take quadratic time
    while len(raw) - start > length:
        window = raw[start : start + length + 1]
        space = max(window.rfind(b" ", 1), window.rfind(b"\n", 1))
        part = window[:space] if space > 0 else cut_bytes(window, length) or window[:length]
        pieces.append(part.decode("utf-8", "replace"))
        start += len(part)
        while raw[start : start + 1].isspace():
            start += 1
    return [*pieces, raw[start:].decode("utf-8", "replace")] if start < len(raw) else pieces


def _rows_of(texts: Sequence[str], by: str, length: int, long: str) -> tuple[list[str], list[int], int]:
    """Returns the rows, the position of the text that each comes from, and the number of pieces beyond `length`."""
    rows: list[str] = []
    sources: list[int] = []
    longer = 0
    for number, text in enumerate(texts):
        for piece in pieces_of(text, by, length):
            raw = piece.encode("utf-8", "replace")
            longer += len(raw) > length
            parts = split_bytes(raw, length) if long == "split" else [piece]  # `encode_texts` cuts it.
            rows += parts
            sources += [number] * len(parts)
    return rows, sources, longer


# --- from files to texts ----------------------------------------------------------------------------------------------


def text_table(file: str | Path | None, hub: str | None, encoding: str | None) -> Table:
    """Reads the cells from which `load_texts` takes its texts. Text files are in the column `text`."""
    read = partial(_from_hugging_face, hub, stored=False) if hub else partial(_read, input_file(file or ""), encoding)
    return parsed(("texts", str(file), hub, encoding), read)


def read_text(file: Path) -> str:
    """Returns the whole content of one text file, whose encoding is detected.

    Raises:
        DatasetCorrupt: the file is empty, or is not text.
    """
    return normalised(_read_files(file, {file: None}, None).frame["text"][0]).strip()


def _read(where: InputFile, encoding: str | None) -> Table:
    if isinstance(where, Given):
        return read_cells(where)
    if any((where / name).is_file() for name in ("dataset_dict.json", "dataset_info.json")):
        return _from_hugging_face(str(where), stored=True)
    if where.is_dir():
        found = folder_files(where, "text")
        return _read_files(found.folder, dict(zip(found.files, found.classes, strict=True)), encoding, found.notes)
    if not where.is_file():
        raise DatasetNotFound(f"there is no file or folder {where}")
    if suffix_of(where) in set(TABLE_SUFFIXES) - {".txt"}:
        return read_cells(where, encoding=encoding)
    return _read_files(where, {where: None}, encoding)


def _read_files(
    where: Path, folders: Mapping[Path, str | None], encoding: str | None, notes: Sequence[str] = ()
) -> Table:
    """Reads the files that are `where` or lie in it. `folders` has the name of the top subfolder of each."""
    import pandas as pd

    root = where if where.is_dir() else where.parent
    notes = list(notes)
    rows = []
    guessed = defaultdict(list)
    for file, folder in folders.items():
        try:
            data = read_input(file, most_bytes_of_data())
            codec = encoding or encoding_of(data, str(file))
            rows.append((decoded(data, codec, str(file)), folder, file.relative_to(root).as_posix()))
        except InputError as error:
            raise DatasetCorrupt(str(error)) from error
        if not (encoding or codec.startswith("utf")):
            guessed[codec].append(file)
    for codec, files in guessed.items():
        names = name_files(files, root)
        notes.append(f"not UTF-8, and read as {codec}: {names}; if letters are wrong, set options.encoding")
    frame = pd.DataFrame(rows, columns=["text", FOLDER, "file"])
    if not any(map(str.strip, frame["text"])):
        raise DatasetCorrupt(f"{where} holds no text")
    return Table(where.name, frame.dropna(axis="columns", how="all"), notes=tuple(notes))


def _from_hugging_face(name: str, *, stored: bool) -> Table:
    """Loads a Hugging Face data set as one table, with the column `split` if it has several splits."""
    import pandas as pd

    try:
        import datasets
    except ModuleNotFoundError as error:
        raise DatasetNotFound(missing_extra("a data set of Hugging Face", "language-models", error.name)) from None
    try:
        loaded = datasets.load_from_disk(name) if stored else datasets.load_dataset(name)
    except Exception as error:  # the hub, the file system and pyarrow raise different types
        raise DatasetNotFound(
            f"data set {name!r} cannot be loaded ({error_text(error):.200}); without a connection give "
            "`file`, a folder that save_to_disk wrote, or set HF_HOME to a cache that holds it"
        ) from error
    called = Path(name).name if stored else name
    if not isinstance(loaded, Mapping):
        return as_table(loaded, called, detailed_kinds=False)
    parts = [as_table(part, called, detailed_kinds=False).frame.assign(split=split) for split, part in loaded.items()]
    return Table(called, pd.concat(parts, ignore_index=True))
