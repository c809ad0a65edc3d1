"""Keeps other accounts out of the folders that hold private rows or models."""

import errno
import logging
import os
import stat
from contextlib import suppress
from pathlib import Path
from typing import Any

_OTHERS = stat.S_IRWXG | stat.S_IRWXO


def make_private(folder: Any) -> None:
    """Creates a folder if necessary, and lets only its owner enter it, which hides all files in it.

    Its parents keep the usual mode. A folder at a URL is only created, because its storage decides who has access.

    Raises:
        OSError: the folder cannot be created, or it is open to others and belongs to another account.
    """
    folder.mkdir(parents=True, exist_ok=True)
    if not isinstance(folder, Path) or not (status := folder.stat()).st_mode & _OTHERS:
        return
    with suppress(OSError):
        folder.chmod(stat.S_IMODE(status.st_mode) & ~_OTHERS)
    if not folder.stat().st_mode & _OTHERS:
        return
    if status.st_uid != os.geteuid():
        raise PermissionError(errno.EPERM, "it belongs to another account, so it cannot be made private", str(folder))
    logging.getLogger(__name__).warning("other accounts can read %s, because its file system keeps no modes", folder)
