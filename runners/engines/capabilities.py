"""The declarations of which features each engine, exchange method and kind of graph supports.

`usage` checks a run against these declarations, and docs/reference/capabilities.md is generated from them.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Literal, TypeAlias

from ...games.exchange.settings import ExchangeError
from ...games.fleet.support import AS_ARRAYS
from ...games.game_features import CONTINUAL_TRAINING, FEATURES, PERSONAL_CURVE, Feature, Support, pair

ClockChoice: TypeAlias = Literal["auto", "simulated", "real"]
"""The clock that is requested of `ray`. `auto` is simulated if another setting needs that, and otherwise real."""

MOST_MEASURED = 1000
"""The largest number of players for which a fleet generates sample rows and computes the held-out density."""

# --- the pairs of features that conflict on some engine ---------------------------------------------------------------

_CONFLICTS_IN_REAL_TIME = (
    # A simulated clock stands still while a personal model trains, but a real clock does not.
    pair(
        "private curve",
        PERSONAL_CURVE,
        FEATURES["privacy"],
        "model.personal.curve under a privacy budget, where training must not delay messages",
    ),
    pair(
        "private continual training",
        CONTINUAL_TRAINING,
        FEATURES["privacy"],
        "model.personal.training=continual under a privacy budget, where training must not delay messages",
    ),
)

PAIRS = {one.name: one for one in _CONFLICTS_IN_REAL_TIME}
"""All pairs, by name. Unlike a single feature, a pair is supported unless an engine names it in its `conflicts`."""

# --- the features that belong to a run, and not to its players --------------------------------------------------------

_SCHEDULING = (
    Feature("play.mode", "a choice of play.mode"),
    Feature("play.mode=neighbours", "a barrier among neighbours"),
    Feature("play.deadline", "a deadline"),
    Feature("play.time_limit", "a limit of the simulated time"),
    Feature("network.latency", "a constant latency"),
    Feature("network.latency.kind", "a random latency"),
    Feature("network.loss", "message loss"),
    Feature("network.compute", "a compute time"),
    Feature("network.compute.mean", "a mean compute time without a latency"),
    Feature("network.compute.kind=exponential", "exponential compute times"),
    Feature("network.compute.kind", "other random compute times"),
    Feature("network.read_at", "a choice of network.read_at"),
    Feature("network.in_seconds", "times with a unit", removable=False),
    Feature("network", "any other network setting, such as churn or bandwidth"),
    Feature("changes.kind=membership", "players that join and leave"),
    Feature("changes.kind=recurring", "a recurring graph, such as a random matching"),
    Feature("changes.kind", "any other changing graph"),
    Feature("audit.batches", "batches that are kept for an audit"),
)

_SKIPPING = Feature("cluster.on_failure=skip", "the failure policy `skip`")

_EXECUTION = (
    Feature("cluster", "settings of a Ray cluster"),
    _SKIPPING,
    Feature("play.clock", "a choice between simulated and real time"),
    Feature("play.rate", "a move rate"),
    Feature("play.patience", "a timeout for moves"),
    Feature("play.workers", "a number of workers"),
    Feature("play.checkpoint_seconds", "checkpoints"),
    Feature("play.precision", "a choice of precision"),
)

_EVALUATION = (
    Feature("play.measurements", "measurements during the run"),
    Feature("play.regret_steps", "regrets that are estimated with clones"),
    Feature("play.baseline", "a comparison with training alone"),
    Feature("data.test", "test rows", keys="data.test data.test_share data.test_groups"),
    Feature("many measured", f"generated rows of more than {MOST_MEASURED:,} players", keys=""),
)

_CONSTRUCTION = (
    Feature("data.source", "a data set or a file", removable=False),
    Feature("alpha.scheme", "weights that differ between players", keys="alpha.scheme alpha.self_weight"),
    Feature(
        "player rows",
        "a choice of each player's rows, or an evaluation classifier",
        keys="data.judge data.distil data.pool data.players data.observed data.missing data.train_rows",
    ),
    Feature(
        "player details",
        "other settings of single edges, players or rows",
        keys="topology.directed topology.isolated alpha.edges alpha.anchored data.options data.file data.label "
        "data.player data.columns data.drop data.split data.noise data.classes data.encoders "
        "data.plain_split model.players model.publish play.measure",
    ),
)

RUN_FEATURES: dict[str, Feature] = {
    feature.name: feature
    for feature in (
        *FEATURES.values(),
        *PAIRS.values(),
        *_SCHEDULING,
        Feature("data.where", "rows that the players' own processes read"),
        *_EXECUTION,
        *_EVALUATION,
        *_CONSTRUCTION,
        Feature("no parameters", "a model without `get_parameters` and `set_parameters`", keys="", removable=False),
        Feature("arrays", "a graph of arrays", keys="", removable=False),
        Feature("model.start=common", "a common random start"),
    )
}
"""All features of a run, by name: those of its players, followed by those of its engine, evaluation and graph."""


def _names(*groups: Iterable[Feature]) -> frozenset[str]:
    return frozenset(feature.name for group in groups for feature in group)


EXECUTION = _names(_EXECUTION)
"""The features that control only how a run is executed."""

EXECUTION_KEYS = EXECUTION - {_SKIPPING.name}
"""The sections and keys of an experiment that turn these features on."""

# --- engines ---------------------------------------------------------------------------------------------------------

_PLAYER = _names(_EVALUATION) | {
    *("gossip.style", "gossip.fan_out", "gossip.order", "gossip.every", "gossip.fresh", "gossip.memory"),
    *("gossip.echo", "gossip.weights", "gossip.sampling", "gossip.encoding", "gossip.balanced", "rounding"),
    *("model.kind", "data.stream", "conduct", "defence", "verifier", "alpha.rule", "commons", "privacy"),
    *("gossip.send", "gossip.receive", "play.metrics", "no parameters"),
}
"""The features that `agents.Player` implements, and that all engines with player objects therefore support."""


def _engine(
    name: str, features: Iterable[str], ignored: Iterable[str] = (), conflicts: Iterable[Feature] = ()
) -> Support:
    """Declares an engine. Features that only affect how a game is built need no support from it."""
    pairs = PAIRS.keys() - _names(conflicts)
    supported = frozenset({*features, *pairs, *_names(_CONSTRUCTION), "model.start=common"})
    return Support(f"the runner {name!r}", supported, dict.fromkeys((EXECUTION | set(ignored)) - supported, ""))


def _in_mode(mode: str, support: Support) -> Support:
    return replace(support, part=f"{support.part} in the mode {mode!r}")


_BUILT_IN = _PLAYER | {"model.personal", "play.exchange", "play.mode", "audit.batches", "play.checkpoint_seconds"}
_NETWORK = {feature.name for feature in _SCHEDULING if feature.name.startswith("network")} - {"network.read_at"}
_CHANGES = {"changes.kind=membership", "changes.kind=recurring"}
_VIRTUAL = _BUILT_IN | _NETWORK | {"play.time_limit"}
_OF_ACTORS = {"data.where", "cluster", "play.clock", "play.patience", "play.workers"}
_RAY = _BUILT_IN | _CHANGES | _OF_ACTORS | {_SKIPPING.name}
_FLEET = {*AS_ARRAYS.features, "arrays", "play.mode", "play.workers", "play.precision", "play.checkpoint_seconds"}
_FLEET |= {"network.compute", "network.in_seconds"}
_FLEET_IGNORES = _names(_EVALUATION) | {"network.compute.mean"}


def _fleet(features: Iterable[str], ignored: Iterable[str]) -> Support:
    return replace(_engine("fleet", features, ignored), error=AS_ARRAYS.error)


ENGINE_SUPPORT: dict[str, dict[str, Support]] = {
    "virtual": {
        "asynchronous": _engine(
            "virtual", _VIRTUAL | _CHANGES | {"changes.kind", "network.read_at"}, ["play.deadline"]
        ),
        "synchronous": _engine("virtual", _VIRTUAL | _CHANGES | {"changes.kind", "play.deadline"}, ["network.read_at"]),
        "neighbours": _engine("virtual", _VIRTUAL | {"play.mode=neighbours", "play.deadline"}, ["network.read_at"]),
    },
    "rounds": {"synchronous": _engine("rounds", _BUILT_IN | {"play.workers"})},
    "ray": {
        "asynchronous": _engine("ray", _RAY | {"play.rate"}, conflicts=_CONFLICTS_IN_REAL_TIME),
        "synchronous": _engine("ray", _RAY, conflicts=_CONFLICTS_IN_REAL_TIME),
    },
    "fleet": {
        "asynchronous": _fleet(
            _FLEET | {"network.latency", "network.loss", "network.compute.kind=exponential"}, _FLEET_IGNORES
        ),
        "synchronous": _fleet(
            _FLEET - {"gossip.fan_out"}, _FLEET_IGNORES | {"network.compute.kind=exponential", "network.compute.kind"}
        ),
    },
}
"""The support of each built-in engine in each of its modes, with `ray` in real time.

Advice prefers the engines that come first.
"""


def _in_actors(virtual: Support) -> Support:
    """Declares `ray` in simulated time. It refuses to skip failed players, because failures would change its result."""
    ignored = virtual.ignored.keys() - _OF_ACTORS - {_SKIPPING.name}
    return Support("the runner 'ray' in simulated time", {*virtual.features, *_OF_ACTORS}, dict.fromkeys(ignored, ""))


SIMULATED_RAY_SUPPORT = {mode: _in_actors(support) for mode, support in ENGINE_SUPPORT["virtual"].items()}
"""The support of `ray` in simulated time, in each of its modes."""

NEED_SIMULATED_TIME = _names(_SCHEDULING) - _RAY
"""The features for which `ray` chooses simulated time, if its clock is `auto`."""


def engine_support(runner: str, mode: str, feature: str | None = None, *, simulated: bool = False) -> Support:
    """Returns the support of an engine in a mode, or in its first mode if it does not have the given one.

    If the modes of the engine differ in their support for `feature`, the name of the part includes the mode. A user's
    engine receives the game itself, and is assumed to support all features of players, except personal models
    and an exchange of parameters. `simulated` chooses the clock of `ray`.
    """
    modes = ENGINE_SUPPORT.get(runner) or {
        mode: _engine(runner, {*FEATURES, *_PLAYER} - {"model.personal", "play.exchange"})
    }
    if runner == "ray" and simulated:
        modes = SIMULATED_RAY_SUPPORT
    mode = mode if mode in modes else next(iter(modes))
    differ = feature is not None and len({support.status(feature) for support in modes.values()}) > 1
    return _in_mode(mode, modes[mode]) if differ else modes[mode]


def runner_uses(runner: str, key: str) -> bool:
    """Returns whether an engine supports, in any mode, a feature with this name or within this section.

    For `ray`, the answer is that of real time.

    >>> runner_uses("fleet", "network"), runner_uses("fleet", "play.deadline")
    (True, False)
    """
    supports = ENGINE_SUPPORT.get(runner, {}).values()
    return any(name == key or name.startswith(f"{key}.") for support in supports for name in support.features)


# --- exchange methods and graphs -------------------------------------------------------------------------------------

_OF_RUNS = RUN_FEATURES.keys() - FEATURES.keys() - {"no parameters"}
_PEER_SAMPLING = {"gossip.fan_out", "gossip.order"}
_OF_ROWS = {name for name in FEATURES if name.startswith("gossip.")} | {"rounding"}
_FORWARDING = _PEER_SAMPLING | {"gossip.encoding", "rounding", "gossip.balanced", "no parameters"}
_CHANGING = {name for name in RUN_FEATURES if name.startswith("changes.")}


def _of_parameters(name: str, more: Iterable[str] = (), less: Iterable[str] = ()) -> Support:
    features = {*_OF_RUNS, "play.exchange", "model.kind", "model.personal", "conduct", "privacy", "play.metrics", *more}
    ignored = dict.fromkeys(_OF_ROWS - features, "")
    ignored["data.stream"] = "players learn from all of their rows, which are the rows of all if it is shared"
    return Support(f"the exchange {name!r}", features - set(less), ignored, ExchangeError)


def _with_server(name: str) -> Support:
    return _of_parameters(name, less={*_CHANGING, "play.mode=neighbours"})


EXCHANGE_SUPPORT: dict[str, Support] = {
    "data": Support("the exchange 'data'", RUN_FEATURES.keys()),
    **{name: _of_parameters(name, _PEER_SAMPLING) for name in ("d-psgd", "gossip-learning", "pairwise", "push-sum")},
    "relay-sgd": _of_parameters("relay-sgd", _PEER_SAMPLING, less=_CHANGING),
    "parameters": _of_parameters("parameters"),
    "fedavg": _with_server("fedavg"),
    **{name: _of_parameters(name, _FORWARDING) for name in ("relay", "flooding")},
}
"""The support of each exchange method. The exchange of rows is the game itself, so it supports every feature."""


def exchange_support(name: str, *, has_server: bool = False) -> Support:
    """Returns the support of an exchange method. A user's method has that of `fedavg` or of `d-psgd`."""
    return EXCHANGE_SUPPORT.get(name) or (_with_server(name) if has_server else _of_parameters(name, _PEER_SAMPLING))


GRAPH_SUPPORT: dict[str, Support] = {
    "networkx": Support("a graph that is not generated as arrays", RUN_FEATURES.keys() - {"model.start=common"}),
    "arrays": Support(
        "a graph of arrays",
        {
            *_names(_SCHEDULING, _EXECUTION),
            *(name for name in FEATURES if name.startswith("gossip.")),
            *("rounding", "play.baseline", "arrays", "model.start=common"),
        },
        ignored=dict.fromkeys(["player details", "data.stream"], "a graph of arrays has no individual players or rows"),
    ),
}
"""The support of the two kinds of graphs. The gossip settings of a graph of arrays are left to the engine."""
