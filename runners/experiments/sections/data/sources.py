"""Reads the data of one group of players from its source.

In this module, `own` is the group's entry in `data.players`.
"""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from .....games import Dataset, load_dataset
from .....games._compat.rule_versions import with_named_rules
from .....games.data.errors import EmptyLabel
from .....games.data.preprocessing.classes import renamed, without_label
from .....games.data.preprocessing.encoders.encoder import Encoder
from .....games.data.readers.arrays.npz import load_npz
from .....games.data.readers.folder_parts import training_folder
from .....games.data.readers.media.folders import load_folder
from .....games.data.readers.media.images import load_images
from .....games.data.readers.media.paired import load_paired_table
from .....games.data.readers.media.parquet_images import load_parquet_images
from .....games.data.readers.media.variables import with_encoders
from .....games.data.readers.tables.cells import TABLE_SUFFIXES
from .....games.data.readers.tables.table import load_table
from .....games.data.readers.texts import load_texts
from .....games.data.reading_rules import DETAILED_KINDS, DataRule
from .....games.data.sets.registry import DATA_SETS
from .....topology import UnknownNameError, require_name
from ...experiment import Experiment, ExperimentError
from ..model.lookup import tags_in
from .blind import is_blind, without_placeholder
from .encoders import encoders_of
from .imputation import with_row_means
from .keys import DECLARABLE, OWN_FILES, PLAYER_KEYS

_TABLE = "file label player kinds columns drop decimal day_first header encoding sheet schema rules_version"

LOADERS: Mapping[str, tuple[Callable[..., Dataset], str]] = {
    "npz": (load_npz, "file label player columns drop classes binarize part channels_first rules_version"),
    "table": (load_table, _TABLE),
    "images": (load_images, "file label size binarize colour"),
    "images in Parquet": (load_parquet_images, "file label player column classes size binarize colour"),
    "text": (load_texts, "file label player hub column by length long encoding"),
}
"""Maps each `data.source` that reads a user's file to its loader and the names of the loader's options.

The source `images` has a second entry for Parquet files.
"""

_WITH_MEDIA: Mapping[str, tuple[Callable[..., Dataset], str]] = {
    "audio": (partial(load_folder, "audio"), "file label"),
    "images": (partial(load_folder, "image"), "file label size binarize colour"),
    "table": (load_paired_table, f"{_TABLE} size binarize colour length"),
}
"""The loaders that `read_source` uses in place of those in `LOADERS`. They also take `encoders`."""

_INSTEAD = {
    "player": "give each player a folder in data.players, or list the files and their owners in a table",
    **dict.fromkeys(("columns", "drop"), "leave it out, as only one variable is read beside the label"),
}
"""The remedy for each key of the section `data` that some loaders cannot apply."""

_NO_CLASS = "\x01"
"""The class that texts without a label have while they are read."""

_ENCODED_TEXT = {"length": 2000, "long": "cut"}
"""The default options of texts that pass through an encoder, which keep a paragraph in one row."""


def read_source(experiment: Experiment, own: Mapping[str, Any]) -> Dataset:
    """Reads and encodes a group's data without regard to other groups.

    The label gets the name `label_name`. If the file lacks the label that all players share, the result has none.
    """
    encoders = encoders_of(experiment, own)
    source, options = source_of(experiment, own), options_of(experiment, own)
    variable, hidden = own.get("variable"), "label" in own and own["label"] is None
    if variable is not None and not (isinstance(variable, str) and variable):
        raise ExperimentError(f"`variable` in data.players is {variable!r}, expected a name such as speech")
    if hidden:
        del options["label"]
    if source in OWN_FILES:
        dataset = _read_file(experiment, own, options, encoders)
    else:
        require_name("data source", source, [*OWN_FILES, *DATA_SETS, *([source] if ":" in source else [])])
        if source in DATA_SETS and "encoders" in inspect.signature(DATA_SETS[source]).parameters:
            options |= {"encoders": encoders, **({"variable": variable} if variable else {})}
        dataset = load_data_set(experiment, source, options)
    if hidden:
        dataset = without_label(dataset)
    if own.get("unlabelled") is not None:
        dataset = without_placeholder(experiment, dataset, str(own["unlabelled"]))
    if variable is not None and variable not in dataset.batch.space:
        others = [name for name in dataset.batch.space.names if name != dataset.label]
        if len(others) != 1:
            raise ExperimentError(
                f"`variable` is {variable!r}, but {dataset.name} has the variables {', '.join(others)}, expected one "
                "beside the label; leave it out"
            )
        dataset = renamed(dataset, others[0], variable)
    if dataset.label is not None:
        dataset = renamed(dataset, dataset.label, label_name(experiment))
    return with_encoders(with_row_means(experiment, dataset), encoders)


def load_data_set(experiment: Experiment, source: str, options: Mapping[str, Any]) -> Dataset:
    """Loads a data set by name. `sib200` divides its sentences like a split, so it gets the experiment's seed."""
    defaults: dict[str, Any] = {"seed": experiment.seed} if source == "sib200" else {}
    if source in DECLARABLE:
        defaults["declared"] = is_declared(experiment)
    return load_dataset(source, **{**defaults, **options})


def is_declared(experiment: Experiment) -> bool:
    """Returns whether built-in data sets are read with their declared schemas. By default a budget asks for that."""
    if experiment.data.declared is not None:
        return experiment.data.declared
    return experiment.privacy.has_budget


def may_adapt(experiment: Experiment) -> bool:
    """Returns whether the content of one file may decide how another is read.

    Under a privacy budget, one row must not change other rows. With `data.where: players`, each player must get the
    same rows when it reads only its own file.
    """
    return experiment.data.where == "driver" and not experiment.privacy.has_budget


def reads_own_census(experiment: Experiment) -> bool:
    """Returns whether a group reads a user's own file with the loader `census`."""
    section = experiment.data
    groups = [own for own in ({}, *section.players.values()) if own.get("source", section.source) == "census"]
    return any(options_of(experiment, own).get("file") is not None for own in groups)


def label_name(experiment: Experiment) -> str:
    """Returns the name of the label that all players share: `data.label`, the one name in their entries, or `label`."""
    section = experiment.data
    own = {str(entry["label"]) for entry in section.players.values() if entry.get("label")}
    return str(section.options.get("label") or section.label or (own.pop() if len(own) == 1 else "label"))


def source_of(experiment: Experiment, own: Mapping[str, Any]) -> str:
    """Returns the source of a group."""
    source = own.get("source", experiment.data.source)
    if source in ("mixed", "synthetic") or not isinstance(source, str):
        raise ExperimentError(
            f"the source of a player is {source!r}, expected {', '.join(OWN_FILES)} or a data set; give each player "
            "an entry with a `source` in data.players, or add the entry `default`"
        )
    return source


def options_of(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options of a group's loader. `data.options` applies only to groups with the source `data.source`."""
    section = experiment.data
    common = section.source_options if own.get("source", section.source) == section.source else {}
    return {**common, **{key: value for key, value in own.items() if key not in PLAYER_KEYS}}


def is_table(experiment: Experiment, own: Mapping[str, Any]) -> bool:
    """Returns whether a group's data file is a table."""
    source = own.get("source", experiment.data.source)
    file = str({"file": experiment.data.file, **options_of(experiment, own)}["file"]).lower().removesuffix(".gz")
    return bool(source == "table" or (source == "npz" and file.endswith(TABLE_SUFFIXES)))


def file_options(
    experiment: Experiment,
    own: Mapping[str, Any],
    loaders: Mapping[str, tuple[Callable[..., Dataset], str]] = LOADERS,
) -> tuple[str, dict[str, Any]]:
    """Returns the key in `loaders` that reads a group's file, and the arguments of that loader."""
    source = "table" if is_table(experiment, own) else source_of(experiment, own)
    arguments = {**_inherited_options(experiment, own), **options_of(experiment, own)}
    if source == "images" and str(arguments.get("file")).lower().endswith(".parquet"):
        source = "images in Parquet"
    for option in arguments:
        if option in _INSTEAD and option not in loaders[source][1].split():
            raise ExperimentError(f"data.{option} means nothing with data.source {source}; {_INSTEAD[option]}")
        require_name(f"option of data.source {source},", option, loaders[source][1].split())
    if "file" not in arguments and "hub" not in arguments:
        key = "its player a `file` in data.players" if "source" in own else "data.file"
        raise ExperimentError(f"data.source is {source}: give {key}, the path of the file")
    return source, _with_implied_options(experiment, source, with_named_rules(arguments))


def is_flat_folder(experiment: Experiment, own: Mapping[str, Any]) -> bool:
    """Returns whether a group's images are in a folder without subfolders, and so have no labels."""
    folder = Path(str({"file": experiment.data.file, **options_of(experiment, own)}["file"]))
    if own.get("source", experiment.data.source) != "images" or not folder.is_dir():
        return False
    return not any(path.is_dir() and not path.name.startswith(".") for path in folder.iterdir())


def _inherited_options(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the keys of the section `data` that are set and apply to a group's loader."""
    section = experiment.data
    if source_of(experiment, own) == section.source:
        keys = ["file", "label", "player", "columns", "drop", "schema"]
    elif is_table(experiment, own):
        keys = ["label", "schema"]
    else:
        keys = ["label"]
    return {key: getattr(section, key) for key in keys if getattr(section, key)}


def _with_implied_options(experiment: Experiment, source: str, given: Mapping[str, Any]) -> dict[str, Any]:
    """Completes the arguments of a loader with those that follow from the rest of the experiment."""
    if source == "table":
        return {**_table_options(experiment), **given}
    arguments = dict(given)
    rules = experiment.data.rules
    if source in ("text", "npz"):
        arguments.setdefault("rules", rules)
    if source == "npz":
        arguments.setdefault("channels_first", DataRule.CHANNELS_FIRST in arguments["rules"])
    if source in ("npz", "images in Parquet"):
        arguments["signed_labels"] = DataRule.LABEL_VALUES in rules
    if source in ("audio", "images"):
        arguments.pop("label", None)  # The subfolders are the classes.
    if source in ("audio", "images", "text") and arguments.get("file") and DataRule.FOLDER_PARTS in rules:
        arguments["file"] = training_folder(Path(arguments["file"]))
    return arguments


def _table_options(experiment: Experiment) -> dict[str, Any]:
    """Returns the options with which a table is read for the experiment's models and privacy settings."""
    models = tags_in(experiment)
    options: dict[str, Any] = {"rules": experiment.data.rules}
    if is_blind(experiment):
        options["blind"] = True
    if any(tags.gaps for tags in models):
        options["model_gaps"] = True
    if experiment.model.family is not None or any(tags.numeric for tags in models):
        options["rules"] -= DETAILED_KINDS
    return options


def _read_file(
    experiment: Experiment, own: Mapping[str, Any], options: Mapping[str, Any], encoders: Mapping[str, Encoder | None]
) -> Dataset:
    loaders = {**LOADERS, **_WITH_MEDIA}
    source, arguments = file_options(experiment, {"source": source_of(experiment, own), **options}, loaders)
    load = loaders[source][0]
    if source in ("audio", "images"):
        return load(**arguments, variable=own.get("variable") or "x", encoders=encoders)
    if source == "table":
        arguments["encoders"] = encoders
    if source == "text":
        encoded = encoders.get(own.get("variable") or "text") is not None and arguments.get("by") != "length"
        arguments = {**(_ENCODED_TEXT if encoded else {}), **arguments, "no_class": _NO_CLASS}
    label = arguments.pop("label", None) or label_name(experiment)
    unlabelled = {key: value for key, value in arguments.items() if key != "classes"}
    try:
        dataset = load(**arguments, label=label)
    except UnknownNameError:
        if own.get("label"):
            raise
        # Any other unknown name is reported again by this call.
        dataset = load(**unlabelled, label=None)
    except EmptyLabel:
        if is_blind(experiment):  # One label in one row would change the variables that the player has.
            raise
        if source in ("table", "npz"):
            unlabelled["drop"] = [*arguments.get("drop", ()), label]
        dataset = load(**unlabelled, label=None)
        dataset = replace(dataset, columns=tuple(c for c in dataset.columns if c.name != label))
    return without_placeholder(experiment, dataset, _NO_CLASS)
