"""What an audit says: how far it is, what budgets promise, which figures are findings; its page and picture."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from scipy.stats import binomtest, norm
from threadpoolctl import threadpool_info, threadpool_limits

from nashgossip.agents import EmpiricalModel
from nashgossip.games import Bernoulli, ModelTags, PlayerSpec, Privacy
from nashgossip.games.privacy import noise_multiplier, released_mean
from nashgossip.runners import Audit, build_game, load_experiment, rounds
from nashgossip.runners.audits.audit import audit_batches
from nashgossip.runners.audits.findings import Budget, Finding, auc_bound
from nashgossip.runners.audits.page import audit_lines, draw_audit, write_audit
from nashgossip.runners.engines.published import PublishedBatches


def test_attacks_start_no_threads_and_leave_those_of_others_as_they_were() -> None:
    def threads() -> list[int]:
        return [pool["num_threads"] for pool in threadpool_info()]

    with threadpool_limits(2):
        before = threads()
        with threadpool_limits(1):
            assert set(threads()) == {1}
        assert threads() == before
    assert 2 in before


FAMILY = Bernoulli((16,))


@pytest.mark.slow
def test_the_bound_is_reached_by_rows_that_are_opposite() -> None:
    """Which of two rows is private is guessed from releases as often as the bound says, and more often than for one."""
    draws, epsilon, sigma = 4000, 3.0, noise_multiplier(3.0, 1e-5)
    rest = np.arange(400 * 16).reshape(400, 16) // 16 % 2
    rows = FAMILY.space.batch({"x": np.concatenate([rest, np.ones((1, 16))]).astype(np.uint8)})
    spec = PlayerSpec(family=FAMILY, data=rows, privacy=Privacy(epsilon, seed=0))
    bound = auc_bound(spec)
    assert bound == pytest.approx(norm.cdf(1 / sigma))
    told = [released_mean(FAMILY, rows, Privacy(epsilon, seed=k)).mean() > 0.5 for k in range(draws)]
    error = np.sqrt(bound * (1 - bound) / draws)
    assert abs(np.mean(told) - bound) < 4 * error
    assert np.mean(told) > norm.cdf(1 / (sigma * np.sqrt(2))) + 4 * error


class TakesSteps(EmpiricalModel):
    model_tags = ModelTags(privacy="steps")


def test_who_has_no_budget_or_a_network_has_no_bound() -> None:
    rows = FAMILY.space.batch({"x": np.ones((9, 16), np.uint8)})
    assert auc_bound(PlayerSpec(family=FAMILY, data=rows)) is None
    assert auc_bound(PlayerSpec(family=FAMILY, data=rows, privacy=Privacy(float("inf")))) is None
    released = PlayerSpec(model=lambda: EmpiricalModel(FAMILY.space), data=rows, privacy=Privacy(1.0, seed=0))
    assert auc_bound(released) == auc_bound(PlayerSpec(family=FAMILY, data=rows, privacy=released.privacy))
    assert auc_bound(replace(released, model=lambda: TakesSteps(FAMILY.space))) is None


def audited(*settings: str) -> Audit:
    play = ["runner=rounds", "play.moves=3", "play.samples=30", "audit.batches=3", "data.rows=80", "data.holdout=0.5"]
    plan = load_experiment(
        "private", ["topology.arguments={n: 5, k: 2, p: 0.0}", "privacy.secret=false", *play, *settings]
    )
    game = build_game(plan)
    kept = PublishedBatches.of(game, 3)
    for _ in rounds(game, seed=1, moves=3, on_delivery=kept.add):
        pass
    return audit_batches(plan, game, kept.batches, shadows=0)


@pytest.mark.slow
def test_a_budget_stands_in_the_verdict_in_json_and_on_the_page(tmp_path: Path) -> None:
    found = audited("privacy.epsilon=3")
    bound = float(norm.cdf(1 / noise_multiplier(3.0, 1e-5)))
    lines = audit_lines(found)
    promised = "players 0, 1, 2, 3, 4: ε = 3, δ = 1e-05; on average, no attack on their rows has an AUC above 0.764"
    assert f"budget of {promised}, at any distance" in lines
    assert "bounded by ε at 0.764" in lines[0]
    told = found.figures()
    budget = {"epsilon": 3.0, "delta": 1e-5, "players": ["0", "1", "2", "3", "4"], "auc_bound": bound}
    assert told["budgets"] == [budget]
    assert {f["auc_bound"] for f in (*told["distances"], *told["players"])} == {bound}
    page = write_audit(tmp_path, found)[1].read_text("utf-8")
    assert "AUC bound from ε</button>" in page
    assert "AUC bound from ε" in page[page.index("<svg") : page.index("</svg>")]
    [axes] = draw_audit(found).axes
    assert [segment[0][1] for segment in axes.collections[-1].get_segments()] == [bound] * 3


@pytest.mark.slow
def test_where_one_has_no_budget_all_together_have_no_bound(tmp_path: Path) -> None:
    found = audited("budget=one")
    bound = norm.cdf(1 / noise_multiplier(1.0, 1e-5))
    assert {f.player: f.bound for f in found.players if f.bound is not None} == {0: bound}
    assert all(f.bound is None for f in found.together)
    assert any(line.startswith("budget of player 0: ε = 1, δ = 1e-05; ") for line in audit_lines(found))
    networks = replace(found, budgets=(Budget(2.0, 1e-5, tuple(range(7)), None),))
    told = "budget of players 0, 1, 2, 3, 4 and 2 more: ε = 2, δ = 1e-05; no bound on the AUC is computed for "
    assert told + "groups of rows, for DP-SGD, or for a model's own mechanism" in audit_lines(networks)
    plain = write_audit(tmp_path, audited("budget=none"))[1].read_text("utf-8")
    assert "AUC bound from ε" not in plain


def copied(mine: int, others: int) -> dict[str, Any]:
    """So many copies of 100 rows each, with exact intervals."""

    def share(count: int) -> dict[str, Any]:
        interval = binomtest(count, 100).proportion_ci(0.95)
        return {"share": count / 100, "interval": [interval.low, interval.high]}

    sides = {"members": share(mine), "others": share(others)}
    return {"copied": sides, "close": sides, "distance": {"members": 1.0, "others": 1.0}}


def test_copies_are_told_of_where_the_intervals_are_apart_alone() -> None:
    def lines(*shares: tuple[int, int]) -> list[str]:
        players = tuple(Finding(k, 1, (k,), 9, {}, copied(*both)) for k, both in enumerate(shares))
        return audit_lines(Audit("x", players, (), {}, {}, 0, ()))[1:]  # after the line that no attack ran

    assert lines((7, 3), (12, 4)) == []
    [line] = lines((7, 3), (30, 29), (20, 2))
    assert line.startswith("player 2 has the largest share of rows published unchanged: 20.0% (")


@pytest.mark.slow
def test_what_is_unknown_is_said_once(tmp_path: Path) -> None:
    found = audited("budget=none")
    lines = audit_lines(found)
    assert not any("at 0.1% FPR" in line for line in lines)
    page = write_audit(tmp_path, found)[1].read_text("utf-8")
    assert "– means too few held-out rows" in page
    assert len(re.findall(r">copied, held out</button>", page)) == 1
    assert ">held out</button>" not in page


def test_nothing_is_drawn_of_nothing() -> None:
    assert draw_audit(Audit("x", (), (), {}, {}, 0, ())) is None
