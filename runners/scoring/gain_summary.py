"""The summary of the players' gains over training alone, as plain values."""

import math
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from ...agents.metrics.gains import CaresAbout, Gains, Metric, Rows
from ...topology._support.values.mappings import by_key
from ...topology.graph import names_of

if TYPE_CHECKING:
    from ..evaluation.player_outcome import PlayerOutcome

ROWS: Final[Mapping[Rows, str]] = {
    "held_out": "their own held-out rows",
    "test": "the test rows",
    "pooled": "the held-out rows of all players",
}
"""The kinds of rows on which gains over training alone are measured, with their descriptions.

The keys `gain.mean`, `gain.gained` and the like refer to the first of these kinds that a run has, whatever the players
care about.
"""


METRICS: Final[Mapping[Metric, str]] = {
    "r2": "R²",
    "rmse": "RMSE",
    "log_likelihood": "log-likelihood",
    "perplexity": "perplexity",
    "auc": "AUC",
    "accuracy": "accuracy",
}
"""The metrics in which gains are measured, with their display names.

One metric decides `gain.gained` and `gain.lost`. It is the metric that is available for the most players or, in a tie,
the metric that is listed first.
"""

_NOT_MEASURED = Gains(note="the run has no baseline; only the runners rounds, virtual and ray train one")


def summarise_gains(players: Sequence["PlayerOutcome"], cares_about: CaresAbout | None = None) -> dict[str, Any]:
    """Returns the section `gain` of a summary. The section covers the honest players that are present at the end.

    docs/reference/runs.md lists its keys.
    """
    counted = {str(p.player): p.gains for p in players if p.present and p.conduct is None}
    titled = {p.title: p.gains for p in players if str(p.player) in counted}
    summary: dict[str, Any] = {"note": _note(titled) if counted or not players else "no honest player is present"}
    if cares_about is not None:
        summary["cares_about"] = cares_about
    for rows in ROWS:
        by_metric = {metric: _over_players(counted, metric, rows) for metric in METRICS}
        summary[rows] = {metric: values for metric, values in by_metric.items() if values is not None} or None
    main = next((rows for rows in ROWS if summary[rows]), None)
    if main is None:
        return summary
    metric = max(summary[main], key=lambda metric: summary[main][metric]["players"])
    deciding, likelihood = summary[main][metric], summary[main].get("log_likelihood", {})
    return summary | {
        "rows": main,
        "metric": metric,
        "players": deciding["players"],
        **{verdict: len(deciding[verdict]) for verdict in ("gained", "lost")},
        **{key: likelihood.get(key) for key in ("mean", "error", "worst", "worst_player")},
        **{name: summary[main].get(name, {}).get("mean") for name in ("auc", "accuracy", "r2", "rmse")},
    }


def rows_by_importance(cares_about: str | None) -> tuple[Rows, ...]:
    """Returns all kinds of rows. Common rows come first, unless the players care about their own distribution."""
    if cares_about == "own":
        return ("held_out", "test", "pooled")
    return ("test", "pooled", "held_out")


def gains_as_json(gains: Gains | None) -> dict[str, dict[str, Any]] | None:
    """Returns a player's gains over training alone as plain values for JSON, or None if it has no gains.

    The result is keyed first by the rows on which a gain was measured (`held_out`, `test` or `pooled`), and then by the
    metric.
    """
    result: dict[str, dict[str, Any]] = {}
    for gain in () if gains is None else gains.measured:
        names = ("error", "verdict", "played", "alone", "alone_with_noise", "count")
        result.setdefault(gain.rows, {})[gain.metric] = {"gain": gain.value, **{n: getattr(gain, n) for n in names}}
    return result or None


def _over_players(players: Mapping[str, Gains | None], metric: Metric, rows: Rows) -> dict[str, Any] | None:
    """Summarises the players' gains over training alone, for one metric on one set of rows, such as the test rows.

    Players without this gain are left out. The result is None if no player has it.
    """
    each = {name: gain for name, gains in players.items() if gains is not None and (gain := gains.get(metric, rows))}
    if not each:
        return None
    worst = min(each, key=lambda name: each[name].value)
    errors = [gain.error for gain in each.values() if gain.error is not None]
    noisy = [gain.alone_with_noise for gain in each.values() if gain.alone_with_noise is not None]
    independent = rows == "held_out" and len(errors) == len(each)  # on common rows the errors are correlated
    return {
        "players": len(each),
        "mean": sum(gain.value for gain in each.values()) / len(each),
        "error": math.hypot(*errors) / len(each) if independent else None,
        "worst": each[worst].value,
        "worst_player": worst,
        "played": sum(gain.played for gain in each.values()) / len(each),
        "alone": sum(gain.alone for gain in each.values()) / len(each),
        "alone_with_noise": sum(noisy) / len(each) if len(noisy) == len(each) else None,
        **{verdict: [name for name in each if each[name].verdict == verdict] for verdict in ("gained", "lost")},
    }


def _note(players: Mapping[str, Gains | None]) -> str | None:
    """Returns a note on which gains were not measured and why, or None if there is nothing to report.

    The note names the affected players, unless the same reason applies to all players.
    """
    known = {name: _NOT_MEASURED if gains is None else gains for name, gains in (players or {"": None}).items()}
    groups = by_key(((bool(one.measured), one.note), name) for name, one in known.items() if one.note is not None)
    notes = []
    for (partly, reason), names in groups.items():
        whose = "" if len(names) >= len(players) else f" for {names_of(names)}"
        notes.append(f"{'partly measured' if partly else 'not measured'}{whose}: {reason}")
    return "; ".join(notes) or None
