"""The log of the messages that each move of a run learned from, and the senders that its columns stand for."""

from array import array
from collections.abc import Collection, Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any, final

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ..former_edges import former_peers
from ..game import Game, heard_by

_MOST_MOVES = 2_000_000
"""The most moves of a run that is replayed."""


@final
class MoveLog:
    """The moves of every player, and the messages that each move learned from.

    A move is a row of whole numbers of 4 bytes: its number, from 1, the number of the graph in force, how many messages
    the player had written before, and the sequence numbers of those that it learned from, of each neighbour in the
    order of the game as many as its memory holds, newest first; -1 stands for none. A player that drops no message for
    its age has of each neighbour the count of those that are new, and then their numbers. For the other players, the
    columns of former neighbours follow, in the order of `senders_by_graph`.

    Arguments:
        players: their number.

    Attributes:
        lack: why moves are missing, in words; empty while none are.
    """

    def __init__(self, players: int) -> None:
        self._numbers = [array("i") for _ in range(players)]
        self._widths = [2] * players
        self._counts = [0] * players
        self._moves = 0
        self.lack = ""

    def add(self, player: int, rows: NDArray[np.int32] | None) -> None:
        """Adds moves of a player, `[moves, 3 + heard]`; None where they are not known.

        Moves that are known already may come again. A log that lacks moves is given up, and so is one of more than
        2,000,000, so that memory has a bound.
        """
        if self.lack:
            return
        if rows is None:
            self._give_up("it is not on record what the moves learned from")
        elif len(rows):
            # a player that was restored from a checkpoint reports some moves a second time
            overlap = self._counts[player] + 1 - int(rows[0, 0])
            rows = rows[:, 1:]
            if rows.shape[1] < self._widths[player]:
                rows = stack_moves([np.empty((0, self._widths[player]), np.int32), rows])
            if overlap or rows.shape[1] != self._widths[player]:  # rare, so that it may copy the player's log
                logged, rows = np.split(stack_moves([self.of(player), rows]), [self._counts[player]])
                if overlap < 0 or not np.array_equal(logged[len(logged) - overlap :][: len(rows)], rows[:overlap]):
                    self._give_up("a player was taken back to a checkpoint, and not all of its moves are known")
                    return
                self._widths[player], self._numbers[player] = logged.shape[1], array("i", logged.tobytes())
                rows = rows[overlap:]
            self._numbers[player].frombytes(rows.tobytes())
            self._counts[player] += len(rows)
            self._moves += len(rows)
            if self._moves > _MOST_MOVES:
                self._give_up(f"the run has more than {_MOST_MOVES:,} moves")

    def _give_up(self, why: str) -> None:
        self.lack, self._numbers = why, [array("i") for _ in self._numbers]

    def of(self, player: int) -> NDArray[np.int32]:
        """The moves of a player without their numbers: `[moves, 2 + heard]`."""
        return np.array(self._numbers[player], np.int32).reshape(-1, self._widths[player])


def stack_moves(parts: Sequence[NDArray[np.int32]]) -> NDArray[np.int32]:
    """Rows of several logs of one player as one array; those of fewer neighbours end in -1."""
    width = max((part.shape[1] for part in parts), default=3)
    stacked = np.full((sum(map(len, parts)), width), -1, np.int32)
    end = 0
    for part in parts:
        begin, end = end, end + len(part)
        stacked[begin:end, : part.shape[1]] = part
    return stacked


@dataclass(frozen=True, eq=False)
class Senders:
    """Whom one player learns from while one graph is in force, in the order of the columns of its log.

    Arguments:
        self_weight: the weight of its private rows.
        current: neighbour → α.
        former: sender of an earlier graph → α of its edge and the self-weight, as they were last.
    """

    self_weight: float
    current: Mapping[Hashable, float]
    former: Mapping[Hashable, tuple[float, float]]

    def logged(self, columns: int, window: int | None) -> dict[Hashable, float]:
        """Sender → α, for the neighbours and for those former ones that a log of so many message columns reaches."""
        reached = 0 if window is None else max(-(-columns // window) - len(self.current), 0)
        return {**self.current, **{j: alpha for j, (alpha, _) in islice(self.former.items(), reached)}}


def senders_by_graph(
    game: Game,
    player: Hashable,
    place: Mapping[Hashable, int],
    graphs: "Sequence[nx.DiGraph[Any]]",
    absent: Sequence[Container[Hashable]],
    numbers: Collection[int],
) -> dict[int, Senders]:
    """The senders of a player in some graphs of a sequence, by the number of the graph.

    Arguments:
        place: the position of each player in the game.
        graphs: all graphs of the run.
        absent: the players that each graph leaves out; empty for none.
        numbers: the graphs that are wanted.
    """
    wanted = set(numbers)
    found, senders = {}, Senders(1.0, {}, {})
    for number, graph in enumerate(graphs[: max(wanted, default=-1) + 1]):
        own, heard = heard_by(graph, player, game.specs[player].gossip)
        away = absent[number] if absent else ()
        before = {j: (alpha, senders.self_weight) for j, alpha in senders.current.items()}
        former = {} if player in away else former_peers(senders.former, before, heard, away)
        senders = Senders(own, {j: heard[j] for j in sorted(heard, key=place.__getitem__)}, former)
        if number in wanted:
            found[number] = senders
    return found


def newest_used(rows: NDArray[np.int32], senders: Senders, window: int | None) -> Iterator[tuple[Hashable, int]]:
    """Each sender whose messages some moves used, with the highest sequence number among these messages.

    Arguments:
        rows: moves of one player on one graph, as `MoveLog.of` returns them.
        senders: those of that graph.
        window: messages of each sender that the player keeps; None if it drops none for its age.
    """
    if window is not None:
        highest = rows[:, 2:].max(axis=0, initial=-1).tolist()
        for k, sender in enumerate(senders.logged(len(highest), window)):
            if (sequence := max(highest[k * window : (k + 1) * window], default=-1)) >= 0:
                yield sender, sequence
        return
    newest: dict[Hashable, int] = {}
    for row in rows[:, 2:].tolist():
        numbers = iter(row)
        for sender in senders.current:
            for sequence in islice(numbers, next(numbers)):
                newest[sender] = max(sequence, newest.get(sender, -1))
    yield from newest.items()
