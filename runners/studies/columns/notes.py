"""The notes with which tables and figures explain rates, gains and derived settings."""

from collections.abc import Collection, Mapping
from typing import Any

from ...scoring.gain_summary import METRICS, ROWS
from ..ranking.budgets import BEST_OF, WITHIN, curve_behind
from ..rows import ReadOnlyRows
from .alone import SCORE_ROWS, WITHOUT_BASELINE, alone_column
from .clock_columns import RATES
from .run_columns import DERIVED_SETTINGS, SUMMARY_COLUMNS
from .titles import distance_units

GAIN_ROWS = SUMMARY_COLUMNS["gain.rows"]

_GAINS = {
    *(column for name, column in SUMMARY_COLUMNS.items() if name.startswith("gain.")),
    "mean_gain",
    "mean_gain_auc",
    "mean_gain_accuracy",
    "mean_gain_r2",
    "mean_gain_rmse",
    "gain_over_smoothed",
    "gain_of_smoothing",
}
"""The columns that are measured on the rows which `GAIN_ROWS` names. The titles of other gains name their rows."""

_LIKELIHOODS = {
    *("gain_mean", "gain_worst", "gain_gained", "gain_lost"),
    *("mean_gain", "mean_gain_test", "mean_gain_pooled", "mean_log_density"),
}

_DISTANCES = {"error_rms", "equilibrium_error_rms", "equilibrium_error_max", "predicted_noise_floor_rms"}

_ROW_NAMES: Mapping[Any, str] = {
    "held_out": "each player's own held-out rows",
    "test": ROWS["test"],
    "pooled": ROWS["pooled"],
    None: "rows that were not recorded",
}


def column_notes(columns: Collection[str], trials: ReadOnlyRows) -> list[str]:
    """Returns the notes that a reader of these columns needs, without capitals and full stops.

    >>> column_notes(["gain_mean"], [{"gain_mean": 0.5, "gain_rows": "test"}])
    ['gains over training alone are measured on the test rows']
    """
    notes = []
    if any(column in RATES for column in columns):
        notes.append("the convergence rate is the slope of the log-distance, so lower is faster")
    if _DISTANCES.intersection(columns) and len(distance_units(trials)) > 1:
        notes.append("distances of black-box models are an MMD, and not comparable with those of exponential families")
    if any(column.startswith(name + WITHIN) for column in columns for name in BEST_OF):
        notes.append("the best value within a budget is optimistic, because it is selected on the scored rows")
    if any(trial.get("generators_scored") for trial in trials):
        if {"accuracy", "auc"}.intersection(map(curve_behind, columns)):
            notes.append("scores are those of the generators until the personal models are first trained")
        if _LIKELIHOODS.intersection(columns):
            notes.append("log-likelihoods and their gains are those of the generators")
    if {"gain_gained", "gain_lost"}.intersection(columns):
        metrics = [title for name, title in METRICS.items() if any(one.get("gain_metric") == name for one in trials)]
        if metrics:
            notes.append(f"players gained or lost by {' or '.join(metrics)}")
    notes += _alone_notes(columns, trials)
    rows = rows_of_gains(columns, trials)
    if len(rows) == 1:
        notes.append(f"gains over training alone are measured on {rows[0]}")
    elif rows:
        notes.append(f"gains may not be comparable: some are measured on {', and some on '.join(rows)}")
    return notes


def _alone_notes(columns: Collection[str], trials: ReadOnlyRows) -> list[str]:
    """Names the rows on which scores are compared with training alone, and counts the players that are not compared."""
    alone = set(filter(None, map(alone_column, columns))) - {"pooled_first"}  # The pooled distance is no score.
    compared = [trial for trial in trials if any(trial.get(column) is not None for column in alone)]
    if not compared:
        return []
    kinds = {trial[SCORE_ROWS] for trial in compared}
    rows = " or ".join(name for kind, name in _ROW_NAMES.items() if kind in kinds)
    notes = [f"scores and training alone are measured on {rows}"]
    if missing := max(trial[WITHOUT_BASELINE] for trial in compared):
        notes.append(f"training alone leaves out the players that have no baseline, up to {missing:,} in a trial")
    if "accuracy_mean_alone" in alone and (losses := sum(map(_loses_on_own_rows, compared))):
        notes.append(
            f"on their own held-out rows, the players are less accurate than alone in {losses:,} of "
            f"{len(compared):,} trials (gain_accuracy)"
        )
    return notes


def _loses_on_own_rows(trial: Mapping[str, Any]) -> bool:
    """Under label skew, a predictor for all classes can be worse than a specialist on the player's own rows."""
    return trial.get(GAIN_ROWS) == "held_out" and (trial.get("gain_accuracy") or 0) < 0


def rows_of_gains(columns: Collection[str], trials: ReadOnlyRows) -> list[str]:
    """Describes each kind of rows on which a trial measured one of the gains among the columns."""
    gains = _GAINS.intersection(columns)
    kinds = {trial.get(GAIN_ROWS) for trial in trials if any(trial.get(gain) is not None for gain in gains)}
    return [name for kind, name in _ROW_NAMES.items() if kind in kinds]


def derived_notes(trials: ReadOnlyRows) -> list[str]:
    """Returns the notes on the settings that the trials derived."""
    settings = {trial.get(DERIVED_SETTINGS) for trial in trials}
    if len(settings) > 1:
        return [f"derived settings differ between trials; see {DERIVED_SETTINGS} in table.parquet"]
    return [f"derived settings: {text}" for text in settings if text]


def as_sentence(note: str) -> str:
    """Returns a note with a capital letter and a full stop."""
    return f"{note[0].upper()}{note[1:]}."
