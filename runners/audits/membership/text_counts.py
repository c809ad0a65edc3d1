"""The attacks that infer the members from the frequencies of the n-grams and words in sent texts.

As in `moments`, the sent frequencies are regressed on those of all candidates. Each attack maps rows of bytes,
`candidates`, `[n, length]`, and `sent`, `[k, length]`, to scores, `[n]`.
"""

from math import ceil
from typing import Any
from zlib import crc32

import numpy as np
from scipy.linalg import solve
from scipy.sparse import csr_array

from ....agents.releases.texts.words import words_of
from ....games.metadata.texts import decode_texts
from ..row_encoder import Matrix

_BUCKETS = 1_048_573
"""The number of hashed features, which is prime."""

_SHORTEST, _LONGEST = 3, 6
"""The bytes of an n-gram."""

_RIDGE = 1.0
"""The penalty, relative to the mean eigenvalue of the Gram matrix."""

_BLOCK = 2_000
"""The largest number of candidates in one regression."""

_TINY = 1e-12


def ngram_frequencies(candidates: Matrix, sent: Matrix) -> Matrix:
    """Regresses the frequencies of the sent n-grams of three to six bytes."""
    return _regressed(_ngram_counts(candidates), _ngram_counts(sent))


def word_frequencies(candidates: Matrix, sent: Matrix) -> Matrix:
    """Regresses the frequencies of the sent words, which are what the default release of texts measures."""
    return _regressed(_word_counts(candidates), _word_counts(sent))


def _regressed(candidates: Any, sent: Any) -> Matrix:
    """Scores candidates by their sparse counts. Many are regressed in blocks, so they must be in random order."""
    occurring = np.unique(candidates.indices)
    counts = candidates[:, occurring]
    design = counts.multiply(1 / np.sqrt(counts.power(2).sum(axis=1) + _TINY)[:, None]).tocsr()
    excess, weights = _excess(counts.sum(axis=0), sent.sum(axis=0)[occurring])
    design = design.multiply(weights / np.sqrt(design.power(2).sum(axis=0))).tocsr()
    scores = np.zeros(design.shape[0])
    for block in np.array_split(np.arange(len(scores)), ceil(len(scores) / _BLOCK)):
        gram = (design[block] @ design[block].T).toarray()
        gram -= gram.mean(axis=0)
        gram -= gram.mean(axis=1, keepdims=True)
        gram[np.diag_indices_from(gram)] += _RIDGE * gram.diagonal().mean() + _TINY
        matches = design[block] @ excess
        scores[block] = solve(gram, matches - matches.mean(), assume_a="pos")
    return scores


def _excess(usual: Matrix, sent: Matrix) -> tuple[Matrix, Matrix]:
    """Returns how much more often each feature was sent than equally common ones, and the weight of that evidence.

    A generator may drop rare features and inflate common ones, so features are compared within bands of their count
    among the candidates. The weight is the square root of the share of a band's features that were sent at all.
    """
    _, bands, sizes = np.unique(np.rint(2 * np.log2(usual)), return_inverse=True, return_counts=True)
    gains = np.bincount(bands, sent) / np.bincount(bands, usual)
    differences = sent - gains[bands] * usual
    spreads = np.sqrt(np.bincount(bands, differences**2) / sizes) + _TINY
    weights = np.sqrt(np.bincount(bands, sent > 0) / sizes)
    return differences / spreads[bands], weights[bands]


def _ngram_counts(texts: Matrix) -> Any:
    """Returns a sparse matrix, `[n, buckets]`."""
    rows, columns = np.nonzero(texts)
    values = texts[rows, columns].astype(np.int64)
    codes = np.zeros_like(values)
    counts: Any = csr_array((len(texts), _BUCKETS))
    for back in range(_LONGEST):
        codes = (257 * codes + np.roll(values, back) * (columns >= back)) % _BUCKETS
        if back + 1 >= _SHORTEST:
            counts += csr_array((np.ones(len(codes)), (rows, codes)), counts.shape)
    return counts


def _word_counts(texts: Matrix) -> Any:
    """Returns a sparse matrix, `[n, buckets]`."""
    words = list(map(words_of, decode_texts(texts)))
    rows = np.repeat(np.arange(len(words)), list(map(len, words)))
    codes = np.array([crc32(word.encode()) % _BUCKETS for of_text in words for word in of_text], np.int64)
    return csr_array((np.ones(len(codes)), (rows, codes)), (len(texts), _BUCKETS))
