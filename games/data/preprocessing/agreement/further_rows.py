"""Matches further rows that were converted on their own, such as test rows, to the private rows of a source."""

from collections.abc import Collection, Mapping
from typing import Any

from .....topology._support.values.mappings import only
from ....metadata.same_encoders import require_same_encoders
from ...dataset import Dataset, values_by_name, with_values
from ...errors import DatasetCorrupt, DataSpecError, abridged
from ...spec import DataSpec
from ..classes import classes_of, with_classes, without_label
from ..matching import coded_like, with_known_words, with_number_types, with_same_words
from ..targets import with_same_target
from .class_numbers import named_like, numbered_like
from .label_values import labelled_like
from .meanings import Holding, require_agreement
from .pixel_scales import scaled_like


def file_rows_like(tests: Dataset, private: Dataset, spec: DataSpec, options: Mapping[str, Any]) -> Dataset:
    """Returns test rows from a file with all variables of the private rows."""
    tests = without_label(tests) if private.predicted is None else labelled_like(tests, private)
    return coded_like(scaled_like(tests, private, spec), private, options)


def loader_rows_like(tests: Dataset, private: Dataset, spec: DataSpec) -> Dataset:
    """Returns test rows from a user's loader with the labels and pixel scale of the private rows."""
    if not spec.preprocessing.has_schema:
        (tests,) = with_same_words([tests])
    # The players of several loaders share the union of their categories. Otherwise `named_like` matches the label.
    matched = [name for name in private.batch.space.names if name != private.label or len(spec.sources) > 1]
    tests = with_known_words(tests, restricted(private, matched)) if matched else tests
    tests = named_like(numbered_like(tests, private, spec), private)
    return with_number_types(scaled_like(tests, private, spec), private.batch.space)


def separate_rows_like(tests: Dataset, private: Dataset, spec: DataSpec, options: Mapping[str, Any]) -> Dataset:
    """Returns rows with the classes of the game, and with those of their variables that the private rows have."""
    label = spec.label
    if private.label is not None:
        _require_label(tests, label)
    tests = scaled_like(numbered_like(tests, private, spec), private, spec)
    if private.label is not None:
        tests = with_classes(tests, label, classes_of(private, label))
    elif tests.label is not None:
        raise DataSpecError(f"{tests.name} has labels for tests, but no player has any; give one of them labels")

    shared = [name for name in private.batch.space.names if name in tests.batch.space]
    if set(shared) <= {private.predicted}:
        raise no_variable(tests.name, private)
    shared += [v.name for v in private.batch.space if v.gap_of in shared]
    title = f"the test rows of {tests.name}"
    require_same_encoders({title: (shared, tests.encoders), private.name: (shared, private.encoders)})
    like = restricted(private, shared)
    tests = coded_like(tests, like, options, spec.chosen)
    require_agreement({title: Holding.of(tests), private.name: Holding.of(like)})
    return tests


def unmatched_rows(tests: Dataset, spec: DataSpec) -> Dataset:
    """Returns test rows with the classes of the game, if the private rows stay with their players."""
    label = spec.label
    if spec.classes != 0:
        _require_label(tests, label)
    tests = scaled_like(numbered_like(tests, None, spec), None, spec)
    if loose := [c.name for c in tests.columns if c.words and not c.public and c.variable != label]:
        raise DataSpecError(
            f"the categories of {abridged(loose, 6)} in {tests.name} cannot be matched with data.where=players; "
            "declare them in data.schema"
        )
    if tests.target is not None:
        return with_same_target([tests], spec)[0]
    return with_classes(tests, label, spec.classes) if spec.classes else tests


def no_variable(place: object, private: Dataset) -> DatasetCorrupt:
    """Returns the error for rows from which nothing can be predicted."""
    names = [v.name for v in private.batch.space if v.gap_of is None and v.name != private.predicted]
    return DatasetCorrupt(f"{place} has none of {abridged(names, 12)}; give its columns or arrays these names")


def restricted(dataset: Dataset, names: Collection[str]) -> Dataset:
    """Returns a data set with only the named variables."""
    parts = only(values_by_name(dataset), names)
    columns = tuple(column for column in dataset.columns if column.variable in names)
    label = dataset.label if dataset.label in names else None
    target = dataset.target if dataset.target in names else None
    return with_values(dataset, parts.values(), label=label, target=target, columns=columns)


def _require_label(tests: Dataset, label: str) -> None:
    if tests.predicted is None:
        raise DataSpecError(f"the test rows of {tests.name} have no {label}; give them labels")
