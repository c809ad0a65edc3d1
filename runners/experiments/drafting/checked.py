"""Prepares the data of a draft, and avoids or refuses the faults that the checks find in it."""

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from ....games.data.checks.finding import Finding
from ....games.data.checks.findings import findings_of
from ....games.data.spec import ALL_FEATURES, FOLDER
from ..conditions import require_game
from ..experiment import ExperimentError
from ..files.loading import experiment_of
from ..sections.data.loading import prepared_data
from ..sections.topology.graph import topology_graph
from .simulated_sites import FEWEST_GROUPS

_GROUPED_ROWS = {ALL_FEATURES: "equal rows are duplicates", FOLDER: "the files of one subfolder belong together"}


def with_checked_data(content: dict[str, Any], given: Mapping[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Returns the keys of a draft with a `data.group` if it needs one, and a note on that.

    `given` holds the keys of `data` that the user has set. The run warns of the findings that remain.

    Raises:
        ExperimentError: no score of the data could be meaningful.
    """
    findings = _findings(content) or []
    for finding in findings:
        if finding.is_certain:
            raise ExperimentError(finding.message)

    groups = [finding.group for finding in findings if finding.group is not None]
    if not groups or "group" in given or experiment_of(content).privacy.has_budget:  # No budget covers groups.
        return content, []
    group = groups[0]
    grouped = _with_group(content, group, given)
    if _findings(grouped) is None:
        return content, []
    rows = _GROUPED_ROWS.get(group, f"rows with the same {group!r} belong together")
    return grouped, [f"assumed: {rows}, so no split separates them; --set data.group=null splits single rows"]


def _findings(content: dict[str, Any]) -> list[Finding] | None:
    """Returns the findings in the data of an experiment, or None if it cannot be prepared here."""
    try:
        plan = experiment_of(content, content["name"])
        require_game(plan, warn=False)
        if plan.data.where == "players":
            return None
        return findings_of(prepared_data(plan, list(topology_graph(plan))))
    except ValueError:  # The run reports the error, after the notes of the draft have explained its keys.
        return None


def _with_group(content: dict[str, Any], group: str, given: Mapping[str, Any]) -> dict[str, Any]:
    grouped = deepcopy(content)
    data = grouped["data"]
    data["group"] = group
    options = data.get("split", {}).get("options", {})
    if "minimum" in options and "minimum" not in given.get("split", {}).get("options", {}):
        options["minimum"] = FEWEST_GROUPS
    return grouped
