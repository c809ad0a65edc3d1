"""The simulated time for which the game trains personal networks at a measurement, which no engine's clock includes."""

import math
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache
from typing import Any

from ....agents.personal.building import personal_model_of
from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.model_traits import building_on_cpu
from ...convergence.measurement import Measurement
from ..capabilities import simulates_time
from ..experiment import Experiment
from ..sections.data.players import names_in
from ..sections.model.personal import personal_sections


def training_times(
    experiment: Experiment, measurements: Sequence[Measurement], model_of: Callable[[Hashable], Any]
) -> dict[float, float]:
    """Returns the time to add to the clock at each measurement of personal models, by the measurement's `time`.

    A final training takes steps × batch × `network.example_time` / speed. Players train in parallel, so the slowest
    scored player counts. Continual training and the exchange of parameters are part of the moves, so nothing is added.

    A measurement is left out if training is free: `network.example_time` is not set, a model is no torch network, or
    it has continual training under a privacy budget.

    Arguments:
        model_of: returns the personal model of a player, trained or not.
    """
    if not measurements or not simulates_time(experiment):
        return {}
    players = measurements[0].players
    if not personal_sections(experiment, players):
        return {}
    if merges_parameters(experiment.play.exchange):
        return {measurement.time: 0.0 for measurement in measurements}
    time_of = _timer(experiment, players, model_of)
    times = {}
    for measurement in measurements:
        scored = [time_of(p) for p, scores in zip(measurement.players, measurement.scores, strict=True) if scores]
        if scored and None not in scored:
            times[measurement.time] = max(filter(None, scored), default=0.0)
    return times


def final_training_time(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> float:
    """Returns the longest time that `training_times` can add to a measurement of the game."""
    if merges_parameters(experiment.play.exchange):
        return 0.0
    time_of = _timer(experiment, list(specs), lambda player: untrained_personal(specs[player]))
    return max((time_of(player) or 0.0 for player, spec in specs.items() if spec.personal is not None), default=0.0)


def untrained_personal(spec: PlayerSpec) -> Any:
    """Builds a player's personal model, without using a GPU."""
    with building_on_cpu():
        return personal_model_of(spec, 0)


def _timer(
    experiment: Experiment, players: Sequence[Hashable], model_of: Callable[[Hashable], Any]
) -> Callable[[Hashable], float | None]:
    """Returns a function that gives the time of a player's training at a measurement, or None if it is free."""
    example_time = experiment.network.example_time
    if example_time is None:
        return lambda player: None
    sections = personal_sections(experiment, players)
    speeds = names_in(experiment, players).by_player(experiment.network.speed, "network.speed")
    budgets = names_in(experiment, players).by_player(experiment.privacy.players, "privacy.players")

    @cache
    def time_of(player: Hashable) -> float | None:
        if player in sections and sections[player].training == "continual":
            is_private = experiment.privacy.with_entry(budgets.get(player)).epsilon < math.inf
            return None if is_private else 0.0
        examples: int | None = getattr(model_of(player), "examples", None)
        return None if examples is None else examples * example_time / float(speeds.get(player, 1.0))

    return time_of
