"""The measurements between the start and the end of a study's trial. A single run has none by default."""

from ....games.exchange.settings import merges_parameters
from ....games.personal import ENSEMBLE
from ..capabilities import simulates_time
from ..experiment import Experiment, left_out
from .settings import DerivedSettings

_MEASUREMENTS = 3
"""The points of a curve, including both ends. They are few, because each one fits the predictors again."""


def with_curve(experiment: Experiment, derived: DerivedSettings) -> DerivedSettings:
    """Adds the settings that score the models during the run. They change neither its length nor its messages."""
    if not _leaves_curve_open(experiment) or derived.play.get("moves", experiment.play.moves) + 1 < _MEASUREMENTS:
        return derived
    open_keys = left_out(experiment)
    if "play.measurements" in open_keys:
        derived = derived.with_values("play", measurements=_MEASUREMENTS)
    has_predictor = derived.predictor is not None or experiment.model.personal.kind is not None
    if has_predictor and "model.personal.curve" in open_keys:  # Otherwise only the last point is the predictor's.
        derived = derived.with_values("model", "personal", curve=True)
    return derived


def _leaves_curve_open(experiment: Experiment) -> bool:
    """Returns whether an experiment has test rows, and leaves its models and its measurements to the defaults."""
    play = experiment.play
    open_keys = left_out(experiment)
    has_default_predictor = "model.personal.kind" in open_keys or experiment.model.personal.kind == ENSEMBLE
    has_default_count = "play.measurements" in open_keys or play.measurements == _MEASUREMENTS
    if "model.kind" not in open_keys or not has_default_predictor or not has_default_count:
        return False
    if any(entry.get("personal") for entry in experiment.model.players.values()):  # Their cost is unknown.
        return False
    if not experiment.data.tested or merges_parameters(play.exchange):
        return False
    if play.runner == "ray" and not simulates_time(experiment):  # In real time, a measurement delays the messages.
        return play.mode == "synchronous" and not experiment.privacy.has_budget
    return play.runner in ("rounds", "virtual", "ray")
