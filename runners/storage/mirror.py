"""The local copy of a directory at a URL."""

import contextlib
import shutil
import tempfile
import weakref
from pathlib import Path
from typing import final

from upath import UPath

from .atomic import DRAFT
from .directory import LOCK
from .paths import reaching, statuses

_ATTEMPTS = 10
"""The number of attempts to download a folder if it changes during the download."""


@final
class Mirror:
    """A local working copy of a folder at a URL.

    The local `folder` is removed when the mirror is garbage-collected, or at the latest when the process exits. The
    folder at the URL need not exist.
    """

    def __init__(self, url: UPath) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="nashgossip-"))
        self._url = url
        self._storage = url.fs
        self._root = url.path.rstrip("/")
        # File name → its version on each side when it was last copied.
        self._remote: dict[str, str] = {}
        self._local: dict[str, tuple[int, int]] = {}
        self._removal = weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)

    def fetch(self) -> None:
        """Downloads new and changed files, and removes the local files that no longer exist at the URL.

        Raises:
            StorageError: the storage cannot be read.
        """
        with reaching(self._url, "read"):
            for _ in range(_ATTEMPTS - 1):
                with contextlib.suppress(FileNotFoundError):  # a file was replaced at this moment
                    self._fetch()
                    return
            self._fetch()

    def _fetch(self) -> None:
        self._storage.invalidate_cache()
        details = self._storage.find(self._url.path, detail=True)
        remote = {path[len(self._root) :].strip("/"): str(about) for path, about in details.items()}
        # Skip names that would escape the folder.
        remote = {name: about for name, about in remote.items() if ".." not in name.split("/")}
        for name in (self._remote.keys() | self._local.keys()) - remote.keys():
            (self.folder / name).unlink(missing_ok=True)
            self._remote.pop(name, None)
        # Download the table `run` before the table of the players, whose rows a run writes first.
        for name in sorted(remote, reverse=True):
            if remote[name] != self._remote.get(name) and Path(name).name != LOCK:
                file = self.folder / name
                file.parent.mkdir(parents=True, exist_ok=True)
                self._storage.get_file(f"{self._root}/{name}", str(file))
                self._remote[name] = remote[name]
        self._local = self._local_versions()

    def save(self) -> None:
        """Uploads new and changed files, and removes the remote files that were removed locally.

        An interruption at any point leaves a run that can be read and resumed. Records are uploaded before the
        checkpoints that refer to them, and the last uploads are the files that mark the run as finished. The storage
        must create files atomically, as object stores do.

        Raises:
            StorageError: the storage cannot be written to.
        """
        local = self._local_versions()
        new = sorted(name for name, version in local.items() if version != self._local.get(name))
        gone = sorted(self._local.keys() - local.keys(), reverse=True)  # the first of numbered parts is removed last
        results = [name for name in new if "/" not in name]
        others = [name for name in new if "/" in name] + gone
        # The sort is stable, so uploads still precede removals.
        others.sort(key=lambda name: name.startswith("checkpoints/"))
        with reaching(self._url, "written to"):
            for name in others + results:
                target = f"{self._root}/{name}"
                if name in local:
                    self._storage.makedirs(target.rpartition("/")[0], exist_ok=True)
                    self._storage.put_file(str(self.folder / name), target)
                    self._local[name] = local[name]
                else:
                    if self._storage.exists(target):
                        self._storage.rm_file(target)
                    del self._local[name]

    def keep(self) -> Path:
        """Prevents the removal of the local folder, and returns its path."""
        self._removal.detach()
        return self.folder

    def _local_versions(self) -> dict[str, tuple[int, int]]:
        """Returns the modification time and the size of each local file, by name."""
        found = statuses(path for path in self.folder.rglob("*") if path.suffix != DRAFT)
        return {
            file.relative_to(self.folder).as_posix(): (status.st_mtime_ns, status.st_size)
            for file, status in found.items()
        }
