"""The columns with the scores of training alone, on the rows on which the scores of a trial are measured."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from ....agents.metrics.declaration import AGGREGATES, NON_NEGATIVE, Count, Declaration
from ...scoring.constant_answer import has_rare_class
from ..ranking.budgets import curve_behind
from ..rows import ReadOnlyRows
from .run_columns import TRIAL_METRICS

SCORE_ROWS = "score_rows"
RARE_CLASS = "rare_class"
WITHOUT_BASELINE = "players_without_baseline"

_WORST = {"accuracy": "min", "auc": "min", "r2": "min", "rmse": "max"}
"""The scores, each with the aggregate that gives the score of the worst player."""

_SCORES = {f"{score}_{key}": (score, key) for score, worst in _WORST.items() for key in ("mean", worst)}
"""The columns that have a counterpart for training alone, each with its score and its aggregate."""

_MEANS = {name: f"{score}_mean" for score in _WORST for name in (score, f"mean_{score}")}
"""The other names of the mean scores, in curves and in the measure `players`."""


def _trained_alone(score: Declaration) -> Declaration:
    return replace(score, name=f"{score.name}_alone", meaning=f"{score.meaning} alone", short="")


ALONE_METRICS = (
    *(_trained_alone(metric) for metric in TRIAL_METRICS if metric.name in _SCORES),
    Declaration(SCORE_ROWS, "rows on which the scores are measured", kind=str | None),
    Declaration(RARE_CLASS, "whether AUC leads because a class is rare", kind=bool),
    Declaration(WITHOUT_BASELINE, "scored players without a baseline", kind=Count, limits=NON_NEGATIVE),
)
"""The declarations of the `alone_columns`."""


def alone_columns(players: ReadOnlyRows) -> dict[str, Any]:
    """Returns the values of the columns for one trial, given the rows of its `players.json`."""
    row: dict[str, Any] = dict.fromkeys(metric.name for metric in ALONE_METRICS)
    honest = [player for player in players if player["conduct"] is None]
    rows = "pooled" if any("pooled" in (player.get("gains") or {}) for player in honest) else "test"
    for column, (score, key) in _SCORES.items():
        baselines = [_baseline(player, rows, score) for player in honest if player.get(score) is not None]
        if values := [value for value in baselines if value is not None]:
            row[f"{column}_alone"] = float(AGGREGATES[key].combine(values))
            row[SCORE_ROWS] = rows
            row[WITHOUT_BASELINE] = max(row[WITHOUT_BASELINE] or 0, len(baselines) - len(values))
    row[RARE_CLASS] = _auc_leads(honest, rows)
    return row


def leading_scores(trials: ReadOnlyRows) -> list[str]:
    """Returns the measured scores by which trials can be ranked by default, the preferred one first.

    That is AUC if the runs of at least half of the trials lead with it, as far as this is recorded. The distance to the
    equilibrium would be a poor default, because isolated players minimise it.
    """
    scores = ["accuracy", "r2"]
    rare = [trial[RARE_CLASS] for trial in trials if trial.get(RARE_CLASS) is not None]
    if any(rare) and 2 * sum(rare) >= len(rare):
        scores.insert(0, "auc")
    return [score for score in scores if any(trial.get(f"{score}_mean") is not None for trial in trials)]


def alone_column(column: str) -> str | None:
    """Returns the column of training alone that belongs to a score or to the pooled distance, and else None.

    >>> alone_column("auc_min"), alone_column("accuracy_within_budget"), alone_column("bytes")
    ('auc_min_alone', 'accuracy_mean_alone', None)
    """
    if column == "pooled_mean":
        return "pooled_first"
    name = curve_behind(column)
    name = _MEANS.get(name, name)
    return f"{name}_alone" if name in _SCORES else None


def with_alone_columns(columns: Sequence[str]) -> list[str]:
    """Returns the columns without repetitions, and with training alone after the first score that it belongs to.

    >>> with_alone_columns(["r2_mean", "bytes", "mean_r2"])
    ['r2_mean', 'r2_mean_alone', 'bytes', 'mean_r2']
    """
    return list(dict.fromkeys(name for column in columns for name in (column, alone_column(column)) if name))


def _auc_leads(players: ReadOnlyRows, rows: str) -> bool | None:
    """Applies the rule of a run's answer: a class is rare, and most players have an AUC. It is None without classes."""
    scored = [player for player in players if player.get("accuracy") is not None]
    by_rows = [player.get("constant_answer") or {} for player in scored]
    constants = [one.get(rows) or one.get("pooled") or one.get("held_out") or {} for one in by_rows]
    constants = [one for one in constants if "accuracy" in one]
    if not constants:
        return None
    constant = constants[0] | {"accuracy": fmean(one["accuracy"] for one in constants)}
    return has_rare_class(constant) and 2 * sum(player.get("auc") is not None for player in scored) > len(scored)


def _baseline(player: Mapping[str, Any], rows: str, score: str) -> float | None:
    gain = (player.get("gains") or {}).get(rows, {}).get(score, {})
    value: float | None = gain.get("alone")
    return value
