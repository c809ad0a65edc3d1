"""The expected error of one run, given the order of its moves and the messages that each move learned from.

A formula for clocks and delays only approximates a single run. Given the realised schedule, the mean and variance of
every player's error follow exactly, move by move (docs/theory.md). This holds for every engine, network and order of
moves, provided that the schedule does not depend on the content of messages. For long runs, the variances are estimated
by Monte Carlo simulation of the noise; each simulated realisation is called a history.

Players record their moves in a `MoveLog`. `replay` applies the same moves to the means and variances of the players'
states instead of to models. `_Moves` lists the inputs of each move, `_States` applies the moves, and `_Errors` collects
the expected errors at the records. The records are the times at which the run recorded metrics.
"""

from array import array
from collections.abc import Callable, Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby, islice
from operator import itemgetter
from typing import Any, TypeAlias, final

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ..families.base import Array, ExponentialFamily
from ..families.composite import ClassConditional
from ..former_edges import weights_with_former
from ..game import Game, drawing_noise, own_rows, rows_held
from ..gossip import Gossip
from ..player_spec import PlayerSpec
from .equilibrium import ClosedForm, is_of_bits
from .message_noise import SIMULATED, effective_rows, simulated_errors
from .move_log import MoveLog as MoveLog
from .move_log import Senders, senders_by_graph
from .move_log import stack_moves as stack_moves

_Integers: TypeAlias = NDArray[np.int64]

HISTORIES = 256
"""The number of simulated realisations of the noise (histories) from which a replay estimates standard errors."""

_FEWER_HISTORIES = {300: 64, 3000: 32, 30_000: 16}
"""The number of histories above each number of players. The noise of more players averages out in fewer histories."""

_AT_ONCE = 2048
"""The number of players that are processed together, which bounds the size of temporary arrays."""

_MOST_EXACT = 4096
"""The largest number of noise sources that a replay tracks exactly. With more, it relies on simulated noise instead."""

_MOST_COVARIED = 1000
"""The largest number of players for which a replay computes the covariance matrix. At this size it takes 8 MB."""

_AHEAD = 8
"""The number of records (times at which metrics were recorded) by which one player may lead another in a replay."""

_MOST_UNLOGGED = 100_000
"""The largest number of messages that a player may have sent since its last logged move."""

_NEGLIGIBLE = 1e-12
"""The fraction of the variance below which a squared bias counts as 0."""

_SHARED_SEED = 7
"""The seed for the noise of resampled private rows, which is common to all players with a shared stream of rows."""


class ReplayError(ValueError):
    """A run cannot be replayed. The message gives the reason.

    It differs from `NoClosedFormError`: the equilibrium of the game may still have a closed form.
    """


@dataclass(frozen=True, eq=False)
class Replay:
    """The expected errors of the N players of a run, given the moves that they actually made.

    The errors are given at the T records, which are the times at which the run recorded metrics. They are NaN for
    absent players.

    Arguments:
        squares: the expected mean square of μ_i − μ*_i over the statistics, `[T, N]`.
        variances: the part of `squares` that is caused by noise, `[T, N]`. The rest is what remains of the initial
            error.
        deviations: the standard deviation of each player's mean square error, `[T, N]`.
        histories: the random fluctuation of the mean square error, `[T, R]`, with one column for each of R simulated
            noise realisations. Each entry is the error averaged over the players, minus its expectation.
        amplitudes: the expected amplitude of the error along the mode (eigenvector) that was passed to `replay`, `[T]`;
            None if no mode was passed.
        along: the deviation of that amplitude from its expectation in the same R realisations, `[T, R]`.
        noise: the root mean square of the noise along the mode, `[T]`.
        level: the expected mean parameters E μ, averaged over the late records, `[N, d]`. The late records start at the
            argument `since` of `replay`.
        covariance: the covariance between the players' noise, `[N, N]`; None for more than 1,000 players. The noise is
            that of one statistic, and is first averaged over the late records.
        drawn: the number of histories from which `covariance` is estimated; infinite if it is exact.
        sampling: each history's estimate of `variances`, averaged over the players, `[T, R]`; None if they are exact.
    """

    squares: Array
    variances: Array
    deviations: Array
    histories: Array
    amplitudes: Array | None = None
    along: Array | None = None
    noise: Array | None = None
    level: Array | None = None
    covariance: Array | None = None
    drawn: float = np.inf
    sampling: Array | None = None

    @property
    def together(self) -> Array:
        """The expected mean square error at each recording time, averaged over the players that are present, `[T]`."""
        mean: Array = np.nanmean(self.squares, axis=1)
        return mean

    def band(self, player: int | None = None, *, width: float = 2.0) -> tuple[Array, Array, Array]:
        """Returns the expected root mean square error and the lower and upper limits of a band around it, `[T]` each.

        Arguments:
            player: the index of a player; None for all players together.
            width: the half-width of the band, in standard deviations of the mean square error.
        """
        if player is None:
            squares, deviations = self.together, self.histories.std(axis=1)
        else:
            squares, deviations = self.squares[:, player], self.deviations[:, player]
        low, high = squares - width * deviations, squares + width * deviations
        return np.sqrt(squares), np.sqrt(np.maximum(low, 0.0)), np.sqrt(high)

    def mean(self, late: NDArray[np.bool_]) -> tuple[float, float]:
        """Returns the expected value and the standard deviation of the time-averaged mean square error.

        The mask `late` selects the times to average over, among the times at which the run recorded metrics. The
        standard deviation includes the `sampling_error` of the expected value.
        """
        deviation = np.hypot(self.histories[late].mean(axis=0).std(), self.sampling_error(late))
        return float(self.together[late].mean()), float(deviation)

    def sampling_error(self, late: NDArray[np.bool_]) -> float:
        """Returns the Monte Carlo standard error of the mean of `together` over the times that `late` selects."""
        if self.sampling is None:
            return 0.0
        return float(self.sampling[late].mean(axis=0).std(ddof=1) / np.sqrt(self.sampling.shape[1]))

    def part(self, records: NDArray[np.intp], players: NDArray[np.bool_]) -> "Replay":
        """Returns the replay restricted to some players and to some of the times at which metrics were recorded.

        `records` holds the indices of these times, and `players` is a mask. The selected players must be present at all
        selected times.
        """
        each = {name: getattr(self, name)[np.ix_(records, players)] for name in ("squares", "variances", "deviations")}
        rest = {name: getattr(self, name) for name in ("histories", "amplitudes", "along", "noise", "sampling")}
        rest = {name: values[records] for name, values in rest.items() if values is not None}
        return Replay(**each, **rest, drawn=self.drawn)


def replay(
    game: Game,
    log: MoveLog,
    records: NDArray[np.int64],
    *,
    graphs: "Sequence[nx.DiGraph[Any]]" = (),
    absent: Sequence[Container[Hashable]] = (),
    equilibrium: Callable[[int], Array] | None = None,
    closed_form: ClosedForm | None = None,
    vector: NDArray[Any] | None = None,
    since: int = 0,
    seed: int = 0,
) -> Replay:
    """Propagates the mean and variance of every player's error through the logged moves of a run.

    Let s(ℓ) be the state from which message ℓ was generated. Suppose that move m of player i keeps the fraction c of
    the player's previous state. The move then gives E μ_m = c E μ_m⁻ + a μ̂_i + Σ_ℓ w_ℓ E μ_s(ℓ). The noise of each
    message has the variance E V(μ_s(ℓ)) / n_j and propagates with the same weights. For up to 4,096 messages, the noise
    of each message is tracked exactly. For more messages, 256 realisations (histories) of the noise of one statistic
    are simulated, or 16 to 64 for more than 300 players. Independent moves are applied together.

    Arguments:
        records: the number of moves that each player had made at each of the T records (times at which metrics were
            recorded), `[T, N]`.
        graphs: the successive graphs of the run, each with all players. The default is the graph of the game.
        absent: the players that are absent in each of `graphs`. By default all players are present.
        equilibrium: a function that takes the index of a record and returns the equilibrium μ* from which the errors at
            that record are measured, `[N, d]`. The rows of absent players are NaN. The default is the equilibrium of
            the game.
        closed_form: `ClosedForm.of(game)`, if the caller has already computed it.
        vector: the vector of a mode, `[N]`, along which the error is also tracked; see `prediction.Mode`.
        since: the index of the first record that is included in the averages `Replay.level` and `Replay.covariance`.
        seed: the seed of the simulated histories.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
        ReplayError: moves are missing, or the weights of messages depended on their content.
    """
    closed_form = closed_form or ClosedForm.of(game)
    if any(spec.commons for spec in game.specs.values()) and not is_of_bits(closed_form):
        raise ReplayError("the variance of a shared data pool (commons) does not follow from its mean")
    moves = _Moves(game, graphs or (game.graph,), log, absent)
    states = _States(game, closed_form, moves, np.random.default_rng(seed))
    errors = _Errors(states, records.shape, equilibrium, vector, since)
    for players, at in states.follow(records):
        errors.add(players, at)
    return errors.replay()


def expected_means(
    game: Game,
    log: MoveLog,
    records: NDArray[np.int64],
    closed_form: ClosedForm,
    graphs: "Sequence[nx.DiGraph[Any]]" = (),
) -> Array:
    """Returns each player's expected mean parameters at the T times at which a run recorded metrics, `[T, N, d]`.

    This is the deterministic part of `replay`, which has the same arguments and raises the same exceptions.
    """
    states = _States(game, closed_form, _Moves(game, graphs or (game.graph,), log), None)
    means = np.zeros((*records.shape, closed_form.anchors.shape[1]))
    for players, at in states.follow(records):
        means[at, players] = states.matrix[players, states.mean]
    return means


# --- what each move learns from ---------------------------------------------------------------------------------------


@final
class _Moves:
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
    """

    def __init__(
        self, game: Game, graphs: "Sequence[nx.DiGraph[Any]]", log: MoveLog, absent: Sequence[Container[Hashable]] = ()
    ) -> None:
        specs = [game.specs[player] for player in game.players]
        if any(spec.weighting is not None for spec in specs):
            raise ReplayError("a defence weights messages by their content, which the log of moves does not contain")
        if any(spec.verifier is not None for spec in specs):
            raise ReplayError("a verifier filters rows by their values, which the log of moves does not contain")
        if log.lack:
            raise ReplayError(log.lack)
        self._game, self._specs, self._graphs, self._absent = game, specs, graphs, absent
        self._names = game.players
        self._position = {player: i for i, player in enumerate(self._names)}
        self._samples = np.array([spec.samples for spec in specs], np.float64)
        self._private = own_rows(game) * [spec.rows > 0 for spec in specs]
        counts, columns = log.shapes
        self.first = np.concatenate([[0], counts]).cumsum()
        self.memories: dict[tuple[int, int], int] = {}
        self.kept, self.own = np.zeros((2, self.first[-1]))
        self.entry, (self.width, written) = np.zeros(self.first[-1], np.int64), np.zeros((2, self.first[-1]), np.int32)
        senders, weights, sequences = array("i"), array("d"), array("i")  # They grow without being copied.
        for players in _alike(specs, counts, columns):
            moves, owners = _ranges(self.first[players], self.first[players + 1])
            rows = log.stacked(players.tolist())
            own, sender, weight, sequence = self._inputs(players[owners], rows)
            total = own + weight.sum(axis=1)
            eta = _step_sizes(specs[players[0]], total > 0, owners)
            scale = eta / np.where(total > 0, total, 1.0)  # redistributes the weight of senders without a message
            self.kept[moves], self.own[moves], written[moves] = 1 - eta, own * scale, rows[:, 1]
            self.width[moves] = width = weight.shape[1]
            self.entry[moves] = len(weights) + width * np.arange(len(moves))
            senders.frombytes(sender.astype(np.int32).tobytes())
            weights.frombytes((weight * scale[:, None]).tobytes())
            sequences.frombytes(sequence.astype(np.int32).tobytes())
        self.sender, self.weight = np.asarray(senders), np.asarray(weights)
        self._number_messages(np.asarray(sequences), written)

    def _inputs(self, movers: _Integers, rows: NDArray[np.int32]) -> tuple[Array, _Integers, Array, NDArray[Any]]:
        """Returns the unnormalised inputs of logged moves, in the layout of `_window_entries`.

        `rows` holds the logs of one group of `_alike`, and `movers` holds the player of each row.
        """
        game, place, gossip = self._game, self._position, self._specs[movers[0]].gossip
        # The columns of a log refer to the neighbours in the current graph, so it is split where the graph changes.
        cuts = np.flatnonzero(np.diff(rows[:, 0], prepend=-1) | np.diff(movers, prepend=-1))
        senders = list[Senders]()
        for i, parts in groupby(zip(movers[cuts].tolist(), rows[cuts, 0].tolist(), strict=True), itemgetter(0)):
            numbers = [number for _, number in parts]
            by_graph = senders_by_graph(game, self._names[i], place, self._graphs, self._absent, numbers)
            senders += [by_graph[number] for number in numbers]
        sizes = self._samples if gossip.weights == "rows" else None  # With weights by rows, α only selects the senders.
        if (window := gossip.keeps.window) is not None:
            lengths = np.diff(cuts, append=len(rows))
            own, sender, weight, sequence = _window_entries(senders, lengths, place, window, rows[:, 2:], sizes)
        elif len(senders) > 1 or senders[0].former:
            raise ReplayError("players accumulate received rows while the graph changes")
        else:
            alphas = {place[j]: a if sizes is None else sizes[place[j]] for j, a in senders[0].current.items()}
            own = np.full(len(rows), senders[0].self_weight)
            sender, weight, sequence = self._memory_entries(int(movers[0]), alphas, gossip, rows[:, 2:])
        private = self._private[movers]
        return own * (private > 0) if sizes is None else private * (own > 0), sender, weight, sequence

    def _memory_entries(
        self, listener: int, alphas: dict[int, float], gossip: Gossip, mailboxes: NDArray[np.int32]
    ) -> tuple[_Integers, Array, _Integers]:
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

    def _number_messages(self, sequence: NDArray[np.int32], written: NDArray[np.int32]) -> None:
        """Gives each message a number that is unique across all players, based on its sender and sequence number.

        For each move, `written` contains the number of messages that its player had sent before.
        """
        counts = np.diff(self.first)
        highest = np.full(len(counts), -1, np.int32)
        np.maximum.at(highest, self.sender, sequence)
        needed, logged = highest.astype(np.int64) + 1, np.zeros_like(counts)  # later messages need no number
        logged[counts > 0] = written[self.first[1:][counts > 0] - 1]
        # The arrays have an element for every number, so one forged number could exhaust the memory.
        if (needed > logged + _MOST_UNLOGGED).any() or needed.sum() > np.iinfo(np.int32).max:
            raise ReplayError("a player was restarted, or sent invalid sequence numbers")
        low = (needed.cumsum() - needed).astype(np.int32)
        self.message = np.add(sequence, low[self.sender], out=sequence, where=sequence >= 0)
        # A player with M moves writes in M + 1 states, which takes M + 2 bounds: those of i begin at first[i] + 2i.
        between = np.minimum(written, needed.astype(np.int32).repeat(counts)) + low.repeat(counts)
        self._ends = np.insert(between, self.first.repeat(2)[1:-1], np.column_stack([low, low + needed]).ravel())
        self._place = self.first[:-1] + 2 * np.arange(len(counts))

    def written(self, players: _Integers, turns: _Integers) -> tuple[NDArray[Any], NDArray[Any]]:
        """Returns the range of message numbers that each of the `players` sends after it has made `turns` moves.

        The result is two arrays, with the start and the exclusive end of each range.
        """
        at = self._place[players] + turns
        return self._ends[at], self._ends[at + 1]

    def entries(self, numbers: _Integers) -> tuple[_Integers, _Integers]:
        """Looks up the inputs of the moves with the given `numbers`. An input is a message or a memory of messages.

        Returns two arrays with one element per input. The first is the input's index in the flat arrays, such as
        `sender` and `weight`. The second is the position in `numbers` of the move that uses the input.
        """
        return _ranges(self.entry[numbers], self.entry[numbers] + self.width[numbers])


def _alike(specs: Sequence[PlayerSpec], counts: _Integers, columns: _Integers) -> Iterator[_Integers]:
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
        yield from _parts(np.array(players))


def _parts(players: _Integers) -> list[_Integers]:
    return [players[k : k + _AT_ONCE] for k in range(0, len(players), _AT_ONCE)]


def _window_entries(
    by_graph: Sequence[Senders],
    lengths: _Integers,
    place: Mapping[Hashable, int],
    window: int,
    mailboxes: NDArray[np.int32],
    sizes: Array | None,
) -> tuple[Array, _Integers, Array, NDArray[Any]]:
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
    # For each graph and column: the sender, its α, and for a former edge the self-weight at its time.
    positions, alphas = np.zeros((len(logged), width), np.int64), np.zeros((len(logged), width))
    then = np.full_like(alphas, np.inf)
    for k, (senders, one) in enumerate(zip(by_graph, logged, strict=True)):
        positions[k, : len(one)], alphas[k, : len(one)] = [place[j] for j in one], list(one.values())
        if senders.former:
            former = islice(senders.former.values(), len(one) - len(senders.current))
            then[k, len(senders.current) : len(one)] = [own for _, own in former]
    own = np.array([senders.self_weight for senders in by_graph])
    own, positions, alphas, then = (np.repeat(x, lengths, axis=0) for x in (own, positions, alphas, then))

    sequences = stack_moves([np.empty((0, width * window), np.int32), mailboxes[:, : width * window]])
    held = (sequences >= 0).reshape(len(mailboxes), width, window)
    if sizes is not None:
        weights = (sizes[positions][..., None] * held).reshape(sequences.shape)
    else:
        weights = alphas[..., None] * (held / np.maximum(held.sum(axis=-1, keepdims=True), 1))
        weights = weights.reshape(sequences.shape)
        smallest = np.where(held.any(axis=-1), then, np.inf).min(axis=1, initial=np.inf)
        used = np.isfinite(smallest)  # the moves that use former edges
        own[used], factor = weights_with_former(own[used], smallest[used], weights[used].sum(axis=1))
        weights[used] *= factor[:, None]
    return own, np.repeat(positions, window, axis=1), weights, sequences


def _step_sizes(spec: PlayerSpec, learned: NDArray[np.bool_], owners: _Integers) -> Array:
    """Returns the step size η of each move of some players like `spec`. `owners` numbers the moves' players in order.

    A move without data to learn from has η = 0, and does not advance the schedule of a decreasing step size.
    """
    blank, taken = _is_blank(spec), np.cumsum(learned) - learned
    taken -= taken[np.flatnonzero(np.diff(owners, prepend=-1))][owners]
    sizes = np.array([spec.step.at(t - blank) if t >= blank else 1.0 for t in range(taken.max() + 1)])
    return np.asarray(sizes[taken] * learned, np.float64)


def _is_blank(spec: PlayerSpec) -> bool:
    """Returns whether a player is a black box without rows, whose first move replaces its untrained state."""
    return spec.family is None and not spec.rows


def _ranges(begin: _Integers, end: _Integers) -> tuple[_Integers, _Integers]:
    """Concatenates `range(begin[k], end[k])` for all k, and returns these integers and the index k of each integer."""
    counts = end - begin
    owners = np.repeat(np.arange(len(counts)), counts)
    return (end - np.cumsum(counts))[owners] + np.arange(len(owners)), owners


# --- applying the moves -----------------------------------------------------------------------------------------------


@final
class _States:
    """The mean and noise of all players, memories and unread messages, updated move by move.

    A state μ is E μ plus a weighted sum of the noise of all messages that contributed to it. Moves, messages and
    memories are weighted sums of states. Each state is therefore one row of `matrix`, and each move is one sparse
    product. A row has these columns:

    - the first `exact` columns: the standard deviation that each noise source contributes. These columns exist only if
      there are at most 4,096 sources. The sources are independent, so the sum of squares is Var μ, and the product of
      two rows is their covariance;
    - `histories`: R simulated realisations of all noise. They replace the columns of the individual sources if there
      are too many sources. They also give the fluctuation of the mean error over the players, whose errors are
      correlated;
    - `mean`: the d values of E μ.

    Without a random generator there is no noise, and only E μ is tracked. The first rows are the players, followed by
    the memories. Each remaining row holds a message, from the time it is sent until it is last read. The size of the
    matrix therefore depends on the number of messages in transit, not on the length of the run.
    """

    def __init__(self, game: Game, closed_form: ClosedForm, moves: _Moves, rng: np.random.Generator | None) -> None:
        self._moves, self.closed_form, self._rng = moves, closed_form, rng
        specs = [game.specs[player] for player in game.players]
        self._samples = np.array([spec.samples for spec in specs], np.float64)
        self._effective = self._samples if rng is None else effective_rows(game, closed_form)
        self._independent = np.array([not (spec.stratified or spec.balanced) for spec in specs])
        self.stratified_rows = int(np.median(self._samples)) if all(spec.stratified for spec in specs) else None
        self.balanced = any(spec.balanced for spec in specs)
        self._keeps = [spec.gossip.keeps for spec in specs]
        self._shares_rows = np.array([spec.stream is not None and spec.stream.shared for spec in specs])
        self._bits = rng is not None and is_of_bits(closed_form)
        noise = None if rng is None else drawing_noise(game, closed_form.family, closed_form.anchors)
        self._stream_deviations = None if noise is None else np.sqrt(np.diag(noise))
        self._loadings = np.zeros((len(specs), 0)) if noise is None else _shared_loadings(noise, self._shares_rows)
        self._readers = np.zeros(moves.message.max(initial=-1) + 1, np.int32)  # moves still to read each message
        np.add.at(self._readers, moves.message[moves.message >= 0], np.int32(1))
        self._received = [0] * len(moves.memories)  # messages that each memory has taken in

        sources = int((self._readers > 0).sum())  # each message that is read is a noise source
        # So is each subsampling of rows for a budget, and each draw of private rows.
        budgets = np.flatnonzero([keeps.budget is not None for keeps in self._keeps])
        entries, _ = moves.entries(_ranges(moves.first[budgets], moves.first[budgets + 1])[0])
        sources += int((moves.message[entries] >= 0).sum())
        sources += int(np.diff(moves.first)[[spec.stream is not None for spec in specs]].sum())
        turns = np.diff(moves.first)[self._shares_rows]  # the fastest player opens all shared sources of a turn
        sources += max(0, int(self._loadings.shape[1] * turns.max(initial=0) - turns.sum()))
        self.exact = sources if rng is not None and sources <= _MOST_EXACT else 0
        self.drawn = min([HISTORIES, *(count for above, count in _FEWER_HISTORIES.items() if len(specs) > above)])
        columns = 0 if rng is None else self.exact + self.drawn
        self.histories, self.mean = slice(self.exact, columns), slice(columns, None)
        self._used = 0  # columns of single sources that have been given out
        self._shared = dict[int, int]()  # turn → first column of the noise of shared streams

        n, d = closed_form.anchors.shape
        fixed = n + len(moves.memories)
        self.matrix = np.zeros((fixed + 2 * n, columns + d))
        self.matrix[:n, self.mean] = closed_form.start
        self._row = np.full(len(self._readers), -1, np.int32)  # of each message
        self._written = np.append(np.zeros(len(self._readers), bool), True)  # The last stands for "no message".
        self._free = list(range(fixed, fixed + 2 * n))

    def follow(self, records: _Integers) -> Iterator[tuple[_Integers, _Integers]]:
        """Applies all logged moves, and pauses whenever players reach a record, a time at which metrics were recorded.

        At each pause, the generator yields an array of these players and an array with the index of the record that
        each player has reached.

        The moves are not applied in chronological order. A state depends only on the player's previous state and on the
        messages that it reads, so players can move together as soon as the messages that they read are available.

        Arguments:
            records: the number of moves that each player had made at each of the T records, `[T, N]`.
        """
        moves, n, last = self._moves, len(self._samples), np.diff(self._moves.first)
        if len(records) == 0 or (records > last).any():
            raise ReplayError("the records refer to moves that are not in the log")
        turns, record = np.zeros((2, n), np.int64)  # of each player: moves so far, and its next record
        movers = np.arange(n)
        while True:
            for part in _parts(movers):
                self._write(part, turns[part])
            due = movers
            while True:  # a player is due at several records in a row if it made no move between them
                due = due[record[due] < len(records)]
                due = due[records[record[due], due] <= turns[due]]
                if not len(due):
                    break
                for part in _parts(due):
                    yield part, record[part]
                record[due] += 1
            if (record == len(records)).all():
                return
            # no player runs far ahead, as each of its unread messages takes a row
            movers = np.flatnonzero((turns < last) & (record <= record.min() + _AHEAD))
            entries, owners = moves.entries(moves.first[movers] + turns[movers])
            movers = np.delete(movers, owners[~self._written[np.maximum(moves.message[entries], -1)]])
            if not len(movers):  # in a consistent log, the earliest remaining move depends on no other
                raise ReplayError("a move read a message that, according to the log, was never sent")
            for part in _parts(movers):
                self._move(part, turns[part])
            turns[movers] += 1

    def _move(self, players: _Integers, turns: _Integers) -> None:
        """Applies the next move of the given players to their expected parameters E μ and to their noise.

        The update is μ ← c μ + a μ̂ + Σ_ℓ w_ℓ z_ℓ, where z_ℓ are the received messages. `_Moves` provides the weights
        c, a and w_ℓ.
        """
        from scipy.sparse import csr_array

        moves = self._moves
        numbers = moves.first[players] + turns
        entries, owners = moves.entries(numbers)
        filled = moves.message[entries] != -1
        entries, owners = entries[filled], owners[filled]
        codes = moves.message[entries]
        is_message = codes >= 0
        messages = codes[is_message]
        rows = len(self._samples) - 2 - codes  # memory e is coded as -2 - e, and has row N + e
        rows[is_message] = self._row[messages]
        if moves.memories:  # first, as the move learns from memories that hold the new messages already
            arrivals = np.column_stack([players[owners], moves.sender[entries], rows])[is_message]
            for listener, sender, row in arrivals.tolist():
                if (listener, sender) in moves.memories:
                    self._remember(listener, sender, self.matrix[row])
        starts = np.searchsorted(owners, np.arange(len(players) + 1))
        new = csr_array((moves.weight[entries], rows, starts), shape=(len(players), len(self.matrix))) @ self.matrix
        new += moves.kept[numbers, None] * self.matrix[players]
        new[:, self.mean] += moves.own[numbers, None] * self.closed_form.anchors[players]  # μ̂ has no noise
        self.matrix[players] = new
        if self._stream_deviations is not None:
            self._add_stream_noise(players, turns + 1, moves.own[numbers] * self._stream_deviations[players])
        # a message frees its row after its last reader
        np.subtract.at(self._readers, messages, np.int32(1))
        self._free += self._row[np.unique(messages[self._readers[messages] == 0])].tolist()

    def _remember(self, listener: int, sender: int, message: Array) -> None:
        """Adds a message to the memory that a receiver keeps of one sender.

        The memory is a uniform subsample of all rows received from that sender, and is represented by its mean.

        Whichever rows are kept, the expectation A of this mean is the mean of all messages. The t-th message z updates
        it by A ← A + (z − A) / t. Once the memory has reached its row budget, each message also adds noise, because new
        rows replace old ones at random.
        """
        memory, budget = self._moves.memories[listener, sender], self._keeps[listener].budget
        n, row, count = self._samples[sender], len(self._samples) + memory, self._received[memory]
        difference = message - self.matrix[row]
        self.matrix[row] += difference / (count + 1)
        self._received[memory] += 1
        if self._rng is not None and budget is not None and n * (count + 1) > budget:
            # The variance within the old rows is not tracked, so that of the new rows approximates it.
            variance = self.closed_form.family.variance(message[self.mean]).mean()
            apart = (difference[self.mean] ** 2).mean() + (self.sources(difference) ** 2).sum()
            if deviation := np.sqrt(choice_variance(budget, n * count, n, variance, variance, apart)):
                self._add_noise(np.array([row]), np.array([deviation]))

    def _write(self, players: _Integers, turns: _Integers) -> None:
        """Creates the messages that the given players send after `turns` moves.

        Each message is the sender's mean parameters μ plus sampling noise with the variance E V(μ) / n. Here V(μ) is
        the variance of one row, and n is the number of rows in the message.

        For stratified or rounded rows, n is the effective number of rows at the equilibrium.
        """
        messages, owners = _ranges(*self._moves.written(players, turns))
        self._written[messages] = True
        read = self._readers[messages] > 0  # a message that was lost or replaced would never free its row
        writers, messages = players[owners[read]], messages[read]
        while len(self._free) < len(messages):
            more = len(self.matrix) // 4 + 1
            self._free += range(len(self.matrix), len(self.matrix) + more)
            self.matrix = np.pad(self.matrix, ((0, more), (0, 0)))
        self._row[messages] = rows = np.array(self._free[len(self._free) - len(messages) :], np.int64)
        del self._free[len(self._free) - len(messages) :]
        self.matrix[rows] = states = self.matrix[writers]
        if self._rng is None or not len(rows):
            return
        mu = states[:, self.mean]
        if self._bits:  # V(μ) = μ − μ², so that E V(μ) = V(E μ) − Var μ
            variance = (mu.sum(axis=1) - np.einsum("ij,ij->i", mu, mu)) / mu.shape[1]
            variance -= self.variances(states) * self._independent[writers]  # already in the effective rows otherwise
        else:  # E V(μ) = V(E μ) in first order
            variance = self.closed_form.family.variance(mu).mean(axis=-1)
        self._add_noise(
            rows, np.sqrt(np.maximum(variance, 0.0) / self._effective[writers])
        )  # rounding can make the variance negative

    def _add_noise(self, rows: _Integers, deviations: Array) -> None:
        """Adds independent noise with the standard deviations `deviations` to the given rows of the state matrix.

        Each of the simulated realisations of the noise (histories) gets a new random sample. If noise sources are
        tracked exactly, each row also gets a new column that holds its standard deviation.
        """
        assert self._rng is not None  # without a generator there is no noise
        self.matrix[rows, self.histories] += deviations[:, None] * self._rng.standard_normal((len(rows), self.drawn))
        if self.exact:
            self.matrix[rows, self._used + np.arange(len(rows))] += deviations
            self._used += len(rows)

    def _add_stream_noise(self, players: _Integers, turns: _Integers, deviations: Array) -> None:
        """Adds the sampling noise of the private rows that the given players resample in a move.

        `turns` is the number of each player's move, and `deviations` is the standard deviation of each player's noise.
        """
        shared = self._shares_rows[players]
        if (alone := ~shared & (deviations > 0)).any():
            self._add_noise(players[alone], deviations[alone])
        # Shared streams have common sources for the t-th move of all players. They reach that move at different times,
        # so the histories are seeded by t, and the columns are remembered.
        count = self._loadings.shape[1]
        for turn in np.unique(turns[shared]).tolist():
            now = shared & (turns == turn)
            rows, added = players[now], deviations[now, None] * self._loadings[players[now]]
            normal = np.random.default_rng((_SHARED_SEED, turn)).standard_normal((count, self.drawn))
            self.matrix[rows, self.histories] += added @ normal
            if self.exact:
                if turn not in self._shared:
                    self._shared[turn], self._used = self._used, self._used + count
                self.matrix[rows, self._shared[turn] : self._shared[turn] + count] += added

    def sources(self, states: Array) -> Array:
        """Returns a noise vector for each row of `states`. The inner product of two vectors is the rows' covariance.

        Each row stands for a player, a memory or a message. The covariance is that of the noise in one statistic. It is
        exact if each noise source is tracked, and is otherwise estimated from simulated realisations of the noise.
        """
        return states[..., : self.exact] if self.exact else states[..., self.histories] / np.sqrt(self.drawn)

    def variances(self, states: Array) -> Array:
        """Returns the variance of the mean parameters μ, averaged over the statistics, for each row of `states`.

        `states` holds rows of `matrix`. Each row stands for a player, a memory or a message.
        """
        sources = self.sources(states)
        return np.asarray(np.einsum("ij,ij->i", sources, sources), np.float64)


def choice_variance(kept: float, before: float, n: float, within: Any, variance: Any, apart: Any) -> Any:
    """Returns the variance that random subsampling adds to a memory's mean if the memory has a row budget.

    The formula applies when n new rows arrive and the memory cannot keep them all.

    The number K of new rows among the R kept rows has a hypergeometric distribution. The other kept rows are a uniform
    subsample of the old rows.

    Arguments:
        kept: the number R of rows that the memory can keep. R is less than `before + n`.
        before: the number of rows received before.
        n: the number of new rows.
        within: the variance within the old rows.
        variance: the variance within the new rows.
        apart: the expected squared difference between the means of the old and the new rows.

    Source: Cochran, *Sampling techniques*, 1977, for the variance of a mean of rows drawn without replacement.
    """
    total, held = before + n, min(kept, before)
    chosen = kept * n / total  # E K
    spread = chosen * (1 - n / total) * (total - kept) / (total - 1)  # Var K
    square = spread + chosen**2  # E K²
    stay = kept - chosen - (kept**2 - 2 * kept * chosen + square) / held  # E (R − K)(1 − (R − K) / held)
    return np.maximum(stay * within + (chosen - square / n) * variance + spread * apart, 0.0) / kept**2


# --- the errors at the records ----------------------------------------------------------------------------------------


@final
class _Errors:
    """Collects each player's expected error at the records, which are the times at which a run recorded metrics.

    Let u = E μ − μ* be a player's bias, and ν its noise, which has the variance C in each statistic. The mean square
    error ‖u + ν‖²/d then has the mean ‖u‖²/d + C and the variance 2 C² tr Σ² + 4 C uᵀΣu / d. Here Σ is the covariance
    between statistics, scaled to trace 1. The terms with Σ are estimated from samples of the family, without forming
    the matrix. The attribute `_independent` is 1/tr Σ². The attribute `_directions`, `[d, R]`, holds random vectors
    ξ/d with E ξξᵀ = dΣ, whose products with u estimate uᵀΣu.

    The errors of different players are correlated. The fluctuation of the mean over players is therefore estimated from
    the same R histories for all players.
    """

    def __init__(
        self,
        states: _States,
        shape: tuple[int, ...],
        equilibrium: Callable[[int], Array] | None,
        vector: NDArray[Any] | None,
        since: int,
    ) -> None:
        self._states, self._equilibrium, self._since = states, equilibrium, since
        self._vector = None if vector is None else vector.conj()
        family, self._fixed = states.closed_form.family, states.closed_form.equilibrium
        typical = self._fixed.mean(axis=0)
        if states.balanced and isinstance(family, ClassConditional):
            # The noise lies in a sender's frequent classes, and the mean over players would spread it over all classes.
            typical = self._fixed[np.argmax((family.class_shares(self._fixed) ** 2).sum(axis=1))]
        rows = simulated_errors(family, typical, states.stratified_rows, balanced=states.balanced)
        scale = np.sqrt((rows**2).mean()) or 1.0
        self._independent, _ = _independent_statistics(rows)
        rng = np.random.default_rng(0)
        self._directions = (
            rows.T @ rng.standard_normal((SIMULATED, self._states.drawn)) / (np.sqrt(SIMULATED) * scale * rows.shape[1])
        )
        # at each record, of each player
        self._squares, self._variances, self._deviations = np.zeros((3, *shape))
        # at each record, of all players together: ‖ν‖², 2uᵀν, and u and ν along the mode
        self._noise, self._crossed = np.zeros((2, shape[0], self._states.drawn))
        self._path = np.zeros((shape[0], self._fixed.shape[1]), np.complex128)
        self._along = np.zeros((shape[0], self._states.drawn), np.complex128)
        # over all late records, of each player
        self._level = np.zeros_like(self._fixed)
        self._sources = np.zeros_like(states.sources(states.matrix[: len(self._fixed)]))

    def add(self, players: _Integers, at: _Integers) -> None:
        """Stores the current expected errors of the given players. `at` gives the record number of each player."""
        states = self._states.matrix[players]
        variances = self._states.variances(states)
        noise, expected = states[:, self._states.histories], states[:, self._states.mean]
        if (late := at >= self._since).any():
            # Sum the sources rather than the variances, because the noise of successive records is correlated.
            self._sources[players[late]] += self._states.sources(states[late])
            self._level[players[late]] += expected[late]
        if self._equilibrium is None:
            errors = expected - self._fixed[players]
        else:
            errors = expected.copy()
            for k in np.unique(at).tolist():
                errors[at == k] -= self._equilibrium(k)[players[at == k]]
        bias = (errors**2).mean(axis=1)
        crossed = np.zeros((len(players), self._states.drawn))
        # Skip the product once the initial error has decayed. The negation lets the NaN of absent players through.
        if (biased := ~(bias <= _NEGLIGIBLE * variances)).any():
            crossed[biased] = errors[biased] @ self._directions
        cross_variance = 4 * variances * (crossed**2).mean(axis=1)  # 4 C uᵀΣu / d
        self._squares[at, players] = bias + variances
        self._variances[at, players] = np.where(np.isnan(bias), np.nan, variances)
        self._deviations[at, players] = np.sqrt(2 * variances**2 / self._independent + cross_variance)
        here = ~np.isnan(bias)  # absent players have no target
        for k in np.unique(at[here]):
            now = here & (at == k)
            self._noise[k] += np.einsum("ij,ij->j", noise[now], noise[now])
            self._crossed[k] += 2 * np.einsum("ij,ij->j", noise[now], crossed[now])
            if self._vector is not None:
                self._path[k] += self._vector[players[now]] @ errors[now]
                self._along[k] += self._vector[players[now]] @ noise[now]

    def replay(self) -> Replay:
        """Returns a `Replay` that holds the collected errors.

        `add` must have been called for every player and every time at which the run recorded metrics.
        """
        present = (~np.isnan(self._squares)).sum(axis=1, keepdims=True)
        late = len(self._squares) - self._since
        # One statistic fluctuates more than the mean of all, by the root of the effective number of statistics.
        strayed = (self._noise - self._noise.mean(axis=1, keepdims=True)) / np.sqrt(self._independent)
        sources = self._sources / late
        result = Replay(
            self._squares,
            self._variances,
            self._deviations,
            (strayed + self._crossed) / np.maximum(present, 1),
            level=self._level / late,
            covariance=sources @ sources.T if len(sources) <= _MOST_COVARIED else None,
            drawn=np.inf if self._states.exact else self._states.drawn,
            sampling=None if self._states.exact else self._noise / np.maximum(present, 1),
        )
        if self._vector is None:
            return result
        amplitudes = np.linalg.norm(self._path, axis=1)
        size = len(self._directions)
        # To first order, only noise along the path changes its length, and Σ gives the size of that noise.
        scale = np.sqrt((np.abs(self._path @ self._directions) ** 2).mean(axis=1)) * size
        scale /= np.maximum(amplitudes, np.finfo(float).tiny)
        noise = np.sqrt((np.abs(self._along) ** 2).mean(axis=1) * size)
        return replace(result, amplitudes=amplitudes, along=self._along.real * scale[:, None], noise=noise)


def independent_statistics(
    family: ExponentialFamily,
    mu: Array,
    unit: Array | float = 1.0,
    stratified_rows: int | None = None,
    *,
    balanced: bool = False,
) -> tuple[float, float]:
    """Returns two effective degrees of freedom for a family's mean square sampling error.

    The first number, (tr V)² / tr V², matches the variance of the mean square. The second number, (tr V²)³ / (tr V³)²,
    matches its skewness. The covariance V of the statistics is estimated from 400 rows of p_μ, or from 400 messages of
    `stratified_rows` rows. `unit` is the scale of each statistic. Both `mu` and `unit` have the shape `[size]`.
    With `balanced`, V is that of class-balanced messages.

    Source: Pearson, *Note on an approximation to the distribution of non-central χ²*, 1959, for the second value.
    """
    return _independent_statistics(simulated_errors(family, mu, stratified_rows, balanced=balanced) / unit)


def _independent_statistics(rows: Array) -> tuple[float, float]:
    gram = rows @ rows.T
    trace, size = float(np.trace(gram)) / SIMULATED, float(rows.shape[1])
    np.fill_diagonal(gram, 0.0)  # only products of different rows estimate tr V² and tr V³ without bias
    pairs = float((gram**2).sum()) / (SIMULATED * (SIMULATED - 1))
    triples = float(((gram @ gram) * gram).sum()) / (SIMULATED * (SIMULATED - 1) * (SIMULATED - 2))
    steady = min(max(trace**2 / pairs, 1.0), size) if pairs > 0 else size
    return steady, min(max(pairs**3 / triples**2, 1.0), steady) if triples > 0 else steady


def _shared_loadings(noise: Array, shared: NDArray[np.bool_]) -> Array:
    """Splits the noise of shared streams into K independent sources, and returns their weights L, `[N, K]`.

    `noise` is the result of `drawing_noise`. L Lᵀ is its correlation matrix among the players of the mask `shared`.
    """
    deviations = np.sqrt(np.diag(noise))
    shared = shared & (deviations > 0)
    values, vectors = np.linalg.eigh(noise[np.ix_(shared, shared)] / np.outer(deviations[shared], deviations[shared]))
    kept = values > _NEGLIGIBLE * values.sum()
    loadings = np.zeros((len(noise), kept.sum()))
    loadings[shared] = vectors[:, kept] * np.copysign(np.sqrt(values[kept]), vectors[:, kept].sum(axis=0))
    return loadings
