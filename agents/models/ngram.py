"""Words letter by letter: an n-gram model over the scripts that a player reads."""

import itertools
from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Space, SpaceError
from ...games.space import is_text
from .protocol import Source, State

Array: TypeAlias = NDArray[np.float64]
Ids: TypeAlias = NDArray[np.int64]


@final
class NgramModel:
    """p(x) = Π_t p(x_t | the order − 1 symbols before it), each factor smoothed by those of shorter contexts.

    A row is a word: its letters, then the end symbol (the last category) in all places that are left. Several variables
    are spellings of one word, letter for letter. A symbol x_t is then the tuple of their letters at place t (a
    joint-sequence model), and the model completes the spellings that a row lacks.

    `learn` is the best response: it counts the sources anew, each with its weight, as `Contexts` says. Without
    smoothing, and for words that leave the last place empty, the model is an exponential family whose statistics are
    the numbers of times that each symbol follows each context, and the best response keeps their weighted mean.

    A text (`games.data.texts.text_variable`) is a word too, whose letters are bytes, and which ends with a 0.

    Arguments:
        space: categorical variables of one shape (length,), with at least two categories each.
        order: symbols of the longest context and the one that follows. With more than `length` the model remembers
            whole words, and can hit any mixture.
        smoothing: s > 0, what is kept for symbols that never followed a context.

    Raises:
        SpaceError: a variable that is no word, or shapes that differ.
        ValueError: order or smoothing out of range.

    Weighted rows of several sources count for as many as they are worth, 1/Σ_k (weight_k²/n_k) (L. Kish, *Survey
    Sampling*, 1965), which decides how much the smoothing weighs.

    Source: C. E. Shannon, *A Mathematical Theory of Communication*, 1948; for several spellings M. Bisani and H. Ney,
    *Joint-sequence models for grapheme-to-phoneme conversion*, 2008.

    >>> from nashgossip.games import Variable
    >>> model = NgramModel(Space((Variable("x", "categorical", (4,), categories=3),)), smoothing=1e-6)
    >>> words = model.space.batch({"x": [[0, 1, 2, 2], [0, 1, 2, 2], [1, 2, 2, 2]]})  # "ab", "ab" and "b"
    >>> model.learn([Source(words, 1.0, own=True)], np.random.default_rng(0))
    >>> np.exp(model.log_density(words)).round(3).tolist()
    [0.667, 0.667, 0.333]
    """

    def __init__(self, space: Space, *, order: int = 6, smoothing: float = 1.0) -> None:
        if not isinstance(order, int) or order < 2:
            raise ValueError(f"order is {order!r}, expected a whole number of at least 2")
        if not 0 < smoothing < np.inf:
            raise ValueError(f"smoothing is {smoothing!r}, expected a number above 0")
        self._space, self._order, self._smoothing = space, order, float(smoothing)
        self._spellings = Spellings(space)
        self._is_text = len(space.names) == 1 and is_text(space.variables[0])
        self._base = self._spellings.base()
        self._rows: Ids | None = None
        self._weights: Array | None = None
        self._contexts: Contexts | None = None

    @property
    def space(self) -> Space:
        """The spellings of a word."""
        return self._space

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Counts the sources anew; spellings that rows lack are completed by the model as it was.

        Raises:
            ValueError: a source has nothing but empty words, as a language has in a script in which it is not written.
        """
        used = [source for source in sources if source.weight > 0 and len(source.batch)]
        if not used:
            return
        worth = sum(s.weight for s in used) ** 2 / sum(s.weight**2 / len(s.batch) for s in used)
        parts = []
        for source in used:
            rows = self._rows_of(source.batch, rng)
            if (rows[:, 0] == self._spellings.end).all():
                raise ValueError(
                    f"all words of a source are empty in {', '.join(source.batch.space.names)}; give the player the "
                    "variables of the scripts in which its language is written"
                )
            parts.append((rows, np.full(len(rows), source.weight * worth / len(rows))))
        rows, place = np.unique(np.concatenate([rows for rows, _ in parts]), axis=0, return_inverse=True)
        weights = np.concatenate([some for _, some in parts])
        self._fit(rows, np.bincount(place.reshape(-1), weights, len(rows)).astype(np.float64))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """n independent words.

        Raises:
            ValueError: nothing was learned yet.
        """
        known, end = self._learned(), self._spellings.end
        rows = np.full((n, self._spellings.length), end)
        ids, alive = known.start(n), np.arange(n)
        for t in range(self._spellings.length if n else 0):
            symbols = known.draw(ids, rng, first=t == 0)
            rows[alive, t] = symbols
            ids, alive = _living(known.step(ids, symbols), alive, symbols != end)
        return self._space.batch(self._spellings.decode(rows))

    def log_density(self, batch: Batch) -> Array:
        """log p of what each row holds, in nats: `[n]`; −∞ for an empty word where none was learned.

        It is exact for rows that hold all spellings. So it is for others where each given letter was only ever seen
        beside one letter of the missing spellings; else it is estimated from one completion.

        Raises:
            ValueError: nothing was learned yet.
        """
        self._learned()
        return self._filled(batch, np.random.default_rng(0))[1]

    def byte_log_density(self, batch: Batch) -> Array:
        """log p of each letter given those before it, see `HasByteDensity`; rows hold all spellings.

        Raises:
            ValueError: nothing was learned yet.
        """
        known, rows, end = self._learned(), self._spellings.encode(batch), self._spellings.end
        found = np.full((len(rows), self._spellings.length + 1), np.nan)
        ids, alive = known.start(len(rows)), np.arange(len(rows))
        for t in range(self._spellings.length):
            symbols = rows[alive, t]
            with np.errstate(divide="ignore"):
                logs = np.log(known.probabilities(ids, symbols, first=t == 0))
            found[alive, np.where(symbols == end, -1, t)] = logs
            ids, alive = _living(known.step(ids, symbols), alive, symbols != end)
        return found

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Rows with all spellings; what is given is kept.

        Symbols are drawn from the left, each from p(· | the symbols before it) among those that agree with the given
        letters: those seen in learning, or all of them where none was seen. Given letters further right are not taken
        into account. For letters that stand for each other one to one this is exact.
        """
        rows = self._rows_of(batch, rng)
        given = {v.name: batch.restrict(Space((v,)))[v.name] for v in self._space if v.name in batch.space}
        return self._space.batch({**self._spellings.decode(rows), **given})

    def state(self) -> State:
        """The distinct rows counted, as symbols, and their weights: what `load` counts again."""
        if self._rows is None or self._weights is None:
            return {"rows": None, "weights": None}
        marks = {"ends": True} if self._is_text else {}
        return {"rows": self._rows.copy(), "weights": self._weights.copy(), **marks}

    def load(self, state: State) -> None:
        """Counts the rows of a state.

        Raises:
            ValueError: they are rows of another model.
        """
        if state["rows"] is None:
            self._rows = self._weights = self._contexts = None
            return
        rows, length, size = np.array(state["rows"], np.int64), self._spellings.length, self._spellings.size
        if rows.shape[1:] != (length,) or not (rows < size).all():
            raise ValueError(
                f"a state has rows {rows.shape}, expected (m, {length}) of symbols below {size}; it is that of another "
                "model"
            )
        if self._is_text and "ends" not in state:  # to earlier versions the zeros behind a text were letters
            rows = _cut((rows - 1) % size, size - 1)
        self._fit(rows, np.array(state["weights"], np.float64))

    def _learned(self) -> "Contexts":
        if self._contexts is None:
            raise ValueError(
                "this n-gram model has not learned yet; a player without data starts when it has heard somebody"
            )
        return self._contexts

    def _fit(self, rows: Ids, weights: Array) -> None:
        self._rows, self._weights = rows, weights
        self._contexts = Contexts(rows, weights, self._base, order=self._order, smoothing=self._smoothing)

    def _rows_of(self, batch: Batch, rng: np.random.Generator) -> Ids:
        """Rows as symbols, completed where they lack spellings: `[n, length]`."""
        if all(v.name in batch.space for v in self._space):
            return self._spellings.encode(batch)
        return self._filled(batch, rng)[0]

    def _filled(self, batch: Batch, rng: np.random.Generator) -> tuple[Ids, Array]:
        """Rows as symbols with all spellings, `[n, length]`, and log p of what was given, `[n]`."""
        words, end, known = self._spellings.encode(batch), self._spellings.end, self._contexts
        rows, total = np.full_like(words, end), np.zeros(len(words))
        ways = self._spellings.ways(batch, known.symbols if known else np.empty(0, np.int64))
        ids, alive = known.start(len(words)) if known else [], np.arange(len(words))
        for t in range(self._spellings.length):
            if not len(alive):
                break
            row, symbols = _spread(words[alive, t], ways)
            if known:
                p = known.probabilities([numbers[row] for numbers in ids], symbols, first=t == 0)
            else:
                p = self._base[symbols]
            chosen, mass = _draw_one(row, p, len(alive), rng)
            with np.errstate(divide="ignore"):
                total[alive] += np.log(mass)
            rows[alive, t] = symbols[chosen]
            ids, alive = _living(known.step(ids, symbols[chosen]) if known else [], alive, symbols[chosen] != end)
        return rows, total


def _living(ids: Sequence[Ids], rows: Ids, alive: NDArray[np.bool_]) -> tuple[list[Ids], Ids]:
    """The contexts and the positions of the words that have not ended."""
    return [numbers[alive] for numbers in ids], rows[alive]


def _spread(given: Ids, ways: Mapping[int, Ids]) -> tuple[Ids, Ids]:
    """Every symbol that each row can have, row by row: the rows' positions, `[m]`, and the symbols, `[m]`."""
    distinct, which = np.unique(given, return_inverse=True)
    options = [ways[symbol] for symbol in distinct.tolist()]
    counts = np.array([len(some) for some in options])
    begins = np.concatenate([[0], np.cumsum(counts)[:-1]])
    rows = np.repeat(np.arange(len(given)), counts[which])
    within = np.arange(len(rows)) - np.repeat(np.cumsum(counts[which]) - counts[which], counts[which])
    return rows, np.concatenate(options)[begins[which][rows] + within]


def _draw_one(row: Ids, p: Array, n: int, rng: np.random.Generator) -> tuple[Ids, Array]:
    """One entry of each of n rows, drawn in proportion to p: its position, and the sum of p over the row, `[n]`."""
    counts = np.bincount(row, minlength=n)
    last = np.cumsum(counts) - 1
    first = last - counts + 1
    mass = np.add.reduceat(p, first)
    scaled = p / np.where(mass > 0, mass, 1.0)[row] + (mass == 0)[row] / counts[row]
    sums = np.cumsum(scaled)
    goal = np.arange(n) + rng.random(n)  # each row's entries add up to 1
    return np.clip(np.searchsorted(sums, goal, side="right"), first, last), mass


_UNSEEN = -1
"""The number of a context, or the place of a count, that was never seen."""


@final
class Contexts:
    """p(a | h) of the next symbol a after a context h, from sequences that end with the symbol `size` − 1.

    With c(h, a) the weighted count of a after h, c(h) = Σ_a c(h, a), T(h) the number of different symbols seen after h,
    and h′ the context without its first symbol,

        p(a | h) = (c(h, a) + s·T(h) · p(a | h′)) / (c(h) + s·T(h)),

    down to the empty context, and below that `base`. A context never reaches over the start of its sequence, and the
    start counts as a symbol of it. Sequences of full length have no end symbol: they end there. Where no sequence was
    empty, the end symbol has probability 0 at the start.

    Arguments:
        rows: `[m, L]`, symbols 0 … size − 1, the last of which is the end symbol; behind it nothing but end symbols.
        weights: of the rows, `[m]`, in rows.
        base: `[size]`, probability of each symbol where nothing is known.
        order: symbols of the longest context and the one that follows, at least 1.
        smoothing: s > 0.

    Source: T. C. Bell, J. G. Cleary and I. H. Witten, *Text Compression*, 1990 (method C); S. F. Chen and J. Goodman,
    *An empirical study of smoothing techniques for language modeling*, 1999 (its interpolated form, with s = 1).

    Everything is an array: the context of d symbols that ends at a position has a number, which is the position of (the
    number of the context of d − 1 symbols before it, its last symbol) in the sorted counts of that depth.
    """

    def __init__(self, rows: Ids, weights: Array, base: Array, *, order: int, smoothing: float) -> None:
        size = len(base)
        self.size, self.order, self.smoothing = size, order, smoothing
        self._radix = size + 1  # the start is a symbol too, of contexts alone
        self._base = base
        self._keys: list[Ids] = []  # of each depth: (number of the context) · radix + next symbol, sorted
        self._counts: list[Array] = []
        self._sums: list[Array] = []  # 0, and the running sums of the counts
        self._first: list[Ids] = []  # of each context: where its counts begin; one more at the end
        self._totals: list[Array] = []
        self._kinds: list[Array] = []
        self._empty = bool(weights[rows[:, 0] == size - 1].sum() > 0)
        self._count(np.asarray(rows, np.int64), np.asarray(weights, np.float64))
        self._ends = float(self._counts[0][self._keys[0] == size - 1].sum())

    @property
    def end(self) -> int:
        """The end symbol."""
        return self.size - 1

    @property
    def symbols(self) -> Ids:
        """The symbols seen, sorted."""
        return self._keys[0][self._counts[0] > 0]

    def start(self, n: int) -> list[Ids]:
        """The contexts of n sequences that have not begun: by depth, the number of each one's context, `[n]`."""
        empty = np.zeros(n, np.int64)
        return [empty, self._find(0, empty, np.full(n, self.size))][: self.order]

    def step(self, ids: Sequence[Ids], symbols: Ids) -> list[Ids]:
        """The contexts after one more symbol of each sequence."""
        deeper = [self._find(depth, number, symbols) for depth, number in enumerate(ids[: self.order - 1])]
        return [np.zeros_like(symbols), *deeper]

    def probabilities(self, ids: Sequence[Ids], symbols: Ids, *, first: bool) -> Array:
        """p(symbol | context) of each sequence: `[n]`.

        Arguments:
            ids: as `start` and `step` give them.
            symbols: `[n]`.
            first: whether the symbols are the first of their sequences.
        """
        barred = first and not self._empty
        p = self._base[symbols]
        if barred:
            p = np.where(symbols == self.end, 0.0, p / (1.0 - self._base[self.end]))
        for depth, numbers in enumerate(ids):
            total, spread = self._weights(depth, numbers, barred)
            place = self._find(depth, numbers, symbols)
            count = np.where(place >= 0, self._counts[depth][np.maximum(place, 0)], 0.0)
            if depth == 0 and barred:
                count = np.where(symbols == self.end, 0.0, count)
            p = np.where(total > 0, (count + spread * p) / np.where(total > 0, total + spread, 1.0), p)
        return p

    def draw(self, ids: Sequence[Ids], rng: np.random.Generator, *, first: bool) -> Ids:
        """The next symbol of each sequence, drawn from p(· | context): `[n]`.

        The law is a mixture over depths, so that a depth is drawn first and then a symbol seen at that depth.
        """
        barred = first and not self._empty
        n = len(ids[0])
        symbols = np.full(n, _UNSEEN)
        for depth in reversed(range(len(ids))):
            total, spread = self._weights(depth, ids[depth], barred)
            here = (symbols == _UNSEEN) & (rng.random(n) * (total + spread) < total)
            begin = self._first[depth][np.maximum(ids[depth], 0)]
            # the end symbol, and the start after it, come last among those that follow the empty context
            goal = self._sums[depth][begin] + rng.random(n) * total
            place = np.clip(np.searchsorted(self._sums[depth], goal, side="right") - 1, 0, len(self._keys[depth]) - 1)
            symbols = np.where(here, self._keys[depth][place] % self._radix, symbols)
        left = symbols == _UNSEEN
        if left.any():
            law = np.where(np.arange(self.size) == self.end, 0.0, self._base) if barred else self._base
            symbols[left] = rng.choice(self.size, int(left.sum()), p=law / law.sum())
        return symbols

    def _weights(self, depth: int, numbers: Ids, barred: bool) -> tuple[Array, Array]:
        """c(h), and s·T(h), of contexts by number; 0 for those never seen."""
        known = np.maximum(numbers, 0)
        total = np.where(numbers >= 0, self._totals[depth][known], 0.0)
        kinds = self._kinds[depth][known]
        if depth == 0 and barred:
            total, kinds = total - self._ends, kinds - (self._ends > 0)
        return total, self.smoothing * kinds * (total > 0)

    def _find(self, depth: int, numbers: Ids, symbols: Ids) -> Ids:
        """Where a symbol after a context stands among the counts of a depth; −1 where it was never seen."""
        keys, wanted = self._keys[depth], numbers * self._radix + symbols
        place = np.minimum(np.searchsorted(keys, wanted), len(keys) - 1)
        return np.where((numbers >= 0) & (keys[place] == wanted), place, _UNSEEN)

    def _count(self, rows: Ids, weights: Array) -> None:
        alive = np.cumsum(rows == self.end, axis=1) - (rows == self.end) == 0  # the first end symbol too
        mass = np.broadcast_to(weights[:, None], rows.shape)
        numbers = np.zeros_like(rows)  # of the context before each position; −1 where it would reach over the start
        contexts = 1
        for depth in range(self.order):
            here = alive & (numbers >= 0)
            if not here.any():  # no sequence is so long
                self.order = depth
                break
            keys, place = np.unique(numbers[here] * self._radix + rows[here], return_inverse=True)
            counts = np.bincount(place, mass[here], len(keys)).astype(np.float64)
            if depth == 0:  # the start, which nothing draws
                keys, counts = np.append(keys, self.size), np.append(counts, 0.0)
            first = np.searchsorted(keys, np.arange(contexts + 1) * self._radix)
            sums = np.concatenate([[0.0], np.cumsum(counts)])
            self._keys.append(keys)
            self._counts.append(counts)
            self._sums.append(sums)
            self._first.append(first)
            self._totals.append(np.add.reduceat(np.append(counts, 0.0), first[:-1]) * (first[1:] > first[:-1]))
            self._kinds.append(np.diff(np.concatenate([[0], np.cumsum(counts > 0)])[first]).astype(np.float64))
            # a context with its next symbol is the context of the next position, one depth further
            moved = np.full_like(numbers, _UNSEEN)
            found = np.full_like(numbers, _UNSEEN)
            found[here] = place
            moved[:, 1:] = found[:, :-1]
            if depth == 0:
                moved[:, 0] = len(keys) - 1
            numbers, contexts = moved, len(keys)


_MOST_SYMBOLS = 10_000_000


@final
class Spellings:
    """The symbols of words in one script or several: at each place the tuple of the letters that stand there.

    The last category of a variable is its end symbol; whatever follows the first end symbol is ignored. The last symbol
    is the end of all spellings.

    Arguments:
        space: categorical variables of one shape (length,), with at least two categories each.

    Raises:
        SpaceError: a variable that is no word, shapes that differ, or more than ten million symbols.
    """

    def __init__(self, space: Space) -> None:
        if any(v.kind != "categorical" or len(v.shape) != 1 or (v.categories or 0) < 2 for v in space):
            raise SpaceError(
                "expected words, categorical variables of shape (length,) whose last category is the end symbol; came "
                + ", ".join(f"{v.name} ({v.kind}, shape {v.shape})" for v in space)
            )
        if len({v.shape for v in space}) > 1:
            raise SpaceError(
                f"spellings of one word have shapes {', '.join(str(v.shape) for v in space)}, expected one; "
                "give them one length"
            )
        self._space = space
        self._sizes = [int(v.categories or 0) for v in space]
        self._shifts = [int(is_text(v)) for v in space]  # the end of a text is byte 0, and here the last symbol
        self.length = space.variables[0].shape[0]
        self.size = int(np.prod(np.array(self._sizes, np.float64)))
        if self.size > _MOST_SYMBOLS:
            raise SpaceError(f"the spellings make {self.size} symbols, expected at most {_MOST_SYMBOLS}; name fewer")
        self._places = [int(np.prod(self._sizes[k + 1 :])) for k in range(len(self._sizes))]

    @property
    def end(self) -> int:
        """The symbol of the end of all spellings."""
        return self.size - 1

    def base(self) -> Array:
        """`[size]`, the same probability for the end and for every tuple of letters: all spellings end together."""
        letters = np.ones(1, bool)
        for size in self._sizes:
            letters = np.outer(letters, np.arange(size) < size - 1).reshape(-1)
        letters[self.end] = True
        base: Array = letters / letters.sum()
        return base

    def encode(self, batch: Batch) -> Ids:
        """Rows as symbols, `[n, length]`; missing spellings count as letter 0."""
        rows = np.zeros((len(batch), self.length), np.int64)
        for v, size, place, shift in zip(self._space, self._sizes, self._places, self._shifts, strict=True):
            if v.name in batch.space:
                letters = batch.restrict(Space((v,)))[v.name].astype(np.int64)
                rows += place * _cut((letters - shift) % size, size - 1)
        return rows

    def decode(self, rows: Ids) -> dict[str, NDArray[Any]]:
        """The spellings of rows of symbols: name → `[n, length]`."""
        return {
            v.name: ((_cut(rows // place % size, size - 1) + shift) % size).astype(np.int32)
            for v, size, place, shift in zip(self._space, self._sizes, self._places, self._shifts, strict=True)
        }

    def ways(self, batch: Batch, seen: Ids) -> Mapping[int, Ids]:
        """Which whole symbols agree with each symbol of `encode(batch)`, in which missing spellings count as letter 0.

        These are the symbols in `seen` that have the given letters. Where there is none, it is the end of all spellings
        if the given ones have ended, and otherwise the given letters beside every letter of the missing spellings.

        Arguments:
            batch: rows that hold some of the spellings.
            seen: symbols, in any order.

        Returns:
            symbol of `encode(batch)` → symbols.
        """
        given = [v.name in batch.space for v in self._space]
        known: dict[int, list[int]] = {}
        for symbol in seen.tolist() if not all(given) else []:
            spellings = zip(self._sizes, self._places, given, strict=True)
            given_part = sum(symbol // place % size * place for size, place, kept in spellings if kept)
            known.setdefault(given_part, []).append(symbol)
        found = {}
        for symbol in np.unique(self.encode(batch)).tolist():
            found[symbol] = np.array(known.get(symbol) or self._all_ways(symbol, given), np.int64)
        return found

    def _all_ways(self, symbol: int, given: list[bool]) -> list[int]:
        parts = list(zip(self._sizes, self._places, given, strict=True))
        if all(symbol // place % size == size - 1 for size, place, kept in parts if kept):
            return [self.end]
        lacking = [[place * letter for letter in range(size - 1)] for size, place, kept in parts if not kept]
        return [symbol + sum(letters) for letters in itertools.product(*lacking)]


def _cut(rows: Ids, end: int) -> Ids:
    """Rows with end symbols behind the first one."""
    return np.where(np.cumsum(rows == end, axis=1) > 0, end, rows)
