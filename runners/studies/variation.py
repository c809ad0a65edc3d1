"""What differs between the settings of a study, and what they have in common."""

import math
from contextlib import suppress
from typing import Any

from ..experiments.files.overrides import put_key
from ..plain_values import flat
from .columns.measures.section import built_in_measures
from .columns.setup_columns import SPECTRAL_GAP
from .results import Study, successful_trials

_GRAPH_KEYS = ("topology", "alpha.scheme")


def common_columns(study: Study) -> set[str]:
    """Returns the metrics that have the same value in all trials, up to rounding. One setting has none in common."""
    if len(study.points) < 2:
        return set()
    trials = successful_trials(study)
    return {name for name in study._averaged if _all_equal([trial[name] for trial in trials])}


def graph_columns(study: Study) -> list[str]:
    """Returns the columns that distinguish the graphs of a study that varies or measures them.

    The spectral radius does not: if all players have the self-weight α, it is 1 − α on every graph.
    """
    measures_graphs = "graph" in dict(built_in_measures(study.file.measure))
    varies_graphs = any(key.startswith(_GRAPH_KEYS) for key in _changed_keys(study))
    if not (measures_graphs or varies_graphs):
        return []
    has_values = any(trial.get(SPECTRAL_GAP) is not None for trial in successful_trials(study))
    if not has_values or SPECTRAL_GAP in common_columns(study):
        return []
    return [SPECTRAL_GAP]


def full_keys(study: Study) -> dict[str, str]:
    """Maps each varied key, abbreviated or not, to its full dotted key. Variants are skipped."""
    variants = _variants(study)
    return {key: _full_key(key) for key in study.varied if key not in variants}


def _changed_keys(study: Study) -> list[str]:
    """Returns the full dotted keys that a study varies, directly or through variants."""
    keys = list(full_keys(study).values())
    for group, choices in _variants(study).items():
        if group in study.varied:
            keys += [_full_key(key) for settings in choices.values() for key in settings]
    return keys


def _variants(study: Study) -> dict[str, Any]:
    experiment = study.file.experiment
    if isinstance(experiment, str):
        return study.file.variants
    return {**(experiment.get("variants") or {}), **study.file.variants}


def _full_key(key: str) -> str:
    tree: dict[str, Any] = {}
    with suppress(ValueError):  # a group of variants in an experiment that is given by name
        put_key(tree, key, 0)
        (key,) = flat(tree)
    return key


def _all_equal(values: list[Any]) -> bool:
    return None not in values and math.isclose(min(values), max(values))
