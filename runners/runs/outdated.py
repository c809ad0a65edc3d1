"""Recognises the runs and studies of releases before 0.11, which open but cannot continue."""

from typing import Any

from ..experiments.files.plain_yaml import read_yaml
from ..storage.formats import LAST_OUTDATED_RELEASE, is_outdated
from ..storage.paths import RunPath


def outdated_experiment(file: RunPath) -> dict[str, Any] | None:
    """Returns the experiment in the valid definition of a run or a study as it was stored, or None if it is current."""
    content = read_yaml(file.read_text("utf-8"), stored=True)
    experiment = content.get("experiment", content)
    if isinstance(experiment, dict) and is_outdated(experiment):
        return experiment
    return None


def refusal(where: RunPath) -> str:
    """Returns the error message for every operation that an outdated run or study does not allow."""
    return (
        f"{where} is from a release before 0.11, so this version opens it, but cannot continue it or read its data "
        f"again; nothing was changed. Use {LAST_OUTDATED_RELEASE} for that, or play anew in another directory"
    )
