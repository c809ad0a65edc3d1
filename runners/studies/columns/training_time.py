"""The simulated time for which the game trains personal networks at a measurement, which no engine's clock includes."""

from collections.abc import Callable, Hashable, Sequence
from functools import cache
from typing import Any

from ...evaluation.quality.examiner import Measurement
from ...experiments.capabilities import simulates_time
from ...experiments.experiment import Experiment
from ...experiments.sections.model.personal import personal_sections
from ...experiments.sections.player_names import by_player


def plays_game(plan: Experiment) -> bool:
    """Returns whether the players of an experiment exchange synthetic data, and not parameters."""
    return plan.play.exchange == "data"


def training_times(
    plan: Experiment, measurements: Sequence[Measurement], model_of: Callable[[Hashable], Any]
) -> dict[float, float]:
    """Returns the time to add to the clock at each measurement of personal models, by the measurement's `time`.

    A network takes steps × batch × `network.example_time` / speed. Players train in parallel, so the slowest scored
    player counts. Other methods than the game train during their moves, so nothing is added. A measurement is left out
    if the time is unknown, because `network.example_time` is not set or a model is no torch network.

    Arguments:
        model_of: returns the personal model of a player, trained or not.
    """
    if not measurements or not simulates_time(plan):
        return {}
    players, example_time = measurements[0].players, plan.network.example_time
    if not personal_sections(plan, players):
        return {}
    if not plays_game(plan):
        return {measurement.time: 0.0 for measurement in measurements}
    if example_time is None:
        return {}
    speeds = by_player(plan.network.speed, players, "network.speed")

    @cache
    def time_of(player: Hashable) -> float | None:
        examples: int | None = getattr(model_of(player), "examples", None)
        return None if examples is None else examples * example_time / float(speeds.get(player, 1.0))

    times = {}
    for measurement in measurements:
        scored = [time_of(p) for p, scores in zip(measurement.players, measurement.scores, strict=True) if scores]
        if scored and None not in scored:
            times[measurement.time] = max(filter(None, scored))
    return times
