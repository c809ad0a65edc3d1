"""The table headings and axis labels of the columns of a study."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ....agents.metrics.measures import MEASURES
from ...engines.clocks import MOVES, Clock
from ...evaluation.columns import PLAYER_COLUMNS, RUN_COLUMNS
from ...evaluation.reference.long_run import reference_name
from .clock_columns import IN_SIMULATED_TIME, RATES
from .key_labels import key_label
from .measures import PLAYER_NUMBERS
from .run_columns import SUMMARY_COLUMNS

_TITLES = {SUMMARY_COLUMNS[c.name]: c.meaning for c in RUN_COLUMNS if c.name in SUMMARY_COLUMNS} | {
    "gain_mean": "mean gain (nats)",
    "gain_worst": "worst gain (nats)",
    "rate_ratio": "measured ÷ predicted slope",
    "mean_frechet_own": "Fréchet distance to own classes",
    "mean_frechet_other": "Fréchet distance to other classes",
    "mean_frechet_all": "Fréchet distance to all classes",
    "bits_per_byte": "bits per byte",
    "bits_together": "bits per byte together",
    "staleness_since_sent": "staleness since sending",
    "moves_made_to_target": "moves per player to target",
}

_AXES = {
    "equilibrium_error_rms": "distance to the equilibrium (RMS)",
    "equilibrium_error_max": "largest distance to the equilibrium (RMS)",
    "error_rms": "distance to the equilibrium (RMS)",
    "amplitude": "amplitude of the slowest mode",
    "nash_gap": "largest regret (nats)",
    "gain_mean": "mean gain over training alone (nats per row)",
    "gain_worst": "worst gain over training alone (nats per row)",
    "total_variation": "total variation (mean over players)",
    "accuracy": "accuracy (mean over players)",
    **{measure.name: measure.title for measure in MEASURES},
    "seconds": "wall-clock time (s)",
    "players": "number of players",
    "edges": "number of edges",
    "effective_sources": "effective number of data sources per model",
    "influence_top": "largest mean influence of a player",
    "influence_concentration": "concentration of influence (1 = equal)",
    "distance_own": "mean distance between private data sets",
    "distance_measured": "mean distance between models",
    "likeness": "similarity of models (1 = identical)",
    "bits_untouched": "test loss before training (bits per byte)",
    "bits_at_first": "test loss after private training (bits per byte)",
    "bits_per_byte": "test loss of single models (bits per byte)",
    "bits_together": "test loss of the ensemble (bits per byte)",
    "reached": "fraction of trials that reach the target",
    "averaging_rounds": "rounds to target with parameter averaging",
    "averaging_bytes": "bytes to target with parameter averaging",
    "variance_start": "initial variance of the models",
    "variance_measured": "variance of the models",
    "variance_left": "fraction of the variance retained",
    "noise_measured": "mean squared error of the model means",
    "collapse_factor": "predicted variance factor per round",
    "half_life": "predicted half-life of the variance (rounds)",
    "drift_measured": "squared drift of the consensus",
    "volume_left": "fraction of the volume retained",
    "values_covered": "fraction of real values in the generated range",
    "correlation_error": "error of the correlations",
    "noise_in_messages": "mean squared error (1 = that of one message)",
    "drifting": "number of drifting players",
    "uniform": "number of collapsed players",
    "events_left": "fraction of the categories retained",
    "nearer_least": "smallest gain from verifiers (distance to target)",
    "distance_own_data": "distance to own data (RMS)",
    "distance_all_data": "distance to all players' data (RMS)",
    "level_measured": "final mean of the models",
    "staleness": "staleness since arrival (moves)",
    "staleness_max": "largest staleness since arrival (moves)",
    "staleness_since_sent": "staleness since sending (moves)",
    "undelivered_share": "fraction of messages not delivered",
    "cost_measured": "shift of the equilibrium by privacy (RMS)",
    "cost_nats": "utility lost to privacy (nats)",
    "play_seconds": "wall-clock time of play (s)",
    "moves_per_second": "throughput (moves per s)",
}
"""The axis labels of metrics whose table heading is too short, or lacks the unit."""

_PLAYER_AXES = {column.name: column.meaning for column in PLAYER_COLUMNS} | {
    "error": "distance to the equilibrium (RMS)",
    "floor": "predicted distance to the equilibrium (RMS)",
    "classes": "number of classes generated",
    "regret_estimate": "estimated regret (nats)",
    "frechet_own": "Fréchet distance to own classes",
    "frechet_other": "Fréchet distance to other classes",
    "frechet_all": "Fréchet distance to all classes",
    "two_sample": "accuracy of a two-sample classifier",
    "distinct": "fraction of distinct word bigrams",
    "similarity": "self-similarity of generated texts",
    "diversity": "variance ratio (generated ÷ real)",
    "distance_real": "distance to real rows (energy coefficient)",
    "lost_classes": "number of classes lost",
    "verified": "fraction of received rows accepted",
    "staleness_since_sent": "staleness since sending (moves)",
    "untouched": "test loss before training (bits per byte)",
}
"""The axis label of each metric of a player."""

_PREDICTS = {
    "predicted_rate": "measured_rate",
    "predicted_noise_floor_rms": "equilibrium_error_rms",
    "predicted_error_rms": "error_rms",
    "predicted_time_to_target": "time_to_target",
    "distance_predicted": "distance_measured",
    "variance_predicted": "variance_measured",
    "variance_left_predicted": "variance_left",
    "noise_predicted": "noise_measured",
    "drift_predicted": "drift_measured",
    "volume_left_predicted": "volume_left",
    "noise_in_messages_predicted": "noise_in_messages",
    "drifting_predicted": "drifting",
    "uniform_predicted": "uniform",
    "events_limit_predicted": "events_left",
    "nearer_least_predicted": "nearer_least",
    "level_predicted": "level_measured",
    "cost_predicted": "cost_measured",
}
"""Maps each column of predicted values to the column of the corresponding measured values."""


def reference_of(rows: Iterable[Mapping[str, Any]]) -> str:
    """Returns `equilibrium` or `long-run mean`, the name of the point from which the trials measure their errors.

    >>> reference_of([{"predicted_long_run": "formula"}, {}])
    'equilibrium or long-run mean'
    """
    return " or ".join(sorted({reference_name(row.get("predicted_long_run")) for row in rows})) or "equilibrium"


def column_title(name: str, clocks: Collection[Clock] = (), reference: str = "equilibrium") -> str:
    """Returns the heading of a column in a table. Keys of the experiment are left unchanged.

    The heading of a column of times includes the unit that the `clocks` of the trials share. The heading of a distance
    includes `reference`, the name of the point from which the distance is measured.

    >>> column_title("predicted_noise_floor_rms"), column_title("alpha.self_weight")
    ('predicted distance', 'alpha.self_weight')
    """
    title = name if "." in name else _TITLES.get(name, name.replace("_", " "))
    title = title.replace("to the equilibrium", f"to the {reference}")
    units = {clock.simulated_time_unit for clock in clocks} - {None}
    if name in IN_SIMULATED_TIME and units:
        return f"{title} ({units.pop() if len(units) == 1 else 'units differ'})"
    if name in RATES and len(steps := {clock.step for clock in clocks}) > 1:
        return f"{title} (per {' or '.join(sorted(steps))})"
    if name == "moves_to_target" and (counted := {clock.time_unit for clock in clocks} or {MOVES}) != {MOVES}:
        return f"{' or '.join(sorted(counted))} to target"
    return title


def axis_title(name: str, clocks: Collection[Clock] = (), reference: str = "equilibrium") -> str:
    """Returns the axis label of a metric or of an experiment key, with its unit in parentheses.

    >>> axis_title("accuracy_2"), axis_title("play.samples"), axis_title("variance_predicted")
    ('accuracy of player 2', 'message size (rows)', 'predicted variance of the models')
    """
    if name in _PREDICTS:
        return f"predicted {axis_title(_PREDICTS[name], clocks, reference)}"
    if name in RATES:
        return f"slope of the log-distance (per {' or '.join(sorted({clock.step for clock in clocks})) or 'move'})"
    if name == "play.moves":
        return " or ".join(sorted({clock.time_unit for clock in clocks})) or MOVES
    if "." in name:
        units = {clock.simulated_time_unit for clock in clocks} - {None}
        return key_label(name, units.pop() if len(units) == 1 else None)
    label = _AXES.get(name) or _player_label(name) or column_title(name, clocks)
    return label.replace("to the equilibrium", f"to the {reference}")


def is_prediction(name: str) -> bool:
    """Returns whether a column holds the values that theory predicts for a measured column."""
    return name in _PREDICTS


def _player_label(name: str) -> str | None:
    """Returns the axis label of a column that holds a player metric, or None for any other column.

    Such a column holds the mean over players, the value of one player, or the accuracy on one group of test rows.
    """
    if name.startswith("mean_") and name[5:] in PLAYER_NUMBERS:
        return f"mean {_PLAYER_AXES[name[5:]]}"
    metric, _, number = name.rpartition("_")
    if not number.isdigit():
        return None
    if metric == "accuracy_group":
        return f"accuracy on test group {number}"
    if metric in PLAYER_NUMBERS:
        quantity, bracket, unit = _PLAYER_AXES[metric].partition(" (")
        return f"{quantity} of player {number}{bracket}{unit}"
    return None
