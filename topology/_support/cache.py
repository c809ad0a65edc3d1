"""The folders in which data is looked up and cached."""

import os
import warnings
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

from .permissions import make_private


def own_folders(name: str) -> list[Path]:
    """Returns a list with the folder `$NASHGOSSIP_DATA/name`, or an empty list if that variable is not set."""
    own = os.environ.get("NASHGOSSIP_DATA")
    return [Path(own).expanduser() / name] if own else []


def cache_folder(name: str) -> Path:
    """Returns the folder `nashgossip/name` in the user's cache directory."""
    import pooch

    return Path(pooch.os_cache("nashgossip")) / name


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
