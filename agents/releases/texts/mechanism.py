"""The stand-ins for texts under a privacy budget."""

import math
from collections.abc import Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, Privacy, Space
from ....games.metadata.texts import encode_texts, readable_texts
from ....games.privacy import noise_multiplier, queries_of
from ....games.releases.queries import Queries
from ....games.variables.variable import is_text
from ...models.protocol import Source
from ...models.sampling import classes_or
from ..task import Task
from .noisy_chain import noisy_ngrams, sample_chain

_FOR_CLASSES = 0.05
_FOR_LENGTHS = 0.05
"""The shares of the budget for the sizes of the classes and for the lengths of the texts."""

_CLEAR_CLASS = 4.0
_CLEAR_LENGTH = 2.5
"""The numbers of standard deviations by which a noisy count must exceed 0."""

_LOWEST_ORDER = 2
_HIGHEST_ORDER = 6

_FEWEST = 2000
_ENOUGH = 5000
"""The limits of the number of stand-ins, unless a message has more rows."""

_ROWS_PER_SIGMA = 50
"""Fewer texts than this multiple of the noise multiplier show only their commonest letters."""


@final
class NoisyNgrams:
    """The `Mechanism` of texts, which draws them from Markov chains of noisy n-gram counts.

    Noisy counts decide which classes the player has; texts without a label form one more class. Each class gets a
    histogram of its lengths, and the counts of `noisy_ngrams`. A text belongs to one class, so classes do not divide
    the budget. For the noise multiplier σ, the n-grams have two bytes in a class of fewer than 128σ texts, and one more
    for each doubling, up to six. A row without a text contributes nothing.

    Source: Chen, Acs & Castelluccia, *Differentially Private Sequential Data Publication via Variable-Length N-Grams*,
    2012.
    """

    def __init__(self, task: Task, budget: Privacy) -> None:
        self._task = task
        self._budget = budget
        (self._text,) = filter(is_text, task.space)
        self._label = None if task.label is None else task.space[task.label]
        self._unlabelled = 0 if self._label is None else self._label.categories or 0
        self._length_edges = np.unique(np.geomspace(1, self._text.size + 1, 12).round().astype(np.int64))
        self.rows_needed = math.ceil(_ROWS_PER_SIGMA * noise_multiplier(budget.epsilon, budget.delta))

    def measure(self, private: Sequence[Batch]) -> Any:
        """Returns the noisy statistics of each class that has enough texts."""
        budget = self._budget
        words = [word for batch in private for word in np.frombuffer(batch.digest(), "<u8").tolist()]
        query = ("n-grams", budget.epsilon, budget.delta, self._task.rows, self._text, self._label)
        queries, _ = queries_of(budget, words, query)
        return self.statistics(private, queries)

    def statistics(self, private: Sequence[Batch], queries: Queries) -> list[dict[str, Any]]:
        """Returns the result of `measure`, which depends on the rows only through the answers of `queries`."""
        name = self._text.name
        batches = [batch for batch in private if name in batch.space]
        texts = np.concatenate([np.zeros((0, self._text.size), np.int32), *(batch[name] for batch in batches)])
        labels = [classes_or(batch, self._label, self._unlabelled) for batch in batches]
        classes = np.concatenate([np.zeros(0, np.int64), *labels])
        lengths = np.count_nonzero(texts, axis=1)
        bins = self._length_edges.searchsorted(lengths, "right") - 1

        sizes = queries.counts(classes[lengths > 0], self._unlabelled + 1, _FOR_CLASSES)
        present = np.flatnonzero(sizes > _CLEAR_CLASS * queries.deviation(_FOR_CLASSES))
        measured = []
        for k in queries.disjoint(present.tolist()):
            chosen = (classes == k) & (lengths > 0)
            histogram = queries.counts(bins[chosen], len(self._length_edges) - 1, _FOR_LENGTHS)
            is_clear = histogram > _CLEAR_LENGTH * queries.deviation(_FOR_LENGTHS)
            order = int(np.clip(math.log2(sizes[k] / queries.sigma) - 4, _LOWEST_ORDER, _HIGHEST_ORDER))
            ngrams, counts, deviation = noisy_ngrams(texts[chosen], order, queries.part(queries.left))
            if len(ngrams) and is_clear.any():
                chain = {"ngrams": ngrams, "counts": counts, "deviation": deviation}
                measured.append({"class": k, "size": float(sizes[k]), "lengths": histogram * is_clear, **chain})
        return measured

    def stand_ins(self, measured: Any, rng: np.random.Generator) -> list[Source]:
        """Returns equally many texts of each measured class, weighted by its noisy size. They are valid UTF-8."""
        task = self._task
        total = max(min(max(task.rows, _FEWEST), _ENOUGH), task.samples)
        sources = []
        for one in measured:
            shares = one["lengths"] / one["lengths"].sum()
            bins = rng.choice(len(shares), math.ceil(total / len(measured)), p=shares)
            lengths = rng.integers(self._length_edges[bins], self._length_edges[bins + 1])
            rows = sample_chain(one["ngrams"], one["counts"], one["deviation"], lengths, rng)
            texts = list(filter(None, map(str.strip, readable_texts(rows))))
            values: dict[str, Any] = {self._text.name: encode_texts(texts, self._text.size)}
            if task.label is not None and one["class"] != self._unlabelled:
                values[task.label] = np.full(len(texts), one["class"])
            if texts:
                space = Space(tuple(variable for variable in task.space if variable.name in values))
                sources.append(Source(space.batch(values), one["size"]))
        return sources
