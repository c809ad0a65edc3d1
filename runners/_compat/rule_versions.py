"""Translates the released experiment keys `rules_version` into the keys that have replaced them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...games._compat.rule_versions import DATA_VERSIONS
from ..experiments.sections.section import ExperimentError

VERSION_KEYS = ("data.rules_version", "model.rules_version", "topology.rules_version")
"""The keys that settings may still use. They keep their names until validation, and so in the columns of a study."""


@dataclass(frozen=True)
class _Successor:
    """The key that replaces `rules_version` in a section, and its value for each version."""

    key: str
    values: Mapping[int, Any]


_GRAPH_RULES_SINCE_2 = (
    "european_encodings checked_players short_lines small_times finest_clock spreadsheet_dates bounded_times "
    "link_events gexf_periods latency_headers"
)

_SUCCESSORS = {
    "data": _Successor("reading_rules", {version: sorted(map(str, rules)) for version, rules in DATA_VERSIONS.items()}),
    "model": _Successor("all_variables", {1: True, 2: False}),
    "topology": _Successor("reading_rules", {1: [], 2: _GRAPH_RULES_SINCE_2.split()}),
}


def without_versions(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the mapping of an experiment in which each `rules_version` has set the key that replaces it.

    Raises:
        ExperimentError: no release had this version.
    """
    current = dict(content)
    for name, successor in _SUCCESSORS.items():
        if name in current:
            current[name] = _without_version(name, current[name], successor)
    changes = current.get("changes")
    if isinstance(changes, dict) and isinstance(changes.get("graphs"), list | tuple):
        graphs = [_without_version("changes.graphs", graph, _SUCCESSORS["topology"]) for graph in changes["graphs"]]
        current["changes"] = {**changes, "graphs": graphs}
    return current


def data_version(section: Any) -> int:
    """Returns the former attribute `rules_version` of the section `data`."""
    return max(version for version, rules in DATA_VERSIONS.items() if rules <= section.rules)


def model_version(section: Any) -> int:
    """Returns the former attribute `rules_version` of the section `model`."""
    return 1 if section.all_variables else 2


def topology_version(section: Any) -> int:
    """Returns the former attribute `rules_version` of the section `topology`."""
    return 2 if section.rules else 1


def _without_version(name: str, section: Any, successor: _Successor) -> Any:
    if not isinstance(section, dict) or "rules_version" not in section:
        return section
    section = dict(section)
    given = section.pop("rules_version")
    for version, value in successor.values.items():
        if given in (version, str(version)):
            return {**section, successor.key: value}
    raise ExperimentError(
        f"{name}.rules_version is {given!r:.60}, expected a number from 1 to {max(successor.values)}; leave it out to "
        "use the current rules"
    )
