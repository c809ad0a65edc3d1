"""The stand-ins for texts under a privacy budget."""

import math
from collections.abc import Sequence
from dataclasses import replace
from statistics import NormalDist
from typing import Any, final

import numpy as np

from ....games import Batch, Privacy
from ....games.privacy import noise_multiplier, queries_of
from ....games.releases.queries import Queries
from ...models.protocol import Source
from ..task import Task
from .measuring import Thresholds, noisy_statistics, text_of, texts_in
from .writing import stand_ins

_THRESHOLD_DELTA = 0.2
"""The fraction of δ that bounds the probability with which any word is released that only one text has."""

_ROWS_PER_SIGMA = 50
"""Fewer texts than this multiple of the noise multiplier show only their commonest words."""


@final
class NoisyTexts:
    """The `Mechanism` of texts, which releases their `noisy_statistics`.

    Only words that occur are counted, so a further text may add words to the query. It has at most one word for each
    byte, and adds at most 1 to the count of each. The threshold is so high that any of them passes with a probability
    of at most δ/5. Otherwise the release is that of a Gaussian mechanism, which gets ε and the rest of δ.
    """

    def __init__(self, task: Task, budget: Privacy) -> None:
        self._task = task
        self._gaussian = replace(budget, delta=(1 - _THRESHOLD_DELTA) * budget.delta)
        deviations = -NormalDist().inv_cdf(_THRESHOLD_DELTA * budget.delta / text_of(task).size)
        self._thresholds = Thresholds(people=0, floor=1.0, deviations=deviations)
        self.rows_needed = math.ceil(_ROWS_PER_SIGMA * noise_multiplier(budget.epsilon, budget.delta))

    def measure(self, private: Sequence[Batch]) -> Any:
        """Returns the noisy statistics of each class that has enough texts."""
        budget = self._gaussian
        task = self._task
        digests = [number for batch in private for number in np.frombuffer(batch.digest(), "<u8").tolist()]
        label = None if task.label is None else task.space[task.label]
        query = ("words", budget.epsilon, budget.delta, task.rows, text_of(task), label)
        queries, _ = queries_of(budget, digests, query)
        return self.statistics(private, queries)

    def statistics(self, private: Sequence[Batch], queries: Queries) -> list[dict[str, Any]]:
        """Returns the result of `measure`. Each row counts as a person, because ε refers to one row."""
        texts = texts_in(self._task, private)
        return noisy_statistics(self._task, texts, texts.rows, queries, self._thresholds)

    def stand_ins(self, measured: Any, rng: np.random.Generator) -> list[Source]:
        """Returns texts of each measured class."""
        return stand_ins(self._task, measured, rng)
