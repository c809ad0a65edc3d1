"""The file `code.json`, by which later commands notice that the user's classes and functions have changed."""

import logging
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from ....topology._support.json_text import load_record
from ....topology._support.names import named, trusted
from ....topology._support.user_code.identity import CodeIdentity, identify, is_weights_file
from ...storage.atomic import write_json
from ...storage.formats import current_code_entry
from ...storage.model_cache import CachedModelError, imported_names, is_cached_name, script_definitions
from ...storage.paths import RunPath
from ..experiment import Experiment, ExperimentError
from ..sections.data.encoders import with_encoder_references

_FILE = "code.json"

_LOG = logging.getLogger(__name__)


def code_identities(
    experiment: Experiment, is_needed: Callable[[str], bool] = lambda key: True
) -> dict[str, CodeIdentity]:
    """Identifies the `plug_ins` other than encoders. Call it before the code, which may fill its global variables."""
    without_encoders = with_encoder_references(experiment, lambda key, given: "")
    return {name: identify(code, is_trained=True) for name, code in plug_ins(without_encoders, is_needed).items()}


def record_code(directory: RunPath, identities: Mapping[str, CodeIdentity]) -> None:
    """Stores the `code_identities` in a run that is about to play.

    An unfinished run may be resumed after its code was repaired. A warning then names what has changed.
    """
    file = directory / _FILE
    record = _read(file)
    new = {}
    for name, code in identities.items():
        if name not in record:
            new[name] = code_entry(code)
        elif has_changed(name, code, record[name], directory):
            _LOG.warning("%s has changed since %s was played, which continues with its new form", name, directory)
            new[name] = code_entry(code)
    if new:
        write_json(file, record | new)


def require_same_code(experiment: Experiment, directory: RunPath, is_needed: Callable[[str], bool]) -> None:
    """Compares the `plug_ins` with those that a run was played with. `is_needed` selects them by their dotted keys.

    Raises:
        ExperimentError: one of them has changed, or the record is damaged.
    """
    file = directory / _FILE
    if record := _read(file):
        for name, code in code_identities(experiment, is_needed).items():
            if name in record and has_changed(name, code, record[name], directory):
                raise changed_code(name, file)


def code_entry(code: CodeIdentity) -> dict[str, Any]:
    """Returns what a run stores of the identity of code."""
    return {"digest": code.lasting, "source": code.source, "weights": code.weights, "versions": code.versions}


def has_changed(name: str, code: CodeIdentity, stored: Any, directory: RunPath) -> bool:
    """Returns whether code differs from its `code_entry` in a run, and logs a warning if that remains uncertain.

    The digest decides, unless it is incomplete, or other versions of Python or of libraries explain a difference. The
    source files and the files of weights then decide.
    """
    entry = current_code_entry(stored, directory, has_state=code.digest != code.lasting)
    if entry["digest"] not in (code.digest, code.lasting):
        if code.versions.items() <= entry["versions"].items():
            return True
    elif code.doubt is None:
        return False
    if entry.get("weights", code.weights) != code.weights or entry["source"] not in (None, code.source):
        return True
    if code.doubt is not None or entry["source"] is None:
        reason = code.doubt or "the run has no checksum of its source"
        _LOG.warning("%s cannot be checked for edits since %s was played (%s)", name, directory, reason)
    return False


def changed_code(name: str, file: RunPath) -> ExperimentError:
    """Returns the error for code that differs from its entry in a file of a run."""
    return ExperimentError(
        f"{name} has changed since {file.parent} was played, or a value or file that it uses; restore the original, "
        f"play a new run, or delete its entry in {file} to accept the change"
    )


def plug_ins(experiment: Experiment, is_needed: Callable[[str], bool]) -> dict[str, Any]:
    """Returns the objects of trusted modules, the code of model objects, and the files of weights of models, by name.

    What cannot be loaded is left out, and fails where it is used.
    """
    found: dict[str, Any] = {}
    for key, name in _texts(experiment.model_dump(mode="json", exclude={"variants"})):
        if not is_needed(key):
            continue
        if ":" in name and name.partition(":")[0] in trusted():
            with suppress(Exception):  # Importing the user's module can raise anything.
                found[name] = named("plug-in", name, {})
        elif is_cached_name(name) and (definitions := script_definitions(name)):
            found[name] = definitions
        elif key.startswith("model.") and is_weights_file(name):
            found[name] = name
    return found


def _read(file: RunPath) -> dict[str, Any]:
    return load_record(file, "delete it to continue without checking the code", ExperimentError) or {}


def _texts(value: Any, key: str = "") -> Iterator[tuple[str, str]]:
    """Yields each string in nested settings with its dotted key."""
    if isinstance(value, str):
        yield key, value
        if is_cached_name(value):  # The object is saved, but the user's classes in it are imported anew.
            with suppress(CachedModelError):
                yield from ((key, name) for name in imported_names(value))
    elif isinstance(value, dict | list):
        for name, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _texts(inner, f"{key}.{name}".removeprefix("."))
