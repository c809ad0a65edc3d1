"""Converts the experiments that earlier releases have written out."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ....topology._support.json_text import load_json
from ....topology._support.values.mappings import without
from ..paths import RunPath
from .stages import PROTECTING, BaseKind, has_budget, lacks_stages, with_stages

LAST_OUTDATED_RELEASE = "nashgossip 0.10.0 (commit 06947ab5)"
"""The release that can continue the runs and studies of the formats 1 to 10, which this version only opens."""

_SECTIONS = frozenset({"alpha", "gossip", "network", "cluster", "observe", "audit", "variants", "chosen"})

_RULE_KEYS = ("reading_rules", "rules_version")

_SETS_ORDER = re.compile(r"['.](file|files|graphs|edges|player)'|'[\w.]+:\w+'")
"""Finds the settings of a study that may give a trial a graph of the user, or other sites."""

RENAMED = {"play.looks": "play.measurements", "gossip.keep": "gossip.memory"}
RENAMED |= {old.partition(".")[2]: new for old, new in RENAMED.items()}
"""The keys of format 1 in a study or a variant, in full and abbreviated, with their current names."""


def is_written_out(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment has all its keys, as in the files of a run or a study."""
    return content.keys() >= _SECTIONS


def is_outdated(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment was written out in one of the formats 1 to 10."""
    if not is_written_out(content) or not all(isinstance(content.get(key), dict) for key in ("data", "model", "play")):
        return False
    return "reading_rules" in content["data"] or "after_play" not in content


def current_experiment(
    content: dict[str, Any], run: RunPath | None = None, *, study: str = "", base_kind: BaseKind = str
) -> dict[str, Any]:
    """Returns the mapping of an experiment with the current keys.

    `run` is the folder that stores it, if any, and `study` is the text of the settings that a study applies to it.
    Only a stored run keeps its unprotected generators, its plain split and the order of its players. Its file plays a
    new run without them.
    """
    content = without_default_gpus(content)
    if is_outdated(content):
        content = experiment_in_format_11(content, run, study)
    content = with_stored_reading(content)
    if is_written_out(content) and lacks_stages(content):
        content = with_stages(content, base_kind, is_played=run is not None)
    return content if run is None else with_listed_order(content)


def with_listed_order(content: dict[str, Any], study: str = "") -> dict[str, Any]:
    """Keeps the players of an experiment up to 0.11 in the order of its graph, if sorting may change their play.

    `study` is the text of the settings that a study applies to it.
    """
    if not is_written_out(content) or "player_order" in content:
        return content
    if _SETS_ORDER.search(study) or _may_be_unsorted(content):
        return content | {"player_order": "listed"}
    return content


def _may_be_unsorted(content: Mapping[str, Any]) -> bool:
    """Returns whether an experiment has graphs of the user, or sites whose numbers decide which nodes they get."""
    try:
        data = content["data"]
        changes = content["changes"]
        entries = [data, data["options"], *data["players"].values()]
        has_unnamed_sites = any(one.get("player") for one in entries) and not data.get("sites")
        return bool(_has_own_graph(content) or changes["files"] or changes["graphs"] or has_unnamed_sites)
    except LookupError, TypeError, AttributeError:  # Validation reports an invalid file.
        return False


def current_draft(content: dict[str, Any]) -> dict[str, Any]:
    """Adds the steps of `nashgossip run PATH` to a file that this command wrote before format 9."""
    return {"after_play": ["plots", "leak", "report"], **content}


def experiment_in_format_11(content: dict[str, Any], run: RunPath | None, study: str) -> dict[str, Any]:
    """Converts an outdated experiment to format 11; see `current_experiment`."""
    rules = content["data"].get("reading_rules", ())
    if "looks" in content["play"]:
        content = _without_unused(from_format_1(content))
    data = without(content["data"], "holdout_gaps", *_RULE_KEYS)
    data["options"] = without(data["options"], *_RULE_KEYS)
    if data["source"] != "synthetic":  # Before these keys, a privacy budget did not change how rows were prepared.
        data = {"declared": False, "blind": False, **data}
    if (run is not None or study) and (_has_own_data(data) or "data.file" in study):  # Only `group` kept rows together.
        data["plain_split"] = True
    model = without(content["model"], "all_variables", *_RULE_KEYS)
    if "module_training" not in rules:
        model = _without_clusters(model)
    gossip = dict(content["gossip"])
    cluster = without(content["cluster"], "lease")
    changes = dict(content["changes"])
    if not rules:  # No settings were derived, so the keys that did not exist yet have their general defaults.
        model["personal"] = {"kind": None, "curve": False, **model.get("personal", {})}
        gossip = {"balanced": False, "encoding": "plain", **gossip}
    if content["play"].get("runner") != "ray" and cluster.get("players_per_actor") == 1:  # It was the default.
        del cluster["players_per_actor"]
    changes["graphs"] = [without(graph, *_RULE_KEYS) for graph in changes.get("graphs", ())]
    if run is not None:
        data = _with_stored_columns(data, run / "columns.json")
        model = _without_protection(model)
        if "site_names" not in rules and _has_own_graph(content):
            model = _by_sites(model, run / "players.json")
    sections = {"data": data, "model": model, "gossip": gossip, "cluster": cluster, "changes": changes}
    sections["topology"] = without(content["topology"], *_RULE_KEYS)
    sections["privacy"] = _with_stored_noise(without(content["privacy"], "noise_version"), study)
    return content | sections


def without_default_gpus(content: dict[str, Any]) -> dict[str, Any]:
    """Resets `cluster.gpus: 0`, the default up to 0.11, unless the experiment was played without GPUs on Ray."""
    cluster = content.get("cluster")
    play = content.get("play")
    if not is_written_out(content) or not isinstance(cluster, dict) or not isinstance(play, dict):
        return content
    if cluster.get("gpus") != 0 or play.get("runner") == "ray":
        return content
    return content | {"cluster": cluster | {"gpus": None}}


def with_stored_reading(content: dict[str, Any]) -> dict[str, Any]:
    """Keeps the timing of an experiment from a release in which moves read their messages at the `end` by default.

    Up to 0.11, a choice of `start` also made `ray` play in simulated time.
    """
    network = content.get("network")
    play = content.get("play")
    if not is_written_out(content) or not isinstance(network, dict) or not isinstance(play, dict):
        return content
    if "read_at" not in network:
        return content | {"network": network | {"read_at": "end"}}
    chooses_clock = play.get("runner") == "ray" and play.get("clock") == "auto"
    if network["read_at"] == "start" and chooses_clock and lacks_stages(content):
        return content | {"play": play | {"clock": "simulated"}}
    return content


def from_format_1(content: dict[str, Any]) -> dict[str, Any]:
    """Returns an experiment of format 1 with the keys of format 2."""
    play = dict(content["play"])
    gossip = dict(content["gossip"])
    changes = dict(content["changes"])
    play["measurements"] = play.pop("looks")
    keep = gossip.pop("keep")
    gossip["memory"] = None if keep == 1 else keep
    if (file := changes.pop("file")) is not None:
        changes["files"] = _graph_files(Path(file))
    current = content | {"play": play, "gossip": gossip, "changes": changes}
    current |= {key: renamed(content[key]) for key in ("model", "variants")}
    if content["cluster"]["placement"] == "pack":
        current["cluster"] = content["cluster"] | {"placement": "default"}
    if content["topology"]["directed"] is False:  # It did not override the direction in a GraphML file.
        current["topology"] = content["topology"] | {"directed": None}
    return current


def _without_unused(content: dict[str, Any]) -> dict[str, Any]:
    """Resets the settings of other engines, which format 1 stored and ignored."""
    runner = content["play"]["runner"]
    if runner in ("rounds", "ray"):
        content = content | {"network": {}}
    if runner != "ray":
        content = content | {"cluster": {}, "play": without(content["play"], "rate", "patience")}
    if runner != "rounds":
        content = content | {"play": without(content["play"], "exchange")}
    return content


def _graph_files(file: Path) -> list[Any]:
    """Reads a JSON list of times and graph files. Without it the run still opens, but its experiment cannot play."""
    try:
        return [[entry["time"], str(file.parent / entry["file"])] for entry in load_json(file)]
    except OSError, ValueError, LookupError, TypeError:
        return [[0.0, str(file)]]


def renamed(value: Any, names: Mapping[str, str] = RENAMED) -> Any:
    """Replaces names wherever they occur, by default the keys and the model kind of format 1."""
    if isinstance(value, dict):
        return {names.get(key, key): renamed(inner, names) for key, inner in value.items()}
    if isinstance(value, list):
        return [renamed(inner, names) for inner in value]
    if value == "conditionals" and names is RENAMED:
        return "dependency-network"
    return names.get(value, value) if isinstance(value, str) else value


def _with_stored_noise(privacy: dict[str, Any], study: str) -> dict[str, Any]:
    """Keeps the noise of a budget, which followed the seed before the key `secret`, and chose no categories."""
    if not has_budget(privacy) and "epsilon" not in study:
        return without(privacy, "secret")
    return {"secret": False, "selection": 0.0, **privacy}


def _has_own_data(data: Mapping[str, Any]) -> bool:
    entries = [data, data["options"], *data.get("players", {}).values()]
    return any(one.get("file") or one.get("hub") or ":" in one.get("source", "") for one in entries)


def _without_clusters(model: dict[str, Any]) -> dict[str, Any]:
    """Gives `flow-matching` the one cluster that it had before format 10."""
    if model.get("kind") == "flow-matching":
        model = model | {"options": {"clusters": 1, **model.get("options", {})}}
    if model.get("players"):
        model = model | {"players": {name: _without_clusters(own) for name, own in model["players"].items()}}
    return model


def _without_protection(model: dict[str, Any]) -> dict[str, Any]:
    """Gives the default generators the option `faithful` of format 11, because none protected its rows before."""
    if model.get("kind") in PROTECTING and model.get("family") is None:
        model = model | {"options": {**model.get("options", {}), "faithful": True}}
    second = model.get("options", {}).get("generator")
    if isinstance(second, dict) and second.get("kind") in PROTECTING:
        second = second | {"options": {**(second.get("options") or {}), "faithful": True}}
        model = model | {"options": model["options"] | {"generator": second}}
    if model.get("players"):
        model = model | {"players": {name: _without_protection(own) for name, own in model["players"].items()}}
    return model


def _with_stored_columns(data: dict[str, Any], file: RunPath) -> dict[str, Any]:
    """Selects the columns of a single table that its run used, because the current rules may choose others."""
    selecting = ("columns", "schema", "players", "encoders", "classes")
    if data["source"] not in ("table", "npz") or any(map(data.get, selecting)) or not file.is_file():
        return data
    try:
        used = [column["name"] for column in load_json(file, list) if column["variable"] is not None]
    except (ValueError, LookupError, TypeError) as error:
        raise ValueError(f"{file} is damaged ({error}); restore it, or play the run again") from None
    is_table = data["source"] == "table" or not str(data["file"]).lower().endswith(".npz")
    return data | {"columns": used} if is_table else data


def _by_sites(model: dict[str, Any], file: RunPath) -> dict[str, Any]:
    """Names the entries of `model.players` by site. Before format 10, a site's number meant the node of that number."""
    if not model["players"] or not file.is_file():
        return model
    sites = {player["player"]: player.get("owner") for player in load_json(file, list)}
    return model | {"players": {sites.get(node) or node: own for node, own in model["players"].items()}}


# --- reading the data of an outdated run again ------------------------------------------------------------------------


def has_reproducible_game(experiment: Mapping[str, Any]) -> bool:
    """Returns whether all releases build the same rows and the same network from the current form of an experiment.

    That holds for an exponential family without a privacy budget, on plain built-in data and a generated graph.
    """
    if experiment["model"]["family"] is None or has_budget(experiment["privacy"]) or _reads_network(experiment):
        return False
    data = experiment["data"]
    is_built_in = data["source"] in ("synthetic", "digits", "mnist", "fashion-mnist")
    return is_built_in and not (data["players"] or data["missing"] or data["test"])


def checkpoint_settings(stored: Mapping[str, Any]) -> list[str]:
    """Returns the settings with which a stored experiment gives its models the variables of their checkpoints.

    Before format 5, black-box players modelled all variables of their data set, even those that their rows lacked.
    """
    model = stored["model"]
    has_all_variables = model.get("all_variables", model.get("rules_version", 1) == 1)
    if model["family"] is None and has_all_variables:
        return ["data.observed={}", "data.missing={}"]
    return []


def may_have_other_sites(stored: Mapping[str, Any]) -> bool:
    """Returns whether a stored experiment may now give the nodes of its graph other sites or models."""
    data = stored["data"]
    if not _has_own_graph(stored) or not (data.get("player") or data["players"]):
        return False
    rules = data.get("reading_rules", ())
    if "site_names" not in rules and stored["model"]["players"]:
        return True
    return "ordered_sites" not in rules and bool(data.get("player"))


def _has_own_graph(experiment: Mapping[str, Any]) -> bool:
    generator = experiment["topology"]["generator"]
    return generator in (None, "edges") or ":" in generator


def _reads_network(experiment: Mapping[str, Any]) -> bool:
    """Returns whether an experiment has a graph that may hold weights, or a file of events or latencies."""
    network = experiment["network"]
    changes = experiment["changes"]
    files = [network["events_file"], changes["events_file"], changes["files"], changes["graphs"]]
    return _has_own_graph(experiment) or network["sites"]["file"] is not None or any(files)
