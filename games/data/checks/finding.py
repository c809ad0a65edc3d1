"""The result of a check."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Finding:
    """A fault that prepared data probably has.

    Arguments:
        message: one sentence with the remedy.
        group: the value of `Partitioning.group` that avoids the fault, if there is one.
        is_certain: whether no score of the data can be meaningful.
    """

    message: str
    group: str | None = None
    is_certain: bool = False
