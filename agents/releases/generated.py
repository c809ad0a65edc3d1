"""The rows that stand for the real ones in the messages of a player that passes rows on."""

from collections.abc import Callable, Hashable, Sequence

import numpy as np

from ...games import Batch
from ..models.protocol import GenerativeModel, ModelError, Request, Source, TooFewRowsError, own_sources

_FEWEST, _PER_MESSAGE = 4000, 2
"""The least number of these rows, and their number for each row of a message."""

_MOSTLY = 0.6
"""A generator that has seen a variable in a smaller share of the rows would mostly guess it."""


def generated_rows(
    player: Hashable,
    new_model: Callable[[], GenerativeModel],
    new_stream: Callable[[], np.random.Generator],
    samples: int,
    private: Sequence[Batch],
) -> list[Source]:
    """Trains a copy of the generator on the private rows alone, and returns its rows, or none if it has too few.

    Raises:
        ModelError: the copy failed.
    """
    model = new_model()
    rows = sum(map(len, private))
    for variable in model.space:
        observed = sum(len(batch) for batch in private if variable.name in batch.space)
        if variable.publish and observed < _MOSTLY * rows:
            return []
    rng = new_stream()
    try:
        Request(player, 0, model, "learn", own_sources(private, 1.0), rng, threads=1).answer()
    except ModelError as error:
        if isinstance(error.__cause__, TooFewRowsError):
            return []
        raise
    count = max(_FEWEST, _PER_MESSAGE * samples)
    return [Source(Request(player, 0, model, "generate", count, rng, threads=1).answer(), 1.0)]
