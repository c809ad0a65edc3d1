"""The options of the loaders of a user's files, and those that follow from the rest of a specification."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ....topology import require_name
from ....topology._support.phrases import error_text
from ..errors import DataSpecError
from ..preprocessing.columns.columns import key_of
from ..preprocessing.encoders.encoder import Encoder, load_encoder
from ..spec import DataSpec, Source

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
    given = _without_kind_of_label(source, spec)
    for option in given:
        if option in _INSTEAD and option not in known:
            raise DataSpecError(f"data.{option} means nothing with data.source {loader}; {_INSTEAD[option]}")
        require_name(f"option of data.source {loader},", option, known)
    if "file" not in source.options and "hub" not in source.options:
        raise DataSpecError(f"data.source is {loader}: give data.file, or each player a `file` in data.players")
    if how.task == "regression" and loader in ("table", "npz", PARQUET_IMAGES):
        given["numeric_label"] = True
    if loader == "table":
        given.update(
            detailed_kinds=how.detailed_kinds,
            blind=how.blind,
            standardise=how.standardises,
            robust_kinds=how.robust_kinds,
            model_gaps=how.gap_variables,
        )
    if loader == "npz":
        given.setdefault("channels_first", True)
    if loader in ("npz", PARQUET_IMAGES):
        given["signed_labels"] = True
    if loader in ("audio", "images"):
        given.pop("label", None)  # The subfolders are the classes.
    return given


def is_label(name: str, source: Source, spec: DataSpec) -> bool:
    """Returns whether a name refers to the label of a source, in its own file or in the game."""
    own = source.options.get("label")
    if own is None and not spec.preprocessing.separate and loader_of(source) != PARQUET_IMAGES:
        return False
    return key_of(str(name)) in (key_of(str(own or spec.label)), key_of(spec.label))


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
            f"{where} has a value that cannot be used ({error_text(error):.200}); "
            "see docs/reference/experiment-keys.md for the valid values"
        ) from error


def _without_kind_of_label(source: Source, spec: DataSpec) -> dict[str, Any]:
    """Returns the options without the entry of `kinds` that only declares the task, as a file may lack the label."""
    options = dict(source.options)
    kinds = {
        name: kind
        for name, kind in (options.pop("kinds", None) or {}).items()
        if not (is_label(name, source, spec) and kind in ("real", "categorical"))
    }
    if kinds and source.kind != "table":
        raise DataSpecError(
            f"the option kinds is {kinds}, but with data.source {source.kind} it can only declare the label as real or "
            "categorical"
        )
    return {**options, "kinds": kinds} if kinds else options
