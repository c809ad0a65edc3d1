"""The opening lines of an audit."""

import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.audits.auc import RowScores, pooled
from nashgossip.runners.audits.findings import Budget, Finding, concluded
from nashgossip.runners.audits.seriousness import opening_lines

ROWS = 1000


def opening(*aucs, protected=(), untested=None):
    """A share 2·AUC − 1 of each player's members outscores all non-members, and the other rows are tied."""
    findings = []
    for player, auc in enumerate(aucs):
        scores = RowScores(1.0 * (np.arange(ROWS) < round((2 * auc - 1) * ROWS)), np.zeros(ROWS))
        findings.append(Finding(player, 1, (player,), 9, {"nearest": pooled([scores])}, scores={"nearest": scores}))
    budgets = (Budget(2.0, 1e-5, protected, None),) if protected else ()
    return opening_lines(concluded(load_experiment("ring"), tuple(findings), 0, [], budgets, untested or {}))


@pytest.mark.parametrize(
    ("auc", "start"), [(0.5, "No leak found"), (0.57, "Small leak"), (0.7, "Moderate leak"), (0.95, "Serious leak")]
)
def test_grade_follows_the_auc(auc, start):
    finding, advice = opening(auc, auc)
    assert finding.startswith(start)
    assert f"AUC {auc:.2f}" in finding
    assert "--epsilon 4" in advice


def test_one_exposed_player_raises_the_grade():
    finding, _ = opening(0.5, 0.5, 0.5, 0.5, 0.5, 0.98)
    assert finding.startswith("Serious leak of player 5 (AUC 0.98)")
    assert "AUC 0.58" in finding


def test_advice_depends_on_who_has_a_budget():
    assert "lower --epsilon" in opening(0.7, 0.7, protected=(0, 1))[1]
    assert "keep the budget of ε = 2" in opening(0.5, 0.5, protected=(0, 1))[1]
    assert "give every player a privacy budget" in opening(0.5, 0.5, protected=(0,))[1]


def test_untested_players_are_not_called_safe():
    assert "unknown" in opening(untested={0: "no held-out rows"})[0]
    assert "not tested" in opening(0.5, untested={1: "no held-out rows"})[0]
