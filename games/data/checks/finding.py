"""The result of a check."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Finding:
    """A fault that prepared data probably has.

    Arguments:
        message: one sentence with the remedy.
        is_certain: whether no score of the data can be meaningful.
    """

    message: str
    is_certain: bool = False
