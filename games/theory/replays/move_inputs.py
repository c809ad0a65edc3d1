"""The messages and weights that each logged move learned from, as the flat arrays that a replay reads."""

from array import array
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby, islice
from operator import itemgetter
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.arrays import Integers, Mask
from ....topology._support.values.blocks import blocks_of
from ....topology._support.values.mappings import by_position
from ....topology.graph import DiGraph
from ...families.base import Array
from ...former_edges import message_scale
from ...game import Game, message_rows, specs_of
from ...gossip import Gossip, rows_held
from ...player_spec import PlayerSpec
from ...training_weights import own_rows
from .log_codes import CLIPPED
from .move_log import MoveLog, Senders, senders_by_graph, stack_moves

_AT_ONCE = 2048
"""The number of players that are processed together, which bounds the size of temporary arrays."""

_MOST_UNLOGGED = 100_000
"""The largest number of messages that a player may have sent since its last logged move."""


class ReplayError(ValueError):
    """A run cannot be replayed. The message gives the reason.

    It differs from `NoClosedFormError`: the equilibrium of the game may still have a closed form.
    """


@final
class MoveInputs:
    """The inputs and weights of all players' moves, stored in flat arrays.

    A move has one entry for each message that it learns from. The moves of each player are stored contiguously, and so
    are the entries of each move. The messages of a player are numbered in the order in which they were sent.

    If a receiver's memory has no age limit (`accumulate`, or a budget of rows), the number of entries per move would
    grow without bound. Such a memory is therefore tracked as a separate state, which is the mean of its rows. Each
    message updates this state once. A move has one entry for the whole memory.

    Attributes:
        first: the index of each player's first move, `[N + 1]`.
        kept: the fraction c of the previous state that each move keeps, `[M]`.
        own: the weight a of the private rows in each move, `[M]`.
        entry: the index of each move's first entry, `[M]`.
        width: the number of entries of each move, `[M]`.
        sender: the sender j of each entry.
        weight: the weight w_ℓ of each entry.
        message: the message number ℓ of each entry. It is -1 if the entry has no message, and -2 - e if the entry
            stands for the memory with the index e.
        memories: a mapping from a pair (receiver, sender) to the index e of the receiver's memory of that sender. It
            lists only memories without an age limit.
        known: the mean statistics of the messages from before the log begins, by their message number.
    """

    def __init__(
        self, game: Game, graphs: Sequence[DiGraph], log: MoveLog, absent: Sequence[Container[Hashable]] = ()
    ) -> None:
        specs = specs_of(game)
        if any(spec.weighting is not None for spec in specs):
            raise ReplayError("a defence weights messages by their content, which the log of moves does not contain")
        if any(spec.verifier is not None for spec in specs):
            raise ReplayError("a verifier filters rows by their values, which the log of moves does not contain")
        if log.lack:
            raise ReplayError(log.lack)
        restored = [specs[i] for i in np.flatnonzero(log.offsets)]
        if any(spec.step.at(1) != 1 or spec.gossip.keeps.window is None for spec in restored):
            raise ReplayError("a player with partial steps or an accumulating memory was restored from a checkpoint")
        if log.earlier and any(spec.gossip.keeps.window is None for spec in specs):
            raise ReplayError("players accumulate rows from before the fork")
        self._specs, self._graphs, self._absent = specs, graphs, absent
        self._names = game.players
        self._position = by_position(self._names)
        self._samples = message_rows(game)
        self._private = own_rows(game) * [spec.rows > 0 for spec in specs]
        counts, columns = log.shapes
        self.first = np.concatenate([[0], counts]).cumsum()
        self.memories: dict[tuple[int, int], int] = {}
        self.kept, self.own = np.zeros((2, self.first[-1]))
        self.entry, (self.width, written) = np.zeros(self.first[-1], np.int64), np.zeros((2, self.first[-1]), np.int32)
        senders, weights, sequences = array("i"), array("d"), array("i")  # They grow without being copied.
        for players in _alike(specs, counts, columns):
            moves, owners = ranges(self.first[players], self.first[players + 1])
            rows = log.stacked(players.tolist())
            own, sender, weight, sequence = self._inputs(players[owners], rows)
            total = own + weight.sum(axis=1)
            eta = _step_sizes(specs[players[0]], total > 0, owners, log.skipped[players])
            scale = eta / np.where(total > 0, total, 1.0)  # redistributes the weight of senders without a message
            self.kept[moves], self.own[moves], written[moves] = 1 - eta, own * scale, rows[:, 1]
            self.width[moves] = width = weight.shape[1]
            self.entry[moves] = len(weights) + width * np.arange(len(moves))
            senders.frombytes(sender.astype(np.int32).tobytes())
            weights.frombytes((weight * scale[:, None]).tobytes())
            sequences.frombytes(sequence.astype(np.int32).tobytes())
        self.sender, self.weight = np.asarray(senders), np.asarray(weights)
        read = self._number_messages(np.asarray(sequences), written)
        earlier = {(sender << 32) + sequence: values for (sender, sequence), values in log.earlier.items()}
        self.known = {int(number): earlier[read[number]] for number in np.flatnonzero(np.isin(read, list(earlier)))}

    def _inputs(self, movers: Integers, rows: NDArray[np.int32]) -> tuple[Array, Integers, Array, NDArray[Any]]:
        """Returns the unnormalised inputs of logged moves, in the layout of `_window_entries`.

        `rows` holds the logs of one group of `_alike`, and `movers` holds the player of each row.
        """
        place, gossip = self._position, self._specs[movers[0]].gossip
        # The columns of a log refer to the neighbours in the current graph, so it is split where the graph changes.
        cuts = np.flatnonzero(np.diff(rows[:, 0], prepend=-1) | np.diff(movers, prepend=-1))
        senders = list[Senders]()
        for i, parts in groupby(zip(movers[cuts].tolist(), rows[cuts, 0].tolist(), strict=True), itemgetter(0)):
            numbers = [number for _, number in parts]
            by_graph = senders_by_graph(
                self._specs[i].gossip, self._names[i], place, self._graphs, self._absent, numbers
            )
            senders += [by_graph[number] for number in numbers]
        sizes = self._samples if gossip.weights == "rows" else None  # With weights by rows, α only selects the senders.
        if (window := gossip.keeps.window) is not None:
            senders, lengths = _with_first_moves_apart(senders, np.diff(cuts, append=len(rows)))
            own, sender, weight, sequence = _window_entries(senders, lengths, place, window, rows[:, 2:], sizes)
        elif len(senders) > 1 or senders[0].former or senders[0].previous:
            raise ReplayError("players accumulate received rows while the graph changes")
        else:
            alphas = {place[j]: a if sizes is None else sizes[place[j]] for j, a in senders[0].current.items()}
            own = np.full(len(rows), senders[0].self_weight)
            sender, weight, sequence = self._memory_entries(int(movers[0]), alphas, gossip, rows[:, 2:])
        private = self._private[movers]
        return own * (private > 0) if sizes is None else private * (own > 0), sender, weight, sequence

    def _memory_entries(
        self, listener: int, alphas: dict[int, float], gossip: Gossip, mailboxes: NDArray[np.int32]
    ) -> tuple[Integers, Array, Integers]:
        """For a receiver that accumulates messages, returns the sender, weight and sequence number of each entry.

        An entry is one input of a move, which is either a message or a whole memory. The method also assigns a number
        to each of the receiver's memories.

        The three arrays have the same layout as in `_window_entries`. A new message has an effect only through the
        memory that absorbs it. The message still gets an entry of weight 0, so that it is generated before the move and
        kept until then.
        """
        for j in alphas:
            self.memories[listener, j] = len(self.memories)
        received, moves = dict.fromkeys(alphas, 0), []
        for row in mailboxes.tolist():
            entries, numbers = list[tuple[int, float, int]](), iter(row)
            for j, alpha in alphas.items():
                new = next(numbers)  # the log has the count of new messages, and then their numbers
                entries += [(j, 0.0, sequence) for sequence in islice(numbers, new)]
                received[j] += new
                if received[j]:
                    weight = rows_held(gossip.keeps, received[j], alpha) if gossip.weights == "rows" else alpha
                    entries.append((j, weight, -2 - self.memories[listener, j]))
            moves.append(entries)
        width = max(map(len, moves))
        padded = np.array([entries + [(0, 0.0, -1)] * (width - len(entries)) for entries in moves], np.float64)
        padded = padded.reshape(len(moves), width, 3)
        return padded[..., 0].astype(np.int64), padded[..., 1], padded[..., 2].astype(np.int64)

    def _number_messages(self, sequence: NDArray[np.int32], written: NDArray[np.int32]) -> Integers:
        """Gives each message a number that is unique across all players, based on its sender and sequence number.

        For each move, `written` contains the number of messages that its player had sent before. The result has
        the sender and the sequence number of each message, in the upper and the lower 32 bits.
        """
        counts = np.diff(self.first)
        logged = np.zeros_like(counts)
        logged[counts > 0] = written[self.first[1:][counts > 0] - 1]
        if (sequence == CLIPPED).any() or (sequence >= logged[self.sender] + _MOST_UNLOGGED).any():
            raise ReplayError("a player was restarted, or sent invalid sequence numbers")
        # Sequence numbers jump at a restart, so only the messages that were read get a number.
        starts = np.arange(len(counts) + 1, dtype=np.int64) << 32
        is_message = sequence >= 0
        keys = starts[self.sender[is_message]] + sequence[is_message]
        read = distinct(keys)
        sequence[is_message] = np.searchsorted(read, keys)
        self.message = sequence
        # A player with M moves writes in M + 1 states, which takes M + 2 bounds: those of i begin at first[i] + 2i.
        between = starts[:-1].repeat(counts) + written
        self._ends = np.searchsorted(read, np.insert(between, self.first.repeat(2)[1:-1], starts.repeat(2)[1:-1]))
        self._place = self.first[:-1] + 2 * np.arange(len(counts))
        return np.asarray(read, np.int64)

    def written(self, players: Integers, turns: Integers) -> tuple[NDArray[Any], NDArray[Any]]:
        """Returns the range of message numbers that each of the `players` sends after it has made `turns` moves.

        The result is two arrays, with the start and the exclusive end of each range.
        """
        at = self._place[players] + turns
        return self._ends[at], self._ends[at + 1]

    def entries(self, numbers: Integers) -> tuple[Integers, Integers]:
        """Looks up the inputs of the moves with the given `numbers`. An input is a message or a memory of messages.

        Returns two arrays with one element per input. The first is the input's index in the flat arrays, such as
        `sender` and `weight`. The second is the position in `numbers` of the move that uses the input.
        """
        return ranges(self.entry[numbers], self.entry[numbers] + self.width[numbers])


def _alike(specs: Sequence[PlayerSpec], counts: Integers, columns: Integers) -> Iterator[Integers]:
    """Yields groups of players whose logs have one layout and follow the same rules. `MoveLog.shapes` gives the sizes.

    A player that accumulates messages is a group of its own, and a player without moves is left out.
    """
    groups: dict[Hashable, list[int]] = {}
    for i, (spec, count, width) in enumerate(zip(specs, counts.tolist(), columns.tolist(), strict=True)):
        if count:
            window = spec.gossip.keeps.window
            key = i if window is None else (width, window, spec.gossip.weights, spec.step, _is_blank(spec))
            groups.setdefault(key, []).append(i)
    for players in groups.values():
        yield from in_parts(np.array(players))


def in_parts(players: Integers) -> list[Integers]:
    """Splits an array of players into parts that are small enough to process together."""
    return blocks_of(players, _AT_ONCE)


def as_index(players: Integers) -> Integers | slice:
    """Returns a slice in place of consecutive ascending players, because it selects their rows without a copy.

    >>> as_index(np.array([2, 3, 4])), as_index(np.array([2, 4, 3]))
    (slice(2, 5, None), array([2, 4, 3]))
    """
    if len(players) and (players[1:] == players[:-1] + 1).all():
        return slice(int(players[0]), int(players[-1]) + 1)
    return players


def distinct(numbers: NDArray[Any]) -> NDArray[Any]:
    """Returns `np.unique` of a flat array of integers. Sorting is several times as fast as NumPy's hash table.

    >>> distinct(np.array([3, 1, 3]))
    array([1, 3])
    """
    ordered = np.sort(numbers)
    is_first = np.ones(len(ordered), bool)
    is_first[1:] = ordered[1:] != ordered[:-1]
    return ordered[is_first]


def _with_first_moves_apart(by_graph: Sequence[Senders], lengths: Integers) -> tuple[list[Senders], Integers]:
    """Splits the moves of a player in each graph after the first, if only that one has the previous weights."""
    parts: list[tuple[Senders, int]] = []
    for senders, length in zip(by_graph, lengths.tolist(), strict=True):
        if senders.previous is None or length == 1:
            parts.append((senders, length))
        else:
            parts += [(senders, 1), (replace(senders, previous=None), length - 1)]
    return [senders for senders, _ in parts], np.array([length for _, length in parts], np.int64)


def _window_entries(
    by_graph: Sequence[Senders],
    lengths: Integers,
    place: Mapping[Hashable, int],
    window: int,
    mailboxes: NDArray[np.int32],
    sizes: Array | None,
) -> tuple[Array, Integers, Array, NDArray[Any]]:
    """For receivers that keep a window of each sender's newest messages, returns the inputs of each move.

    The first result is the self-weight α_ii of each move, `[moves]`. The other three results are the senders, the
    weights and the sequence numbers of the messages that each move learns from, `[moves, entries]` each.

    Arguments:
        by_graph: each receiver's senders in each graph in which the receiver made moves.
        lengths: the number of the receiver's moves in each of these graphs.
        place: the index of each player in the game.
        window: the number of messages that the receiver keeps from each sender. These are the newest messages.
        mailboxes: the columns of `MoveLog.of` with the sequence numbers of the received messages.
        sizes: the weight of a message of each player, `[N]`; None if the messages of a sender share its α evenly.
    """
    logged = [senders.logged(mailboxes.shape[1], window) for senders in by_graph]
    width = max(map(len, logged))
    # For each graph and column: the sender, its α, the self-weight that goes with α, and whether both are earlier ones.
    positions = np.zeros((len(logged), width), np.int64)
    alphas, self_weights = np.zeros((2, len(logged), width))
    earlier = np.zeros((len(logged), width), bool)
    for k, (senders, names) in enumerate(zip(by_graph, logged, strict=True)):
        positions[k, : len(names)] = [place[j] for j in names]
        alphas[k, : len(senders.current)] = list(senders.current.values())
        self_weights[k] = senders.self_weight
        if senders.former or senders.previous:
            for column, sender in enumerate(names):
                if (pair := senders.earlier_weights(sender)) is not None:
                    alphas[k, column], self_weights[k, column] = pair
                    earlier[k, column] = True
    own = np.array([senders.self_weight for senders in by_graph])
    alone = np.array([(senders.previous or senders).self_weight for senders in by_graph])
    own, alone, positions, alphas, self_weights, earlier = (
        np.repeat(x, lengths, axis=0) for x in (own, alone, positions, alphas, self_weights, earlier)
    )

    sequences = stack_moves([np.empty((0, width * window), np.int32), mailboxes[:, : width * window]])
    held = (sequences >= 0).reshape(len(mailboxes), width, window)
    if sizes is not None:
        weights = (sizes[positions][..., None] * held).reshape(sequences.shape)
    else:
        weights = alphas[..., None] * (held / np.maximum(held.sum(axis=-1, keepdims=True), 1))
        weights = weights.reshape(sequences.shape)
        used = np.asarray(held.any(axis=-1))
        own = np.where(used.any(axis=1), own, alone)
        changed = (used & earlier).any(axis=1)
        own[changed] = np.where(used[changed], self_weights[changed], np.inf).min(axis=1, initial=np.inf)
        weights[changed] *= message_scale(own[changed], weights[changed].sum(axis=1))[:, None]
    return own, np.repeat(positions, window, axis=1), weights, sequences


def _step_sizes(spec: PlayerSpec, learned: Mask, owners: Integers, skipped: Integers) -> Array:
    """Returns the step size η of each move of some players like `spec`. `owners` numbers the moves' players in order.

    A move without data to learn from has η = 0, and does not advance the schedule of a decreasing step size.
    `skipped` holds the moves of each of these players before the log begins.
    """
    blank = _is_blank(spec)
    taken: Integers = np.cumsum(learned, dtype=np.int64) - learned
    taken -= taken[np.flatnonzero(np.diff(owners, prepend=-1))][owners] - skipped[owners]
    sizes = np.array([spec.step.at(t - blank) if t >= blank else 1.0 for t in range(taken.max() + 1)])
    return np.asarray(sizes[taken] * learned, np.float64)


def _is_blank(spec: PlayerSpec) -> bool:
    """Returns whether a player is a black box without rows, whose first move replaces its untrained state."""
    return spec.family is None and not spec.rows


def ranges(begin: Integers, end: Integers) -> tuple[Integers, Integers]:
    """Concatenates `range(begin[k], end[k])` for all k, and returns these integers and the index k of each integer."""
    counts = end - begin
    owners = np.repeat(np.arange(len(counts)), counts)
    return (end - np.cumsum(counts))[owners] + np.arange(len(owners)), owners
