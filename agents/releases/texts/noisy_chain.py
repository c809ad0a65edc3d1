"""A Markov chain of bytes from noisy n-gram counts.

An n-gram is stored as the number that has its bytes as digits in base 256. No text has the byte 0, so n-grams of
different lengths have different numbers, and 0 is the empty n-gram.
"""

import numpy as np
from numpy.typing import NDArray

from ....games.releases.queries import Queries
from ...models.protocol import Array, Indices
from .contributions import Authors

_BASE = 256

_START = ord(" ")
"""The byte before each text, which therefore starts like any word."""

_LOWEST_THRESHOLD = 1.5
"""One text adds at most 1 to a count, so its n-grams are left out even if there is hardly any noise."""

_MOST_CONTEXTS = 5000
"""The number of n-grams of one length that are kept, which bounds the memory."""


def noisy_ngrams(
    texts: NDArray[np.int32], authors: Authors, order: int, clear: float, queries: Queries
) -> tuple[Indices, Array, float]:
    """Spends the budget of `queries` in equal shares on the n-grams of 1 to `order` bytes in texts, `[n, length]`.

    The first query counts all bytes, and those above `clear` standard deviations form the alphabet. Each further query
    counts every extension of the n-grams that have just passed by a byte of the alphabet, whether or not a text has it.
    Its domain thus follows from earlier answers alone.

    Returns:
        The n-grams that passed, in ascending order, `[m]`; their noisy counts, `[m]`; and the standard
        deviation of the noise.
    """
    deviation = queries.deviation(1 / order)
    threshold = max(clear * deviation, _LOWEST_THRESHOLD)
    padded = np.pad(texts.astype(np.uint8), ((0, 0), (1, 0)), constant_values=_START)
    owners, places = np.nonzero(padded)
    characters = padded[owners, places].astype(np.int64)

    found = characters
    domain = alphabet = np.arange(1, _BASE)
    ngrams = []
    counts = []
    for n in range(1, order + 1):
        is_inside = places >= max(n - 1, 1)  # No n-gram reaches into the previous text.
        is_counted = is_inside & np.isin(found, domain)
        exact = authors.counts(domain.searchsorted(found[is_counted]), owners[is_counted], len(domain))
        noisy = queries.noisy(exact, 1.0, deviation)
        largest = np.sort(np.argsort(noisy)[-_MOST_CONTEXTS:])
        passed = largest[noisy[largest] > threshold]
        ngrams.append(domain[passed])
        counts.append(noisy[passed])
        if n == 1:
            alphabet = domain[passed]
        domain = (domain[passed, None] * _BASE + alphabet).ravel()
        found = np.roll(found, 1) * _BASE + characters
    return np.concatenate(ngrams), np.concatenate(counts), deviation


def sample_chain(
    ngrams: Indices, counts: Array, deviation: float, lengths: Indices, rng: np.random.Generator
) -> NDArray[np.uint8]:
    """Samples rows of bytes with the given lengths from a result of `noisy_ngrams`, `[n, longest]`.

    Each byte follows the longest context that has an extension among the n-grams.
    """
    alphabet = ngrams[ngrams < _BASE]
    contexts = np.unique(ngrams // _BASE)
    table = np.zeros((len(contexts), len(alphabet)))
    table[contexts.searchsorted(ngrams // _BASE), alphabet.searchsorted(ngrams % _BASE)] = counts
    table[0] /= table[0].sum()
    for k in range(1, len(contexts)):
        shorter = contexts[k] % _BASE ** (_length(contexts[k]) - 1)
        table[k] = _backed_off(table[k], table[_longest_suffixes(contexts, np.array([shorter]))[0]], deviation)
    sums = table.cumsum(axis=1)[:, :-1]

    rows = np.zeros((len(lengths), lengths.max()), np.uint8)
    histories = np.full(len(lengths), _START)
    for place in range(rows.shape[1]):
        alive = np.flatnonzero(lengths > place)
        states = _longest_suffixes(contexts, histories[alive])
        rows[alive, place] = alphabet[(sums[states] < rng.random((len(alive), 1))).sum(axis=1)]
        histories = (histories * _BASE + rows[:, place]) % _BASE ** _length(contexts[-1])
    return rows


def _backed_off(counts: Array, shorter: Array, deviation: float) -> Array:
    """Returns the probabilities of the next byte, given its counts and its probabilities after a shorter context.

    A byte without a count gets the one that the shorter context predicts, as far as the noise could have hidden it.
    """
    has_count = counts > 0
    predicted = shorter * counts.sum() / shorter[has_count].sum()
    filled = np.where(has_count, counts, np.minimum(predicted, deviation / 2))
    return np.asarray(filled / filled.sum())


def _longest_suffixes(contexts: Indices, histories: Indices) -> Indices:
    """Returns the position of the longest suffix of each history among the sorted contexts, which start with 0."""
    positions = np.zeros(len(histories), np.int64)
    for n in range(1, _length(contexts[-1]) + 1):
        suffixes = histories % _BASE**n
        nearest = contexts.searchsorted(suffixes, "right") - 1
        positions = np.where(contexts[nearest] == suffixes, nearest, positions)
    return positions


def _length(ngram: np.integer) -> int:
    return (int(ngram).bit_length() + 7) // 8
