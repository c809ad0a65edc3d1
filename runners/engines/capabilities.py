"""The declarations of which features each engine and exchange method supports.

`usage` checks a run against these declarations, and docs/reference/capabilities.md is generated from them.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Literal

from ...games.exchange.settings import ExchangeError
from ...games.fleet.support import AS_ARRAYS
from ...games.game_features import FEATURES, Feature, Support
from ...games.personal import is_continual

ClockChoice = Literal["auto", "simulated", "real"]
"""The clock that is requested of `ray`. `auto` is simulated if another setting needs that, and otherwise real."""

MOST_MEASURED = 1000
"""The largest number of players for which a fleet generates sample rows and computes the held-out density."""

# --- the features that only engines distinguish, with their titles ----------------------------------------------------

_NETWORK = {
    "network.latency": "a constant latency",
    "network.latency.kind": "a random latency",
    "network.loss": "message loss",
    "network.compute": "a compute time",
    "network.compute.mean": "a mean compute time without a latency",
    "network.compute.kind=exponential": "exponential compute times",
    "network.compute.kind": "other random compute times",
    "network.in_seconds": "times with a unit",
    "network": "other network settings, such as churn or bandwidth",
}

_CHANGES = {
    "changes.kind=membership": "players that join and leave",
    "changes.kind=recurring": "a recurring graph, such as a random matching",
    "changes.kind": "a graph that changes in other ways",
}

_WAITING = {
    "play.mode=neighbours": "a barrier among neighbours",
    "play.deadline": "a deadline",
    "play.time_limit": "a limit of the simulated time",
}

EXECUTION = {
    "cluster": "settings of a Ray cluster",
    "cluster.on_failure=skip": "the failure policy `skip`",
    "play.clock": "a choice between simulated and real time",
    "play.rate": "a move rate",
    "play.patience": "a timeout for moves",
    "play.workers": "a number of workers",
    "play.checkpoint_seconds": "checkpoints",
    "play.precision": "a choice of precision",
}
"""The features that control only how a run is executed."""

EXECUTION_KEYS = EXECUTION.keys() - {"cluster.on_failure=skip"}
"""The sections and keys of an experiment that turn these features on."""

_EVALUATION = {
    "play.measurements": "measurements during the run",
    "play.regret_steps": "regrets that are estimated with clones",
    "play.baseline": "a comparison with training alone",
    "data.test": "test rows",
    "many measured": f"generated rows of more than {MOST_MEASURED:,} players",
}

_OTHERS = {
    "play.mode": "a choice of play.mode",
    "audit.batches": "batches that are kept for an audit",
    "data.where": "rows that the players' own processes read",
    "no parameters": "a model without `get_parameters` and `set_parameters`",
    "arrays": "a graph of arrays",
    "player rows": "individual rows, weights or behaviour on a graph of arrays",
    "player details": "other settings of single edges, players or rows on a graph of arrays",
}

# A simulated clock stands still while a personal model trains, but a real clock does not.
_PRIVATE_TRAINING = Feature(
    "private training",
    "model.personal.curve or continual training under a privacy budget, where training must not delay messages",
    lambda spec: spec.private and spec.personal and (spec.personal.curve or is_continual(spec.personal)),
)

_TITLES = _WAITING | _NETWORK | _CHANGES | EXECUTION | _EVALUATION | _OTHERS

RUN_FEATURES = {
    **FEATURES,
    _PRIVATE_TRAINING.name: _PRIVATE_TRAINING,
    **{name: Feature(name, title) for name, title in _TITLES.items()},
}
"""All features of a run, by name: those of its players, followed by those of its engine and its evaluation."""

# --- engines ---------------------------------------------------------------------------------------------------------

_PLAYER = {
    *("gossip.style", "gossip.fan_out", "gossip.order", "gossip.every", "gossip.fresh", "gossip.memory"),
    *("gossip.echo", "gossip.weights", "gossip.sampling", "gossip.encoding", "gossip.balanced", "rounding"),
    *("model.kind", "data.stream", "conduct", "defence", "verifier", "alpha.rule", "commons", "privacy"),
    *("gossip.send", "gossip.receive", "play.metrics", "no parameters", *_EVALUATION),
}
"""The features that `agents.Player` implements, and that all engines with player objects therefore support."""

_BUILT_IN = _PLAYER | {"model.personal", "play.exchange", "play.mode", "audit.batches", "play.checkpoint_seconds"}
_VIRTUAL = {*_BUILT_IN, *_NETWORK, "play.time_limit", "private training"}
_OF_ACTORS = {"data.where", "cluster", "play.clock", "play.patience", "play.workers"}
_RAY = _BUILT_IN | _OF_ACTORS | {"changes.kind=membership", "changes.kind=recurring", "cluster.on_failure=skip"}
_FLEET = {*AS_ARRAYS.features, "arrays", "play.mode", "play.workers", "play.precision", "play.checkpoint_seconds"}
_FLEET |= {"network.compute", "network.in_seconds"}


def _engine(name: str, features: Iterable[str], *ignored: str) -> Support:
    return Support(f"the runner {name!r}", set(features), {*EXECUTION, *ignored})


def _fleet(features: Iterable[str], *ignored: str) -> Support:
    support = _engine("fleet", features, *ignored, *_EVALUATION, "network.compute.mean", "player details")
    return replace(support, error=AS_ARRAYS.error)


def _in_actors(virtual: Support) -> Support:
    """Declares `ray` in simulated time. It refuses to skip failed players, because failures would change its result."""
    ignored = set(virtual.ignored) - {"cluster.on_failure=skip"}
    return Support("the runner 'ray' in simulated time", {*virtual.features, *_OF_ACTORS}, ignored)


ENGINE_SUPPORT: dict[str, dict[str, Support]] = {
    "virtual": {
        "asynchronous": _engine("virtual", {*_VIRTUAL, *_CHANGES}, "play.deadline"),
        "synchronous": _engine("virtual", {*_VIRTUAL, *_CHANGES, "play.deadline"}),
        "neighbours": _engine("virtual", {*_VIRTUAL, "play.mode=neighbours", "play.deadline"}),
    },
    "rounds": {"synchronous": _engine("rounds", _BUILT_IN | {"play.workers", "private training"})},
    "ray": {"asynchronous": _engine("ray", _RAY | {"play.rate"}), "synchronous": _engine("ray", _RAY)},
    "fleet": {
        "asynchronous": _fleet(_FLEET | {"network.latency", "network.loss", "network.compute.kind=exponential"}),
        "synchronous": _fleet(_FLEET - {"gossip.fan_out"}, "network.compute.kind=exponential", "network.compute.kind"),
    },
}
"""The support of each built-in engine in each of its modes, with `ray` in real time.

Advice prefers the engines that come first.
"""

SIMULATED_RAY_SUPPORT = {mode: _in_actors(support) for mode, support in ENGINE_SUPPORT["virtual"].items()}
"""The support of `ray` in simulated time, in each of its modes."""

NEED_SIMULATED_TIME = {*_WAITING, *_NETWORK, "changes.kind"}
"""The features for which `ray` chooses simulated time, if its clock is `auto`."""


def engine_modes(runner: str, clock: str) -> dict[str, Support]:
    """Returns the support of an engine in each of its modes. The `clock` matters only to `ray`.

    A user's engine receives the game itself, and is assumed to support all features of players, except personal models
    and an exchange of parameters.
    """
    if runner == "ray" and clock == "simulated":
        return SIMULATED_RAY_SUPPORT
    features = {*FEATURES, *_PLAYER} - {"model.personal", "play.exchange"}
    return ENGINE_SUPPORT.get(runner) or {"asynchronous": _engine(runner, features)}


def runner_uses(runner: str, key: str) -> bool:
    """Returns whether an engine supports, in any mode, a feature with this name or within this section.

    For `ray`, the answer is that of real time.

    >>> runner_uses("fleet", "network"), runner_uses("fleet", "play.deadline")
    (True, False)
    """
    supports = ENGINE_SUPPORT.get(runner, {}).values()
    return any(name == key or name.startswith(f"{key}.") for support in supports for name in support.features)


# --- exchange methods ------------------------------------------------------------------------------------------------

_OF_PARAMETERS = RUN_FEATURES.keys() - FEATURES.keys() - {"no parameters"}
_OF_PARAMETERS |= {"play.exchange", "model.kind", "model.personal", "conduct", "privacy", "play.metrics"}
_OF_PEERS = _OF_PARAMETERS | {"gossip.fan_out", "gossip.order"}
_FORWARDING = _OF_PEERS | {"gossip.encoding", "rounding", "gossip.balanced", "no parameters"}
_OF_ROWS = {name for name in FEATURES if name.startswith("gossip.")} | {"rounding", "data.stream"}

EXCHANGE_FEATURES = {
    "data": set(RUN_FEATURES),
    "parameters": _OF_PARAMETERS,
    "fedavg": _OF_PARAMETERS - {*_CHANGES, "play.mode=neighbours"},
    "relay-sgd": _OF_PEERS - set(_CHANGES),
    "relay": _FORWARDING,
    "flooding": _FORWARDING,
}
"""The features of exchange methods. The exchange of rows is the game itself, so it supports every feature."""


def exchange_support(name: str, *, has_server: bool) -> Support:
    """Returns the support of an exchange method. An unlisted one has that of `fedavg`, or that of gossiping peers."""
    features = EXCHANGE_FEATURES.get("fedavg" if has_server else name, _OF_PEERS)
    return Support(f"the exchange {name!r}", features, _OF_ROWS, ExchangeError)


SOMETIMES_IGNORED = _OF_ROWS.union(*(one.ignored for modes in ENGINE_SUPPORT.values() for one in modes.values()))
"""The features that have no effect on some engine, or with some exchange method."""
