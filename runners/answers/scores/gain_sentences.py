"""The sentences on which players gained or lost over training alone."""

from collections.abc import Mapping, Sequence
from typing import Final, cast

from ....agents.metrics.gains import Metric, Rows
from ....topology._support.values.mappings import by_key
from ....topology.graph import first_names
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

    They cover both populations, each by its first metric, and begin with the one that the players care about.
    """
    compared = by_key((one.rows, one) for one in scores if "alone" in one.means)
    if not compared:
        return ""
    order = rows_by_importance(cares_about or "own")
    first, *others = (compared[rows][0] for rows in order if rows in compared)

    sentences = []
    if cares_about and POPULATIONS[first.rows] != POPULATIONS[order[0]]:
        whose = "their own" if cares_about == "own" else "everybody's"
        sentences.append(f"The players care about {whose} distribution, on which no gain was measured.")
    metric = METRICS[cast("Metric", first.metric)]
    population = population_phrase(first.rows)
    sentences.append(f"Compared with training alone, by {metric} for {population}, {verdict_phrase(first, titles)}.")
    for one in others:
        by_metric = "" if one.metric == first.metric else f" by {METRICS[cast('Metric', one.metric)]}"
        sentences.append(f"For {population_phrase(one.rows)}, {verdict_phrase(one)}{by_metric}.")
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
