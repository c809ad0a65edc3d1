"""The log of the messages that each move of a run learned from, and the mapping from the log's columns to senders."""

from array import array
from collections.abc import Collection, Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import final

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.arrays import Array, Integers
from ....topology._support.values.blocks import consecutive_slices
from ....topology.graph import DiGraph
from ...former_edges import IncomingWeights, former_peers, previous_weights
from ...gossip import Gossip, heard_by
from .log_codes import RESTORED

_MOST_MOVES, _MOST_EACH = 2_000_000, 50
"""A run is replayed if it has at most the first number of moves in total, or the second number per player."""

_UNKNOWN_MOVES = "a player was restored from a checkpoint, and not all of its moves are known"


@final
class MoveLog:
    """The moves of every player, and the messages that each move learned from.

    A move is stored as a row of 32-bit integers. The row starts with the number of the move (from 1), the number of the
    current graph, and the count of messages that the player had sent before. Then come the sequence numbers of the
    messages that the move learned from, with the neighbours in the order of the game's players.

    If the player's memory is a window, each neighbour has one column per message of the window, newest first, and -1
    marks an empty place. The columns of former neighbours follow, in the order of `senders_by_graph`. If the memory is
    not a window, the row lists for each neighbour the number of new messages, followed by their sequence numbers.

    The moves that a player loses by returning to a checkpoint stay in the log, because others have used their messages.
    The return is logged as a further move with the inputs of the last saved one. For full steps, that gives its state.

    Arguments:
        players: the number of players.

    Attributes:
        lack: the reason why moves are missing; empty if the log is complete.
        offsets: how many more moves each player's log has than the player counts, `[N]`. It is 0 without a return.
        skipped: the moves that each player had made before the log begins, `[N]`, as at a fork.
        earlier: the mean statistics of messages from before that time, by the sender's position and their number.
    """

    def __init__(self, players: int) -> None:
        self._numbers = [array("i") for _ in range(players)]
        self._widths = np.full(players, 2)
        self._counts = np.zeros(players, np.int64)
        self._moves, self._most = 0, max(_MOST_MOVES, _MOST_EACH * players)
        self._restored_sequence = np.zeros(players, np.int64)
        self.offsets = np.zeros(players, np.int64)
        self.skipped = np.zeros(players, np.int64)
        self.earlier: Mapping[tuple[int, int], Array] = {}
        self.lack = ""

    def add(self, player: int, rows: NDArray[np.int32] | None) -> None:
        """Appends moves to a player's log.

        `rows` has one row per move, or is None if the moves are unknown. A row holds the number of the move, the number
        of the graph, and the count of messages that the player had sent before. Its other columns identify the messages
        that the move learned from; see `MoveLog`.

        A move may be passed again even if it is already logged. The log is discarded if moves are missing, or if it
        exceeds both 2,000,000 moves and 50 per player. This limit bounds the memory that the log uses.
        """
        if self.lack:
            return
        if rows is None:
            self._give_up("the messages that the moves learned from were not logged")
            return
        rows = rows[rows[:, 2] >= self._restored_sequence[player]]  # A checkpoint repeats earlier rows.
        before, *incarnations = np.split(rows, np.flatnonzero(rows[:, 1] == RESTORED))
        self._append(player, before)
        for part in incarnations:
            self._restore(player, move=part[0, 0], sequence=part[0, 2])
            self._append(player, part[1:])

    def _restore(self, player: int, move: int, sequence: int) -> None:
        if self.lack or sequence == self._restored_sequence[player]:
            return
        saved = move + self.offsets[player]
        if saved > self._counts[player]:
            self._give_up(_UNKNOWN_MOVES)
            return
        graph, _, *inputs = self.of(player)[saved - 1] if saved else (0, 0)
        self._restored_sequence[player] = sequence
        self.offsets[player] = self._counts[player] + 1 - move
        self._append(player, np.array([[move, graph, sequence, *inputs]], np.int32))

    def _append(self, player: int, rows: NDArray[np.int32]) -> None:
        if self.lack or not len(rows):
            return
        # a player that was restored from a checkpoint reports some moves a second time
        overlap = self._counts[player] + 1 - int(rows[0, 0]) - self.offsets[player]
        rows = rows[:, 1:]
        if rows.shape[1] < self._widths[player]:
            rows = stack_moves([np.empty((0, self._widths[player]), np.int32), rows])
        if overlap or rows.shape[1] != self._widths[player]:  # rare, so that it may copy the player's log
            logged, rows = np.split(stack_moves([self.of(player), rows]), [self._counts[player]])
            if overlap < 0 or not np.array_equal(logged[len(logged) - overlap :][: len(rows)], rows[:overlap]):
                self._give_up(_UNKNOWN_MOVES)
                return
            self._widths[player], self._numbers[player] = logged.shape[1], array("i", logged.tobytes())
            rows = rows[overlap:]
        self._numbers[player].frombytes(rows.tobytes())
        self._counts[player] += len(rows)
        self._count(len(rows))

    def extend(self, players: Integers, rows: NDArray[np.int32]) -> None:
        """Appends equally many moves, `[P, moves, columns]`, to the logs of P different players; see `add`."""
        if self.lack or not rows.size:
            return
        _, moves, columns = rows.shape
        rows = rows.copy()
        rows[:, :, 0] -= self.skipped[players, None]
        self._widths[players[self._counts[players] == 0]] = columns - 1
        follows = rows[:, 0, 0] + self.offsets[players] == self._counts[players] + 1
        follows &= (self._widths[players] == columns - 1) & (rows[:, :, 1] != RESTORED).all(axis=1)
        data, size = rows[follows, :, 1:].tobytes(), moves * (columns - 1) * rows.itemsize
        for player, at in zip(players[follows].tolist(), range(0, len(data), size), strict=True):
            self._numbers[player].frombytes(data[at : at + size])
        self._counts[players[follows]] += moves
        self._count(moves * int(follows.sum()))
        for player, own in zip(players[~follows].tolist(), rows[~follows], strict=True):
            self.add(player, own)

    def _count(self, moves: int) -> None:
        self._moves += moves
        if self._moves > self._most:
            self._give_up(f"the run has more than {self._most:,} moves")

    @property
    def shapes(self) -> tuple[Integers, Integers]:
        """The numbers of rows and of columns that `of` returns for each player of a complete log, `[N]` each."""
        return self._counts.copy(), self._widths.copy()

    def stacked(self, players: Sequence[int]) -> NDArray[np.int32]:
        """Concatenates the results of `of` for players whose logs have the same number of columns."""
        numbers = np.frombuffer(b"".join([self._numbers[player] for player in players]), np.int32)
        return numbers.reshape(-1, self._widths[players[0]])

    def _give_up(self, why: str) -> None:
        self.lack, self._numbers = why, [array("i") for _ in self._numbers]

    def of(self, player: int) -> NDArray[np.int32]:
        """Returns the logged moves of a player, with one row per move.

        A row holds the number of the graph and the count of messages that the player had sent before. Its other columns
        identify the messages that the move learned from; see `MoveLog`. The number of the move is left out.
        """
        return np.array(self._numbers[player], np.int32).reshape(-1, self._widths[player])


def stack_moves(parts: Sequence[NDArray[np.int32]]) -> NDArray[np.int32]:
    """Concatenates several logs of one player into one array, and pads shorter rows with -1."""
    width = max((part.shape[1] for part in parts), default=3)
    stacked = np.full((sum(map(len, parts)), width), -1, np.int32)
    for part, rows in zip(parts, consecutive_slices(map(len, parts)), strict=True):
        stacked[rows, : part.shape[1]] = part
    return stacked


@dataclass(frozen=True, eq=False)
class Senders:
    """The senders of one player in one graph, in the order of the columns of its log.

    Arguments:
        self_weight: the weight of the player's private rows.
        current: a mapping from each current neighbour to the weight α of its edge.
        former: a mapping that gives a pair of weights for each sender of an earlier graph. The pair is the weight α of
            the sender's edge and the player's self-weight, both from the last graph that had this edge.
        previous: the weights that the player's first move in this graph keeps from its previous move, or None.
    """

    self_weight: float
    current: Mapping[Hashable, float]
    former: Mapping[Hashable, tuple[float, float]]
    previous: IncomingWeights | None = None

    def logged(self, columns: int, window: int | None) -> list[Hashable]:
        """Returns the senders that appear in the player's move log.

        The log has `columns` columns for received messages, and each sender takes `window` of them. The result has all
        current neighbours, followed by as many former neighbours as the remaining columns cover. If `window` is None,
        it has only the current neighbours.
        """
        reached = 0 if window is None else max(-(-columns // window) - len(self.current), 0)
        return [*self.current, *islice(self.former, reached)]

    def earlier_weights(self, sender: Hashable) -> tuple[float, float] | None:
        """Returns a sender's α with the self-weight of the same graph, or None if that graph is the current one."""
        if self.previous is not None and sender in self.previous.alpha:
            return self.previous.alpha[sender], self.previous.self_weight
        return self.former.get(sender)


def senders_by_graph(
    gossip: Gossip,
    player: Hashable,
    place: Mapping[Hashable, int],
    graphs: Sequence[DiGraph],
    absent: Sequence[Container[Hashable]],
    numbers: Collection[int],
) -> dict[int, Senders]:
    """Returns a player's senders in selected graphs of a sequence, keyed by the number of the graph.

    Arguments:
        gossip: the gossip policy of the player.
        place: the position of each player in the game.
        graphs: all graphs of the run.
        absent: the absent players of each graph; an empty sequence if no player is ever absent.
        numbers: the numbers of the graphs in which the player moved, which are the selected ones.
    """
    wanted = set(numbers)
    found, senders = {}, Senders(1.0, {}, {})
    for number, graph in enumerate(graphs[: max(wanted, default=-1) + 1]):
        own, heard = heard_by(graph, player, gossip)
        away = absent[number] if absent else ()
        before = {j: (alpha, senders.self_weight) for j, alpha in senders.current.items()}
        former = {} if not number or player in away else former_peers(senders.former, before, heard, away)
        previous = None
        if number:
            unused = None if number - 1 in wanted else senders.previous
            old = IncomingWeights(senders.self_weight, senders.current)
            previous = previous_weights(unused, old, IncomingWeights(own, heard), heard.keys() | former.keys())
        senders = Senders(own, {j: heard[j] for j in sorted(heard, key=place.__getitem__)}, former, previous)
        if number in wanted:
            found[number] = senders
    return found


def newest_used(rows: NDArray[np.int32], senders: Senders, window: int | None) -> Iterator[tuple[Hashable, int]]:
    """Yields each sender whose messages the given moves used, with the highest sequence number that was used.

    Arguments:
        rows: moves of one player on one graph, as `MoveLog.of` returns them.
        senders: the player's senders in that graph.
        window: the number of messages that the player keeps per sender; None if its memory is not a window of the
            newest messages.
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
