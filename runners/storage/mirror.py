"""A local folder that stands for one on other storage: reading and writing know local files alone."""

import shutil
import tempfile
import weakref
from pathlib import Path
from typing import final

from upath import UPath

from .paths import DRAFT, reaching

_ATTEMPTS = 10
"""Times that a folder is copied which changes meanwhile."""


@final
class Mirror:
    """A local folder with the files of a folder at a URL.

    The local one is removed together with the mirror, at the latest when the process exits.

    Arguments:
        url: the folder on the other storage; it need not exist.

    Attributes:
        folder: the local one.
    """

    def __init__(self, url: UPath) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="nashgossip-"))
        self._url, self._storage, self._root = url, url.fs, url.path.rstrip("/")
        # File name → its version on each side when it was last copied.
        self._remote: dict[str, str] = {}
        self._local: dict[str, tuple[int, int]] = {}
        self._removal = weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)

    def fetch(self) -> None:
        """Copies here what is new at the URL, and removes here what is gone there.

        Raises:
            StorageError: the storage cannot be read.
        """
        with reaching(self._url, "read"):
            for attempt in range(_ATTEMPTS):
                try:
                    self._fetch()
                    break
                except FileNotFoundError:  # it was replaced at this moment
                    if attempt == _ATTEMPTS - 1:
                        raise

    def _fetch(self) -> None:
        self._storage.invalidate_cache()
        details = self._storage.find(self._url.path, detail=True)
        remote = {path[len(self._root) :].strip("/"): str(about) for path, about in details.items()}
        remote = {name: about for name, about in remote.items() if ".." not in name.split("/")}  # leads out of here
        for name in (self._remote.keys() | self._local.keys()) - remote.keys():
            (self.folder / name).unlink(missing_ok=True)
            self._remote.pop(name, None)
        # the table `run` comes before that of the players, whose rows a run writes first
        for name in sorted(remote, reverse=True):
            if remote[name] != self._remote.get(name) and Path(name).name != ".lock":
                file = self.folder / name
                file.parent.mkdir(parents=True, exist_ok=True)
                self._storage.get_file(f"{self._root}/{name}", str(file))
                self._remote[name] = remote[name]
        self._local = self._local_versions()

    def save(self) -> None:
        """Copies to the URL what is new here, and removes there what was removed here.

        Whenever this is interrupted, what is there is a run that can be read and gone on with: records are whole before
        the checkpoints that count them come, and what tells that the run has ended comes last. The storage has to put
        files in place whole or not at all, as object stores do.

        Raises:
            StorageError: the storage cannot be written to.
        """
        local = self._local_versions()
        new = sorted(name for name, version in local.items() if version != self._local.get(name))
        gone = sorted(self._local.keys() - local.keys(), reverse=True)  # the first of numbered parts is removed last
        results = [name for name in new if "/" not in name]
        others = [name for name in new if "/" in name] + gone
        others.sort(key=lambda name: name.startswith("checkpoints/"))  # stable: copies stay before removals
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
        """Leaves the local folder where it is, for good."""
        self._removal.detach()
        return self.folder

    def _local_versions(self) -> dict[str, tuple[int, int]]:
        """Name → modification time and size of each local file."""
        files = (file for file in self.folder.rglob("*") if file.is_file() and file.suffix != DRAFT)
        stats = {file.relative_to(self.folder).as_posix(): file.stat() for file in files}
        return {name: (stat.st_mtime_ns, stat.st_size) for name, stat in stats.items()}
