"""The answer of a run, and its wording."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

from ...agents.metrics.gains import Rows
from ...topology._support.phrases import briefly
from ..plain_values import finite
from ..scoring.gain_summary import ROWS, rows_by_importance
from ..scoring.player_scores import Training
from .scores.comparisons import DISPLAYS, MetricComparison
from .scores.gain_sentences import POPULATIONS, SHORT_ROWS, gain_headline, population_phrase, verdict_phrase
from .wording import NAT_IN_BITS, NATS_NOTE, REGRET_NOTE, unit_notes

PHRASES: Final[Mapping[Training, str]] = {
    "played": "with the exchange",
    "alone": "alone",
    "before exchange": "before it",
    "no budget": "without a privacy budget",
    "pooled": "with pooled data",
    "constant": "for a constant answer",
}

_HEADS: Final = ("metric", "rows", *PHRASES, "gained", "lost", "players")

_GAIN_HEADS: Final = ("metric", "rows", "mean gain", "worst (player)", "alone with noise")

GAIN_NOTE: Final = "A gain has the unit of its score, and is positive if the exchange improved the score."

_HEADINGS: Final = {"played": "exchange"}
"""The headings that differ from the stored name of their kind of training."""


@dataclass(frozen=True)
class Answer:
    """Whether the exchange helped, what it cost, and whether theory agrees.

    Arguments:
        scores: the game against its baselines, the most important first. It is empty if nothing was scored.
        status: sentences on how the run ended, or on its progress.
        facts: short texts by title, such as `cost` and `theory`.
        missing: sentences on the players that the first comparison leaves out, or that it cannot compare.
        titles: the name of each player with that of its site, by player.
        details: further texts by title, such as `speed`, which a short summary leaves out.
        gain: the section `gain` of the summary.
        warnings: the warnings about privacy budgets, rejected messages and unchecked copies.
        diagnosed: the warnings of the diagnosis, for which the report has sections of its own.
        pooled_distance: the text on the distance to the pooled data, if it leads because nothing is predicted.
        sources: the text on the shares of the sources that follows it.
        ending: the beginning of the `status`, which says how the run ended.
    """

    scores: Sequence[MetricComparison]
    status: str
    facts: Mapping[str, str]
    missing: str = ""
    titles: Mapping[str, str] = field(default_factory=dict)
    details: Mapping[str, str] = field(default_factory=dict)
    gain: Mapping[str, Any] = field(default_factory=dict)
    warnings: Sequence[str] = ()
    diagnosed: Sequence[str] = ()
    pooled_distance: str = ""
    sources: str = ""
    ending: str = ""

    @cached_property
    def comparisons(self) -> list[MetricComparison]:
        """The scores that answer whether the exchange helped.

        These are all metrics on the rows that the players care about, and the first metric on each other kind of rows,
        because a player can gain on everybody's rows and lose on its own.
        """
        chosen: list[MetricComparison] = []
        for one in self.scores:
            if one.rows == self.scores[0].rows or one.rows != chosen[-1].rows:
                chosen.append(one)
        return chosen

    @property
    def other_population(self) -> MetricComparison | None:
        """The main comparison for the population that the first one does not describe.

        It is None unless it can be compared with training alone, or with the first score.
        """
        for one in self.comparisons[1:]:
            first = self.comparisons[0]
            is_comparable = "alone" in one.means or one.metric == first.metric
            if POPULATIONS[one.rows] != POPULATIONS[first.rows] and is_comparable:
                return one
        return None

    @property
    def lead(self) -> str:
        """The `opening` as one paragraph."""
        return " ".join(self.opening)

    @property
    def opening(self) -> list[str]:
        """The first sentences, of which the very first is the headline of a report.

        It states the `pooled_distance`, or else the first comparison, or else how the run ended.
        """
        if self.pooled_distance:
            sources = self.sources and f"{self.sources[0].upper()}{self.sources[1:]}."
            sentences = [f"Distance to the pooled data: {self.pooled_distance}.", sources, self.missing]
        elif self.comparisons:
            sentences = self._score_sentences()
        else:
            sentences = [self.ending, self.status.removeprefix(self.ending).strip()]
        return [sentence for sentence in sentences if sentence]

    def _score_sentences(self) -> list[str]:
        """States the first comparison, the `constant_note`, further metrics and the other population.

        The RMSE follows R², and the AUC follows accuracy if it shows gains or losses that accuracy misses.
        """
        first = self.comparisons[0]
        sentences = [f"Mean {first.name} for {population_phrase(first.rows)}: {result_phrase(first)}."]
        sentences += [constant_note(self.scores), self.missing]
        for other in self.comparisons[1:]:
            adds_verdict = len(other.gained) > len(first.gained) or len(other.lost) > len(first.lost)
            if other.metric == "auc" and other.rows == first.rows and adds_verdict:
                sentences.append(f"By AUC: {result_phrase(other)}.")
            elif other.metric == "rmse" and other.rows == first.rows:
                sentences.append(f"Mean RMSE: {_values_phrase(other)}.")
        if self.other_population is not None:
            sentences.append(_population_sentence(self.other_population))
        return [sentence for sentence in sentences if sentence]

    @property
    def unit_note(self) -> str:
        """The note that explains a loss in nats, which is empty if no comparison has one."""
        if not any(one.metric == "log_likelihood" for one in self.comparisons):
            return ""
        return f"The loss in nats is the negative log-likelihood ({NAT_IN_BITS})."

    @property
    def lines(self) -> dict[str, str]:
        """The texts below the table, by title."""
        return {**self.facts, "status": self.status} if self.scores or self.pooled_distance else dict(self.facts)

    @property
    def warning_lines(self) -> dict[str, str]:
        """Each warning once, by title. Several warnings are numbered."""
        warnings = list(dict.fromkeys([*self.diagnosed, *self.warnings]))
        if len(warnings) == 1:
            return {"warning": warnings[0]}
        return {f"warning {number}": text for number, text in enumerate(warnings, 1)}

    @property
    def brief_lines(self) -> dict[str, str]:
        """The texts that follow the `lead` in the terminal and in `print(run)`, by title. Convergence comes first."""
        texts = {"status": "", "theory": "", **self.lines, **self.warning_lines}
        lines = {title: briefly(text) for title, text in texts.items()}
        if not self.pooled_distance:
            in_lead = filter(None, (*self.comparisons[:1], self.other_population))
            lines["note"] = "; ".join(unit_notes(one.unit for one in in_lead))
        elif self.comparisons and self.comparisons[0].metric == "perplexity":
            lines["scores"] = " ".join(self._score_sentences())
        return {title: text for title, text in lines.items() if text}

    def details_note(self, scores: Sequence[MetricComparison] = ()) -> str:
        """Returns the note on the terms in the `details`, and in the scores that are shown with them, if any."""
        if "regret" in self.details:
            return f"{NATS_NOTE}; {REGRET_NOTE}"
        return "; ".join(unit_notes(one.unit for one in scores))

    @property
    def gain_sentences(self) -> str:
        """The sentences that name the players that gained or lost."""
        return gain_headline(self.scores, self.gain.get("cares_about"), self.titles)

    @property
    def gain_columns(self) -> dict[str, list[str]]:
        """The cells of the table of gains by heading, in the units of the scores. See `GAIN_NOTE`."""
        return _columns(list(_gain_lines(self.gain, self.titles)), _GAIN_HEADS)

    @property
    def pooled(self) -> dict[str, dict[str, float | None]]:
        """The mean scores of the model of the pooled rows for JSON, by kind of rows and metric."""
        means: dict[str, dict[str, float | None]] = {}
        for one in self.comparisons:
            if "pooled" in one.means:
                means.setdefault(one.rows, {})[one.metric] = finite(one.means["pooled"])
        return means


def score_columns(scores: Sequence[MetricComparison]) -> dict[str, list[str]]:
    """Returns the cells of a table of scores by heading."""
    columns = _columns([_cells(one) for one in scores], _HEADS)
    if "alone" in columns:
        columns.pop("before exchange", None)
    if not constant_note(scores) and not any(one.is_constant_close for one in scores):
        columns.pop("constant", None)
    return columns


def constant_note(scores: Sequence[MetricComparison], *, names_rows: bool = False) -> str:
    """Returns the sentence on a constant answer, which is empty if the first score cannot mislead without it."""
    for one in scores:
        is_rare = (scores[0].metric, one.metric) == ("auc", "accuracy")
        if one.rows == scores[0].rows and one.constant is not None and (is_rare or one.is_constant_close):
            answer = "commonest class" if one.metric == "accuracy" else "mean"
            score = f"{one.text('constant')} {one.unit}".strip()
            where = f" on {rows_phrase(one.rows)}" if names_rows else ""
            game = _value_phrase(one, "played")
            return f"Always answering the {answer} has an {one.name} of {score}{where}, against {game}."
    return ""


def rows_phrase(rows: Rows) -> str:
    """Describes a kind of rows in a sentence whose subject is not the players."""
    return "the players' own held-out rows" if rows == "held_out" else ROWS[rows]


def result_phrase(comparison: MetricComparison) -> str:
    """States the mean scores, and how many players gained or lost."""
    values = _values_phrase(comparison)
    if "alone" not in comparison.means:
        return values
    return f"{values}; {verdict_phrase(comparison)}"


def _population_sentence(other: MetricComparison) -> str:
    """States the result for the other population briefly, because the table has the rest."""
    values = [_value_phrase(other, training) for training in other.means if training in ("played", other.baseline)]
    losses = f"; {len(other.lost):,} lost" if other.lost else ""
    return f"Mean {other.name} for {POPULATIONS[other.rows]}: {', '.join(values)}{losses}."


def _values_phrase(comparison: MetricComparison) -> str:
    return ", ".join(_value_phrase(comparison, training) for training in comparison.means)


def _value_phrase(comparison: MetricComparison, training: Training) -> str:
    text = comparison.text(training)
    repeats_unit = comparison.unit == "%"
    if comparison.unit and (training == "played" or repeats_unit):
        text += f" {comparison.unit}"
    return f"{text} {PHRASES[training]}"


def _cells(comparison: MetricComparison) -> dict[str, str]:
    cells: dict[str, str] = {
        "metric": comparison.display.heading,
        "rows": SHORT_ROWS[comparison.rows],
        "players": f"{comparison.players:,}",
        **{training: comparison.text(training) for training in comparison.means},
    }
    if comparison.constant is not None:
        cells["constant"] = comparison.text("constant")
    if "alone" in comparison.means:
        cells["gained"] = f"{len(comparison.gained):,}"
        cells["lost"] = f"{len(comparison.lost):,}"
    return cells


def _gain_lines(gain: Mapping[str, Any], titles: Mapping[str, str]) -> Iterator[dict[str, str]]:
    for rows in rows_by_importance(gain.get("cares_about")):
        for metric, display in DISPLAYS.items():
            values = (gain.get(rows) or {}).get(metric)
            if values is None:
                continue
            error = "" if values["error"] is None else f" ± {display.gain_text(values['error'], '.2g')}"
            worst = titles.get(values["worst_player"], values["worst_player"])
            cells = {
                "metric": display.heading if display.better == "higher" else f"reduction in {display.heading}",
                "rows": SHORT_ROWS[rows],
                "mean gain": display.gain_text(values["mean"]) + error,
                "worst (player)": f"{display.gain_text(values['worst'])} ({worst:.16})",
            }
            if (noisy := values.get("alone_with_noise")) is not None:
                cells["alone with noise"] = display.text(noisy)
            yield cells


def _columns(lines: Sequence[Mapping[str, str]], heads: Sequence[str]) -> dict[str, list[str]]:
    """Turns the lines of a table into its columns, and leaves out empty ones."""
    used = [head for head in heads if any(head in line for line in lines)]
    return {_HEADINGS.get(head, head): [line.get(head, "–") for line in lines] for head in used}
