"""The raw values of one variable, before they are decoded: recordings, images, texts or arrays."""

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from ...errors import DatasetNotFound
from ...file_types import Medium
from .audio import read_audio
from .images import check_image_options, read_pictures


@dataclass(frozen=True)
class RawValues:
    """The values of one variable as they are stored.

    Arguments:
        medium: what the values are.
        items: one value per row. A recording or an image is the path or the content of its file.
        place: a function that names the value with an index in errors.
        size, binarize, colour: how images are decoded; see `read_pictures`.
        public: whether the values belong to a built-in data set, so that their features may be stored.

    Raises:
        DatasetOptionError: an option for images is invalid.
        DatasetNotFound: a path is not that of a regular file.
    """

    medium: Medium
    items: Sequence[Any]
    place: Callable[[int], str]
    size: int | None = None
    binarize: float | None = None
    colour: bool | None = None
    public: bool = False

    def __post_init__(self) -> None:
        check_image_options(self.size, self.binarize, self.colour)
        if self.medium in ("text", "array"):
            return
        for k, item in enumerate(self.items):
            if isinstance(item, Path) and not item.is_file():
                raise DatasetNotFound(f"{self.place(k)} does not exist, or is not a file; correct its path")

    def digest(self, k: int) -> bytes:
        """Returns a checksum of a value and of the settings for decoding it."""
        content = self.items[k]
        if isinstance(content, Path):
            content = content.read_bytes()
        elif isinstance(content, str):
            content = content.encode("utf-8", "replace")
        elif not isinstance(content, bytes):
            content = repr((content.dtype.str, content.shape)).encode() + content.tobytes()
        return hashlib.sha256(repr((self.medium, self.size, self.binarize, self.colour)).encode() + content).digest()

    def decoded(self, k: int) -> Any:
        """Returns a value as an encoder receives it: a waveform, an array of pixels, a string or an array."""
        item = self.items[k]
        if self.medium == "audio":
            return read_audio(item, self.place(k))
        if self.medium == "image":
            return read_pictures([item], lambda _: self.place(k), self.size, self.binarize, colour=self.colour)[0]
        return item if self.medium == "text" else np.array(item)
