"""Predictions before play: figures of a graph alone, and of an experiment as it will be played."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any, Literal

import numpy as np

from ...agents import Source, State
from ...games import Batch, FleetGame, Game, PlayerSpec, Prediction, predict
from ...games.fleet.game import FleetClosedForm
from ...games.fleet.prediction import FleetSchedule, predict_fleet
from ...games.game import unreached_players
from ...games.phases import Phases
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.prediction import game_radius
from ...games.theory.schedule import Schedule
from ...games.theory.tables import closed_form_or_none
from ...topology import (
    GraphSequence,
    UnanchoredError,
    effective_sources,
    fates,
    influence,
    require_name,
    spectral_radius,
)
from ..engines.fleet import fleet_schedule, prediction_schedule
from ..engines.loop import rounds, virtual
from ..engines.network import Duration, Link, Network, schedule_of
from .examiner import Examiner
from .monitor import Monitor

_MOST_SHOWN = 100
"""Players up to whose number the influence matrix is given."""

_RUNNERS = ("fleet", "ray", "rounds", "virtual")

_BASIC = {"synchronous": "rounds", "poisson": "poisson"}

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


def describe(schedule: Schedule) -> str:
    """A schedule in a few words."""
    if not schedule.known:
        return "a schedule without a formula"
    words = ["rounds" if schedule.clock == "rounds" else "Poisson clocks"]
    if schedule.delay:
        words.append(f"delay {schedule.delay:.3g}")
    if schedule.delivery < 1:
        words.append(f"a listener is reached by {100 * schedule.delivery:.3g} % of publications")
    if schedule.fresh:
        words.append("a fresh batch for every listener")
    return ", ".join(words)


def graph_figures(
    graph: Any,
    game: Game | None = None,
    *,
    runner: str | None = None,
    played: Schedule | None = None,
    prediction: Prediction | None = None,
    influenced: bool = True,
) -> dict[str, Any]:
    """What a graph decides; with a game also the floors, and with a schedule also what is predicted for that one.

    Arguments:
        graph: a graph with α.
        game: the game on it, if there is one.
        runner: the engine that the game would be played on.
        played: the schedule that it would be played by.
        prediction: for that schedule, where it is not that of a game from its start.
        influenced: whether influence and effective sources are given, which take time in proportion to players × edges.

    Returns:
        Figures for JSON, None where one is not known. `predicted` has the keys `synchronous` and `poisson`, and
        `as_played` where there is a schedule: its `rate` is that of a start in general position, as for the others,
        `rate_from_start` that of the slowest mode that this start lifts above the noise.
    """
    rho = spectral_radius(graph) if game is None else game_radius(game)
    predicted: dict[str, Any] = {
        "synchronous": {"rate": float(np.log(rho)) if rho > 0 else None, "noise_floor_rms": None},
        "poisson": {"rate": rho - 1.0, "noise_floor_rms": None},
    }
    closed_form = None if game is None else closed_form_or_none(game)
    if game is not None and closed_form is not None:
        basic = {key: predict(game, name, closed_form=closed_form) for key, name in _BASIC.items()}
        predicted = {key: _basic(one) for key, one in basic.items()}
        if isinstance(closed_form, ClosedForm):  # which knows weights by rows too
            rho = basic["synchronous"].spectral_radius
    if game is not None and played is not None:
        prediction = None if closed_form is None else prediction or predict(game, played, closed_form=closed_form)
        predicted["as_played"] = _as_played(runner, played, prediction)
    return {
        "players": len(graph),
        "edges": sum(i != j for i, j in graph.edges),
        "spectral_radius": rho,
        "collapse": _collapse(graph, "rounds" if played is None else played.clock),
        "unreached": [] if game is None else list(map(str, unreached_players(game))),
        **(_influence(graph) if influenced else {}),
        "predicted": predicted,
    }


def _collapse(graph: Any, clock: Literal["rounds", "poisson"]) -> dict[str, Any] | None:
    """The players that collapse, by name, and what would save most, see `topology.fates`; None if none does."""
    fate = fates(graph, clock)
    if not fate.orphans:
        return None
    return {
        "orphans": [list(map(str, players)) for players in fate.orphans],
        "drifting": list(map(str, fate.drifting)),
        "uniform": list(map(str, fate.uniform)),
        "helper": str(fate.helper),
        "edge": None if fate.edge is None else list(map(str, fate.edge)),
        "saved": fate.saved,
    }


def _influence(graph: Any) -> dict[str, Any]:
    """Effective sources and influence; None of both unless real data reaches all players."""
    try:
        sources = effective_sources(graph)
    except UnanchoredError:
        return {"effective_sources": None, "influence": None}
    return {
        "effective_sources": dict(zip(map(str, graph), map(float, sources), strict=True)),
        "influence": influence(graph).tolist() if len(graph) <= _MOST_SHOWN else None,
    }


def array_figures(game: FleetGame, played: FleetSchedule) -> dict[str, Any]:
    """`graph_figures` of a game of arrays: floors are estimates with a standard error; nothing of single players."""
    closed_form = FleetClosedForm(game)

    @cache  # of a million players each takes half a minute
    def estimate(schedule: FleetSchedule) -> tuple[Prediction, float | None]:
        prediction, floor = predict_fleet(game, schedule, closed_form=closed_form)
        return prediction, None if floor is None else floor.standard_error

    predicted: dict[str, Any] = {}
    for name, schedule in zip(_BASIC, (FleetSchedule(), FleetSchedule("poisson")), strict=True):
        prediction, error = estimate(schedule)
        predicted[name] = {**_basic(prediction), "standard_error": error}
    prediction, error = estimate(played)
    predicted["as_played"] = {**_as_played("fleet", prediction.schedule, prediction), "standard_error": error}
    radius = prediction.spectral_radius
    return {"players": game.size, "edges": game.edges, "spectral_radius": radius, "predicted": predicted}


def _basic(prediction: Prediction) -> dict[str, Any]:
    return {"rate": prediction.asymptotic_rate, "noise_floor_rms": prediction.noise_floor_rms}


def _as_played(runner: str | None, schedule: Schedule, prediction: Prediction | None) -> dict[str, Any]:
    return {
        "runner": runner,
        "schedule": describe(schedule),
        "rate": None if prediction is None else prediction.asymptotic_rate,
        "rate_from_start": None if prediction is None else prediction.rate,
        "noise_floor_rms": None if prediction is None else prediction.noise_floor_rms,
    }
