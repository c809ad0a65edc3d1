"""The layout of the chart of each player's score, alone and with the exchange. `pages/score_chart.html` draws it."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from matplotlib.ticker import MaxNLocator

from ....agents.metrics.declaration import Heading
from ....agents.metrics.gains import LOSSES
from ....topology._support.values.blocks import blocks_of
from ....topology._support.values.mappings import only, without
from ...answers.content import PHRASES, Answer, constant_note, rows_phrase
from ...answers.scores.comparisons import MetricComparison
from ...answers.scores.gain_sentences import POPULATIONS
from ...runs.record_tables.records import evenly_spaced
from ...scoring.player_scores import Training

_MOST_PLAYERS: Final = 100

_PANEL_LINES: Final = 12
"""The number of players above which the chart is sorted, and divided into panels that stand side by side."""

_MOST_PANELS: Final = 4

_LEGEND: Final[dict[Training, str]] = {**PHRASES, "constant": "a constant answer"}

_LOWEST_R2: Final = -1.0
"""R² has no lower bound, so one very poor model could hide all other differences. The axis ends here."""

_BEST: Final = {"accuracy": 100.0, "auc": 1.0, "r2": 1.0}
"""The best possible scores, beyond which the axis has no labels."""

_FAR: Final = 3.0
"""A constant answer is not drawn if it is clearly worse, and would stretch the axis by more than this factor."""

_Values = Mapping[str, Mapping[Training, float]]
"""The finite scores in the displayed unit, by player and kind of training."""


@dataclass(frozen=True)
class ChartLine:
    """The scores of one player.

    Arguments:
        places: the position of each mark, in per cent of the axis.
        texts: the formatted scores.
        verdict: `gained`, `lost` or `unclear`.
    """

    title: str
    places: Mapping[Training, float]
    texts: Mapping[Training, str]
    verdict: str

    @property
    def description(self) -> str:
        """All scores in words, for screen readers and tooltips."""
        scores = ", ".join(f"{text} {PHRASES[training]}" for training, text in self.texts.items())
        return f"{self.title}: {scores}" + ("" if self.verdict == "unclear" else f"; {self.verdict}")


@dataclass(frozen=True)
class ScoreChart:
    """A dot plot with a line for each player. All panels have the same axis.

    Arguments:
        baseline: the kind of training at which the line to each player's score starts.
        legend: the description of each kind of mark.
        ticks: the position of each label of the axis, in per cent.
    """

    title: str
    caption: str
    baseline: Training
    legend: Mapping[Training, str]
    ticks: Mapping[str, float]
    panels: Sequence[Sequence[ChartLine]]


def score_charts(answer: Answer) -> list[ScoreChart]:
    """Lays out the main comparison of each population that has a finite score."""
    comparisons = filter(None, (*answer.comparisons[:1], answer.other_population))
    charts = [_chart(answer, comparison) for comparison in comparisons]
    return [chart for chart in charts if chart is not None]


def _chart(answer: Answer, comparison: MetricComparison) -> ScoreChart | None:
    values = _finite_values(comparison, _shown_players(comparison))
    if not any("played" in scores for scores in values.values()):
        return None
    notes = _order_notes(comparison)
    on_same_rows = [one for one in answer.scores if one.rows == comparison.rows]
    if not constant_note(on_same_rows) and _is_constant_far(values):
        values = _without_constant(values)
        notes.append(f"A constant answer scores {comparison.text('constant')} on average, and is not drawn.")
    if comparison.metric == "r2" and _range(values)[0] < _LOWEST_R2:
        values = {player: {k: max(v, _LOWEST_R2) for k, v in scores.items()} for player, scores in values.items()}
        notes.append(f"Scores below {_LOWEST_R2:g} are drawn at {_LOWEST_R2:g}.")

    axis = _Axis.around(*_range(values))
    lines = [
        _line(answer, comparison, player, {k: axis.place(v) for k, v in scores.items()})
        for player, scores in values.items()
    ]
    if any(line.verdict != "unclear" for line in lines):
        notes.append("▲ marks a significant gain, and ▼ a significant loss.")
    drawn = {training for line in lines for training in line.places}
    return ScoreChart(
        f"For {POPULATIONS[comparison.rows]}",
        " ".join([_subject(comparison), *notes]),
        comparison.baseline,
        only(_LEGEND, drawn),
        axis.ticks(6 if len(lines) <= _PANEL_LINES else 4, _BEST.get(comparison.metric, math.inf)),
        _panels(lines),
    )


@dataclass(frozen=True)
class _Axis:
    low: float
    high: float

    @staticmethod
    def around(low: float, high: float) -> _Axis:
        margin = max(0.06 * (high - low), 0.005 * abs(high), 0.005)
        return _Axis(low - margin, high + margin)

    def place(self, value: float) -> float:
        return round(100 * (value - self.low) / (self.high - self.low), 2)

    def ticks(self, most: int, limit: float) -> dict[str, float]:
        values = MaxNLocator(most, steps=[1, 2, 5, 10]).tick_values(self.low, self.high)
        rounded = [round(float(value), 9) for value in values]
        return {f"{value:zg}": self.place(value) for value in rounded if self.low <= value <= min(self.high, limit)}


def _shown_players(comparison: MetricComparison) -> list[str]:
    """Returns the players in their order. Many are sorted and thinned, which keeps the best and the worst."""
    players = list(comparison.scores)
    if len(players) <= _PANEL_LINES:
        return players

    def gain(player: str) -> float:
        scores = comparison.scores[player]
        difference = scores["played"] - scores.get(comparison.baseline, 0.0)
        if math.isnan(difference):
            return -math.inf
        return -difference if comparison.metric in LOSSES else difference

    players.sort(key=gain, reverse=True)
    return [players[k] for k in evenly_spaced(len(players), _MOST_PLAYERS)]


def _order_notes(comparison: MetricComparison) -> list[str]:
    notes = []
    if comparison.players > _PANEL_LINES:
        notes.append(f"Players are sorted by their {'gain' if comparison.baseline in comparison.means else 'score'}.")
    if comparison.players > _MOST_PLAYERS:
        notes.append(f"{_MOST_PLAYERS} of {comparison.players:,} are shown, evenly spaced from the first to the last.")
    return notes


def _finite_values(comparison: MetricComparison, players: Sequence[str]) -> _Values:
    factor = comparison.display.factor
    return {
        player: {k: factor * v for k, v in comparison.scores[player].items() if math.isfinite(v)} for player in players
    }


def _without_constant(values: _Values) -> _Values:
    return {player: without(scores, "constant") for player, scores in values.items()}


def _range(values: _Values) -> tuple[float, float]:
    numbers = [value for scores in values.values() for value in scores.values()]
    return min(numbers), max(numbers)


def _is_constant_far(values: _Values) -> bool:
    low, high = _range(_without_constant(values))
    lowest, highest = _range(values)
    return highest - lowest > _FAR * (high - low) > 0


def _line(answer: Answer, comparison: MetricComparison, player: str, places: Mapping[Training, float]) -> ChartLine:
    verdict = "unclear"
    if player in comparison.gained:
        verdict = "gained"
    elif player in comparison.lost:
        verdict = "lost"
    texts = {training: comparison.display.text(value) for training, value in comparison.scores[player].items()}
    return ChartLine(answer.titles.get(player, player), places, texts, verdict)


def _subject(comparison: MetricComparison) -> str:
    score = Heading(comparison.name, comparison.unit)
    return f"Each player's {score} on {rows_phrase(comparison.rows)}; {comparison.display.better} is better."


def _panels(lines: Sequence[ChartLine]) -> list[Sequence[ChartLine]]:
    count = min(_MOST_PANELS, math.ceil(len(lines) / _PANEL_LINES))
    length = math.ceil(len(lines) / count)
    return blocks_of(lines, length)
