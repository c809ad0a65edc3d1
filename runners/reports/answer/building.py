"""Builds the answer from what runs have always stored, so that the runs of earlier versions have one too."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ....agents.metrics.measures import own_metrics
from ....agents.metrics.personal import FAILED_ALONE
from ....games.game import titles_of
from ....topology.graph import names_of
from ...evaluation.columns import MOST_PLAYERS, examined_players, outcome_rows
from ...evaluation.outcome import Outcome
from ...evaluation.player_outcome import titles_in
from ...evaluation.quality.constant_answer import OPENING
from ...evaluation.quality.examiner import Measurement
from ...evaluation.quality.gain_summary import gain_headline, with_titles
from ...evaluation.quality.missing_scores import missing_sentence
from ...evaluation.quality.personal_summary import NONE_SCORED
from ...evaluation.quality.player_scores import PlayerScore, final_scores, measured_scores
from ...runs.driver_scores import read_scores
from ...runs.results import agreement_with_theory
from ...runs.run import Run
from .comparisons import MetricComparison, main_comparisons
from .content import Answer
from .facts import final_facts, interim_facts

_LOSSES = ("log_likelihood", "bits_per_byte")


def answer_of_run(run: Run) -> Answer:
    """Returns the answer of a stored run, which may still be in progress."""
    if run.summary is None:
        return _interim_answer(run)
    scores = _counted_scores(run.players or (), run.measurements, read_scores(run))
    totals = {**run.summary, "undelivered": _undelivered(run)}
    comparisons = main_comparisons(scores, run.experiment.cares_about)
    grouped = run.experiment.data.group is not None and run.experiment.data.where == "driver"
    return Answer(
        comparisons,
        _status(run.headline, run.summary["gain"], scores, titles_in(run.players or ())),
        final_facts(
            totals, (run.diagnosis or {}).get("theory"), run.clock, _counted(run.players or ()), grouped=grouped
        ),
        _missing(comparisons, scores, run.players or (), run.summary["gain"]),
        titles_in(run.players or ()),
    )


def answer_of_outcome(outcome: Outcome, driver_scores: Iterable[PlayerScore] = ()) -> Answer:
    """Returns the same answer from memory, because a full disk may have refused the results."""
    players = outcome_rows(examined_players(outcome)[:MOST_PLAYERS])
    scores = _counted_scores(players, outcome.measurements, driver_scores)
    titles = {str(player.player): player.title for player in examined_players(outcome)}
    totals = {**outcome.summary(), "undelivered": outcome.last.undelivered}
    comparisons = main_comparisons(scores, outcome.cares_about)
    grouped = outcome.examiner is not None and outcome.examiner._design_effects is not None
    return Answer(
        comparisons,
        _status(outcome.headline, outcome.gain, scores, titles),
        final_facts(totals, agreement_with_theory(outcome), outcome.clock, _counted(players), grouped=grouped),
        _missing(comparisons, scores, players, outcome.gain),
        titles,
    )


def _undelivered(run: Run) -> int | None:
    """Returns the number of messages that never arrived, which only the records hold."""
    return run.run["undelivered"][-1].as_py() if len(run.run) else None


def _interim_answer(run: Run) -> Answer:
    """Compares the newest measurement with the first one, because baselines are trained at the end."""
    facts = interim_facts(run)
    if not run.measurements or run.measurements[-1].time == 0:
        return Answer((), run.headline, facts)
    newest = run.measurements[-1]
    scores = [*measured_scores(newest, "played"), *_first_scores(run.measurements)]
    comparisons = main_comparisons(scores, run.experiment.cares_about)
    if comparisons:
        facts = {"measured": f"after {run.clock.count(newest.time)}, over all players", **facts}
    return Answer(comparisons, run.headline, facts, titles=titles_of(run.graph))


def _counted_scores(
    players: Sequence[Mapping[str, Any]], measurements: Sequence[Measurement], driver_scores: Iterable[PlayerScore]
) -> list[PlayerScore]:
    """Returns all scores of the honest players that are present at the end."""
    personal = any(player.get("personal_model") and not player.get("generator_scored") for player in players)
    # Comparing a predictor with the generator's first predictions would credit the exchange with a change of model.
    switched = {player["player"] for player in players if player.get("generator_scored")}
    scores = [one for one in _first_scores(measurements) if one.player not in switched or one.metric in _LOSSES]
    scores += driver_scores
    # A metric of the user may be called `rmse`, but is no test score.
    hidden = dict.fromkeys(own_metrics(measurements[-1].figures)) if measurements else {}
    for player in players:
        scores += final_scores({**player, **hidden}, personal=personal)
    counted = {one["player"] for one in _counted(players)}
    return [score for score in scores if score.player in counted]


def _counted(players: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Returns the honest players that are present at the end."""
    return [one for one in players if one["conduct"] is None and one["present"] is not False]


def _missing(
    comparisons: Sequence[MetricComparison],
    scores: Sequence[PlayerScore],
    players: Sequence[Mapping[str, Any]],
    gain: Mapping[str, Any],
) -> str:
    """Names the players that have a personal model or any score, but lack a score of the first comparison."""
    if not comparisons:
        return ""
    first = comparisons[0]
    scored = {score.player for score in scores if score.training != "constant"}
    expected = [one["player"] for one in _counted(players) if one.get("personal_model") or one["player"] in scored]
    relevant = [score for score in scores if (score.rows, score.metric) == (first.rows, first.metric)]
    played = {score.player for score in relevant if score.training == "played"}
    alone = {score.player for score in relevant if score.training == "alone"}
    was_trained_alone = bool(alone) or FAILED_ALONE in (gain["note"] or "")
    without_alone = [name for name in expected if was_trained_alone and name in played and name not in alone]
    titles = titles_in(players)
    uniform = _with_uniform_rows(first, scores) - played
    without_score = [titles[name] for name in expected if name not in played and name not in uniform]
    sentences = missing_sentence(without_score, [titles[name] for name in without_alone])
    if uniform:
        names = names_of([titles[name] for name in expected if name in uniform])
        sentences += f" The {first.name} leaves out {names}, whose rows all have the same label."
    if "before exchange" in first.means and any(one.get("generator_scored") for one in players):
        sentences += " The score before the exchange is that of the generators."
    return sentences.strip()


def _with_uniform_rows(comparison: MetricComparison, scores: Sequence[PlayerScore]) -> set[str]:
    """Returns the scored players on whose rows a constant answer is perfect, so that AUC and R² are undefined."""
    on_rows = [score for score in scores if score.rows == comparison.rows]
    perfect = {"auc": ("constant", "accuracy", 1.0), "r2": ("constant", "rmse", 0.0)}.get(comparison.metric)
    uniform = {score.player for score in on_rows if (score.training, score.metric, score.value) == perfect}
    return uniform & {score.player for score in on_rows if score.training == "played"}


def _first_scores(measurements: Sequence[Measurement]) -> Iterable[PlayerScore]:
    if not measurements or measurements[0].time > 0:
        return ()
    return measured_scores(measurements[0], "before exchange")


def _status(headline: str, gain: Mapping[str, Any], scores: Sequence[PlayerScore], titles: Mapping[str, str]) -> str:
    """Returns a headline without its sentences on gains and on a constant answer, which the comparisons replace."""
    if any(score.training == "played" for score in scores):  # The driver may have scored the models after play.
        headline = headline.replace(NONE_SCORED, "The scores describe the personal models.")
    headline = headline.partition(f" {OPENING}")[0]
    headline = headline.removesuffix(gain_headline(with_titles(gain, titles)))
    return headline.removesuffix(gain_headline(gain)).strip()  # Earlier versions stored it without the titles.
