"""Looks up the declarations in `capabilities` for the parts of a run, and finds other parts to recommend."""

from collections.abc import Collection
from dataclasses import dataclass, replace
from itertools import product

from ...games.game_features import Support
from .capabilities import ENGINE_SUPPORT, EXECUTION, GRAPH_SUPPORT, RUN_FEATURES, engine_support, exchange_support


@dataclass(frozen=True)
class Setup:
    """The parts that play a game, each by its name in `capabilities`.

    Arguments:
        has_server: whether the exchange method has a server.
        clock: the clock that is requested of `ray`.
        needs_simulation: whether the run uses a feature in `NEED_SIMULATED_TIME`, apart from its mode.
    """

    runner: str
    mode: str = "asynchronous"
    exchange: str = "data"
    graph: str = "networkx"
    has_server: bool = False
    clock: str = "auto"
    needs_simulation: bool = False

    @property
    def simulated(self) -> bool:
        """Whether the run is a discrete-event simulation, as on `virtual` and on `ray` in simulated time."""
        if self.runner != "ray":
            return self.runner == "virtual"
        if self.clock == "auto":
            return self.needs_simulation or self.mode == "neighbours"
        return self.clock == "simulated"

    @property
    def features(self) -> list[str]:
        """The features that the choice of these parts implies."""
        implied = {
            "play.mode": self.mode == "synchronous",
            "play.mode=neighbours": self.mode == "neighbours",
            "play.exchange": self.exchange != "data",
            "arrays": self.graph == "arrays",
        }
        return [name for name, used in implied.items() if used]

    @property
    def lacks_rounds(self) -> bool:
        """Whether the exchange has a server, and the engine plays without the rounds that a server needs."""
        served = self.exchange == "fedavg" or (self.has_server and self.exchange != "data")
        return served and self.mode == "asynchronous" and self.runner in ("virtual", "ray")

    def obstacle(self, feature: str) -> Support | None:
        """Returns the first of the graph, the exchange and the engine that does not support a feature, or None."""
        for part in (GRAPH_SUPPORT[self.graph], exchange_support(self.exchange, has_server=self.has_server)):
            if feature not in part.features:
                return part
        if feature in engine_support(self.runner, self.mode, simulated=self.simulated).features:
            return None
        return engine_support(self.runner, self.mode, feature, simulated=self.simulated)

    def stops(self, part: Support, feature: str) -> bool:
        """Returns whether `part` is the obstacle of a feature, which it may be in one mode or in all."""
        obstacle = self.obstacle(feature)
        return obstacle is not None and part.part.startswith(obstacle.part)

    def having(self, status: str, features: Collection[str]) -> list[str]:
        """Returns those of the given and the implied features that are `ignored`, or those that are `refused`."""
        parts = {name: self.obstacle(name) for name in (*self.features, *features)}
        return [name for name, part in parts.items() if part and part.status(name) == status]


@dataclass(frozen=True)
class Remedy:
    """A change after which a run is accepted: the parts to play with, and the features to leave out."""

    setup: Setup
    without: tuple[str, ...] = ()


def remedies(setup: Setup, features: Collection[str], possible: Collection[str] = ()) -> list[Remedy]:
    """Returns up to two changes after which a refused run is accepted.

    The first keeps as many features as possible, with the fewest changes of parts. The second keeps the engine.

    Arguments:
        features: the features that the run uses, without those that `setup` implies.
        possible: features that the run may turn out to use. Another engine or exchange must support them.

    >>> remedies(Setup("rounds"), ["play.deadline"])[0].setup.mode
    'synchronous'
    """
    found = [Remedy(other, tuple(other.having("refused", features))) for other in _alternatives(setup, possible)]
    found = [
        remedy for remedy in found if all(name in features and RUN_FEATURES[name].removable for name in remedy.without)
    ]
    best = sorted(found, key=lambda remedy: len(remedy.without) + len(_lost(remedy.setup, features)))
    same = [remedy for remedy in found if remedy.setup.runner == setup.runner]
    return list(dict.fromkeys([*best[:1], *same[:1]]))


def supporting(setup: Setup, features: Collection[str], wanted: str, possible: Collection[str] = ()) -> Setup | None:
    """Returns the nearest setup in which an ignored feature has an effect and no other loses its effect, or None."""
    lost = _lost(setup, features)
    for other in _alternatives(setup, possible):
        if not other.obstacle(wanted) and not other.having("refused", features) and _lost(other, features) <= lost:
            return other
    return None


def changes(before: Setup, after: Setup) -> dict[str, str]:
    """Returns the keys of the section `play` in which two setups differ, with their new values."""
    values = {key: getattr(after, key) for key in ("runner", "mode", "exchange", "clock")}
    return {key: value for key, value in values.items() if value != getattr(before, key)}


def reason_ignored(setup: Setup, feature: str) -> str:
    """Returns the reason why an ignored feature has no effect."""
    part = setup.obstacle(feature)
    assert part is not None
    return part.ignored.get(feature) or f"{part.part} does not use it"


def _lost(setup: Setup, features: Collection[str]) -> set[str]:
    return set(setup.having("ignored", features)) - EXECUTION


def _alternatives(setup: Setup, possible: Collection[str]) -> list[Setup]:
    """Returns the setups that advice may name, nearest first. The first is `setup` itself."""
    modes = dict.fromkeys([setup.mode, *ENGINE_SUPPORT["virtual"]])
    others = (
        replace(setup, runner=runner, mode=mode, exchange=exchange)
        for runner, mode, exchange in product(ENGINE_SUPPORT, modes, dict.fromkeys([setup.exchange, "data"]))
    )
    safe = (other for other in others if other.runner == setup.runner or not any(map(other.obstacle, possible)))
    safe = (other for other in (*_on_other_clock(setup), *safe) if not other.lacks_rounds)
    return sorted([setup, *safe], key=lambda other: (len(changes(setup, other)), other.exchange != setup.exchange))


def _on_other_clock(setup: Setup) -> list[Setup]:
    """Returns the setups of `ray` in all modes on the clock that it does not use. Other engines have no choice."""
    if setup.runner != "ray":
        return []
    clock = "real" if setup.simulated else "simulated"
    return [replace(setup, clock=clock, mode=mode) for mode in ENGINE_SUPPORT["virtual"]]
