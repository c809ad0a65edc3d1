"""The log of the messages on which each move has trained, from which the theory replays a run."""

from collections.abc import Sequence
from itertools import chain

import numpy as np
from numpy.typing import NDArray

from ....games.theory.replays.log_codes import CLIPPED, RESTORED
from ...mailbox import Received
from ..interface import Participant, ReceivedRows

MOST_LOGGED = 10_000
"""The maximum number of moves that a player's log holds between two observations."""

INCARNATION = 1 << 32
"""The sequence numbers that are reserved for each restart of an actor. No player sends so many between two."""

_LOGGED_INCARNATION = 1 << 24
"""The part of them for which a log of 32-bit integers has room."""


def log_move(player: Participant, received: ReceivedRows, sequence: int) -> None:
    """Appends a row to the player's log. The row records which messages the coming move trains on.

    The row starts with the move number, the graph index and `sequence`, the number of the player's next message. The
    rest of the row depends on whether the mailbox keeps a fixed number of messages per sender (a window).

    Without a window, each neighbour contributes the number of its new messages, followed by their sequence numbers.
    With a window, each neighbour contributes the sequence numbers of its stored messages, padded with -1. The former
    neighbours then follow in the same form, up to the last former neighbour whose message is used.
    """
    row = [player.moves + 1, player.graph, sequence]
    window = player.mailbox.memory.window
    if window is None:
        for neighbour in player.neighbours:
            news = player.mailbox.news.get(neighbour, ())
            row += [len(news), *news]
    elif window == 1 and not player.former and len(received) == len(player.neighbours):
        row += [messages[0].sequence for messages in received.values()]  # This usual case needs no padding.
    else:
        for neighbour in player.neighbours:
            row += _sequences(received.get(neighbour, ()), window)
        if player.former:
            row += _of_former_neighbours(player, received, window)
    if max(row) > CLIPPED:
        row = list(map(_shortened, row))
    player.log.append(row)


def log_restoration(player: Participant, sequence: int) -> None:
    """Logs that a player has returned to a checkpoint, and numbers its messages from `sequence`."""
    player.log.append([player.moves, RESTORED, _shortened(sequence)])


def log_as_array(log: Sequence[Sequence[int]]) -> NDArray[np.int32]:
    """Returns a log with one row per move, padded with -1."""
    rows = tuple(log)  # Another thread may append to the log meanwhile.
    width = max(map(len, rows), default=3)
    padded = [row if len(row) == width else [*row, *[-1] * (width - len(row))] for row in rows]
    return np.fromiter(chain.from_iterable(padded), np.int32).reshape(-1, width)


def _shortened(number: int) -> int:
    """Maps a sequence number to 32 bits, and keeps the order of those that honest players use."""
    incarnation, rest = divmod(number, INCARNATION)
    return min(incarnation * _LOGGED_INCARNATION + rest, CLIPPED) if number > CLIPPED else number


def _sequences(messages: Sequence[Received], window: int) -> list[int]:
    return [message.sequence for message in messages] + [-1] * (window - len(messages))


def _of_former_neighbours(player: Participant, received: ReceivedRows, window: int) -> list[int]:
    entries: list[int] = []
    left = sum(sender in player.former for sender in received)
    for neighbour in player.former:
        if not left:
            break
        left -= neighbour in received
        entries += _sequences(received.get(neighbour, ()), window)
    while entries and entries[-1] == -1:
        entries.pop()
    return entries
