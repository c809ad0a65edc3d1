"""The full dotted keys that a study varies."""

from contextlib import suppress
from typing import Any

from ...experiments.files.overrides import full_key
from .study_file import StudyFile


def full_keys(study: StudyFile) -> dict[str, str]:
    """Maps each varied key, abbreviated or not, to its full dotted key. Variants are skipped."""
    variants = all_variants(study)
    return {key: _full_key(key) for key in study.vary if key not in variants}


def changed_keys(study: StudyFile) -> list[str]:
    """Returns the full dotted keys that a study varies, directly or through variants."""
    keys = list(full_keys(study).values())
    for group, choices in all_variants(study).items():
        if group in study.vary:
            keys += [_full_key(key) for settings in choices.values() for key in settings]
    return keys


def all_variants(study: StudyFile) -> dict[str, Any]:
    """Returns the variants of a study, and those of its experiment if that is written out."""
    if isinstance(study.experiment, str):
        return study.variants
    return {**(study.experiment.get("variants") or {}), **study.variants}


def _full_key(key: str) -> str:
    with suppress(ValueError):  # a group of variants in an experiment that is given by name
        return full_key(key)
    return key
