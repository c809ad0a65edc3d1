"""Loads the test rows on which the players are evaluated."""

import logging
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import numpy as np

from .....games import Dataset
from .....games.data.preprocessing.classes import without_label
from .....games.data.preprocessing.columns.known_columns import load_table_like
from .....games.data.preprocessing.matching import coded_like
from .....games.data.reading_rules import DataRule
from .....topology import UnknownNameError
from ...experiment import Experiment, ExperimentError
from .agreement import custom_tests_like, tests_like
from .class_numbers import classes_in, warn_of_untrained_classes
from .common_tests import common_tests, shares_test_rows
from .evaluation_entries import entry_of_tests, require_other_rows
from .imputation import OWN_MEDIAN, ROW_MEAN, cells_to_impute, imputation_notes, uses_medians
from .keys import OWN_FILES
from .label_values import labelled_like
from .loading import (
    groups_of,
    has_schema,
    load_groups,
    load_unmatched,
    naming_options,
    read_group,
    reads_separately,
    with_noise,
)
from .parts import parts_of, split_off_tests
from .pixel_scales import scaled_like
from .sources import file_options, is_table

_LOG = logging.getLogger(__name__)

_Groups = Sequence[dict[str, Any]]
"""The entry in `data.players` of each group of players."""


def load_tests(experiment: Experiment, players: Sequence[Hashable]) -> Sequence[Dataset | None] | None:
    """Returns the test set of each player, or None if the experiment has no test rows.

    The entry of a player is None if only other players have test rows.

    If players use the same data set, they share one test set object. The test rows depend only on the data settings and
    the seed, so all methods are evaluated on the same rows. If these have missing cells, each player imputes a copy.
    """
    section = experiment.data
    if not section.tested:
        return None
    groups = groups_of(experiment, players)
    entries = [own for own, _ in groups]
    if reads_separately(experiment):
        found = _separate_tests(experiment, entries)
    elif section.test is None:
        found = _split_tests(experiment, entries, load_groups(experiment, entries))
    else:
        found = _given_tests(experiment, entries, section.test)
    if section.test_share and all(tests is None for tests in found):
        raise ExperimentError("data.test_share leaves no labelled row to test on; raise it, or label more rows")
    by_position: dict[int, Dataset | None] = {}
    for tests, (_, members) in zip(found, groups, strict=True):
        by_position |= dict.fromkeys(members, tests)
    return _imputed(experiment, players, [by_position[k] for k in range(len(players))])


def _imputed(experiment: Experiment, players: Sequence[Hashable], tests: list[Dataset | None]) -> list[Dataset | None]:
    """Imputes the missing cells of each player's test rows from its training rows, if the driver may use these."""
    incomplete = {k: own for k, own in enumerate(tests) if own is not None and own.missing_cells}
    by_medians = uses_medians(experiment) and experiment.data.where == "driver"
    method = OWN_MEDIAN if by_medians else ROW_MEAN
    notes = [note for own in incomplete.values() for note in imputation_notes(experiment, own, method)]
    for note in dict.fromkeys(notes):
        _LOG.warning("test rows: %s", note)
    if not notes or not by_medians:
        return tests
    imputed = list(tests)
    parts = parts_of(experiment, players, range(len(players)))
    for k, own in incomplete.items():
        imputed[k] = replace(own, batch=parts[k].medians().fill(own.batch, cells_to_impute(experiment, own)))
    return imputed


def _split_tests(experiment: Experiment, groups: _Groups, private: Sequence[Dataset]) -> Sequence[Dataset | None]:
    """Returns the test rows that `data.test_share` gives each group, or None if it has none."""
    found = [_or_none(_scorable(split_off_tests(experiment, dataset)[1])) for dataset in private]
    if shares_test_rows(experiment, groups):
        return common_tests(private, [tests for tests in found if tests is not None])
    return found


def _given_tests(experiment: Experiment, groups: _Groups, test: dict[str, Any]) -> Sequence[Dataset | None]:
    """Returns the test rows that `data.test` selects for each group, or None if only other groups have some."""
    source = experiment.data.source
    for own in groups:
        require_other_rows(experiment, own, test)
    if source in OWN_FILES:
        private = load_groups(experiment, groups)
        if all(is_table(experiment, own) for own in groups) and not any(map(_has_arrays, private)):
            datasets = _tests_in_tables(experiment, groups, private, test)
        elif any(map(_misses_all_labels, private)) or (source == "images" and private[0].label is None):
            return _separate_tests(experiment, groups)
        else:
            datasets = _tests_in_files(experiment, groups, private, test)
    elif ":" in source:
        datasets = _tests_of_loader(experiment, groups, test)
    else:
        datasets = load_groups(experiment, [{**own, **test} for own in groups])
    if len(groups) == 1:
        return [_scorable(datasets[0])]
    return [_or_none(_scorable(tests)) for tests in datasets]


def _separate_tests(experiment: Experiment, groups: _Groups) -> Sequence[Dataset | None]:
    """Returns the test rows of each group whose data is read on its own, or None if it has none."""
    section = experiment.data
    private = load_groups(experiment, groups) if section.where == "driver" else []
    found: list[Dataset | None] = [None] * len(groups)
    if section.test_share and private:
        found = list(_split_tests(experiment, groups, private))
    for k, own in enumerate(groups):
        if (test := own.get("test", section.test)) is not None:
            like = private[k].select(np.arange(0)) if private else None
            found[k] = _scorable(_tests_of_entry(experiment, entry_of_tests(experiment, own, test), like))
    return found


def _tests_of_entry(experiment: Experiment, entry: dict[str, Any], like: Dataset | None) -> Dataset:
    """Loads one group's test rows, and matches them to its private rows `like`, if the driver has these."""
    if like is not None and _has_inferred_columns(experiment, entry, like):
        with suppress(UnknownNameError):  # A table with only some of the columns is scored on these, below.
            return _table_like(experiment, entry, like)
    return tests_like(experiment, read_group(experiment, entry), like)


def _has_inferred_columns(experiment: Experiment, entry: dict[str, Any], like: Dataset) -> bool:
    """Returns whether test rows and private rows are plain tables, whose kinds could be inferred differently."""
    if DataRule.KNOWN_TEST_COLUMNS not in experiment.data.rules or has_schema(experiment):
        return False
    if not is_table(experiment, entry) or entry.keys() & {"unlabelled", "variable"}:
        return False
    columns = {column.name for column in like.columns if column.variable == column.name}
    return not _has_arrays(like) and all((v.gap_of or v.name) in columns for v in like.batch.space)


def _table_like(experiment: Experiment, entry: dict[str, Any], like: Dataset) -> Dataset:
    with naming_options("data.test"):
        rows = load_table_like(like, **file_options(experiment, entry)[1])
    return with_noise(experiment, rows, entry)


def _tests_in_tables(
    experiment: Experiment, groups: _Groups, private: Sequence[Dataset], test: dict[str, Any]
) -> list[Dataset]:
    """Loads the test rows of each group from a table, with the columns of the group's private rows."""
    tests: dict[str, Dataset] = {}
    found = []
    for own, like in zip(groups, private, strict=True):
        of_own_file = ("label", "header", "encoding", "sheet") if "file" in test else ()
        options = {key: value for key, value in own.items() if key not in of_own_file} | test
        key = repr((sorted(options.items()), like.columns))
        if key not in tests:
            tests[key] = _table_like(experiment, options, like)
        found.append(tests[key])
    return found


def _tests_in_files(
    experiment: Experiment, groups: _Groups, private: Sequence[Dataset], test: dict[str, Any]
) -> list[Dataset]:
    """Loads the test rows of each group from arrays, images or texts, with the categories of its private rows."""
    known = set[int]().union(*map(classes_in, private))
    tests: dict[str, Dataset] = {}
    found = []
    for own, like in zip(groups, private, strict=True):
        options = {**own, **({"player": None} if "file" in test and like.owners is not None else {}), **test}
        key = repr((sorted(options.items()), like.batch.space))
        if key not in tests:
            rows = labelled_like(load_unmatched(experiment, options), like)
            if like.label is None:
                rows = without_label(rows)
            tests[key] = coded_like(scaled_like(experiment, rows, like), like.select(np.arange(0)))
            warn_of_untrained_classes(tests[key], known)
        found.append(tests[key])
    return found


def _tests_of_loader(experiment: Experiment, groups: _Groups, test: dict[str, Any]) -> list[Dataset]:
    """Loads the test rows of each group with a user's loader, and matches them to the group's private rows."""
    private = [dataset.select(np.arange(0)) for dataset in load_groups(experiment, groups)]
    tests = load_groups(experiment, [{**own, **test} for own in groups])
    return [custom_tests_like(experiment, rows, like) for rows, like in zip(tests, private, strict=True)]


def _scorable(tests: Dataset) -> Dataset:
    """Returns the test rows that have a label, or all rows if the game has no label."""
    if tests.label is None or tests.classed.all():
        return tests
    return tests.select(np.flatnonzero(tests.classed))


def _or_none(tests: Dataset) -> Dataset | None:
    return tests if len(tests) else None


def _misses_all_labels(dataset: Dataset) -> bool:
    return dataset.label is not None and not dataset.classed.any()


def _has_arrays(dataset: Dataset) -> bool:
    return any(variable.shape for variable in dataset.batch.space)
