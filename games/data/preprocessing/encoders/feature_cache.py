"""The cache of encoded values on disk."""

import hashlib
import io
import os
import sqlite3
import uuid
import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import final

import numpy as np
from numpy.typing import NDArray

from .....topology._support.cache import cache_folder, private_folder
from .....topology._support.permissions import make_private


@final
class FeatureCache:
    """The features of one encoder, by the checksum of each value. Several processes may use it at once.

    Only the user can read its folder, because features of private rows are private. If the cache cannot be used, a
    warning is issued, and features are computed each time. Within `leaving_no_rows`, the features of earlier runs are
    read, but new ones go to a temporary file.

    Arguments:
        key: a text that changes whenever the encoder's results may change. With None, nothing is cached.
    """

    def __init__(self, key: str | None) -> None:
        self._lasting = _file_of(str(key), ".sqlite")
        self._written = private_folder("features") / self._lasting.name
        self._usable = key is not None

    def read(self, digests: Sequence[bytes]) -> dict[bytes, NDArray[np.float32]]:
        """Returns the features of those values that are in the cache."""
        if not self._usable:
            return {}
        found = {}
        for file in filter(os.path.isfile, {self._lasting, self._written}):
            with self._warning_of_errors(file), _connection(file) as database:
                for digest in digests:
                    for (stored,) in database.execute("SELECT array FROM features WHERE digest = ?", (digest,)):
                        found[digest] = np.load(io.BytesIO(stored), allow_pickle=False)
        return found

    def write(self, features: Mapping[bytes, NDArray[np.float32]]) -> None:
        """Adds features to the cache."""
        if not self._usable:
            return
        with self._warning_of_errors(self._written), _connection(self._written) as database, database:
            for digest, array in features.items():
                np.save(stored := io.BytesIO(), array)
                database.execute("INSERT OR IGNORE INTO features VALUES (?, ?)", (digest, stored.getvalue()))

    @contextmanager
    def _warning_of_errors(self, file: Path) -> Iterator[None]:
        try:
            yield
        except (OSError, ValueError, EOFError, sqlite3.Error) as error:
            self._usable = False
            remedy = "delete it, or make its folder writable"
            warnings.warn(f"features cannot be cached in {file}: {error}; {remedy}", stacklevel=2)


def store_version(encoder: str, version: str) -> None:
    """Stores the version of an encoder, so that its cached features stay usable where its network is absent."""
    file = _file_of(encoder, ".version")
    with suppress(OSError):  # `FeatureCache` warns of a folder that cannot be used.
        make_private(file.parent)
        file.write_text(version, "utf-8")


def last_version(encoder: str) -> str:
    """Returns the stored version of an encoder, or else a random one, which matches no features."""
    with suppress(OSError, ValueError):
        if stored := _file_of(encoder, ".version").read_text("utf-8"):
            return stored
    return uuid.uuid4().hex


@contextmanager
def _connection(file: Path) -> Iterator[sqlite3.Connection]:
    make_private(file.parent)
    with closing(sqlite3.connect(file, timeout=60)) as database:
        database.execute("CREATE TABLE IF NOT EXISTS features (digest BLOB PRIMARY KEY, array BLOB)")
        yield database


def _file_of(key: str, suffix: str) -> Path:
    return cache_folder("features") / (hashlib.sha256(key.encode()).hexdigest()[:32] + suffix)
