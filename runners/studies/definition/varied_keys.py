"""The full dotted keys that a study varies."""

from contextlib import suppress
from typing import Any

from ...experiments.files.overrides import full_key, is_among
from .study_file import StudyFile

_OF_EQUILIBRIUM = (
    *("topology", "alpha", "changes", "commons", "conduct", "defence", "verifier"),
    *("gossip.weights", "gossip.send", "gossip.receive"),
)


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


def varies_equilibrium(study: StudyFile) -> bool:
    """Returns whether the settings of a study may have different equilibria on the same data."""
    return any(map(moves_equilibrium, changed_keys(study)))


def moves_equilibrium(key: str) -> bool:
    """Returns whether a full dotted key chooses the graph, the weights or the rows that players exchange."""
    return is_among(key, _OF_EQUILIBRIUM)


def all_variants(study: StudyFile) -> dict[str, Any]:
    """Returns the variants of a study, and those of its experiment if that is written out."""
    if isinstance(study.experiment, str):
        return study.variants
    return {**(study.experiment.get("variants") or {}), **study.variants}


def _full_key(key: str) -> str:
    with suppress(ValueError):  # a group of variants in an experiment that is given by name
        return full_key(key)
    return key
