"""Adds the players' own checks of the Nash condition to the diagnosis of a run."""

from collections.abc import Hashable, Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from ....agents.metrics.results import Difference, NashCheck
from ....games import Game, Prediction
from ....games.game import title_of
from ....topology._support.values.mappings import without
from ...engines.observation import Observation
from .findings import Finding
from .outcomes import DiagnosisData

_MOST_REASONS = 3

_ALMOST_ALL = 0.995
"""A limit above this share is not quoted. Only a gross fault can then be distinguished from noise."""

type Verdict = dict[str, Any]
"""The value of `PlayerOutcome.nash_check`."""


def unchecked_players(game: Game, most: int, seed: int) -> frozenset[Hashable]:
    """Returns the honest black-box players that remain after drawing a random sample of at most `most` of them."""
    players = [name for name, spec in game.specs.items() if spec.model is not None and spec.conduct is None]
    np.random.default_rng(seed).shuffle(players)
    return frozenset(players[most:])


def player_verdicts(
    game: Game, last: Observation, diagnosis: DiagnosisData, prediction: Prediction
) -> dict[Hashable, Verdict]:
    """Returns the verdict on each checked player.

    A player is compared with messages on which it has not trained yet. Until the run has settled, the difference that
    these can make is not held against the player; see `_untrained_share`.
    """
    verdicts = {}
    for player, view in zip(game.players, last.players, strict=True):
        check = last._findings[player].nash_check if player in last._findings else None
        if check is not None:
            verdicts[player] = _verdict(
                check, 0.0 if diagnosis.stationary else _untrained_share(view.moves, prediction)
            )
    return verdicts


def with_nash_condition(
    diagnosis: DiagnosisData, game: Game, verdicts: Mapping[Hashable, Verdict], *, is_sample: bool
) -> DiagnosisData:
    """Objects to convergence if a player has failed its check, and notes whose check is incomplete or missing."""
    titled = {title_of(game.graph, player): one for player, one in verdicts.items()}
    failed = {title: one for title, one in titled.items() if one["result"] == "failed"}
    omitted = {title: one["omission"] for title, one in titled.items() if one["omission"]}
    results = [one["result"] for one in verdicts.values()]
    finding = _clearest_failure(failed) if failed else None
    if finding and diagnosis.outcome == "converged":  # The reason for convergence is withdrawn.
        diagnosis = replace(diagnosis, outcome="budget reached", reason=finding, objections=(finding,))
    elif finding and diagnosis.reason.kind == "limited by models":  # The headline already has the cause.
        diagnosis = replace(diagnosis.with_notes(finding), nash_checks=(Finding("Nash checks failed", players=failed),))
    elif finding:
        diagnosis = _with_clause(diagnosis, finding)
    elif omitted and diagnosis.outcome == "converged":
        causes = list(dict.fromkeys(omitted.values()))[:_MOST_REASONS]
        diagnosis = _with_clause(diagnosis, Finding("Nash check incomplete", players=omitted, causes=causes))
    elif results.count("passed") == len(game.specs) and not omitted and not diagnosis.tested:
        diagnosis = _with_clause(diagnosis, Finding("Nash check passed"))
    if is_sample and verdicts:
        diagnosis = _with_clause(diagnosis, Finding("Nash check sampled", count=len(verdicts), total=len(game.specs)))
    return diagnosis


def _with_clause(diagnosis: DiagnosisData, finding: Finding) -> DiagnosisData:
    return replace(diagnosis.with_notes(finding), nash_checks=(*diagnosis.nash_checks, finding))


def _clearest_failure(failed: Mapping[str, Verdict]) -> Finding:
    """Returns a finding on the player that has failed most clearly, given the failures by the players' titles."""
    # Wrong values of a sender also spoil the dependences that its receivers learn, so they are named first.
    ranks = {player: (one["measure"] != "utility", one["value"] - one["limit"]) for player, one in failed.items()}
    worst = max(ranks, key=ranks.__getitem__)
    also = Finding("Nash check also failed", players=without(failed, worst)) if len(failed) > 1 else None
    return Finding("Nash check failed", player=worst, detail=failed[worst]["detail"], others=also)


def _untrained_share(moves: int, prediction: Prediction) -> float:
    """Returns the share of its mixture by which a player may lag, which is ρ^(hops + 1) for the spectral radius ρ.

    The result is infinite for a player that has not moved, because it has not trained on any message.
    """
    if not moves:
        return np.inf
    schedule = prediction.schedule
    moves_per_hop = 1 + schedule.lag if schedule.clock == "rounds" else 1 + schedule.overlapping
    return float(prediction.spectral_radius ** (moves / moves_per_hop + 1))


def _verdict(check: NashCheck, lag: float) -> Verdict:
    if not check.differences:
        return {"result": "not covered", **dict.fromkeys((*Difference._fields, "detail")), "omission": check.omission}
    # Coverage concerns the private rows alone, and a squared error grows with the square of a difference.
    # New rows at two standard deviations from the mean add four times their share to the variance.
    allowed = {"coverage": 0.0, "distribution": lag, "n-grams": lag, "variance": 4 * lag, "utility": 2 * lag**2}
    failed = [one for one in check.differences if one.value > one.limit + allowed[one.measure]]
    shown = (failed or check.differences)[0]
    result = "passed"
    if shown.value > shown.limit:
        result = "failed" if failed else "too early"
    detail = _detail(shown)
    if others := dict.fromkeys(repr(one.variable) for one in failed if one.variable != shown.variable):
        detail += f" (the check fails for {' and '.join(others)} too)"
    return {"result": result, **shown._asdict(), "detail": detail, "omission": check.omission}


def _detail(difference: Difference) -> str:
    name, measure, value, limit = difference
    share = f"{100 * max(value, 0):.2g} %" if value < _ALMOST_ALL else "all"
    allowed = f"where the limit is {100 * limit:.2g} %" if limit < _ALMOST_ALL else "which chance does not explain"
    if measure == "coverage":
        if value >= _ALMOST_ALL:
            return f"it never generates some values of {name!r} that its private rows have"
        return f"it generates some values of {name!r} {share} less often than its private rows require, {allowed}"
    if measure == "n-grams":
        return f"its texts in {name!r} have {share} fewer n-grams in common with it than real ones, {allowed}"
    if measure == "variance":
        return f"it loses {share} of the variance of {name!r}, {allowed}"
    if measure == "distribution":
        return f"the distribution of {name!r} differs in {share} of the rows, {allowed}"
    return f"a model of the generated rows loses {share} of its utility for predicting {name!r}, {allowed}"
