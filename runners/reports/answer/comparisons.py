"""Compares the game with its baselines, as means over the same players on the same rows."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from ....agents.metrics.gains import Rows
from ...evaluation.quality.gain_summary import rows_by_importance
from ...evaluation.quality.player_scores import PlayerScore, Training


class _Display(NamedTuple):
    name: str
    unit: str
    factor: float
    spec: str


_METRICS: Final = {
    "accuracy": _Display("accuracy", "%", 100, ".1f"),
    "auc": _Display("AUC", "", 1, ".3f"),
    "bits_per_byte": _Display("loss", "bits per byte", 1, ".3f"),
    "log_likelihood": _Display("loss", "nats per row", -1, ".4g"),
}
"""How each metric is shown, the most important first."""

_ByTraining = Mapping[Training, Mapping[str, PlayerScore]]


@dataclass(frozen=True)
class MetricComparison:
    """One metric on one kind of rows.

    Arguments:
        means: the mean score of each kind of training. It always has `played`.
        players: the number of players over which every mean is taken.
        gained, lost: the players whose difference from training alone is significant.
    """

    rows: Rows
    metric: str
    means: Mapping[Training, float]
    players: int
    gained: tuple[str, ...]
    lost: tuple[str, ...]

    @property
    def name(self) -> str:
        """The name of the metric for readers."""
        return _METRICS[self.metric].name

    @property
    def unit(self) -> str:
        """The unit of `text`, which may be empty."""
        return _METRICS[self.metric].unit

    def text(self, training: Training) -> str:
        """Formats a mean without its unit."""
        if training not in self.means:
            return "–"
        display = _METRICS[self.metric]
        value = display.factor * self.means[training]
        return format(value, display.spec) if math.isfinite(value) else "not finite"


def main_comparisons(scores: Iterable[PlayerScore], cares_about: str | None) -> list[MetricComparison]:
    """Returns the comparisons that answer whether the exchange helped, the most important first.

    These are all metrics on the rows that the players care about, and the first metric on each other kind of rows,
    because a player can gain on everybody's rows and lose on its own.
    """
    grouped: dict[tuple[Rows, str], dict[Training, dict[str, PlayerScore]]] = defaultdict(dict)
    for score in scores:
        grouped[score.rows, score.metric].setdefault(score.training, {})[score.player] = score
    chosen: list[MetricComparison] = []
    for rows in rows_by_importance(cares_about):
        metrics = [metric for metric in _METRICS if "played" in grouped[rows, metric]]
        found = [_compare(rows, metric, grouped[rows, metric]) for metric in metrics]
        found.sort(key=lambda comparison: "alone" not in comparison.means)
        chosen += found[:1] if chosen else found
    return chosen


def _compare(rows: Rows, metric: str, scores: _ByTraining) -> MetricComparison:
    """Averages over the players that have a baseline, or over all players if none has one."""
    game = scores["played"]
    baseline: Training = "alone" if "alone" in scores else "before exchange"
    players = [player for player in game if player in scores.get(baseline, ())] or list(game)
    shown: tuple[Training, ...] = ("played", baseline, "pooled")
    complete = [training for training in shown if scores.get(training, {}).keys() >= set(players)]
    return MetricComparison(
        rows,
        metric,
        means={training: _mean([scores[training][player] for player in players]) for training in complete},
        players=len(players),
        gained=tuple(player for player in players if game[player].verdict == "gained"),
        lost=tuple(player for player in players if game[player].verdict == "lost"),
    )


def _mean(scores: list[PlayerScore]) -> float:
    return sum(math.nan if score.value is None else score.value for score in scores) / len(scores)
