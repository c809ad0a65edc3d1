"""Translates the released arguments `rules_version` and `simple_kinds` into named reading rules."""

from collections.abc import Callable
from typing import Any

from ..data.errors import require_option
from ..data.reading_rules import ALL_DATA_RULES, DETAILED_KINDS, DataRule, DataRules

_SINCE_2 = "stored_types saved_index numeric_codes gap_markers checked_units date_formats constant_columns"
_SINCE_3 = (
    "european_encodings number_pairs labelled_amounts nested_cells id_patterns time_zones array_parts channels_first "
    "matched_kinds"
)

DATA_VERSIONS: dict[int, DataRules] = {
    1: frozenset(),
    2: frozenset(map(DataRule, _SINCE_2.split())),
    3: frozenset(map(DataRule, _SINCE_2.split() + _SINCE_3.split())),
}
"""The rules of each `rules_version`. This table is final, because releases after 0.5.0 store names."""


def with_named_rules(options: dict[str, Any]) -> dict[str, Any]:
    """Returns the options of a loader with `rules` in place of `rules_version`."""
    if "rules_version" not in options:
        return options
    options = dict(options)
    version = options.pop("rules_version")
    require_option("rules_version", version, version in tuple(DATA_VERSIONS), "1, 2 or 3")
    return {**options, "rules": DATA_VERSIONS[version]}


def load_by_version(load: Callable[..., Any], /, *arguments: Any, simple_kinds: bool = False, **options: Any) -> Any:
    """Leave it out, or pass the `data.rules` of an experiment as `rules`."""
    options = with_named_rules(options)
    if simple_kinds:
        options["rules"] = options.get("rules", ALL_DATA_RULES) - DETAILED_KINDS
    return load(*arguments, **options)
