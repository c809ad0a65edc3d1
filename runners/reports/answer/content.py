"""The answer of a run, and its wording."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from ....agents.metrics.gains import Rows
from ...evaluation.quality.constant_answer import constant_sentence
from ...evaluation.quality.gain_summary import ROWS, verdict_phrase
from ...evaluation.quality.player_scores import Training
from ...evaluation.wording import NAT_IN_BITS
from ...plain_values import finite
from .comparisons import MetricComparison

_SHORT_ROWS: Final[Mapping[Rows, str]] = {"test": "test", "pooled": "all held-out", "held_out": "own held-out"}

PHRASES: Final[Mapping[Training, str]] = {
    "played": "with the exchange",
    "alone": "alone",
    "before exchange": "before it",
    "no budget": "without a privacy budget",
    "pooled": "with pooled data",
    "constant": "for a constant answer",
}

_HEADS: Final = ("metric", "rows", *PHRASES, "gained", "lost", "players")

_HEADINGS: Final = {"played": "exchange"}
"""The headings that differ from the stored name of their kind of training."""


@dataclass(frozen=True)
class Answer:
    """Whether the exchange helped, what it cost, and whether theory agrees.

    Arguments:
        comparisons: the game against its baselines, the most important first. It is empty if nothing was scored.
        status: sentences on how the run ended, or on its progress.
        facts: short texts by title, such as `cost` and `theory`.
        missing: sentences on the players that the first comparison leaves out, or that it cannot compare.
        titles: the name of each player with that of its site, by player.
    """

    comparisons: Sequence[MetricComparison]
    status: str
    facts: Mapping[str, str]
    missing: str = ""
    titles: Mapping[str, str] = field(default_factory=dict)

    @property
    def lead(self) -> str:
        """The opening sentence, which states the first comparison, or else the status.

        The `constant_note` comes next, because the terminal may cut the end. The RMSE follows R², and the AUC follows
        accuracy if it shows gains or losses that accuracy misses. Losses on the players' own rows come last.
        """
        if not self.comparisons:
            return self.status
        first = self.comparisons[0]
        sentences = [f"Mean {first.name} on {rows_phrase(first.rows)}: {_result_phrase(first)}."]
        sentences += [self.constant_note, self.missing]
        for other in self.comparisons[1:]:
            if other.metric == "auc" and _adds_verdict(other, first):
                sentences.append(f"By AUC: {_result_phrase(other)}.")
            elif other.metric == "rmse" and other.rows == first.rows:
                sentences.append(f"Mean RMSE: {_values_phrase(other)}.")
            elif other.rows == "held_out" != first.rows and len(other.lost) > len(first.lost):
                sentences.append(f"On their own rows, {len(other.lost):,} lost.")
        return " ".join(filter(None, sentences))

    @property
    def constant_note(self) -> str:
        """The sentence on a constant answer, which is empty if the first comparison cannot mislead without it."""
        for one in self.comparisons:
            first = self.comparisons[0]
            is_rare = (first.metric, one.metric) == ("auc", "accuracy")
            if one.rows == first.rows and one.constant is not None and (is_rare or one.is_constant_close):
                return constant_sentence(one.metric, one.means["played"], one.constant)
        return ""

    @property
    def unit_note(self) -> str:
        """The note that explains a loss in nats, which is empty if no comparison has one."""
        if not any(one.metric == "log_likelihood" for one in self.comparisons):
            return ""
        return f"The loss in nats is the negative log-likelihood ({NAT_IN_BITS})."

    @property
    def lines(self) -> dict[str, str]:
        """The texts below the table, by title."""
        if not self.comparisons:
            return dict(self.facts)
        return {**self.facts, "status": self.status.replace(f" {self.missing}", "") if self.missing else self.status}

    @property
    def columns(self) -> dict[str, list[str]]:
        """The cells of the table of comparisons, by heading. Empty columns are left out."""
        lines = [_cells(comparison) for comparison in self.comparisons]
        heads = [head for head in _HEADS if any(head in line for line in lines)]
        if "alone" in heads and "before exchange" in heads:
            heads.remove("before exchange")
        needs_constant = self.constant_note or any(one.is_constant_close for one in self.comparisons)
        if "constant" in heads and not needs_constant:
            heads.remove("constant")
        return {_HEADINGS.get(head, head): [line.get(head, "–") for line in lines] for head in heads}

    @property
    def pooled(self) -> dict[str, dict[str, float | None]]:
        """The mean scores of the model of the pooled rows for JSON, by kind of rows and metric."""
        means: dict[str, dict[str, float | None]] = {}
        for one in self.comparisons:
            if "pooled" in one.means:
                means.setdefault(one.rows, {})[one.metric] = finite(one.means["pooled"])
        return means


def rows_phrase(rows: Rows) -> str:
    """Describes a kind of rows in a sentence whose subject is not the players."""
    return ROWS[rows].replace("their", "the players'")


def _adds_verdict(other: MetricComparison, first: MetricComparison) -> bool:
    """Returns whether more players gained, or more lost, by another metric on the same rows."""
    more_gained = len(other.gained) > len(first.gained)
    more_lost = len(other.lost) > len(first.lost)
    return other.rows == first.rows and (more_gained or more_lost)


def _result_phrase(comparison: MetricComparison) -> str:
    values = _values_phrase(comparison)
    if "alone" not in comparison.means:
        return values
    counts = {"players": comparison.players, "gained": comparison.gained, "lost": comparison.lost}
    return f"{values}; {verdict_phrase(counts, named=False)}"


def _values_phrase(comparison: MetricComparison) -> str:
    return ", ".join(_value_phrase(comparison, training) for training in comparison.means)


def _value_phrase(comparison: MetricComparison, training: Training) -> str:
    text = comparison.text(training)
    repeats_unit = comparison.unit == "%"
    if comparison.unit and (training == "played" or repeats_unit):
        text += f" {comparison.unit}"
    return f"{text} {PHRASES[training]}"


def _cells(comparison: MetricComparison) -> dict[str, str]:
    cells = {"metric": comparison.name, "rows": _SHORT_ROWS[comparison.rows], "players": f"{comparison.players:,}"}
    if comparison.unit:
        cells["metric"] += f" ({comparison.unit.replace(' per ', '/')})"
    for training in comparison.means:
        cells[training] = comparison.text(training)
    if comparison.constant is not None:
        cells["constant"] = comparison.text("constant")
    if "alone" in comparison.means:
        cells["gained"] = f"{len(comparison.gained):,}"
        cells["lost"] = f"{len(comparison.lost):,}"
    return cells
