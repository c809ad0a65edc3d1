"""The check of a game and its engine against the declarations in `capabilities`.

Each way into a run makes this check, and then calls code that does not check:

    `play`, `Playthrough`, an engine object    `BaseEngine.require`, then `BaseEngine._observe`
    `rounds`, `virtual`, `cluster`, `fleet`    the decorator `checked`, then the function itself
    an experiment                              `build`, then `Prepared.playthrough`
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import wraps
from itertools import product
from typing import Any, Literal, get_args

from ...agents.parts import unused_settings
from ...games import FleetGame, Game
from ...games.exchange.settings import ExchangeError
from ...games.fleet.prediction import FleetSchedule
from ...games.game import with_exchange
from ...games.game_features import Support, first_users
from ...topology import require_name
from ...topology._support.values.mappings import by_key
from .capabilities import (
    ENGINE_SUPPORT,
    EXECUTION,
    RUN_FEATURES,
    SOMETIMES_IGNORED,
    ClockChoice,
    engine_modes,
    exchange_support,
)
from .measurements import Measurements

_CHOICES = ("runner", "mode", "exchange", "clock")
"""The fields of `Setup` that advice may change. They are also keys of the section `play`."""


@dataclass(frozen=True)
class Setup:
    """The parts that play a game. `clock` is the one that `ray` would use, and `has_server` describes the exchange."""

    runner: str
    mode: str = "asynchronous"
    exchange: str = "data"
    clock: str = "real"
    has_server: bool = False

    @property
    def features(self) -> list[str]:
        """The features that the choice of these parts implies."""
        implied = {
            "play.mode": self.mode == "synchronous",
            "play.mode=neighbours": self.mode == "neighbours",
            "play.exchange": self.exchange != "data",
        }
        return _used(implied)

    @property
    def lacks_rounds(self) -> bool:
        """Whether the exchange has a server, and the engine plays without the rounds that a server needs."""
        return self.has_server and self.mode == "asynchronous" and self.runner in ("virtual", "ray")

    def deciding_part(self, feature: str) -> Support:
        """Returns the exchange if it does not support a feature, and otherwise the engine."""
        exchange = exchange_support(self.exchange, has_server=self.has_server)
        if feature not in exchange.features:
            return exchange
        modes = engine_modes(self.runner, self.clock)
        mode = self.mode if self.mode in modes else next(iter(modes))
        engine = modes[mode]
        if all(other.status(feature) == engine.status(feature) for other in modes.values()):
            return engine
        return replace(engine, part=f"{engine.part} in the mode {mode!r}")

    def having(self, status: Literal["ignored", "refused"], features: Collection[str]) -> list[str]:
        """Returns those of the implied and the given features that have a status."""
        return [name for name in (*self.features, *features) if self.deciding_part(name).status(name) == status]


@dataclass(frozen=True, eq=False)
class Usage:
    """The features that a run uses, and the parts that must support them.

    Arguments:
        game: the game, or None if it has not been built yet.
        settings: the features beyond those of the players, each with the experiment keys that turn it on, if any.
        replaced: the features of players that an argument of the engine replaces.
        of_experiment: whether advice names the keys of an experiment, instead of the arguments of an engine.
    """

    setup: Setup
    game: Game | FleetGame | None = None
    settings: Mapping[str, Sequence[str]] = field(default_factory=dict)
    replaced: Sequence[str] = ()
    of_experiment: bool = False

    def check(self) -> None:
        """Calls `require_support`, and raises ValueError if a setting has no effect."""
        self.require_support()
        if reasons := list(filter(None, self.review().values())):
            raise ValueError("\n".join(reasons))

    def require_support(self) -> None:
        """Raises ValueError if a feature is refused. The message names the nearest parts that support the run."""
        setup = self.setup
        if setup.lacks_rounds:
            raise ExchangeError(
                f"the exchange {setup.exchange!r} has a server, which needs rounds, but the runner {setup.runner!r} is "
                f"asynchronous; {self._wording(replace(setup, mode='synchronous'))}, or choose 'gossip-learning'"
            )
        used = self._features(setup.having("refused", RUN_FEATURES))
        refused = setup.having("refused", used)
        if not refused:
            return
        by_part = by_key((setup.deciding_part(name).part, _subject(name, used.get(name, name))) for name in refused)
        problems = [f"{part} does not support {' and '.join(subjects)}" for part, subjects in by_part.items()]
        advice = self._advice(refused) or "leave it out"
        raise setup.deciding_part(refused[0]).error("; ".join([*problems, advice]))

    def review(self) -> dict[str, str | None]:
        """Maps each setting that some part ignores to the reason, or to None if it has an effect in this run."""
        used = self._features(SOMETIMES_IGNORED - {"rounding"})  # The reason of `gossip.encoding` covers it.
        ignored = self.setup.having("ignored", used)
        review: dict[str, str | None] = {}
        for name in used:
            reason = None
            if name in ignored:
                advice = ", or ".join(filter(None, [self._advice([name]), "leave it out"]))
                reason = f"{self.setup.deciding_part(name).part} does not use {RUN_FEATURES[name].title}; {advice}"
            elif name in self.replaced:
                reason = "the engine's schedule replaces it; set it there, or leave it out"
            for key in self.settings.get(name) or [name]:
                review[key] = reason and f"{key} has no effect: {reason}"
        if isinstance(self.game, Game) and self.game.exchange is not None:
            review |= unused_settings(self.game)
        return review

    def _features(self, among: Collection[str]) -> dict[str, str]:
        """Returns those of some features that the run uses, each with its keys or its first player.

        Each feature costs a pass over the players. Those that the setup implies are left out.
        """
        names = [name for name in RUN_FEATURES if name in among and name != "play.exchange"]
        found = {}
        if isinstance(self.game, Game):
            users = first_users(self.game, map(RUN_FEATURES.__getitem__, names))
            found = {name: f"player {player}" for name, player in users.items()}
            if "no parameters" in names and _lacks_parameters(self.game):
                found["no parameters"] = ""
        elif self.game is not None and "arrays" in names:
            found["arrays"] = ""
        return found | {name: ", ".join(self.settings[name]) for name in names if name in self.settings}

    def _advice(self, wanted: Collection[str]) -> str:
        """Words the fewest changes after which the `wanted` features have an effect, and no other loses its effect."""
        setup = self.setup
        features = self._features(RUN_FEATURES)
        may_be_ignored = {*EXECUTION, *setup.having("ignored", features)}.difference(wanted)
        others = []
        for clock, exchange, runner, mode in product(
            ("real", "simulated"), (setup.exchange, "data"), ENGINE_SUPPORT, ENGINE_SUPPORT["virtual"]
        ):
            other = Setup(runner, mode, exchange, clock, setup.has_server and exchange != "data")
            is_accepted = not other.lacks_rounds and not other.having("refused", features)
            if is_accepted and may_be_ignored.issuperset(other.having("ignored", features)):
                others.append(other)
        if not others:
            return ""
        return self._wording(min(others, key=self._distance))

    def _distance(self, other: Setup) -> tuple[int, ...]:
        """Orders setups by their number of changes. Another exchange or mode changes a run more than another engine."""
        changes = self._changes(other)
        return len(changes), "exchange" in changes, "mode" in changes, "runner" in changes

    def _changes(self, other: Setup) -> dict[str, str]:
        return {key: getattr(other, key) for key in _CHOICES if getattr(other, key) != getattr(self.setup, key)}

    def _wording(self, other: Setup) -> str:
        changes = self._changes(other).items()
        if self.of_experiment:
            return "set " + " and ".join(f"play.{key}={value}" for key, value in changes)
        return "use " + " and ".join(f"the {key} {value!r}" for key, value in changes)


def usage_of(runner: str, game: Game | FleetGame, **options: Any) -> Usage:
    """Returns what a game uses on a built-in engine, given the arguments of the engine's function."""
    option = options.get
    if runner == "fleet":
        return _fleet_usage(game, option("schedule"), option("measurements") or Measurements())
    setup = Setup(runner, option("mode", "asynchronous"))
    network = option("network")
    settings = {"play.deadline": option("deadline") is not None}
    if runner == "ray" and is_simulated(
        option("clock", "auto"), setup.mode, network, option("deadline"), option("time_limit")
    ):
        setup = replace(setup, clock="simulated")
        settings["network"] = network is not None
        settings["play.time_limit"] = option("time_limit") is not None
        if deployment := option("deployment"):
            settings["play.rate"] = deployment.rate != type(deployment).rate
            settings["cluster.on_failure=skip"] = deployment.on_failure == "skip"
    if isinstance(game, Game):
        game = with_exchange(game, option("exchange"))
    return Usage(with_exchange_of(game, setup), game, dict.fromkeys(_used(settings), ()))


def with_exchange_of(game: Game | FleetGame | None, setup: Setup) -> Setup:
    """Returns a setup with the exchange method of a game's players, if they have one."""
    if not isinstance(game, Game) or game.exchange is None:
        return setup
    return replace(setup, exchange=game.exchange.name, has_server=game.exchange.has_server)


def is_simulated(clock: str, mode: str, network: object, deadline: object, time_limit: object) -> bool:
    """Returns whether `ray` plays in simulated time with these arguments.

    Raises:
        UnknownNameError: the clock is unknown.
        ValueError: the clock is real, but another argument needs simulated time.
    """
    require_name("clock", clock, get_args(ClockChoice))
    arguments = {
        "a network": network is not None,
        "a deadline": deadline is not None,
        "a time limit": time_limit is not None,
        "the mode 'neighbours'": mode == "neighbours",
    }
    needs = _used(arguments)
    if needs and clock == "real":
        raise ValueError(f"the clock is 'real', but {needs[0]} needs simulated time; use the clock 'simulated'")
    return bool(needs) or clock == "simulated"


def checked[**P, T](runner: str) -> Callable[[Callable[P, Iterator[T]]], Callable[P, Iterator[T]]]:
    """Returns a decorator with which an engine's generator function checks its game when it is called.

    `inspect.unwrap` returns the function without the check.
    """

    def decorate(function: Callable[P, Iterator[T]]) -> Callable[P, Iterator[T]]:
        @wraps(function)
        def call(*arguments: P.args, **options: P.kwargs) -> Iterator[T]:
            observations = function(*arguments, **options)  # An unknown argument raises at once.
            usage: Callable[..., Usage] = usage_of
            usage(runner, *arguments, **options).check()
            return observations

        return call

    return decorate


def _fleet_usage(game: Game | FleetGame, schedule: FleetSchedule | None, measurements: Measurements) -> Usage:
    settings: dict[str, object] = {}
    replaced = {}
    if isinstance(game, Game):
        settings["play.measurements"] = measurements.count > 2
        settings["play.regret_steps"] = measurements.regret_steps
        settings["play.baseline"] = measurements.baseline is True
        settings["data.test"] = measurements.test is not None
    if schedule is not None:
        settings |= {"network.latency": schedule.delay, "network.loss": schedule.loss}
        fan_outs = {spec.gossip.fan_out for spec in game.specs.values()} if isinstance(game, Game) else set()
        replaced = {"gossip.fan_out": fan_outs - {None, schedule.fan_out}, "gossip.fresh": not schedule.fresh}
    mode = "asynchronous" if schedule is not None and schedule.clock == "poisson" else "synchronous"
    setup = with_exchange_of(game, Setup("fleet", mode))
    return Usage(setup, game, dict.fromkeys(_used(settings), ()), _used(replaced))


def _subject(name: str, place: str) -> str:
    title = RUN_FEATURES[name].title
    return title if place in ("", title) else f"{title} ({place})"


def _used(settings: Mapping[str, object]) -> list[str]:
    return [name for name, value in settings.items() if value]


def _lacks_parameters(game: Game) -> bool:
    """Returns whether an exchange would train the players' generators, and one of these exposes no parameters."""
    if game.exchange is None or any(one.personal and not one.personal.like_generator for one in game.specs.values()):
        return False
    traits = (spec.traits for spec in game.specs.values())  # This may build a model, so it is done only here.
    return any(one and one.lacks_parameters for one in traits)
