"""The list of checks that run on prepared data before play."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, TypeAlias

from ....topology._support.notes import Kind, Note
from ..dataset import Dataset
from ..pipeline import PreparedData
from ..readers.parsed_files import parsed
from .finding import Finding
from .identifiers import identifier_arrays, site_columns
from .labels import differing_codes, label_alone, revealing_columns, single_class, untrained_classes
from .targets import amounts_as_classes, constant_target, copies_of_target, extreme_targets, extreme_test_targets

_Checks: TypeAlias = Mapping[Callable[..., Iterable[Finding]], Kind]
"""Checks, each with the kind of its messages."""

_OF_ALL_SOURCES: _Checks = {
    single_class: "nothing to learn",
    constant_target: "nothing to learn",
    label_alone: "nothing to learn",
    differing_codes: "differing codes",
    amounts_as_classes: "amounts as classes",
    site_columns: "site column",
}
"""The checks that need the rows of all players. One site may well have a single class."""

_OF_ANY_SOURCES: _Checks = {
    revealing_columns: "revealing column",
    copies_of_target: "revealing column",
    extreme_targets: "extreme targets",
    identifier_arrays: "identifier",
}

_OF_TEST_FILES: _Checks = {
    untrained_classes: "untrained classes",
    extreme_test_targets: "extreme targets",
}


def findings_of(prepared: PreparedData) -> list[Finding]:
    """Checks the players' rows, and the test rows and held-out rows that were taken from them."""
    checks = {**_OF_ALL_SOURCES, **_OF_ANY_SOURCES} if prepared.is_complete else _OF_ANY_SOURCES
    return parsed(("findings", prepared), lambda: _found(checks, prepared))


def findings_of_tests(prepared: PreparedData, tests: Sequence[Dataset | None]) -> list[Finding]:
    """Checks the test rows that have their own source, given the result of `source_tests`."""
    given = {}
    for preprocessor, rows in zip(prepared.preprocessors, tests, strict=True):
        if preprocessor.source.test is not None and rows is not None:
            given[id(rows)] = rows
    return _found(_OF_TEST_FILES, prepared, list(given.values()))


def _found(checks: _Checks, *arguments: Any) -> list[Finding]:
    findings = []
    for check, kind in checks.items():
        findings += [replace(one, message=Note(one.message, kind=kind)) for one in check(*arguments)]
    return findings
