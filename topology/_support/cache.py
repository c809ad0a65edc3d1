"""The folders in which data is looked up and cached."""

import os
import shutil
import uuid
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

from .permissions import make_private

_TEMPORARY: ContextVar[list[Path] | None] = ContextVar("temporary folder", default=None)
"""Within `leaving_no_rows`, a list that holds the temporary folder once one is needed."""


def own_folders(name: str) -> list[Path]:
    """Returns a list with the folder `$NASHGOSSIP_DATA/name`, or an empty list if that variable is not set."""
    own = os.environ.get("NASHGOSSIP_DATA")
    return [Path(own).expanduser() / name] if own else []


def cache_folder(name: str) -> Path:
    """Returns the folder `nashgossip/name` in the user's cache directory."""
    import pooch

    return Path(pooch.os_cache("nashgossip")) / name


def private_folder(name: str) -> Path:
    """Returns the folder to which private rows or their features are written; see `leaving_no_rows`."""
    temporary = _TEMPORARY.get()
    if temporary is None:
        return cache_folder(name)
    if not temporary:
        temporary.append(cache_folder(f"temporary-{uuid.uuid4().hex}"))
    return temporary[0] / name


@contextmanager
def leaving_no_rows() -> Iterator[None]:
    """Makes each `private_folder` a temporary one, which is deleted when the block ends, even by an error.

    It is inside the cache, which the nodes of a cluster share. Files of other runs are not touched.
    """
    temporary: list[Path] = []
    token = _TEMPORARY.set(temporary)
    try:
        yield
    finally:
        _TEMPORARY.reset(token)
        for folder in filter(os.path.isdir, temporary):
            shutil.rmtree(folder)


def user_cache(folder: str = "", *, compress: bool = False) -> Any:
    """Returns a `joblib.Memory` in the user's cache.

    If the cache folder is not writable, a warning is issued and caching is disabled.

    Arguments:
        folder: the name of a subfolder of the cache; see `cache_folder`.
        compress: whether files are compressed, which also gives them checksums.
    """
    import joblib

    place = cache_folder(folder)
    try:
        make_private(place)
        with TemporaryFile(dir=place):  # joblib would fail only after computing a result
            return joblib.Memory(place, compress=compress, verbose=0)
    except OSError as error:
        warnings.warn(f"nothing can be cached in {place}: {error}; make it writable", stacklevel=3)
        return joblib.Memory(None)
