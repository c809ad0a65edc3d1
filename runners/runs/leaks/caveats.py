"""The limits of a run's privacy, for the outputs that are made after play."""

from ....games.checks.privacy_caveats import FAITHFUL
from ....topology.graph import names_of
from ...evaluation.outcome import Outcome
from ..run import Run


def caveats_on_rows(run: Run | Outcome) -> list[str]:
    """Returns what the owner must know before sharing rows from the generators of a run."""
    summary = run.summary() if isinstance(run, Outcome) else run.summary
    if summary is None:
        assert isinstance(run, Run)
        unknown = "the run has not yet listed what ε does not cover; resume it before you share these rows"
        return [unknown] if run.experiment.privacy.has_budget else []

    privacy = run._privacy(summary) if isinstance(run, Run) else summary["privacy"]
    caveats: list[str] = []
    if privacy["epsilon_max"] is not None:
        caveats += privacy.get("not_covered_in_rows", ())
    if privacy.get("budgets") and privacy["budgets"] < summary["players"]:
        caveats.append(f"ε covers the private rows of only {privacy['budgets']} of {summary['players']} players.")
    if privacy.get("faithful"):
        caveats.append(FAITHFUL)
    if leak := summary.get("leak"):
        caveats.append(leak["sentence"])
    if copied := (summary.get("copied_rows") or {}).get("flagged"):
        owners = names_of([one["player"] for one in copied])
        caveats.append(f"The run generated copies of the private rows of {owners}; do not share its generated rows.")
    if isinstance(run, Run):
        signatures = (run.diagnosis or {}).get("signatures", ())
        caveats += [f"{one['sentence']}." for one in signatures if one["name"] == "private rows in messages"]
    return caveats
