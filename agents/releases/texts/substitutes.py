"""Replaces private texts with synthetic ones, which consist of the n-grams that several of them have."""

import hashlib
import math
from collections.abc import Sequence
from typing import final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch
from ....games.folds import first_rows
from ....games.metadata.texts import decode_texts
from ....games.space import groups_of
from ...models.protocol import Array, Indices, Mask
from ...models.sampling import classes_of
from ...models.texts.clusters import cluster_texts

FEWEST_OWNERS = 5
"""The number of different texts, or of groups of texts, that must have an n-gram."""

_LONGEST = 8
"""The number of characters in the longest n-gram."""

_ENOUGH_SUBSTITUTES = 2000
_MOST_SUBSTITUTES_EACH = 4
"""The number of synthetic texts that keeps the n-grams of a chain, and the limit on those for one private text."""

_MARK = 0
_SILENT = -1
"""The character before and after each text, and the value of a transition that writes no character."""

_NEGLIGIBLE = 1e-6
"""The weight of the end of a text that was cut. It is not 0, because each state needs a transition."""


def substitutes(private: Batch, name: str, label: str | None, margin: int) -> list[str]:
    """Returns a synthetic text for each of the n private ones, in up to four rounds of n.

    A synthetic text comes from the `_Chain` of the private text's class and cluster. A class with too few texts uses
    those of all classes, and the text is empty if these are too few. Equal texts count as one, and so do the texts of
    a group.

    The random numbers are seeded by a digest of the rows. The same rows therefore always get the same substitutes, and
    further messages reveal nothing beyond these.

    Arguments:
        private: the rows.
        name: the variable of the texts.
        label: the class variable, or None if the rows have none.
        margin: the number of bytes at the end of a row in which a text may have been cut.
    """
    rows = private[name]
    rng = np.random.default_rng(list(hashlib.sha256(rows.tobytes()).digest()))
    texts = np.array(decode_texts(rows), object)
    _, first, place = np.unique(texts, return_index=True, return_inverse=True)
    groups = groups_of([private])
    owners = first[place] if groups is None else first_rows(groups)[first[place]]
    is_cut = np.asarray(rows[:, rows.shape[1] - margin :].any(axis=1))
    classes = classes_of(private, label)
    has_text = texts != ""

    each = min(_MOST_SUBSTITUTES_EACH, math.ceil(_ENOUGH_SUBSTITUTES / len(texts)))
    synthetic = np.full((each, len(texts)), "", object)
    for k in np.unique(classes[has_text]):
        wanted = np.flatnonzero(has_text & (classes == k))
        known = wanted if len(set(owners[wanted])) >= FEWEST_OWNERS else np.flatnonzero(has_text)
        clusters = np.full(len(texts), -1)
        clusters[known] = cluster_texts(rows[known], rng)
        for cluster in np.unique(clusters[wanted]):
            distinct = np.unique(first[place][clusters == cluster])
            chain = _Chain(texts[distinct].tolist(), owners[distinct], is_cut[distinct])
            chosen = wanted[clusters[wanted] == cluster]
            synthetic[:, chosen] = chain.sample(each * len(chosen), rows.shape[1], rng).reshape(each, -1)
    return list(synthetic.ravel())


@final
class _Chain:
    """A Markov chain that writes texts. Its states are the n-grams of characters that enough owners have.

    At each position, a text is in the state of the longest such n-gram that ends there. To reach the next position, it
    drops characters at the front of its state as far as necessary, and appends one. Each of these steps is counted as a
    transition. A rare string therefore adds only to the transitions between short n-grams, and a rare character is left
    out.

    An owner counts once for each n-gram, so that repeating a string does not make it likelier.

    Arguments:
        texts: distinct texts.
        owners: the number of the owner of each text, `[n]`.
        is_cut: whether each text may have been cut, so that its end is not counted, `[n]`.
    """

    def __init__(self, texts: Sequence[str], owners: Indices, is_cut: Mask) -> None:
        characters = np.array([code for text in texts for code in (_MARK, *map(ord, text), _MARK)])
        starts, ends = np.flatnonzero(characters == _MARK).reshape(-1, 2).T
        ngrams, lengths, weights = _frequent_ngrams(characters, np.repeat(owners, ends - starts + 1), starts)
        weights[ends[is_cut]] = _NEGLIGIBLE

        positions = np.delete(np.arange(len(characters)), starts)
        steps = []
        for n in range(_LONGEST + 1):
            at = positions[lengths[positions] == n + 1]
            steps.append((ngrams[n][at - 1], ngrams[n + 1][at], characters[at], weights[at]))
            if n:
                at = positions[(lengths[positions] <= n) & (n <= lengths[positions - 1])]
                steps.append((ngrams[n][at - 1], ngrams[n - 1][at - 1], np.full(len(at), _SILENT), weights[at]))
        sources, targets, written, weights = map(np.concatenate, zip(*steps, strict=True))
        order = np.argsort(sources, kind="stable")
        self._sources, self._targets, self._written = sources[order], targets[order], written[order]
        self._sums = np.concatenate([[0.0], np.cumsum(weights[order])])
        self._start = ngrams[_LONGEST][0]

    def sample(self, n: int, longest: int, rng: np.random.Generator) -> NDArray[np.str_]:
        """Returns n texts of at most `longest` characters. They are empty if there are too few owners."""
        codes = np.zeros((n, longest), np.uint32)
        lengths = np.zeros(n, np.int64)
        alive = np.arange(n if len(self._sources) else 0)
        states = np.full(n, self._start)
        while len(alive):
            low, high = self._sources.searchsorted([states, states + 1])
            goals = rng.uniform(self._sums[low], self._sums[high])
            steps = np.clip(self._sums.searchsorted(goals, side="right") - 1, low, high - 1)
            written = self._written[steps]
            writers = alive[written != _SILENT]
            codes[writers, lengths[writers]] = written[written != _SILENT]
            lengths[writers] += 1
            going = (written != _MARK) & (lengths[alive] < longest)
            alive, states = alive[going], self._targets[steps[going]]
        return codes.view(f"U{longest}").ravel()


def _frequent_ngrams(characters: Indices, owners: Indices, starts: Indices) -> tuple[list[Indices], Indices, Array]:
    """Finds the longest n-gram that ends at each of m positions and that enough owners have.

    Returns:
        For n = 0, 1, …, a number for the n-gram that ends at each position, `[m]`; the length of the longest frequent
        one, `[m]`; and the weight of each position, `[m]`.
    """
    m = len(characters)
    ngrams = [np.zeros(m, np.int64)]
    lengths = np.zeros(m, np.int64)
    weights = np.ones(m)
    radix = owners.max() + 1
    for n in range(1, _LONGEST + 2):
        before = np.roll(ngrams[-1], 1)
        before[starts] = -(n - 1)  # No n-gram reaches into the previous text.
        keys = before * (characters.max() + 1) + characters
        _, numbers, counts = np.unique(keys, return_inverse=True, return_counts=True)
        ngrams.append(numbers + n * m)
        support = np.bincount(np.unique(numbers * radix + owners) // radix)[numbers]
        weights = np.where(lengths == n - 1, support / counts[numbers], weights)
        if n <= _LONGEST:
            lengths += support >= FEWEST_OWNERS
    return ngrams, lengths, weights
