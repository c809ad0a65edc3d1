"""The raw values of one variable, before they are decoded: recordings, images, texts or arrays."""

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, TypeAlias

import numpy as np

from ...errors import DatasetCorrupt, DatasetNotFound
from .audio import read_audio
from .images import read_pictures

Medium: TypeAlias = Literal["audio", "image", "text", "array"]


@dataclass(frozen=True)
class RawValues:
    """The values of one variable as they are stored.

    Arguments:
        medium: what the values are.
        items: one value per row. A recording or an image is the path or the content of its file.
        place: a function that names the value with an index in errors.
        size, binarize, colour: how images are decoded; see `read_pictures`.
    """

    medium: Medium
    items: Sequence[Any]
    place: Callable[[int], str]
    size: int | None = None
    binarize: float | None = None
    colour: bool | None = None

    def digest(self, k: int) -> bytes:
        """Returns a checksum of a value and of the settings for decoding it.

        Raises:
            DatasetNotFound: a file is missing or cannot be opened.
            DatasetCorrupt: a file is empty.
        """
        item = self.items[k]
        checksum = hashlib.sha256(repr((self.medium, self.size, self.binarize, self.colour)).encode())
        if isinstance(item, Path):
            self.require_file(k)
            try:
                with item.open("rb") as file:
                    checksum.update(hashlib.file_digest(file, "sha256").digest())
            except OSError as error:
                raise DatasetNotFound(f"{self.place(k)} cannot be read: {error.strerror}") from error
        elif isinstance(item, str | bytes):
            checksum.update(item.encode("utf-8", "replace") if isinstance(item, str) else item)
        else:
            checksum.update(repr((item.dtype.str, item.shape)).encode() + item.tobytes())
        return checksum.digest()

    def require_file(self, k: int) -> None:
        """Raises a `DatasetError` unless a value is the path of a regular file with some content."""
        path = self.items[k]
        try:
            if not path.is_file():
                raise DatasetNotFound(f"{self.place(k)} does not exist, or is not a file; correct its path")
            if not path.stat().st_size:
                raise DatasetCorrupt(f"{self.place(k)} is an empty file; replace or remove it")
        except OSError as error:
            raise DatasetNotFound(f"{self.place(k)} cannot be read: {error.strerror}") from error

    def decoded(self, k: int) -> Any:
        """Returns a value as an encoder receives it: a waveform, an array of pixels, a string or an array."""
        item = self.items[k]
        if self.medium == "audio":
            return read_audio(item, self.place(k))
        if self.medium == "image":
            return read_pictures([item], lambda _: self.place(k), self.size, self.binarize, colour=self.colour)[0][0]
        return item if self.medium == "text" else np.array(item)
