"""Compares the game with its baselines, as means over the same players on the same rows."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, Literal, NamedTuple

from ....agents.metrics.gains import Rows
from ....topology._support.values.mappings import without
from ...scoring.constant_answer import has_rare_class, is_close
from ...scoring.gain_summary import rows_by_importance
from ...scoring.player_scores import PlayerScore, Training
from ..wording import amount_text


class Display(NamedTuple):
    """How a metric is shown. `better` refers to the shown value, which is the score times `factor`."""

    name: str
    unit: str
    factor: float
    spec: str
    better: Literal["higher", "lower"] = "higher"
    short_unit: str = ""

    @property
    def heading(self) -> str:
        """The name with its unit, for a table."""
        return f"{self.name} ({self.short_unit or self.unit})" if self.unit else self.name

    def text(self, score: float) -> str:
        """Formats a score without its unit."""
        return _finite_text(self.factor * score, self.spec)

    def gain_text(self, gain: float | None, spec: str = "+.3g") -> str:
        """Formats a gain on the scale of the score. An improvement stays positive, and None stands for infinity."""
        return _finite_text(math.nan if gain is None else abs(self.factor) * gain, spec)


DISPLAYS: Final = {
    "accuracy": Display("accuracy", "%", 100, ".1f"),
    "auc": Display("AUC", "", 1, ".3f"),
    "r2": Display("R²", "", 1, "z.3f"),
    "rmse": Display("RMSE", "", 1, ".4g", "lower"),
    "perplexity": Display("perplexity", "per byte", 1, ".2f", "lower"),
    "bits_per_byte": Display("loss", "bits per byte", 1, ".3f", "lower", "bits/byte"),
    "log_likelihood": Display("loss", "nats per row", -1, ".4g", "lower", "nats/row"),
}
"""How each metric is shown, the most important first."""

_ByTraining = Mapping[Training, Mapping[str, PlayerScore]]


@dataclass(frozen=True)
class MetricComparison:
    """One metric on one kind of rows.

    Arguments:
        scores: the scores by player and kind of training. All players have the same kinds, including `played`. A score
            that was not finite may be NaN.
        gained, lost: the players whose difference from training alone is significant.
        unpaired: the scores of the players that the means leave out, because only others have a baseline.
    """

    rows: Rows
    metric: str
    scores: Mapping[str, Mapping[Training, float]]
    gained: tuple[str, ...]
    lost: tuple[str, ...]
    unpaired: Mapping[str, float] = field(default_factory=dict)

    @property
    def players(self) -> int:
        """The number of players over which every mean is taken."""
        return len(self.scores)

    @property
    def means(self) -> dict[Training, float]:
        """The mean score of each kind of trained model."""
        return without(self._means, "constant")

    @property
    def constant(self) -> float | None:
        """The mean score of a constant answer, or None if it is unknown."""
        return self._means.get("constant")

    @property
    def is_constant_close(self) -> bool:
        """Whether a constant answer is nearly as good as the game, or better."""
        return self.constant is not None and is_close(self.metric, self.means["played"], self.constant)

    @property
    def baseline(self) -> Training:
        """The kind of training with which the game is compared, if `means` has it."""
        return "alone" if "alone" in self._means else "before exchange"

    @property
    def display(self) -> Display:
        """How the metric is shown."""
        return DISPLAYS[self.metric]

    @property
    def name(self) -> str:
        """The name of the metric for readers."""
        return self.display.name

    @property
    def unit(self) -> str:
        """The unit of `text`, which may be empty."""
        return self.display.unit

    def verdict(self, player: str) -> str:
        """Returns `gained`, `lost` or `unclear`."""
        if player in self.gained:
            return "gained"
        return "lost" if player in self.lost else "unclear"

    def text(self, training: Training) -> str:
        """Formats a mean without its unit."""
        return self.display.text(self._means[training])

    @cached_property
    def _means(self) -> dict[Training, float]:
        each = list(self.scores.values())
        return {training: sum(scores[training] for scores in each) / len(each) for training in each[0]}


def all_comparisons(scores: Iterable[PlayerScore], cares_about: str | None) -> list[MetricComparison]:
    """Returns a comparison for each metric on each kind of rows, the most important first."""
    grouped: dict[tuple[Rows, str], dict[Training, dict[str, PlayerScore]]] = defaultdict(dict)
    for score in scores:
        grouped[score.rows, score.metric].setdefault(score.training, {})[score.player] = score
    chosen: list[MetricComparison] = []
    for rows in rows_by_importance(cares_about):
        metrics = [metric for metric in DISPLAYS if "played" in grouped[rows, metric]]
        found = [_compare(rows, metric, grouped[rows, metric]) for metric in metrics]
        if _auc_leads(found):
            found.sort(key=lambda comparison: comparison.metric != "auc")
        found.sort(key=lambda comparison: "alone" not in comparison.means)
        chosen += found
    return chosen


def _auc_leads(comparisons: Sequence[MetricComparison]) -> bool:
    """Returns whether a class is rare, and most players have an AUC, which needs rows of both classes."""
    constant = {one.metric: one.constant for one in comparisons if one.constant is not None}
    players = {one.metric: one.players for one in comparisons}
    return has_rare_class(constant) and 2 * players["auc"] > players["accuracy"]


def _compare(rows: Rows, metric: str, scores: _ByTraining) -> MetricComparison:
    """Averages over the players that have a baseline, or over all players if none has one."""
    game = scores["played"]
    baseline: Training = "alone" if "alone" in scores else "before exchange"
    players = [player for player in game if player in scores.get(baseline, ())] or list(game)
    paired = set(players)
    shown: tuple[Training, ...] = ("played", baseline, "no budget", "pooled", "constant")
    complete = [training for training in shown if scores.get(training, {}).keys() >= paired]
    return MetricComparison(
        rows,
        metric,
        scores={player: {training: _value(scores[training][player]) for training in complete} for player in players},
        gained=tuple(player for player in players if game[player].verdict == "gained"),
        lost=tuple(player for player in players if game[player].verdict == "lost"),
        unpaired={player: _value(game[player]) for player in game if player not in paired},
    )


def _value(score: PlayerScore) -> float:
    return math.nan if score.value is None else score.value


def _finite_text(value: float, spec: str) -> str:
    return amount_text(value, spec) if math.isfinite(value) else "not finite"
