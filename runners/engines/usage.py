"""The check of a game and an engine's arguments against the declarations in `capabilities`.

Each way into a run checks once, and then calls code that does not check:

    `play`, `Playthrough`, an engine object    `BaseEngine.require`, then `BaseEngine._observe`
    `rounds`, `virtual`, `cluster`, `fleet`    the decorator `checked`, then the function itself
    an experiment                              `prepare`, then `Prepared.playthrough`
"""

from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property, wraps
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from ...agents.parts import unused_settings
from ...games import Game
from ...games.checks.spreading import one_hop_problem
from ...games.exchange.settings import ExchangeError
from ...games.game_features import first_users
from .capabilities import RUN_FEATURES
from .compatibility import Remedy, Setup, changes, reason_ignored, remedies, supporting

if TYPE_CHECKING:
    from ...games import FleetGame

P = ParamSpec("P")
T = TypeVar("T")


@dataclass(frozen=True, eq=False)
class Usage:
    """The features that a run uses, and the parts that must support them.

    Arguments:
        game: the game, or None if there are no individual players to check.
        settings: the features that belong to no single player, such as those of the engine's arguments.
        overridden: supported features of the game that an argument of the engine replaces.
    """

    setup: Setup
    game: Game | None = None
    settings: Collection[str] = ()
    overridden: Collection[str] = ()

    @staticmethod
    def of(
        setup: Setup, game: "Game | FleetGame", settings: Collection[str] = (), overridden: Collection[str] = ()
    ) -> "Usage":
        """Returns the usage of a game. It adds the game's kind of graph and its exchange to the engine in `setup`."""
        if not isinstance(game, Game):
            return Usage(replace(setup, graph="arrays"), None, settings, overridden)
        if game.exchange is not None:
            setup = replace(setup, exchange=game.exchange.name, has_server=game.exchange.has_server)
            if _lacks_parameters(game):
                settings = [*settings, "no parameters"]
        return Usage(setup, game, settings, overridden)

    def check(self) -> None:
        """Calls `require_support`, and raises ValueError if a setting has no effect."""
        self.require_support()
        if messages := [*self._of_exchange(), *self._ignored()]:
            raise ValueError("\n".join(messages))

    def require_support(self) -> None:
        """Raises ValueError if a feature is refused. The message names an engine that supports the run."""
        setup = self.setup
        if setup.lacks_rounds:
            raise ExchangeError(
                f"the exchange {setup.exchange!r} has a server, which needs rounds, but the runner {setup.runner!r} is "
                "asynchronous; set the mode to synchronous, or use the exchange 'gossip-learning'"
            )
        refused = self._having("refused")
        if not refused:
            return
        part = setup.obstacle(refused[0])
        assert part is not None
        subjects = ", ".join(self._subject(name) for name in refused if setup.stops(part, name))
        advice = ", or ".join(self._advice(remedy) for remedy in remedies(setup, self._features))
        raise part.error(f"{part.part} does not support {subjects}; {advice}")

    def _ignored(self) -> list[str]:
        """Returns a sentence for each feature that has no effect."""
        reasons = {}
        for name in self.overridden:
            if name in self._affected and not self.setup.obstacle(name):
                reasons[name] = "the engine's schedule replaces it; set it there, or leave it out"
        for name in self._having("ignored"):
            if name != "rounding":  # The sentence about `gossip.encoding` covers it.
                reasons[name] = f"{reason_ignored(self.setup, name)}; {self._advice_if_ignored(name)}"
        return [f"{self._subject(name)} has no effect: {reason}" for name, reason in reasons.items()]

    def _of_exchange(self) -> list[str]:
        if self.game is None or self.game.exchange is None:
            return []
        messages = [one_hop_problem(self.game), *unused_settings(self.game).values()]
        return [message for message in messages if message]

    def _having(self, status: str) -> list[str]:
        return self.setup.having(status, [*self._affected, *self.settings])

    @cached_property
    def _affected(self) -> dict[str, Hashable]:
        """The players' features that are unsupported or overridden, each with the first player that uses it."""
        return self._first_users(
            [name for name in RUN_FEATURES if name in self.overridden or self.setup.obstacle(name)]
        )

    @cached_property
    def _features(self) -> list[str]:
        """All features that the setup does not imply. Each costs a pass over the players, so only advice uses this."""
        return [*self._first_users(RUN_FEATURES), *self.settings]

    def _first_users(self, names: Collection[str]) -> dict[str, Hashable]:
        if self.game is None:
            return {}
        implied = self.setup.features
        return first_users(self.game, (RUN_FEATURES[name] for name in names if name not in implied))

    def _subject(self, name: str) -> str:
        title = RUN_FEATURES[name].title
        if name in self._affected:
            return f"{title} (player {self._affected[name]})"
        return title

    def _advice_if_ignored(self, name: str) -> str:
        other = supporting(self.setup, self._features, name)
        if other is None:
            return "leave it out"
        return f"{self._advice(Remedy(other))}, or leave it out"

    def _advice(self, remedy: Remedy) -> str:
        steps = []
        if changed := changes(self.setup, remedy.setup):
            steps.append("use " + " and ".join(f"the {key} {value!r}" for key, value in changed.items()))
        if remedy.without:
            steps.append("leave out " + ", ".join(RUN_FEATURES[name].title for name in remedy.without))
        return " and ".join(steps)


def checked(usage_of: Callable[..., Usage]) -> Callable[[Callable[P, Iterator[T]]], Callable[P, Iterator[T]]]:
    """Returns a decorator with which an engine's generator function checks its game when the iteration begins.

    `usage_of` gets the arguments of the call. `inspect.unwrap` returns the function without the check.
    """

    def decorate(function: Callable[P, Iterator[T]]) -> Callable[P, Iterator[T]]:
        @wraps(function)
        def call(*arguments: P.args, **options: P.kwargs) -> Iterator[T]:
            observations = function(*arguments, **options)  # An unknown argument raises at once.

            def check_and_play() -> Iterator[T]:
                usage_of(*arguments, **options).check()
                yield from observations

            return check_and_play()

        return call

    return decorate


def _lacks_parameters(game: Game) -> bool:
    """Returns whether an exchange would train the players' generators, and one of these exposes no parameters."""
    if not all(spec.personal is None or spec.personal.like_generator for spec in game.specs.values()):
        return False
    traits = (spec.traits for spec in game.specs.values())  # This may build a model, so it is done only here.
    return any(one and one.lacks_parameters for one in traits)
