"""Converts what earlier releases have stored.

This is the only module that knows their formats. Its functions convert what was read and write nothing, so read-only
folders and URLs open too. They recognise a format by its content, because resuming overwrites the number in
`about.json`.
"""

import re
from collections.abc import Container, Iterable, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.json_text import load_json
from ...topology._support.user_code.identity import CodeIdentity
from ...topology._support.values.mappings import without
from ..plain_values import flat
from .paths import RunPath

LAST_OUTDATED_RELEASE = "nashgossip 0.10.0 (commit 06947ab5)"
"""The release that can continue the runs and studies of the formats 1 to 10, which this version only opens."""

# --- experiments and studies ------------------------------------------------------------------------------------------

_SECTIONS = frozenset({"alpha", "gossip", "network", "cluster", "observe", "audit", "variants", "chosen"})

_RULE_KEYS = ("reading_rules", "rules_version")

_PROTECTING = ("trees", "low-rank-mixture", "text-ngram")

_RENAMED = {"play.looks": "play.measurements", "gossip.keep": "gossip.memory"}
_RENAMED |= {old.partition(".")[2]: new for old, new in _RENAMED.items()}
"""The keys of format 1 in a study or a variant, in full and abbreviated, with their current names."""


def is_written_out(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment has all its keys, as in the files of a run or a study."""
    return content.keys() >= _SECTIONS


def is_outdated(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment was written out in one of the formats 1 to 10."""
    if not is_written_out(content) or not all(isinstance(content.get(key), dict) for key in ("data", "model", "play")):
        return False
    return "reading_rules" in content["data"] or "after_play" not in content


def current_experiment(content: dict[str, Any], run: RunPath | None = None, *, study: str = "") -> dict[str, Any]:
    """Returns the mapping of an experiment with the current keys.

    `run` is the folder that stores it, if any, and `study` is the text of the settings that a study applies to it.
    Only a stored run keeps its unprotected generators and its plain split. Its file plays a new run without them.
    """
    content = _without_default_gpus(content)
    if not is_outdated(content):
        return content
    rules = content["data"].get("reading_rules", ())
    if "looks" in content["play"]:
        content = _without_unused(_from_format_1(content))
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


def current_draft(content: dict[str, Any]) -> dict[str, Any]:
    """Adds the steps of `nashgossip run PATH` to a file that this command wrote before format 9."""
    return {"after_play": ["plots", "leak", "report"], **content}


def current_study(content: dict[str, Any]) -> dict[str, Any]:
    """Returns the mapping of a study with the current keys."""
    experiment = content.get("experiment")
    if not isinstance(experiment, dict):
        return content
    if not is_outdated(experiment):
        return content if _sets_ray(content) else content | {"experiment": _without_default_gpus(experiment)}
    if "looks" in experiment["play"]:
        content = content | {key: _renamed(content[key]) for key in content.keys() & {"set", "vary", "figures"}}
        if {*content["set"], *content["vary"]} & {"play.runner", "runner"}:
            experiment = _from_format_1(experiment)  # It keeps the settings of all engines.
    ways = ("", "max:", "min:")
    columns = {way + old: way + new for old, new in metric_columns_of(content).items() for way in ways}
    content = content | {
        key: _renamed(content[key], columns) for key in content.keys() & {"objective", "figures", "claim"}
    }
    settings = str([without(content, "experiment"), experiment["variants"]])
    return content | {"experiment": current_experiment(experiment, study=settings)}


def metric_columns_of(study: Mapping[str, Any]) -> dict[str, str]:
    """Maps `mean_NAME`, the column of a user's player metric before format 11, to `NAME` for each metric of a study.

    The old name stays if a varied key or a study metric has the new one.
    """
    names = set(re.findall(r"\bmetrics\.(\w+)", " ".join(flat(study))))
    taken = {str(key).rpartition(":")[2] for section in ("vary", "measure") for key in study.get(section) or ()}
    return {f"mean_{name}": name for name in names - taken}


def current_trial(result: Mapping[str, Any], varied: Container[str], metrics: Mapping[str, str]) -> dict[str, Any]:
    """Returns the stored result of a trial, with the current names of the `varied` keys and the `metrics` in its row.

    `metrics` is a result of `metric_columns_of`.
    """
    names = {old: new for old, new in _RENAMED.items() if new in varied}
    names |= {old: new for old, new in metrics.items() if new not in result["row"]}
    return {**result, "row": {names.get(name, name): value for name, value in result["row"].items()}}


def may_be_mislabelled(result: Mapping[str, Any]) -> bool:
    """Returns whether a trial of an outdated study applied the varied keys in the order of the study file.

    A varied section then overwrote a varied key inside it, and the trial's row shows a value that was not played.
    """
    return not result.get("reordered")


def encoder_options(run: RunPath, kind: str) -> dict[str, str]:
    """Returns the options that reproduce the features of an encoder in a run without `encoders.json`."""
    pooling = {"image": "cls", "sentence": "mean"}.get(kind)
    return {"pooling": pooling} if pooling and version_of(run) == "0.5.0" else {}


def current_code_hash(stored: str, code: CodeIdentity) -> str:
    """Converts a stored hash of unchanged code. Up to 0.11, these hashes depended on the formatting."""
    return code.aliases.get(stored, stored)


def earlier_digests(code: CodeIdentity) -> list[str]:
    """Returns the digests under which releases up to 0.11 may have cached a model object."""
    return [alias for alias, current in code.aliases.items() if current == code.digest]


def current_code_entry(entry: Any, code: CodeIdentity) -> dict[str, Any]:
    """Returns the entry of `code.json` or `encoders.json` for `code`. No `environment` reproduces an older digest."""
    if not isinstance(entry, dict):
        entry = {"digest": entry}
    digest = current_code_hash(str(entry.get("digest")), code)
    source = None
    if entry.get("source") not in (None, sha256().hexdigest()[:32]):
        source = current_code_hash(str(entry["source"]), code)
    return {"environment": {"python": None}, **entry, "digest": digest, "source": source}


def version_of(folder: RunPath) -> str | None:
    """Returns the version that began a run or study. The releases of the formats 1 to 4 were all called 0.1.0."""
    try:
        return str(load_json(folder / "about.json")["versions"]["nashgossip"])
    except OSError, ValueError, LookupError, TypeError:  # Damage is reported where the whole file is read.
        return None


def _without_default_gpus(content: dict[str, Any]) -> dict[str, Any]:
    """Resets `cluster.gpus: 0`, the default up to 0.11, unless the experiment was played without GPUs on Ray."""
    cluster = content.get("cluster")
    play = content.get("play")
    if not is_written_out(content) or not isinstance(cluster, dict) or not isinstance(play, dict):
        return content
    if cluster.get("gpus") != 0 or play.get("runner") == "ray":
        return content
    return content | {"cluster": cluster | {"gpus": None}}


def _sets_ray(study: Mapping[str, Any]) -> bool:
    """Returns whether a study moves its experiment to Ray."""
    settings = study.get("set")
    return isinstance(settings, dict) and "ray" in (settings.get("play.runner"), settings.get("runner"))


def _from_format_1(content: dict[str, Any]) -> dict[str, Any]:
    play = dict(content["play"])
    gossip = dict(content["gossip"])
    changes = dict(content["changes"])
    play["measurements"] = play.pop("looks")
    keep = gossip.pop("keep")
    gossip["memory"] = None if keep == 1 else keep
    if (file := changes.pop("file")) is not None:
        changes["files"] = _graph_files(Path(file))
    current = content | {"play": play, "gossip": gossip, "changes": changes}
    current |= {key: _renamed(content[key]) for key in ("model", "variants")}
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


def _renamed(value: Any, names: Mapping[str, str] = _RENAMED) -> Any:
    """Replaces names wherever they occur, by default the keys and the model kind of format 1."""
    if isinstance(value, dict):
        return {names.get(key, key): _renamed(inner, names) for key, inner in value.items()}
    if isinstance(value, list):
        return [_renamed(inner, names) for inner in value]
    if value == "conditionals" and names is _RENAMED:
        return "dependency-network"
    return names.get(value, value) if isinstance(value, str) else value


def _with_stored_noise(privacy: dict[str, Any], study: str) -> dict[str, Any]:
    """Keeps the noise of a budget, which followed the seed before the key `secret`, and chose no categories."""
    if not _has_budget(privacy) and "epsilon" not in study:
        return without(privacy, "secret")
    return {"secret": False, "selection": 0.0, **privacy}


def _has_own_data(data: Mapping[str, Any]) -> bool:
    entries = [data, data["options"], *data.get("players", {}).values()]
    return any(one.get("file") or one.get("hub") or ":" in one.get("source", "") for one in entries)


def _has_budget(privacy: Mapping[str, Any]) -> bool:
    return any(float(one.get("epsilon", np.inf)) < np.inf for one in (privacy, *privacy["players"].values()))


def _without_clusters(model: dict[str, Any]) -> dict[str, Any]:
    """Gives `flow-matching` the one cluster that it had before format 10."""
    if model.get("kind") == "flow-matching":
        model = model | {"options": {"clusters": 1, **model.get("options", {})}}
    if model.get("players"):
        model = model | {"players": {name: _without_clusters(own) for name, own in model["players"].items()}}
    return model


def _without_protection(model: dict[str, Any]) -> dict[str, Any]:
    """Gives the default generators the option `faithful`, because none protected its rows before format 11."""
    if model.get("kind") in _PROTECTING and model.get("family") is None:
        model = model | {"options": {**model.get("options", {}), "faithful": True}}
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


# --- results ----------------------------------------------------------------------------------------------------------


def numbered_parts(paths: Iterable[RunPath], table: str) -> dict[int, RunPath]:
    """Returns the numbered files into which the formats 1 to 4 could divide a table of records, in their order.

    Format 1 called the measurements `looks`, and kept its newest rows in a stream after the last Parquet file.
    """
    names = "measurements|looks" if table == "measurements" else re.escape(table)
    parts: dict[int, RunPath] = {}
    for path in paths:
        match = re.fullmatch(rf"(?:{names})-([0-9]+)", path.stem)
        if match and (path.suffix == ".parquet" or (path.suffix == ".arrows" and int(match[1]) not in parts)):
            parts[int(match[1])] = path
    return dict(sorted(parts.items()))


def status_in(headline: str) -> dict[str, str]:
    """Returns the status of a run before format 8, which is its headline without the sentences on scores."""
    scores = " (Compared with training alone|The players care about|Always answering the).*"
    return {"ending": re.sub(scores, "", headline)}


def with_caveats(privacy: Mapping[str, Any], *, has_own_files: bool) -> dict[str, Any]:
    """Returns the section `privacy` of a summary with its sentences on what the budgets do not cover."""
    caveats = list(privacy.get("not_covered") or ())
    if "not_covered" not in privacy and privacy["epsilon_max"] is not None and has_own_files:  # There were no schemas.
        caveats = [
            "ε does not cover the kinds, categories and scales of the data, which were taken from the private rows."
        ]
    in_rows = [one for one in caveats if not one.startswith(("ε does not cover personal models", "the player metrics"))]
    return {"not_covered_in_rows": in_rows, **privacy, "not_covered": caveats}


def was_repaired(run: RunPath) -> bool:
    """Returns whether a run was played with `Preprocessing.repairs`, which releases up to 0.10 did not have."""
    file = run / "preprocessor.json"
    return file.is_file() and b'"repairs": true' in file.read_bytes()


def current_preprocessors(stored: Mapping[str, Any], *, reads_texts: bool) -> dict[str, Any]:
    """Returns the content of `preprocessor.json` with the current keys and values.

    Before format 11, only a run that `reads_texts` with the source `text` normalised them.
    """
    replaced = {"integers": {"kept": "counts"}, "imputation": {"none": "row mean"}}
    settings = {"normal_texts": reads_texts, **stored["settings"]}
    for key, values in replaced.items():
        settings[key] = values.get(settings[key], settings[key])
    fitted = []
    for entry in stored["fitted"]:
        scales = {name: [0.0, 1.0, typical, True] for name, typical in entry.get("pixels", {}).items()}
        fitted.append({"orders": [], "limits": {}, "scales": scales, **entry})
    return {"settings": settings, "fitted": fitted}


def current_state(value: Any) -> Any:
    """Converts the states in a checkpoint or a stored model. Each kind of state is recognised by its keys."""
    if isinstance(value, list):
        return [current_state(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    state = {key: current_state(inner) for key, inner in value.items()}
    if state.keys() >= {"parts", "simulation"}:  # a checkpoint of format 1
        state["play"] = state.pop("simulation")
    elif state.keys() == {"table", "steps"}:  # a joint table of format 1
        state["mean"] = state.pop("table")
    elif state.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        state = {"mean": _gaussian_mean(state) if state["learned"] else None, "steps": state["steps"]}
    elif state.keys() == {"is_unscaled", "shift", "scale"}:  # In format 9, a module had one range for all channels.
        state |= {"ranges": [[state["is_unscaled"]]], "span": [0.0, 0.0]}
    elif state.keys() >= {"changes", "trainable", "losses"} and "adam" not in state:
        # Before format 11, the changes of a plain module held its optimiser, which only training needs.
        state["changes"] = [change for change in state["changes"] if change["path"] != ["_optimizer"]]
        state["adam"] = {"used": [], "values": np.empty(0)}
    return state


def _gaussian_mean(state: Mapping[str, Any]) -> NDArray[np.float64]:
    """Computes the mean parameters of a `ConditionalGaussian` of format 1 from its shares, means and covariances.

    The result concatenates the shares p(c), the weighted means p(c) m_c, and the second moments. The second moments are
    E x xᵀ if the classes share a covariance, and otherwise E 1{c = k} x xᵀ for each class k.
    """
    shares, means, covariances = (np.asarray(state[key]) for key in ("shares", "means", "covariances"))
    second = np.einsum("c,ca,cb->cab", shares, means, means)
    if len(covariances) == len(shares):
        second += shares[:, None, None] * covariances
    else:
        second = second.sum(axis=0) + covariances[0]
    return np.concatenate([shares, (shares[:, None] * means).ravel(), second.ravel()])


# --- reading the data of an outdated run again ------------------------------------------------------------------------


def has_reproducible_game(experiment: Mapping[str, Any]) -> bool:
    """Returns whether all releases build the same rows and the same network from the current form of an experiment.

    That holds for an exponential family without a privacy budget, on plain built-in data and a generated graph.
    """
    if experiment["model"]["family"] is None or _has_budget(experiment["privacy"]) or _reads_network(experiment):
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
