"""Translates the reading rules that a stored run lacks into the fields of its `DataSpec`."""

from dataclasses import replace
from typing import Any

from ...games.data.reading_rules import DataRule, DataRules
from ...games.data.spec import DataSpec

_PREPROCESSING_WITHOUT: dict[DataRule, dict[str, Any]] = {
    DataRule.FOLDER_PARTS: {"folder_parts": False},
    DataRule.INTEGER_ARRAYS: {"integers": "kept"},
    DataRule.IMPUTED_CELLS: {"imputation": "none"},
    DataRule.LABEL_VALUES: {"label_values": False},
    DataRule.NUMERIC_TARGETS: {"task": "classification"},
    DataRule.MATCHED_KINDS: {"matches_kinds": False},
    DataRule.MATCHED_CLASSES: {"matches_classes": False},
    DataRule.MATCHED_SCALES: {"matches_scales": False},
    DataRule.STANDARDISED_WITH_CLASSES: {"joins_plain_tables": False},
}


def under_rules(spec: DataSpec, rules: DataRules) -> DataSpec:
    """Returns a specification that prepares data as the versions did that had only these rules."""
    preprocessing = spec.preprocessing
    for rule, fields in _PREPROCESSING_WITHOUT.items():
        if rule not in rules:
            preprocessing = replace(preprocessing, **fields)
    if any(one.rules is not None and DataRule.NUMERIC_TARGETS not in one.rules for one in spec.sources):
        preprocessing = replace(preprocessing, task="classification")
    if DataRule.KNOWN_TEST_COLUMNS not in rules and preprocessing.separate:
        preprocessing = replace(preprocessing, known_test_columns=False)

    partitioning = spec.partitioning
    if DataRule.COMMON_TEST_ROWS not in rules:
        partitioning = replace(partitioning, common_tests=False)
    if DataRule.ORDERED_SITES not in rules:
        partitioning = replace(partitioning, ordered_sites=False)
    return replace(spec, preprocessing=preprocessing, partitioning=partitioning)
