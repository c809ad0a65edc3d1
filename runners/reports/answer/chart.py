"""The layout of the chart of each player's score, alone and with the exchange. `pages/score_chart.html` draws it."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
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
    return [chart for comparison in comparisons if (chart := _chart(answer, comparison))]


def _chart(answer: Answer, comparison: MetricComparison) -> ScoreChart | None:
    factor = comparison.display.factor
    values: _Values = {
        player: {training: factor * one for training, one in comparison.scores[player].items() if math.isfinite(one)}
        for player in _shown_players(comparison)
    }
    if not any("played" in scores for scores in values.values()):
        return None
    subject = Heading(comparison.name, comparison.unit)
    notes = [f"Each player's {subject} on {rows_phrase(comparison.rows)}; {comparison.display.better} is better."]
    if comparison.players > _PANEL_LINES:
        notes.append(f"{len(values)} of {comparison.players:,} are shown, from the most to the least improved.")
    trained = {player: without(scores, "constant") for player, scores in values.items()}
    on_same_rows = [one for one in answer.scores if one.rows == comparison.rows]
    if not constant_note(on_same_rows) and np.ptp(_numbers(values)) > _FAR * np.ptp(_numbers(trained)) > 0:
        values = trained
        notes.append(f"A constant answer scores {comparison.text('constant')} on average, and is not drawn.")
    lowest = min(_numbers(values))
    if comparison.metric == "r2" and lowest < _LOWEST_R2:
        lowest = _LOWEST_R2
        notes.append(f"Scores below {lowest:g} are drawn at {lowest:g}.")
    if comparison.gained or comparison.lost:
        notes.append("▲ marks a significant gain, and ▼ a significant loss.")

    highest = max(lowest, *_numbers(values))
    margin = max(0.06 * (highest - lowest), 0.005 * abs(highest), 0.005)
    low = lowest - margin
    high = highest + margin

    def place(value: float) -> float:
        return round(100 * (value - low) / (high - low), 2)

    lines = [
        ChartLine(
            answer.titles.get(player, player),
            {training: place(max(value, lowest)) for training, value in scores.items()},
            {training: comparison.display.text(value) for training, value in comparison.scores[player].items()},
            comparison.verdict(player),
        )
        for player, scores in values.items()
    ]
    ticks = np.round(MaxNLocator(6 if len(lines) <= _PANEL_LINES else 4, steps=[1, 2, 5, 10]).tick_values(low, high), 9)
    last_tick = min(high, _BEST.get(comparison.metric, high))
    panels = min(_MOST_PANELS, math.ceil(len(lines) / _PANEL_LINES))
    return ScoreChart(
        f"For {POPULATIONS[comparison.rows]}",
        " ".join(notes),
        comparison.baseline,
        only(_LEGEND, {training for line in lines for training in line.places}),
        {f"{tick:zg}": place(tick) for tick in ticks.tolist() if low <= tick <= last_tick},
        blocks_of(lines, math.ceil(len(lines) / panels)),
    )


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


def _numbers(values: _Values) -> list[float]:
    return [value for scores in values.values() for value in scores.values()]
