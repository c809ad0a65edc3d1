"""The test rows on which each player is evaluated."""

import logging
from collections.abc import Hashable, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from .dataset import Dataset
from .errors import DataSpecError, abridged
from .partition.common_tests import common_tests
from .partition.parts import training_rows
from .partition.repeats import Selection, new_rows
from .pipeline import PreparedData
from .preprocessing.classes import with_classes
from .preprocessing.conversion import converted, person_arrays, with_noise
from .preprocessing.equal_rows import with_digests
from .preprocessing.imputation import OWN_MEDIAN, ROW_MEAN, cells_to_impute, imputation_notes
from .preprocessing.preprocessor import Preprocessor
from .preprocessing.targets import with_same_target
from .readers.parsed_files import parsed
from .readers.sources import read
from .readers.task import with_task
from .spec import DataSpec

_LOG = logging.getLogger(__name__)


def source_tests(prepared: PreparedData) -> list[Dataset | None]:
    """Returns the labelled test rows of each source, or None if it has none. Equal test sets are one object.

    The rows depend only on the specification, so all methods are evaluated on the same rows.
    """
    return parsed(("tests", prepared), partial(_source_tests, prepared))


def _source_tests(prepared: PreparedData) -> list[Dataset | None]:
    spec = prepared.spec
    shares = zip(prepared.datasets, prepared.test_shares, strict=True)
    found = [_or_none(_scorable(dataset.select(rows))) for dataset, rows in shares]
    if spec.partitioning.common_tests:
        found = common_tests(prepared.datasets, [rows for rows in found if rows is not None])

    transformed: dict[Hashable, Dataset] = {}
    for k, preprocessor in enumerate(prepared.preprocessors):
        if (test := preprocessor.source.test) is None:
            continue
        key = _key_of(preprocessor)
        if key not in transformed:
            transformed[key] = _scorable(preprocessor.transform(read(test, spec)))
            if spec.finds_repeats(preprocessor.source):
                transformed[key] = _without_repeats(transformed[key], prepared)
        others_may_have_rows = len(found) > 1 and not spec.preprocessing.separate
        found[k] = _or_none(transformed[key]) if others_may_have_rows else transformed[key]

    if spec.partitioning.test_share and all(rows is None for rows in found):
        raise DataSpecError("data.test_share leaves no labelled row to test on; raise it, or label more rows")
    return found


def player_tests(prepared: PreparedData, tests: Sequence[Dataset | None]) -> list[Dataset | None]:
    """Returns the test rows of each player, given those of each source. Each player imputes its own copy."""
    how = prepared.spec.preprocessing
    by_medians = how.imputation == "median"
    _log_imputation(tests, OWN_MEDIAN if by_medians else ROW_MEAN)
    found = _by_player(tests, prepared.spec)
    for k, rows in enumerate(found):
        if rows is not None and by_medians and any(mask.any() for mask in rows.missing_cells.values()):
            found[k] = replace(rows, batch=prepared.parts[k].medians().fill(rows.batch, cells_to_impute(rows)))
    return found


def remote_player_tests(spec: DataSpec) -> list[Dataset | None]:
    """Returns the test rows of each player, if the private rows and their preprocessors stay with the players."""
    spec = with_task(spec, ())  # The test rows must not decide it.
    found: list[Dataset | None] = []
    for source in spec.sources:
        if source.test is None:
            found.append(None)
            continue
        raw = read(source.test, spec)
        rows = converted(raw, spec, person_arrays([raw], spec))
        if rows.predicted is None and spec.classes != 0:
            raise DataSpecError(f"the test rows of {rows.name} have no {spec.label}; give them labels")
        if loose := [c.name for c in rows.columns if c.words and not c.public and c.variable != spec.label]:
            raise DataSpecError(
                f"the categories of {abridged(loose, 6)} in {rows.name} cannot be matched with data.where=players; "
                "declare them in data.schema"
            )
        rows = with_noise(rows, source.test, spec)
        if rows.target is not None:
            (rows,) = with_same_target([rows], spec)
        elif spec.classes:
            rows = with_classes(rows, spec.label, spec.classes)
        found.append(_scorable(rows))
    _log_imputation(found, ROW_MEAN)
    return _by_player(found, spec)


def _without_repeats(tests: Dataset, prepared: PreparedData) -> Dataset:
    """Returns the rows of a given test set that repeat no player's training rows; see `new_rows`."""
    spec = prepared.spec
    training = training_rows(part for part in prepared.parts.values() if spec.finds_repeats(part.source))
    scored = Selection(with_digests(tests, spec), np.arange(len(tests)))
    (rows,), notes = new_rows(training, [scored], f"test rows of {tests.name}", spec.partitioning.group)
    for note in notes:
        _LOG.warning(note)
    return scored.dataset.select(rows) if notes else scored.dataset


def _key_of(preprocessor: Preprocessor) -> Hashable:
    """Returns a value that is equal for preprocessors that give the same test rows."""
    template = preprocessor.template
    pixels = [name for name, scale in template.coding.scales.items() if scale.intensities]
    return template.batch.space, template.columns, repr((preprocessor.source.test, template.coding.classes, pixels))


def _by_player(tests: Sequence[Dataset | None], spec: DataSpec) -> list[Dataset | None]:
    by_position = {k: rows for source, rows in zip(spec.sources, tests, strict=True) for k in source.players}
    return [by_position[k] for k in range(len(spec.players))]


def _log_imputation(tests: Sequence[Dataset | None], method: str) -> None:
    notes = [note for rows in tests if rows and rows.missing_cells for note in imputation_notes(rows, method)]
    for note in dict.fromkeys(notes):
        _LOG.warning("test rows: %s", note)


def _scorable(tests: Dataset) -> Dataset:
    """Returns the test rows that have a label, or all rows if the game has no label."""
    if tests.predicted is None or tests.labelled.all():
        return tests
    return tests.select(np.flatnonzero(tests.labelled))


def _or_none(tests: Dataset) -> Dataset | None:
    return tests if len(tests) else None
