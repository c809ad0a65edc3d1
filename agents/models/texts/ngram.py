"""A character-level n-gram model of words in one or more scripts."""

import itertools
import math
from collections.abc import Callable, Mapping, Sequence
from typing import Any, final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ....games import Batch, Space, SpaceError
from ....games.model_traits import ModelTags
from ....games.variables.variable import is_text
from ....topology._support.values.counts import require_count
from ....topology._support.values.mappings import by_key, only
from ..numerics import normalised, totals_by
from ..protocol import Array, Indices, Mask, Source, State, contributing, not_learned


class NgramModel:
    """An n-gram model, p(x) = Π_t p(x_t | the previous order − 1 symbols), interpolated with shorter contexts.

    A row is a word, which is stored as its letters and padded with the end symbol (the last category). If the space has
    several variables, they are spellings of the same word in different scripts, aligned letter by letter. A symbol x_t
    is then a tuple that holds each spelling's letter at position t (a joint-sequence model). The model imputes the
    spellings that a row lacks.

    `learn` computes the best response by recounting the weighted sources, as `Contexts` describes. Without smoothing,
    and for words shorter than the maximum length, the model is an exponential family. Its statistics are the counts of
    each symbol after each context, and the best response matches their weighted mean.

    A text (`games.data.readers.texts.text_variable`) is treated as a word whose letters are bytes and whose end
    symbol is 0.

    Arguments:
        space: categorical variables of one shape (length,), with at least two categories each.
        order: the n of the n-gram, which is the length of the longest context plus one. If `order` exceeds the word
            length, the model memorises whole words and can represent any mixture of distributions over words.
        smoothing: s > 0, which controls the probability reserved for symbols that were never seen after a context.
        margin: the number of positions at the end of a row that are not counted, because texts were cut there.
        smooth_samples: whether `generate` uses the smoothing too. Otherwise it samples only n-grams that were counted.

    Raises:
        SpaceError: a variable is not a word, or the shapes differ.
        ValueError: `order` or `smoothing` is out of range.

    Before the first `learn`, `generate` and the densities raise `ValueError`.

    The strength of the smoothing depends on the effective sample size of the weighted sources, 1/Σ_k (weight_k²/n_k)
    (L. Kish, *Survey Sampling*, 1965).

    Source: C. E. Shannon, *A Mathematical Theory of Communication*, 1948; for several spellings M. Bisani and H. Ney,
    *Joint-sequence models for grapheme-to-phoneme conversion*, 2008.

    >>> from nashgossip.games import Variable
    >>> model = NgramModel(Space((Variable("x", "categorical", (4,), categories=3),)), smoothing=1e-6)
    >>> words = model.space.batch({"x": [[0, 1, 2, 2], [0, 1, 2, 2], [1, 2, 2, 2]]})  # "ab", "ab" and "b"
    >>> model.learn([Source(words, 1.0, own=True)], np.random.default_rng(0))
    >>> np.exp(model.log_density(words)).round(3).tolist()
    [0.667, 0.667, 0.333]
    """

    model_tags = ModelTags(refits=True)
    space: Space
    stratifies = True

    def __init__(
        self, space: Space, *, order: int = 6, smoothing: float = 1.0, margin: int = 0, smooth_samples: bool = True
    ) -> None:
        require_count("order is", order, least=2)
        if not 0 < smoothing < np.inf:
            raise ValueError(f"smoothing is {smoothing!r}, expected a number above 0")
        self.space, self._order, self._smoothing = space, order, float(smoothing)
        self._margin = margin
        self._smooth_samples = smooth_samples
        self._spellings = Spellings(space)
        self._is_text = len(space.names) == 1 and is_text(space.variables[0])
        self._base = self._spellings.base()
        self._words: _Words | None = None
        self._contexts: Contexts | None = None

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Recounts the n-grams of the sources. Missing spellings are imputed by the previous model.

        Raises:
            ValueError: a source has only empty words. This happens if its language is not written in that script.
        """
        used = contributing(sources)
        if not used:
            return
        worth = sum(s.weight for s in used) ** 2 / sum(s.weight**2 / len(s.batch) for s in used)
        words, weights = [], []
        for source in used:
            rows = self._whole_symbols(source.batch, rng)
            if (rows[:, 0] == self._spellings.end).all():
                raise ValueError(
                    f"all words of a source are empty in {', '.join(source.batch.space.names)}; give the player the "
                    "variables of the scripts in which its language is written"
                )
            words.append(rows)
            weights.append(np.full(len(rows), source.weight * worth / len(rows)))
        rows = np.concatenate(words)
        as_bytes = rows.astype(">u4").view(f"V{4 * rows.shape[1]}")  # These sort like the rows, but much faster.
        _, first, place = np.unique(as_bytes.ravel(), return_index=True, return_inverse=True)
        self._fit(rows[first], np.bincount(place, np.concatenate(weights)))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n words."""
        contexts = self._learned()
        if self._smooth_samples:
            rows = self._walk(n, lambda t, alive, ids: contexts.draw(ids, rng, first=t == 0))
        else:
            rows = contexts.counted_sequences(n, self._spellings.length, rng)
        return self.space.batch(self._spellings.decode(rows))

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of the observed spellings of each row, in nats, `[n]`.

        A row is a word, and each variable is the spelling of that word in one script. The result is exact for rows that
        have all spellings. It is also exact if each observed letter determines the missing letters at its position, as
        judged by the training words. Otherwise the result is estimated from one imputation. An empty word has the
        log-probability −∞ if no training word was empty.
        """
        self._learned()
        return self._filled(batch, np.random.default_rng(0))[1]

    def byte_log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of each letter given the previous ones, for rows with all spellings.

        See `HasByteDensity` for the layout.
        """
        contexts, rows = self._learned(), self._spellings.encode(batch)
        p = np.full((len(rows), self._spellings.length + 1), np.nan)
        owners, positions = np.nonzero(_before_padding(rows, contexts.end))
        symbols = rows[owners, positions]
        p[owners, np.where(symbols == contexts.end, -1, positions)] = contexts.along(symbols, positions == 0)
        with np.errstate(divide="ignore"):
            return np.asarray(np.log(p, out=p))

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing spellings of each row, and keeps the given ones.

        Symbols are sampled from left to right from p(· | previous symbols). A symbol can be sampled only if it agrees
        with the given letters at that position. These candidates are limited to symbols that occurred in training,
        unless no such symbol agrees. Given letters at later positions are ignored. The result is exact if the letters
        of the scripts correspond one to one.
        """
        rows = self._whole_symbols(batch, rng)
        given = only(batch.arrays, self.space)
        return self.space.batch({**self._spellings.decode(rows), **given})

    def state(self) -> State:
        """Returns the distinct training words, encoded as symbols, and the weight of each word.

        `load` recomputes the n-gram counts from them.
        """
        if self._words is None:
            return {"rows": None, "weights": None}
        marks = {"ends": True} if self._is_text else {}
        return {"rows": self._words.rows(), "weights": self._words.weights.copy(), **marks}

    def load(self, state: State) -> None:
        """Restores the model by recounting the n-grams of the words in a result of `state()`.

        Raises:
            ValueError: the state is from a model with another length or alphabet.
        """
        if state["rows"] is None:
            self._words = self._contexts = None
            return
        rows, length, size = np.array(state["rows"], np.int64), self._spellings.length, self._spellings.size
        if rows.shape[1:] != (length,) or not (rows < size).all():
            raise ValueError(
                f"a state has rows {rows.shape}, expected (m, {length}) of symbols below {size}; it is from another "
                "model"
            )
        if self._is_text and "ends" not in state:  # Without this mark, the zero padding counts as letters.
            rows = _cut((rows - 1) % size, size - 1)
        self._fit(rows, state["weights"])

    def _learned(self) -> Contexts:
        """Returns the counts, which are made on first use."""
        if self._words is None:
            raise not_learned("n-gram model")
        if self._contexts is None:
            rows, weights = self._words.rows(), self._words.weights
            self._contexts = Contexts(rows, weights, self._base, self._order, self._smoothing, self._margin)
        return self._contexts

    def _fit(self, rows: Indices, weights: ArrayLike) -> None:
        self._words = _Words(rows, weights, self._spellings.end)
        self._contexts = None

    def _whole_symbols(self, batch: Batch, rng: np.random.Generator) -> Indices:
        """Encodes rows as symbols, `[n, length]`, and imputes any missing spellings."""
        if all(v.name in batch.space for v in self.space):
            return self._spellings.encode(batch)
        return self._filled(batch, rng)[0]

    def _filled(self, batch: Batch, rng: np.random.Generator) -> tuple[Indices, Array]:
        """Imputes the missing spellings of each row, letter by letter.

        Returns the completed rows as symbols, `[n, length]`, and the log-probability of each row's given letters,
        `[n]`.
        """
        words = self._spellings.encode(batch)
        contexts = None if self._words is None else self._learned()
        completions = self._spellings.completions(words, batch.space, contexts.symbols if contexts else [])
        total = np.zeros(len(words))

        def draw(t: int, alive: Indices, ids: list[Indices]) -> Indices:
            row, symbols = _candidates(words[alive, t], completions)
            if contexts:
                p = contexts.probabilities([numbers[row] for numbers in ids], symbols, first=t == 0)
            else:
                p = self._base[symbols]
            chosen, mass = _draw_one(row, p, len(alive), rng)
            with np.errstate(divide="ignore"):
                total[alive] += np.log(mass)
            return symbols[chosen]

        return self._walk(len(words), draw), total

    def _walk(self, n: int, choose: Callable[[int, Indices, list[Indices]], Indices]) -> Indices:
        """Steps through n words from left to right, and returns their symbols, `[n, length]`.

        At each position t, the function `choose(t, alive, ids)` is called to get the next symbols. `alive` holds the
        indices of the words that have not ended yet. `ids` holds the context indices of these words, and is empty
        before the model is trained.
        """
        contexts, end = self._contexts, self._spellings.end
        rows, alive = np.full((n, self._spellings.length), end), np.arange(n)
        ids = contexts.start(n) if contexts else []
        for t in range(self._spellings.length):
            if not len(alive):
                break
            rows[alive, t] = symbols = choose(t, alive, ids)
            going = symbols != end
            alive = alive[going]
            ids = [numbers[going] for numbers in contexts.step(ids, symbols)] if contexts else []
        return rows


class _Words:
    """Weighted rows of symbols, which are kept in the smallest type and without their padding."""

    def __init__(self, rows: Indices, weights: ArrayLike, end: int) -> None:
        self.weights = np.array(weights, np.float64)
        self._letters = rows[rows != end].astype(np.min_scalar_type(end))
        self._lengths = (rows != end).sum(axis=1)
        self._shape, self._end = rows.shape, end

    def rows(self) -> NDArray[np.integer]:
        """Returns the padded rows, `[m, length]`."""
        rows = np.full(self._shape, self._end, self._letters.dtype)
        rows[np.arange(self._shape[1]) < self._lengths[:, None]] = self._letters
        return rows


def _candidates(given: Indices, completions: Mapping[int, Indices]) -> tuple[Indices, Indices]:
    """Lists the joint symbols that could complete the partial symbol of each row.

    A partial symbol has letters for only some of the spellings. `completions` maps each partial symbol to its candidate
    joint symbols. The result is a pair of arrays `[m]` with one entry per candidate. The first array holds the index of
    the row, and the second array holds the candidate symbol.
    """
    distinct, which = np.unique(given, return_inverse=True)
    options = [completions[symbol] for symbol in distinct.tolist()]
    counts = np.array([len(some) for some in options])
    begins = np.cumsum(counts) - counts
    rows = np.repeat(np.arange(len(given)), counts[which])
    within = np.arange(len(rows)) - np.searchsorted(rows, rows)
    return rows, np.concatenate(options)[begins[which[rows]] + within]


def _draw_one(row: Indices, p: Array, n: int, rng: np.random.Generator) -> tuple[Indices, Array]:
    """Samples one candidate for each of n rows, with a probability that is proportional to its weight `p`.

    `row` has the row to which each candidate belongs. Returns the index of each row's chosen candidate, `[n]`, and the
    total weight of each row's candidates, `[n]`.
    """
    counts = np.bincount(row, minlength=n)
    last = np.cumsum(counts) - 1
    first = last - counts + 1
    mass = np.add.reduceat(p, first)
    scaled = p / np.where(mass > 0, mass, 1.0)[row] + (mass == 0)[row] / counts[row]
    sums = np.cumsum(scaled)
    goal = np.arange(n) + rng.random(n)  # each row's entries add up to 1
    return np.clip(np.searchsorted(sums, goal, side="right"), first, last), mass


# --- counts of symbols after contexts ---------------------------------------------------------------------------------

_UNSEEN = -1
"""The index of a context or a count that did not occur in training."""


@final
class Contexts:
    """Smoothed probabilities p(a | h) of a symbol a after a context h, for sequences with the end symbol `size` − 1.

    Let c(h, a) be the weighted count of a after h, and c(h) = Σ_a c(h, a). Let T(h) be the number of different symbols
    seen after h, and let h′ be the context h without its first symbol. Then

        p(a | h) = (c(h, a) + s·T(h) · p(a | h′)) / (c(h) + s·T(h)).

    The recursion ends at the empty context, which is interpolated with `base`. The start of a sequence counts as a
    symbol of the context, and no context extends before it. Sequences of full length have no end symbol. If no training
    sequence is empty, the end symbol has the probability 0 at the start.

    Arguments:
        rows: the sequences, `[m, L]`, of symbols 0 … size − 1. They are padded with the end symbol, `size` − 1.
        weights: the weight of each sequence as a count, `[m]`.
        base: the probability of each symbol without any data, `[size]`.
        order: the length of the longest context plus one, at least 1.
        smoothing: the smoothing strength s > 0.
        margin: the number of last positions that are not counted.

    Source: T. C. Bell, J. G. Cleary and I. H. Witten, *Text Compression*, 1990 (method C); S. F. Chen and J. Goodman,
    *An empirical study of smoothing techniques for language modeling*, 1999 (its interpolated form, with s = 1).

    The counts are stored in sorted arrays, one for each context length (depth). A context of d symbols is identified by
    a pair: the index of its first d − 1 symbols, and its last symbol. This pair is stored in the array of the previous
    depth. Its position there is the index of the context.
    """

    def __init__(
        self, rows: NDArray[np.integer], weights: Array, base: Array, order: int, smoothing: float, margin: int
    ) -> None:
        self._base, self._smoothing = base, smoothing
        self.size, self.end = len(base), len(base) - 1
        self._has_empty = bool(weights[rows[:, 0] == self.end].sum() > 0)
        self._depths: list[_Counts] = []
        radix = self.size + 1  # the start is an extra symbol that occurs only in contexts
        alive = _before_padding(rows, self.end)
        alive[:, rows.shape[1] - margin :] = False
        owners, positions = np.nonzero(alive)  # Most of a row may be padding.
        letters = rows[alive].astype(np.int64)
        mass = weights[owners]
        numbers = np.zeros_like(letters)  # context index at each position; −1 if it would extend before the start
        ngrams = np.zeros_like(letters)  # the index of the n-gram that ends at each position
        for depth in range(order):
            here = numbers >= 0
            if not here.any():  # no sequence is this long
                break
            keys, place = np.unique(numbers[here] * radix + letters[here], return_inverse=True)
            counts = totals_by(place, mass[here])
            if depth == 0:  # the start symbol, which is never sampled
                keys, counts = np.append(keys, self.size), np.append(counts, 0.0)
            table = _Counts(keys, counts, radix, contexts=len(self._depths[-1].keys) if depth else 1)
            table.suffixes[place] = ngrams[here]
            self._depths.append(table)
            ngrams = np.full_like(letters, _UNSEEN)
            ngrams[here] = place
            numbers = self._as_contexts(ngrams, positions == 0, depth)
        unigrams = self._depths[0]
        self.symbols: list[int] = unigrams.keys[unigrams.counts > 0].tolist()  # the symbols seen, sorted
        self._ends = float(unigrams.counts[unigrams.keys == self.end].sum())

    def start(self, n: int) -> list[Indices]:
        """Returns the context indices of n sequences at their start, as one array `[n]` per context length."""
        empty = np.zeros(n, np.int64)
        return [empty, self._depths[0].find(empty, np.full(n, self.size))][: len(self._depths)]

    def step(self, ids: Sequence[Indices], symbols: Indices) -> list[Indices]:
        """Returns the context indices after appending one symbol to each sequence."""
        deeper = [table.find(numbers, symbols) for table, numbers in zip(self._depths[:-1], ids, strict=False)]
        return [np.zeros_like(symbols), *deeper]

    def probabilities(self, ids: Sequence[Indices], symbols: Indices, *, first: bool) -> Array:
        """Returns p(symbol | context) for each sequence, `[n]`.

        `ids` holds the context indices that `start` or `step` returned. `symbols` holds the next symbol of each
        sequence, `[n]`. `first` is True at the first position of the sequences.
        """
        no_end = first and not self._has_empty
        p = self._base[symbols]
        if no_end:
            p = np.where(symbols == self.end, 0.0, p / (1.0 - self._base[self.end]))
        for depth, numbers in enumerate(ids):
            place = self._depths[depth].find(numbers, symbols)
            if no_end:
                place[symbols == self.end] = _UNSEEN
            p = self._interpolated(depth, numbers, place, p, no_end)
        return p

    def along(self, symbols: Indices, is_first: Mask) -> Array:
        """Returns the probability of each symbol of concatenated sequences, whose first symbols `is_first` marks."""
        p = self._base[symbols]
        numbers = np.zeros_like(symbols)
        for depth, table in enumerate(self._depths):
            seen = np.flatnonzero(numbers >= 0)
            ngrams = np.full_like(symbols, _UNSEEN)
            ngrams[seen] = table.find(numbers[seen], symbols[seen])
            p[seen] = self._interpolated(depth, numbers[seen], ngrams[seen], p[seen], no_end=False)
            numbers = self._as_contexts(ngrams, is_first, depth)
        p[is_first] = self.probabilities(self.start(int(is_first.sum())), symbols[is_first], first=True)
        return p

    def draw(self, ids: Sequence[Indices], rng: np.random.Generator, *, first: bool) -> Indices:
        """Samples the next symbol of each sequence from p(· | context), `[n]`.

        The distribution is a mixture over context lengths. A context length is therefore sampled first, and then one of
        the symbols that followed the context of that length in training.
        """
        no_end = first and not self._has_empty
        n = len(ids[0])
        symbols = np.full(n, _UNSEEN)
        for depth in reversed(range(len(ids))):
            table = self._depths[depth]
            total, spread = self._masses(depth, ids[depth], no_end)
            here = (symbols == _UNSEEN) & (rng.random(n) * (total + spread) < total)
            begin = table.first[np.maximum(ids[depth], 0)]
            # the end symbol, and the start after it, come last among those that follow the empty context
            goal = table.sums[begin] + rng.random(n) * total
            place = np.clip(np.searchsorted(table.sums, goal, side="right") - 1, 0, len(table.keys) - 1)
            symbols = np.where(here, table.keys[place] % table.radix, symbols)
        left = symbols == _UNSEEN
        if left.any():
            law = np.where(np.arange(self.size) == self.end, 0.0, self._base) if no_end else self._base
            symbols[left] = rng.choice(self.size, int(left.sum()), p=normalised(law))
        return symbols

    def counted_sequences(self, n: int, length: int, rng: np.random.Generator) -> Indices:
        """Samples n sequences without smoothing, `[n, length]`. Each symbol follows the longest context that was seen.

        The contexts of all lengths are numbered together, and each count leads to the next context. A step then needs
        one search. It takes the random numbers that `draw` takes down to the shortest context in use, so that a stored
        run generates the same texts in each release.
        """
        tables = self._depths
        sizes = [len(table.totals) for table in tables]
        offsets = np.cumsum([0, *sizes])
        depths = np.repeat(np.arange(len(tables)), sizes)
        totals = np.concatenate([table.totals for table in tables])
        symbols = np.concatenate([table.keys % table.radix for table in tables])
        sums = np.cumsum(np.concatenate([table.counts for table in tables]))
        lows = np.cumsum(totals) - totals
        following = [np.zeros(1, np.int64)]
        for depth, table in enumerate(tables):
            shorter = following[-1][table.suffixes]
            if depth + 1 < len(tables):
                shorter = np.where(tables[depth + 1].totals > 0, offsets[depth + 1] + np.arange(len(shorter)), shorter)
            following.append(shorter)
        successors = np.concatenate(following[1:])

        rows = np.full((n, length), self.end)
        alive = np.arange(n)
        contexts = np.full(n, following[1][-1])  # The start is the last unigram.
        for t in range(length):
            if not len(alive):
                break
            skipped = min(t + 1, len(tables) - 1) - depths[contexts]
            shares = rng.random((skipped.max() + 1, 2, len(alive)))[skipped, 1, np.arange(len(alive))]
            chosen = sums[:-1].searchsorted(lows[contexts] + shares * totals[contexts], side="right")
            rows[alive, t] = written = symbols[chosen]
            going = written != self.end
            alive, contexts = alive[going], successors[chosen[going]]
        return rows

    def _as_contexts(self, ngrams: Indices, is_first: Mask, depth: int) -> Indices:
        """Returns the context of each position at the next depth, which is the n-gram that ends just before it."""
        numbers = np.roll(ngrams, 1)
        numbers[is_first] = len(self._depths[0].keys) - 1 if depth == 0 else _UNSEEN
        return numbers

    def _interpolated(self, depth: int, numbers: Indices, place: Indices, shorter: Array, no_end: bool) -> Array:
        """Returns p(a | h) from the indices of the contexts h, those of the counts c(h, a), and p(a | h′)."""
        total, spread = self._masses(depth, numbers, no_end)
        count = np.where(place >= 0, self._depths[depth].counts[place], 0.0)
        return np.where(total > 0, (count + spread * shorter) / np.where(total > 0, total + spread, 1.0), shorter)

    def _masses(self, depth: int, numbers: Indices, no_end: bool) -> tuple[Array, Array]:
        """Returns the total count c(h) and the smoothing weight s·T(h) of each context h.

        `numbers` has the indices of the contexts. Both values are 0 for a context that was not seen in training.
        """
        total = np.where(numbers >= 0, self._depths[depth].totals[numbers], 0.0)
        kinds = self._depths[depth].kinds[numbers]
        if depth == 0 and no_end:
            total, kinds = total - self._ends, kinds - (self._ends > 0)
        return total, self._smoothing * kinds * (total > 0)


def _before_padding(rows: NDArray[np.integer], end: int) -> Mask:
    """Returns which positions hold a letter or the first end symbol of their row."""
    alive = np.ones(rows.shape, bool)
    alive[:, 1:] = rows[:, :-1] != end
    return alive


class _Counts:
    """The counts c(h, a) of each symbol a after each context h, for the contexts of one length.

    The counts are sorted by the key (index of h) · radix + a.
    """

    def __init__(self, keys: Indices, counts: Array, radix: int, contexts: int) -> None:
        self.keys, self.counts, self.radix = keys, counts, radix
        self.sums = np.concatenate([[0.0], np.cumsum(counts)])

        self.first = np.searchsorted(keys, np.arange(contexts) * radix)  # the offset of each context's counts
        self.totals = totals_by(keys // radix, counts, contexts)  # c(h)
        self.kinds = totals_by(keys // radix, counts > 0, contexts)  # T(h)
        self.suffixes = np.zeros_like(keys)  # the index of (h′, a) at the previous depth

    def find(self, numbers: Indices, symbols: Indices) -> Indices:
        """Looks up pairs (context, next symbol), and returns the position of each pair in the array of counts.

        `numbers` holds the indices of the contexts. The position is −1 for a pair that did not occur in training.
        """
        wanted = numbers * self.radix + symbols
        place = np.minimum(np.searchsorted(self.keys, wanted), len(self.keys) - 1)
        return np.where((numbers >= 0) & (self.keys[place] == wanted), place, _UNSEEN)


# --- letters of several scripts as one symbol -------------------------------------------------------------------------

_MOST_SYMBOLS = 10_000_000


@final
class Spellings:
    """The joint alphabet of words in one or more scripts, in which a symbol is the tuple of letters at one position.

    Spellings are categorical variables of the same shape `(length,)`, with at least two categories each. The last
    category of a variable is its end symbol, and anything after the first end symbol is ignored. The last joint symbol
    marks the end of all spellings. The bytes of a text are shifted by one, because its end is byte 0.

    Raises:
        SpaceError: a variable is not a word, the shapes differ, or there are more than ten million symbols.
    """

    def __init__(self, space: Space) -> None:
        if any(v.kind != "categorical" or len(v.shape) != 1 or (v.categories or 0) < 2 for v in space):
            raise SpaceError(
                "expected words, categorical variables of shape (length,) whose last category is the end symbol; got "
                + ", ".join(f"{v.name} ({v.kind}, shape {v.shape})" for v in space)
            )
        if len({v.shape for v in space}) > 1:
            raise SpaceError(
                f"spellings of one word have shapes {', '.join(str(v.shape) for v in space)}, expected one; "
                "give them one length"
            )
        sizes = [v.categories or 0 for v in space]

        self.length = space.variables[0].shape[0]
        self.size = math.prod(sizes)
        self.end = self.size - 1
        if self.size > _MOST_SYMBOLS:
            raise SpaceError(f"the spellings make {self.size} symbols, expected at most {_MOST_SYMBOLS}; name fewer")
        # Each spelling is a digit of the symbol, with its number of letters and its place value.
        self._digits = [(v, sizes[k], math.prod(sizes[k + 1 :])) for k, v in enumerate(space)]

    def base(self) -> Array:
        """Returns the base distribution for smoothing, with one probability for each joint symbol.

        A joint symbol is a tuple with one entry for each spelling. The distribution is uniform over the tuples that
        hold only letters and the one tuple that ends all spellings. All other tuples have the probability 0.
        """
        letters = np.ones(1, bool)
        for _, size, _ in self._digits:
            letters = np.outer(letters, np.arange(size) < size - 1).reshape(-1)
        letters[self.end] = True
        return normalised(letters)

    def encode(self, batch: Batch) -> Indices:
        """Encodes rows as joint symbols, `[n, length]`. Missing spellings are encoded as letter 0."""
        rows = np.zeros((len(batch), self.length), np.int64)
        for v, size, place in self._digits:
            if v.name in batch.space:
                letters = batch.restrict(Space((v,)))[v.name].astype(np.int64)
                rows += place * _cut((letters - is_text(v)) % size, size - 1)
        return rows

    def decode(self, rows: Indices) -> dict[str, NDArray[Any]]:
        """Decodes rows of joint symbols into an array `[n, length]` for each spelling, by name."""
        return {
            v.name: ((_cut(rows // place % size, size - 1) + is_text(v)) % size).astype(np.int32)
            for v, size, place in self._digits
        }

    def completions(self, words: Indices, given: Space, seen: Sequence[int]) -> dict[int, Indices]:
        """Returns the joint symbols that could complete each partial symbol in `words`, by partial symbol.

        A partial symbol has letters only for the spellings in `given`, and has letter 0 for the missing spellings. Its
        completions are the symbols in `seen` that have the same given letters. If there is no such symbol and the given
        spellings have ended, the completion is the joint end symbol. If there is no such symbol and the given spellings
        have not ended, the completions combine the given letters with all possible missing letters.
        """

        held = [(size, place) for v, size, place in self._digits if v.name in given]
        missing = [range(0, (size - 1) * place, place) for v, size, place in self._digits if v.name not in given]
        symbols = seen if missing else []
        agreeing = by_key((sum(symbol // place % size * place for size, place in held), symbol) for symbol in symbols)
        ended = sum((size - 1) * place for size, place in held)
        agreeing.setdefault(ended, [self.end])
        completions = {}
        for symbol in np.unique(words).tolist():
            whole = agreeing.get(symbol) or [symbol + sum(letters) for letters in itertools.product(*missing)]
            completions[symbol] = np.array(whole, np.int64)
        return completions


def _cut(rows: Indices, end: int) -> Indices:
    """Replaces everything after the first end symbol of each row with end symbols."""
    return np.where(np.logical_or.accumulate(rows == end, axis=1), end, rows)
