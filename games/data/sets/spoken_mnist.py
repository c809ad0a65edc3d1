"""Pairs of a handwritten and a spoken digit, matched by their label."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal

import numpy as np

from ....topology import require_name
from ...space import Space
from ..dataset import Dataset
from ..errors import DatasetCorrupt, require_flag
from ..preprocessing.encoders.encoder import Encoder
from .fsdd import load_fsdd
from .mnist import load_mnist_format


def load_spoken_mnist(
    *,
    part: Literal["train", "fit", "validation", "test"] = "train",
    speakers: Sequence[str] | None = None,
    size: int = 14,
    shuffled: bool = False,
    encoders: Mapping[str, Encoder | None] | None = None,
) -> Dataset:
    """Loads rows with a `label`, the `speech` of a recording of `fsdd`, and an `image` of MNIST.

    Each recording is paired with another image of its digit, so the two have nothing in common but the label.

    Arguments:
        part: the part of both data sets.
        speakers, encoders: see `load_fsdd`.
        size: the side of an image in pixels.
        shuffled: whether the recordings are permuted, so that they match neither the label nor the image. This is a
            control for experiments that rely on pairs.

    Raises:
        DatasetError: one of the two data sets cannot be loaded.

    Sources: Zohar Jackson and contributors, Free Spoken Digit Dataset, CC BY-SA 4.0; LeCun, Cortes & Burges, MNIST.
    """
    require_name("part of data set 'spoken-mnist',", part, ("train", "fit", "validation", "test"))
    require_flag("shuffled", shuffled)
    spoken = load_fsdd(part=part, speakers=speakers, encoders=encoders)
    written = load_mnist_format("mnist", part=part, size=size).batch
    labels, speech = spoken.batch["label"], spoken.batch["speech"]
    rows = np.empty(len(labels), np.int64)
    for digit, count in enumerate(np.bincount(labels).tolist()):
        images = np.flatnonzero(written["label"] == digit)[:count]
        if len(images) < count:
            raise DatasetCorrupt(f"MNIST has {len(images)} images of {digit}, expected {count}; fetch it again")
        rows[labels == digit] = images
    space = Space(
        (spoken.batch.space["label"], replace(written.space["x"], name="image"), spoken.batch.space["speech"])
    )
    speech = np.random.default_rng(0).permutation(speech) if shuffled else speech
    batch = space.batch({"label": labels, "image": written["x"][rows], "speech": speech})
    return replace(spoken, name="spoken-mnist", batch=batch)
