"""The wording of how a run ended."""

import numpy as np

from ..scoring.run_results import RunResults
from .facts import honesty_sentence

_ENDS = {
    "converged": "the players reached the equilibrium",
    "budget reached": "the run ended before the players had settled",
    "stalled": "some players stopped",
    "diverging": "the models diverge",
    "oscillating": "the models oscillate",
    "collapsing": "the models lose diversity (model collapse)",
}
"""The phrase that the headline uses for each outcome."""


def ending_sentence(run: RunResults) -> str:
    """Returns the sentence with which the headline of a run begins."""
    phrase = "; ".join(filter(None, (_ending(run), run.diagnosis.nash_checks)))
    return f"{phrase[0].upper()}{phrase[1:]}."


def quotes_reason(run: RunResults) -> bool:
    """Returns whether the `ending_sentence` includes the reason for the outcome."""
    return run.diagnosis.reasons[0] in _ending(run)


def agreement_with_theory(run: RunResults) -> str:
    """Returns a phrase on whether the convergence rate and the distance agree with their predictions."""
    # Until the players settle, the expected distance is above the noise floor.
    names = {"rate": "convergence rate", "floor": "noise floor" if run.diagnosis.stationary else "distance so far"}
    for verdict in ("disagrees", "agrees"):
        if found := [names[one.figure] for one in run.diagnosis.comparisons if one.verdict == verdict]:
            return f"{verdict} on the {' and the '.join(found)}"
    return "not tested"


def _ending(run: RunResults) -> str:
    diagnosis = run.diagnosis
    if diagnosis.by_quality:
        return diagnosis.reasons[0]
    if run.honest_error and (attack := honesty_sentence({p.title: p.conduct for p in run.players}, run.honest_error)):
        return f"{attack}; that equilibrium has the learned weights" if diagnosis.final_weights else attack
    if run.outcome == "budget reached" and diagnosis.objections:
        return f"convergence is not confirmed: {diagnosis.objections[0]}"
    is_regular = run.outcome in ("converged", "budget reached")
    if is_regular and diagnosis.tested and "first" in (run.mmd or ()):
        return diagnosis.reasons[0]
    if diagnosis.changing_weights:
        state = "the models stopped changing" if is_regular and diagnosis.stationary else _state(run)
        return f"{state}; the weights changed during play, so no fixed equilibrium applies"
    return _state(run) + _agreement_clause(run)


def _state(run: RunResults) -> str:
    if run.outcome == "converged":
        if run.prediction.long_run is not None:
            return "the players settled around their long-run mean on the changing graphs"
        if run.diagnosis.by_class_shares:
            return "the class shares of the players settled near those of the equilibrium"
        if run.diagnosis.final_weights:
            return "the players reached the equilibrium of the weights that they learned"
    if run.outcome == "budget reached":
        if run.diagnosis.stationary:
            return _stationary(run)
        if not run.diagnosis.tested:
            return "the run finished"
    return _ENDS[run.outcome]


def _stationary(run: RunResults) -> str:
    if np.isclose(run.prediction.spectral_radius, 1.0, rtol=1e-9):  # There is no unique equilibrium.
        return "the players stopped changing without real data, at values that depend on chance"
    if run.prediction.noise_floor_rms is None:
        return "the players stopped changing, but it is unknown whether they reached the equilibrium"
    return "the players stopped changing above the noise floor"


def _agreement_clause(run: RunResults) -> str:
    verdicts = {comparison.verdict for comparison in run.diagnosis.comparisons}
    if run.mmd is not None:  # Only the rate was compared.
        return ""
    if "disagrees" in verdicts:
        return "; theory and measurement differ"
    if verdicts != {"agrees"} or run.diagnosis.objections:
        return ""
    return ", as theory predicts" if run.outcome == "converged" else "; up to that point the run agrees with theory"
