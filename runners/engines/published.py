"""An archive of the newest batches that each sender has published, for privacy audits.

A run stores the archive in one file of bounded size.
"""

from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, final

import numpy as np

from ...agents import Message, ModelError
from ...agents.packing.saved_rows import ByteRows
from ...games import Batch, Game, Space
from ...topology._support.values.mappings import by_position
from ..storage.checkpoints import CheckpointStore
from ..storage.paths import RunPath
from .capabilities import ENGINE_SUPPORT, runner_uses

PUBLISHING_ENGINES = tuple(name for name in ENGINE_SUPPORT if runner_uses(name, "audit.batches"))

_FOLDER = "published"


class NoBatchesError(ValueError):
    """A run has stored no published batches, so they cannot be audited.

    Unlike `RunDirectoryError`, this means that the directory is a valid run.
    """


@dataclass(frozen=True, eq=False)
class PublishedBatch:
    """A published batch and the players that received it.

    Arguments:
        sender: the player that published the batch.
        sequence: the sequence number of the batch among the sender's publications.
        listeners: the players that received the batch.
        batch: the rows.
    """

    sender: Hashable
    sequence: int
    listeners: tuple[Hashable, ...]
    batch: Batch
    _bytes: ByteRows | None = field(default=None, repr=False)  # Rows of bytes are stored in an eighth of their size.


@final
@dataclass(eq=False, repr=False)
class PublishedBatches:
    """An archive of the newest delivered batches of every sender. Its memory use does not grow with time.

    Arguments:
        spaces: the variables of each player that sends or receives, in the order of the graph.
        limit: the number of publications kept per sender.
        stride: a publication is kept only if its sequence number is a multiple of `stride`.
        keep_first: whether each sender's earliest delivered publication is always among the kept ones.
        receivers: the players whose received batches are kept, or None for all.
        senders: the players whose sent batches are kept, or None for all.
    """

    spaces: Mapping[Hashable, Space]
    limit: int
    stride: int = 1
    keep_first: bool = False
    receivers: Container[Hashable] | None = None
    senders: Container[Hashable] | None = None

    def __post_init__(self) -> None:
        self._order = by_position(self.spaces)
        # sender → (sequence, variables) → rows and receivers. Receivers may get different variables of one batch.
        self._held: dict[Hashable, dict[tuple[int, tuple[str, ...]], tuple[PublishedBatch, set[Hashable]]]] = {}
        self._saved: tuple[RunPath, list[Any]] | None = None  # the directory and the contents of the last `save`

    @staticmethod
    def of(
        game: Game,
        limit: int,
        stride: int = 1,
        *,
        keep_first: bool = False,
        receivers: Container[Hashable] | None = None,
        senders: Container[Hashable] | None = None,
    ) -> PublishedBatches:
        """Returns an empty archive for all players of a game."""
        spaces = {player: game.space(player) for player in game.players}
        return PublishedBatches(spaces, limit, stride, keep_first, receivers, senders)

    def among(self, players: Iterable[Hashable]) -> Callable[[], PublishedBatches]:
        """Returns a function that creates an empty archive with this archive's settings, but for `players` only."""
        spaces = {p: self.spaces[p] for p in sorted(self.spaces.keys() & players, key=self._order.__getitem__)}
        return partial(replace, replace(self, spaces=spaces))

    def covers(self, receiver: Hashable) -> bool:
        """Returns whether the archive keeps what a player receives."""
        return self.receivers is None or receiver in self.receivers

    def limit_of(self, sender: Hashable) -> int:
        """Returns the number of a sender's publications that the archive keeps."""
        return self.limit if self.senders is None or sender in self.senders else 0

    def add(self, sender: Hashable, listener: Hashable, message: Message) -> None:
        """Records a delivery. Engines call this method as their `on_delivery` callback."""
        if message.sequence % self.stride or not self.covers(listener) or not self.limit_of(sender):
            return
        if isinstance(message.content, Batch):
            kept = PublishedBatch(sender, message.sequence, (listener,), message.content, message.packed)
        else:  # A message restored from a checkpoint holds plain arrays.
            batch = _as_batch(self.spaces[sender], message.content)
            kept = PublishedBatch(sender, message.sequence, (listener,), batch)
        self.merge([kept])

    __call__ = add

    def merge(self, batches: Iterable[PublishedBatch]) -> None:
        """Adds batches from another archive of the same run. Adding a batch twice has no further effect."""
        for kept in batches:
            held = self._held.setdefault(kept.sender, {})
            _, listeners = held.setdefault((kept.sequence, kept.batch.space.names), (kept, set()))
            listeners.update(kept.listeners)
            numbers = {number for number, _ in held}
            if len(numbers) > self.limit:
                oldest = sorted(numbers)[1 if self.keep_first else 0]
                for key in [key for key in held if key[0] == oldest]:
                    del held[key]

    @property
    def batches(self) -> list[PublishedBatch]:
        """The stored batches, ordered by sender and sequence number.

        A batch is left out if its model failed to generate it.
        """
        return [
            replace(kept, listeners=tuple(sorted(listeners, key=self._order.__getitem__)))
            for sender in self._order
            for _, (kept, listeners) in sorted(self._held.get(sender, {}).items(), key=lambda item: item[0])
            if _was_generated(kept.batch)
        ]

    def state(self) -> list[dict[str, Any]]:
        """Returns the stored batches as a list of dictionaries for a checkpoint. Players are identified by index."""
        return [
            {
                "sender": self._order[kept.sender],
                "sequence": kept.sequence,
                "listeners": [self._order[listener] for listener in kept.listeners],
                **_saved_rows(kept),
            }
            for kept in self.batches
        ]

    def load(self, state: Iterable[Mapping[str, Any]]) -> None:
        """Replaces the stored batches with the batches in `state`.

        `state` must be the result of `state()` of an archive with the same players.
        """
        self._held = {}
        self._saved = None
        self.merge(_restored(self.spaces, state))

    def save(self, directory: RunPath) -> None:
        """Writes the archive to `directory/published` in the checkpoint format, atomically and without pickle.

        Nothing is written if the last call wrote the same batches there. First messages, for example, never change.
        """
        contents = [(one.sender, one.sequence, one.batch.space.names, one.listeners) for one in self.batches]
        if (directory, contents) == self._saved:
            return
        tree = {"players": list(map(str, self._order)), "batches": self.state()}
        CheckpointStore(directory, _FOLDER, kept=1).save(tree, 0)
        self._saved = directory, contents


def read_published(directory: RunPath, game: Game) -> list[PublishedBatch]:
    """Returns the published batches that a run has stored, ordered by sender and sequence number.

    Arguments:
        directory: the run directory.
        game: the game that was played.

    Raises:
        NoBatchesError: no batches are stored, or they belong to other players.
        CheckpointError: the file is damaged.
        BatchError: the stored rows do not match the senders' variables.
    """
    saved = CheckpointStore(directory, _FOLDER).latest()
    if saved is None:
        raise NoBatchesError(
            f"{directory} has kept no published batches, expected them in {_FOLDER}/; play it again with "
            f"audit.batches=20, on the runner {', '.join(PUBLISHING_ENGINES)}"
        )
    _, tree = saved
    spaces = {player: game.space(player) for player in game.players}
    if tree["players"] != list(map(str, spaces)):
        raise NoBatchesError(f"{directory / _FOLDER} holds no batches of the players of this run; play it again")
    for item in tree["batches"]:
        for array in item.get("arrays", {}).values():
            if isinstance(array, np.ndarray):
                array.flags.writeable = False  # A batch would copy a writable array.
    return list(_restored(spaces, tree["batches"]))


def _restored(spaces: Mapping[Hashable, Space], state: Iterable[Mapping[str, Any]]) -> Iterator[PublishedBatch]:
    players = list(spaces)
    for item in state:
        sender = players[item["sender"]]
        listeners = tuple(players[k] for k in item["listeners"])
        sequence = int(item["sequence"])
        if "arrays" in item:
            yield PublishedBatch(sender, sequence, listeners, _as_batch(spaces[sender], item["arrays"]))
        else:
            rows = ByteRows.restored(item["bytes"], _part_of(spaces[sender], item["variables"]))
            yield PublishedBatch(sender, sequence, listeners, rows.batch, rows)


def _saved_rows(kept: PublishedBatch) -> dict[str, Any]:
    if kept._bytes is None:
        return {"arrays": dict(kept.batch.arrays)}
    return {"bytes": kept._bytes.saved(), "variables": list(kept.batch.space.names)}


def _was_generated(batch: Batch) -> bool:
    try:
        batch.made()
    except ModelError:
        return False
    return True


def _as_batch(space: Space, arrays: Mapping[str, Any]) -> Batch:
    """Builds a batch from arrays. The batch has those variables of `space` for which there is an array."""
    return _part_of(space, arrays).batch(arrays)


def _part_of(space: Space, names: Iterable[str]) -> Space:
    return Space(tuple(space[name] for name in names))
