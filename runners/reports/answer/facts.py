"""The lines of an answer on the cost of a run and on its agreement with theory."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from rich.filesize import decimal

from ....agents.metrics.gains import Rows
from ...engines.clocks import Clock
from ...evaluation.consensus_summary import consensus_sentence
from ...evaluation.player_outcome import titles_in
from ...evaluation.reference.costs import privacy_sentence
from ...evaluation.reference.long_run import reference_name
from ...runs.run import Run
from ..numbers import number_text

_FEW_ROWS: Final = 20
"""With fewer rows than this, a single row changes a player's accuracy by more than five points."""

_ROW_NAMES: Final[Mapping[Rows, str]] = {"test": "test row", "held_out": "own held-out row"}
_GROUP_NAMES: Final[Mapping[Rows, str]] = {"test": "test group", "held_out": "own held-out group"}


def final_facts(
    summary: Mapping[str, Any],
    agreement: str | None,
    clock: Clock,
    players: Sequence[Mapping[str, Any]],
    *,
    grouped: bool,
) -> dict[str, str]:
    """Returns the facts of a finished run by title.

    `agreement` is the key `theory` of its diagnosis, and `players` are the rows of `players.json` that the means cover.
    `grouped` is whether its gains count groups and not rows, which needs `data.group` and the rows in the driver.
    """
    metrics = summary.get("metrics") or {}
    gain_notes = [summary["gain"]["note"], *_few_rows_notes(players, _GROUP_NAMES if grouped else _ROW_NAMES)]
    facts = {
        "gain": "; ".join(filter(None, gain_notes)),
        "metrics": ", ".join(f"{name} {number_text(value)}" for name, value in metrics.items()),
        "cost": _cost(summary, clock),
        "privacy": privacy_sentence(summary["privacy"], summary["players"]),
        "leak": summary.get("leak", {}).get("sentence"),
        "caveat": " ".join(summary["privacy"].get("not_covered") or ()),
        "theory": _theory(summary, agreement, clock),
    }
    return {title: text for title, text in facts.items() if text}


def interim_facts(run: Run) -> dict[str, str]:
    """Returns the facts of an unfinished run by title, from its newest record."""
    if not len(run.run):
        return {}
    (last,) = run.run.slice(len(run.run) - 1).to_pylist()
    facts = {"cost": f"{_traffic(last)} so far"}
    if last["error_rms"] is not None and run.prediction is not None:
        facts["theory"] = f"tested when the run ends; {_distance(last['error_rms'], run.prediction)}"
    return facts


def _few_rows_notes(players: Sequence[Mapping[str, Any]], nouns: Mapping[Rows, str]) -> Iterator[str]:
    """Names the player with the fewest rows of each kind if it has few, because a mean weights all players equally."""
    titles = titles_in(players)
    for rows, noun in nouns.items():
        counts = [(count, player["player"]) for player in players for count in _scored_rows(player, rows)]
        if not counts:
            continue
        fewest, name = min(counts)
        if fewest < _FEW_ROWS:
            yield f"player {titles[name]} has only {fewest} {noun}{'s' * (fewest != 1)}, so its score there is noisy"


def _scored_rows(player: Mapping[str, Any], rows: Rows) -> list[int]:
    """Returns the number of rows behind each of a player's gains on one kind of rows."""
    gains = player["gains"] or {}
    return [gain["count"] for gain in gains.get(rows, {}).values()]


def _cost(summary: Mapping[str, Any], clock: Clock) -> str:
    text = f"{summary['moves']:,} moves of all players and {_traffic(summary)} in {summary['seconds']:.1f} s"
    if summary["simulated_time"] is not None:
        text += f"; simulated: {clock.duration(summary['simulated_time'])}"
    return text


def _traffic(totals: Mapping[str, Any]) -> str:
    undelivered = totals.get("undelivered")
    more = f"; {undelivered:,} more did not arrive" if undelivered else ""
    return f"{totals['messages']:,} messages ({decimal(totals['bytes'])}{more})"


def _theory(summary: Mapping[str, Any], agreement: str | None, clock: Clock) -> str | None:
    consensus = summary.get("consensus") or {}
    if consensus.get("factor") is not None:
        return consensus_sentence(consensus, clock.step)
    if honest := summary.get("honest_error"):
        if honest["rms"] is None or honest["predicted_rms"] is None:
            return "no prediction for this attack"
        return f"distance {honest['rms']:.3g} from the honest equilibrium, predicted {honest['predicted_rms']:.3g}"
    if (error := summary["equilibrium_error"]["rms"]) is not None:
        distance = _distance(error, summary["predicted"])
        return distance if agreement is None else f"{agreement}; {distance}"
    if (variation := summary["total_variation"]["mean"]) is not None:
        return f"class shares differ from the equilibrium by {100 * variation:.1f} % of the rows"
    return "no prediction was tested"


def _distance(error: float, prediction: Mapping[str, Any]) -> str:
    measured = f"distance {error:.3g} from the {reference_name(prediction.get('long_run'))}"
    floor = prediction["noise_floor_rms"]
    if floor is None:
        return f"{measured}, not predicted"
    if floor == 0:
        return f"{measured}, predicted 0 in the long run"
    return f"{measured}, predicted {floor:.3g}"
