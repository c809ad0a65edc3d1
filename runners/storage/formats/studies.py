"""Converts the definitions and the trials of studies that earlier releases have stored."""

import re
from collections.abc import Mapping
from typing import Any

from ....topology._support.values.mappings import without
from ...plain_values import flat
from .experiments import (
    RENAMED,
    experiment_in_format_11,
    from_format_1,
    is_outdated,
    is_written_out,
    renamed,
    with_listed_order,
    with_stored_reading,
    without_default_gpus,
)
from .stages import BaseKind, lacks_stages, row_with_stages, study_with_stages


def current_study(content: dict[str, Any], base_kind: BaseKind = str) -> dict[str, Any]:
    """Returns the mapping of a study with the current keys."""
    experiment = content.get("experiment")
    if not isinstance(experiment, dict):
        return content
    if is_outdated(experiment):
        content = _in_format_11(content)
    elif not _sets_ray(content):
        content = content | {"experiment": without_default_gpus(experiment)}
    content = content | {"experiment": with_stored_reading(content["experiment"])}
    if is_written_out(experiment) and lacks_stages(experiment):
        content = study_with_stages(content, base_kind)
    settings = str([content.get("set"), content.get("vary"), content.get("tune"), experiment.get("variants")])
    return content | {"experiment": with_listed_order(content["experiment"], settings)}


def metric_columns_of(study: Mapping[str, Any]) -> dict[str, str]:
    """Maps `mean_NAME`, the column of a user's player metric before format 11, to `NAME` for each metric of a study.

    The old name stays if a varied key or a study metric has the new one.
    """
    names = set(re.findall(r"\bmetrics\.(\w+)", " ".join(flat(study))))
    taken = {str(key).rpartition(":")[2] for section in ("vary", "measure") for key in study.get(section) or ()}
    return {f"mean_{name}": name for name in names - taken}


def current_trial(result: Mapping[str, Any], varied: Mapping[str, Any], metrics: Mapping[str, str]) -> dict[str, Any]:
    """Returns the stored result of a trial, with the current names of the `varied` keys and the `metrics` in its row.

    `metrics` is a result of `metric_columns_of`.
    """
    names = {old: new for old, new in RENAMED.items() if new in varied}
    names |= {old: new for old, new in metrics.items() if new not in result["row"]}
    row = {names.get(name, name): value for name, value in result["row"].items()}
    return {**result, "row": row_with_stages(row, varied)}


def may_be_mislabelled(result: Mapping[str, Any]) -> bool:
    """Returns whether a trial of an outdated study applied the varied keys in the order of the study file.

    A varied section then overwrote a varied key inside it, and the trial's row shows a value that was not played.
    """
    return not result.get("reordered")


def _in_format_11(content: dict[str, Any]) -> dict[str, Any]:
    experiment = content["experiment"]
    if "looks" in experiment["play"]:
        content = content | {key: renamed(content[key]) for key in content.keys() & {"set", "vary", "figures"}}
        if {*content["set"], *content["vary"]} & {"play.runner", "runner"}:
            experiment = from_format_1(experiment)  # It keeps the settings of all engines.
    ways = ("", "max:", "min:")
    columns = {way + old: way + new for old, new in metric_columns_of(content).items() for way in ways}
    content = content | {
        key: renamed(content[key], columns) for key in content.keys() & {"objective", "figures", "claim"}
    }
    settings = str([without(content, "experiment"), experiment["variants"]])
    return content | {"experiment": experiment_in_format_11(without_default_gpus(experiment), None, settings)}


def _sets_ray(study: Mapping[str, Any]) -> bool:
    """Returns whether a study moves its experiment to Ray."""
    settings = study.get("set")
    return isinstance(settings, dict) and "ray" in (settings.get("play.runner"), settings.get("runner"))
