"""The scores of a constant answer, which ignores all inputs.

The answer is the commonest class of the scored rows, or their mean for a numeric target. No other constant scores
better on these rows. Its accuracy is also known as the no-information rate.

A player may hold out so few rows that their commonest class is nearly always right. On these rows, the answer is
therefore the commonest class of the player's training rows.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from statistics import fmean

import numpy as np

from ...agents.metrics.gains import Rows
from ...agents.metrics.scoring.pooled_rows import pooled_held_out
from ...agents.metrics.scoring.regression import predictable_parts
from ...games import Batch, Game
from ...games.checks.personal_scope import has_personal
from ...games.specs.task import personal_label
from ...games.variables.variable import is_numeric_scalar
from ..engines.measurements import Measurements
from ..evaluation.player_outcome import PlayerOutcome
from .honest_scores import honest

_CLOSE = 0.05
"""The largest advantage in accuracy or R² at which a model is close to a constant answer."""

_DOMINANT = 0.8
"""The share of one of two classes from which the other class is rare."""


def constant_metrics(parts: Sequence[Batch], label: str | None, training: Sequence[Batch] = ()) -> dict[str, float]:
    """Returns the metrics of a constant answer on the rows that models are scored on: those with label and inputs.

    The class is chosen on the `training` rows if any of them has a label, and otherwise on the scored rows.
    """
    labelled = predictable_parts(parts, label)
    if label is None or not labelled or (variable := labelled[0].space[label]).shape:
        return {}
    values = np.concatenate([part[label] for part in labelled])
    if is_numeric_scalar(variable):
        scale = 1.0 if variable.units is None else variable.units.deviation
        # Subtracting one value makes the deviation of equal values exactly 0.
        return {"r2": 0.0, "rmse": float(scale * (values - float(values[0])).std())}
    known = [part[label] for part in training if part and label in part.space.names]
    classes, counts = np.unique(np.concatenate(known or [values]), return_counts=True)
    metrics = {"accuracy": float(np.mean(values == classes[counts.argmax()]))}
    if variable.categories == 2:
        metrics["auc"] = 0.5
    return metrics


def with_constant_answers(
    players: Sequence[PlayerOutcome], game: Game, measurements: Measurements
) -> Iterator[PlayerOutcome]:
    """Yields the players with the scores of a constant answer on those of their rows that the driver has."""
    only_personal = has_personal(game)
    on_pool = cache(partial(constant_metrics, pooled_held_out(game)))
    on_test: dict[int, dict[str, float]] = {}  # Thousands of players may share one test set.
    for player in players:
        spec = game.specs[player.player]
        if spec.commons or (only_personal and spec.personal is None):
            yield player
            continue
        label = personal_label(spec)
        by_rows: dict[Rows, dict[str, float]] = {"held_out": constant_metrics(spec.holdout_parts, label, spec.parts)}
        test = measurements.test_of(player.player)
        if test is None:
            by_rows["pooled"] = on_pool(label)
        else:
            if id(test) not in on_test:
                on_test[id(test)] = constant_metrics([test] if isinstance(test, Batch) else test, measurements.label)
            by_rows["test"] = on_test[id(test)]
        known = {rows: metrics for rows, metrics in by_rows.items() if metrics}
        yield replace(player, constant_answer=known) if known else player


def constant_means(players: Sequence[PlayerOutcome]) -> dict[Rows, dict[str, float]] | None:
    """Returns the section `constant_answer` of a summary: means over the honest players present at the end."""
    values: dict[Rows, dict[str, list[float]]] = {}
    for player in (one for one in honest(players) if one.present):
        for rows, metrics in (player.constant_answer or {}).items():
            for metric, value in metrics.items():
                values.setdefault(rows, {}).setdefault(metric, []).append(value)
    return {rows: {metric: fmean(each) for metric, each in values[rows].items()} for rows in values} or None


def has_rare_class(constant: Mapping[str, float]) -> bool:
    """Returns whether one of two classes is so rare that accuracy says little, given the `constant_metrics`."""
    return "auc" in constant and constant.get("accuracy", 0.0) >= _DOMINANT


def is_close(metric: str, played: float, constant: float) -> bool:
    """Returns whether a constant answer has nearly the accuracy or the R² of a model, or a better one."""
    return metric in ("accuracy", "r2") and played - constant <= _CLOSE
