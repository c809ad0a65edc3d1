"""Notices changes in the user's code and files, which an experiment refers to only by name."""

import hashlib
import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, final

from ....topology._support.names import named, trusted
from ...experiments.experiment import Experiment, inputs_of
from ...experiments.files.input_record import verified_search
from ...experiments.files.inputs import Input, Search, normalised
from ...storage.paths import RunPath
from ..columns.code_digest import code_digest
from ..results import Result

SOURCES = "sources"
"""The optional key under which a trial's result holds the `Sources.digests` of its experiment."""

_BEFORE_PLAY: dict[str, str] = {}
"""The digest that a plug-in had before this process played it, by its digest afterwards.

Trials can change a plug-in's global variables, such as a cache. That is no edit, and it lasts as long as the process.
"""


@final
class Sources:
    """The state of the user's code and files during one call of `study`. Each of them is read once."""

    def __init__(self) -> None:
        self._code: dict[str, str] = {}
        self._files: dict[str, str] = {}
        self._unchanged: dict[tuple[str, str, str], bool] = {}

    def digests(self, plan: Experiment) -> dict[str, str]:
        """Returns a hash of each `module:Name` in an experiment, and of each file that `inputs.json` does not cover.

        Metrics have their own digests; see `metric_code`. What cannot be loaded is left out, and fails in the trial.
        """
        digests, modules = {}, trusted()
        for name in _texts(plan.model_dump(mode="json", exclude={"variants": True, "play": {"metrics"}})):
            if ":" in name and name.partition(":")[0] in modules:
                with suppress(Exception):  # Importing the user's module can raise anything.
                    if name not in self._code:
                        digest = _digest_of(name)
                        self._code[name] = _BEFORE_PLAY.get(digest, digest)
                    digests[name] = self._code[name]
        for one in inputs_of(plan).entries:
            if one.role == "unchecked" and os.path.isfile(path := os.path.expanduser(one.path)):
                with suppress(OSError), open(path, "rb") as file:
                    if path not in self._files:
                        self._files[path] = hashlib.file_digest(file, "sha256").hexdigest()[:16]
                    digests[f"the file of {one.key}"] = self._files[path]
        return digests

    def accept_side_effects(self) -> None:
        """Lets the next study in this process ignore what the trials have changed in the state of the user's code."""
        for name, digest in self._code.items():
            with suppress(Exception):  # As in `digests`.
                _BEFORE_PLAY[_digest_of(name)] = digest

    def changed_inputs(self, directory: RunPath, inputs: Iterable[Input]) -> set[str]:
        """Returns the names of the inputs that exist, but differ from those that a study directory has recorded."""
        changed = set()
        for name, folder in ((normalised(one.name), one.folder) for one in inputs if one.folder is not None):
            if (key := (str(directory), name, folder)) not in self._unchanged:
                found, problem = verified_search(directory, Search(pinned={name: folder}), [name])
                self._unchanged[key] = problem is None and found.pinned.get(name, folder) == folder
            if not self._unchanged[key]:
                changed.add(name)
        return changed


def edited_sources(result: Result, digests: Mapping[str, str]) -> set[str]:
    """Returns the names whose `Sources.digests` differ from those of a finished trial, as far as both are known."""
    return {name for name, old in result.get(SOURCES, {}).items() if digests.get(name, old) != old}


def _digest_of(name: str) -> str:
    return code_digest(named("plug-in", name, {}), plug_in=True)


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for inner in value.values() if isinstance(value, dict) else value:
            yield from _texts(inner)
