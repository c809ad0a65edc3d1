"""Translates the arguments of each built-in engine into the features that they use.

Each `…_usage` function takes the arguments of its engine's function, and ignores those that need no support.
"""

from collections.abc import Mapping
from typing import Any, get_args

from ...games import FleetGame, Game
from ...games.fleet.prediction import FleetSchedule
from ...games.game import with_exchange
from ...topology import require_name
from ..network.settings import Network
from .capabilities import ClockChoice
from .cluster.deployment import Deployment
from .compatibility import Setup
from .measurements import Measurements
from .usage import Usage


def rounds_usage(game: Game | FleetGame, exchange: Any = "data", **_: object) -> Usage:
    """Returns what a run on `rounds` uses."""
    if isinstance(game, Game):
        game = with_exchange(game, exchange)
    return Usage.of(Setup("rounds", "synchronous"), game)


def virtual_usage(
    game: Game | FleetGame,
    network: Network | None = None,
    mode: str = "asynchronous",
    deadline: object = None,
    **_: object,
) -> Usage:
    """Returns what a run on `virtual` uses."""
    return Usage.of(Setup("virtual", mode), game, _of_simulation(network, deadline))


def cluster_usage(
    game: Game | FleetGame,
    mode: str = "asynchronous",
    *,
    deployment: Deployment | None = None,
    network: Network | None = None,
    deadline: object = None,
    time_limit: object = None,
    clock: str = "auto",
    **_: object,
) -> Usage:
    """Returns what a run on `ray` uses."""
    if not is_simulated(clock, mode, network, deadline, time_limit):
        return Usage.of(Setup("ray", mode, clock="real"), game)
    deployment = deployment or Deployment()
    settings = {
        "network": network is not None,
        "play.time_limit": time_limit is not None,
        "play.rate": deployment.rate != Deployment.rate,
        "cluster.on_failure=skip": deployment.on_failure == "skip",
    }
    return Usage.of(Setup("ray", mode, clock="simulated"), game, [*_of_simulation(network, deadline), *_used(settings)])


def is_simulated(clock: str, mode: str, network: Network | None, deadline: object, time_limit: object) -> bool:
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
    return Setup("ray", mode, clock=clock, needs_simulation=bool(needs)).simulated


def fleet_usage(
    game: Game | FleetGame, schedule: FleetSchedule | None = None, measurements: Measurements | None = None, **_: object
) -> Usage:
    """Returns what a run on `fleet` uses."""
    evaluation = _evaluation(measurements or Measurements()) if isinstance(game, Game) else []
    if schedule is None:
        return Usage.of(Setup("fleet", "synchronous"), game, evaluation)
    mode = "asynchronous" if schedule.clock == "poisson" else "synchronous"
    network = _used({"network.latency": schedule.delay, "network.loss": schedule.loss})
    return Usage.of(Setup("fleet", mode), game, [*network, *evaluation], _overridden(game, schedule))


def _of_simulation(network: Network | None, deadline: object) -> list[str]:
    """Returns the features of a discrete-event simulation that only some of its modes support."""
    settings = {
        "network.read_at": network is not None and network.read_at != "end",
        "play.deadline": deadline is not None,
    }
    return _used(settings)


def _evaluation(measurements: Measurements) -> list[str]:
    settings = {
        "play.measurements": measurements.count > 2,
        "play.regret_steps": measurements.regret_steps,
        "play.baseline": measurements.baseline is True,
        "data.test": measurements.test is not None,
    }
    return _used(settings)


def _overridden(game: Game | FleetGame, schedule: FleetSchedule) -> list[str]:
    """Returns the gossip settings of the players that the schedule of a fleet replaces."""
    if not isinstance(game, Game):
        return []
    other_fan_out = any(spec.gossip.fan_out not in (None, schedule.fan_out) for spec in game.specs.values())
    return _used({"gossip.fan_out": other_fan_out, "gossip.fresh": not schedule.fresh})


def _used(settings: Mapping[str, object]) -> list[str]:
    return [name for name, value in settings.items() if value]
