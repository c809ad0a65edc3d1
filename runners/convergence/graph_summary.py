"""The properties of a graph and of its game that `nashgossip topology` reports."""

from functools import cache
from typing import Any, Literal

import numpy as np
from scipy.sparse import diags_array

from ...games import FleetGame, Game, Prediction, predict
from ...games.fleet.closed_form import FleetClosedForm
from ...games.fleet.prediction import FleetSchedule, predict_fleet
from ...games.theory.equilibrium import ClosedForm
from ...games.theory.joint_tables import closed_form_or_none
from ...games.theory.prediction import game_radius
from ...games.theory.schedule import Schedule, prompt_slopes
from ...games.training_weights import unreached_players
from ...topology import (
    UnanchoredError,
    collapsing_players,
    effective_neighbours,
    effective_sources,
    influence,
    spectral_gap,
    spectral_radius,
)

_MOST_SHOWN = 100
"""The largest number of players for which the influence matrix is reported."""

_BASIC = {"synchronous": "rounds", "poisson": "poisson"}


def describe(schedule: Schedule) -> str:
    """Returns a short description of a schedule."""
    if not schedule.known:
        return "a schedule without a formula"
    words = ["rounds" if schedule.clock == "rounds" else "Poisson clocks"]
    if schedule.read_at == "end" and (schedule.clock == "poisson" or schedule.delay):
        words.append("moves read at their end")
    if schedule.delay:
        words.append(f"delay {schedule.delay:.3g}")
    if schedule.delivery < 1:
        words.append(f"a receiver gets {100 * schedule.delivery:.3g} % of the published messages")
    if schedule.fresh:
        words.append("a fresh batch for every receiver")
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
    """Returns the properties of a graph, the noise floors of its game, and the prediction for a schedule.

    Arguments:
        graph: a graph with weights α.
        game: the game on the graph, if there is one.
        runner: the name of the engine that would play the game.
        played: the schedule on which the game would be played.
        prediction: the prediction for the schedule `played`. By default it is computed for the game from its initial
            state.
        influenced: whether to include the influence matrix and the effective number of sources. The time to compute
            them is proportional to players × edges.

    Returns:
        A dictionary for JSON, with None for unknown values. `predicted` has the keys `synchronous` and `poisson`, and
        `as_played` if a schedule is given. Each `rate` is the convergence rate from a generic initial state.
        `rate_from_start` is the convergence rate from the actual initial state. It is the rate of the slowest mode
        (component of the error) that is initially larger than the noise.
    """
    rho = spectral_radius(graph) if game is None else game_radius(game)
    predicted: dict[str, Any] = {
        "synchronous": {"rate": float(np.log(rho)) if rho > 0 else None, "noise_floor_rms": None},
        "poisson": {"rate": float(prompt_slopes(rho, 1.0, Schedule("poisson"))), "noise_floor_rms": None},
    }
    closed_form = None if game is None else closed_form_or_none(game)
    if game is not None and closed_form is not None:
        basic = {key: predict(game, name, closed_form=closed_form) for key, name in _BASIC.items()}
        predicted = {key: _basic(one) for key, one in basic.items()}
        # The spectral radius of the closed form also accounts for weighting by row counts.
        if isinstance(closed_form, ClosedForm):
            rho = basic["synchronous"].spectral_radius
    if game is not None and played is not None:
        prediction = None if closed_form is None else prediction or predict(game, played, closed_form=closed_form)
        predicted["as_played"] = _as_played(runner, played, prediction)
    return {
        "players": len(graph),
        "edges": sum(i != j for i, j in graph.edges),
        "spectral_radius": rho,
        **_averaging(graph),
        "collapse": _collapse(graph, "rounds" if played is None else played.clock),
        "unreached": [] if game is None else list(map(str, unreached_players(game))),
        **(_influence(graph) if influenced else {}),
        "predicted": predicted,
    }


def _averaging(network: Any) -> dict[str, float | None]:
    return {"spectral_gap": spectral_gap(network), "effective_neighbours": effective_neighbours(network)}


def _collapse(graph: Any, clock: Literal["rounds", "poisson"]) -> dict[str, Any] | None:
    """Returns which players are predicted to collapse, and the best remedy; see `topology.collapsing_players`.

    The result is None if no player collapses.
    """
    found = collapsing_players(graph, clock)
    if not found.orphans:
        return None
    return {
        "orphans": [list(map(str, players)) for players in found.orphans],
        "drifting": list(map(str, found.drifting)),
        "uniform": list(map(str, found.uniform)),
        "helper": str(found.helper),
        "edge": None if found.edge is None else list(map(str, found.edge)),
        "saved": found.saved,
    }


def _influence(graph: Any) -> dict[str, Any]:
    """Returns a dictionary with each player's effective number of sources, and with the influence matrix.

    Both entries are None unless real data reaches every player. The matrix is also None for a large graph.
    """
    try:
        sources = effective_sources(graph)
    except UnanchoredError:
        return {"effective_sources": None, "influence": None}
    return {
        "effective_sources": dict(zip(map(str, graph), map(float, sources), strict=True)),
        "influence": influence(graph).tolist() if len(graph) <= _MOST_SHOWN else None,
    }


def array_figures(game: FleetGame, played: FleetSchedule, *, runner: str = "fleet") -> dict[str, Any]:
    """Returns the properties of the graph of a `FleetGame` and its predictions, in the format of `graph_figures`.

    The noise floors are estimates, and no values are reported for individual players.
    """
    closed_form = FleetClosedForm(game)

    @cache  # With a million players, each estimate takes half a minute.
    def estimate(schedule: FleetSchedule) -> tuple[Prediction, float | None]:
        prediction, floor = predict_fleet(game, schedule, closed_form=closed_form)
        return prediction, None if floor is None else floor.standard_error

    predicted: dict[str, Any] = {}
    for name, schedule in zip(_BASIC, (FleetSchedule(), FleetSchedule("poisson")), strict=True):
        prediction, error = estimate(schedule)
        predicted[name] = {**_basic(prediction), "standard_error": error}
    prediction, error = estimate(played)
    predicted["as_played"] = {**_as_played(runner, prediction.schedule, prediction), "standard_error": error}
    return {
        "players": game.size,
        "edges": game.edges,
        "spectral_radius": prediction.spectral_radius,
        **_averaging(game.listening + diags_array(game.self_weights)),
        "predicted": predicted,
    }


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
