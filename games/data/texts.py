"""Texts of one's own, from files, folders, tables and data sets of Hugging Face, and texts that every machine has."""

import ast
import functools
import importlib.metadata
import re
import sysconfig
import unicodedata
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...topology import require_name
from ...topology.encodings import encoding_of
from ..space import TEXT_BYTES, Space, Variable
from ..space import is_text as is_text
from .cells import Cells, Table
from .dataset import Dataset, find_column, label_column
from .errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError
from .images import check_media, held_by, told
from .table import TABLE_SUFFIXES, read_cells


def text_variable(length: int, name: str = "text") -> Variable:
    """A text of at most `length` bytes of UTF-8. A row holds its bytes, then zeros.

    So players exchange texts whatever their tokenizers are.
    """
    return Variable(name, "categorical", (length,), categories=TEXT_BYTES)


def encode_texts(texts: Sequence[str], length: int) -> NDArray[np.int32]:
    """Texts as rows of bytes: `[n, length]`. A longer text is cut behind the last character that fits.

    >>> encode_texts(["né", "abcd"], 3).tolist()
    [[110, 195, 169], [97, 98, 99]]
    """
    rows = np.zeros((len(texts), length), np.int32)
    for row, text in zip(rows, texts, strict=True):
        raw = _cut(text.replace("\0", "").encode("utf-8", "replace"), length)
        row[: len(raw)] = np.frombuffer(raw, np.uint8)
    return rows


def decode_texts(rows: ArrayLike) -> list[str]:
    """The texts of rows `[n, length]`; bytes that are no UTF-8 become `�`.

    >>> decode_texts([[110, 195, 169, 0]])
    ['né']
    """
    return [row.tobytes().partition(b"\0")[0].decode("utf-8", "replace") for row in np.asarray(rows).astype(np.uint8)]


_USUAL = ("documentation", "code", "licences")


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
) -> Dataset:
    """Texts as rows of the variable `text`, cut into pieces. `Dataset.notes` names what was left out or guessed.

    Arguments:
        file: a folder with text files in it or in its folders; a text file; a table, as `load_table` reads them, with a
            column of texts; or a folder that `save_to_disk` of Hugging Face's `datasets` wrote.
        label: the column that says of which kind a text is, which becomes the variable `label`. Files have the columns
            `folder` (the first below `file`) and `file`; data sets of Hugging Face with several parts have `split`. By
            default it is `folder` where there are several folders; files beside these are then left out.
        hub: in place of `file`, a data set of Hugging Face by name, or a folder that their `load_dataset` reads.
        player: the column that says whose text it is.
        column: that of the texts. Rows without a text, a label or a player are left out.
        by: what becomes a row: a `line`, a `paragraph`, a whole `text`, or as much as fits (`length`).
        length: most bytes of a row.
        long: what happens to a longer piece: it is `split` between words, or `cut` at its end.
        encoding: of the files, such as `cp1252`; None to find it.

    Raises:
        DatasetNotFound: there is no such file, it cannot be read, or `datasets` is not installed.
        DatasetCorrupt: no text in it, sound or film among the texts, or more than memory holds.
        DatasetOptionError: both file and hub or neither, or a value out of range.
        UnknownNameError: no such column.
    """
    if (file is None) == (hub is None):
        raise DatasetOptionError("texts need `file`, the path of a folder or file, or `hub`, the name of a data set")
    table = _from_hugging_face(hub, stored=False) if hub is not None else _table_of(Path(str(file)), encoding)
    frame, names = table.frame, list(table.frame.columns)
    column = find_column(table.name, column, names)
    if label is None and "folder" in frame and frame["folder"].nunique() > 1:
        label = "folder"
    words = [None if c is None else Cells(frame[find_column(table.name, c, names)]).words() for c in (label, player)]
    whole = np.logical_and.reduce([frame[column].notna(), *(found.rows >= 0 for found in words if found is not None)])
    kinds, owners = (None if w is None else np.array([*w.words, ""])[w.rows[whole]].tolist() for w in words)
    notes = table.notes
    if lacking := len(frame) - int(whole.sum()):
        needed = ", ".join(name for name in (column, label, player) if name is not None)
        notes = (*notes, f"{lacking:,} of {len(frame):,} texts were left out, as a cell is empty ({needed})")
    texts = [_plain(text) for text in frame[column][whole].astype(str)]
    return _dataset(table.name, texts, kinds, owners, by=by, length=length, long=long, notes=notes)


def _plain(text: str) -> str:
    """A text with the line ends of Linux, and one form of accents and blanks, whatever it was typed on."""
    text = text if text.isascii() else unicodedata.normalize("NFC", text).replace("\u00a0", " ")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def load_python_texts(
    *, part: str = "players", length: int = 160, rows: int = 1500, kinds: Sequence[str] = _USUAL
) -> Dataset:
    """Texts of several kinds that every machine with this package has: no download.

    The kinds are the `documentation` of the language Python, the `code` of its standard library, and the `licences` of
    packages that this one needs; and if they are asked for, `docstrings`, what the standard library says of itself.

    Arguments:
        part: `players`, or `base` for other texts of the same kinds, which a model can learn beforehand; `all` for
            both.
        length: most bytes of a row.
        rows: most rows of each kind.
        kinds: of the texts.

    Raises:
        DatasetOptionError: a value out of range.
        UnknownNameError: no such part or kind.
    """
    require_name("part of the texts", part, ("players", "base", "all"))
    for kind in kinds:
        require_name("kind of texts", kind, _KINDS)
    if not kinds:
        raise DatasetOptionError(f"kinds is empty, expected some of {', '.join(_KINDS)}")
    _require_length(length)
    if rows < 1:
        raise DatasetOptionError(f"rows is {rows}, expected at least 1")
    found, labels = [], []
    for kind in dict.fromkeys(kinds):
        texts = _KINDS[kind](slice(None) if part == "all" else slice(int(part == "base"), None, 2))
        pieces = list(dict.fromkeys(piece for text in texts for piece in _pieces(text, "length", length)))
        spread = np.linspace(0, len(pieces) - 1, min(rows, len(pieces))).round().astype(int)
        found += [pieces[k] for k in spread]
        labels += [kind] * len(spread)
    return _dataset("python-texts", found, labels, None, by="text", length=length, long="split")


def _documentation(part: slice) -> list[str]:
    from pydoc_data import topics

    return [text for _, text in sorted(topics.topics.items())][part]


_MODULES = 80


def _code(part: slice) -> list[str]:
    """Modules without comments and docstrings, which are no code."""
    files = sorted(Path(sysconfig.get_path("stdlib")).glob("[a-z]*.py"))[:_MODULES][part]
    found = []
    for file in files:
        tree = ast.parse(file.read_bytes())
        for node in ast.walk(tree):
            if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
                told = node.body and isinstance(node.body[0], ast.Expr) and isinstance(node.body[0].value, ast.Constant)
                node.body = node.body[1:] or [ast.Pass()] if told else node.body
        found.append(ast.unparse(tree))
    return found


@functools.cache
def _all_docstrings() -> list[str]:
    """Those of modules, classes and functions, a text for each module. To read them takes seconds."""
    found = []
    for file in sorted(Path(sysconfig.get_path("stdlib")).rglob("*.py")):
        if not _APART.isdisjoint(file.parts):
            continue
        try:
            tree = ast.parse(file.read_bytes())
        except (SyntaxError, ValueError):  # tests of the parser itself
            continue
        documented = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
        said = [ast.get_docstring(node) for node in ast.walk(tree) if isinstance(node, documented)]
        found.append("\n\n".join(text for text in said if text))
    return [text for text in found if text]


_APART = {"test", "tests", "site-packages", "dist-packages", "idlelib"}
"""Folders of the standard library that are not documentation, or not its own."""


def _licences(part: slice) -> list[str]:
    packages = ("matplotlib", "numpy", "pillow", "pyarrow", "ray", "scikit-learn", "scipy")
    files: list[Any] = [file for package in packages for file in importlib.metadata.files(package) or []]
    named = [f for f in files if "dist-info" in f.parts[0] and re.match("licen[cs]e|copying|notice", f.name.lower())]
    places = [Path(str(file.locate())) for file in named]
    texts = [place.read_text("utf-8", "replace") for place in places]
    paragraphs = dict.fromkeys(piece for text in texts for piece in re.split(r"\n\s*\n", text))
    whole = list(paragraphs)  # many packages have the same licence
    return ["\n\n".join(whole[k : k + 20]) for k in range(0, len(whole), 20)][part]


_KINDS: Mapping[str, Callable[[slice], list[str]]] = {
    "documentation": _documentation,
    "code": _code,
    "licences": _licences,
    "docstrings": lambda part: _all_docstrings()[part],
}


def _dataset(
    name: str,
    texts: Sequence[str],
    kinds: Sequence[str] | None,
    owners: Sequence[str] | None,
    *,
    by: str,
    length: int,
    long: str,
    notes: Sequence[str] = (),
) -> Dataset:
    require_name("way to cut texts: by", by, ("line", "paragraph", "text", "length"))
    require_name("what happens to long texts: long", long, ("split", "cut"))
    _require_length(length)
    if by == "length" and long == "cut":
        raise DatasetOptionError("long is cut, but by is length, which splits texts wherever a row is full; drop one")
    rows, sources, longer = [], [], 0
    for number, text in enumerate(texts):
        for piece in _pieces(text, by, length):
            raw = piece.encode("utf-8", "replace")
            longer += len(raw) > length
            found = _split(raw, length) if long == "split" else [_cut(raw, length).decode()]
            rows += found
            sources += [number] * len(found)
    if not rows:
        raise DatasetCorrupt(f"{name} holds no text")
    if len(rows) * length > _MOST_BYTES:
        raise DatasetCorrupt(
            f"{name} gives {len(rows):,} rows of {length} bytes, expected at most {_MOST_BYTES:,} bytes; take fewer "
            "texts, or a smaller options.length"
        )
    longest = "" if by == "length" else f"; {longer:,} {by}s were longer and were {long}"
    made = [f"text: {len(rows):,} rows of at most {length} bytes{longest}"]
    columns = []
    variables, arrays = [text_variable(length)], {"text": encode_texts(rows, length)}
    if kinds is not None:
        known, numbers = np.unique(kinds, return_inverse=True)
        variables.insert(0, Variable("label", "categorical", categories=max(len(known), 2)))
        arrays["label"] = numbers[sources].astype(np.int32)
        columns = [label_column(known.tolist(), "kinds")]
        made.append(columns[0].note)
    return Dataset(
        name,
        Space(tuple(variables)).batch(arrays),
        None if kinds is None else "label",
        owners=None if owners is None else np.array([owners[k] for k in sources]),
        notes=(*made, *notes),
        columns=tuple(columns),
    )


_MOST_BYTES = 1_000_000_000
"""Of all rows together, which take four times as much memory."""


def _require_length(length: Any) -> None:
    if isinstance(length, bool) or not isinstance(length, int) or not 1 <= length <= 1_000_000:
        raise DatasetOptionError(f"length is {length!r}, expected a number of bytes from 1 to 1,000,000")


def _pieces(text: str, by: str, length: int) -> list[str]:
    """The parts of a text that have something in them."""
    if by == "length":
        return _split(text.strip().encode("utf-8", "replace"), length)
    if by == "text":
        return [text.strip("\n")] if text.strip() else []
    parts = text.splitlines() if by == "line" else re.split(r"\n\s*\n", text)
    return [part.strip() for part in parts if part.strip()]


def _split(raw: bytes, length: int) -> list[str]:
    """A text in pieces of at most `length` bytes, split between words where it can be."""
    found = []
    while len(raw) > length:
        space = max(raw.rfind(b" ", 1, length + 1), raw.rfind(b"\n", 1, length + 1))
        part = raw[:space] if space > 0 else _cut(raw, length) or raw[:length]
        found.append(part.decode("utf-8", "replace"))
        raw = raw[len(part) :].lstrip()
    return [*found, raw.decode("utf-8", "replace")] if raw else found


def _cut(raw: bytes, length: int) -> bytes:
    """The first `length` bytes, less a character that would be cut in two."""
    return raw[:length].decode("utf-8", "ignore").encode() if len(raw) > length else raw


def _table_of(where: Path, encoding: str | None) -> Table:
    """What a path holds as a table with a column `text`."""
    import pandas as pd

    if where.is_dir():
        if any((where / name).is_file() for name in ("dataset_dict.json", "dataset_info.json")):
            return _from_hugging_face(str(where), stored=True)
        return _folder(where, encoding)
    if not where.is_file():
        raise DatasetNotFound(f"there is no file or folder {where}")
    if where.name.lower().removesuffix(".gz").endswith(tuple(set(TABLE_SUFFIXES) - {".txt"})):
        return read_cells(where, encoding=encoding)
    _require_room(where, [where])
    text, guessed = _text_in(where, encoding)
    if text is None:
        raise DatasetCorrupt(f"{where} is no text; save it as plain text in UTF-8")
    return Table(where.name, pd.DataFrame([{"text": text, "file": where.name}]), notes=_guesses({where.name: guessed}))


def _folder(where: Path, encoding: str | None) -> Table:
    """The texts in a folder and its folders."""
    import pandas as pd

    def inside(file: Path) -> tuple[str, ...]:
        return file.relative_to(where).parts

    files = sorted(f for f in where.rglob("*") if f.is_file() and not any(part[0] == "." for part in inside(f)))
    check_media(files, "texts")
    _require_room(where, files)
    rows, guesses, others = [], {}, []
    deep = any(len(inside(file)) > 1 for file in files)
    for file in files:
        text, guessed = _text_in(file, encoding)
        name = "/".join(inside(file))
        if text is None:
            others.append(file)
            continue
        guesses[name] = guessed
        rows.append({"text": text, "folder": inside(file)[0] if "/" in name else None if deep else "", "file": name})
    if not rows:
        raise DatasetCorrupt(f"{where} holds no text file ({len(files)} others); save texts as plain text in UTF-8")
    there = {row["folder"] for row in rows}
    for file in others:
        if held_by(file) != "image" and len(inside(file)) > 1 and inside(file)[0] not in there:
            raise DatasetCorrupt(
                f"{file} is no text, and no other file in its folder is; save it as plain text in UTF-8"
            )
    notes = _guesses(guesses)
    if others:
        notes = (*notes, f"left out, as no text: {told(['/'.join(inside(file)) for file in others])}")
    return Table(where.name, pd.DataFrame(rows), notes=notes)


def _require_room(where: Path, files: Sequence[Path]) -> None:
    """Refuses more text than memory holds, before any is read."""
    size = sum(file.stat().st_size for file in files if held_by(file) != "image")
    if size > _MOST_BYTES / 2:
        raise DatasetCorrupt(
            f"{where} holds {size:,} bytes of text, expected at most {_MOST_BYTES // 2:,}; take a part of it"
        )


def _guesses(found: Mapping[str, str]) -> tuple[str, ...]:
    """Says which files were read in an encoding that their letters alone tell."""
    files: dict[str, list[str]] = {}
    for name, encoding in found.items():
        if encoding:
            files.setdefault(encoding, []).append(name)
    return tuple(
        f"no UTF-8, and read as {encoding}: {told(names)}; if letters are wrong, set options.encoding"
        for encoding, names in files.items()
    )


_START = 1 << 20


def _text_in(file: Path, encoding: str | None) -> tuple[str | None, str]:
    """The text in a file, None where it holds something else; and its encoding, if that had to be guessed."""
    if held_by(file) == "image":
        return None, ""
    try:
        raw = file.read_bytes()
    except OSError as error:
        raise DatasetNotFound(f"{file} cannot be read: {error.strerror or error}") from error
    guessed = ""
    if encoding is None:
        try:
            if b"\0" not in raw:
                return raw.decode("utf-8-sig"), ""
        except UnicodeDecodeError:
            pass
        encoding = encoding_of(raw if len(raw) <= _START else raw[: raw.rfind(b"\n", 0, _START) + 1 or _START])
        if encoding is None:
            return None, ""
        guessed = "" if encoding.startswith("utf") else encoding
    try:
        return raw.decode(encoding), guessed
    except (UnicodeDecodeError, LookupError) as error:
        raise DatasetCorrupt(f"{file} cannot be read as {encoding} ({error}); set options.encoding") from error


def _from_hugging_face(name: str, *, stored: bool) -> Table:
    """A data set of Hugging Face as one table, with the column `split` where it has several parts."""
    import pandas as pd

    try:
        import datasets
    except ModuleNotFoundError as error:
        raise DatasetNotFound(
            f"data sets of Hugging Face need the extra 'language-models', and {error.name} is not installed: pip "
            "install '.[language-models]', or make install-dev in a checkout"
        ) from None
    try:
        found = datasets.load_from_disk(name) if stored else datasets.load_dataset(name)
    except Exception as error:  # of the hub, of the disk, of pyarrow
        raise DatasetNotFound(
            f"data set {name!r} cannot be loaded ({type(error).__name__}: {error!s:.200}); without a connection give "
            "`file`, a folder that save_to_disk wrote, or set HF_HOME to a cache that holds it"
        ) from error
    called = Path(name).name if stored else name
    if not isinstance(found, Mapping):
        return Table(called, _cells_of(found))
    parts = [_cells_of(part).assign(split=split) for split, part in found.items()]
    return Table(called, pd.concat(parts, ignore_index=True))


def _cells_of(part: Any) -> Any:
    """A part of such a data set as a pandas frame, in which rows of class -1 have none."""
    frame = part.to_pandas()
    for name, feature in part.features.items():
        if hasattr(feature, "int2str"):
            frame[name] = frame[name].astype("Int64").mask(frame[name] < 0)
    return frame
