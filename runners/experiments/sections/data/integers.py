"""Reads a user's arrays of integers as real variables, for the models that take no counts."""

from dataclasses import replace

from .....games import Dataset, Space
from .....games.data.readers.arrays.conversion import PIXEL_ADVICE
from .....games.data.reading_rules import DataRule
from .....games.space import COUNTS, INTEGERS, holds_integers
from ...experiment import Experiment, ExperimentError
from ..model.lookup import tags_in
from .sources import may_adapt


def with_real_integers(experiment: Experiment, dataset: Dataset) -> Dataset:
    """Returns a data set whose arrays of counts are real variables that hold integers, if a model needs that.

    Raises:
        ExperimentError: the models take counts, and one negative value would change a variable under a privacy budget.
    """
    arrays = [v for v in dataset.batch.space if v.name in dataset.origins]  # The columns of a table have no origin.
    counts = [v.name for v in arrays if v.kind == "count"]
    signed = [v.name for v in arrays if holds_integers(v)]
    if DataRule.INTEGER_ARRAYS not in experiment.data.rules or not (counts or signed):
        return dataset
    if any(tags.numeric or tags.multimodal for tags in tags_in(experiment)):
        return _as_real(experiment, dataset, counts)
    if signed and experiment.privacy.has_budget:
        raise ExperimentError(
            f"{signed[0]} of {dataset.name} has negative integers, expected counts for this model under a privacy "
            "budget; save it as floats"
        )
    return dataset


def _as_real(experiment: Experiment, dataset: Dataset, names: list[str]) -> Dataset:
    units = COUNTS if may_adapt(experiment) else INTEGERS  # Only the rows show that no value is negative.
    space = Space(tuple(replace(v, kind="real", units=units) if v.name in names else v for v in dataset.batch.space))
    notes = tuple(note.replace(PIXEL_ADVICE, "") for note in dataset.notes)
    return replace(dataset, batch=space.batch(dataset.batch.arrays), notes=notes)
