"""The protected stand-ins for texts."""

from collections.abc import Sequence

import numpy as np

from ....games import Batch
from ....games.folds import first_rows
from ....games.releases.queries import Queries, gaussian_mechanism
from ....games.space import groups_of
from ...models.protocol import Indices, Source
from ..task import Task
from .measuring import Texts, Thresholds, noisy_statistics, text_of, texts_in
from .writing import stand_ins

_SIGMA = 0.9
"""The noise multiplier. That of ε = 4 is 1.1."""

_THRESHOLDS = Thresholds(people=5, floor=0.0, deviations=2.0)


def protected_texts(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns stand-ins from the statistics that a budget releases, with less noise and lower thresholds.

    This guarantees no ε. The random numbers are seeded by a digest of the rows. The same rows therefore always get the
    same stand-ins, and further messages or runs cannot average the noise away.
    """
    batches = [batch for batch in private if text_of(task).name in batch.space]
    rng = np.random.default_rng([number for batch in batches for number in np.frombuffer(batch.digest(), "<u4")])
    texts = texts_in(task, batches)
    queries = Queries(_SIGMA, gaussian_mechanism(rng))
    measured = noisy_statistics(task, texts, _people(texts, batches), queries, _THRESHOLDS)
    return stand_ins(task, measured, rng)


def _people(texts: Texts, batches: Sequence[Batch]) -> Indices:
    """Numbers the author of each text. The texts of a group have one author, and so do equal texts."""
    groups = groups_of(batches)
    people = texts.rows.copy() if groups is None else first_rows(groups)[texts.rows]
    first_authors: dict[tuple[str, ...], int] = {}
    for position, words in enumerate(texts.words):
        people[position] = first_authors.setdefault(tuple(words), people[position])
    return people
