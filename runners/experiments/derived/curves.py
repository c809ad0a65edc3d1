"""The measurements between the start and the end of a study's trial. A single run has none by default."""

from dataclasses import replace

from ....games.exchange.settings import merges_parameters
from ..capabilities import simulates_time
from ..experiment import Experiment, left_out
from .choice import DerivedSettings

_MEASUREMENTS = 3
"""The points of a curve, including both ends. They are few, because each one fits the predictors again."""


def leaves_curve_open(experiment: Experiment) -> bool:
    """Returns whether an experiment has test rows, and leaves its models and its measurements to the defaults."""
    play = experiment.play
    if not {"model.kind", "model.personal.kind", "play.measurements"} <= left_out(experiment):
        return False
    if any(entry.get("personal") for entry in experiment.model.players.values()):  # Their cost is unknown.
        return False
    if not experiment.data.tested or merges_parameters(play.exchange):
        return False
    if play.runner == "ray" and not simulates_time(experiment):  # In real time, a measurement delays the messages.
        return play.mode == "synchronous" and not experiment.privacy.has_budget
    return play.runner in ("rounds", "virtual", "ray")


def with_curve(experiment: Experiment, derived: DerivedSettings) -> DerivedSettings:
    """Adds the settings that score the models during the run. They change neither its length nor its messages."""
    count = min(_MEASUREMENTS, derived.play.get("moves", experiment.play.moves) + 1)
    if not leaves_curve_open(experiment) or count <= experiment.play.measurements:
        return derived
    predictor = derived.predictor
    if predictor is not None and "model.personal.curve" in left_out(experiment):
        predictor = predictor._replace(curve=True)  # Otherwise only the last point would be the predictor's.
    return replace(derived, play={**derived.play, "measurements": count}, predictor=predictor)
