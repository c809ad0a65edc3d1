"""Gives the sources of all players one label, one list of classes, and the same categories, kinds and scales."""

from collections.abc import Iterable, Sequence

from .....topology import require_name
from ...dataset import Dataset
from ...errors import abridged
from ...spec import DataSpec, Source
from ..classes import classes_of, common_classes, with_classes
from ..conversion import are_joined
from ..matching import with_same_kinds, with_same_units, with_same_words
from ..targets import with_same_target
from .class_numbers import with_same_numbers
from .label_values import as_integers, has_integer_labels, integer_classes
from .meanings import Holding, require_agreement
from .pixel_scales import with_same_scales

_UNKNOWN = 2
"""The number of classes of a player without labels, until the driver has asked the other players for theirs."""

_TEXT_SETS = ("python-texts", "sib200")
"""The built-in data sets whose categories are public, but have no declared order."""


def in_agreement(
    datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec, tests: Iterable[Dataset]
) -> list[Dataset]:
    """Returns the data sets of several sources in a form in which each variable has one meaning.

    `tests` yields the test files, which are read only if their labels may add classes.

    Raises:
        DatasetError: the sources cannot agree.
    """
    how = spec.preprocessing
    datasets = with_same_scales(with_same_numbers(datasets, spec), spec)

    are_one_table = not how.separate and all(source.kind == "table" for source in sources)
    if not are_one_table and (how.task == "regression" or any(one.target for one in datasets)):
        datasets = with_same_target(datasets, spec)

    integers = integer_classes(datasets, tests, spec)
    writes_integers = bool(integers or spec.classes) and has_integer_labels(datasets, spec)
    classes = spec.classes or integers or _found_classes(datasets, spec)
    if isinstance(classes, int) and how.joins_plain_tables:  # The label remains a column, for further tables.
        classes = [str(number) for number in range(classes)]
    public = bool(spec.classes) or (not integers and _are_declared(datasets, spec.label))
    if _sorts_categories(datasets, sources, spec):
        datasets = with_same_words(datasets)
    if classes is not None:
        datasets = [with_classes(one, one.label or spec.label, classes, public=public) for one in datasets]
    if writes_integers:
        datasets = [as_integers(dataset) for dataset in datasets]

    are_arrays = all(source.kind in ("npz", "images") for source in sources)
    if how.separate or are_arrays:
        datasets = with_same_kinds(datasets)
    if how.separate:
        datasets = with_same_units(datasets)
        require_agreement(dict(zip(_titles(datasets), map(Holding.of, datasets), strict=True)))
    return list(datasets)


def _found_classes(datasets: Sequence[Dataset], spec: DataSpec) -> Sequence[str] | int | None:
    """Returns the union of the classes of separate sources, or None if their labels stay as they are."""
    if not spec.preprocessing.separate or any(one.target for one in datasets):
        return None
    label = spec.label
    found = {}
    for title, one in zip(_titles(datasets), datasets, strict=True):
        if one.label is not None:
            found[title] = classes_of(one, label)
    if found:
        return common_classes(found)
    if spec.classes is None and spec.preprocessing.at_players:
        return None if any(label in one.batch.space for one in datasets) else _UNKNOWN
    if spec.needs_label:
        names = [name for one in datasets for name in one.batch.space.names]
        require_name(f"label of {abridged([one.name for one in datasets], 4)},", label, names)
    return None


def _are_declared(datasets: Sequence[Dataset], label: str) -> bool:
    """Returns whether the names of the classes come only from declared columns."""
    return all(column.public for one in datasets for column in one.columns if column.variable == label)


def _sorts_categories(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> bool:
    """Returns whether each variable gets the alphabetical union of its categories. Declared ones keep their order."""
    if spec.preprocessing.separate:
        tables = [one for one in datasets if one.name not in _TEXT_SETS]
        return len(datasets) > 1 and not any(column.public for one in tables for column in one.columns)
    if are_joined(sources, spec) or spec.preprocessing.has_schema:
        return False
    are_images = all(source.kind == "images" for source in sources)
    have_same_classes = len({tuple(column.words for column in one.columns) for one in datasets}) == 1
    return not (are_images and have_same_classes)  # Parquet files of images may number their named classes.


def _titles(datasets: Sequence[Dataset]) -> list[str]:
    """Returns the names of the data sets, with numbers where the files of several players have one name."""
    names = [one.name for one in datasets]
    return [name if names.count(name) == 1 else f"{name} ({k + 1})" for k, name in enumerate(names)]
