"""The opening lines of an audit."""

import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.audits.auc import RowScores, pooled
from nashgossip.runners.audits.findings import Budget, Finding, concluded
from nashgossip.runners.audits.seriousness import opening_lines

ROWS = 1000


def opening(*aucs, protected=(), untested=None, others=ROWS):
    """A share 2·AUC − 1 of each player's members outscores all non-members, and the other rows are tied."""
    findings = []
    for player, auc in enumerate(aucs):
        scores = RowScores(1.0 * (np.arange(ROWS) < round((2 * auc - 1) * ROWS)), np.zeros(others))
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


def test_the_share_found_at_a_tenth_of_a_percent_needs_a_thousand_non_members():
    assert "At 0.1 % false alarms, the best attack finds 40.0 % of members" in opening(0.7)[0]
    assert "needs 1,000 non-members, and there are 999" in opening(0.7, others=ROWS - 1)[0]
    assert "needs 1,000 non-members" in opening(0.5, others=ROWS - 1)[0]
