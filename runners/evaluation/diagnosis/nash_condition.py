"""Adds the players' own checks of the Nash condition to the diagnosis of a run."""

from collections.abc import Hashable, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from ....agents.metrics.nash.results import Difference, NashCheck
from ....games import Game
from ....games.game import title_of
from ....topology._support.phrases import counted
from ....topology.graph import names_of
from ...engines.observation import Observation
from .outcomes import Diagnosis, with_objections

Verdict: TypeAlias = dict[str, Any]
"""The value of `PlayerOutcome.nash_check`."""


def player_verdicts(game: Game, last: Observation, diagnosis: Diagnosis, radius: float) -> dict[Hashable, Verdict]:
    """Returns the verdict on each checked player, given the spectral `radius` ρ of the weights.

    A player is compared with messages on which it has not trained yet. Until the run has settled, these change its
    mixture by up to ρ^(moves + 1) in rounds. So much of a difference is not held against the player.
    """
    verdicts = {}
    for player, view in zip(game.players, last.players, strict=True):
        check = last._findings[player].nash_check if player in last._findings else None
        if check is not None:
            verdicts[player] = _verdict(check, 0.0 if diagnosis.stationary else radius ** (view.moves + 1))
    return verdicts


def with_nash_condition(diagnosis: Diagnosis, game: Game, verdicts: Mapping[Hashable, Verdict]) -> Diagnosis:
    """Objects to convergence if a player has failed its check, and says which players a confirmation leaves out."""
    failed = {player: one for player, one in verdicts.items() if one["result"] == "failed"}
    if failed:
        worst = max(failed, key=lambda player: failed[player]["value"] / failed[player]["limit"])
        others = f" (nor {'does' if len(failed) == 2 else 'do'} {counted(len(failed) - 1, 'other')})" * (
            len(failed) > 1
        )
        title = title_of(game.graph, worst)
        clause = f"player {title} does not generate its training mixture{others}: {failed[worst]['detail']}"
        if diagnosis.outcome == "converged":  # Its first reason says so.
            return with_objections(replace(diagnosis, reasons=diagnosis.reasons[1:]), (clause,))
        return replace(diagnosis, failed_check=clause, reasons=(*diagnosis.reasons, clause))
    omitted = {player: one["omission"] for player, one in verdicts.items() if one["omission"]}
    if diagnosis.outcome != "converged" or not omitted:
        return diagnosis
    names = names_of([title_of(game.graph, player) for player in omitted])
    clause = f"the check at each player does not cover {names}, because {next(iter(omitted.values()))}"
    return replace(diagnosis, reasons=(f"{diagnosis.reasons[0]}; {clause}", *diagnosis.reasons[1:]))


def _verdict(check: NashCheck, lag: float) -> Verdict:
    if not check.differences:
        fields = dict.fromkeys(Difference._fields)
        return {"result": "not covered", **fields, "detail": None, "omission": check.omission}
    allowed = {"distribution": lag, "utility": 2 * lag**2}  # A squared error grows with the square of a difference.
    failed = [one for one in check.differences if one.value > one.limit + allowed[one.measure]]
    shown = (failed or check.differences)[0]
    result = "passed"
    if shown.value > shown.limit:
        result = "failed" if failed else "too early"
    return {"result": result, **shown._asdict(), "detail": _detail(shown), "omission": check.omission}


def _detail(difference: Difference) -> str:
    name, measure, value, limit = difference
    share = f"{100 * min(max(value, 0), 1):.0f} %"
    allowed = f"up to {100 * limit:.0f} % passes"
    if measure == "distribution":
        return f"the distribution of {name!r} differs in {share} of the rows, where {allowed}"
    return f"a model of the generated rows loses {share} of its utility for predicting {name!r}, where {allowed}"
