"""The rules of runs and studies in outdated formats, and the refusal to continue them."""

from ..experiments.files.plain_yaml import read_yaml
from ..storage.formats import LAST_WITH_RULES, StoredRules, is_outdated
from ..storage.paths import RunPath


def stored_rules(file: RunPath) -> StoredRules | None:
    """Returns the rules in the valid definition of a run or a study, or None if it has the current format."""
    content = read_yaml(file.read_text("utf-8"), stored=True)
    experiment = content.get("experiment", content)
    if isinstance(experiment, dict) and is_outdated(experiment):
        return StoredRules(experiment, file.parent)
    return None


def refusal(where: RunPath, reason: str) -> str:
    """Returns the error message for a run or a study that the current code cannot continue."""
    return (
        f"this version can open {where}, but cannot continue it or use its data, because {reason}; nothing was "
        f"changed. Use nashgossip 0.10.0 (commit {LAST_WITH_RULES}) for it, or play anew in another directory"
    )
