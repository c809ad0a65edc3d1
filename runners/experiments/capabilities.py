"""Finds the features that an experiment uses, and checks them against the declarations of its engine."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from ...games import Exchange, FleetGame, Game, Gossip
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...games.game_features import features_of
from ..engines.capabilities import (
    ENGINE_SUPPORT,
    EXCHANGE_SUPPORT,
    GRAPH_SUPPORT,
    MOST_MEASURED,
    NEED_SIMULATED_TIME,
    RUN_FEATURES,
)
from ..engines.compatibility import Remedy, Setup, changes, reason_ignored, remedies, supporting
from ..network.durations import Duration
from .experiment import Experiment
from .sections.changes.keys import RECURRING_KINDS
from .sections.section import ExperimentError, Section, given

_FEATURE_OF = {
    key: name for name, one in RUN_FEATURES.items() for key in (name if one.keys is None else one.keys).split()
}
"""The feature that each key turns on. A key that is not listed has the feature of its section, if there is one."""

_SWITCHES = {
    "conduct": ("players", "behaviour"),
    "defence": ("kind", "screen", "trust", "clip", "players"),
    "verifier": ("kind", "players"),
    "privacy": ("epsilon", "players"),
    "changes": ("kind",),
    "audit": ("batches",),
}
"""The sections that are one feature as a whole, with the keys that turn it on. Their other keys only adjust it."""

_SOMETIMES_IGNORED = {
    name
    for supports in (*ENGINE_SUPPORT.values(), EXCHANGE_SUPPORT, GRAPH_SUPPORT)
    for support in supports.values()
    for name in support.ignored
}


def require_capabilities(experiment: Experiment, game: Game | FleetGame | None = None) -> None:
    """Raises `ExperimentError` if the graph, the exchange or the engine of an experiment refuses one of its features.

    The few features that depend on the data are checked only if the `game` is given.
    """
    check = _Check.of(experiment, game)
    check.refuse(check.setup.having("refused", check.features))


def require_buildable(experiment: Experiment) -> None:
    """Like `require_capabilities`, but raises only if a refused feature decides how the game is built."""
    check = _Check.of(experiment, None)
    evaluation = ("player rows", "data.test", "play.measurements", "play.regret_steps")
    check.refuse(
        [
            name
            for name in check.setup.having("refused", check.features)
            if name in ("arrays", "data.where")
            or (name not in evaluation and name not in GRAPH_SUPPORT[check.setup.graph].features)
        ]
    )


def review_capabilities(experiment: Experiment, game: Game | FleetGame | None = None) -> dict[str, str | None]:
    """Maps each set key that some part ignores to the reason, or to None if the key has an effect in this experiment.

    If the `game` is given, only the features that depend on it are reviewed.
    """
    check = _Check.of(experiment, game)
    ignored = check.setup.having("ignored", check.features)
    names = _SOMETIMES_IGNORED if game is None else {"many measured"}
    return {
        key: check.no_effect(key, name) if name in ignored else None
        for name, keys in check.keys.items()
        if name in names
        for key in keys
    }


def simulates_time(experiment: Experiment) -> bool:
    """Returns whether an experiment is a discrete-event simulation, on `virtual` or on `ray` in simulated time.

    The settings alone decide this, so that the answer is known before any file is read.
    """
    return _Check.of(experiment, None).setup.simulated


@dataclass(frozen=True)
class _Check:
    """The setup of an experiment, and the keys by which it uses each feature.

    `possible` are the features that it may use, depending on its data.
    """

    experiment: Experiment
    setup: Setup
    keys: dict[str, list[str]]
    possible: tuple[str, ...]

    @staticmethod
    def of(experiment: Experiment, game: Game | FleetGame | None) -> "_Check":
        keys = _keys_by_feature(experiment)
        if isinstance(game, Game):
            keys |= _features_in_game(experiment, game, keys)
        possible = []
        if _may_round(experiment):
            possible.append("rounding")
        if "model.kind" in keys:
            possible.append("no parameters")
        return _Check(experiment, _setup_of(experiment, game, keys), keys, tuple(possible))

    @property
    def features(self) -> list[str]:
        """The features that do not follow from the setup."""
        return [name for name in self.keys if name not in self.setup.features]

    def refuse(self, refused: list[str]) -> None:
        """Raises an error that names the first refused feature, and the others that the same part refuses."""
        if not refused:
            return
        part = self.setup.obstacle(refused[0])
        assert part is not None
        subjects = " and ".join(self._subject(name) for name in refused if self.setup.stops(part, name))
        raise ExperimentError(f"{subjects}, which {part.part} does not support; {self._advice_if_refused()}")

    def no_effect(self, key: str, name: str) -> str:
        """Returns the sentence that a key of an ignored feature has no effect."""
        other = supporting(self.setup, self.features, name, self.possible)
        advice = "" if other is None else f"{self._advice(Remedy(other))}, or "
        return f"{key} has no effect: {reason_ignored(self.setup, name)}; {advice}leave it out"

    def _subject(self, name: str) -> str:
        key, feature = self.keys[name][0], RUN_FEATURES[name]
        value = _value(self.experiment, key)
        shown = f"{value!r:.60}" if isinstance(value, str | int | float) else "set"
        return f"{key} is {shown}" + ("" if feature.removable else f" ({feature.title})")

    def _advice_if_refused(self) -> str:
        if found := remedies(self.setup, self.features, self.possible):
            return ", or ".join(map(self._advice, found))
        # No engine plays these features on a graph of arrays.
        plain = replace(self.setup, graph="networkx")
        remedy = remedies(plain, self.features, self.possible)[0]
        if remedy == Remedy(plain):
            return "use a generator of networkx"
        return f"use a generator of networkx, and {self._advice(remedy)}"

    def _advice(self, remedy: Remedy) -> str:
        settings = [f"play.{key}={value}" for key, value in changes(self.setup, remedy.setup).items()]
        settings += [_reset(self.experiment, key) for name in remedy.without for key in self.keys[name]]
        return f"set {' and '.join(dict.fromkeys(settings))}"


def _setup_of(experiment: Experiment, game: Game | FleetGame | None, features: Iterable[str]) -> Setup:
    play = experiment.play
    graph = "arrays" if _has_array_graph(experiment) else "networkx"
    needs = NEED_SIMULATED_TIME.intersection(features) - {"play.mode=neighbours"}  # Advice may change the mode.
    setup = Setup(play.runner, play.mode, graph=graph, clock=play.clock, needs_simulation=bool(needs))
    exchange = Exchange.of(play.exchange)
    if exchange is None:
        return setup
    has_server = isinstance(game, Game) and exchange.has_server  # It imports a user's method.
    return replace(setup, exchange=exchange.name, has_server=has_server)


def _keys_by_feature(experiment: Experiment) -> dict[str, list[str]]:
    """Returns the features that the settings alone turn on, each with its keys."""
    keys: dict[str, list[str]] = {}
    if _has_array_graph(experiment):
        keys["arrays"] = ["topology.generator"]
    for key, value in _settings(experiment, ""):
        if (name := _feature_of(experiment, key, value)) is not None:
            keys.setdefault(name, []).append(key)
    return keys


def _features_in_game(experiment: Experiment, game: Game, keys: dict[str, list[str]]) -> dict[str, list[str]]:
    """Returns the features beyond those in `keys` that depend on the variables or the size of the game."""
    found = {}
    if _may_round(experiment) and features_of(game, ["rounding"]):
        found["rounding"] = ["gossip.encoding"]
    if len(game.graph) > MOST_MEASURED:
        used = {key for some in keys.values() for key in some}
        found["many measured"] = [key for key in ("play.measure", "data.judge") if key in used]
    return found


def _has_array_graph(experiment: Experiment) -> bool:
    return experiment.topology.generator in ARRAY_GRAPHS


def _may_round(experiment: Experiment) -> bool:
    return experiment.gossip.encoding not in ("plain", "compact")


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


def _feature_of(experiment: Experiment, key: str, value: Any) -> str | None:
    """Returns the name of the feature that a setting turns on, or None."""
    section = key.partition(".")[0]
    if section in ("conduct", "defence", "verifier", "privacy") and _has_array_graph(experiment):
        return _FEATURE_OF[section]  # These sections are never built for arrays, so nothing else checks their keys.
    if _is_neutral(experiment, key, value) or _only_adjusts(key, value):
        return None
    for name in _spellings(key, value):
        if name in _FEATURE_OF:
            return _FEATURE_OF[name]
    return None


def _is_neutral(experiment: Experiment, key: str, value: Any) -> bool:
    """Returns whether a setting needs no support, although it differs from its default."""
    has_latency = bool(experiment.network.latency.mean)
    neutral: dict[str, bool] = {
        "alpha.scheme": value == "uniform",
        "alpha.self_weight": not isinstance(value, dict),
        "gossip.memory": experiment.gossip.keeps.window == 1,
        "network.latency": not has_latency,
        "network.compute.mean": has_latency,  # It is then the unit of the latency.
        "play.clock": value == "simulated" and experiment.play.runner == "virtual",
    }
    return neutral.get(key, False)


def _only_adjusts(key: str, value: Any) -> bool:
    """Returns whether a setting belongs to a section of `_SWITCHES`, but does not turn that section on."""
    section, _, name = key.partition(".")
    if section not in _SWITCHES:
        return False
    switches = set(_SWITCHES[section])
    if key in ("defence.players", "verifier.players", "privacy.players"):
        return all(switches.isdisjoint(given(override)) for override in value.values())
    return name.partition(".")[0] not in switches


def _spellings(key: str, value: Any) -> list[str]:
    """Returns the names by which `_FEATURE_OF` may list a setting, the most specific first."""
    if key == "changes.kind" and value in RECURRING_KINDS:
        value = "recurring"
    exact = f"{key}={value}" if isinstance(value, str) else key
    parts = key.split(".")
    return [exact, *(".".join(parts[:depth]) for depth in (3, 2, 1))]


def _value(experiment: Experiment, key: str) -> Any:
    value: Any = experiment
    for name in key.split("."):
        value = value.get(name) if isinstance(value, dict) else getattr(value, name)
    return value


def _reset(experiment: Experiment, key: str) -> str:
    """Returns the setting `key=value` that restores the default of a key, or of the section that it turns on."""
    section, name, *_ = [*key.split("."), ""]
    if section in _SWITCHES:
        return f"{section}={{}}"
    if not name:
        return f"{section}=[]"
    owner = type(getattr(experiment, section))
    default = owner.model_fields[name].default if issubclass(owner, Section) else getattr(owner(), name)
    return f"{section}.{name}={_as_text(default)}"


def _as_text(default: Any) -> str:
    """Returns a default as it is written after `--set key=`."""
    if isinstance(default, str):
        return default
    if isinstance(default, Section):
        return "{}"
    if isinstance(default, Duration):
        return json.dumps(default.mean)
    return json.dumps(default)
