"""Translates the keys of an experiment into the features that its engine must support."""

from collections.abc import Iterator
from typing import Any

from ...games import Exchange, FleetGame, Game, Gossip
from ...games.fleet.graphs import ARRAY_GRAPHS
from ..engines.capabilities import MOST_MEASURED, NEED_SIMULATED_TIME, RUN_FEATURES
from ..engines.usage import Setup, Usage, with_exchange_of
from ..network.durations import Duration
from .experiment import Experiment
from .sections.changes.keys import RECURRING_KINDS
from .sections.section import Section, given

_KEYS = {
    "conduct": "conduct.players conduct.behaviour",
    "defence": "defence.kind defence.screen defence.trust defence.clip",
    "verifier": "verifier.kind",
    "privacy": "privacy.epsilon",
    "data.test": "data.test data.test_share data.test_groups",
    **dict.fromkeys(("play.mode", "play.mode=neighbours", "play.exchange"), ""),  # The setup implies these.
}
"""The keys that turn a feature on, unless that is the key or the section of its name."""

ARRAY_KEYS = {
    "arrays": "topology.generator",
    "player rows": "data.source data.judge data.distil data.pool data.players data.observed data.missing "
    "data.train_rows data.stream alpha.scheme alpha.self_weight conduct defence verifier privacy",
    "player details": "topology.directed topology.isolated alpha.edges alpha.target_pooled alpha.anchored "
    "data.options data.file "
    "data.label data.player data.columns data.drop data.split data.noise data.classes data.encoders data.plain_split "
    "data.sites model.players model.publish model.release model.sender play.measure",
}
"""The keys that turn further features on if the graph is generated as arrays."""

_FEATURE_OF = {key: name for name in RUN_FEATURES for key in _KEYS.get(name, name).split()}
_ON_ARRAYS = _FEATURE_OF | {key: name for name, keys in ARRAY_KEYS.items() for key in keys.split()}


def usage_in(experiment: Experiment, game: Game | FleetGame | None = None) -> Usage:
    """Returns what an experiment uses. Without its `game`, the features that depend on the data are unknown."""
    play = experiment.play
    keys = _keys_by_feature(experiment)
    if isinstance(game, Game) and len(game.graph) > MOST_MEASURED:
        settings = dict(_settings(experiment, ""))
        if measuring := [key for key in ("play.measure", "data.judge") if key in settings]:
            keys["many measured"] = list(measuring)
    method = Exchange.of(play.exchange)
    exchange = "data" if method is None else method.name
    setup = Setup(play.runner, play.mode, exchange, _clock(experiment), has_server=exchange == "fedavg")
    return Usage(with_exchange_of(game, setup), game, keys, of_experiment=True)


def simulates_time(experiment: Experiment) -> bool:
    """Returns whether an experiment is a discrete-event simulation, on `virtual` or on `ray` in simulated time.

    The settings alone decide this, so that the answer is known before any file is read.
    """
    if experiment.play.runner == "ray":
        return _clock(experiment) == "simulated"
    return experiment.play.runner == "virtual"


def _clock(experiment: Experiment) -> str:
    """Returns the clock on which `ray` would play an experiment."""
    play = experiment.play
    if play.clock != "auto":
        return play.clock
    needs_simulation = play.mode == "neighbours" or NEED_SIMULATED_TIME.intersection(_keys_by_feature(experiment))
    return "simulated" if needs_simulation else "real"


def _keys_by_feature(experiment: Experiment) -> dict[str, list[str]]:
    """Returns the features that the settings alone turn on, each with its keys."""
    feature_of = _ON_ARRAYS if experiment.topology.generator in ARRAY_GRAPHS else _FEATURE_OF
    keys: dict[str, list[str]] = {}
    for key, value in _settings(experiment, ""):
        names = [name for name in _spellings(key, value) if name in feature_of]
        if names and not _is_neutral(experiment, key, value):
            keys.setdefault(feature_of[names[0]], []).append(key)
    return keys


def _settings(section: Any, prefix: str) -> Iterator[tuple[str, Any]]:
    """Yields the dotted key and the value of each setting in a section that differs from its default."""
    for name, value in given(section).items():
        if isinstance(value, Section | Gossip):
            yield from _settings(value, f"{prefix}{name}.")
        elif isinstance(value, Duration) and value.kind != "constant":
            yield f"{prefix}{name}.kind", value.kind
        else:
            yield prefix + name, value
        if isinstance(value, Duration) and name == "compute" and value.mean != 1:
            yield f"{prefix}{name}.mean", value.mean


def _spellings(key: str, value: Any) -> list[str]:
    """Returns the names by which a feature may list a setting, the most specific first."""
    if key == "changes.kind" and value in RECURRING_KINDS:
        value = "recurring"
    exact = f"{key}={value}" if isinstance(value, str) else key
    parts = key.split(".")
    return [exact, *(".".join(parts[:depth]) for depth in (3, 2, 1))]


def _is_neutral(experiment: Experiment, key: str, value: Any) -> bool:
    """Returns whether a setting needs no support, although it differs from its default."""
    has_latency = bool(experiment.network.latency.mean)
    neutral: dict[str, bool] = {
        "alpha.scheme": value == "uniform",
        "alpha.self_weight": not isinstance(value, dict),
        "gossip.memory": experiment.gossip.keeps.window == 1,
        "network.latency": not has_latency,
        "network.compute.mean": has_latency,  # It is then the unit of the latency.
        "network.read_at": True,  # It describes simulated asynchronous moves, and one network serves all schedules.
        "play.clock": value == "simulated" and experiment.play.runner == "virtual",
    }
    return neutral.get(key, False)
