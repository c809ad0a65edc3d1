"""A temporary copy of a folder. The copy is removed when it is no longer referenced."""

import os
import shutil
import tempfile
import weakref
from pathlib import Path
from typing import final


@final
class PrivateCopy:
    """A temporary copy of the files in a folder.

    The copy is in the directory `folder`, which is removed when this object is garbage-collected or the process exits.

    Files are hard links where the file system allows it, so that they take no time and no space.

    Raises:
        OSError: a file cannot be read, or the disk is full.
    """

    def __init__(self, source: Path) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="nashgossip-"))
        weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)
        for file in source.iterdir():
            try:
                os.link(file, self.folder / file.name)
            except OSError:  # another file system, or one without hard links
                shutil.copyfile(file, self.folder / file.name)
