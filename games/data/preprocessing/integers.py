"""Reads a user's arrays of integers as real variables or as tokens, for the models that take no counts."""

from dataclasses import replace

from ....topology._support.notes import as_note
from ...space import Space
from ...variables.variable import COUNTS, INTEGERS, TEXT_BYTES, holds_integers
from ..dataset import Dataset
from ..errors import DataSpecError
from ..spec import Preprocessing
from .matching import with_space


def with_real_integers(dataset: Dataset, how: Preprocessing) -> Dataset:
    """Returns a data set whose arrays of counts are real variables or tokens, if a model needs that.

    Raises:
        DataSpecError: the models take counts, and one negative value would change a variable under a privacy budget.
            It is also raised for tokens under a budget.
    """
    arrays = [v for v in dataset.batch.space if v.name in dataset.origins]  # The columns of a table have no origin.
    counts = [v.name for v in arrays if v.kind == "count"]
    signed = [v.name for v in arrays if holds_integers(v)]
    if not (counts or signed):
        return dataset
    if how.integers == "real":
        return _as_real(dataset, how, counts)
    if how.integers == "tokens":
        return _as_tokens(dataset, how, counts)
    if signed and how.private:
        raise DataSpecError(
            f"{signed[0]} of {dataset.name} has negative integers, expected counts for this model under a privacy "
            "budget; save it as floats"
        )
    return dataset


def _as_tokens(dataset: Dataset, how: Preprocessing, names: list[str]) -> Dataset:
    if how.private:
        raise DataSpecError(
            f"the number of tokens in {dataset.name} would reveal its largest value, which a privacy budget forbids; "
            "use a model without the parameter vocab_size"
        )
    variables = {v.name: v for v in dataset.batch.space}
    for name in names:
        size = int(dataset.batch[name].max()) + 1
        if size == TEXT_BYTES:  # This number of categories marks a text.
            size += 1
        variables[name] = replace(variables[name], kind="categorical", categories=size)
    return with_space(dataset, Space(tuple(variables.values())))


def _as_real(dataset: Dataset, how: Preprocessing, names: list[str]) -> Dataset:
    units = COUNTS if how.compares_sources else INTEGERS  # Only the rows show that no value is negative.
    space = Space(tuple(replace(v, kind="real", units=units) if v.name in names else v for v in dataset.batch.space))
    notes = tuple(as_note(note).without("pixel advice") for note in dataset.notes)
    return replace(with_space(dataset, space), notes=notes)
