"""The noisy statistics of texts, which a privacy budget and the protected release share.

Each class is described by its size, its lengths, the counts of its frequent words, and the n-grams of its other words.
A text has five times fewer words than n-grams of any one length, so words stand out from the noise much sooner.

Sources: Gopi et al., *Differentially Private Set Union*, 2020, for the words; Chen, Acs & Castelluccia, *Differentially
Private Sequential Data Publication via Variable-Length N-Grams*, 2012, for the n-grams.
"""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from ....games import Batch, Variable
from ....games.metadata.texts import encode_texts, readable_texts
from ....games.releases.queries import Queries
from ....games.variables.variable import is_text
from ...models.protocol import Array, Indices
from ...models.sampling import classes_or
from ..task import Task
from .contributions import Authors
from .noisy_chain import noisy_ngrams
from .words import byte_count, joined, words_of

UNLABELLED = -1
"""The class of the texts without a label."""

_FOR_WORDS = 0.6
_FOR_SIZE = 0.1
_FOR_LENGTHS = 0.05
"""Shares of the budget. The n-grams get the rest."""

_CLEAR_SIZE = 4.0
_CLEAR_LENGTH = 2.5
_CLEAR_NGRAM = 3.0
"""The numbers of standard deviations by which a noisy count must exceed 0."""

_SMALLEST_CLASS = 10
"""Fewer people have little in common beside their punctuation."""

_LOWEST_ORDER = 1
_HIGHEST_ORDER = 6

_TINY = 1e-9


class Texts(NamedTuple):
    """The private texts that have a word.

    Arguments:
        words: the words of each text.
        lengths: the bytes of each text, `[n]`.
        classes: the class of each text, or `UNLABELLED`, `[n]`.
        rows: the position of each text among the rows that have the variable, `[n]`.
    """

    words: list[list[str]]
    lengths: Indices
    classes: Indices
    rows: Indices


class Thresholds(NamedTuple):
    """What a word needs to be released.

    Arguments:
        people: see `Authors.fewest`. It also applies to n-grams and lengths.
        floor: the value that its noisy count must exceed.
        deviations: the number of standard deviations by which it must do so. An n-gram needs no more.
    """

    people: int
    floor: float
    deviations: float


def text_of(task: Task) -> Variable:
    """Returns the variable of the texts."""
    (text,) = filter(is_text, task.space)
    return text


def length_edges(text: Variable) -> Indices:
    """Returns the edges of the histogram of lengths."""
    return np.unique(np.geomspace(1, text.size + 1, 12).round().astype(np.int64))


def texts_in(task: Task, private: Sequence[Batch]) -> Texts:
    """Splits the private texts into words."""
    name = text_of(task).name
    label = None if task.label is None else task.space[task.label]
    batches = [batch for batch in private if name in batch.space]
    texts = [text for batch in batches for text in readable_texts(batch[name])]
    classes = np.concatenate([np.zeros(0, np.int64), *(classes_or(batch, label, UNLABELLED) for batch in batches)])
    words = list(map(words_of, texts))
    rows = np.flatnonzero(list(map(len, words)))
    lengths = np.array([len(texts[row].encode()) for row in rows], np.int64)
    return Texts([words[row] for row in rows], lengths, classes[rows], rows)


def noisy_statistics(
    task: Task, texts: Texts, people: Indices, queries: Queries, thresholds: Thresholds
) -> list[dict[str, Any]]:
    """Returns the statistics of each class that stands out from the noise, as plain values and arrays.

    Arguments:
        people: the number of each text's author, `[n]`. The sensitivity of the queries refers to all texts of a person.
    """
    text = text_of(task)
    classes = 0 if task.label is None else task.space[task.label].categories or 0
    texts_of_people = np.bincount(people)
    measured = []
    for k in queries.disjoint([*range(classes), UNLABELLED]):
        chosen = np.flatnonzero(texts.classes == k)
        shares = np.bincount(people[chosen], minlength=len(texts_of_people)) / texts_of_people.clip(min=1)
        authors = Authors(people[chosen], shares, thresholds.people)
        words = [texts.words[position] for position in chosen]
        statistics = _of_class(text, words, texts.lengths[chosen], authors, queries, thresholds)
        if statistics is not None:
            measured.append({"class": k, **statistics})
    return measured


def _of_class(
    text: Variable, words: list[list[str]], lengths: Indices, authors: Authors, queries: Queries, thresholds: Thresholds
) -> dict[str, Any] | None:
    frequent = _frequent_words(words, authors, queries, thresholds)
    rare = [[word for word in of_text if word not in frequent] for of_text in words]

    rare_shares = np.array([byte_count(some) / byte_count(all_) for some, all_ in zip(rare, words, strict=True)])
    deviation = queries.deviation(_FOR_SIZE)
    parts = queries.noisy(authors.total(np.column_stack([1 - rare_shares, rare_shares])), 1.0, deviation)
    # The exact size is at least the count of any word.
    size = max([float(parts.sum()), *frequent.values()])
    may_be_absent = not frequent and size < _CLEAR_SIZE * math.sqrt(2) * deviation
    if may_be_absent or size < _SMALLEST_CLASS:
        return None

    histogram = _length_histogram(text, lengths, authors, queries)
    if not histogram.any():
        return None
    order = int(np.clip(math.log2(size / queries.sigma) - 5.5, _LOWEST_ORDER, _HIGHEST_ORDER))
    spellings = encode_texts([f"{joined(some)} " if some else "" for some in rare], text.size)
    clear = min(_CLEAR_NGRAM, thresholds.deviations)
    ngrams, counts, deviation = noisy_ngrams(spellings, authors, order, clear, queries.part(queries.left))
    if not frequent and not len(ngrams):
        return None
    return {
        "size": size,
        "lengths": histogram / histogram.sum(),
        "words": list(frequent),
        "word_counts": np.array(list(frequent.values())),
        "rare_share": float(np.clip(0.5 + (parts[1] - parts[0]) / (2 * size), 0, 0.95)),
        "ngrams": ngrams,
        "ngram_counts": counts,
        "deviation": deviation,
    }


def _frequent_words(
    words: list[list[str]], authors: Authors, queries: Queries, thresholds: Thresholds
) -> dict[str, float]:
    """Returns the noisy counts that exceed the threshold. They are sorted, since their order must reveal nothing."""
    vocabulary = sorted({word for of_text in words for word in of_text})
    numbers = {word: number for number, word in enumerate(vocabulary)}
    cells = np.array([numbers[word] for of_text in words for word in of_text], np.int64)
    texts = np.repeat(np.arange(len(words)), np.array(list(map(len, words)), np.int64))
    deviation = queries.deviation(_FOR_WORDS)
    noisy = queries.noisy(authors.counts(cells, texts, len(vocabulary)), 1.0, deviation)
    passed = np.flatnonzero(noisy > thresholds.floor + thresholds.deviations * deviation)
    return {vocabulary[number]: float(noisy[number]) for number in passed}


def _length_histogram(text: Variable, lengths: Indices, authors: Authors, queries: Queries) -> Array:
    """Returns the noisy counts that stand out from the noise, or else the largest. Other counts are 0."""
    edges = length_edges(text)
    bins = edges.searchsorted(lengths, "right") - 1
    deviation = queries.deviation(_FOR_LENGTHS)
    noisy = queries.noisy(authors.counts(bins, np.arange(len(bins)), len(edges) - 1), 1.0, deviation)
    threshold = min(_CLEAR_LENGTH * deviation, noisy.max())
    is_kept = np.isfinite(noisy) & (noisy >= threshold)
    return np.where(is_kept, noisy.clip(min=_TINY), 0.0)
