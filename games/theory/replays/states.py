"""The means and the noise of players, memories and messages, to which a replay applies the moves."""

from collections.abc import Iterator
from typing import Any, final

import numpy as np

from ....topology._support.values.arrays import Integers, Mask
from ...families.base import Array
from ...game import Game, message_rows, specs_of
from ...training_weights import drawing_noise
from ..equilibrium import ClosedForm, is_of_bits
from ..message_noise import effective_rows
from .move_inputs import MoveInputs, ReplayError, as_index, distinct, in_parts, ranges

HISTORIES = 256
"""The number of simulated realisations of the noise (histories) from which a replay estimates standard errors."""

_FEWER_HISTORIES = {300: 64, 3000: 32, 30_000: 16}
"""The number of histories above each number of players. The noise of more players averages out in fewer histories."""

_MOST_EXACT = 4096
"""The largest number of noise sources that a replay tracks exactly. With more, it relies on simulated noise instead."""

_AHEAD = 8
"""The number of records (times at which metrics were recorded) by which one player may lead another in a replay."""

_NEGLIGIBLE = 1e-12
"""The fraction of the variance below which a source of shared noise counts as 0."""

_SHARED_SEED = 7
"""The seed for the noise of resampled private rows, which is common to all players with a shared stream of rows."""


@final
class ReplayStates:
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
        self._samples = message_rows(game)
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
        self._last_anchored: tuple[object, Array] | None = None

    def follow(self, records: Integers) -> Iterator[tuple[Integers, Integers]]:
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

    def _move(self, players: Integers, turns: Integers) -> None:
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
        index = as_index(players)
        if (kept := moves.kept[numbers, None]).any():
            new += kept * self.matrix[index]
        new[:, self.mean] += self._anchored(index, moves.own[numbers])  # μ̂ has no noise
        self.matrix[index] = new
        if self._stream_deviations is not None:
            self._add_stream_noise(players, turns + 1, moves.own[numbers] * self._stream_deviations[players])
        # a message frees its row after its last reader
        np.subtract.at(self._readers, messages, np.int32(1))
        self._free += self._row[distinct(messages[self._readers[messages] == 0])].tolist()

    def _anchored(self, players: Integers | slice, own: Array) -> Array:
        """Returns a μ̂ of the given players. Most rounds have the players and the weights a of the previous one."""
        key = players, own.tobytes()
        if isinstance(players, slice) and self._last_anchored is not None and self._last_anchored[0] == key:
            return self._last_anchored[1]
        anchored = own[:, None] * self.closed_form.anchors[players]
        self._last_anchored = (key, anchored) if isinstance(players, slice) else None
        return anchored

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

    def _write(self, players: Integers, turns: Integers) -> None:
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
        states = self.matrix[as_index(writers)]
        self.matrix[rows] = states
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
        for row, message in zip(rows.tolist(), messages.tolist(), strict=True) if self._moves.known else ():
            if (statistics := self._moves.known.get(message)) is not None:  # It was sent before a fork.
                self.matrix[row, : self.initial] = 0.0
                self.matrix[row, self.mean] = statistics

    def _add_noise(self, rows: Integers, deviations: Array) -> None:
        """Adds independent noise with the standard deviations `deviations` to the given rows of the state matrix.

        Each of the simulated realisations of the noise (histories) gets a new random sample. If noise sources are
        tracked exactly, each row also gets a new column that holds its standard deviation.
        """
        assert self._rng is not None  # without a generator there is no noise
        noise = self._rng.standard_normal((len(rows), self.drawn))
        noise *= deviations[:, None]
        self.matrix[rows, self.histories] += noise
        if self.exact:
            self.matrix[rows, self._used + np.arange(len(rows))] += deviations
            self._used += len(rows)

    def _add_stream_noise(self, players: Integers, turns: Integers, deviations: Array) -> None:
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


def _shared_loadings(noise: Array, shared: Mask) -> Array:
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
