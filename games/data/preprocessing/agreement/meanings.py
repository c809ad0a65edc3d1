"""Refuses sources that give one variable different meanings."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any, NamedTuple

from ....metadata.columns import Column
from ....metadata.same_encoders import require_same_encoders
from ....variables.variable import Variable
from ...dataset import Dataset
from ...errors import DataSpecError, abridged


class Holding(NamedTuple):
    """What can be known about a data set without its rows."""

    variables: Sequence[Variable]
    columns: Sequence[Column]
    encoders: Mapping[str, str]

    @staticmethod
    def of(dataset: Dataset) -> "Holding":
        """Returns the variables, columns and encoders of a data set."""
        return Holding(dataset.batch.space.variables, dataset.columns, dataset.encoders)


def require_agreement(holdings: Mapping[Any, Holding]) -> None:
    """Raises an error if a variable differs between holders in its encoder, kind, shape, categories or scale."""
    require_same_encoders({who: ([v.name for v in one.variables], one.encoders) for who, one in holdings.items()})
    first: dict[tuple[str, str], tuple[Hashable, Any, str]] = {}
    for who, one in holdings.items():
        columns = {column.variable: column for column in one.columns}
        for v in one.variables:
            for remedy, (value, text) in _meaning(v, columns.get(v.name)).items():
                other, theirs, said = first.setdefault((v.name, remedy), (who, value, text))
                if value != theirs:
                    raise DataSpecError(f"variable {v.name!r} has {said} in {other}, but {text} in {who}; {remedy}")


def _meaning(variable: Variable, column: Column | None) -> dict[str, tuple[Any, str]]:
    """Returns what must agree for a variable: a value and its description, keyed by the remedy for a difference."""
    column = column or Column(variable.name, variable.name, variable.kind)
    scale = (column.mean, column.deviation, column.offset)
    logarithm = "" if column.offset is None else f" after log(x + {column.offset:.4g})"
    words = f"the categories {abridged(column.words, 6)}" if column.words else "categories without names"
    meaning: dict[str, tuple[Any, str]] = {
        "give images one `size` and `colour`, or an encoder": (variable.shape, f"the shape {variable.shape}"),
        "set the option `kinds` of the tables, or declare it in data.schema": (variable.kind, f"kind {variable.kind}"),
        "declare its categories in data.schema": (column.words, words),
        "declare it alike for all": (scale, f"the scale {scale[0]:.4g} ± {scale[1]:.4g}{logarithm}"),
    }
    return meaning | ({"convert one of them": (column.unit, f"the unit {column.unit}")} if column.unit else {})
