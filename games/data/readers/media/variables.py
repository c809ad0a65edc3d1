"""Converts recordings, images and texts to variables, and passes the variables of a data set through encoders."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, not_about
from ....metadata.same_encoders import EncoderError
from ....metadata.texts import decode_texts, encode_texts, normalised, text_variable
from ....variables.pixels import Pixels
from ....variables.variable import Variable, is_text
from ...dataset import Dataset, values_by_name, with_values
from ...preprocessing.columns.columns import missing_count
from ...preprocessing.encoders.encoder import Encoder, load_encoder
from ...values import Values
from .images import read_pictures
from .values import RawValues


class Converted(NamedTuple):
    """A variable with its values, a note that describes it, and the identity of its encoder under its name, if any."""

    values: Values
    note: str
    encoders: dict[str, str]


def converted(
    name: str,
    raw: RawValues,
    encoder: Encoder | None,
    missing: NDArray[np.bool_] | None = None,
    *,
    length: int = 200,
    normalises: bool = True,
) -> Converted:
    """Converts raw values to a variable.

    Without an encoder, recordings become log-mel features, images become pixels, and texts become `length` bytes.

    Arguments:
        missing: a mask of the rows that have no value, `[n]`. `raw` holds the values of the other rows.
        normalises: whether texts are `normalised` and stripped first.
    """
    remark = ""
    if raw.medium == "text" and normalises:
        texts = [normalised(text).strip() for text in raw.items]
        if texts != list(raw.items):
            remark = Note("; letters, spaces or line ends were normalised", kind="normalised")
        raw = replace(raw, items=texts)
    if encoder is None and raw.medium == "audio":
        encoder = load_encoder("log-mel")
    array: NDArray[Any] | Pixels
    if encoder is not None:
        array = encoder.encode(name, raw)
        variable = Variable(name, "real", array.shape[1:])
        note = f"{variable.size} features from {encoder.identity}"
    elif raw.medium == "text":
        array, variable, note = encode_texts(raw.items, length), text_variable(length, name), f"{length} bytes of text"
        if longer := sum(len(text.encode(errors="replace")) > length for text in raw.items):
            note += f"; longer texts that were cut: {longer:,}"
    else:
        for k, item in enumerate(raw.items):
            if not isinstance(item, bytes):
                raw.require_file(k)
        array, _ = read_pictures(raw.items, raw.place, raw.size, raw.binarize, colour=bool(raw.colour))
        shape = array.shape[1:]
        bits = raw.binarize is not None
        variable = Variable(name, "binary", shape) if bits else Variable(name, "real", shape, low=0.0, high=1.0)
        note = f"images of {'×'.join(map(str, shape))} pixels"
    missing = np.zeros(len(array), bool) if missing is None else missing
    if missing.any():
        array = Pixels(_padded(array.levels, missing)) if isinstance(array, Pixels) else _padded(array, missing)
    identities = {} if encoder is None else {name: encoder.identity}
    note = Note(note, missing_count(missing), remark, about=name)
    return Converted(Values(variable, array, missing), note, identities)


def with_encoders(dataset: Dataset, encoders: Mapping[str, Encoder | None]) -> Dataset:
    """Replaces each variable that has an encoder with its features, unless it is already encoded.

    Raises:
        EncoderError: an encoder fails, or is meant for the label.
    """
    parts = values_by_name(dataset)
    for name, (variable, array, missing) in parts.items():
        if (encoder := encoders.get(name)) is None or name in dataset.encoders:
            continue
        if name == dataset.predicted:
            raise EncoderError(f"{name} is the label of {dataset.name}, which cannot have an encoder; leave it out")
        raw = _raw(dataset.name, variable, array, missing)
        parts[name], note, identities = converted(name, raw, encoder, missing, normalises=False)  # Their reader did.
        dataset = with_values(
            dataset,
            parts.values(),
            notes=(*not_about(name, dataset.notes), note),
            columns=tuple(column for column in dataset.columns if column.variable != name),
            encoders={**dataset.encoders, **identities},
            origins={**dataset.origins, name: replace(dataset.origin(name), bounds=None)},
        )
    return dataset


def _padded(present: NDArray[Any], missing: NDArray[np.bool_]) -> NDArray[Any]:
    """Inserts zeros for the rows that have no value."""
    array = np.zeros((len(missing), *present.shape[1:]), present.dtype)
    array[~missing] = present
    return array


def _raw(title: str, variable: Variable, array: NDArray[Any] | Pixels, missing: NDArray[np.bool_]) -> RawValues:
    rows = np.flatnonzero(~missing)
    items: Any
    if isinstance(array, Pixels):  # An image becomes floats only when the encoder takes it.
        items = Pixels(array.levels[rows]) if missing.any() else array
    elif is_text(variable):
        items = decode_texts(array[rows])
    else:
        items = [array[row] for row in rows]
    return RawValues("text" if is_text(variable) else "array", items, lambda k: f"row {rows[k] + 1} of {title}")
