"""When memory is reclaimed in a command, and in a process that holds many players."""

import atexit
import ctypes
import gc
import platform
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

_BULK = 1_000_000
"""The largest number of new objects between two collections in `allocating_in_bulk`."""

_OBJECTS_PER_PLAYER = 100
"""The number of new objects per player between two collections during play.

It exceeds the temporary objects of a move, so a round of many players does not visit them before they are freed.
"""

_FEW_PLAYERS = 80
"""The number of players that add nothing to the threshold. With 20 more, it reaches Python's default."""

_PLAYERS_PER_STEP = 50
"""The number of players per increment of the threshold for a full garbage collection.

Raising the threshold by 1 delays a full collection by about 7,000 new objects. A group of `_PLAYERS_PER_STEP` small
players consists of roughly that many objects.
"""

_OF_A_COMMAND = 5000
"""The number of players that have more objects than all the modules that a command imports."""

_MALLOC_OPTIONS = {-1: 128 * 2**20, -3: 32 * 2**20}
"""The values of glibc's `M_TRIM_THRESHOLD` and `M_MMAP_THRESHOLD`, in bytes."""

_WANTED: list[int] = []
"""The threshold of young objects that each open `allocating_in_bulk` block wants."""

_THRESHOLD = {"usual": 0, "applied": 0}
"""The threshold without these blocks, and the one that they have set last."""

_CHANGING_THRESHOLD = threading.RLock()  # A collection may close a generator, and with it a block, at any time.

_RELEASE_S = 5.0
_RELEASED = {"time": time.monotonic()}


def keep_freed_memory() -> None:
    """Lets glibc reuse the memory of temporary arrays, instead of requesting it from the system page by page again.

    The setting is global, so call this only in a process that belongs to nashgossip.
    """
    if platform.libc_ver()[0] == "glibc":
        for option, size in _MALLOC_OPTIONS.items():
            ctypes.CDLL(None).mallopt(option, size)


def release_freed_memory() -> None:
    """Returns the unused pages of glibc's heap to the system, at most every few seconds.

    The temporary arrays of a large game leave holes between small lasting objects, so its heap would keep growing.
    """
    if time.monotonic() > _RELEASED["time"] + _RELEASE_S and platform.libc_ver()[0] == "glibc":
        ctypes.CDLL(None).malloc_trim(0)
        _RELEASED["time"] = time.monotonic()


def spare_imported_objects() -> None:
    """Keeps the collector from visiting the imported modules again and again during a command, and once more at exit.

    Short-lived cycles are collected as before. The setting is global, so call this only in a process that belongs to
    nashgossip.
    """
    space_out_collections(_OF_A_COMMAND)
    atexit.register(gc.freeze)


def space_out_collections(players: int) -> None:
    """Makes full garbage collections less frequent in a process that holds many players.

    After this call, a full collection runs only when the number of new objects reaches about the number of objects in
    all players.

    Each full collection visits every object of every player. By default, full collections are so frequent that an actor
    with thousands of players spends a quarter of its time on them. Short-lived cycles are collected as before, and
    nothing changes for up to 500 players. The setting is global, so call this only in a process that belongs to
    nashgossip.
    """
    young, middle, old = gc.get_threshold()
    gc.set_threshold(young, middle, max(old, players // _PLAYERS_PER_STEP))


def collect_as_in_play(players: int) -> None:
    """Works like a block of `allocating_in_bulk` that lasts as long as the process, which must belong to nashgossip.

    A block around each round would end with a collection that visits all new messages.
    """
    young = gc.get_threshold()[0]
    if young > 0:
        gc.set_threshold(max(young, _young_threshold(players)))


@contextmanager
def allocating_in_bulk(players: int = _BULK) -> Iterator[None]:
    """Makes all collections rare in a block that creates many objects and few cycles, such as saving a checkpoint.

    A block that plays a game passes the number of `players`. Garbage then stays in proportion to the game, and nothing
    changes for up to 100 players. Blocks may end in any order, as those of generators and of threads do.
    """
    wanted = _young_threshold(players)
    with _CHANGING_THRESHOLD:
        _WANTED.append(wanted)
        _apply_threshold()
    try:
        yield
    finally:
        with _CHANGING_THRESHOLD:
            _WANTED.remove(wanted)
            _apply_threshold()


def _young_threshold(players: int) -> int:
    return min(_OBJECTS_PER_PLAYER * (players - _FEW_PLAYERS), _BULK)


def _apply_threshold() -> None:
    current = gc.get_threshold()[0]
    if current != _THRESHOLD["applied"]:  # Other code has set it.
        _THRESHOLD["usual"] = current
    is_enabled = _THRESHOLD["usual"] > 0
    _THRESHOLD["applied"] = max([_THRESHOLD["usual"], *_WANTED]) if is_enabled else 0
    gc.set_threshold(_THRESHOLD["applied"])
