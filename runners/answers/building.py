"""Builds the answer from the results that runs store, so that a stored run has one too."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ...agents.metrics.gains import Rows
from ...agents.metrics.measures import own_metrics
from ...games.checks.privacy_caveats import FAITHFUL
from ...topology._support.phrases import Detail, counted
from ...topology.graph import names_of
from ..convergence.measurement import Measurement
from ..engines.clocks import Clock
from ..evaluation.player_outcome import titles_in
from ..plain_values import flat
from ..scoring.player_scores import PlayerScore, final_scores, measured_scores
from .content import Answer
from .facts import Figures, convergence_texts, cost_text, honesty_sentence, privacy_sentence, unpaid_sentence
from .networks import networks_texts
from .omissions import omissions_text
from .scores.comparisons import MetricComparison, all_comparisons
from .stages import stages_text
from .wording import number, outcome_label

Players = Sequence[Mapping[str, Any]]
"""The rows of `players.json`."""

_LOSSES = ("log_likelihood", "bits_per_byte")

_FEW_ROWS: Final = 20
"""With fewer rows than this, a single row changes a player's accuracy by more than five points."""

_ROW_NAMES: Final[Mapping[Rows, str]] = {"test": "test row", "held_out": "own held-out row"}


def final_answer(
    summary: Mapping[str, Any],
    diagnosis: Mapping[str, Any],
    players: Players,
    scores: Sequence[PlayerScore],
    clock: Clock,
    *,
    exchange: object,
    black_boxes: bool,
) -> Answer:
    """Returns the answer of a finished run.

    Arguments:
        summary: the content of `summary.json`, and the number of `undelivered` messages from the last record.
        diagnosis: the content of `diagnosis.json`. Only its `status` is required.
        scores: the result of `counted_scores`.
        exchange: the value of `play.exchange` or `Game.exchange`.
        black_boxes: whether the players have other models than exponential families.
    """
    figures = flat(summary)
    gain = summary["gain"]
    titles = titles_in(players)
    comparisons = all_comparisons(scores, gain.get("cares_about"))
    scored = summary.get("personal_models")
    scored_later = bool(comparisons) and not scored and _has_personal(_counted(players))
    status = _status(diagnosis["status"], scored, scored_later=scored_later)

    run = f"{counted(summary['players'], 'player')} on {summary['runner']}, seed {summary['seed']}"
    details = {
        "run": f"{run}; outcome: {outcome_label(summary['outcome'])}",
        **convergence_texts(figures, clock, exchange),
    }
    attack = honesty_sentence({titles[one["player"]]: one["conduct"] for one in players}, summary.get("honest_error"))
    if attack and attack not in status:  # The status of a baseline, such as FedAvg, does not describe the attack.
        details["attack"] = attack
    gain_notes = [gain["note"], *_few_rows_notes(_counted(players), titles)]
    metrics = summary.get("metrics") or {}
    facts = {
        "game": stages_text(summary.get("stages"), summary["players"]),
        "left out": omissions_text((summary.get("stages") or {}).get("left_out", ())),
        "edges": diagnosis.get("flow"),
        "gain": "; ".join(filter(None, gain_notes)),
        "metrics": ", ".join(f"{name} {number(value, '.4g')}" for name, value in metrics.items()),
        "cost": cost_text(figures, clock),
        **networks_texts(summary.get("networks")),
        "privacy": privacy_sentence(summary["privacy"], summary["players"]),
        "generators": FAITHFUL if summary["privacy"].get("faithful") else None,
        "caveat": " ".join(summary["privacy"].get("not_covered") or ()),
        "leak": figures.get("leak.sentence"),
        "theory": _take_theory(details, figures, diagnosis.get("theory")),
    }
    signatures = [f"{one['name']}: {one['sentence']}; {one['remedy']}" for one in diagnosis.get("signatures", ())]
    # A loss has no scale on which a reader could judge it. An exponential family has its theory instead.
    lacks_headline = not comparisons or (black_boxes and comparisons[0].metric in (*_LOSSES, "perplexity"))
    pooled_distance = details.pop("pooled data", "") if lacks_headline else ""
    sources = details.pop("sources") if pooled_distance and figures.get("mmd.mixed") is not None else ""
    return Answer(
        comparisons,
        status,
        {title: text for title, text in facts.items() if text},
        _missing(comparisons[0], scores, players) if comparisons else "",
        titles,
        details,
        gain,
        list(_warnings(summary, players, titles)),
        [*diagnosis.get("warnings", ()), *signatures],
        pooled_distance,
        "" if diagnosis.get("status_has_sources") else sources,
        diagnosis["status"].get("ending", ""),
    )


def counted_scores(
    players: Players, measurements: Sequence[Measurement], driver_scores: Iterable[PlayerScore]
) -> list[PlayerScore]:
    """Returns all scores of the honest players that are present at the end."""
    personal = _has_personal(players)
    # Comparing a predictor with the generator's first predictions would credit the exchange with a change of model.
    switched = {player["player"] for player in players if player.get("generator_scored")}
    scores = [one for one in first_scores(measurements) if one.player not in switched or one.metric in _LOSSES]
    scores += driver_scores
    # A metric of the user may be called `rmse`, but is no test score.
    hidden = dict.fromkeys(own_metrics(measurements[-1].figures)) if measurements else {}
    for player in players:
        scores += final_scores({**player, **hidden}, personal=personal)
    counted = {one["player"] for one in _counted(players)}
    return [score for score in scores if score.player in counted]


def first_scores(measurements: Sequence[Measurement]) -> Iterable[PlayerScore]:
    """Returns the test scores before the first move, if they were measured."""
    if not measurements or measurements[0].time > 0:
        return ()
    return measured_scores(measurements[0], "before exchange")


def _status(stored: Mapping[str, str], scored: int | None, *, scored_later: bool) -> str:
    """Joins the stored sentences on how the run ended, and on what its scores describe.

    `scored` is the number of personal models that were scored during play. If they were `scored_later`, by the driver,
    the stored sentence on them is out of date.
    """
    texts = dict(stored)
    if scored_later and "personal" in texts:
        texts["personal"] = "The scores describe the personal models."
    whole = " ".join(texts.values())
    if scored or scored_later:  # The sentence then reports no failure.
        texts.pop("personal", None)
    return Detail(whole, " ".join(texts.values()))


def _has_personal(players: Players) -> bool:
    """Returns whether any player is scored by its personal model."""
    return any(player.get("personal_model") and not player.get("generator_scored") for player in players)


def _take_theory(details: dict[str, str], figures: Figures, agreement: str | None) -> str:
    """Returns the main comparison with theory, and removes its text from the `details`."""
    if figures.get("consensus.factor") is not None and "consensus" in details:
        return details.pop("consensus")
    if "honest_error.rms" in figures:  # The sentence on the attack has the distance of the honest players.
        if "distance" in details:
            details["distance"] += "; the predicted floor and speed assume that all players are honest"
        return "no prediction for this attack" if figures.get("honest_error.predicted_rms") is None else ""
    if figures["equilibrium_error.rms"] is not None and "distance" in details:
        if "mmd.first" in figures:  # The status has the verdict.
            agreement = None
        return "; ".join(filter(None, (agreement, f"distance {details.pop('distance')}")))
    clauses = details.pop("class shares", None), figures.get("mmd.note")
    return "; ".join(filter(None, clauses)) or "no prediction was tested"


def _warnings(summary: Mapping[str, Any], players: Players, titles: Mapping[str, str]) -> Iterator[str]:
    if unpaid := unpaid_sentence([(titles[one["player"]], one["epsilon"], one["exhausted"]) for one in players]):
        yield unpaid
    if rejected := sum(sum(one["rejected"].values()) for one in players if one["rejected"]):
        yield f"{rejected} messages were rejected; players.json names the reasons"
    if unchecked := (summary.get("copied_rows") or {}).get("unchecked"):
        names = names_of(titles.get(player, player) for player in unchecked)
        yield (
            f"generated rows were not checked for copies of the private rows of {names}; "
            "that needs play.measure above 0 and at least ten rows, and under a budget data.where=driver"
        )


def _counted(players: Players) -> list[Mapping[str, Any]]:
    """Returns the honest players that are present at the end."""
    return [one for one in players if one["conduct"] is None and one["present"] is not False]


def _missing(first: MetricComparison, scores: Sequence[PlayerScore], players: Players) -> str:
    """Names the players that have a personal model or any score, but are not in the first comparison."""
    scored = {score.player for score in scores if score.training != "constant"}
    expected = [one["player"] for one in _counted(players) if one.get("personal_model") or one["player"] in scored]
    titles = titles_in(players)
    sentences = []
    if names := [titles[player] for player in expected if player not in first.scores]:
        sentences.append(f"The {first.name} leaves out {names_of(names)}, whose score or baseline is undefined.")
    if unpaired := [first.unpaired[player] for player in expected if player in first.unpaired]:
        mean = f"{first.display.text(sum(unpaired) / len(unpaired))} {first.unit}".strip()
        sentences.append(f"For those without a baseline, the mean {first.name} is {mean}.")
    if "before exchange" in first.means and any(one.get("generator_scored") for one in players):
        sentences.append("The score before the exchange is that of the generators.")
    return " ".join(sentences)


def _few_rows_notes(players: Players, titles: Mapping[str, str]) -> Iterator[str]:
    """Names the player with the fewest rows of each kind if it has few, because a mean weights all players equally."""
    for rows, noun in _ROW_NAMES.items():
        counts = [
            (gain["count"], one["player"]) for one in players for gain in (one["gains"] or {}).get(rows, {}).values()
        ]
        fewest, name = min(counts, default=(_FEW_ROWS, ""))
        if fewest < _FEW_ROWS:
            yield f"player {titles[name]} has the equivalent of only {counted(fewest, noun)}, so that score is noisy"
