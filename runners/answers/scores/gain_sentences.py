"""The sentences on which players gained or lost over training alone."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, cast

from ....agents.metrics.gains import Metric, Rows
from ....topology._support.values.mappings import by_key
from ....topology.graph import first_names, names_of
from ...scoring.gain_summary import METRICS, rows_by_importance
from .comparisons import MetricComparison

POPULATIONS: Final[Mapping[Rows, str]] = {
    "held_out": "each player's own population",
    "test": "the overall population",
    "pooled": "the overall population",
}
"""The population for which the models predict on each kind of rows."""

SHORT_ROWS: Final[Mapping[Rows, str]] = {"test": "test", "pooled": "all held-out", "held_out": "own held-out"}

_MOST_NAMED = 5


def gain_headline(scores: Sequence[MetricComparison], cares_about: str | None, titles: Mapping[str, str]) -> str:
    """Returns sentences that state which players gained or lost over training alone, or "" if no gain was measured.

    They cover both populations, each by its first metric, and begin with the one that the players care about. If a
    player has opposite verdicts on the two, a sentence first explains why.
    """
    compared = by_key((one.rows, one) for one in scores if "alone" in one.means)
    if not compared:
        return ""
    order = rows_by_importance(cares_about or "own")
    first, *others = (compared[rows][0] for rows in order if rows in compared)
    opposite = [one for one in others if {*first.gained} & {*one.lost} or {*first.lost} & {*one.gained}]

    sentences = []
    if cares_about and POPULATIONS[first.rows] != POPULATIONS[order[0]]:
        whose = "their own" if cares_about == "own" else "everybody's"
        sentences.append(f"The players care about {whose} distribution, on which no gain was measured.")
    opening = "Compared with training alone, by"
    if opposite:
        sentences.append("Compared with training alone, the result depends on whose data the players care about.")
        opening = "By"
    verdicts = verdict_phrase(first, titles)
    sentences.append(f"{opening} {_metric_name(first)} for {population_phrase(first.rows)}, {verdicts}.")
    sentences += _disagreements(compared[first.rows], titles)
    for one in others:
        however = " however," if one in opposite else ""
        metric = "" if one.metric == first.metric else f" by {_metric_name(one)}"
        sentences.append(f"For {population_phrase(one.rows)},{however} {verdict_phrase(one)}{metric}.")
        sentences += _disagreements(compared[one.rows], titles)
    return " ".join(sentences)


def population_phrase(rows: Rows) -> str:
    """Names a population, and the rows on which its predictions are scored."""
    return f"{POPULATIONS[rows]} ({SHORT_ROWS[rows]} rows)"


def verdict_phrase(comparison: MetricComparison, titles: Mapping[str, str] | None = None) -> str:
    """Returns a phrase such as `2 of 6 players gained (a, b), 1 lost (c) and 3 show no clear difference`.

    The players are named only if their `titles` are given.
    """
    total = comparison.players
    unclear = total - len(comparison.gained) - len(comparison.lost)
    groups = [
        ("gained", len(comparison.gained), comparison.gained),
        ("lost", len(comparison.lost), comparison.lost),
        (f"{'shows' if unclear == 1 else 'show'} no clear difference", unclear, ()),
    ]
    phrases: list[str] = []
    for verb, count, players in groups:
        if count == total:
            subject = {1: "the only compared player", 2: "both players"}.get(total, f"all {total:,} players")
            return f"{subject} {verb}"
        if count:
            names = f" ({first_names([titles[one] for one in players], _MOST_NAMED)})" if titles and players else ""
            phrases.append(f"{count:,}{'' if phrases else f' of {total:,} players'} {verb}{names}")
    return f"{', '.join(phrases[:-1])} and {phrases[-1]}"


def _disagreements(on_same_rows: Sequence[MetricComparison], titles: Mapping[str, str]) -> Iterator[str]:
    """Yields sentences on the players whose accuracy and log-likelihood changed significantly in opposite ways."""
    by_metric = {one.metric: one for one in on_same_rows}
    accuracy = by_metric.get("accuracy")
    likelihood = by_metric.get("log_likelihood")
    if accuracy is None or likelihood is None:
        return
    for players, opposite, phrase in (
        (accuracy.lost, set(likelihood.gained), "accuracy fell although log-likelihood rose"),
        (accuracy.gained, set(likelihood.lost), "accuracy rose although log-likelihood fell"),
    ):
        if names := [titles[player] for player in players if player in opposite]:
            yield f"For {names_of(names)}, {phrase}."


def _metric_name(comparison: MetricComparison) -> str:
    return METRICS[cast("Metric", comparison.metric)]
