"""Gives a numeric target the same variable and scale in all sources."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, as_note
from ...metadata.columns import Column, with_units
from ...variables.variable import Units, Variable
from ..dataset import Dataset, renamed, with_variable
from ..errors import DataSpecError, abridged
from ..origin import Origin
from ..spec import DataSpec
from ..values import Values
from .columns.encoding import standardised
from .columns.number_cells import decimals_of
from .columns.number_reader import Numbers


def with_same_target(datasets: Sequence[Dataset], spec: DataSpec) -> list[Dataset]:
    """Returns data sets that were converted separately with one target. It is missing in those that had none.

    The target is standardised over all sources if they may be compared. It keeps its own unit with `privacy.recipe`,
    and in files that are read separately under a privacy budget or by their players.
    """
    labelled = [one for one in datasets if one.target is not None]
    if not labelled and not spec.preprocessing.at_players:
        raise DataSpecError(
            f"{abridged([one.name for one in datasets], 4)} has no numeric {spec.label!r}; name a column or an array "
            "of numbers in data.label, or remove it from the option kinds"
        )
    column = _column_of(labelled[0]) if labelled else Column(spec.label, spec.label, "real")
    name = column.name
    if column.most is not None or column.public or column.kind == "count":  # The user has declared the scale.
        variable = labelled[0].batch.space[name]
    elif spec.preprocessing.compares_sources:
        numbers = np.concatenate([target_numbers(one) for one in labelled])
        column, _ = standardised(column, Numbers(numbers, decimals_of(numbers), date=column.date))
        variable = with_units(Variable(name, "real"), column)
    else:
        column = replace(column, mean=0.0, deviation=1.0)
        variable = Variable(name, "real", units=Units(unit=column.unit))
    return [_with_target(one, column, variable) for one in datasets]


def target_numbers(dataset: Dataset) -> NDArray[np.float64]:
    """Returns the target in the user's unit, `[n]`, with NaN where it is missing."""
    if dataset.target is None:
        return np.full(len(dataset), np.nan)
    units = dataset.batch.space[dataset.target].units or Units()
    numbers = dataset.batch[dataset.target] * units.deviation + units.mean
    if units.step and units.unit != "date":  # This undoes the rounding errors of standardisation.
        numbers = numbers.round(decimals_of(np.array([units.step])))
    return np.where(dataset.labelled, numbers, np.nan)


def _column_of(dataset: Dataset) -> Column:
    """Returns the metadata of the target, which the loaders of arrays and images do not make."""
    name = str(dataset.target)
    note = next((note for note in dataset.notes if as_note(note).about == name), Note("real values", about=name))
    return dataset.column(name) or Column(name, name, dataset.batch.space[name].kind, note=note)


def _with_target(dataset: Dataset, column: Column, variable: Variable) -> Dataset:
    name = variable.name
    if dataset.target is not None:
        dataset = renamed(dataset, dataset.target, name)
        own = _column_of(dataset)
    elif dataset.label is not None or name in dataset.batch.space:
        raise DataSpecError(
            f"{dataset.name} has classes, but {name!r} is a numeric target; give it numbers or no label"
        )
    else:
        own = Column(name, name, "real", note=Note(f"not in {dataset.name}, so it is learned from others", about=name))
        dataset = replace(dataset, origins={**dataset.origins, name: Origin(absent=True)})
    if own.unit and column.unit and own.unit != column.unit:
        raise DataSpecError(f"{name} of {dataset.name} is in {own.unit}, expected {column.unit}; convert it")

    values = np.nan_to_num((target_numbers(dataset) - column.mean) / column.deviation)
    part = Values(variable, values.astype(variable.dtype), ~dataset.labelled)
    note = as_note(own.note).without("not standardised")
    column = replace(
        column, note=note, constant="", gaps=own.gaps, gap_variable=own.gap_variable, gap_texts=own.gap_texts
    )
    return with_variable(dataset, part, column, note, target=name)
