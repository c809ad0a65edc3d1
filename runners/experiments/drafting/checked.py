"""Prepares the data of a draft, to find its task."""

from typing import Any

from ....games.data.pipeline import PreparedData
from ....games.data.spec import DataSpec
from ....games.specs.classes import label_of
from ....topology._support.notes import Note, Remedy
from ..conditions import require_game
from ..files.loading import experiment_of
from ..sections.data.loading import prepared_data
from ..sections.data.task import keys_declaring, task_notes
from ..sections.topology.graph import topology_graph


def with_checked_data(content: dict[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Returns the keys of a draft with its task, and notes on it."""
    prepared = _prepared(content)
    if prepared is None:
        return content, []

    of_classes = _implied_classes(prepared)
    if prepared.spec.preprocessing.private:  # A written task would count as declared.
        return content, of_classes
    content, of_task = _with_task(content, prepared.spec)
    return content, [*of_classes, *of_task]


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
