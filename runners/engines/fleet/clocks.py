"""The moves of a fleet on Poisson clocks, which are computed in slices of time."""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, fields
from functools import cached_property
from itertools import pairwise
from typing import Any, final

import numpy as np
from numpy.typing import NDArray
from scipy import sparse as sp

from ....games import FleetGame
from ....games.fleet.blocks import Blocks, BlockStreams, aligned
from ....games.fleet.message_noise import law_of
from ....games.fleet.prediction import FleetSchedule
from .rounds import batch_sizes
from .streams import CLOCK_NOISE, EVENTS

type Ints = NDArray[np.int64]

ROUNDING = 1e-6
"""The tolerance for comparing times, which keeps a rounding error from adding an extra time slice."""

_SLICE = 0.25
"""The maximum length of a time slice, in moves per player.

Longer slices let more moves be processed in one array operation, but they also contain longer chains of moves that
depend on each other.
"""


@dataclass(frozen=True, eq=False)
class Deliveries:
    """The messages of one time slice, in the order of publication. Lost messages are left out.

    A channel is the slot from which a receiver reads the newest message of a neighbour. If all receivers of a sender
    get the same messages, there is one channel per sender. Otherwise there is one channel per edge. In the shapes
    below, D is the number of deliveries, and d is the number of sufficient statistics.

    Arguments:
        channel: `[D]`, the channel of each delivery.
        moment: `[D]`, the time since the start of the slice, in ascending order.
        move: `[D]`, the move that published the message, as an index within the slice. The indices are in ascending
            order.
        row: `[D]`, the row of `values` that holds the sample mean.
        values: `[rows, d]`, the sample means, which are filled in as players move.
    """

    channel: Ints
    moment: NDArray[np.float64]
    move: Ints
    row: Ints
    values: NDArray[Any]

    @cached_property
    def by_channel(self) -> tuple[Ints, Ints, Ints, Ints]:
        """The deliveries grouped by channel, as four arrays.

        A channel is the slot from which a receiver reads a neighbour's newest message.

        The first array holds the indices that sort the deliveries by channel and then by time. The second holds the
        channels that have deliveries. The third holds the position at which each of these channels starts in the sorted
        order. The fourth holds the number of deliveries on each of these channels.
        """
        order = np.argsort(self.channel, kind="stable")
        ordered = self.channel[order]
        starts = np.flatnonzero(np.diff(ordered, prepend=-1))
        return order, ordered[starts], starts, np.diff(starts, append=len(order))

    def state(self) -> dict[str, Any]:
        """Returns the arguments from which these deliveries can be created again."""
        return {one.name: getattr(self, one.name) for one in fields(self)}

    def newest(self, channel: Ints, moment: NDArray[np.float64], channels: int) -> Ints:
        """Finds the newest delivery that arrived on a channel before each time at which the channel is read.

        `channel` and `moment` give the channel and the time of each of R reads, and both have the shape `[R]`. The
        result has the same shape. It holds the index of the delivery for each read, or −1 if there is no such delivery.

        Few channels have more than one delivery in a slice. Checking the first delivery of every channel, then the
        second, and so on, is therefore faster than a search.
        """
        order, used, starts, counts = self.by_channel
        place_of = np.full(channels, -1, np.int32)
        place_of[used] = np.arange(len(used), dtype=np.int32)
        place = place_of[channel]
        delivery = np.full(len(channel), -1, np.int64)
        left, turn = np.flatnonzero(place >= 0), 0  # the reads that may still find a newer delivery
        while len(left):
            left = left[turn < counts[place[left]]]
            candidate = order[starts[place[left]] + turn]
            earlier = self.moment[candidate] < moment[left]
            left = left[earlier]
            delivery[left] = candidate[earlier]
            turn += 1
        return delivery


@final
class Clocks:
    """The state of a fleet on Poisson clocks of rate 1, one for each player.

    Events are processed in batches, without a queue. The result is as exact as sequential simulation, because:

    - N clocks of rate 1 are equivalent to one clock of rate N whose ticks are assigned to random players. In a time
      slice of length h it ticks Poisson(N h) times, at independent and uniform times. All moves of a slice can
      therefore be sampled before any is made.
    - A receiver uses only the mean of φ over the rows of a message. The distribution of this mean given the sender's μ
      is known (`law_of`), so one sample of it replaces a message of any size.
    - Event times alone determine which message a move reads. The content of messages plays no part. The dependencies
      between moves are therefore known in advance, and independent moves are made together as array operations.

    If moves read at their start, a tick ends the move that read at the player's previous tick, and reads for the next.

    The length of a slice is not a discretisation step: every length simulates the same process. The length is chosen so
    that the constant delay is a whole number of slices. If a message is published at some offset within a slice, it
    therefore arrives at the same offset within a later slice.

    Arguments:
        seed: the seed of all random streams.
        dtype: float32 or float64.
        schedule: the delay, loss, fan-out, batch policy and moment of reading.
        blocks: the thread pool that processes blocks of players.
    """

    def __init__(self, game: FleetGame, seed: int, dtype: Any, blocks: Blocks, schedule: FleetSchedule) -> None:
        self._game = game
        self._dtype = dtype
        self._blocks = blocks
        self._schedule = schedule
        self._lag = int(np.ceil(schedule.delay / _SLICE))  # the delay, in slices
        self._length = schedule.delay / self._lag if self._lag else _SLICE
        self._slices = 0
        self.messages = 0
        self.moves = np.zeros(game.size, np.int64)
        self._steps = np.zeros(game.size, np.int64)  # moves that had something to learn from
        self.mean = aligned((game.size, game.family.size), dtype)
        self.mean[...] = game.start
        w = game.listening
        self._weights = w.data.astype(dtype)
        self._speakers = w.indices
        self._in_starts = w.indptr.astype(np.int64)
        self._law = law_of(game.family, dtype, stratified=game.stratified)
        self._streams = BlockStreams(seed, CLOCK_NOISE)
        self._rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(EVENTS,)))
        self._listeners = np.bincount(w.indices, minlength=game.size)
        # If all receivers get the same messages, one stored message per sender is enough: N rows instead of E.
        self._by_edge = bool(schedule.fresh or schedule.loss or schedule.fan_out is not None)
        if self._by_edge:  # Index the outgoing edges of each sender.
            self._out_edges = np.argsort(w.indices, kind="stable")
            self._out_starts = np.concatenate([[0], np.cumsum(self._listeners)])
        channels = game.edges if self._by_edge else game.size
        self._held = aligned((channels, game.family.size), dtype)  # the last message of each channel
        self._held[...] = 0  # an empty channel is read with weight 0, which would not cancel a NaN
        self._arrivals = np.zeros(channels, np.int64)
        self._heard = np.zeros(channels, bool)  # `_arrivals > 0`, kept because every slice scans it
        self._on_the_way: deque[Deliveries] = deque()  # one entry for each slice
        # What the moves in progress have read: the weighted sum of the messages, and the sum of all weights.
        self._in_progress: dict[str, NDArray[Any]] = {}
        if schedule.read_at == "start":
            self._in_progress = {"read": np.zeros_like(self.mean), "total": game.self_weights.astype(np.float64)}
        everyone = np.arange(game.size)
        self._opening: Deliveries | None = self._announce(everyone, np.zeros(game.size))
        self._publish(self._opening, everyone, everyone, self.mean)

    @property
    def time(self) -> float:
        """The elapsed simulated time, which equals the expected number of moves per player."""
        return self._slices * self._length

    @property
    def received(self) -> dict[str, Ints]:
        """The number of messages that each player has received, `[N]`, for each message status.

        Messages that were replaced before they were read are not tracked.
        """
        arrivals = self._arrivals if self._by_edge else self._arrivals[self._speakers]
        sums = np.concatenate([[0], np.cumsum(arrivals)])
        none = np.broadcast_to(np.int64(0), self.moves.shape)
        return {"accepted": sums[self._in_starts[1:]] - sums[self._in_starts[:-1]], "duplicate": none, "outdated": none}

    @property
    def staleness(self) -> float:
        """NaN, because staleness is not tracked on Poisson clocks."""
        return float("nan")

    def play(self, until: float) -> None:
        """Simulates time slices until the time `until` is reached or passed."""
        while self.time < until - ROUNDING:
            if self._opening is not None and self._slices >= self._lag:  # the messages of time 0 arrive now
                self._hold(self._opening)
                self._opening = None
                if self._in_progress and not self._lag:
                    self._begin_first_moves()
            # The N clocks are one clock of rate N. Sample its ticks, then assign them to players.
            count = int(self._rng.poisson(self._length * self._game.size))
            moment = np.sort(self._rng.random(count)) * self._length
            player = self._rng.integers(0, self._game.size, size=count)
            published = self._announce(player, moment)
            self._on_the_way.append(published)
            # Without delay `arriving` is `published` itself, whose values are filled in while the players move.
            arriving = self._on_the_way.popleft() if len(self._on_the_way) > self._lag else None
            self._move(player, moment, published, arriving)
            if arriving is not None:  # Store them last, because earlier moves had to read the older message.
                self._hold(arriving)
            self.moves += np.bincount(player, minlength=self._game.size)
            self._slices += 1

    def state(self) -> dict[str, Any]:
        """Returns everything that changes during play, including messages in transit."""
        return {
            **self._arrays(),
            "slices": self._slices,
            "messages": int(self.messages),
            "streams": self._streams.state(),
            "rng": self._rng.bit_generator.state,
            "transit": [one.state() for one in self._on_the_way],
            "opening": None if self._opening is None else self._opening.state(),
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores a `state()`."""
        for name, array in self._arrays().items():
            array[...] = state[name]
        self._slices, self.messages, self._heard = state["slices"], state["messages"], self._arrivals > 0
        self._streams.load(state["streams"])
        self._rng.bit_generator.state = state["rng"]
        self._on_the_way = deque(Deliveries(**one) for one in state["transit"])
        self._opening = None if state["opening"] is None else Deliveries(**state["opening"])

    def _arrays(self) -> dict[str, NDArray[Any]]:
        return {
            "mean": self.mean,
            "moves": self.moves,
            "steps": self._steps,
            "held": self._held,
            "arrivals": self._arrivals,
            **self._in_progress,
        }

    def _begin_first_moves(self) -> None:
        """Lets all players read the messages that arrive at time 0."""
        channel = np.arange(self._game.edges) if self._by_edge else self._speakers
        weights = _matrix(self._weights * self._heard[channel], channel, self._in_starts, len(self._held))
        self._in_progress["read"][...] = weights @ self._held
        self._in_progress["total"] += weights.sum(axis=1)

    def _announce(self, player: Ints, moment: NDArray[np.float64]) -> Deliveries:
        """Returns the `Deliveries` of the messages that these moves publish, after applying fan-out and loss.

        The contents of the messages, `values`, are allocated but not filled in yet.
        """
        move = np.arange(len(player))
        channel = player
        schedule = self._schedule
        if self._by_edge:
            places, ends = _ranges(self._out_starts[player], self._out_starts[player + 1])
            counts = np.diff(ends)
            move = np.repeat(move, counts)
            if schedule.fan_out is not None and (counts > schedule.fan_out).any():
                # A random fraction added to the number of the move shuffles the edges of each move among themselves.
                # The first `fan_out` of each are then a sample without replacement, for all moves in one sort.
                shuffled = np.argsort(move + self._rng.random(len(move)))
                rank = np.arange(len(move)) - np.repeat(ends[:-1], counts)
                kept = np.sort(shuffled[rank < schedule.fan_out])  # back in the order of publication
                places = places[kept]
                move = move[kept]
            channel = self._out_edges[places]
            if schedule.loss:
                through = self._rng.random(len(move)) >= schedule.loss
                channel = channel[through]
                move = move[through]
        row = np.arange(len(move)) if schedule.fresh else move
        values = aligned((len(move) if schedule.fresh else len(player), self.mean.shape[1]), self._dtype)
        return Deliveries(channel, moment[move], move, row, values)

    def _move(
        self, player: Ints, moment: NDArray[np.float64], published: Deliveries, arriving: Deliveries | None
    ) -> None:
        """Makes all moves of a time slice, in batches of moves that do not depend on each other; see `_levels`.

        At a tick, a player reads the newest message of each neighbour that arrived earlier in this slice. If there is
        none, it reads the message that was stored when the slice began.
        """
        edges, ends = _ranges(self._in_starts[player], self._in_starts[player + 1])
        channel = edges if self._by_edge else self._speakers[edges].astype(np.int64)
        delivery = np.full(len(edges), -1, np.int64)
        if arriving is not None:
            delivery = arriving.newest(channel, np.repeat(moment, np.diff(ends)), len(self._held))
        # Only without delay do moves read what others publish in the same slice.
        level = _levels(player, delivery, ends, published if arriving is published else None)
        order = np.argsort(level, kind="stable")
        bounds = np.searchsorted(level[order], np.arange(level.max(initial=-1) + 2))
        own = self._game.self_weights[player].astype(self._dtype)
        weights = self._weights[edges]
        total = None
        if not self._heard.all():  # As in `Player`, weights are renormalised over the neighbours that have delivered.
            weights = np.where((delivery >= 0) | self._heard[channel], weights, 0)
            sums = np.concatenate([[0.0], np.cumsum(weights, dtype=np.float64)])
            total = own + sums[ends[1:]] - sums[ends[:-1]]
        for low, high in pairwise(bounds):  # a level reads only what lower ones have published
            moves = order[low:high]
            picked, starts = _ranges(ends[moves], ends[moves + 1])
            mean = self._read(weights[picked], channel[picked], delivery[picked], starts, arriving)
            used = None if total is None else total[moves]
            if self._in_progress:
                mean, used = self._exchange_readings(player[moves], mean, used)
            self._step(player[moves], mean, own[moves], used)
            self._publish(published, moves, player[moves], mean)

    def _exchange_readings(
        self, players: Ints, read: NDArray[Any], total: NDArray[Any] | None
    ) -> tuple[NDArray[Any], NDArray[Any] | None]:
        """Stores what the players have read for their next moves, and returns what their ending moves had read.

        `read` and `total` are the arguments `mean` and `total` of `_step`.
        """
        earlier_read = self._in_progress["read"][players]
        earlier_total = self._in_progress["total"][players]
        self._in_progress["read"][players] = read
        self._in_progress["total"][players] = 1.0 if total is None else total
        return earlier_read, None if (earlier_total == 1).all() else earlier_total

    def _read(
        self, weights: NDArray[Any], channel: Ints, delivery: Ints, starts: Ints, arriving: Deliveries | None
    ) -> NDArray[Any]:
        """Returns the weighted sum Σ_j w_ij y_j of the messages that each move reads, `[moves, d]`.

        A message may have arrived in this time slice or in an earlier one.
        """
        # Two sparse products, so that the messages are never gathered into an array with a row for each reading.
        new = delivery >= 0
        held = _matrix(np.where(new, 0, weights), channel, starts, len(self._held))
        fresh = None
        if arriving is not None and new.any():
            pointers = np.concatenate([[0], np.cumsum(new)])[starts]
            fresh = _matrix(weights[new], arriving.row[delivery[new]], pointers, len(arriving.values))
        out = aligned((len(starts) - 1, self.mean.shape[1]), self._dtype)

        def read(_: int, rows: slice) -> None:
            out[rows] = held[rows] @ self._held
            if fresh is not None and arriving is not None:
                out[rows] += fresh[rows] @ arriving.values

        self._blocks.run(len(out), read)
        return out

    def _step(self, players: Ints, mean: NDArray[Any], own: NDArray[Any], total: NDArray[Any] | None) -> None:
        """Moves the mean parameters μ of the given players towards their best response m.

        The update is μ ← (1 − η)μ + ηm, where η is the step size and m = (α_ii μ̂_i + Σ_j w_ij y_j) / total. `own`
        holds the self-weights α_ii. `total` holds the sum of the weights that each player uses, or is None if these
        sums are 1.

        `mean` holds the weighted sum of the messages, Σ_j w_ij y_j, and is overwritten with the new μ. No player occurs
        twice in `players`, because two moves of one player are never made in the same batch.
        """
        game = self._game

        def step(_: int, rows: slice) -> None:
            movers = players[rows]
            response = mean[rows]
            response += own[rows, None] * game.anchors[movers].astype(self._dtype, copy=False)
            eta = np.asarray(game.step(self._steps[movers], movers), self._dtype)
            if total is not None:
                some = total[rows] > 0
                response /= np.where(some, total[rows], 1).astype(self._dtype)[:, None]
                eta = np.where(some, eta, 0).astype(self._dtype)  # a player without sources stays as it is
            if eta.ndim or eta != 1:  # with η = 1 the old μ need not be read
                before = self.mean[movers]
                response -= before
                response *= eta[:, None] if eta.ndim else eta
                response += before
            self.mean[movers] = response

        self._blocks.run(len(players), step)
        self._steps[players] += 1 if total is None else total > 0

    def _publish(self, published: Deliveries, moves: Ints, players: Ints, mean: NDArray[Any]) -> None:
        """Samples the mean statistics of the batches that these moves publish, and stores them in `published`.

        For each move, `mean` holds the mean parameters of the moving player. It has the shape `[moves, d]`.
        """
        where = moves
        source = np.arange(len(moves))
        if self._schedule.fresh:  # a row for each delivery instead of one for each move
            where, ends = _ranges(*(np.searchsorted(published.move, moves, side=side) for side in ("left", "right")))
            source = np.repeat(source, np.diff(ends))
        rngs = self._streams.upto(len(where))  # one for each block, so that the number of threads changes no draw

        def draw(number: int, rows: slice) -> None:
            part = np.empty((rows.stop - rows.start, mean.shape[1]), self._dtype)
            chosen = source[rows]
            self._law(mean[chosen], batch_sizes(self._game, players[chosen]), rngs[number], part)
            published.values[where[rows]] = part

        self._blocks.run(len(where), draw)

    def _hold(self, arriving: Deliveries) -> None:
        """Stores the newest message that arrived on each channel, and updates the message counts."""
        order, channel, starts, counts = arriving.by_channel
        self._held[channel] = arriving.values[arriving.row[order[starts + counts - 1]]]
        self._heard[channel] = True
        self._arrivals[channel] += counts
        self.messages += int(counts.sum() if self._by_edge else (counts * self._listeners[channel]).sum())


def _ranges(low: Ints, high: Ints) -> tuple[Ints, Ints]:
    """Concatenates the integer ranges `low[k]:high[k]` into one array.

    It returns that array and an array of offsets. Range k lies between offset k and offset k + 1.

    >>> _ranges(np.array([2, 0]), np.array([5, 2]))
    (array([2, 3, 4, 0, 1]), array([0, 3, 5]))
    """
    ends = np.zeros(len(low) + 1, np.int64)
    np.cumsum(high - low, out=ends[1:])
    return np.arange(ends[-1]) + np.repeat(low - ends[:-1], high - low), ends


def _levels(player: Ints, delivery: Ints, ends: Ints, published: Deliveries | None) -> Ints:
    """Returns the dependency level of each move in a slice. Moves of the same level can be made together.

    A move depends on its player's previous move and on the moves whose messages it reads. The level of a move is the
    length of the longest chain of dependencies that leads to it. The levels are increased repeatedly until none
    changes. This iteration terminates because a move depends only on earlier moves.

    Arguments:
        player: `[M]`, the player that makes each of the M moves.
        delivery: `[R]`, for each of the R times that a move reads a message, the index of the delivery that it reads.
            The index is −1 if the message did not arrive in this slice.
        ends: `[M + 1]`, offsets into `delivery`. The reads of move k lie between `ends[k]` and `ends[k + 1]`.
        published: the deliveries of this slice, or None if the moves read the deliveries of an earlier slice.
    """
    order = np.argsort(player, kind="stable")  # stable, so that the moves of one player stay in the order of time
    again = np.flatnonzero(player[order[1:]] == player[order[:-1]])
    later = order[again + 1]
    earlier = order[again]
    reading = np.flatnonzero(delivery >= 0) if published is not None else np.zeros(0, np.int64)
    reader = np.searchsorted(ends, reading, side="right") - 1
    source = published.move[delivery[reading]] if published is not None else reading
    # A move may read the messages of several moves, and its level follows the highest of theirs.
    starts = np.flatnonzero(np.diff(reader, prepend=-1))
    level = np.zeros(len(player), np.int64)
    while True:
        risen = level.copy()
        risen[later] = level[earlier] + 1
        if len(starts):
            movers = reader[starts]
            risen[movers] = np.maximum(risen[movers], np.maximum.reduceat(level[source], starts) + 1)
        if (risen == level).all():
            return level
        level = risen


def _matrix(data: NDArray[Any], columns: Ints, pointers: Ints, width: int) -> Any:
    """Builds a CSR matrix with the smallest sufficient index type."""
    index = np.int32 if max(len(data), width) < 2**31 else np.int64
    parts = (data, columns.astype(index), pointers.astype(index))
    return sp.csr_array(parts, shape=(len(pointers) - 1, width))
