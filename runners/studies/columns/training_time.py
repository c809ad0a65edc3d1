"""The simulated time for which the game trains personal networks at a measurement, which no engine's clock includes."""

import math
from collections.abc import Callable, Hashable, Sequence
from functools import cache
from typing import Any

from ....games.exchange.settings import merges_parameters
from ...evaluation.quality.examiner import Measurement
from ...experiments.capabilities import simulates_time
from ...experiments.experiment import Experiment
from ...experiments.sections.model.personal import personal_sections
from ...experiments.sections.player_names import by_player


def training_times(
    plan: Experiment, measurements: Sequence[Measurement], model_of: Callable[[Hashable], Any]
) -> dict[float, float]:
    """Returns the time to add to the clock at each measurement of personal models, by the measurement's `time`.

    A final training takes steps × batch × `network.example_time` / speed. Players train in parallel, so the slowest
    scored player counts. Continual training and the exchange of parameters are part of the moves, so nothing is added.

    A measurement is left out if training is free: `network.example_time` is not set, a model is no torch network, or
    it has continual training under a privacy budget.

    Arguments:
        model_of: returns the personal model of a player, trained or not.
    """
    if not measurements or not simulates_time(plan):
        return {}
    players = measurements[0].players
    sections = personal_sections(plan, players)
    if not sections:
        return {}
    if merges_parameters(plan.play.exchange):
        return {measurement.time: 0.0 for measurement in measurements}
    example_time = plan.network.example_time
    if example_time is None:
        return {}
    speeds = by_player(plan.network.speed, players, "network.speed")
    budgets = by_player(plan.privacy.players, players, "privacy.players")

    @cache
    def time_of(player: Hashable) -> float | None:
        if player in sections and sections[player].training == "continual":
            is_private = budgets.get(player, plan.privacy).epsilon < math.inf
            return None if is_private else 0.0
        examples: int | None = getattr(model_of(player), "examples", None)
        return None if examples is None else examples * example_time / float(speeds.get(player, 1.0))

    times = {}
    for measurement in measurements:
        scored = [time_of(p) for p, scores in zip(measurement.players, measurement.scores, strict=True) if scores]
        if scored and None not in scored:
            times[measurement.time] = max(filter(None, scored), default=0.0)
    return times
