"""Prepares the data of a draft, and avoids or refuses the faults that the checks find in it."""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from typing import Any

from ....games.data.checks.finding import Finding
from ....games.data.checks.findings import findings_of
from ....games.data.pipeline import PreparedData
from ....games.data.spec import ALL_FEATURES, FOLDER, DataSpec
from ....games.specs.classes import label_of
from ....topology._support.notes import Note, Remedy
from ..conditions import require_game
from ..experiment import ExperimentError
from ..files.loading import experiment_of
from ..sections.data.loading import prepared_data
from ..sections.data.task import keys_declaring, task_notes
from ..sections.topology.graph import topology_graph
from .simulated_sites import FEWEST_GROUPS

_GROUPED_ROWS = {ALL_FEATURES: "equal rows are duplicates", FOLDER: "the files of one subfolder belong together"}


def with_checked_data(content: dict[str, Any], given: Mapping[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Returns the keys of a draft with its task, and with a `data.group` if it needs one, and notes on these.

    `given` holds the keys of `data` that the user has set. The run warns of the findings that remain.

    Raises:
        ExperimentError: no score of the data could be meaningful.
    """
    prepared = _prepared(content)
    if prepared is None:
        return content, []
    findings = findings_of(prepared)
    for finding in findings:
        if finding.is_certain:
            raise ExperimentError(finding.message)

    of_classes = _implied_classes(prepared)
    if prepared.spec.preprocessing.private:  # No budget covers groups, and a written task would count as declared.
        return content, of_classes
    content, of_task = _with_task(content, prepared.spec)
    content, of_group = _with_needed_group(content, findings, given)
    return content, [*of_classes, *of_task, *of_group]


def _implied_classes(prepared: PreparedData) -> list[str]:
    """Returns a note on the only categorical variable of data without a label, which a game takes for the class."""
    dataset = prepared.datasets[0]
    name = label_of(dataset.batch.space)
    if name is None or dataset.predicted is not None:
        return []
    found = f"{name!r} is the only categorical variable, so the results call its values classes; "
    return [Note(found, Remedy("data.label", name), " makes it the label")]


def _with_task(content: dict[str, Any], spec: DataSpec) -> tuple[dict[str, Any], list[str]]:
    """Writes the task that the values suggest into the keys, so that further rows cannot change it."""
    how = spec.preprocessing
    follows_from_settings = how.task == "classification" and how.inferred_targets != "likely"
    if how.task is None or not how.task_is_assumed or follows_from_settings:
        return content, []
    data = content["data"] | keys_declaring(content["data"], spec.label, how.task)
    return {**content, "data": data}, task_notes(spec)


def _with_needed_group(
    content: dict[str, Any], findings: Sequence[Finding], given: Mapping[str, Any]
) -> tuple[dict[str, Any], list[str]]:
    groups = [finding.group for finding in findings if finding.group is not None]
    if not groups or "group" in given:
        return content, []
    group = groups[0]
    grouped = _with_group(content, group, given)
    if _prepared(grouped) is None:
        return content, []
    rows = _GROUPED_ROWS.get(group, f"rows with the same {group!r} belong together")
    return grouped, [
        Note(f"assumed: {rows}, so no split separates them; ", Remedy("data.group", None), " splits single rows")
    ]


def _prepared(content: dict[str, Any]) -> PreparedData | None:
    """Returns the data of an experiment, or None if it cannot be prepared here."""
    try:
        experiment = experiment_of(content, content["name"])
        require_game(experiment)
        if experiment.data.where == "players":
            return None
        return prepared_data(experiment, list(topology_graph(experiment)))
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
