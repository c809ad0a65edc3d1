"""The settings that make a stored study play its trials as the version that began it did."""

from collections.abc import Mapping, Sequence
from typing import Any

from ....games.data.reading_rules import ALL_DATA_RULES, DataRule
from ....topology._support.reading_rules import ALL_GRAPH_RULES
from ...experiments.experiment import Experiment
from ...experiments.left_out import DEFAULT_KIND
from ..stored_settings import predates_blind_splits, with_stored_roles, with_stored_split, with_stored_variables

_RENYI_NOISE = 2
"""The last `privacy.noise_version` with which DP-SGD calibrates its noise by Rényi accounting."""


def as_study_was_stored(content: dict[str, Any]) -> dict[str, Any]:
    """Returns the mapping of a study, with the settings that were the defaults when the study was stored."""
    experiment = content.get("experiment")
    if not isinstance(experiment, dict):
        return content
    varied = [content.get(key) for key in ("set", "vary", "variants")]
    experiment = _without_derived_settings(with_stored_variables(with_stored_split(experiment)))
    if isinstance(privacy := experiment.get("privacy", {}), dict):
        experiment = {**experiment, "privacy": {"noise_version": _RENYI_NOISE, **privacy}}
    return {**content, "experiment": with_stored_roles(experiment, varied)}


def as_begun(base: dict[str, Any], stored: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the experiment of a study with the defaults that applied when the study was first played.

    These defaults determine which rows are held out, how tables are parsed, which model is used, and its noise.

    Arguments:
        base: the experiment as it is defined now, with all keys written out.
        stored: the experiment in the directory of the study, in the same form.
    """
    has_first_rules = stored["data"]["options"].get("rules_version") == 1
    if has_first_rules or DataRule.DERIVED_TABLE_MODELS not in stored["data"]["reading_rules"]:
        base = {**base, "model": _with_named_models(base["model"], stored["model"])}
    data = {**base["data"], "holdout_gaps": base["data"]["holdout_gaps"] and stored["data"]["holdout_gaps"]}
    if data["declared"] is None:
        data["declared"] = stored["data"]["declared"]
    if data["blind"] is None and predates_blind_splits(stored["data"]):
        data["blind"] = stored["data"]["blind"]
    if has_first_rules:  # it also keeps its reading rules and its default model
        data["options"] = {"rules_version": 1, **data["options"]}
        if (base["model"].get("kind"), stored["model"].get("kind")) == ("trees", "naive-bayes"):
            base = {**base, "model": {**base["model"], "kind": "naive-bayes"}}
    graphs = list(base["changes"]["graphs"])
    for k, stored_graph in enumerate(stored["changes"]["graphs"][: len(graphs)]):
        graphs[k] = _without_later_rules(graphs[k], stored_graph)
    privacy = dict(base["privacy"])
    if stored["privacy"]["noise_version"] == _RENYI_NOISE:
        privacy["noise_version"] = min(privacy["noise_version"], _RENYI_NOISE)
    return {
        **base,
        "privacy": privacy,
        "data": _without_later_rules(data, stored["data"]),
        "topology": _without_later_rules(base["topology"], stored["topology"]),
        "changes": {**base["changes"], "graphs": graphs},
    }


def with_former_defaults(base: dict[str, Any], stored: Mapping[str, Any]) -> dict[str, Any] | None:
    """Returns the experiment of a study as 0.6.0 may have written it into a `stored` study, or None if it is the same.

    That version wrote out the default mode. It also replaced default trees by naive Bayes if the word `exchange`
    occurred in the study, even for an exchange of rows.
    """
    experiment, former = stored["experiment"], dict(base)
    if "mode" not in base["play"] and experiment["play"].get("mode") == "asynchronous":
        former["play"] = {**base["play"], "mode": "asynchronous"}
    is_released = DataRule.DERIVED_TABLE_MODELS not in experiment["data"]["reading_rules"]
    names_exchange = "exchange" in repr([{**stored, "experiment": None}, experiment["variants"]])
    was_replaced = (base["model"].get(DEFAULT_KIND), experiment["model"].get("kind")) == ("trees", "naive-bayes")
    if is_released and names_exchange and was_replaced:
        former["model"] = {**base["model"], "kind": "naive-bayes"}
    return None if former == base else former


def restored_topology(base: Mapping[str, Any]) -> list[str]:
    """Returns the settings that a trial of an older study needs, because its own may replace the section `topology`."""
    rules = base["topology"].get("reading_rules", ALL_GRAPH_RULES)
    if set(rules) == ALL_GRAPH_RULES:
        return []
    return [f"topology.reading_rules=[{', '.join(rules)}]"]


def restored_noise(base: Mapping[str, Any], plan: Experiment, settings: Sequence[str]) -> list[str]:
    """Returns the settings that a trial of an older study needs if its own have replaced the section `privacy`."""
    was_replaced = base["privacy"]["noise_version"] <= _RENYI_NOISE < plan.privacy.noise_version
    if not was_replaced or "noise_version" in " ".join(settings):
        return []
    return [f"privacy.noise_version={_RENYI_NOISE}"]


def _with_named_models(model: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, Any]:
    """Writes out the default model of a table and the absence of a personal model, as 0.6.0 did."""
    named = dict(model)
    if named.get(DEFAULT_KIND) == "trees" and "kind" in stored:
        named["kind"] = named.pop(DEFAULT_KIND)
    if "kind" in stored["personal"]:
        named["personal"] = {"kind": None, **named["personal"]}
    return named


def _without_derived_settings(experiment: dict[str, Any]) -> dict[str, Any]:
    """Turns derived settings off for an early study of synthetic data, which records neither rules nor a version."""
    data = experiment.get("data")
    if not isinstance(data, dict) or data.keys() & {"reading_rules", "rules_version"}:
        return experiment
    rules = sorted(map(str, ALL_DATA_RULES - {DataRule.DERIVED_SETTINGS}))
    return {**experiment, "data": {**data, "reading_rules": rules}}


def _without_later_rules(section: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a section with only those of its reading rules that the stored section has too."""
    return {**section, "reading_rules": [rule for rule in section["reading_rules"] if rule in stored["reading_rules"]]}
