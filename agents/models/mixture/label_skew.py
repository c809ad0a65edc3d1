"""Detects label skew between a player's private rows and the rows that it receives."""

from collections.abc import Sequence

import numpy as np

from ....games.player_spec import class_histogram
from ..protocol import Array, Source

_LARGEST_DISTANCE = 0.2
"""The largest total variation distance between the two sets of class shares that does not count as skew."""


def has_label_skew(sources: Sequence[Source], label: str) -> bool:
    """Returns whether the private rows have clearly different class shares than the received rows."""
    labelled = [source for source in sources if label in source.batch.space]
    private = [source for source in labelled if source.own]
    received = [source for source in labelled if not source.own]
    if not private or not received:
        return False
    own = _class_shares(private, label)
    others = _class_shares(received, label)
    return bool(np.abs(own - others).sum() / 2 > _LARGEST_DISTANCE)


def _class_shares(sources: Sequence[Source], label: str) -> Array:
    histograms = [class_histogram(source.batch, label) for source in sources]
    return np.asarray(np.average(histograms, axis=0, weights=[source.weight for source in sources]))
