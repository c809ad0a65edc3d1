"""The expected error of one run, given the order of its moves and the messages that each move learned from.

A formula for clocks and delays only approximates a single run. Given the realised schedule, the mean and variance of
every player's error follow exactly, move by move (docs/explanation/theory.md). This holds for every engine, network and
order of moves, provided that the schedule does not depend on the content of messages. For long runs, the variances are
estimated by Monte Carlo simulation of the noise; each simulated realisation is called a history.

Players record their moves in a `MoveLog`. `replay` applies the same moves to the means and variances of the players'
states instead of to models. `MoveInputs` lists the inputs of each move, `_States` applies the moves, and `_Errors`
collects the expected errors at the records. The records are the times at which the run recorded metrics.
"""

from collections.abc import Callable, Container, Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeAlias, final

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ..families.base import Array, ExponentialFamily
from ..families.composite import ClassConditional
from ..game import Game, specs_of
from ..training_weights import drawing_noise
from .equilibrium import ClosedForm, is_of_bits
from .message_noise import SIMULATED, effective_rows, simulated_errors
from .move_inputs import MoveInputs, in_parts, ranges
from .move_inputs import ReplayError as ReplayError
from .move_log import MoveLog as MoveLog
from .move_log import stack_moves as stack_moves

_Integers: TypeAlias = NDArray[np.int64]

HISTORIES = 256
"""The number of simulated realisations of the noise (histories) from which a replay estimates standard errors."""

_FEWER_HISTORIES = {300: 64, 3000: 32, 30_000: 16}
"""The number of histories above each number of players. The noise of more players averages out in fewer histories."""

_MOST_EXACT = 4096
"""The largest number of noise sources that a replay tracks exactly. With more, it relies on simulated noise instead."""

_MOST_COVARIED = 5000
"""The largest number of players for which a replay computes the covariance matrix. At this size it takes 200 MB."""

_AHEAD = 8
"""The number of records (times at which metrics were recorded) by which one player may lead another in a replay."""

_NEGLIGIBLE = 1e-12
"""The fraction of the variance below which a squared bias counts as 0."""

_SHARED_SEED = 7
"""The seed for the noise of resampled private rows, which is common to all players with a shared stream of rows."""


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
        covariance: the covariance between the players' noise, `[N, N]`; None for more than 5,000 players. The noise is
            that of one statistic, and is first averaged over the late records.
        drawn: the number of histories from which `covariance` is estimated; infinite if it is exact.
        sampling: each history's estimate of `variances`, averaged over the players, `[T, R]`; None if they are exact.
        initial_weight: the total weight of all players' initial models in each player's `level`, `[N]`.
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
    initial_weight: Array | None = None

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
    moves = MoveInputs(game, graphs or (game.graph,), log, absent)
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
    states = _States(game, closed_form, MoveInputs(game, graphs or (game.graph,), log), None)
    means = np.zeros((*records.shape, closed_form.anchors.shape[1]))
    for players, at in states.follow(records):
        means[at, players] = states.matrix[players, states.mean]
    return means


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
    - `initial`: the total weight of the initial models in μ;
    - `mean`: the d values of E μ.

    Without a random generator there is no noise, and only E μ is tracked. The first rows are the players, followed by
    the memories. Each remaining row holds a message, from the time it is sent until it is last read. The size of the
    matrix therefore depends on the number of messages in transit, not on the length of the run.
    """

    def __init__(self, game: Game, closed_form: ClosedForm, moves: MoveInputs, rng: np.random.Generator | None) -> None:
        self._moves, self.closed_form, self._rng = moves, closed_form, rng
        specs = specs_of(game)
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
        entries, _ = moves.entries(ranges(moves.first[budgets], moves.first[budgets + 1])[0])
        sources += int((moves.message[entries] >= 0).sum())
        sources += int(np.diff(moves.first)[[spec.stream is not None for spec in specs]].sum())
        turns = np.diff(moves.first)[self._shares_rows]  # the fastest player opens all shared sources of a turn
        sources += max(0, int(self._loadings.shape[1] * turns.max(initial=0) - turns.sum()))
        self.exact = sources if rng is not None and sources <= _MOST_EXACT else 0
        self.drawn = min([HISTORIES, *(count for above, count in _FEWER_HISTORIES.items() if len(specs) > above)])
        columns = 0 if rng is None else self.exact + self.drawn
        self.histories, self.mean = slice(self.exact, columns), slice(columns + 1, None)
        self.initial = columns
        self._used = 0  # columns of single sources that have been given out
        self._shared = dict[int, int]()  # turn → first column of the noise of shared streams

        n, d = closed_form.anchors.shape
        fixed = n + len(moves.memories)
        self.matrix = np.zeros((fixed + 2 * n, columns + 1 + d))
        self.matrix[:n, self.initial] = 1.0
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
        movers, awaited = np.arange(n), np.full(n, -1)  # a message that the next move of each player lacked
        while True:
            for part in in_parts(movers):
                self._write(part, turns[part])
            due = movers
            while True:  # a player is due at several records in a row if it made no move between them
                due = due[record[due] < len(records)]
                due = due[records[record[due], due] <= turns[due]]
                if not len(due):
                    break
                for part in in_parts(due[np.argsort(record[due], kind="stable")]):  # few records in each part
                    yield part, record[part]
                record[due] += 1
            if (record == len(records)).all():
                return
            # no player runs far ahead, as each of its unread messages takes a row
            movers = np.flatnonzero((turns < last) & (record <= record.min() + _AHEAD) & self._written[awaited])
            entries, owners = moves.entries(moves.first[movers] + turns[movers])
            messages = np.maximum(moves.message[entries], -1)
            lacking = np.flatnonzero(~self._written[messages])
            awaited[movers[owners[lacking]]] = messages[lacking]
            movers = np.delete(movers, owners[lacking])
            if not len(movers):  # in a consistent log, the earliest remaining move depends on no other
                raise ReplayError("a move read a message that, according to the log, was never sent")
            for part in in_parts(movers):
                self._move(part, turns[part])
            turns[movers] += 1

    def _move(self, players: _Integers, turns: _Integers) -> None:
        """Applies the next move of the given players to their expected parameters E μ and to their noise.

        The update is μ ← c μ + a μ̂ + Σ_ℓ w_ℓ z_ℓ, where z_ℓ are the received messages. `MoveInputs` provides the
        weights c, a and w_ℓ.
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
        if (kept := moves.kept[numbers, None]).any():
            new += kept * self.matrix[players]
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
        messages, owners = ranges(*self._moves.written(players, turns))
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
    subsample of the old rows. The result is

        (E[(R − K) K/R] within + E[K (1 − K/n)] variance + Var K · apart) / R².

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
        self._initial = np.zeros(len(self._fixed))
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
            self._initial[players[late]] += states[late, self._states.initial]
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
            now = np.flatnonzero(here & (at == k))
            own = noise[now]
            self._noise[k] += np.einsum("ij,ij->j", own, own)
            self._crossed[k] += 2 * np.einsum("ij,ij->j", own, crossed[now])
            if self._vector is not None:
                self._path[k] += self._vector[players[now]] @ errors[now]
                self._along[k] += self._vector[players[now]] @ own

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
            initial_weight=self._initial / late,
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
