"""The files of final models. Each is written by the process of its player, and is read on demand."""

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any, final

from .checkpoints import CheckpointError, CheckpointStore
from .paths import RunPath


@final
class ModelFiles:
    """The files `players/POSITION.safetensors` in a folder of a run. The folder's own checkpoint is their index."""

    def __init__(self, folder: RunPath) -> None:
        self._store = CheckpointStore(folder, "players")

    def store(self, position: int, state: Mapping[str, Any]) -> "StoredState | None":
        """Writes the state of a model, or returns None if this process cannot.

        The state then goes into the index, so the driver either stores it or reports why it cannot.
        """
        run = self._store.parent.parent
        try:
            if not (run / "experiment.yaml").exists():  # This node does not share the storage.
                return None
            self._store.folder.mkdir(parents=True, exist_ok=True)
            self._store.replace(state, position)
        except Exception:  # The errors of remote storages have no common base class.
            return None
        return StoredState(self._store, position)

    def state_of(self, entry: Mapping[str, Any]) -> Any:
        """Returns the state to which an `index_entry` refers."""
        return StoredState(self._store, entry["file"]) if "file" in entry else entry["state"]


@final
class StoredState(Mapping[str, Any]):
    """The state of a model, which is loaded on first access. That raises `CheckpointError` if the file is damaged."""

    def __init__(self, store: CheckpointStore, position: int) -> None:
        self._store = store
        self.position = position

    def __getitem__(self, key: str) -> Any:
        return self._state[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._state)

    def __len__(self) -> int:
        return len(self._state)

    @cached_property
    def _state(self) -> Any:
        try:
            return self._store.load(self.position)
        except CheckpointError as error:
            raise CheckpointError(f"a stored model is lost ({error}); restore it, or play the run again") from None


def index_entry(state: Mapping[str, Any] | None) -> dict[str, Any]:
    """Returns the number of a stored state's file, or else the state itself, as keys of the index."""
    return {"file": state.position} if isinstance(state, StoredState) else {"state": state}
