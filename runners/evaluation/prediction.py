"""The prediction for a game on the engine that will play it."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from ...agents import Source, State
from ...games import Batch, FleetGame, Game, PlayerSpec, Prediction
from ...games.fleet.prediction import FleetSchedule
from ...games.phases import Phases
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.schedule import Schedule
from ...topology import (
    GraphSequence,
    require_name,
)
from ...topology.old_names import forward_moved_names
from ..engines.durations import Duration
from ..engines.fleet import fleet_schedule, prediction_schedule
from ..engines.loop import rounds, virtual
from ..engines.network import Link, Network, schedule_of
from .examiner import Examiner
from .monitor import Monitor

_RUNNERS = ("fleet", "ray", "rounds", "virtual")

_POISSON = Network(compute=Duration("exponential"))


def played_schedule(runner: str, game: Game, options: Mapping[str, Any]) -> Schedule:
    """The schedule whose prediction holds for a game on an engine, gossip policy included.

    Arguments:
        runner: the engine. Of one that is not ours nothing is known.
        options: what the engine is called with.

    Raises:
        UnknownNameError: no such mode of `ray`.
    """
    if runner not in _RUNNERS:
        return Schedule(known=False)
    if runner == "fleet":
        return prediction_schedule(game, options.get("schedule") or fleet_schedule(game))
    if runner == "virtual":
        return schedule_of(options.get("network") or Network(), game, changing=options.get("graphs") is not None)
    if runner == "ray":
        mode = require_name("mode", options.get("mode", "asynchronous"), ("asynchronous", "synchronous"))
        if mode == "asynchronous":
            schedule, deployment = schedule_of(_POISSON, game, changing=False), options.get("deployment")
            return replace(schedule, known=schedule.known and (deployment is None or deployment.rate is not None))
    schedule = schedule_of(Network(), game, changing=False)
    return schedule if options.get("exchange", "data") == "data" else replace(schedule, known=False)


def phases_of(runner: str, game: Game, options: Mapping[str, Any]) -> Phases | None:
    """The phases of a game on an engine, each with its prediction; None if no player joins or leaves.

    Arguments, Raises as `played_schedule`.
    """
    graphs: GraphSequence | None = options.get("graphs")
    if graphs is None or not graphs.elastic:
        return None
    network, plain = options.get("network") or Network(), {**options, "graphs": None}
    return Phases(game, graphs, network.compute.average, lambda rest: played_schedule(runner, rest, plain))


def monitor_of(
    runner: str,
    game: Game | FleetGame,
    options: Mapping[str, Any],
    examiner: Examiner | None = None,
    *,
    known: Prediction | None = None,
) -> Monitor:
    """The monitor of a game on an engine that is called with `options`; see `Monitor` for the other arguments."""
    if isinstance(game, FleetGame):
        return Monitor(game, options.get("schedule") or FleetSchedule())
    network = options.get("network") or Network()
    return Monitor(
        game,
        played_schedule(runner, game, options),
        graphs=options.get("graphs"),
        unit=network.compute.average,
        examiner=examiner,
        phases=phases_of(runner, game, options),
        known=known,
    )


_MOST_MOVES = 20_000
"""Moves of all players together that are made to simulate a schedule, if these are at least 60 of each."""

_FEWEST = 60

_VANISHED = 1e-6
"""Share of the first error below which rounding hides how fast the rest falls."""


def simulate_run(
    runner: str, game: Game, options: Mapping[str, Any], *, moves: int = 200, known: Prediction | None = None
) -> Prediction | None:
    """What is predicted for any schedule: the engine plays it without models, and that is replayed.

    Arguments:
        runner: the engine. In place of `ray` and its clocks it is virtual time with Poisson clocks.
        options: what the engine is called with.
        moves: of each player; fewer where there are many players.
        known: what formulas say, where the caller has it already.

    Returns:
        The prediction with the expected error at each moment; None where the game has no closed form.
    """
    if runner not in _RUNNERS or options.get("exchange", "data") != "data":
        return None
    engine, gossip = _stand_in(runner, game, options)
    network = options.get("network")
    timed = network is not None and (network.link.bandwidth or any(link.bandwidth for link in network.links.values()))
    rows = None if timed else 1  # how long messages are matters only where they take time for it
    specs = {
        player: replace(
            spec,
            model=partial(_Mute, spec, rows or spec.samples),
            privacy=None,
            metrics={},
            samples=rows or spec.samples,
            gossip=replace(spec.gossip, **gossip),
        )
        for player, spec in game.specs.items()
    }
    monitor = monitor_of(runner, game, options, known=known)
    if not monitor.changing and not isinstance(monitor.closed_form, ClosedForm):
        return None
    least = 2 if monitor.phases is None else int(monitor.phases.starts[-1]) + 2
    moves = max(least, min(moves, max(_MOST_MOVES // len(specs), _FEWEST)))
    try:
        for observed in engine(Game(game.graph, specs, anchored=game.anchored), seed=0, moves=moves):
            monitor.read(observed)
    except NoClosedFormError:
        return None
    prediction = monitor.replayed()
    if prediction.replay is None:
        return None
    if prediction.asymptotic_rate is not None or monitor.changing:
        return prediction
    # Without its variance the square error is that of the mean. Late in its fall the slowest mode alone is left.
    bias = np.sqrt(np.maximum(np.nanmean(prediction.replay.squares - prediction.replay.variances, axis=1), 0.0))
    falling = np.flatnonzero(bias > _VANISHED * bias[0])
    falling = falling[len(falling) // 2 :]
    slope = float(np.polyfit(falling, np.log(bias[falling]), 1)[0]) if len(falling) > 1 else None
    return replace(prediction, asymptotic_rate=slope, rate=slope if prediction.rate is None else prediction.rate)


def _stand_in(runner: str, game: Game, options: Mapping[str, Any]) -> tuple[Any, dict[str, Any]]:
    """An engine in this process that moves and delivers as `runner` does, and the settings of gossip for it."""
    if runner == "fleet":
        schedule: FleetSchedule = options.get("schedule") or fleet_schedule(game)
        clock = Duration("exponential" if schedule.clock == "poisson" else "constant")
        network = Network(compute=clock, link=Link(Duration("constant", schedule.delay), loss=schedule.loss))
        return partial(virtual, network=network), {"fan_out": schedule.fan_out, "fresh": schedule.fresh}
    if runner == "virtual" or (runner == "ray" and options.get("mode") != "synchronous"):
        network = options.get("network") or (Network() if runner == "virtual" else _POISSON)
        return partial(virtual, network=network, graphs=options.get("graphs")), {}
    return rounds, {}


class _Mute:
    """A model that learns nothing and always says the same rows, as many and as large as those of a player's family."""

    def __init__(self, spec: PlayerSpec, rows: int) -> None:
        family = spec.family
        if family is None:
            raise NoClosedFormError("a player is not an exponential family: the equilibrium has no closed form")
        self.space = family.space
        self._rows = family.sample(family.reference, rows, np.random.default_rng(0))

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Nothing."""

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """The rows."""
        return self._rows

    def state(self) -> State:
        """Nothing."""
        return {}

    def load(self, state: State) -> None:
        """Nothing."""


forward_moved_names(__name__)
