"""The detailed summary of a run in the terminal, and its warnings."""

from collections.abc import Iterator, Mapping
from typing import Any

from rich.console import Group
from rich.filesize import decimal
from rich.table import Table
from rich.text import Text

from ....games.data.errors import counted
from ....games.game import titles_of
from ....games.theory import NoClosedFormError, expected_regrets
from ....games.theory.covariance import MOST_SOLVED
from ....topology.graph import names_of
from ...engines.observation import LazySequence
from ...evaluation.columns import examined_players, outcome_rows
from ...evaluation.consensus_summary import consensus_sentence
from ...evaluation.outcome import Outcome
from ...evaluation.quality.accuracy_summary import ACCURACY_HEADS, ACCURACY_TITLE, accuracy_cells
from ...evaluation.quality.gain_summary import GAIN_HEADS, gain_cells, with_titles
from ...evaluation.reference.costs import privacy_sentence, unpaid_sentence
from ...evaluation.reference.long_run import reference_name
from ...evaluation.wording import NAT_IN_BITS, REGRET_NOTE, outcome_label
from ...runs.progress import harmless
from .cells import MOST_LISTED, bare_table, number, one_line, shrinkage


def run_summary(outcome: Outcome) -> Group:
    """Returns the summary of a run for the terminal.

    It shows the headline, the main metrics, the first warning and the gains over training alone. If the data is a
    table, it also shows the quality report.
    """
    summary = outcome.summary()
    lines = Table.grid(padding=(0, 2, 0, 0))
    lines.add_row("outcome", outcome_label(outcome.outcome))
    if outcome.outcome != "converged":
        lines.add_row("reason", outcome.diagnosis.reasons[0])
    # With Byzantine players, the headline already reports the error.
    reported = outcome.honest_error is not None
    if summary["equilibrium_error"]["rms"] is not None and not reported and not outcome.diagnosis.by_quality:
        lines.add_row("distance", _distance(outcome, summary))
        lines.add_row("speed", _speed(outcome, summary["predicted"]["rate"]))
        lines.add_row("regret", _regret(outcome, summary["nash_gap"]))
        lines.add_row("", f"{REGRET_NOTE} ({NAT_IN_BITS})", style="dim")
    if consensus := consensus_sentence(outcome.consensus, outcome.clock.step):
        lines.add_row("consensus", consensus)
    if outcome.gain["note"] is not None:
        lines.add_row("gain", Text(harmless(outcome.gain["note"])))
    lines.add_row("run", _played(outcome, summary))
    if summary["simulated_time"] is not None:
        lines.add_row("simulated", _simulated(outcome, summary["simulated_time"]))
    if privacy := privacy_sentence(summary["privacy"], summary["players"]):
        lines.add_row("privacy", privacy)
    for caveat in outcome.privacy_caveats:
        lines.add_row("", Text(harmless(caveat)), style="yellow")
    if warnings := list(_warnings(outcome)):
        more = f" ({len(warnings) - 1} more: see `nashgossip report`)" if len(warnings) > 1 else ""
        lines.add_row("warning", f"{warnings[0]}{more}", style="yellow")
    tables = (*_accuracies(outcome), *_gains(outcome), *_table_quality(outcome))
    return Group(Text(harmless(outcome.headline), style="bold"), "", lines, *tables)


def main_warnings(outcome: Outcome) -> dict[str, str]:
    """Returns what even a short summary must show, by title: the privacy caveats and the most serious warning.

    The caveats lack their remedies, which were printed before play.
    """
    texts = {}
    if outcome.privacy_caveats:
        limits = [caveat.partition("; ")[0].removesuffix(".") for caveat in outcome.privacy_caveats]
        texts["caveat"] = ". ".join([*limits, "summary.json lists the remedies."])
    warnings = list(_warnings(outcome))
    if len(warnings) == 1:
        texts["warning"] = warnings[0]
    elif warnings:
        texts["warning"] = f"(1 of {len(warnings):,}) {warnings[0]}"
    return texts


def _distance(outcome: Outcome, summary: Mapping[str, Any]) -> str:
    """Formats the measured and the predicted distance from the reference."""
    measured = number(summary["equilibrium_error"]["rms"])
    floor = summary["predicted"]["noise_floor_rms"]
    predicted = "0 in the long run" if floor == 0 else number(floor)
    method = outcome.prediction.long_run
    if method is not None:
        predicted += f" by {method}"
    return f"{measured} from the {reference_name(method)}, predicted {predicted}"


def _regret(outcome: Outcome, gap: Mapping[str, Any]) -> str:
    text = f"at most {number(gap['max'])} nats, {number(gap['mean'])} on average"
    expected = _expected_regret(outcome)
    if expected is not None:
        text += f"; message noise alone causes {number(expected)}"
    return text


def _played(outcome: Outcome, summary: Mapping[str, Any]) -> str:
    setting = f"{counted(summary['players'], 'player')} on {summary['runner']}, seed {summary['seed']}"
    traffic = f"{summary['moves']:,} moves and {summary['messages']:,} messages ({decimal(summary['bytes'])})"
    text = f"{setting}: {traffic} in {summary['seconds']:.1f} s"
    if outcome.last.undelivered:
        text += f"; {outcome.last.undelivered:,} more were lost or replaced by newer ones"
    return text


def _simulated(outcome: Outcome, time: float) -> str:
    text = outcome.clock.duration(time)
    if outcome.time_per_round is not None:
        text += f", {outcome.clock.duration(outcome.time_per_round)} per round"
    return text


def _accuracies(outcome: Outcome) -> Iterator[Table | Text]:
    """Yields a table of each player's test accuracy, if the players' private rows have different variables."""
    players = [player for player in examined_players(outcome) if player.own_variables is not None]
    if lines := accuracy_cells(outcome_rows(players)):
        table = bare_table(*ACCURACY_HEADS)
        for cells in lines[:MOST_LISTED]:
            table.add_row(*(Text(one_line(cell)) for cell in cells))
        yield from (Text(), Text(ACCURACY_TITLE, style="bold"), table)
        if len(lines) > MOST_LISTED:
            yield Text(f"players.json has {len(lines) - MOST_LISTED:,} more players")


def _gains(outcome: Outcome) -> Iterator[Table | Text]:
    """Yields a table of the players' gains over training alone, for each evaluation set."""
    for rows, lines in gain_cells(with_titles(outcome.gain, titles_of(outcome.graph))):
        table = bare_table(*GAIN_HEADS)
        for cells in lines:
            table.add_row(*(Text(one_line(cell)) for cell in cells))
        yield from (Text(), Text(f"Gain over training alone on {rows}", style="bold"), table)


def _table_quality(outcome: Outcome) -> list[Table | Text]:
    """Returns the quality report of a run's generated rows, or an empty list if the data is not a table."""
    try:
        quality = outcome.table_quality
    except Exception as error:  # the other results are written, and must still be shown
        return [Text(harmless(f"no quality report: {type(error).__name__}: {error}"), style="yellow")]
    if quality is None:
        return []
    lines = Table.grid(padding=(0, 2, 0, 0))
    lines.add_column(no_wrap=True)
    for title, text in quality.lines():
        lines.add_row(title, Text(one_line(text, len(text))))
    notes = [Text(harmless(note), style="dim") for note in quality.notes]
    return [Text(), Text("Quality of the generated table", style="bold"), lines, *notes]


def _speed(outcome: Outcome, predicted: float | None) -> str:
    """Formats the measured and the predicted convergence rate, as the reduction of the distance per unit of time."""
    shrinks = f"the distance shrinks by {shrinkage(outcome.rate)} per {outcome.clock.step}"
    if predicted is None:
        return "not predicted" if outcome.rate is None else shrinks
    prediction = f"predicted {shrinkage(predicted)}"
    if outcome.rate is not None:
        return f"{shrinks}, {prediction}"
    if outcome.prediction.samples_factor is not None:
        return f"{prediction}; the distance reaches the noise floor too soon to measure it"
    if outcome.prediction.mode is None and outcome.graph is not None and len(outcome.players) > MOST_SOLVED:
        return f"{prediction}; not measured for more than {MOST_SOLVED:,} players"
    return f"not measured, {prediction}"


def _expected_regret(outcome: Outcome) -> float | None:
    """Returns the mean regret that message noise causes at the equilibrium, or None if it is not known."""
    if outcome.examiner is None or outcome.outcome != "converged" or outcome.changes:
        return None
    try:
        regrets = expected_regrets(outcome.examiner.game, outcome.prediction.schedule)
    except NoClosedFormError:
        return None
    return None if regrets is None else float(regrets.mean())


def _warnings(outcome: Outcome) -> Iterator[str]:
    """Yields the warnings of a run, the most serious first."""
    titles = titles_of(outcome.graph)
    for player, why in outcome.aside.items():
        yield f"player {titles.get(str(player), player)} was set aside, and the others continued: {why}"
    for signature in outcome.diagnosis.signatures:
        yield f"{signature.name}: {signature.sentence}; {signature.remedy}"
    yield from _prediction_warnings(outcome)
    yield from _player_warnings(outcome)
    if outcome.copying is not None and outcome.copying.unchecked:
        unchecked = [titles.get(str(player), player) for player in outcome.copying.unchecked]
        yield (
            f"generated rows were not checked for copies of the private rows of {names_of(unchecked)}; "
            "that needs play.measure above 0, data.where=driver and at least ten rows"
        )


def _prediction_warnings(outcome: Outcome) -> Iterator[str]:
    if outcome.honest_error is not None:  # Predictions assume honest players.
        return
    for comparison in outcome.diagnosis.comparisons:
        if comparison.verdict == "disagrees":
            yield f"prediction and measurement disagree; {comparison.sentence}"
        elif comparison.verdict != "agrees":
            yield comparison.sentence


def _player_warnings(outcome: Outcome) -> Iterator[str]:
    """Yields the warnings about privacy budgets and rejected messages, if the run has an object for each player."""
    players = () if isinstance(outcome.players, LazySequence) else outcome.players
    spent = [(p.title, p.privacy.epsilon, p.privacy.exhausted) for p in players if p.privacy is not None]
    if unpaid := unpaid_sentence(spent):
        yield unpaid
    if rejected := sum(sum(p.rejected.values()) for p in players):
        yield f"{rejected} messages were rejected; players.json names the reasons"
