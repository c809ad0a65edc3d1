"""A game at one moment with its history, from which any number of runs can continue."""

import copy
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch
from ...convergence.origin import Origin
from ...engines.pause import Pause
from ...storage.directory import write_note
from ...storage.tree_files import read_tree, write_tree
from ..directory import RunDirectoryError
from ..provenance import FORKS
from ..record_tables.records import unpack_heard
from .history import History

_ORIGIN = "fork.safetensors"


@final
@dataclass(frozen=True, eq=False)
class Snapshot:
    """A checkpoint in memory, with what the run had recorded until then. Nothing changes its arrays.

    Arguments:
        checkpoint: the entries of a checkpoint file. `play` is the `Pause.state`.
        first_samples: the rows that the players generated before their first move, which no file stores.
    """

    checkpoint: Mapping[str, Any]
    history: History
    lineage: Lineage
    first_samples: Mapping[Hashable, Batch | None] = field(default_factory=dict)

    def pause(self, players: Sequence[Hashable]) -> Pause:
        """Returns the pause at this moment, given the players of the game."""
        return Pause.of_state(self.checkpoint["play"], players, self.checkpoint["simulated_time"])

    def before_observation(self) -> Snapshot:
        """Returns the snapshot without any record of this very moment, so that the next run makes it again."""
        state = self.checkpoint["play"]
        now = self.checkpoint["time"]
        tables = dict(self.history.tables)
        if "moves" not in tables or tables["moves"]["time"][-1].as_py() < now:
            return self
        moves = tables["moves"]
        logs = unpack_heard(moves["heard"][-1], len(state["heard"])) or state["heard"]
        state = {**state, "heard": logs, "sendings": np.array(moves["sendings"][-1].as_py() or (), np.float64)}
        state["observed"] = moves["time"][-2].as_py() if len(moves) > 1 else 0.0
        for name in tables.keys() - {"measurements"}:
            tables[name] = tables[name][: int(np.searchsorted(tables[name]["time"], now))]
        rows = {name: len(table) for name, table in tables.items()}
        history = replace(self.history, tables={name: table for name, table in tables.items() if table})
        return replace(self, checkpoint={**self.checkpoint, "play": state, "rows": rows}, history=history)


@final
@dataclass(frozen=True, eq=False)
class Lineage:
    """The forks at which the play of a run changed. It is empty for most runs.

    Arguments:
        forks: an entry of `about.json` for each fork, oldest first; see docs/reference/runs.md.
        origin: the state at the last fork, or None.
        used_messages: the result of `used_messages` for the moves before that fork.
    """

    forks: Sequence[Mapping[str, Any]] = ()
    origin: Origin | None = None
    used_messages: NDArray[np.int64] = field(default_factory=lambda: np.empty((0, 4), np.int64))

    def write(self, run: Path) -> None:
        """Stores the lineage in the folder of a run."""
        if self.origin is not None:
            write_tree(run / _ORIGIN, {"origin": self.origin.state(), "used_messages": self.used_messages})
            write_note(run, FORKS, list(self.forks))

    @staticmethod
    def read(run: Path, about: Mapping[str, Any]) -> Lineage:
        """Reads the lineage of a run, given its `about.json`, or raises `RunDirectoryError`."""
        forks = about.get(FORKS, ())
        if not forks:
            return Lineage()
        try:
            tree = read_tree(run / _ORIGIN)
        except Exception as error:  # Damaged bytes can cause any exception.
            raise RunDirectoryError(f"{run / _ORIGIN} cannot be read ({error}); restore it") from None
        return Lineage(forks, Origin.from_state(tree["origin"]), tree["used_messages"])


def detached(tree: Any) -> Any:
    """Returns a copy of a state that shares only read-only arrays with it, such as the rows of messages.

    A model may keep the arrays that it saves or loads, and change them later.
    """
    if isinstance(tree, np.ndarray):
        return tree.copy() if tree.flags.writeable else tree
    if type(tree) is dict:
        return {key: detached(value) for key, value in tree.items()}
    if type(tree) in (list, tuple):
        return type(tree)(map(detached, tree))
    return copy.deepcopy(tree)
