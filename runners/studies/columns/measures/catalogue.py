"""The built-in measures by name."""

from . import collapse, equilibrium, leak, scores, targets, timing
from .declaration import TrialMeasure

TRIAL_MEASURES: dict[str, TrialMeasure] = {
    "graph": equilibrium.measure_graph,
    "likeness": equilibrium.measure_likeness,
    "reading": scores.measure_reading,
    "groups": scores.measure_groups,
    "reach": targets.measure_reach,
    "averaging": targets.measure_averaging,
    "collapse": collapse.measure_collapse,
    "volume": collapse.measure_volume,
    "coverage": collapse.measure_coverage,
    "noise": collapse.measure_noise,
    "fates": collapse.measure_fates,
    "events": collapse.measure_events,
    "survival": collapse.measure_survival,
    "curation": equilibrium.measure_curation,
    "tasks": equilibrium.measure_tasks,
    "level": equilibrium.measure_level,
    "letters": timing.measure_letters,
    "privacy": equilibrium.measure_privacy,
    "smoothing": scores.measure_smoothing,
    "membership": leak.measure_membership,
    "observer": leak.measure_observer,
    "speed": timing.measure_speed,
    "players": scores.measure_players,
}
