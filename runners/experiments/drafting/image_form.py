"""Decides which images are resized, and which are exchanged as features instead of pixels."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np

from ....games.data.readers.media.images import headers_of, read_pictures
from ....topology._support.notes import Note, Remedy
from ..experiment import ExperimentError
from ..sections.model.kinds import find_kind
from .contents import Contents
from .roles import features

SIDE = 32
"""The largest height and width of images, in pixels. The encoder `patches` reduces images to this size too."""

_INSPECTED = 50
"""The approximate number of images that are decoded to look for colour."""


def choose_image_form(
    keys: dict[str, Any], given: Mapping[str, Any], sources: Sequence[Contents], model: Any, *, private: bool
) -> list[str]:
    """Adds the keys that read images and columns of paths to a section `data`, and returns notes on them.

    Arguments:
        given: the keys of the section that the user has set.
        sources: the training rows and test rows of all sites, which need the same form.
        model: the user's section `model`, which is not validated yet.
        private: whether a player has a privacy budget.
    """
    chosen = {**keys, **given}
    options = given.get("options", {})
    notes: list[str] = []
    encoders: dict[str, str | None] = {}
    photographs = []
    variables = []
    images: list[Path | bytes] = []
    for own in sources:
        for name in features(own.paths, chosen):
            encoders[name] = None
            remedy = Note(Remedy("data.drop"), " leaves a column out")
            notes.append(Note(f"assumed: the files that {name!r} names are the data; ", remedy))
        photographs += [name for name in features(own.arrays, chosen) if _needs_features(own.arrays[name])]
        for name in features(own.images, chosen):
            variables.append(name)
            images += own.images[name]

    if images:
        form = keys["options"] = _decoding(images, options, private=private)
        if form["colour"]:
            photographs += variables
        if size := form.get("size"):
            remedy = Note(Remedy("data.options.size", "N"), " resizes to N × N")
            notes.append(Note(f"assumed: {size} × {size} pixels suffice; ", remedy))
    # The default model is inaccurate on the pixels of photographs.
    if not ("encoders" in given or "binarize" in options or _needs_pixels(model)):
        for name in photographs:
            encoders[name] = "patches"
            remedy = Note(Remedy(f"data.encoders.{name}", None), " exchanges pixels")
            notes.append(Note("assumed: the images are photographs, so players exchange features of patches; ", remedy))
    if encoders:
        keys["encoders"] = keys.get("encoders", {}) | encoders
    return list(dict.fromkeys(notes))


def _decoding(images: Sequence[Path | bytes], given: Mapping[str, Any], *, private: bool) -> dict[str, Any]:
    """Returns the option `colour`, and `size` unless it is given or the images are small and have one size.

    Raises:
        ExperimentError: one private image could change the form of all messages.
    """
    headers = set(headers_of(images))
    sides = [max(size) for size in {header.size for header in headers}]
    options: dict[str, Any] = {"colour": given.get("colour", _has_colour(images))}
    questions = {}
    if "size" not in given and (len(sides) > 1 or max(sides, default=0) > SIDE):
        options["size"] = min(max(sides), SIDE)
        if min(sides) <= SIDE:
            questions["differ in size"] = "data.options.size=N (to resize them to N × N)"
    modes = {header.in_colour for header in headers}
    if "colour" not in given and True in modes and (False in modes or not options["colour"]):
        questions["are stored in colour, but some look grey"] = "data.options.colour=true (or false)"
    if private and questions:
        raise ExperimentError(
            f"the images {' and '.join(questions)}, and under a privacy budget single images must not decide how all "
            f"are read; set {' and '.join(questions.values())}"
        )
    return options


def _has_colour(images: Sequence[Path | bytes]) -> bool:
    """Returns whether a sample of the images has colour. Grey images are often stored with three equal channels."""
    for image in images[:: max(1, len(images) // _INSPECTED)]:
        with suppress(ValueError):  # The loader reports damaged files, with their place.
            if np.ptp(read_pictures([image], str, SIDE, None, colour=True)[0], axis=0).any():
                return True
    return False


def _needs_features(array: np.ndarray) -> bool:
    """Returns whether an array holds coloured or large images of bytes. Arrays are not resized by their loader."""
    axes = [length for length in array.shape[1:] if length > 1]
    is_large = len(axes) == 2 and min(axes) > SIDE
    has_colour = len(axes) == 3 and 3 in (axes[0], axes[2])
    return array.dtype == np.uint8 and (is_large or has_colour)


def _needs_pixels(model: Any) -> bool:
    """Returns whether the section `model` names a generator that is written for images."""
    if not isinstance(model, Mapping):
        return False
    with suppress(ValueError):  # The kind may be `default`. Building the game reports a wrong one.
        if isinstance(model.get("kind"), str) and find_kind(model["kind"]).tags.integers is not None:
            return True
    players = model.get("players")
    return isinstance(players, Mapping) and any(map(_needs_pixels, players.values()))
