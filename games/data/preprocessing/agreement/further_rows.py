"""Matches further rows that were converted on their own, such as test rows, to the private rows of a source."""

from collections.abc import Collection
from dataclasses import replace

from ....space import Space
from ...dataset import Dataset, values_of
from ...errors import DataSpecError, abridged
from ...spec import DataSpec
from ...values import batch_with_gaps
from ..classes import class_names, with_classes, without_label
from ..encoders.encoder import require_same_encoders
from ..matching import coded_like, with_known_words, with_number_types, with_same_words, with_space
from ..targets import with_same_target
from .class_numbers import named_like, numbered_like
from .label_values import labelled_like
from .meanings import Holding, require_agreement
from .pixel_scales import scaled_like


def file_rows_like(tests: Dataset, private: Dataset, spec: DataSpec) -> Dataset:
    """Returns test rows from a file with all variables of the private rows."""
    tests = without_label(tests) if private.predicted is None else labelled_like(tests, private)
    return coded_like(scaled_like(tests, private, spec), private)


def loader_rows_like(tests: Dataset, private: Dataset, spec: DataSpec) -> Dataset:
    """Returns test rows from a user's loader with the labels and pixel scale of the private rows, or warns."""
    if not spec.preprocessing.has_schema:
        (tests,) = with_same_words([tests])
    # The players of several loaders share the union of their categories. Otherwise `named_like` matches the label.
    matched = [name for name in private.batch.space.names if name != private.label or len(spec.sources) > 1]
    tests = with_known_words(tests, restricted(private, matched)) if matched else tests
    tests = named_like(numbered_like(tests, private, spec), private, spec)
    return with_number_types(scaled_like(tests, private, spec), private.batch.space)


def separate_rows_like(tests: Dataset, private: Dataset, spec: DataSpec) -> Dataset:
    """Returns test rows with the classes of the game, and with those of their variables that the private rows have."""
    label = spec.label
    if private.label is not None:
        _require_label(tests, label)
    tests = scaled_like(numbered_like(tests, private, spec), private, spec)
    if private.label is not None:
        tests = with_classes(tests, label, class_names(private.columns, private.batch.space[label]))
    elif tests.label is not None:
        raise DataSpecError(f"{tests.name} has labels for tests, but no player has any; give one of them labels")

    shared = [name for name in private.batch.space.names if name in tests.batch.space]
    if set(shared) <= {label}:
        raise DataSpecError(
            f"the test rows of {tests.name} have {', '.join(tests.batch.space.names)}, but {private.name} has "
            f"{', '.join(private.batch.space.names)}; name the variables alike"
        )
    title = f"the test rows of {tests.name}"
    require_same_encoders({title: (shared, tests.encoders), private.name: (shared, private.encoders)})
    like = restricted(private, shared)
    tests = coded_like(_bounded_like(tests, like.batch.space), like)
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


def restricted(dataset: Dataset, names: Collection[str]) -> Dataset:
    """Returns a data set with only the named variables."""
    batch, gaps = batch_with_gaps([part for part in values_of(dataset) if part.variable.name in names])
    columns = tuple(column for column in dataset.columns if column.variable in names)
    label = dataset.label if dataset.label in names else None
    target = dataset.target if dataset.target in names else None
    return replace(dataset, batch=batch, label=label, target=target, gaps=gaps, columns=columns)


def _require_label(tests: Dataset, label: str) -> None:
    if tests.predicted is None:
        raise DataSpecError(f"the test rows of {tests.name} have no {label}; give them labels")


def _bounded_like(tests: Dataset, space: Space) -> Dataset:
    """Gives real variables the bounds that they have in `space`, which differ between images and arrays."""
    variables = [
        replace(v, low=space[v.name].low, high=space[v.name].high, units=space[v.name].units)
        if v.name in space and v.kind == space[v.name].kind == "real"
        else v
        for v in tests.batch.space
    ]
    return with_space(tests, Space(tuple(variables)))
