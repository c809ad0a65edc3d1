"""Detection of edges whose messages were never used, because of loss, rejection, delay or a network partition."""

from collections.abc import Container, Hashable, Sequence
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from ....games import Game
from ....games.theory.replays.move_log import MoveLog, Senders, newest_used, senders_by_graph
from ....topology._support.values.mappings import by_position
from ....topology.graph import DiGraph
from ...engines.observation import PlayerArrays
from ..trace import Record
from .evidence import messages_per_move
from .findings import Finding


def unused_edges(
    game: Game,
    log: MoveLog,
    first: Record,
    last: Record,
    graphs: Sequence[DiGraph],
    absent: Sequence[Container[Hashable]],
    final: Game,
    *,
    significance: float,
) -> tuple[Finding, ...]:
    """Finds the edges on which the receiver used no new message, and returns this as a reason to doubt convergence.

    The check covers only the moves between the records `first` and `last`, and only the edges on which messages were
    expected.

    The gossip policy and the overall delivery rate give the expected number λ of messages on each edge. An unused edge
    is reported if the probability e^(−λ) of no message is below `significance` divided by the number of edges.

    Arguments:
        game: the game with all players.
        log: the messages that each move used. Nothing is checked if the log is incomplete.
        first, last: the records in the middle and at the end of the last phase.
        graphs, absent: all graphs of the run, and the absent players of each.
        final: the game on the last graph. Its edges are checked if they existed throughout the interval.
        significance: the probability of a false alarm.
    """
    if log.lack or log.offsets.any():
        return ()
    place = by_position(game.players)
    begun, ended = (PlayerArrays.of(record.players).moves for record in (first, last))
    names = final.players
    moves = (ended - begun)[[place[player] for player in names]]
    limit = np.log(max(final.graph.number_of_edges() - len(names), 1) / significance)
    if not (tested := np.flatnonzero(moves > limit).tolist()):
        return ()
    policy = messages_per_move(final)
    sent = float((policy @ moves).sum())
    arrived = min((last.messages - first.messages) / sent, 1.0) if last.messages > first.messages and sent else 1.0
    position = by_position(final.players)
    silent = []
    for i in tested:
        player = names[i]
        spec = game.specs[player]
        k = place[player]
        window = spec.gossip.keeps.window
        rows = log.of(k)[: ended[k]]
        if len(rows) < ended[k]:  # players that average parameters log nothing
            continue
        if spec.neighbour_limit:  # it leaves most edges unused on purpose
            continue
        senders = senders_by_graph(spec.gossip, player, place, graphs, absent, np.unique(rows[:, 0]).tolist())
        before, after = _newest(rows[: begun[k]], senders, window), _newest(rows[begun[k] :], senders, window)
        late = [senders[number].current for number in np.unique(rows[begun[k] :, 0]).tolist()]
        for sender in late[-1]:
            new = after.get(sender, -1) > before.get(sender, -1)
            if new or sender == player or sender not in position or not all(sender in edges for edges in late):
                continue
            pushed, pulled = policy[i, position[sender]] * moves[position[sender]], policy[i, i] * moves[i]
            if arrived * (pushed + pulled / len(late[-1])) > limit:
                silent.append(f"{sender} → {player}")
    return (Finding("unused edges", since=first.time, edges=silent),) if silent else ()


def _newest(rows: NDArray[np.int32], senders: dict[int, Senders], window: int | None) -> dict[Hashable, int]:
    """Returns the highest sequence number of any message that a receiver used, separately for each sender.

    `rows` is the part of the log that holds the receiver's moves.
    """
    newest: dict[Hashable, int] = {}
    for begin, end in pairwise(np.flatnonzero(np.diff(rows[:, 0], prepend=-1, append=-1))):
        for sender, sequence in newest_used(rows[begin:end], senders[rows[begin, 0]], window):
            newest[sender] = max(sequence, newest.get(sender, -1))
    return newest
