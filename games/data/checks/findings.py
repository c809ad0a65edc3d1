"""The list of checks that run on prepared data before play."""

from collections.abc import Sequence

from ..dataset import Dataset
from ..pipeline import PreparedData
from ..readers.parsed_files import parsed
from .finding import Finding
from .labels import differing_codes, label_alone, revealing_columns, single_class, untrained_classes
from .overlap import overlap_of_files, overlap_of_split
from .targets import amounts_as_classes, constant_target, copies_of_target, extreme_targets, extreme_test_targets

_OF_ALL_SOURCES = (single_class, constant_target, label_alone, differing_codes, amounts_as_classes)
"""The checks that need the rows of all players. One site may well have a single class."""

_OF_ANY_SOURCES = (overlap_of_split, revealing_columns, copies_of_target, extreme_targets)

_OF_TEST_FILES = (untrained_classes, overlap_of_files, extreme_test_targets)


def findings_of(prepared: PreparedData) -> list[Finding]:
    """Checks the players' rows, and the test rows and held-out rows that were taken from them."""
    checks = (*_OF_ALL_SOURCES, *_OF_ANY_SOURCES) if prepared.is_complete else _OF_ANY_SOURCES
    return parsed(("findings", prepared), lambda: [finding for check in checks for finding in check(prepared)])


def findings_of_tests(prepared: PreparedData, tests: Sequence[Dataset | None]) -> list[Finding]:
    """Checks the test rows that have their own source, given the result of `source_tests`."""
    given = {}
    for preprocessor, rows in zip(prepared.preprocessors, tests, strict=True):
        if preprocessor.source.test is not None and rows is not None:
            given[id(rows)] = rows
    return [finding for check in _OF_TEST_FILES for finding in check(prepared, list(given.values()))]
