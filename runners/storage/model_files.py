"""The files `players/POSITION.safetensors` of final models, in a folder of a run whose checkpoint is their index.

Each file is written by the process of its player, and is read on demand.
"""

import socket
import threading
from collections import UserDict
from collections.abc import Mapping
from contextlib import nullcontext
from functools import cached_property
from pathlib import Path
from typing import Any, final

from .atomic import synchronise
from .checkpoints import CheckpointError, CheckpointStore
from .paths import RunPath
from .stored import holds_run
from .tree_files import write_tree

_USING_REMOTE_STORAGE = threading.Lock()
"""Threads take turns, because some clients, such as that of SFTP, are not thread-safe."""


@final
class StoredState(UserDict[str, Any]):
    """The state of a model, which is loaded on first access. That raises `CheckpointError` if the file is damaged."""

    def __init__(self, folder: RunPath, position: int) -> None:
        self.store = CheckpointStore(folder, "players")
        self.position = position

    @cached_property
    def data(self) -> Any:  # type: ignore[override]
        """The content of the file."""
        try:
            return self.store.load(self.position)
        except CheckpointError as error:
            raise CheckpointError(f"a stored model is lost ({error}); restore it, or play the run again") from None


def store_model(
    folder: RunPath, position: int, state: Mapping[str, Any], *, index_host: str | None = None
) -> StoredState | None:
    """Writes the state of a model into a folder with an absolute path, or returns None if this process cannot.

    The state then goes into the index, so the driver either stores it or reports why it cannot.

    Arguments:
        index_host: the name of the machine that will call `write_index`, if it may be another one than this.
    """
    stored = StoredState(folder, position)
    try:
        with nullcontext() if isinstance(folder, Path) else _USING_REMOTE_STORAGE:
            if not holds_run(folder.parent):  # This node does not share the storage.
                return None
            stored.store.folder.mkdir(parents=True, exist_ok=True)
            # `write_index` synchronises the files, but it cannot reach the caches of another machine.
            is_elsewhere = index_host not in (None, socket.gethostname())
            write_tree(stored.store.file(position), state, durable=is_elsewhere)
    except Exception:  # The errors of remote storages have no common base class.
        return None
    return stored


@final
class HeldState(UserDict[str, Any]):
    """The state of a model in a run that has no directory yet. Its file is written with the index."""

    def __init__(self, position: int, state: Mapping[str, Any]) -> None:
        super().__init__(state)
        self.position = position


def index_entry(folder: RunPath, state: Mapping[str, Any] | None) -> dict[str, Any]:
    """Returns the number of a stored state's file, or else the state itself, as keys of the index of a folder."""
    if isinstance(state, HeldState):
        stored = store_model(folder.absolute(), state.position, state.data)
        state = state.data if stored is None else stored
    return {"file": state.position} if isinstance(state, StoredState) else {"state": state}


def write_index(folder: Path, tree: Any) -> None:
    """Writes the index of a folder, once the files to which it refers would survive a power failure."""
    if (folder / "players").is_dir():
        for file in (folder / "players").glob("*.safetensors"):
            synchronise(file)
        synchronise(folder / "players")
    CheckpointStore(folder.parent, folder.name, kept=1).save(tree, 0)


def state_of(folder: RunPath, entry: Mapping[str, Any]) -> Any:
    """Returns the state to which an `index_entry` refers."""
    return StoredState(folder, entry["file"]) if "file" in entry else entry["state"]
