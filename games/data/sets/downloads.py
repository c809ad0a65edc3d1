"""Finds the files of a public data set on disk, or downloads them and verifies their checksums."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from ....topology._support.cache import cache_folder, own_folders
from ....topology._support.phrases import error_text
from ..errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError


def locate(
    name: str,
    checksums: Mapping[str, str | None],
    base_url: str,
    *,
    root: str | Path | None = None,
    folders: Sequence[Path] = (),
    remedy: str = "",
) -> list[Path]:
    """Returns the paths of the files of a data set, in the order of `checksums`.

    The files are taken from the first folder that has them all: `$NASHGOSSIP_DATA/name`, then `folders`. These files
    may be the user's own versions, so their checksums are not verified, and a `.gz` file may have been decompressed. If
    no folder has them all, the files are taken from the user's cache. Missing and damaged files are first downloaded to
    the cache.

    Arguments:
        name: the name of the data set and of its folder.
        checksums: the checksum of each file by its name, such as `md5:…` or `sha256:…`; None if the caller verifies it.
        base_url: the address of the folder from which the files are downloaded.
        root: a local folder. If it is given, only this folder and its subfolder `name` are searched, and nothing is
            downloaded.
        folders: further folders to search.
        remedy: a phrase that describes another way to obtain the files. The phrase appears in the error message, and
            must end with a comma and a space.

    Raises:
        DatasetOptionError: `base_url` is not a web address.
        DatasetNotFound: the files are in none of the folders, and cannot be downloaded.
        DatasetCorrupt: a download has the wrong checksum.
    """
    if not str(base_url).startswith(("http://", "https://")):
        raise DatasetOptionError(f"base_url is {base_url!r}, expected an address with http:// or https://")
    searched = local_folders(name, root, folders)
    for folder in searched:
        candidates = ((file, folder / form) for file in checksums for form in (file.removesuffix(".gz"), file))
        paths = {file: path for file, path in candidates if os.path.isfile(path)}
        if len(paths) == len(checksums):
            return list(paths.values())

    places = " or ".join(map(str, searched)) or "the cache"
    missing = f"the files of {name!r} are not in {places} (needed: {', '.join(checksums)})"
    if root is not None:
        raise DatasetNotFound(f"{missing}; correct root, or leave it out")

    import pooch

    cache = cache_folder(name)
    fetcher = pooch.create(path=cache, base_url=f"{base_url.rstrip('/')}/", registry=dict(checksums))
    try:
        return [Path(fetcher.fetch(file, downloader=pooch.HTTPDownloader(timeout=30))) for file in checksums]
    except OSError as error:  # requests' exceptions are OSErrors, the ValueErrors among them too
        raise DatasetNotFound(
            f"{missing}, and cannot be downloaded from {base_url} to {cache} ({error_text(error)}); set "
            f"NASHGOSSIP_DATA to a folder that has them in its subfolder {name}, {remedy}or connect to the network once"
        ) from error
    except ValueError as error:
        raise DatasetCorrupt(
            f"a file from {base_url} does not have the published checksum ({error}); try again, or use another base_url"
        ) from error


def local_folders(name: str, root: str | Path | None, further: Sequence[Path] = ()) -> list[Path]:
    """Returns the folders that are searched before the cache; see `locate`."""
    if root is None:
        return [*own_folders(name), *further]
    folder = Path(root).expanduser()
    return [folder / name, folder]
