"""Reads one source, without regard to the others."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ....topology import UnknownNameError, require_name
from ....topology._support.signatures import parameters_of
from ....topology._support.values.mappings import without
from ..dataset import Dataset
from ..errors import DataSpecError, EmptyLabel
from ..preprocessing.columns.columns import Table
from ..readers.arrays.npz import load_npz
from ..readers.media.folders import load_folder
from ..readers.media.parquet_images import load_parquet_images
from ..readers.texts import load_texts
from ..sets.registry import DATA_SETS, DECLARABLE, load_dataset
from ..spec import ALL_FEATURES, OWN_FILES, DataSpec, Source
from .groups import with_row_keys
from .options import PARQUET_IMAGES, arguments_of, encoders_of, loader_of, naming_options
from .parsed import parsed
from .tables import cells_of

_LOADERS: Mapping[str, Callable[..., Dataset]] = {
    "npz": load_npz,
    "images": partial(load_folder, "image"),
    PARQUET_IMAGES: load_parquet_images,
    "text": load_texts,
}


_ENCODED_TEXT = {"length": 2000, "long": "cut"}
"""The default options of texts that pass through an encoder, which keep a paragraph in one row."""


@dataclass(frozen=True, eq=False)
class RawData:
    """The content of a source: the cells of a table, or the variables that its format determines.

    Files in folders have passed through their encoder, a few at a time, so that they need not fit into memory.
    """

    source: Source
    content: Table | Dataset


def read(source: Source, spec: DataSpec) -> RawData:
    """Reads a source.

    Raises:
        DatasetError: an option is invalid, or a file is missing or damaged.
        UnknownNameError: the source, an option or a column is unknown.
    """
    with naming_options(source.key):
        try:
            return RawData(source, _content_of(source, spec))
        except OSError as error:
            raise DataSpecError(f"{error.filename or source.kind} cannot be read: {error.strerror or error}") from error


def with_optional_label(
    load: Callable[..., Dataset], arguments: Mapping[str, Any], source: Source, spec: DataSpec
) -> Dataset:
    """Calls the loader of a separate source. The result has no label if the file lacks it, or has it in no row."""
    arguments = dict(arguments)
    label = arguments.pop("label", None) or spec.label
    unlabelled = without(arguments, "classes")
    try:
        return load(**arguments, label=label)
    except UnknownNameError:
        if source.label == "required":
            raise
        return load(**unlabelled, label=None)  # This call reports any other unknown name again.
    except EmptyLabel:
        if spec.preprocessing.blind:  # One label in one row would change the variables that the player has.
            raise
        if source.kind in ("table", "npz"):
            unlabelled["drop"] = [*arguments.get("drop", ()), label]
        dataset = load(**unlabelled, label=None)
        return replace(dataset, columns=tuple(column for column in dataset.columns if column.name != label))


def _content_of(source: Source, spec: DataSpec) -> Table | Dataset:
    if source.kind == "table":
        return cells_of(arguments_of(source, spec))
    if source.kind not in OWN_FILES:
        return with_row_keys(partial(_data_set, spec=spec), source, spec)
    # Neither the players nor the test source affect the rows, and a group only if it is a column or an array.
    group = spec.partitioning.group
    column = None if group == ALL_FEATURES or loader_of(source) in ("audio", "images") else group
    key = repr((replace(source, players=(), test=None), spec.preprocessing, spec.label, spec.classes, column))
    return parsed(key, partial(with_row_keys, partial(_file, spec=spec), source, spec))


def _file(source: Source, spec: DataSpec) -> Dataset:
    loader = loader_of(source)
    arguments = arguments_of(source, spec)
    if loader == "text" and spec.partitioning.group != ALL_FEATURES:
        arguments["group"] = spec.partitioning.group
    if not spec.preprocessing.separate:
        return _LOADERS[loader](**arguments)

    encoders = encoders_of(source, spec)
    if loader in ("audio", "images"):
        variable = source.variable or "x"
        return load_folder("audio" if loader == "audio" else "image", **arguments, variable=variable, encoders=encoders)
    if loader == "text" and encoders.get(source.variable or "text") and arguments.get("by") != "length":
        arguments = {**_ENCODED_TEXT, **arguments}
    return with_optional_label(_LOADERS[loader], arguments, source, spec)


def _data_set(source: Source, spec: DataSpec) -> Dataset:
    """Loads a built-in data set, or calls a user's loader."""
    name = source.kind
    options = dict(source.options)
    if name == "sib200":  # It divides its sentences like a split.
        options.setdefault("seed", spec.seed)
    if name in DECLARABLE:
        options.setdefault("declared", spec.preprocessing.declared_sets)
    if not spec.preprocessing.separate:
        return load_dataset(name, **options)

    if ":" not in name:
        require_name("data source", name, [*OWN_FILES, *DATA_SETS])
    if source.label == "hidden":
        del options["label"]
    if name in DATA_SETS and "encoders" in parameters_of(DATA_SETS[name]):
        options["encoders"] = encoders_of(source, spec)
        if source.variable:
            options["variable"] = source.variable
    return load_dataset(name, **options)
