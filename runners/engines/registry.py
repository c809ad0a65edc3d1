"""The construction of an engine object from a name and options."""

from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from ...games import FleetGame, Game
from ...games.game import with_exchange
from ...topology import named
from ...topology._support.names import did_you_mean
from .base import BaseEngine, BuiltInEngine
from .cluster.engine import Cluster
from .fleet.engine import Fleet
from .functions import ENGINES
from .local.engine import Rounds, Virtual
from .user_engine import UserEngine

_CLASSES: dict[str, type[BuiltInEngine]] = {"fleet": Fleet, "ray": Cluster, "rounds": Rounds, "virtual": Virtual}

_OF_PLAY = ("seed", "moves", "measure", "measurements", "examiner", "keep_states", "on_record")
"""The argument names of `play`, used to suggest a correction if an unknown engine option resembles one of them."""


def engine_of(runner: str | BaseEngine, options: Mapping[str, Any] | None = None) -> BaseEngine:
    """Returns the engine object for a name and its options. An engine object is returned as it is.

    Raises:
        UnknownNameError: no engine has this name.
        TypeError: an option is unknown, options are given together with an engine object, or `runner` is neither a name
            nor an engine object.

    >>> engine_of("rounds", {"every": 5})
    Rounds(every=5, workers=1, exchange='data')
    """
    options = options or {}
    if isinstance(runner, BaseEngine):
        if options:
            option = next(iter(options))
            raise TypeError(
                f"got the unknown argument {option!r} together with an engine object, which holds all of its options; "
                f"correct it, or write {type(runner).__name__}({option}=...)"
            )
        return runner
    if not isinstance(runner, str):
        raise TypeError(f"the engine is {runner!r}, expected an object such as Virtual(), or a name such as 'virtual'")
    if runner not in _CLASSES:
        return UserEngine(runner, named("runner", runner, ENGINES), dict(options))
    taken = [one.name for one in fields(_CLASSES[runner])]
    for option in options:
        if option not in taken:
            hint = did_you_mean(option, [*taken, *_OF_PLAY]) or f"its options are: {', '.join(taken)}"
            raise TypeError(f"the engine {runner!r} has no option {option!r}; {hint}")
    return _CLASSES[runner](**options)


def engine_and_game(
    runner: str | BaseEngine, options: Mapping[str, Any], game: Game | FleetGame
) -> tuple[BaseEngine, Game | FleetGame]:
    """Returns the engine as `engine_of` does, and the game with the option `exchange` applied to its players."""
    options = dict(options)
    if isinstance(game, Game) and runner in ("virtual", "ray"):
        game = with_exchange(game, options.pop("exchange", None))
    engine = engine_of(runner, options)
    return engine, engine._played(game) if isinstance(engine, Rounds) else game
