"""Writes stand-ins for texts from their noisy statistics alone."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from ....games import Space
from ....games.metadata.texts import encode_texts, readable_texts
from ...models.protocol import Array, Indices, Source
from ..task import Task
from .measuring import UNLABELLED, length_edges, text_of
from .noisy_chain import sample_chain
from .words import byte_count, spaced, words_of

_FEWEST = 2000
_ENOUGH = 5000
"""The limits of the number of stand-ins, unless a message has more rows."""

_CLEAR_SPELLING = 30.0
"""The size of a class, in standard deviations of the noise, from which most letters stand out."""

_SPELLED_ROWS = 300
"""The number of texts that are drawn from the n-grams of a class, to supply its rare words."""


def stand_ins(task: Task, measured: Sequence[Mapping[str, Any]], rng: np.random.Generator) -> list[Source]:
    """Returns equally many texts of each class in a result of `noisy_statistics`, weighted by its noisy size.

    The words of a text are independent of each other. The texts are valid UTF-8.
    """
    text = text_of(task)
    edges = length_edges(text)
    total = max(min(max(task.rows, _FEWEST), _ENOUGH), task.samples)
    sources = []
    for statistics in measured:
        bins = rng.choice(len(edges) - 1, math.ceil(total / len(measured)), p=statistics["lengths"])
        lengths = rng.integers(edges[bins], edges[bins + 1])
        texts = _texts(statistics, lengths, rng)
        values: dict[str, Any] = {text.name: encode_texts(texts, text.size)}
        if task.label is not None and statistics["class"] != UNLABELLED:
            values[task.label] = np.full(len(texts), statistics["class"])
        if texts:
            space = Space(tuple(variable for variable in task.space if variable.name in values))
            sources.append(Source(space.batch(values), statistics["size"]))
    return sources


def _texts(statistics: Mapping[str, Any], lengths: Indices, rng: np.random.Generator) -> list[str]:
    """Returns texts for these numbers of bytes. If the rare words cannot be spelled, the texts are shorter instead."""
    frequent = statistics["words"]
    rare = _rare_words(statistics, lengths[:_SPELLED_ROWS], rng)
    rare_share = statistics["rare_share"] if frequent else 1.0
    rates = np.r_[
        (1 - rare_share) * _per_byte(frequent, statistics["word_counts"]),
        rare_share * _per_byte(rare, np.ones(len(rare))),
    ]
    if not rates.any():
        return []
    counts = np.rint(lengths * rates.sum()).astype(np.int64).clip(min=1)
    pieces = np.array(list(map(spaced, [*frequent, *rare])), object)
    drawn = rng.choice(pieces, counts.sum(), p=rates / rates.sum())
    texts = ["".join(of_text).strip() for of_text in np.split(drawn, counts.cumsum()[:-1])]
    return list(filter(None, texts))


def _rare_words(statistics: Mapping[str, Any], lengths: Indices, rng: np.random.Generator) -> list[str]:
    """Returns artificial words from the n-grams, or none if the noise has left too little of the alphabet."""
    ngrams = statistics["ngrams"]
    is_clear = statistics["size"] >= _CLEAR_SPELLING * statistics["deviation"]
    if not len(ngrams) or (statistics["words"] and not is_clear):
        return []
    rows = sample_chain(ngrams, statistics["ngram_counts"], statistics["deviation"], lengths, rng)
    return [word for text in readable_texts(rows) for word in words_of(text)]


def _per_byte(words: Sequence[str], counts: Array) -> Array:
    """Returns how often each word occurs per byte of a text that has the words in these proportions."""
    return np.asarray(counts / (counts @ [byte_count([word]) for word in words]))
