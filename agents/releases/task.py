"""What a release may know about a player beside its rows."""

from typing import NamedTuple

from ...games import Space


class Task(NamedTuple):
    """The public facts about the rows that are released.

    Arguments:
        space: the variables of the generator. Private rows may lack some.
        label: the class variable, or None.
        target: the numeric variable that is predicted, or None.
        rows: the number of private rows.
        samples: the number of rows in a message.
    """

    space: Space
    label: str | None
    target: str | None
    rows: int
    samples: int
