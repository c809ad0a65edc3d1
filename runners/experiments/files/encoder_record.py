"""The file `encoders.json`, by which later commands compute the features that a run's models were trained on."""

import re
from collections.abc import Callable
from typing import Any

from ....games.data.preprocessing.encoders.encoder import BUNDLED_ENCODERS, load_encoder
from ....games.metadata.same_encoders import EncoderError
from ....topology import UnknownNameError
from ....topology._support.json_text import load_json
from ....topology._support.plugins import Reference, split_reference
from ....topology._support.user_code.identity import CodeIdentity
from ...storage.atomic import write_json
from ...storage.formats import encoder_options
from ...storage.paths import RunPath
from ..experiment import Experiment, ExperimentError
from ..sections.data.encoders import encoder_references, pretrained_encoder, with_encoder_references
from .code_record import changed_code, code_entry, has_changed

_FILE = "encoders.json"


def record_encoders(directory: RunPath, experiment: Experiment) -> None:
    """Stores the identity of each of the user's encoders, and the commit of each network, in a new run.

    With `data.where: players` the record is empty, because the driver loads no encoder.
    """
    references = encoder_references(experiment)
    if not references:
        return
    record = {}
    if experiment.data.where != "players":
        record = {key: _entry(given) for key, given in references.items()}
    write_json(directory / _FILE, record)


def with_recorded_encoders(experiment: Experiment, directory: RunPath, is_needed: Callable[[str], bool]) -> Experiment:
    """Returns a run's experiment, with the commits and the pooling that its pretrained encoders had.

    The user's encoders cannot be restored, so they are checked. `is_needed` selects encoders by their dotted keys.

    Raises:
        ExperimentError: an encoder has been edited, or the record is damaged.
    """
    file = directory / _FILE

    def restored(key: str, given: Reference) -> Reference:
        if not is_needed(key):
            return given
        kind, options = split_reference("encoder", given)
        entry = _read(file).get(key, {}) if file.is_file() else encoder_options(directory, kind)
        if "digest" in entry:
            name = f"the encoder {kind} of {key}"
            if (code := _users_code(given)) is not None and has_changed(name, code, entry, directory):
                raise changed_code(name, file)
        elif entry:
            return {"kind": kind, "options": options | entry}
        return given

    return with_encoder_references(experiment, restored)


def without_recorded_options(identity: str) -> str:
    """Returns the identity of an encoder without the options that `with_recorded_encoders` may add."""
    if not identity.startswith(("image(", "sentence(")):
        return identity
    return re.sub(r", (pooling|revision)=[^,)]*", "", identity)


def _entry(given: Reference) -> dict[str, Any]:
    if (network := pretrained_encoder(given)) is not None:
        return network.resolved_options
    if (code := _users_code(given)) is not None:
        return code_entry(code)
    return {}


def _users_code(given: Reference) -> CodeIdentity | None:
    if split_reference("encoder", given)[0] in BUNDLED_ENCODERS:
        return None
    try:
        return load_encoder(given).code
    except (EncoderError, UnknownNameError):  # The error is reported if the encoder is used.
        return None


def _read(file: RunPath) -> dict[str, dict[str, Any]]:
    try:
        return {key: dict(entry) for key, entry in load_json(file, dict).items()}
    except (ValueError, TypeError) as error:
        raise ExperimentError(
            f"{file} is damaged ({error}); replace its content by {{}} to continue without checking the encoders"
        ) from None
