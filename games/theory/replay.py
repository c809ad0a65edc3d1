"""What theory expects of one run, given the order of its moves and the messages that each move learned from.

A formula for clocks and delays can only approximate that; of a realised schedule mean and variance of every player's
error follow exactly, move by move (docs/theory.md). It holds for every engine, network and order of moves, as long as
these do not depend on what the messages say.

Players write down their moves in a `MoveLog`. `replay` makes them again with what theory knows of a state in the place
of a model: `_Moves` says what each move learns from, `_States` makes the moves, and `_Errors` gathers what is expected
at the records.
"""

from array import array
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, final

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ..families.base import Array, ExponentialFamily
from ..game import Game, drawing_noise, heard_by, own_rows, rows_held
from ..player_spec import Memory, PlayerSpec
from .equilibrium import ClosedForm, is_of_bits

_HISTORIES = 256
"""Random histories from which standard errors are taken."""

_MOST_EXACT = 4096
"""Messages up to whose number the noise of each is followed alone; of more, histories of all of them are drawn."""

_MOST_MOVES = 2_000_000
"""Moves up to whose number a run is replayed."""

_AHEAD = 8
"""Records by which one player may be ahead of another."""

_MOST_UNSAID = 100_000
"""Messages that a player may have written since its last move on record."""

_NEGLIGIBLE = 1e-12
"""Share of the variance of the noise below which a squared error of the mean is of no account."""

_SHARED = 7
"""Of the random numbers that stand for rows which all draw alike."""

_ROWS = 400
"""Rows from which the number of independent statistics is estimated."""


class ReplayError(ValueError):
    """A run that cannot be replayed; the message says why.

    Not `NoClosedFormError`: the game may have an equilibrium in closed form.
    """


def stack_moves(parts: Sequence[NDArray[np.int32]]) -> NDArray[np.int32]:
    """Rows of several logs of one player as one array; those of fewer neighbours end in -1."""
    width = max((part.shape[1] for part in parts), default=3)
    made = np.full((sum(map(len, parts)), width), -1, np.int32)
    end = 0
    for part in parts:
        begin, end = end, end + len(part)
        made[begin:end, : part.shape[1]] = part
    return made


@final
class MoveLog:
    """The moves of every player, and the messages that each move learned from.

    A move is a row of whole numbers of 4 bytes: its number, from 1, the number of the graph in force, how many messages
    the player had written before, and the sequence numbers of those that it learned from, of each neighbour in the
    order of the game as many as its memory holds, newest first; -1 stands for none. A player that drops no message for
    its age has of each neighbour the count of those that are new, and then their numbers.

    Arguments:
        players: their number.

    Attributes:
        lack: why moves are missing, in words; empty while none are.
    """

    def __init__(self, players: int) -> None:
        self._numbers = [array("i") for _ in range(players)]
        self._widths = [2] * players
        self._made = [0] * players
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
            again = self._made[player] + 1 - int(rows[0, 0])
            if again or rows.shape[1] - 1 != self._widths[player]:
                rows = self._continued(player, rows, again)
            self._numbers[player].frombytes(rows[:, 1:].tobytes())
            self._made[player] += len(rows)
            self._moves += len(rows)
            if self._moves > _MOST_MOVES:
                self._give_up(f"the run has more than {_MOST_MOVES:,} moves")

    def _continued(self, player: int, rows: NDArray[np.int32], again: int) -> NDArray[np.int32]:
        """The rows that are new, as wide as those that are known; the first `again` of them must be known already."""
        width = max(self._widths[player], rows.shape[1] - 1)
        known, rows = (
            np.pad(part, ((0, 0), (0, size - part.shape[1])), constant_values=-1)
            for part, size in ((self.of(player), width), (rows, width + 1))
        )
        self._widths[player], self._numbers[player] = width, array("i", known.tobytes())
        repeated = known[len(known) - again :][: len(rows)] if again > 0 else known[:0]
        if again < 0 or not np.array_equal(repeated, rows[:again, 1:]):
            self._give_up("a player was taken back to a checkpoint, and not all of its moves are known")
            return rows[:0]
        return rows[again:]

    def _give_up(self, why: str) -> None:
        self.lack, self._numbers = why, [array("i") for _ in self._numbers]

    def of(self, player: int) -> NDArray[np.int32]:
        """The moves of a player without their numbers: `[moves, 2 + heard]`."""
        return np.array(self._numbers[player], np.int32).reshape(-1, self._widths[player])


@dataclass(frozen=True, eq=False)
class Replay:
    """The error that theory expects of a run of N players at T records, given its schedule; NaN for absent players.

    Arguments:
        squares: expected mean square over the statistics of μ_i − μ*_i, `[T, N]`.
        variances: the part of it that is noise, `[T, N]`; the rest is what is left of the start.
        deviations: standard deviation of the mean square, `[T, N]`.
        histories: deviations of the mean over players from its expectation in random histories, `[T, R]`.
        amplitudes: expected amplitude of the error along the mode, `[T]`; None without mode.
        along: deviations of that amplitude in the same histories, `[T, R]`.
        noise: root mean square of the noise along the mode, `[T]`.
        level: E μ, mean over the late records, `[N, d]`.
        covariance: of the noise of one statistic, mean over the same records, `[N, N]`.
        drawn: histories from which `covariance` is estimated; infinite where it is exact.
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

    @property
    def together(self) -> Array:
        """Expected mean square error of all players that are present, `[T]`."""
        mean: Array = np.nanmean(self.squares, axis=1)
        return mean

    def band(self, player: int | None = None, *, width: float = 2.0) -> tuple[Array, Array, Array]:
        """Root mean square error expected, and the limits of `width` standard deviations around it: `[T]` each.

        Arguments:
            player: number of the player; None for all together.
            width: in standard deviations.
        """
        if player is None:
            squares, deviations = self.together, self.histories.std(axis=1)
        else:
            squares, deviations = self.squares[:, player], self.deviations[:, player]
        low, high = squares - width * deviations, squares + width * deviations
        return np.sqrt(squares), np.sqrt(np.maximum(low, 0.0)), np.sqrt(high)

    def mean(self, late: NDArray[np.bool_]) -> tuple[float, float]:
        """Mean square error of all players expected over some of the records, and the standard deviation of it."""
        return float(self.together[late].mean()), float(self.histories[late].mean(axis=0).std())

    def part(self, records: NDArray[np.intp], players: NDArray[np.bool_]) -> "Replay":
        """The same of some records and of the players that are present in all of them."""
        each = {name: getattr(self, name)[np.ix_(records, players)] for name in ("squares", "variances", "deviations")}
        rest = {name: getattr(self, name) for name in ("histories", "amplitudes", "along", "noise")}
        known = {name: found[records] for name, found in rest.items() if found is not None}
        return Replay(**each, **known)


def replay(
    game: Game,
    log: MoveLog,
    records: NDArray[np.int64],
    *,
    graphs: "Sequence[nx.DiGraph[Any]]" = (),
    equilibrium: Callable[[int], Array] | None = None,
    closed_form: ClosedForm | None = None,
    vector: NDArray[Any] | None = None,
    since: int = 0,
    seed: int = 0,
) -> Replay:
    """Follows mean and variance of every player's error through the moves of a run.

    With s(ℓ) the state in which message ℓ was written, move m of player i, which keeps c of its last state, makes
    E μ_m = c E μ_m⁻ + a μ̂_i + Σ_ℓ w_ℓ E μ_s(ℓ), and the noise of each message, of variance E V(μ_s(ℓ)) / n_j, goes the
    same way. Up to 4,096 messages the noise of each is followed alone, which is exact. Of more, 256 histories of the
    noise of one statistic are drawn. Moves that know nothing of each other are made at once.

    Arguments:
        records: moves that each player had made at each record, `[T, N]`.
        graphs: graphs of all players that took over from each other; that of the game by default.
        equilibrium: number of a record → the μ* that its errors are taken from, `[N, d]`, NaN for absent players;
            that of the game by default.
        closed_form: `ClosedForm.of(game)`, where the caller has it already.
        vector: of a mode, `[N]`, along which the error is followed too; see `prediction.Mode`.
        since: number of the first late record.
        seed: of the histories.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
        ReplayError: moves are missing, or messages were weighted by what they say.
    """
    closed_form = closed_form or ClosedForm.of(game)
    if any(game.specs[player].commons for player in game.players) and not is_of_bits(closed_form):
        raise ReplayError("the rows of a commons vary in a way that their mean does not tell")
    states = _States(game, closed_form, _Moves(game, graphs or (game.graph,), log), np.random.default_rng(seed))
    errors = _Errors(states, records.shape, equilibrium, vector, since)
    for players, at in states.follow(records):
        errors.add(players, at)
    return errors.replay()


def expected_means(game: Game, log: MoveLog, records: NDArray[np.int64], closed_form: ClosedForm) -> Array:
    """The deterministic part of a replay: E μ of each player at each record, `[T, N, d]`.

    Arguments, Raises as `replay`.
    """
    states = _States(game, closed_form, _Moves(game, (game.graph,), log), None)
    found = np.zeros((*records.shape, closed_form.anchors.shape[1]))
    for players, at in states.follow(records):
        found[at, players] = states.expected(states.of(players))
    return found


@final
class _Moves:
    """The moves of all players in flat arrays: what each keeps and learns from, with which weights.

    The moves of a player follow each other, and so do the entries of a move: one for each message that it learns from.
    Messages are numbered too, those of a player in the order in which they were written.

    A memory that forgets nothing for its age (`accumulate`, or a budget of rows) would make moves ever longer. It is
    therefore a state of its own, the mean of what it holds, which takes in each message once; moves have one entry for
    the whole of it.

    Attributes:
        first: number of each player's first move, `[N + 1]`.
        kept: c, the share of the last state that a move keeps, `[M]`.
        own: a, the weight of the private rows, `[M]`.
        entry: number of each move's first entry, `[M + 1]`.
        sender: j, of an entry.
        weight: w_ℓ, of an entry.
        message: ℓ, the number of the message of an entry; -1 for none, and -2 - e for memory e.
        memories: listener, sender and budget of each memory that forgets nothing for its age.
        news: number of a move → what comes to such memories before it: number of the memory, messages that it has
            taken in already, and the new ones.
    """

    def __init__(self, game: Game, graphs: "Sequence[nx.DiGraph[Any]]", log: MoveLog) -> None:
        specs = [game.specs[player] for player in game.players]
        if any(spec.defence is not None for spec in specs):
            raise ReplayError("players with a defence weight messages by what they say, which no schedule tells")
        if any(spec.verifier is not None for spec in specs):
            raise ReplayError("players with a verifier choose rows by what they say, which no schedule tells")
        if log.lack:
            raise ReplayError(log.lack)
        rows = [log.of(k) for k in range(len(specs))]
        place, private_rows = {player: k for k, player in enumerate(game.players)}, own_rows(game)
        self.first = np.cumsum([0, *map(len, rows)])
        self.memories: list[tuple[int, int, int | None]] = []
        news: dict[int, list[tuple[int, int, list[int]]]] = {}
        own, total, eta = np.zeros((3, self.first[-1]))
        none = np.empty(0, np.int64)
        entries: list[tuple[NDArray[Any], ...]] = [(none, none, none.astype(np.float64), none)]
        for i, (player, spec) in enumerate(zip(game.players, specs, strict=True)):
            keeps, moves = spec.gossip.keeps, slice(self.first[i], self.first[i + 1])
            by_rows = spec.gossip.weights == "rows"
            for begin, end in _pieces(rows[i][:, 0]):  # on one graph each
                part, graph = rows[i][begin:end], graphs[rows[i][begin, 0]]
                private, heard = heard_by(graph, player, spec.gossip)
                if by_rows:  # each message counts by its rows
                    private = float(private_rows[i] * (private > 0))
                    heard = {j: float(game.specs[j].samples) for j in heard}
                alphas = {place[j]: heard[j] for j in sorted(heard, key=place.__getitem__)}
                if keeps.window is not None:
                    sender, weight, sequence = _windows(alphas, keeps.window, part, by_rows=by_rows)
                elif end - begin < len(rows[i]):
                    raise ReplayError("players keep what they heard while the graph changes")
                else:
                    memories = range(len(self.memories), len(self.memories) + len(alphas))
                    self.memories += [(i, j, keeps.budget) for j in alphas]
                    memory = keeps if by_rows else None
                    sender, weight, sequence = _remembered(alphas, memories, part, self.first[i], news, memory)
                if spec.rows:
                    own[moves][begin:end] = private
                total[moves][begin:end] = own[moves][begin:end] + weight.sum(axis=1)
                entries.append((np.full(len(part), weight.shape[1]), sender, weight, sequence))
            eta[moves] = _step_sizes(spec, total[moves] > 0)
        counts, self.sender, weights, sequences = (
            np.concatenate([part.reshape(-1) for part in parts]) for parts in zip(*entries, strict=True)
        )
        scale = eta / np.where(total > 0, total, 1.0)  # neighbours not yet heard leave their weight to the others
        self.kept, self.own, self.weight = 1 - eta, own * scale, weights * np.repeat(scale, counts)
        self.entry = np.concatenate([[0], counts]).cumsum()
        self._number(sequences, rows, news)

    def _number(
        self,
        sequence: NDArray[np.int64],
        rows: list[NDArray[np.int32]],
        news: dict[int, list[tuple[int, int, list[int]]]],
    ) -> None:
        """Numbers the messages of all players, from their numbers among those of their sender."""
        said = np.zeros(len(rows), np.int64)  # the messages of each that are ever read
        np.maximum.at(said, self.sender, sequence + 1)
        if (said > np.array([row[-1, 1] if len(row) else 0 for row in rows]) + _MOST_UNSAID).any():
            raise ReplayError("a player was restarted, or numbers its messages as it likes")
        numbers = np.cumsum([0, *said])
        self.message = np.where(sequence >= 0, numbers[self.sender] + sequence, sequence)
        self.news = {
            move: [(e, before, numbers[self.memories[e][1]] + np.array(new)) for e, before, new in found]
            for move, found in news.items()
        }
        # player i writes messages _ends[k]…_ends[k + 1] - 1 after k moves, k counted from place first[i] + 2i
        bounds = zip(rows, numbers[:-1], numbers[1:], strict=True)
        ends = [np.concatenate([[low], np.minimum(low + row[:, 1], high), [high]]) for row, low, high in bounds]
        self._ends, self._place = np.concatenate(ends).astype(np.int64), self.first[:-1] + 2 * np.arange(len(rows))

    def written(self, made: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """The first message that each player writes after `made` moves, `[N]`, and the first one after those."""
        at = self._place + made
        return self._ends[at], self._ends[at + 1]

    def entries(self, numbers: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """The entries of some moves, one move after the other, and how many each has."""
        return _ranges(self.entry[numbers], self.entry[numbers + 1])


def _pieces(values: NDArray[Any]) -> list[tuple[int, int]]:
    """Where each run of equal values begins and ends."""
    cuts = [0, *(np.flatnonzero(np.diff(values)) + 1).tolist(), len(values)]
    return list(pairwise(cuts)) if len(values) else []


def _step_sizes(spec: PlayerSpec, learned: NDArray[np.bool_]) -> Array:
    """η of each move of a player, 0 where it `learned` nothing, as no message was there."""
    # a black box without rows has learned nothing before its first move, and keeps nothing of that
    blank = spec.family is None and not spec.rows
    taken: list[int] = (np.cumsum(learned) - learned).tolist()
    return np.array([spec.step.at(t - blank) if t >= blank else 1.0 for t in taken]) * learned


def _ranges(begin: NDArray[np.int64], end: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """All whole numbers from each `begin` to below its `end`, one range after the other, and their lengths."""
    counts = end - begin
    ends = np.cumsum(counts)
    return np.repeat(begin - ends + counts, counts) + np.arange(ends[-1]), counts


def _windows(
    alphas: dict[int, float], window: int, part: NDArray[np.int32], *, by_rows: bool
) -> tuple[NDArray[np.int64], Array, NDArray[Any]]:
    """Senders, weights and numbers of what a mailbox of the newest messages held at some moves, `[moves, entries]`.

    Arguments:
        alphas: number of each neighbour → α.
        window: messages of each that are kept.
        part: the moves, as in `MoveLog.of`.
        by_rows: whether α is the weight of each message, and not that of all messages of a neighbour.
    """
    numbers = part[:, 2 : 2 + len(alphas) * window]
    known = (numbers >= 0).reshape(len(part), len(alphas), window)
    # the messages of a neighbour count alike
    shares = known / (1 if by_rows else np.maximum(known.sum(axis=-1, keepdims=True), 1))
    weights = np.array(list(alphas.values()), np.float64)[:, None] * shares
    senders = np.repeat(np.array(list(alphas), np.int64), window)
    return np.broadcast_to(senders, numbers.shape), weights.reshape(numbers.shape), numbers


def _remembered(
    alphas: dict[int, float],
    memories: range,
    part: NDArray[np.int32],
    first: int,
    news: dict[int, list[tuple[int, int, list[int]]]],
    counted: Memory | None,
) -> tuple[NDArray[np.int64], Array, NDArray[np.int64]]:
    """The same of a player whose memories forget nothing for its age, and what comes to them, into `news`.

    Each new message has an entry of weight 0 too: it must be written before the move is made, and be kept until then.

    Arguments:
        alphas, part: as in `_windows`.
        memories: their numbers, one for each neighbour.
        first: number of the first of these moves.
        news: see `_Moves`.
        counted: the memory, where a neighbour counts by the rows that are kept of it, and α is those of a message.
    """
    known, rows = dict.fromkeys(memories, 0), []
    for move, row in enumerate(part[:, 2:].tolist(), first):
        entries, at = list[tuple[int, float, int]](), 0
        for e, (j, alpha) in zip(memories, alphas.items(), strict=True):
            new = row[at + 1 : at + 1 + row[at]]  # a row has the count of the new ones, and then their numbers
            at += 1 + row[at]
            if new:
                news.setdefault(int(move), []).append((e, known[e], new))
                known[e] += len(new)
            entries += [(j, 0.0, number) for number in new]
            weight = alpha if counted is None else float(rows_held(counted, known[e], alpha))
            entries += [(j, weight, -2 - e)] if known[e] else []
        rows.append(entries)
    width = max(map(len, rows), default=0)
    whole = np.array([row + [(0, 0.0, -1)] * (width - len(row)) for row in rows], np.float64)
    whole = whole.reshape(len(rows), width, 3)
    return whole[..., 0].astype(np.int64), whole[..., 1], whole[..., 2].astype(np.int64)


@final
class _States:
    """What is known of all players, of their memories and of the messages still to be read, as moves change it.

    A state μ is random: it is E μ plus the noise of all messages that went into it, each with the weight with which it
    came through. Moves, messages and memories are weighted sums of states, so that one row of numbers a state, and one
    sparse product a move, follow all of it at once. A row of `_state` has these columns:

    - for each single message, where there are no more than 4,096, the standard deviation that its noise has here. The
      noise of different messages is independent, so that the sum of squares is Var μ, and the product of two rows their
      covariance;
    - 256 histories, in each of which all noise was drawn at random. They take the place of single messages where these
      are too many, and tell how far the mean over players strays, whose errors depend on each other;
    - E μ, d numbers.

    Without a random stream there is no noise, and E μ alone is followed. The first rows are the players, then come the
    memories; the others belong to whichever message needs one, from when it is written until it was read for the last
    time. So the size follows what is on its way, not the length of the run.
    """

    def __init__(self, game: Game, closed_form: ClosedForm, moves: _Moves, rng: np.random.Generator | None) -> None:
        self._moves, self.closed_form, self._rng = moves, closed_form, rng
        self._samples = np.array([game.specs[p].samples for p in game.players], np.float64)
        self._bits = rng is not None and is_of_bits(closed_form)
        self._readers = np.bincount(moves.message[moves.message >= 0])  # moves that are still to read each message
        choices = sum(
            len(new) for come in moves.news.values() for e, _, new in come if moves.memories[e][2] is not None
        )
        self._streams = [game.specs[p].stream for p in game.players]
        noise = drawing_noise(game, closed_form.family, closed_form.anchors)
        self._drawn = None if noise is None else np.sqrt(np.diag(noise))
        draws = sum(int(n) for n, one in zip(np.diff(moves.first), self._streams, strict=True) if one is not None)
        # what makes noise: messages, random choices of rows, and private rows that are drawn anew
        sources = int((self._readers > 0).sum()) + choices + draws
        self._single = sources if rng is not None and sources <= _MOST_EXACT else 0
        self._columns = 0 if rng is None else self._single + _HISTORIES
        self._used = 0  # columns of single messages that have been given out
        self._shared = dict[int, int]()  # number of a move → column of the noise of rows that all draw alike
        n, d = closed_form.anchors.shape
        kept = n + len(moves.memories)
        self._state = np.zeros((kept + 2 * n, self._columns + d))
        self._state[:n, self._columns :] = closed_form.start
        self._row = np.full(len(self._readers), -1)  # of each message
        self._free = list(range(kept, kept + 2 * n))

    def follow(self, records: NDArray[np.int64]) -> Iterator[tuple[NDArray[np.int64], NDArray[np.int64]]]:
        """Makes the moves; stops whenever players are as they were at a record, and says which, and at which record.

        The order of moves is not that of time: all players whose messages are there move at once, which gives the
        same states. No player runs far ahead, as each unread message takes memory.

        Arguments:
            records: moves that each player had made at each record, `[T, N]`.
        """
        moves, n, last = self._moves, len(self._samples), np.diff(self._moves.first)
        if len(records) == 0 or (records > last).any():
            raise ReplayError("there are records of moves that are not known")
        made, seen = np.zeros((2, n), np.int64)  # moves and records that are behind each player
        going = np.arange(n)
        while True:
            self._write(going, made)
            due = going  # a player may be due at several records in a row, if it made no move between them
            while len(due := due[seen[due] < len(records)]) and len(due := due[records[seen[due], due] <= made[due]]):
                yield due, seen[due]
                seen[due] += 1
            if (seen == len(records)).all():
                return
            going = np.flatnonzero((made < last) & (seen <= seen.min() + _AHEAD))
            entries, counts = moves.entries(moves.first[going] + made[going])
            unwritten = moves.message[entries] >= moves.written(made)[1][moves.sender[entries]]
            going = going[np.bincount(np.repeat(np.arange(len(going)), counts)[unwritten], minlength=len(going)) == 0]
            if not len(going):
                raise ReplayError("a message was read that nobody wrote, as far as is known")
            self._move(going, made)
            made[going] += 1

    def _move(self, players: NDArray[np.int64], made: NDArray[np.int64]) -> None:
        """The next move of some players: μ ← c μ + a μ̂ + Σ_ℓ w_ℓ z_ℓ, for E μ and for all noise alike."""
        from scipy.sparse import csr_array

        moves = self._moves
        number = moves.first[players] + made[players]
        for one in number.tolist() if moves.news else ():
            for e, before, new in moves.news.get(one, ()):
                self._remember(e, before, new)
        entries, heard = moves.entries(number)
        messages, weights = moves.message[entries], moves.weight[entries]
        real = messages != -1
        count = np.bincount(np.repeat(np.arange(len(players)), heard)[real], minlength=len(players))
        # memory e is coded as -2 - e, and has row N + e of the state
        rows = len(self._samples) - 2 - messages
        rows[messages >= 0] = self._row[messages[messages >= 0]]
        rows = rows[real]
        learned = csr_array(
            (weights[real], rows, np.concatenate([[0], np.cumsum(count)])), shape=(len(players), len(self._state))
        )
        new = learned @ self._state
        new += moves.kept[number, None] * self._state[players]
        new[:, self._columns :] += moves.own[number, None] * self.closed_form.anchors[players]
        self._state[players] = new
        if self._drawn is not None and self._rng is not None:
            self._draw_rows(players, made[players] + 1, moves.own[number] * self._drawn[players])
        # a message frees its row after its last reader
        messages = messages[messages >= 0]
        np.subtract.at(self._readers, messages, 1)
        self._free += self._row[np.unique(messages[self._readers[messages] == 0])].tolist()

    def _remember(self, memory: int, before: int, new: NDArray[np.int64]) -> None:
        """Adds new messages to what a listener keeps of a sender, the mean of an even choice of all rows heard.

        Its expectation is the mean of all messages, A ← A + (z − A) / t, whichever rows are kept. A full budget makes
        noise of its own, as new rows drive out old ones at random.
        """
        _, sender, budget = self._moves.memories[memory]
        n, place = self._samples[sender], len(self._samples) + memory
        for count, message in enumerate(self._row[new].tolist(), before):
            old, came, added = self._state[place], self._state[message], 0.0
            if self._rng is not None and budget is not None and n * (count + 1) > budget:
                variance = self.closed_form.family.variance(came[self._columns :]).mean()
                between = came - old
                noise = between[: self._single] if self._single else between[: self._columns] / np.sqrt(_HISTORIES)
                apart = (between[self._columns :] ** 2).mean() + (noise**2).sum()
                added = np.sqrt(choice_variance(budget, n * count, n, variance, variance, apart))
            self._state[place] = old + (came - old) / (count + 1)
            if added:
                self._make_noise(np.array([place]), np.array([added]))

    def _write(self, players: NDArray[np.int64], made: NDArray[np.int64]) -> None:
        """The messages that players write after `made` moves, as far as they are read: their states, with new noise."""
        begin, end = self._moves.written(made)
        messages, count = _ranges(begin[players], end[players])
        read = self._readers[messages] > 0
        writers, messages = np.repeat(players, count)[read], messages[read]
        while len(self._free) < len(messages):
            size = len(self._state)
            self._state = np.concatenate([self._state, np.zeros_like(self._state)])
            self._free += range(size, 2 * size)
        self._row[messages] = rows = np.array([self._free.pop() for _ in messages], np.int64)
        self._state[rows] = states = self.of(writers)
        if self._rng is not None and len(rows):
            self._make_noise(rows, np.sqrt(self._row_variance(states) / self._samples[writers]))

    def _make_noise(self, rows: NDArray[np.int64], deviations: Array) -> None:
        """Adds noise that is independent of all else to rows of the state: in every history, and as a single source."""
        assert self._rng is not None  # without it there is no noise
        drawn = self._rng.standard_normal((len(rows), _HISTORIES))
        self._state[rows, self._single : self._columns] += deviations[:, None] * drawn
        if self._single:
            self._state[rows, self._used + np.arange(len(rows))] += deviations
            self._used += len(rows)

    def _draw_rows(self, players: NDArray[np.int64], turns: NDArray[np.int64], deviations: Array) -> None:
        """Adds the noise of private rows that each move draws anew; of those that are shared it is one for all.

        Arguments:
            turns: the number of each player's move.
            deviations: standard deviation of what it adds to each.
        """
        shared = np.array([one is not None and one.shared for one in (self._streams[k] for k in players)])
        alone = ~shared & (deviations > 0)
        if alone.any():
            self._make_noise(players[alone], deviations[alone])
        for turn in np.unique(turns[shared]).tolist():
            rows, added = players[shared & (turns == turn)], deviations[shared & (turns == turn)]
            drawn = np.random.default_rng((_SHARED, turn)).standard_normal(_HISTORIES)
            self._state[rows, self._single : self._columns] += added[:, None] * drawn
            if self._single:
                if turn not in self._shared:
                    self._shared[turn], self._used = self._used, self._used + 1
                self._state[rows, self._shared[turn]] += added

    def _row_variance(self, states: Array) -> Array:
        """E V(μ), the variance of a row that players in these states write, a mean over statistics.

        Of bits it is V(E μ) − Var μ, of others V(E μ) in first order.
        """
        mu = self.expected(states)
        if self._bits:
            found = (mu.sum(axis=1) - np.einsum("ij,ij->i", mu, mu)) / mu.shape[1] - self.variances(states)
        else:
            found = self.closed_form.family.variance(mu).mean(axis=-1)
        return np.asarray(np.maximum(found, 0.0), np.float64)  # rounding may lead below 0

    def of(self, players: NDArray[np.int64]) -> Array:
        """The states of players, for the methods below: `[players, …]`."""
        return np.asarray(self._state[players], np.float64)

    def expected(self, states: Array) -> Array:
        """E μ, `[players, d]`."""
        return states[:, self._columns :]

    def noise(self, states: Array) -> Array:
        """The noise of one statistic in random histories, `[players, 256]`."""
        return states[:, self._single : self._columns]

    def sources(self, states: Array) -> Array:
        """Rows whose products are covariances of the noise of one statistic: by single messages, or by histories."""
        return states[:, : self._single] if self._single else self.noise(states) / np.sqrt(_HISTORIES)

    def variances(self, states: Array) -> Array:
        """Var μ, a mean over statistics: `[players]`."""
        found = self.sources(states)
        return np.asarray(np.einsum("ij,ij->i", found, found), np.float64)

    @property
    def drawn(self) -> float:
        """Histories that stand for all noise; infinite where each message is followed."""
        return np.inf if self._single else _HISTORIES


@final
class _Errors:
    """What is expected of the errors at the records, gathered player by player.

    With u = E μ − μ* and noise ν of variance C in each statistic, ‖u + ν‖²/d has the mean ‖u‖²/d + C and the variance
    2 C² tr Σ² + 4 C uᵀΣu / d, Σ the covariance between statistics, scaled to trace 1. Σ is known by rows of a member
    of the family alone: `_independent` is 1/tr Σ², and `_directions`, `[d, 256]`, are random vectors ξ/d with
    E ξξᵀ = dΣ, so that uᵀΣu is estimated from products with them.

    Errors of different players have noise in common. How far the mean over players strays is therefore taken from the
    same 256 histories for all.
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
        rows = _centred_rows(family, self._fixed.mean(axis=0))
        scale = np.sqrt((rows**2).mean()) or 1.0
        self._independent, _ = independent_statistics(family, self._fixed.mean(axis=0))
        rng = np.random.default_rng(0)
        self._directions = rows.T @ rng.standard_normal((_ROWS, _HISTORIES)) / (np.sqrt(_ROWS) * scale * rows.shape[1])
        # at each record, of each player
        self._squares, self._variances, self._deviations = np.zeros((3, *shape))
        # at each record, of all players together: ‖ν‖², 2uᵀν, and u and ν along the mode
        self._noise, self._crossed = np.zeros((2, shape[0], _HISTORIES))
        self._path = np.zeros((shape[0], self._fixed.shape[1]), np.complex128)
        self._along = np.zeros((shape[0], _HISTORIES), np.complex128)
        # over all late records, of each player
        self._level = np.zeros_like(self._fixed)
        self._sources = np.zeros_like(states.sources(states.of(np.arange(len(self._fixed)))))

    def add(self, players: NDArray[np.int64], at: NDArray[np.int64]) -> None:
        """Adds each of some players as it is at one record."""
        states = self._states.of(players)
        variances = self._states.variances(states)
        noise, expected = self._states.noise(states), self._states.expected(states)
        if (late := at >= self._since).any():
            self._sources[players[late]] += self._states.sources(states[late])
            self._level[players[late]] += expected[late]
        errors = expected - self._targets(players, at)
        bias = (errors**2).mean(axis=1)
        crossed = np.zeros((len(players), _HISTORIES))
        if (begun := ~(bias <= _NEGLIGIBLE * variances)).any():  # later nothing is left of the start
            crossed[begun] = errors[begun] @ self._directions
        slanted = 4 * variances * (crossed**2).mean(axis=1)
        self._squares[at, players] = bias + variances
        self._variances[at, players] = np.where(np.isnan(bias), np.nan, variances)
        self._deviations[at, players] = np.sqrt(2 * variances**2 / self._independent + slanted)
        here = ~np.isnan(bias)  # the absent have no target
        for k in np.unique(at[here]):
            now = here & (at == k)
            self._noise[k] += np.einsum("ij,ij->j", noise[now], noise[now])
            self._crossed[k] += 2 * np.einsum("ij,ij->j", noise[now], crossed[now])
            if self._vector is not None:
                self._path[k] += self._vector[players[now]] @ errors[now]
                self._along[k] += self._vector[players[now]] @ noise[now]

    def _targets(self, players: NDArray[np.int64], at: NDArray[np.int64]) -> Array:
        """μ* of each player at its record."""
        if self._equilibrium is None:
            return self._fixed[players]
        found = {k: self._equilibrium(k) for k in set(at.tolist())}
        return np.stack([found[k][player] for k, player in zip(at.tolist(), players, strict=True)])

    def replay(self) -> Replay:
        """What was gathered."""
        present = (~np.isnan(self._squares)).sum(axis=1, keepdims=True)
        late = len(self._squares) - self._since
        # one statistic strays further than the mean of all, by the root of how many are as good as independent
        strayed = (self._noise - self._noise.mean(axis=1, keepdims=True)) / np.sqrt(self._independent)
        sources = self._sources / late
        found = Replay(
            self._squares,
            self._variances,
            self._deviations,
            (strayed + self._crossed) / np.maximum(present, 1),
            level=self._level / late,
            covariance=sources @ sources.T,
            drawn=self._states.drawn,
        )
        if self._vector is None:
            return found
        amplitudes = np.linalg.norm(self._path, axis=1)
        size = len(self._directions)  # noise has more variance in some directions than in others
        slant = np.sqrt((np.abs(self._path @ self._directions) ** 2).mean(axis=1)) * size
        slant /= np.maximum(amplitudes, np.finfo(float).tiny)
        noise = np.sqrt((np.abs(self._along) ** 2).mean(axis=1) * size)
        return replace(found, amplitudes=amplitudes, along=self._along.real * slant[:, None], noise=noise)


def _centred_rows(family: ExponentialFamily, mu: Array) -> Array:
    """Statistics of 400 rows of p_μ, less their mean: `[400, size]`."""
    rows: Array = family.statistics(family.sample(mu, _ROWS, np.random.default_rng(0)))
    return np.asarray(rows - rows.mean(axis=0), np.float64)


def independent_statistics(family: ExponentialFamily, mu: Array, unit: Array | float = 1.0) -> tuple[float, float]:
    """How many independent statistics would make a mean square as steady, and as skewed, as those of a family do.

    (tr V)² / tr V² and (tr V²)³ / (tr V³)², estimated from 400 rows of p_μ. `mu` and `unit`, in which each statistic is
    measured: `[size]`.

    Source: Pearson, *Note on an approximation to the distribution of non-central χ²*, 1959, for the second.
    """
    rows = _centred_rows(family, mu) / unit
    gram = rows @ rows.T
    trace, size = float(np.trace(gram)) / _ROWS, float(rows.shape[1])
    np.fill_diagonal(gram, 0.0)
    pairs = float((gram**2).sum()) / (_ROWS * (_ROWS - 1))
    triples = float(((gram @ gram) * gram).sum()) / (_ROWS * (_ROWS - 1) * (_ROWS - 2))
    steady = min(max(trace**2 / pairs, 1.0), size) if pairs > 0 else size
    return steady, min(max(pairs**3 / triples**2, 1.0), steady) if triples > 0 else steady


def choice_variance(kept: float, before: float, n: float, within: Any, variance: Any, apart: Any) -> Any:
    """The variance that the random choice of rows adds to their mean, when n new ones come to a full budget.

    K of the new rows are among the R that are kept, a hypergeometric number; the others are an even choice of those
    that were there.

    Arguments:
        kept: R, fewer than `before + n`.
        before: rows heard before.
        n: new rows.
        within: variance within the rows that were there.
        variance: the same within the new ones.
        apart: expected square of the difference of their means.

    Source: Cochran, *Sampling techniques*, 1977, for the variance of a mean of rows drawn without replacement.
    """
    total, held = before + n, min(kept, before)
    chosen = kept * n / total
    spread = chosen * (1 - n / total) * (total - kept) / (total - 1)
    square = spread + chosen**2
    stay = kept - chosen - (kept**2 - 2 * kept * chosen + square) / held
    return np.maximum(stay * within + (chosen - square / n) * variance + spread * apart, 0.0) / kept**2
