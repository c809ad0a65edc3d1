"""The test rows on which each player is evaluated."""

import logging
from collections.abc import Hashable, Sequence
from functools import partial

import numpy as np

from ..variables.variable import Variable
from .dataset import Dataset, keys_of_rows, values_by_name, with_values
from .errors import DataSpecError, abridged
from .partition.parts import training_rows
from .partition.repeats import Selection, new_rows
from .pipeline import PreparedData
from .preprocessing.classes import with_classes
from .preprocessing.conversion import converted, person_arrays, unbounded, with_noise
from .preprocessing.equal_rows import with_digests
from .preprocessing.imputation import imputation_notes
from .preprocessing.targets import with_same_target
from .sources.parsed import parsed
from .sources.reading import read
from .sources.task import with_task
from .spec import DataSpec
from .values import Values

_LOG = logging.getLogger(__name__)


def source_tests(prepared: PreparedData) -> list[Dataset | None]:
    """Returns the labelled test rows of each source, or None if it has none. Equal test sets are one object.

    The rows depend only on the specification, so all methods are evaluated on the same rows.
    """
    return parsed(("tests", prepared), partial(_source_tests, prepared))


def player_tests(prepared: PreparedData, tests: Sequence[Dataset | None]) -> list[Dataset | None]:
    """Returns the test rows of each player, given those of each source. Each player imputes its own copy."""
    found = _by_player(tests, prepared.spec, prepared.spec.preprocessing.imputation)
    return [None if rows is None else prepared.parts[k].imputed(rows) for k, rows in enumerate(found)]


def remote_player_tests(spec: DataSpec) -> list[Dataset | None]:
    """Returns the test rows of each player, if the private rows and their preprocessors stay with the players."""
    spec = with_task(spec, ())  # The test rows must not decide it.
    found: list[Dataset | None] = [None] * len(spec.sources)
    for k, source in enumerate(spec.sources):
        if source.test is None:
            continue
        raw = read(source.test, spec)
        rows = with_noise(converted(raw, spec, person_arrays([raw], spec)), source.test, spec)
        if rows.predicted is None and spec.classes != 0:
            raise DataSpecError(f"the test rows of {rows.name} have no {spec.label}; give them labels")
        if loose := [c.name for c in rows.columns if c.words and not c.public and c.variable != spec.label]:
            raise DataSpecError(
                f"the categories of {abridged(loose, 6)} in {rows.name} cannot be matched with data.where=players; "
                "declare them in data.schema"
            )
        if rows.target is not None:
            (rows,) = with_same_target([rows], spec)
        elif spec.classes:
            rows = with_classes(rows, spec.label, spec.classes)
        found[k] = _scorable(rows)
    return _by_player(found, spec, "row mean")


def _source_tests(prepared: PreparedData) -> list[Dataset | None]:
    spec = prepared.spec
    shares = zip(prepared.datasets, prepared.test_shares, strict=True)
    found = [_scorable(dataset.select(rows)) or None for dataset, rows in shares]
    if spec.partitioning.common_tests:
        likes = {dataset.batch.space: dataset for dataset in reversed(prepared.datasets)}
        joined = {space: _joined(list(filter(None, found)), like) for space, like in likes.items()}
        found = [joined[dataset.batch.space] for dataset in prepared.datasets]

    transformed: dict[Hashable, Dataset] = {}
    for k, preprocessor in enumerate(prepared.preprocessors):
        if (test := preprocessor.source.test) is None:
            continue
        template = preprocessor.template
        coding = template.coding
        key = template.batch.space, template.columns, repr((test, coding.classes, list(coding.pixels)))
        if key not in transformed:
            transformed[key] = _scorable(preprocessor.transform(read(test, spec)))
            if spec.finds_repeats(preprocessor.source):
                transformed[key] = _without_repeats(transformed[key], prepared)
        found[k] = transformed[key] or None

    if (spec.partitioning.test_share or transformed) and not any(found):
        raise DataSpecError("no test row has a label; label more rows, or raise data.test_share")
    return found


def _joined(tests: Sequence[Dataset], like: Dataset) -> Dataset | None:
    """Concatenates those test sets that have the variables of `like`. An indicator that one lacks is missing there."""
    space = unbounded(like.batch.space)
    needed = {_form(v) for v in space if v.gap_of is None}
    tests = [rows for rows in tests if needed.issubset(map(_form, rows.batch.space))]
    if not tests:
        return None

    owned = [
        ({_form(part.variable): part for part in values_by_name(rows).values()}, np.ones(len(rows), bool))
        for rows in tests
    ]
    parts = []
    for v in space:
        _, values, missing = zip(*(own.get(_form(v), (v, ~ones, ones)) for own, ones in owned), strict=True)
        parts.append(Values(v, np.concatenate(values), np.concatenate(missing)))
    cells = {
        name: np.concatenate([rows.missing_cells.get(name, np.zeros(rows.batch[name].shape, bool)) for rows in tests])
        for name in space.names
        if any(name in rows.missing_cells for rows in tests)
    }
    names = {name for rows in tests for name in rows.row_keys}
    keys = {name: np.concatenate([keys_of_rows(rows, name) for rows in tests]) for name in sorted(names)}
    title = ", ".join(dict.fromkeys(rows.name for rows in tests))
    return with_values(like, parts, name=title, owners=None, missing_cells=cells, row_keys=keys)


def _form(variable: Variable) -> Hashable:
    return variable.name, variable.kind, variable.shape, variable.categories


def _without_repeats(tests: Dataset, prepared: PreparedData) -> Dataset:
    """Returns the rows of a given test set that repeat no player's training rows; see `new_rows`."""
    spec = prepared.spec
    training = training_rows(part for part in prepared.parts.values() if spec.finds_repeats(part.source))
    scored = Selection(with_digests(tests, spec), np.arange(len(tests)))
    (rows,), notes = new_rows(training, [scored], f"test rows of {tests.name}", spec.partitioning.group)
    for note in notes:
        _LOG.warning(note)
    return scored.dataset.select(rows) if notes else scored.dataset


def _by_player(tests: Sequence[Dataset | None], spec: DataSpec, imputation: str) -> list[Dataset | None]:
    """Returns the test rows of each player's source, and reports their missing cells."""
    for note in dict.fromkeys(note for rows in filter(None, tests) for note in imputation_notes(rows, imputation)):
        _LOG.warning("test rows: %s", note)
    by_position = {k: rows for source, rows in zip(spec.sources, tests, strict=True) for k in source.players}
    return [by_position[k] for k in range(len(spec.players))]


def _scorable(tests: Dataset) -> Dataset:
    """Returns the test rows that have a label, or all rows if the game has no label."""
    if tests.predicted is None or tests.labelled.all():
        return tests
    return tests.select(np.flatnonzero(tests.labelled))
