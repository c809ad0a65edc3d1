"""The options of the loaders of a user's files, and those that follow from the rest of a specification."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ....topology import require_name
from ..errors import DataSpecError
from ..preprocessing.columns.columns import key_of
from ..preprocessing.columns.selection import NUMERIC_KINDS
from ..preprocessing.encoders.encoder import Encoder, load_encoder
from ..preprocessing.schemas.schema import Schema
from ..reading_rules import DETAILED_KINDS, DataRule
from ..spec import DataSpec, Preprocessing, Source, Task
from .folder_parts import training_folder

PARQUET_IMAGES = "images in Parquet"

_OPTIONS = {
    "npz": "file label player columns drop classes binarize part channels_first",
    "table": "file label player kinds columns drop decimal day_first header encoding sheet schema",
    "audio": "file label",
    "images": "file label size binarize colour",
    PARQUET_IMAGES: "file label player column classes size binarize colour",
    "text": "file label player hub column by length long encoding",
}
"""The options that a user may give to each loader."""

MEDIA_OPTIONS = ("size", "binarize", "colour", "length")
"""The further options of a separate table, whose columns may hold paths or texts."""

_INSTEAD = {
    "player": "give each player a folder in data.players, or list the files and their owners in a table",
    **dict.fromkeys(("columns", "drop"), "leave it out, as only one variable is read beside the label"),
}
"""The remedy for each option that some loaders cannot apply."""


def loader_of(source: Source) -> str:
    """Returns the kind of a source, or `PARQUET_IMAGES`."""
    return PARQUET_IMAGES if source.kind == "images" and source.is_parquet else source.kind


def arguments_of(source: Source, spec: DataSpec) -> dict[str, Any]:
    """Checks the options of a user's file, and returns the arguments of its loader."""
    loader = loader_of(source)
    how = spec.preprocessing
    known = _OPTIONS[loader].split()
    if loader == "table" and how.separate:
        known += MEDIA_OPTIONS
    for option in source.options:
        if option in _INSTEAD and option not in known:
            raise DataSpecError(f"data.{option} means nothing with data.source {loader}; {_INSTEAD[option]}")
        require_name(f"option of data.source {loader},", option, known)
    if "file" not in source.options and "hub" not in source.options:
        key = "its player a `file` in data.players" if how.separate else "data.file"
        raise DataSpecError(f"data.source is {loader}: give {key}, the path of the file")
    given = source.options if source.rules is None else {**source.options, "rules": source.rules}
    if how.task == "regression":
        given = {**given, "numeric_label": True}
    if loader == "table":
        return {**table_options(how), **given}
    return _with_implied_options(loader, given, how)


def declared_task(source: Source, spec: DataSpec) -> Task | None:
    """Returns the task that the option `kinds` or the schema of a source declares for its label, if any."""
    kinds = dict(source.options.get("kinds") or {})
    if (schema := source.options.get("schema")) is not None:
        kinds |= {name: one.column.kind for name, one in Schema.of(schema).columns.items()}
    label = key_of(str(source.options.get("label") or spec.label))
    for name, kind in kinds.items():
        if key_of(str(name)) == label:
            return "regression" if kind in NUMERIC_KINDS else "classification"
    return None


def table_options(how: Preprocessing) -> dict[str, Any]:
    """Returns the options with which every table is read."""
    options: dict[str, Any] = {"rules": how.rules if how.detailed_kinds else how.rules - DETAILED_KINDS}
    if how.blind:
        options["blind"] = True
    if how.gap_variables:
        options["model_gaps"] = True
    return options


def encoders_of(source: Source, spec: DataSpec) -> dict[str, Encoder | None]:
    """Returns the encoder of each variable. No network is loaded until it has to encode a value that is not cached."""
    references = source.encoders.items()
    return {name: None if given is None else load_encoder(given, spec.encoder_kinds) for name, given in references}


@contextmanager
def naming_options(where: str) -> Iterator[None]:
    """Converts generic errors inside the block into a `DataSpecError` that names the section `where`.

    Raises:
        DataSpecError: the block raised a built-in error about the type or size of a value. The package's own errors
            and system errors (`OSError`, `MemoryError`, `RuntimeError`) propagate unchanged.
    """
    try:
        yield
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        if isinstance(error, ValueError) and type(error) is not ValueError:
            raise
        raise DataSpecError(
            f"{where} has a value that cannot be used ({type(error).__name__}: {error!s:.200}); "
            "see docs/experiment-keys.md for the valid values"
        ) from error


def _with_implied_options(loader: str, given: Mapping[str, Any], how: Preprocessing) -> dict[str, Any]:
    arguments = dict(given)
    if loader in ("text", "npz"):
        arguments.setdefault("rules", how.rules)
    if loader == "npz":
        arguments.setdefault("channels_first", DataRule.CHANNELS_FIRST in arguments["rules"])
    if loader in ("npz", PARQUET_IMAGES):
        arguments["signed_labels"] = how.label_values
    if loader in ("audio", "images"):
        arguments.pop("label", None)  # The subfolders are the classes.
    if loader in ("audio", "images", "text") and arguments.get("file") and how.folder_parts:
        arguments["file"] = training_folder(Path(arguments["file"]))
    return arguments
