"""Decodes the record table `moves`: which messages each move used, when they were sent, and how stale they were."""

from bisect import bisect_right
from collections.abc import Hashable, Iterator, Sequence
from itertools import islice
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ....games import Gossip
from ....games.theory.replays.log_codes import RESTORED
from ....games.theory.replays.move_log import senders_by_graph
from ....topology import GraphSequence
from ....topology._support.values.mappings import by_position
from ....topology.graph import DiGraph
from ...engines.observation import ANSWERED
from ..record_tables.records import unpack_heard
from .snapshot import Lineage

type _Log = list[tuple[float, list[int]]]
"""The moves of one player. Each has the round in which it was made if the game has rounds, and its row of the log."""


def logged_moves(table: pa.Table | None, players: int, newest: Sequence[NDArray[np.int32]] = ()) -> list[_Log]:
    """Returns the moves of each player in the table `moves`, followed by the `newest` rows, which no record has yet."""
    logs: list[_Log] = [[] for _ in range(players)]
    records = zip(table["time"].to_pylist(), table["heard"], strict=True) if table else ()
    for time, heard in [*((time, unpack_heard(heard, players)) for time, heard in records), (np.nan, newest)]:
        for log, rows in zip(logs, heard or (), strict=False):
            log += [(time - len(rows) + k, row) for k, row in enumerate(rows.tolist(), 1) if row[1] != RESTORED]
    return logs


def used_messages(
    logs: Sequence[_Log], graph: DiGraph, graphs: GraphSequence | None, gossip: Gossip, lineage: Lineage
) -> NDArray[np.int64]:
    """Returns one row for each use of a message: the player's position and move, the sender's position, the sequence.

    The graphs and `gossip` are those since the last fork of the `lineage`, which has the earlier rows. A message that
    joins an accumulating memory counts once.
    """
    position = by_position(graph)
    sequence, absent = ([graph], ()) if graphs is None else (graphs.graphs, graphs.absent)
    used = []
    for k, (player, log) in enumerate(zip(graph, logs, strict=True)):
        rows = [row for _, row in log if lineage.origin is None or row[0] > lineage.origin.moves[k]]
        senders = senders_by_graph(gossip, player, position, sequence, absent, {row[1] for row in rows})
        for move, number, _, *columns in rows:
            names = senders[number].logged(len(columns), gossip.keeps.window)
            used += [(k, move, position[name], one) for name, one in _by_sender(columns, names, gossip.keeps.window)]
    return np.concatenate([lineage.used_messages, np.array(used, np.int64).reshape(-1, 4)])


def _by_sender(
    columns: Sequence[int], senders: Sequence[Hashable], window: int | None
) -> Iterator[tuple[Hashable, int]]:
    numbers = iter(columns)
    for sender in senders:
        yield from ((sender, one) for one in islice(numbers, window or next(numbers)) if one >= 0)


def messages_frame(
    table: pa.Table | None, logs: Sequence[_Log], used: NDArray[np.int64], names: Sequence[str], unit: float | None
) -> Any:
    """Returns the frame `messages`; see `Run.frame`.

    Arguments:
        table, logs, used: the table `moves`, its `logged_moves`, and their `used_messages`.
        names: the name of each player.
        unit: the length of a round, for the moves without a simulated time, or None if the game has no rounds.
    """
    import pandas as pd

    sendings = np.concatenate([[], *filter(None, table["sendings"].to_pylist() if table else ())]).reshape(-1, 4)
    sendings = sendings[np.argsort(sendings[:, 0], kind="stable")]
    by_player = np.split(sendings, np.searchsorted(sendings[:, 0], np.arange(1, len(logs))))
    clocks = [_Moves(log, own, unit) for log, own in zip(logs, by_player, strict=True)]
    rows = []
    for player, move, sender, sequence in used.tolist():
        sender_move, sent = clocks[sender].sending(sequence)
        receiver = clocks[player]
        now = receiver.times.get(move, np.nan)
        staleness = np.nan if np.isnan(sent + now) else max(move - 1 - receiver.made_until(sent), 0)
        rows.append((names[player], move, names[sender], sequence, sender_move, sent, now, now - sent, staleness))
    columns = ["player", "move", "sender", "message", "sender_move", "sent", "used", "age", "staleness"]
    return pd.DataFrame(rows, columns=columns).sort_values(["used", "move"], kind="stable", ignore_index=True)


class _Moves:
    """The times at which one player ended its moves and sent its messages. `sendings` has its rows of that column."""

    def __init__(self, log: _Log, sendings: NDArray[np.float64], unit: float | None) -> None:
        self.times = {0: np.nan if unit is None else 0.0} | {row[0]: at * (unit or np.nan) for at, row in log}
        self._pushed: dict[int, int] = {}
        self._answers: dict[int, list[float]] = {}
        for _, move, pushed, time in sendings.tolist():
            if pushed == ANSWERED:
                self._answers.setdefault(int(move), []).append(time)
            else:
                self.times[int(move)], self._pushed[int(move)] = time, int(pushed)
        self._moves = [0, *(row[0] for _, row in log)]
        self._first_sequences = [0, *(row[2] for _, row in log)]
        self._ends = [self.times[move] for move in self._moves[1:]]

    def sending(self, sequence: int) -> tuple[int, float]:
        """Returns the number of moves after which a message was generated, and its time."""
        k = bisect_right(self._first_sequences, sequence) - 1
        move = self._moves[k]
        answer = sequence - self._first_sequences[k] - self._pushed.get(move, 0)
        answers = self._answers.get(move, ())
        return move, answers[answer] if 0 <= answer < len(answers) else self.times[move]

    def made_until(self, time: float) -> int:
        """Returns the number of moves that had ended at a time."""
        return self._moves[bisect_right(self._ends, time + 1e-9)]
