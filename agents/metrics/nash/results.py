"""The results of the check."""

from typing import Literal, NamedTuple


class Difference(NamedTuple):
    """A difference between a player's generated rows and its training mixture.

    Arguments:
        variable: the name of the variable.
        measure: `distribution` for the share of rows whose values differ, or `utility` for the share of the
            explained variance that is lost if the variable is predicted by a model of the generated rows.
        value: the share.
        limit: the largest share that passes. It allows for sampling noise, and for the errors of a good model.
    """

    variable: str
    measure: Literal["distribution", "utility"]
    value: float
    limit: float


class NashCheck(NamedTuple):
    """The result of the check at one player. It holds no rows, so it may leave the player's machine.

    Arguments:
        differences: a few differences above their limits, the most informative first, or else the one nearest to its
            limit. It is empty if the player was not checked.
        omission: what was not checked and why, or None.
    """

    differences: tuple[Difference, ...] = ()
    omission: str | None = None
