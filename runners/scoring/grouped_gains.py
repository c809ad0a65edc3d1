"""Widens the standard errors of gains if the evaluation rows come in groups, such as the visits of a patient.

The rows of a group are not independent. If they were all equal, the variance of a mean would be m times that of
independent rows, where m = Σ n_g² / Σ n_g for groups of n_g rows. No weaker dependence gives more, so a test that
counts m rows as one is conservative.

Source: Kish, *Survey Sampling*, 1965 (the design effect).
"""

import math
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import replace

from ...agents.metrics.gains import Gain, Gains, Rows

type DesignEffects = Mapping[str, Mapping[Rows, float]]
"""The factor m for each player's name and each kind of rows. It is 1 where it is missing."""


def design_effect(keys: Iterable[Hashable]) -> float:
    """Returns m, given the group of each row. An empty key is a group of its own.

    >>> design_effect(["a", "a", "a", ""])
    2.5
    """
    sizes = Counter(keys)
    single = sizes.pop("", 0)
    rows = single + sum(sizes.values())
    return (single + sum(size**2 for size in sizes.values())) / rows if rows else 1.0


def with_design_effects(gains: Mapping[str, Gains], effects: DesignEffects) -> dict[str, Gains]:
    """Returns the gains of each player with the errors and the counts of the equivalent independent rows."""
    widened = dict(gains)
    for player in gains.keys() & effects.keys():
        measured = tuple(_widened(gain, effects[player].get(gain.rows, 1.0)) for gain in gains[player].measured)
        widened[player] = replace(gains[player], measured=measured)
    return widened


def _widened(gain: Gain, effect: float) -> Gain:
    count = max(1, round(gain.count / effect))
    rarest = gain.rarest and max(1, round(gain.rarest / effect))
    if gain.error is None or (rarest or count) < 2:
        return replace(gain, error=None, count=count, rarest=rarest)
    # This factor keeps the variance of the differences, from which McNemar's test recovers its counts.
    factor = (gain.count - 1) / (count - 1)
    return replace(gain, error=gain.error * math.sqrt(factor), count=count, rarest=rarest)
