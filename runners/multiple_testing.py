"""The correction of p-values for multiple comparisons."""

from collections.abc import Sequence


def holm(ps: Sequence[float]) -> list[float]:
    """Returns p-values adjusted by Holm's procedure, which controls the family-wise error rate.

    Source: S. Holm, A Simple Sequentially Rejective Multiple Test Procedure, 1979.

    >>> holm([0.01, 0.5, 0.02])
    [0.03, 0.5, 0.04]
    """
    order = sorted(range(len(ps)), key=lambda k: ps[k])
    corrected = [1.0] * len(ps)
    largest = 0.0
    for rank, k in enumerate(order):
        largest = max(largest, min(1.0, ps[k] * (len(ps) - rank)))
        corrected[k] = largest
    return corrected
