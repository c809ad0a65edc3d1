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
from .words import spaced, words_of

_FEWEST = 2000
_ENOUGH = 5000
"""The limits of the number of stand-ins, unless a message has more rows."""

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
        words, shares = _vocabulary(statistics, lengths[:_SPELLED_ROWS], rng)
        if not words:
            continue
        texts = list(filter(None, _texts(words, shares, lengths, rng)))
        values: dict[str, Any] = {text.name: encode_texts(texts, text.size)}
        if task.label is not None and statistics["class"] != UNLABELLED:
            values[task.label] = np.full(len(texts), statistics["class"])
        if texts:
            space = Space(tuple(variable for variable in task.space if variable.name in values))
            sources.append(Source(space.batch(values), statistics["size"]))
    return sources


def _vocabulary(statistics: Mapping[str, Any], lengths: Indices, rng: np.random.Generator) -> tuple[list[str], Array]:
    """Returns the frequent words and artificial rare ones, with their probabilities."""
    rare = []
    if len(statistics["ngrams"]):
        chain = statistics["ngrams"], statistics["ngram_counts"], statistics["deviation"]
        rows = sample_chain(*chain, lengths, rng)
        rare = [word for text in readable_texts(rows) for word in words_of(text)]
    counts = statistics["word_counts"]
    rare_share = statistics["rare_share"] if len(counts) else 1.0
    shares = np.r_[(1 - rare_share) * counts / counts.sum(), np.full(len(rare), rare_share) / len(rare)]
    return [*statistics["words"], *rare], shares / shares.sum()


def _texts(words: Sequence[str], shares: Array, lengths: Indices, rng: np.random.Generator) -> list[str]:
    """Returns texts of about these numbers of bytes."""
    pieces = np.array(list(map(spaced, words)), object)
    mean_size = shares @ [len(piece.encode()) for piece in pieces]
    counts = np.rint(lengths / mean_size).astype(np.int64).clip(min=1)
    drawn = rng.choice(pieces, counts.sum(), p=shares)
    return ["".join(of_text).strip() for of_text in np.split(drawn, counts.cumsum()[:-1])]
