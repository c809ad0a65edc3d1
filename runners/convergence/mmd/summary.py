"""The section `mmd` of a run's summary."""

from typing import Any

from ....games.embedding.choice import uncompared_variables
from ....topology.graph import first_names
from ..monitor import Monitor
from .convergence import Approach
from .meter import DistanceMeter
from .source_shares import SourceShares

_NAMED = 6


def mmd_figures(monitor: Monitor, approach: Approach | None) -> dict[str, Any] | None:
    """Returns the values of the section by key, or None if the game needs no embedding."""
    meter = monitor.meter
    if meter is None:
        return None
    if approach is None:
        return {"note": f"no distance to the equilibrium is measured, because {meter.reason}"}
    verdict = approach.verdict
    sources = approach.sources
    return {
        "first": monitor.trace.together[0].error_rms,
        "predicted": approach.predicted_distance(),
        "model_error": None if approach.curve.disturbed else verdict.model_error,
        "first_error": meter.first_error,
        "mixed": sources.mixed if isinstance(sources, SourceShares) else None,
        "predicted_mixed": sources.predicted_mixed if isinstance(sources, SourceShares) else None,
        "moves_needed": verdict.moves_needed,
        "rate_until": approach.rate_until(),
        "note": "; ".join(_limits(meter, approach.curve.unpredicted)) or None,
    }


def _limits(meter: DistanceMeter, unpredicted: str | None) -> list[str]:
    """Returns a clause on each respect in which the comparison is narrower than usual."""
    clauses = []
    if unpredicted:
        clauses.append(f"no rate is predicted, because {unpredicted}")
    if meter.from_messages.any():
        clauses.append("the equilibrium is that of the first messages")
    if left_out := uncompared_variables(meter.game):
        clauses.append(f"the distance leaves out {first_names(left_out, _NAMED)}")
    return clauses
