"""Finds the inputs of an experiment: the files that it names by relative paths, and the objects that it holds."""

import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Literal

from ....topology._support.input_files import Given
from ....topology._support.notes import Note, reports
from ...network.public_networks import GENERATED, PUBLIC_NETWORKS
from ...storage.model_cache import is_cached_name, model_input
from ..sections.model.kinds import names_pretrained_model
from .key_patterns import leaves, with_changed, with_leaves

SEARCH = "_search"
"""The key under which an experiment's mapping carries the `Search` for its input files to another process.

This key is never written to a file.
"""

GAME_INPUTS = ("data.", "model.", "topology.")
"""The prefixes of the keys whose input files are needed to build a game."""

Role = Literal["file", "model", "unchecked"]
"""The kind of input that a path refers to: `file`, `model` or `unchecked`.

A `model` path may also be the name of a model on a model hub. An `unchecked` input is either copied into the stored
experiment, or is the folder of a public data set. A resumed run therefore does not verify its checksum.
"""

_DATA_OPTIONS = ("data.options", "data.players.*", "data.test", "data.players.*.options", "data.players.*.test")
_MODEL_OPTIONS = [
    f"{section}.options{inner}"
    for section in ("model", "model.players.*", "model.personal", "model.players.*.personal")
    for inner in ("", ".generator.options")
]

_KEYS: dict[Role, tuple[str, ...]] = {
    "file": (
        *("data.file", "data.split.options.file", *(f"{section}.file" for section in _DATA_OPTIONS)),
        *("topology.file", "changes.graphs.*.file", "changes.files.*.1", "changes.events_file"),
        *("network.sites", "network.sites.file", "network.events_file"),
    ),
    "model": (
        *(f"{section}.{name}" for section in _MODEL_OPTIONS for name in ("model", "tokenizer")),
        *("model.kind", "model.players.*.kind"),
        *("data.encoders.*.options.name", "data.players.*.encoders.*.options.name"),
    ),
    "unchecked": (
        *("data.schema", *(f"{section}.root" for section in _DATA_OPTIONS)),
        *("network.compute.file", "network.latency.file", "network.edges.*.latency.file"),
    ),
}
"""The experiment keys whose values are input paths, by `Role`. A star stands for every item of a list or a mapping."""

_OUTPUTS = ("graph.graphml", "words.txt", "written.jsonl")
"""The output files that a run writes and that could be mistaken for an input of the same name."""


@dataclass(frozen=True)
class Search:
    """The folders in which relative input paths are looked up.

    Arguments:
        folders: the absolute folders that are tried after the working directory, in this order.
        pinned: maps a `normalised` input path to a folder that is searched first for this path, even before the working
            directory.
        snapshots: the local folder that stands for each name of a model on the hub.
        objects: the objects that are found by their names, in a mapping that has been written out.
    """

    folders: Sequence[str] = ()
    pinned: Mapping[str, str] = field(default_factory=dict)
    snapshots: Mapping[str, str] = field(default_factory=dict)
    objects: Mapping[str, Any] = field(default_factory=dict)

    def places(self, name: str) -> list[str]:
        """Returns the folders in which a path is looked up. The empty string is the working directory."""
        if is_absolute(name):
            return [""]
        here = os.path.abspath("")
        ordered = (self.pinned.get(normalised(name), ""), "", *self.folders)
        return list(dict.fromkeys("" if folder == here else folder for folder in ordered))


@dataclass(frozen=True)
class Input:
    """A path to an input file or folder that an experiment names.

    Arguments:
        key: the dotted experiment key that names the input.
        name: the path as the user wrote it.
        role: the kind of input; see `Role`.
        folder: the absolute folder in which the path was found, or None for an object or a missing file.
        path: the resolved path or the `Given` object, which is the value of the key in the loaded experiment.
    """

    key: str
    name: str
    role: Role
    folder: str | None
    path: str

    @property
    def is_missing(self) -> bool:
        """Whether the input is neither an object nor a file that was found."""
        return self.folder is None and not isinstance(self.path, Given)

    @property
    def location(self) -> str | None:
        """The absolute path, or None if the input was not found."""
        return None if self.folder is None else os.path.join(self.folder, os.path.expanduser(self.name))


@dataclass(frozen=True)
class Inputs:
    """The input files of an experiment, and the folders that were searched for them.

    This information is ignored when two experiments are compared.
    """

    search: Search = field(default_factory=Search, compare=False)
    entries: tuple[Input, ...] = field(default=(), compare=False)

    @property
    def paths(self) -> list[str]:
        """The absolute paths of the inputs that were found."""
        return [one.location for one in self.entries if one.location is not None]

    def as_written(self, value: Any) -> Any:
        """Converts a resolved input path back to the path that the user wrote. Other values are returned unchanged."""
        moved = [one for one in self.entries if one.path != one.name and isinstance(value, str)]
        names = {str(Path(one.path)): one.name for one in moved} | {one.path: one.name for one in moved}
        return names.get(value, value) if names else value

    def restored(self, content: dict[str, Any]) -> dict[str, Any]:
        """Returns an experiment's mapping with each resolved input path replaced by the path that the user wrote."""
        return _with_paths(content, lambda key, name, role: self.as_written(name))

    @property
    def objects(self) -> dict[str, Given]:
        """The objects among the inputs, by name."""
        return {one.name: one.path for one in self.entries if isinstance(one.path, Given)}

    @contextmanager
    def naming_places(self) -> Iterator[None]:
        """A context manager that adds the searched folders to the message of any error about a missing input file.

        The type of the error is preserved.
        """
        try:
            yield
        except Exception as error:
            if len(error.args) == 1 and (hint := self.places_tried(error, str(error))):
                error.args = (Note(*error.args, hint),)
            raise

    def places_tried(self, error: Exception, message: str) -> str:
        """Returns a text that lists the searched folders, to be appended to an error about a missing input file.

        The result is an empty string if the message is not about a missing input.
        """
        if reports(error, "places tried"):
            return ""
        for one in self.entries:
            # Other libraries raise many of these errors, so only the name of the input identifies it. The name of a
            # model may be that of the Hub, and is missing only if the model could not be loaded.
            may_be_missing = one.role != "model" or reports(error, "not loadable")
            named = (may_be_missing and Path(one.name).name in message) or f"{one.key}: " in message
            if one.is_missing and named and not is_absolute(one.name):
                return Note(
                    f" (looked for {one.name} of {one.key} in {places_text(self.search.places(one.name))})",
                    kind="places tried",
                )
        return ""


def locate(content: dict[str, Any], search: Search) -> tuple[dict[str, Any], Inputs]:
    """Resolves the input paths in the mapping of an experiment.

    Returns the mapping with the resolved paths, and an `Inputs` object that records where each input was found.

    A path is left unchanged if it exists in the working directory, or if it is not found anywhere.
    """
    entries = []

    def located(key: str, name: str, role: Role) -> str:
        if isinstance(given := search.objects.get(name, name), Given):
            entries.append(Input(key, str(name), role, None, given))
            return given
        if key.startswith("network.sites") and name.removeprefix(GENERATED) in PUBLIC_NETWORKS:
            return name
        if key.endswith(".kind") and not names_pretrained_model(name, search.places(name)):
            return name
        folder = next((place for place in search.places(name) if exists(place, name, role)), None)
        if key.startswith("model.") and name in search.snapshots:
            entries.append(Input(key, name, role, None, search.snapshots[name]))
            return search.snapshots[name]
        path = os.path.join(folder, name) if folder else name
        entries.append(Input(key, name, role, None if folder is None else os.path.abspath(folder), path))
        return path

    content = _with_paths(content, located)
    for model in _model_inputs(content, search.objects.values()):
        entries.append(Input("model.kind", str(model), "unchecked", None, model))
    return content, Inputs(search, tuple(entries))


def objects_in(content: Any) -> dict[str, Given]:
    """Returns the objects in nested mappings and lists, with the files of their model objects, by name."""
    return {str(leaf): leaf for leaf in (*leaves(content), *_model_inputs(content)) if isinstance(leaf, Given)}


def _model_inputs(content: Any, stored: Collection[Given] = ()) -> list[Given]:
    """Returns the `model_input` of each model object that has one."""
    names = dict.fromkeys(leaf for leaf in leaves(content) if isinstance(leaf, str) and is_cached_name(leaf))
    return [given for name in names if (given := model_input(name, stored)) is not None]


def with_names(content: Any) -> Any:
    """Returns nested mappings and lists with the names of their objects, in place of the objects."""
    return with_leaves(content, lambda leaf: str(leaf) if isinstance(leaf, Given) else leaf)


def with_objects_named(content: Any, objects: Mapping[str, Given]) -> Any:
    """Reverses `with_names` for some objects."""
    return with_leaves(content, lambda leaf: objects.get(leaf, leaf) if isinstance(leaf, str) else leaf)


def exists(folder: str, name: str, role: Role) -> bool:
    """Returns whether the input path `name` exists in `folder`.

    If the input is a model, it must be a directory that contains a JSON configuration file.
    """
    path = os.path.join(folder, os.path.expanduser(name))
    if folder and normalised(name) in _OUTPUTS and os.path.isfile(os.path.join(folder, "about.json")):
        return False
    if role == "model":
        return os.path.isdir(path) and any(Path(path).glob("*.json"))
    return os.path.exists(path)


def normalised(name: str) -> str:
    """Returns a path without a leading `./` or a trailing slash, so that different spellings compare equal."""
    return str(Path(name))


def is_absolute(name: str) -> bool:
    """Returns whether a path is independent of the working directory."""
    return os.path.isabs(os.path.expanduser(name))


def places_text(folders: Sequence[str]) -> str:
    """Formats a list of searched folders for an error message. An empty string stands for the working directory."""
    return ", ".join(folder or f"the working directory {os.path.abspath('')}" for folder in folders)


def _with_paths(content: dict[str, Any], change: Callable[[str, str, Role], str]) -> dict[str, Any]:
    """Returns an experiment's mapping with each input path replaced by `change(key, path, role)`.

    The mapping does not have to be a valid experiment.
    """

    def changed(role: Role, key: str, value: Any) -> Any:
        if not isinstance(value, str | Path) or not str(value) or "://" in str(value):
            return value
        name = value if isinstance(value, str) else str(value)
        new = change(key, name, role)
        return value if new is name else new

    for role, keys in _KEYS.items():
        for key in keys:
            content = with_changed(content, key, partial(changed, role))
    return content
