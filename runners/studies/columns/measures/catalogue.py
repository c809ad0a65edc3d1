"""The built-in measures by name."""

from . import collapse, equilibrium, leak, scores, targets
from .declaration import TrialMeasure

TRIAL_MEASURES: dict[str, TrialMeasure] = {
    name.removeprefix("measure_"): measure
    for module in (equilibrium, targets, collapse, leak, scores)
    for name, measure in vars(module).items()
    if isinstance(measure, TrialMeasure)
}
