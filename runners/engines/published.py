"""The published batches that a run keeps for its audit: the newest of every sender, in one bounded file."""

from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, final

from ...agents import Message, ModelError
from ...games import Batch, Game, Space
from ..storage.checkpoints import CheckpointStore
from ..storage.paths import RunPath

PUBLISHING_ENGINES = ("rounds", "virtual", "ray")

_FOLDER = "published"


class NoBatchesError(ValueError):
    """A run has kept no published batches, so that nothing can be said of what they tell.

    Not `RunDirectoryError`: the directory is that of a run.
    """


@dataclass(frozen=True, eq=False)
class PublishedBatch:
    """One publication as it arrived.

    Arguments:
        sender: the player that published it.
        sequence: its number among the sender's publications.
        listeners: the players at which it arrived.
        batch: the rows.
    """

    sender: Hashable
    sequence: int
    listeners: tuple[Hashable, ...]
    batch: Batch


@final
class PublishedBatches:
    """Keeps what arrived of the newest publications of every sender; memory does not grow with time.

    Arguments:
        spaces: player → its variables, of all who send or listen, in the order of the graph.
        limit: publications kept of each sender.
        stride: only every so many of its publications are kept.
    """

    def __init__(self, spaces: Mapping[Hashable, Space], limit: int, stride: int = 1) -> None:
        self._spaces, self.limit, self._stride = dict(spaces), limit, stride
        self._order = {player: k for k, player in enumerate(self._spaces)}
        # sender → (number, variables) → rows and listeners; listeners may get different variables of one publication
        self._held: dict[Hashable, dict[tuple[int, tuple[str, ...]], tuple[Batch, set[Hashable]]]] = {}

    @staticmethod
    def of(game: Game, limit: int, stride: int = 1) -> "PublishedBatches":
        """For all players of a game."""
        return PublishedBatches({player: game.space(player) for player in game.players}, limit, stride)

    def among(self, players: Container[Hashable]) -> "Callable[[], PublishedBatches]":
        """A factory of empty archives with the same limits, for some of the players only."""
        spaces = {player: space for player, space in self._spaces.items() if player in players}
        return partial(PublishedBatches, spaces, self.limit, self._stride)

    def add(self, sender: Hashable, listener: Hashable, message: Message) -> None:
        """Takes note of a delivery, as engines report it (`on_delivery`)."""
        if message.sequence % self._stride:
            return
        content = message.content  # plain arrays, of a message that was on its way when a checkpoint was saved
        batch = content if isinstance(content, Batch) else _as_batch(self._spaces[sender], content)
        self.merge([PublishedBatch(sender, message.sequence, (listener,), batch)])

    def merge(self, batches: Iterable[PublishedBatch]) -> None:
        """Takes in what others have kept of the same run, or an earlier part of it; twice the same changes nothing."""
        for kept in batches:
            held = self._held.setdefault(kept.sender, {})
            _, listeners = held.setdefault((kept.sequence, kept.batch.space.names), (kept.batch, set()))
            listeners.update(kept.listeners)
            numbers = {number for number, _ in held}
            if len(numbers) > self.limit:
                oldest = min(numbers)
                for key in [key for key in held if key[0] == oldest]:
                    del held[key]

    @property
    def batches(self) -> list[PublishedBatch]:
        """What is kept, by sender and number, but for rows that a model has failed to make."""
        return [
            PublishedBatch(sender, number, tuple(sorted(listeners, key=self._order.__getitem__)), batch)
            for sender in self._order
            for (number, _), (batch, listeners) in sorted(self._held.get(sender, {}).items(), key=lambda item: item[0])
            if _was_generated(batch)
        ]

    def state(self) -> list[dict[str, Any]]:
        """What is kept, as a tree for checkpoints; players by position."""
        return [
            {
                "sender": self._order[kept.sender],
                "sequence": kept.sequence,
                "listeners": [self._order[listener] for listener in kept.listeners],
                "arrays": dict(kept.batch.arrays),
            }
            for kept in self.batches
        ]

    def load(self, state: Iterable[Mapping[str, Any]]) -> None:
        """Replaces all batches by those of a `state()` of the same players."""
        self._held = {}
        self.merge(_restored(self._spaces, state))

    def save(self, directory: RunPath) -> None:
        """Writes what is kept to `directory/published`, as checkpoints are written: whole, and without pickle."""
        tree = {"players": list(map(str, self._order)), "batches": self.state()}
        CheckpointStore(directory, _FOLDER, kept=1).save(tree, 0)


def read_published(directory: RunPath, game: Game) -> list[PublishedBatch]:
    """The publications that a run has kept, by sender and number.

    Arguments:
        directory: of the run.
        game: that was played.

    Raises:
        NoBatchesError: there are none, or those of other players.
        CheckpointError: the file is damaged.
        BatchError: it holds rows that do not fit the senders' variables.
    """
    saved = CheckpointStore(directory, _FOLDER).latest()
    if saved is None:
        raise NoBatchesError(
            f"{directory} has kept no published batches, expected them in {_FOLDER}/; play it again with "
            f"--set audit.batches=20, on the runner {', '.join(PUBLISHING_ENGINES)}"
        )
    _, tree = saved
    spaces = {player: game.space(player) for player in game.players}
    if tree["players"] != list(map(str, spaces)):
        raise NoBatchesError(f"{directory / _FOLDER} holds no batches of the players of this run; play it again")
    return list(_restored(spaces, tree["batches"]))


def _restored(spaces: Mapping[Hashable, Space], state: Iterable[Mapping[str, Any]]) -> Iterator[PublishedBatch]:
    players = list(spaces)
    for item in state:
        sender, listeners = players[item["sender"]], tuple(players[k] for k in item["listeners"])
        yield PublishedBatch(sender, int(item["sequence"]), listeners, _as_batch(spaces[sender], item["arrays"]))


def _was_generated(batch: Batch) -> bool:
    try:
        batch.made()
    except ModelError:
        return False
    return True


def _as_batch(space: Space, arrays: Mapping[str, Any]) -> Batch:
    """A batch of those variables of a space that there are arrays of."""
    return Space(tuple(space[name] for name in arrays)).batch(arrays)
