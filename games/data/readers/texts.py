"""Loads texts from files, folders, tables and Hugging Face data sets, and from the local Python installation."""

import ast
import functools
import importlib.metadata
import re
import sysconfig
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any

import numpy as np

from ....topology import require_name
from ....topology._support.encodings import encoding_of
from ....topology._support.extras import missing_extra
from ....topology._support.input_files import Given
from ....topology._support.notes import Note
from ....topology._support.phrases import error_text
from ....topology._support.values.blocks import blocks_of
from ...metadata.texts import cut_bytes, encode_texts, normalised, text_variable
from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset, label_column
from ..errors import (
    DatasetCorrupt,
    DatasetNotFound,
    DatasetOptionError,
    is_whole,
    require_few_classes,
    require_option,
    unreadable,
)
from ..preprocessing.columns.columns import Table, words_of
from ..spec import DOCUMENT
from .file_types import media_type, name_files
from .folder_parts import folder_files
from .groups import person_keys
from .parsed_files import parsed
from .strings import array_of_cells
from .tables.cells import TABLE_SUFFIXES, read_cells

_MOST_BYTES = 1_000_000_000
"""The maximum total size of all text rows, in bytes. In memory, the rows take four times this size."""


# --- a user's texts ---------------------------------------------------------------------------------------------------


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
    no_class: str | None = None,
    group: str | None = None,
) -> Dataset:
    """Loads texts and splits them into rows of the variable `text`. `Dataset.notes` lists what was skipped or guessed.

    Arguments:
        file: a text file, a folder that is searched recursively for text files, a table with a column of texts (see
            `cells_of`), or a folder that `save_to_disk` of Hugging Face's `datasets` wrote.
        label: the column with the class of each text, which becomes the variable `label`. Text files have the columns
            `folder` (the top-level subfolder) and `file`. Hugging Face data sets with several splits have the column
            `split`. If there are several subfolders, the default is `folder`, and files outside them are skipped.
        hub: the name of a Hugging Face data set, or a folder that its `load_dataset` reads, as an alternative to
            `file`.
        player: the column that names the owner of each text.
        column: the column with the texts. Rows whose text, label or player is missing are skipped.
        by: the unit of text that becomes one row. It is a `line`, a `paragraph`, a whole `text`, or with `length`, as
            much text as fits into a row.
        length: the largest number of bytes in a row.
        long: the treatment of a piece of text if it is longer than `length`. `split` divides it between words, and
            `cut` truncates it.
        encoding: the encoding of the files, such as `cp1252`; None to detect it.
        no_class: the class that texts without a label get; None to skip them.
        group: the column of the persons or other groups in `Dataset.row_keys`, if there is such a column; None to find
            it by its name and values. The rows of one text also have a common key.

    Raises:
        DatasetNotFound: the file is missing or unreadable, or `datasets` is not installed.
        DatasetCorrupt: there is no text, the folder contains audio or video, or the texts are too large.
        DatasetOptionError: `file` and `hub` are both given or both missing, or a value is out of range.
        UnknownNameError: a column is unknown.
    """
    if (file is None) == (hub is None):
        raise DatasetOptionError("texts need `file`, the path of a folder or file, or `hub`, the name of a data set")
    require_name("way to cut texts: by", by, ("line", "paragraph", "text", "length"))
    require_name("what happens to long texts: long", long, ("split", "cut"))
    _require_length(length)
    if by == "length" and long == "cut":
        raise DatasetOptionError("long is cut, but by is length, which splits texts wherever a row is full; drop one")
    table = text_table(file, hub, encoding)
    frame, column = table.frame, table.find(column)
    if label is None and "folder" in frame and frame["folder"].nunique() > 1:
        label = "folder"
    words = [None if c is None else words_of(frame[table.find(c)]) for c in (label, player)]
    if no_class is not None and (classes := words[0]) is not None:
        rows = np.where(classes.rows < 0, len(classes.words), classes.rows)
        words[0] = replace(classes, rows=rows, words=(*classes.words, no_class))
    keys = person_keys(table, group, (column, label, player))
    whole = np.logical_and.reduce([frame[column].notna(), *(w.rows >= 0 for w in words if w is not None)])
    if group in keys:
        whole &= keys[group] != ""
    kinds, owners = (None if w is None else [w.words[k] for k in w.rows[whole]] for w in words)
    notes = table.notes
    if lacking := len(frame) - int(whole.sum()):
        needed = ", ".join(name for name in (column, label, player, group) if name is not None)
        notes = (*notes, f"{lacking:,} of {len(frame):,} texts were left out, as a cell is empty ({needed})")
    texts = [normalised(text) for text in frame[column][whole].astype(str)]
    dataset, sources = _text_dataset(table.name, texts, kinds, owners, by=by, length=length, long=long)
    keys = {name: own[whole][sources] for name, own in keys.items()}
    if len(set(sources)) < len(sources):
        digests = [sha256(text.encode(errors="replace")).hexdigest() for text in texts]
        keys[DOCUMENT] = np.array(digests, object)[sources]
    return replace(dataset, notes=(*dataset.notes, *notes), row_keys=keys)


def text_columns(arguments: Mapping[str, Any]) -> list[str]:
    """Returns the columns among which the options of `load_texts` may choose, given its arguments."""
    table = text_table(arguments.get("file"), arguments.get("hub"), arguments.get("encoding"))
    return list(table.frame.columns)


def text_table(file: str | Path | None, hub: str | None, encoding: str | None) -> Table:
    """Reads the cells from which `load_texts` takes its texts."""
    key = ("texts", str(file), hub, encoding)
    if hub is not None:
        return parsed(key, partial(_from_hugging_face, hub, stored=False))
    if isinstance(file, Given):
        return read_cells(file)
    return parsed(key, partial(_read_path, Path(str(file)), encoding))


def read_text(file: Path) -> str:
    """Returns the whole content of one text file, whose encoding is detected.

    Raises:
        DatasetCorrupt: the file is empty, or is not text.
    """
    texts, _ = _read_files(file, [file], None)
    if not texts.get(file, "").strip():
        raise DatasetCorrupt(f"{file} is empty, or is not text; save it as plain text in UTF-8")
    return normalised(texts[file]).strip()


def _read_path(where: Path, encoding: str | None) -> Table:
    """Reads a file or a folder as a table. Text files are put into the column `text`."""
    import pandas as pd

    if where.is_dir():
        if any((where / name).is_file() for name in ("dataset_dict.json", "dataset_info.json")):
            return _from_hugging_face(str(where), stored=True)
        return _read_folder(where, encoding)
    if not where.is_file():
        raise DatasetNotFound(f"there is no file or folder {where}")
    if where.name.lower().removesuffix(".gz").endswith(tuple(set(TABLE_SUFFIXES) - {".txt"})):
        return read_cells(where, encoding=encoding)
    texts, notes = _read_files(where, [where], encoding)
    if not texts:
        raise DatasetCorrupt(f"{where} is not a text file; save it as plain text in UTF-8")
    return Table(where.name, pd.DataFrame([{"text": texts[where], "file": where.name}]), notes=notes)


def _read_folder(where: Path, encoding: str | None) -> Table:
    """Reads the text files in a folder and its subfolders as a table with the columns `text`, `folder` and `file`."""
    import pandas as pd

    where, files, classes, left_out = folder_files(where, "text")
    parts = {file: file.relative_to(where).parts for file in files}
    texts, notes = _read_files(where, files, encoding)
    if not texts:
        raise DatasetCorrupt(f"{where} holds no text file ({len(files)} others); save texts as plain text in UTF-8")
    folders = {file: name for file, name in zip(files, classes, strict=True) if name}
    with_text = {folders.get(file) for file in texts}
    for file, folder in folders.items():
        if folder not in with_text and media_type(file) != "image":
            raise DatasetCorrupt(
                f"{file} is not text, nor is any other file in its folder; save it as plain text in UTF-8"
            )
    if others := [file for file in files if file not in texts]:
        notes = (*notes, f"left out, as not text: {name_files(others, where)}")
    rows = [(text, folders.get(file) if folders else "", "/".join(parts[file])) for file, text in texts.items()]
    return Table(where.name, pd.DataFrame(rows, columns=["text", "folder", "file"]), notes=(*notes, *left_out))


_START = 1 << 20  # bytes of a file from which its encoding is guessed


def _read_files(where: Path, files: Sequence[Path], encoding: str | None) -> tuple[dict[Path, str], tuple[str, ...]]:
    """Returns the content of each text file among `files`, and notes on the encodings that had to be guessed."""
    files = [file for file in files if media_type(file) != "image"]
    size = sum(file.stat().st_size for file in files)
    if size > _MOST_BYTES / 2:  # the rows would need too much memory
        raise DatasetCorrupt(
            f"{where} holds {size:,} bytes of text, expected at most {_MOST_BYTES // 2:,}; take a part of it"
        )
    texts, guessed = {}, defaultdict(list)
    for file in files:
        try:
            raw = file.read_bytes()
        except OSError as error:
            raise unreadable(file, error) from error
        codec = encoding
        if codec is None:
            if b"\0" not in raw:
                with suppress(UnicodeDecodeError):
                    texts[file] = raw.decode("utf-8-sig")
                    continue
            start = raw if len(raw) <= _START else raw[: raw.rfind(b"\n", 0, _START) + 1 or _START]
            codec = encoding_of(start)
            if codec is None:
                continue
            if not codec.startswith("utf"):
                guessed[codec].append(file)
        try:
            texts[file] = raw.decode(codec)
        except (UnicodeDecodeError, LookupError) as error:
            raise DatasetCorrupt(f"{file} cannot be read as {codec} ({error}); set options.encoding") from error
    folder = where if where.is_dir() else where.parent
    return texts, tuple(
        f"not UTF-8, and read as {codec}: {name_files(some, folder)}; if letters are wrong, set options.encoding"
        for codec, some in guessed.items()
    )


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
        return Table(called, _cells_of(loaded))
    parts = [_cells_of(part).assign(split=split) for split, part in loaded.items()]
    return Table(called, pd.concat(parts, ignore_index=True))


def _cells_of(part: Any) -> Any:
    """Converts one split of a Hugging Face data set to a pandas frame.

    Hugging Face marks unlabelled rows with the class -1, which becomes a missing value.
    """
    frame = part.to_pandas()
    for name, feature in part.features.items():
        if hasattr(feature, "int2str"):
            frame[name] = frame[name].astype("Int64").mask(frame[name] < 0)
    return frame


# --- texts from the Python installation -------------------------------------------------------------------------------

_USUAL = ("documentation", "code", "licences")
_MODULES = 80
_DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)

_APART = {"test", "tests", "site-packages", "dist-packages", "idlelib"}
"""The standard library folders whose docstrings are not loaded. They hold tests, IDLE and third-party packages."""


def load_python_texts(
    *, part: str = "players", length: int = 160, rows: int = 1500, kinds: Sequence[str] = _USUAL
) -> Dataset:
    """Loads texts of several kinds from the local Python installation. Nothing is downloaded.

    The default kinds are the `documentation` of the Python language, the `code` of its standard library, and the
    `licences` of this package's dependencies. The `docstrings` of the standard library are available on request.

    Arguments:
        part: the texts to load. `players` selects the texts for the game, `base` selects other texts of the same kinds,
            and `all` selects both sets. A model can be pretrained on the `base` texts.
        length: the largest number of bytes in a row.
        rows: the largest number of rows of each kind.
        kinds: the kinds of texts, which become the classes.

    Raises:
        DatasetOptionError: a value is out of range.
        UnknownNameError: the part or a kind is unknown.
    """
    require_name("part of the texts", part, ("players", "base", "all"))
    for kind in kinds:
        require_name("kind of texts", kind, _KINDS)
    if not kinds:
        raise DatasetOptionError(f"kinds is empty, expected some of {', '.join(_KINDS)}")
    _require_length(length)
    require_option("rows", rows, rows >= 1, "at least 1")
    chosen, labels = [], []
    for kind in dict.fromkeys(kinds):
        texts = _KINDS[kind](slice(None) if part == "all" else slice(int(part == "base"), None, 2))
        pieces = list(dict.fromkeys(piece for text in texts for piece in pieces_of(text, "length", length)))
        spread = np.linspace(0, len(pieces) - 1, min(rows, len(pieces))).round().astype(int)
        chosen += [pieces[k] for k in spread]
        labels += [kind] * len(spread)
    dataset, _ = _text_dataset("python-texts", chosen, labels, None, by="text", length=length, long="split")
    return replace(dataset, columns=tuple(replace(column, public=True) for column in dataset.columns))


def _documentation(part: slice) -> list[str]:
    from pydoc_data import topics

    return [text for _, text in sorted(topics.topics.items())][part]


def _code(part: slice) -> list[str]:
    """Returns the source of standard library modules without comments and docstrings."""
    files = sorted(Path(sysconfig.get_path("stdlib")).glob("[a-z]*.py"))[:_MODULES][part]
    texts = []
    for file in files:
        tree = ast.parse(file.read_bytes())
        for node in ast.walk(tree):
            if isinstance(node, _DOCUMENTED):
                match node.body:
                    case [ast.Expr(ast.Constant()), *rest]:
                        node.body = rest or [ast.Pass()]
        texts.append(ast.unparse(tree))
    return texts


def _licences(part: slice) -> list[str]:
    packages = ("matplotlib", "numpy", "pillow", "pyarrow", "ray", "scikit-learn", "scipy")
    files: list[Any] = [file for package in packages for file in importlib.metadata.files(package) or []]
    named = [f for f in files if "dist-info" in f.parts[0] and re.match("licen[cs]e|copying|notice", f.name.lower())]
    texts = [Path(str(file.locate())).read_text("utf-8", "replace") for file in named]
    paragraphs = dict.fromkeys(piece for text in texts for piece in re.split(r"\n\s*\n", text))
    whole = list(paragraphs)  # many packages have the same licence
    return ["\n\n".join(block) for block in blocks_of(whole, 20)][part]


@functools.cache
def _all_docstrings() -> list[str]:
    """Returns the docstrings of the standard library as one text per module. Reading them takes seconds."""
    texts = []
    for file in sorted(Path(sysconfig.get_path("stdlib")).rglob("*.py")):
        if not _APART.isdisjoint(file.parts):
            continue
        try:
            tree = ast.parse(file.read_bytes())
        except (SyntaxError, ValueError):  # tests of the parser itself
            continue
        docstrings = [ast.get_docstring(node) for node in ast.walk(tree) if isinstance(node, _DOCUMENTED)]
        texts.append("\n\n".join(text for text in docstrings if text))
    return [text for text in texts if text]


_KINDS: Mapping[str, Callable[[slice], list[str]]] = {
    "documentation": _documentation,
    "code": _code,
    "licences": _licences,
    "docstrings": lambda part: _all_docstrings()[part],
}


# --- from texts to rows -----------------------------------------------------------------------------------------------


def _text_dataset(
    name: str, texts: list[str], kinds: list[str] | None, owners: list[str] | None, *, by: str, length: int, long: str
) -> tuple[Dataset, list[int]]:
    """Builds a data set by splitting texts into rows, as `load_texts` describes.

    Each row gets the class and the owner of the text that it comes from, whose position is also returned.
    """
    rows, sources, longer = [], [], 0
    for number, text in enumerate(texts):
        for piece in pieces_of(text, by, length):
            raw = piece.encode("utf-8", "replace")
            longer += len(raw) > length
            parts = split_bytes(raw, length) if long == "split" else [cut_bytes(raw, length).decode()]
            rows += parts
            sources += [number] * len(parts)
    if not rows:
        raise DatasetCorrupt(f"{name} holds no text")
    if len(rows) * length > _MOST_BYTES:
        raise DatasetCorrupt(
            f"{name} gives {len(rows):,} rows of {length} bytes, expected at most {_MOST_BYTES:,} bytes; take fewer "
            "texts, or a smaller options.length"
        )
    if kinds is not None:
        require_few_classes(name, "label", [kinds[k] for k in sources])
    longest = "" if by == "length" else f"; {longer:,} {by}s were longer and were {long}"
    note = Note(f"{len(rows):,} rows of at most {length} bytes in {name}{longest}", about="text")
    variable, encoded = text_variable(length), encode_texts(rows, length)
    row_owners = None if owners is None else array_of_cells([owners[k] for k in sources], f"an owner in {name}")
    if kinds is None:
        return Dataset(name, Space((variable,)).batch({"text": encoded}), owners=row_owners, notes=(note,)), sources
    words, labels = np.unique(np.array(kinds, object), return_inverse=True)
    column = label_column(words.tolist(), "kinds")
    space = Space((Variable("label", "categorical", categories=max(len(words), 2)), variable))
    batch = space.batch({"label": labels[sources], "text": encoded})
    return Dataset(name, batch, "label", owners=row_owners, notes=(note, column.note), columns=(column,)), sources


def _require_length(length: int) -> None:
    require_option("length", length, is_whole(length, 1, 1_000_000), "a number of bytes from 1 to 1,000,000")


def pieces_of(text: str, by: str, length: int) -> list[str]:
    """Splits a text into the pieces that the option `by` selects, such as lines or paragraphs.

    Blank pieces are dropped.
    """
    if by == "length":
        return split_bytes(text.strip().encode("utf-8", "replace"), length)
    if by == "text":
        return [text.strip("\n")] if text.strip() else []
    parts = text.split("\n") if by == "line" else re.split(r"\n\s*\n", text)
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
