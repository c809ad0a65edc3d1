"""Recognises stored trials whose rows show values that were not played.

An earlier version applied the varied keys in the order of the study file, so a varied section could overwrite a varied
key inside it. Later versions mark the trials for which they have corrected the order.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from ...storage.paths import RunPath
from ...studies.definition.overwrites import applying_order
from ...studies.definition.study_file import StudyFile

REORDERED = "reordered"
"""The optional key that marks a trial whose varied keys were applied in another order than the study file lists."""


def is_mislabelled(result: Mapping[str, Any], study: StudyFile) -> bool:
    """Returns whether a trial's row shows one value of a varied key although the trial was played with another."""
    if result.get(REORDERED) or not isinstance(study.experiment, dict):
        return False
    try:
        return _is_reordered(study, {**study.experiment.get("variants", {}), **study.variants})
    except ValueError:  # A study that cannot be played again can still be read.
        return False


def mislabelled_note(results: Iterable[Mapping[str, Any]], study: StudyFile, where: RunPath) -> str | None:
    """Returns a warning if the study in a directory has mislabelled trials."""
    wrong = sum(is_mislabelled(result, study) for result in results)
    if not wrong:
        return None
    return (
        f"{wrong} trials were played by an earlier version, in which a varied mapping replaced a varied key inside "
        f"it, so the table shows values that were not played; play them again with: nashgossip study {where}"
    )


def order_mark(study: StudyFile, variants: Mapping[str, Any]) -> dict[str, bool]:
    """Returns the entries to store with a new trial of a study, so that it does not count as mislabelled."""
    return {REORDERED: True} if _is_reordered(study, variants) else {}


def _is_reordered(study: StudyFile, variants: Mapping[str, Any]) -> bool:
    return applying_order(study, variants) != list(study.vary)
