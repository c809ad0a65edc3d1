"""Finds the declaration of a column in the tables of a study."""

from dataclasses import replace

from ....agents.metrics.declaration import Declaration
from ..ranking.budgets import BEST_OF, WITHIN
from .alone import ALONE_METRICS
from .curves import CURVE_METRICS
from .measures.catalogue import TRIAL_MEASURES
from .measures.scores import PLAYER_NUMBERS
from .run_columns import METHOD_METRICS, TRIAL_METRICS

_OF_MEASURES = [metric for measure in TRIAL_MEASURES.values() for metric in measure.declared]

DECLARED: dict[str, Declaration] = {
    metric.name: metric for metric in (*CURVE_METRICS, *_OF_MEASURES, *TRIAL_METRICS, *ALONE_METRICS, *METHOD_METRICS)
}
"""The built-in columns of a study's tables of trials and of curves, by name."""

_SPENT = {"time": "time", "bytes": "$size"}
"""The words for the resources that a budget limits."""


def declaration_of(column: str) -> Declaration | None:
    """Returns the declaration of a column, or None for a key of the experiment or a metric of the user.

    >>> declaration_of("regret_2").title, declaration_of("play.samples")
    ('regret of player 2 (nats)', None)
    """
    name, _, budget = column.partition(WITHIN)
    if budget and name in BEST_OF and (last := declaration_of(BEST_OF[name] + WITHIN + budget)) is not None:
        return replace(last, name=column, meaning=f"best {last.meaning}", short=f"best {last.meaning}")
    if budget and (whole := DECLARED.get("simulated_time" if name == "time" else name)) is not None:
        within = "within the budget" if budget == "budget" else f"within {budget}"
        meaning = f"{_SPENT.get(name, whole.meaning)} {within}"
        return replace(whole, name=column, meaning=meaning, short=meaning, short_unit="")
    name, _, player = column.rpartition("_")
    if column not in DECLARED and player.isdigit() and name in PLAYER_NUMBERS:
        metric = PLAYER_NUMBERS[name]
        meaning = f"{metric.meaning} of player {player}"
        predicts = metric.predicts and f"{metric.predicts}_{player}"
        return replace(metric, name=column, meaning=meaning, short="", predicts=predicts)
    return DECLARED.get(column)


def is_prediction(column: str) -> bool:
    """Returns whether a column holds the values that theory predicts for a measured column."""
    return predicted_column(column) is not None


def predicted_column(column: str) -> str | None:
    """Returns the measured column whose values a column predicts, or None if it is no prediction.

    >>> predicted_column("predicted_frechet_all_1"), predicted_column("frechet_all_1")
    ('frechet_all_1', None)
    """
    metric = declaration_of(column)
    return None if metric is None else metric.predicts
