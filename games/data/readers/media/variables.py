"""Converts recordings, images and texts to variables, and passes the variables of a data set through encoders."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, Remedy, not_about
from ....metadata.same_encoders import EncoderError
from ....metadata.texts import decode_texts, encode_texts, normalised, text_variable
from ....variables.pixels import Pixels
from ....variables.variable import Variable, is_text
from ...coding import INTENSITIES, Coding
from ...dataset import Dataset, values_by_name, with_values
from ...preprocessing.columns.columns import missing_count
from ...preprocessing.encoders.encoder import Encoder, load_encoder
from ...values import Values, batch_with_gaps
from .images import image_variable, read_pictures
from .values import RawValues

_TEXT_BYTES = 200


def converted(
    name: str,
    raw: RawValues,
    encoder: Encoder | None,
    missing: NDArray[np.bool_] | None = None,
    *,
    length: int | None = None,
    normalises: bool = True,
) -> Dataset:
    """Converts raw values to a data set with one variable.

    Without an encoder, recordings become log-mel features, images become pixels, and texts become `length` bytes.

    Arguments:
        missing: a mask of the rows that have no value, `[n]`. `raw` holds the values of the other rows.
        length: with None, texts get 200 bytes, and longer ones count as discarded.
        normalises: whether texts are `normalised` and stripped first.
    """
    remark = ""
    if raw.medium == "text" and normalises:
        texts = [normalised(text).strip() for text in raw.items]
        if texts != list(raw.items):
            remark = "; letters, spaces or line ends were normalised"
        raw = replace(raw, items=texts)
    if encoder is None and raw.medium == "audio":
        encoder = load_encoder("log-mel")
    array: NDArray[Any] | Pixels
    if encoder is not None:
        array = encoder.encode(name, raw)
        variable = Variable(name, "real", array.shape[1:])
        note = f"{variable.size} features from {encoder.identity}"
    elif raw.medium == "text":
        variable = text_variable(length or _TEXT_BYTES, name)
        array = encode_texts(raw.items, variable.size)
        note = Note(f"texts of up to {variable.size} bytes", _note_on_cuts(raw.items, length))
    else:
        array = read_pictures(raw.items, raw.place, raw.size, raw.binarize, colour=bool(raw.colour))
        variable = image_variable(name, array.shape[1:], raw.binarize)
        note = f"images of {'×'.join(map(str, variable.shape))} pixels"
    missing = np.zeros(len(array), bool) if missing is None else missing
    if missing.any():
        array = Pixels(_padded(array.levels, missing)) if isinstance(array, Pixels) else _padded(array, missing)
    identities = {} if encoder is None else {name: encoder.identity}
    note = Note(note, missing_count(missing), remark, about=name)
    coding = Coding(scales={name: INTENSITIES} if raw.medium == "image" and raw.binarize is None else {})
    batch, gaps = batch_with_gaps([Values(variable, array, missing)])
    return Dataset(name, batch, gaps=gaps, notes=(note,), encoders=identities, coding=coding)


def joined(first: Dataset, other: Dataset) -> Dataset:
    """Returns a data set with the variables of another one, which has the same rows, after or in place of its own."""
    return with_values(
        first,
        (values_by_name(first) | values_by_name(other)).values(),
        notes=first.notes + other.notes,
        encoders={**first.encoders, **other.encoders},
        origins={**first.origins, **other.origins},
        missing_cells={**first.missing_cells, **other.missing_cells},
        coding=replace(first.coding, scales={**first.coding.scales, **other.coding.scales}),
    )


def with_encoders(dataset: Dataset, encoders: Mapping[str, Encoder | None], *, public: bool = False) -> Dataset:
    """Replaces each variable that has an encoder with its features, unless it is already encoded.

    For `public`, see `RawValues`.

    Raises:
        EncoderError: an encoder fails, or is meant for the label.
    """
    for name, (variable, array, missing) in values_by_name(dataset).items():
        if (encoder := encoders.get(name)) is None or name in dataset.encoders:
            continue
        if name == dataset.predicted:
            raise EncoderError(f"{name} is the label of {dataset.name}, which cannot have an encoder; leave it out")
        raw = replace(_raw(dataset.name, variable, array, missing), public=public)
        dataset = replace(
            dataset,
            notes=not_about(name, dataset.notes),
            columns=tuple(column for column in dataset.columns if column.variable != name),
            origins={**dataset.origins, name: replace(dataset.origin(name), bounds=None)},
        )
        dataset = joined(dataset, converted(name, raw, encoder, missing, normalises=False))  # Their reader did.
    return dataset


def _note_on_cuts(texts: Sequence[str], length: int | None) -> str:
    sizes = [len(text.encode(errors="replace")) for text in texts]
    longer = sum(size > (length or _TEXT_BYTES) for size in sizes)
    if not longer:
        return ""
    if length is not None:
        return f"; longer texts that were cut: {longer:,}"
    return Note(
        f"; {longer:,} texts are longer; keep them whole with ",
        Remedy("data.options.length", max(sizes)),
        ", or cut them with ",
        Remedy("data.options.length", _TEXT_BYTES),
        kind="discarded",
    )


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
