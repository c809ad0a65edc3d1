"""The summary statistics that stand for a player's rows."""

from dataclasses import dataclass

from ...topology._support.values.arrays import Array
from ..exchange.moments import LabelledRows
from ..space import Space


@dataclass(frozen=True, eq=False)
class DataSummary:
    """Summary statistics of a player's rows. They replace the rows in a `PlayerSpec`, and suffice for closed forms.

    A summary of very few rows reveals much about them: the mean statistics of a single row are that row.

    Arguments:
        rows: the number of private rows, at least 1.
        statistics: the mean statistics of the rows before smoothing, `[size]`; None for a black-box model.
        class_shares: the class proportions of the rows, `[k]`; None unless all rows have the variable `label`.
        label: the name of the class variable, or None.
        variables: one space for each batch of `PlayerSpec.parts`, followed by one space for each batch of held-out
            rows.
        labelled: the number and the moments of the labelled rows. It is None unless the player exchanges parameters
            without a privacy budget.
    """

    rows: int
    statistics: Array | None
    class_shares: Array | None
    label: str | None
    variables: tuple[Space, ...]
    labelled: LabelledRows | None = None
