"""Recognises the kinds of data files, and lists those in a folder."""

import gzip
import os
import re
from collections import Counter
from enum import StrEnum
from itertools import islice
from pathlib import Path
from typing import Any

from ....games.data.errors import PICKLE_SUFFIXES
from ....games.data.file_types import media_type
from ....games.data.readers.folder_parts import MOST_STRAYS, files_in, is_documentation
from ....games.data.readers.media.parquet_images import has_images
from ....games.data.sources.cells import TABLE_SUFFIXES
from ....topology._support.input_files import suffix_of
from ....topology._support.values.mappings import by_key
from ...storage.stored import holds_study
from ..experiment import Experiment
from ..files.built_in import built_in_list
from ..files.plain_yaml import YamlError, read_yaml

_DATA_SUFFIXES = (*TABLE_SUFFIXES, ".npz", ".npy", ".h5", ".hdf5", ".mat", ".zip", ".tar", ".tgz", *PICKLE_SUFFIXES)
"""The suffixes of tables and arrays, including those that must be unpacked or converted first."""

_TEXT_SUFFIX = re.compile(r"\.(txt|text|md|rst|\d+)|")

_NUMBER = re.compile(r"[-+.]*\d|(NA|nan|\?)$")

_SEPARATORS = {r"\t": 1, r",(?! )": 1, r";(?! )": 1, r"\|": 1, r"[,;] ": 4}
"""The separators of cells, and how often a line of a table has each at least. The last is also common in prose."""


class Kind(StrEnum):
    """The content of a data file. The values are the words that messages use."""

    TABLE = "tables"
    ARRAYS = "arrays"
    PARQUET_IMAGES = "images in Parquet"
    IMAGE = "images"
    AUDIO = "recordings"
    TEXT = "texts"


MEDIA = (Kind.IMAGE, Kind.AUDIO, Kind.TEXT)
"""The kinds whose files have no columns, so that folders name their classes."""


def names_data(argument: str) -> bool:
    """Returns whether an argument names local data, and not a built-in experiment or an experiment file."""
    if not argument or argument in built_in_list("experiments") or "://" in argument:
        return False
    # Unlike pathlib, os.path accepts names that no file can have. The reader of experiments refuses those.
    path = Path(os.path.expanduser(argument))
    if os.path.isdir(path):
        return True
    if has_generic_suffix(path):
        return os.path.isfile(path) and not _holds_experiment(path)
    return has_data_suffix(path)


def kind_of(file: Path) -> Kind | None:
    """Returns the kind of a data file, or None for any other file."""
    if suffix_of(file) == ".txt" and _is_delimited(file):
        return Kind.TABLE
    return _kind_by_suffix(file)


def data_files(folder: Path) -> dict[Kind, list[Path]]:
    """Returns the data files in a folder and its subfolders, by kind.

    The `.txt` files are all tables or all texts, as most documents are. Notes and metadata often accompany data, so
    texts do not count beside images or recordings, nor do a few beside other data. JSON counts only if it is alone.
    """
    files = [file for file in files_in(folder, holds_results) if not is_documentation(file)]
    plain = [file for file in files if suffix_of(file) == ".txt"]
    documents = [file for file in files if _TEXT_SUFFIX.fullmatch(suffix_of(file))]
    sample = documents[:: len(documents) // 10] if len(documents) > MOST_STRAYS else plain
    tables = set(plain if 2 * sum(map(_is_delimited, sample)) >= len(sample) else ())
    metadata = [file for file in files if suffix_of(file) in (".json", ".dat")]
    others = [file for file in files if suffix_of(file) not in (".json", ".dat")]
    kinds = [(Kind.TABLE if file in tables else _kind_by_suffix(file), file) for file in others]
    found = by_key((kind, file) for kind, file in kinds if kind)

    texts = found.pop(Kind.TEXT, [])
    if not found and len(texts) > len(metadata):
        return {Kind.TEXT: plain if plain and len(texts) <= MOST_STRAYS else texts}  # A Makefile is no site.
    if not found and metadata:
        return {Kind.TABLE: metadata}
    if len(texts) > MOST_STRAYS and found.keys().isdisjoint(MEDIA):
        found[Kind.TEXT] = texts
    return found


def has_data_suffix(file: Path) -> bool:
    """Returns whether a file is named like a table, arrays, an image or a recording, even if its format is not read."""
    return suffix_of(file) in _DATA_SUFFIXES or media_type(file) in ("image", "audio")


def has_generic_suffix(file: Path) -> bool:
    """Returns whether a file has a suffix of tables that texts, metadata and experiment files have too."""
    return suffix_of(file) in (".txt", ".json", ".dat")


def holds_results(folder: Path) -> bool:
    """Returns whether a folder is a run or a study."""
    is_run = (folder / "about.json").is_file() and (folder / "experiment.yaml").is_file()
    return is_run or holds_study(folder)


def stem_of(file: Path) -> str:
    """Returns the name of a file without its suffix, which may be followed by `.gz`."""
    return Path(file.name.removesuffix(".gz")).stem


def _kind_by_suffix(file: Path) -> Kind | None:
    suffix = suffix_of(file)
    if _TEXT_SUFFIX.fullmatch(suffix):
        return Kind.TEXT
    if suffix == ".npz":
        return Kind.ARRAYS
    if suffix in (".parquet", ".arrow") and has_images(file):
        return Kind.PARQUET_IMAGES
    if suffix in TABLE_SUFFIXES:
        return Kind.TABLE
    return {"image": Kind.IMAGE, "audio": Kind.AUDIO}.get(media_type(file))


def _is_delimited(file: Path) -> bool:
    """Returns whether four of five lines have equally many separators, or blanks separate columns of numbers.

    Such columns need a header, unless at least half of the columns hold numbers or quoted cells.
    """
    opener: Any = gzip.open if file.suffix == ".gz" else open
    with opener(file, "rt", encoding="latin-1") as stream:  # Without NUL, any encoding then shows its separators.
        start = "".join(islice(stream, 200)).replace("\0", "")
    lines = [line.lstrip() for line in re.sub(r'"[^"\n]*"', "0", start).split("\n") if line.strip()]
    if len(lines) < 3:
        return False
    for separator, fewest in _SEPARATORS.items():
        [(usual, count)] = Counter(len(re.findall(separator, line)) for line in lines).most_common(1)
        if usual >= fewest and count >= 0.8 * len(lines):
            return True
    numbers = [tuple(bool(_NUMBER.match(word)) for word in line.split()) for line in lines]
    [(pattern, count)] = Counter(numbers).most_common(1)
    has_header = any(pattern) and numbers[0] == (False,) * len(pattern)
    return 2 * count >= len(lines) and (has_header or 2 * sum(pattern) >= len(pattern))


def _holds_experiment(file: Path) -> bool:
    """Returns whether a file is a mapping in which at least half of the keys belong to experiments."""
    text = file.read_text("utf-8", errors="replace")
    has_section = re.search(r"""\b(topology|model|data)[\w.]*["']?\s*:""", text)
    if not has_section or text.lstrip().startswith("["):  # Parsing a large table as YAML would be slow.
        return False
    try:
        content = read_yaml(text)
    except YamlError:
        return "topology" in text
    if not isinstance(content, dict):
        return False
    known = [key for key in content if str(key).partition(".")[0] in Experiment.model_fields]
    return 2 * len(known) >= len(content)
