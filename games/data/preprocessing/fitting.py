"""Fits the preprocessors of several sources, and transforms their rows in the same pass."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ..coding import limits_of, sizes_of
from ..dataset import Dataset, values_by_name
from ..errors import DataSpecError
from ..readers.sources import RawData, read
from ..spec import ALL_FEATURES, FOLDER, DataSpec
from .agreement.sources import in_agreement
from .conversion import converted, converted_together
from .equal_rows import with_digests
from .preprocessor import Preprocessor


def fit_transform(raw: Sequence[RawData], spec: DataSpec) -> tuple[list[Preprocessor], list[Dataset]]:
    """Infers what the specification does not declare, and returns the preprocessor and the rows of each source.

    The rows equal those that `Preprocessor.transform` gives for the same files.
    """
    datasets = converted_together(raw, spec)
    datasets = in_agreement(datasets, [one.source for one in raw], spec, _test_files(raw, spec))
    if len(raw) == len(spec.sources) or spec.preprocessing.at_players:
        _require_group(datasets, spec.partitioning.group)
    if spec.partitioning.group == ALL_FEATURES:
        datasets = [with_digests(dataset, spec) for dataset in datasets]
    if spec.preprocessing.compares_sources:
        limits = _column_limits(datasets)
        datasets = [replace(dataset, coding=replace(dataset.coding, limits=limits)) for dataset in datasets]
    preprocessors = [Preprocessor.of(one, dataset, spec) for one, dataset in zip(raw, datasets, strict=True)]
    return preprocessors, datasets


def _column_limits(datasets: Sequence[Dataset]) -> dict[str, tuple[float, float]]:
    """Returns the limits of each numeric column over all sources. Dates and durations state their own unit."""
    numbers: dict[str, list[NDArray[np.float64]]] = {}
    for dataset in datasets:
        parts = values_by_name(dataset)
        for column in dataset.columns:
            is_time = column.date or column.dtype.startswith("duration")
            if column.variable in parts and column.decimals is not None and not is_time:
                _, values, missing = parts[column.variable]
                present = values[~missing]
                own = np.array(column.words, float)[present] if column.words else column.numbers(present)
                numbers.setdefault(column.variable, []).append(own)
    sizes = {name: sizes_of(np.concatenate(own)) for name, own in numbers.items()}
    return {name: limits_of(own) for name, own in sizes.items() if own.size}


def _test_files(raw: Sequence[RawData], spec: DataSpec) -> Iterator[Dataset]:
    """Yields the rows of each distinct test source, with the labels that it has on its own."""
    tests = {repr(one.source.test): one.source.test for one in raw if one.source.test is not None}
    for test in tests.values():
        yield converted(read(test, spec), spec)


def _require_group(datasets: Sequence[Dataset], group: str | None) -> None:
    if group in (None, ALL_FEATURES) or any(group in dataset.row_keys for dataset in datasets):
        return
    if group == FOLDER:
        raise DataSpecError(
            f"data.group is {FOLDER}, but the classes of {datasets[0].name} have no subfolders; arrange the files as "
            "CLASS/GROUP/FILE, or leave it out"
        )
    names = [name for one in datasets for name in (*(column.name for column in one.columns), *one.batch.space.names)]
    require_name("column or array in data.group,", str(group), dict.fromkeys(names))
    raise DataSpecError(f"data.group is {group!r}, which {datasets[0].name} does not keep for each row; leave it out")
