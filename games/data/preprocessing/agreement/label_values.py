"""Reads integer labels, such as −10, 0 and 10, as the names of classes, as tables and folders do."""

from collections.abc import Iterable, Sequence

from ...dataset import Dataset
from ...errors import DataSpecError, warn_misread
from ...spec import OWN_FILES, DataSpec
from ..classes import classes_in, classes_of, is_integer_label, is_number, with_classes, with_integer_names


def integer_classes(datasets: Sequence[Dataset], tests: Iterable[Dataset], spec: DataSpec) -> list[str]:
    """Returns the integer labels that occur, in ascending order, if they are sparse or negative, and otherwise none.

    `tests` is iterated only if the result is not empty. There is no result if the specification has classes.

    Predictions and generated files show the labels. An option that takes the number of a class instead takes its
    position in this list, counted from 0.

    Raises:
        DataSpecError: a label is negative, and the classes are not listed and may not be taken from the rows.
    """
    if spec.classes is not None or not has_integer_labels(datasets, spec):
        return []
    return _found_names(datasets, tests, spec)


def has_integer_labels(datasets: Sequence[Dataset], spec: DataSpec) -> bool:
    """Returns whether any file, as its loader has read it, has integer labels that name their classes."""
    are_files = all(source.kind in OWN_FILES for source in spec.sources)
    return are_files and any(_is_numbered(one) or _is_signed(one) for one in datasets)


def as_integers(dataset: Dataset) -> Dataset:
    """Returns a labelled data set whose generated labels are written as integers, if integers name its classes."""
    names = classes_of(dataset, str(dataset.label))
    if isinstance(names, int) or not all(map(is_number, names)):
        return dataset
    return with_integer_names(dataset, map(int, names))


def labelled_like(tests: Dataset, private: Dataset) -> Dataset:
    """Returns test rows with the classes of the private rows, if these are those of `integer_classes`."""
    for column in filter(is_integer_label, private.columns):
        if tests.label == column.name:
            return with_classes(tests, column.name, column.words)
    return tests


def _found_names(datasets: Sequence[Dataset], tests: Iterable[Dataset], spec: DataSpec) -> list[str]:
    """Returns the labels that occur, in ascending order, or none if the classes stay as the loaders made them."""
    signed = [one.name for one in datasets if _is_signed(one)]
    if not spec.preprocessing.compares_sources or spec.preprocessing.blind:
        if signed:
            raise DataSpecError(
                f"{signed[0]} has negative labels, but classes are not collected from the rows under a privacy budget "
                "or with data.where=players; list them, as in data.classes=[-1, 1]"
            )
        return []
    names = set[str]().union(*map(_labels_in, datasets))
    if not all(map(is_number, names)):
        return sorted(names) if signed else []
    if not signed and _keeps_positions(datasets, names, spec):
        return []
    names.update(name for rows in tests for name in _labels_in(rows) if is_number(name))
    ordered = sorted(names, key=int)
    if ordered[:2] == ["-1", "0"]:
        warn_misread(
            "the label -1 is read as a class; if it marks rows without a label, set "
            "data.players.default.unlabelled=-1, and otherwise list the classes in data.classes"
        )
    return ordered


def _keeps_positions(datasets: Sequence[Dataset], names: set[str], spec: DataSpec) -> bool:
    """Returns whether most numbers occur as labels, or something refers to classes by their numbers.

    Labels such as 1, …, k keep their empty class, because programs take the position of a probability for its label.
    """
    if len(names) < 2 or spec.preprocessing.numbered_classes:
        return True
    positions = max(one.classes or 0 for one in datasets if _is_numbered(one))
    return max(positions, max(map(int, names)) + 1) < 2 * len(names)


def _labels_in(dataset: Dataset) -> Iterable[str]:
    if dataset.label is None:
        return ()
    if _is_numbered(dataset):
        return map(str, classes_in(dataset))
    names = classes_of(dataset, dataset.label)
    return map(str, range(names)) if isinstance(names, int) else names


def _is_numbered(dataset: Dataset) -> bool:
    """Returns whether the classes have no names, and no option has set their number."""
    if dataset.label is None or not dataset.origin(dataset.label).inferred:
        return False
    return all(column.variable != dataset.label for column in dataset.columns)


def _is_signed(dataset: Dataset) -> bool:
    """Returns whether the loader has named the classes, because it found a negative label."""
    return any(map(is_integer_label, dataset.columns))
