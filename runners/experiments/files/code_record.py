"""The files `code.json` and `encoders.json`, by which later commands use the code that a run was played with."""

import logging
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from ....games.data.preprocessing.encoders.encoder import BUNDLED_ENCODERS, load_encoder
from ....games.metadata.same_encoders import EncoderError
from ....topology import UnknownNameError
from ....topology._support.json_text import load_record
from ....topology._support.names import named, trusted
from ....topology._support.plugins import Reference, split_reference
from ....topology._support.user_code.identity import CodeIdentity, identify, is_weights_file
from ...storage.atomic import write_json
from ...storage.formats import current_code_entry, encoder_options
from ...storage.model_cache import CachedModelError, imported_names, is_cached_name, script_definitions
from ...storage.paths import RunPath
from ..experiment import Experiment, ExperimentError
from ..sections.data.encoders import encoder_references, pretrained_encoder, with_encoder_references

_CODE = "code.json"
_ENCODERS = "encoders.json"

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
    file = directory / _CODE
    record = _read(file)
    for name, code in identities.items():
        if name in record and _has_changed(name, code, record[name]):
            _LOG.warning("%s has changed since %s was played, which continues with its new form", name, directory)
        record[name] = _entry(code)
    if identities:
        write_json(file, record)


def require_same_code(experiment: Experiment, directory: RunPath, is_needed: Callable[[str], bool]) -> None:
    """Compares the `plug_ins` with those that a run was played with. `is_needed` selects them by their dotted keys.

    Raises:
        ExperimentError: one of them has changed, or the record is damaged.
    """
    file = directory / _CODE
    if record := _read(file):
        for name, code in code_identities(experiment, is_needed).items():
            if name in record:
                _require_same(name, code, record[name], file)


def record_encoders(directory: RunPath, experiment: Experiment) -> None:
    """Stores the identity of each of the user's encoders, and the commit of each network, in a new run.

    With `data.where: players` the record is empty, because the driver loads no encoder.
    """
    references = encoder_references(experiment)
    record = {}
    for key, given in references.items() if experiment.data.where != "players" else ():
        if (network := pretrained_encoder(given)) is not None:
            record[key] = network.resolved_options
        elif (code := _encoder_code(given)) is not None:
            record[key] = _entry(code)
    if references:
        write_json(directory / _ENCODERS, record)


def with_recorded_encoders(experiment: Experiment, directory: RunPath, is_needed: Callable[[str], bool]) -> Experiment:
    """Returns a run's experiment, with the commits and the pooling that its pretrained encoders had.

    The user's encoders cannot be restored, so they are checked. `is_needed` selects encoders by their dotted keys.

    Raises:
        ExperimentError: an encoder has been edited, or the record is damaged.
    """
    file = directory / _ENCODERS

    def restored(key: str, given: Reference) -> Reference:
        if not is_needed(key):
            return given
        kind, options = split_reference("encoder", given)
        entry = _read(file).get(key, {}) if file.is_file() else encoder_options(directory, kind)
        if isinstance(entry, dict) and entry and "digest" not in entry:
            return {"kind": kind, "options": options | entry}
        if entry and (code := _encoder_code(given)) is not None:
            _require_same(f"the encoder {kind} of {key}", code, entry, file)
        return given

    return with_encoder_references(experiment, restored)


def without_recorded_options(identity: str) -> str:
    """Returns the identity of an encoder without the options that `with_recorded_encoders` may add."""
    if not identity.startswith(("image(", "sentence(")):
        return identity
    return re.sub(r", (pooling|revision)=[^,)]*", "", identity)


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


def _entry(code: CodeIdentity) -> dict[str, Any]:
    return {"digest": code.lasting, "source": code.source, "weights": code.weights, "environment": code.environment}


def _require_same(name: str, code: CodeIdentity, stored: Any, file: RunPath) -> None:
    if _has_changed(name, code, stored):
        raise ExperimentError(
            f"{name} has changed since {file.parent} was played, or a value or file that it uses; restore the "
            f"original, play a new run, or delete its entry in {file} to accept the change"
        )


def _has_changed(name: str, code: CodeIdentity, stored: Any) -> bool:
    """Returns whether code differs from its entry in a run, and logs a warning if that remains uncertain.

    The digest decides, unless it is incomplete, or other versions of Python or of libraries explain a difference. The
    source files and the files of weights then decide.
    """
    entry = current_code_entry(stored, code)
    if entry["digest"] != code.lasting:
        if all(entry["environment"].get(package, now) == now for package, now in code.environment.items()):
            return True
    elif code.doubt is None:
        return False
    if entry.get("weights", code.weights) != code.weights or entry["source"] not in (None, code.source):
        return True
    if code.doubt is not None or entry["source"] is None:
        _LOG.warning("%s cannot be checked for edits (%s)", name, code.doubt or "the run has no checksum of its source")
    return False


def _encoder_code(given: Reference) -> CodeIdentity | None:
    if split_reference("encoder", given)[0] in BUNDLED_ENCODERS:
        return None
    try:
        return load_encoder(given).code
    except EncoderError, UnknownNameError:  # The error is reported if the encoder is used.
        return None


def _read(file: RunPath) -> dict[str, Any]:
    return load_record(file, "replace its content by {} to continue without checking the code", ExperimentError) or {}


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
