"""Detection of file systems without locks."""

import errno
import tempfile
from pathlib import Path

_UNSUPPORTED = {errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP, 524}
"""The errors of `flock` on a file system without locks. 524 is the kernel's ENOTSUPP, which has no name in Python."""


def has_file_locks(folder: Path) -> bool:
    """Returns whether files in a folder can be locked. Some network file systems are mounted without locks.

    Raises:
        OSError: the folder is not writable.
    """
    try:
        import fcntl
    except ImportError:  # Windows locks files by other means.
        return True
    with tempfile.TemporaryFile(dir=folder) as file:
        try:
            fcntl.flock(file.fileno(), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            if error.errno not in _UNSUPPORTED:
                raise
            return False
    return True
