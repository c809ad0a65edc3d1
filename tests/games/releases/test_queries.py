"""The Gaussian mechanism: the sensitivity of each query, the account, and the budget of whole releases."""

from functools import partial

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays

from nashgossip.agents import LowRankMixtureModel, TreeModel
from nashgossip.games import Bernoulli, Privacy, Space, Variable
from nashgossip.games.privacy import released_mean
from nashgossip.games.releases.queries import Queries, gaussian_mechanism

from ...agents.single_player import new_player
from ...transcripts import Transcript

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

QUERIES = {
    "counts": lambda queries, rows: queries.counts((rows[:, 0] > 0).astype(int), 2, 0.25),
    "total": lambda queries, rows: queries.total(rows, 3.0, 0.25),
    "totals": lambda queries, rows: queries.totals(rows, (rows[:, 0] > 0).astype(int), 2, 3.0, 0.25),
    "scatter": lambda queries, rows: queries.scatter(rows, 3.0, 0.25),
    "mean_norm": lambda queries, rows: queries.mean_norm(rows, 3.0, 5.0, 0.25),
}


def cost_of_last_row(query, rows):
    first = Transcript()
    query(Queries(2.0, first), rows)
    query(Queries(2.0, second := Transcript(first)), rows[:-1])
    return second.cost() * 2.0**2


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", QUERIES)
@settings(max_examples=40, deadline=None, derandomize=True)
@given(rows=arrays(np.float64, st.tuples(st.integers(1, 5), st.just(3)), elements=st.floats() | st.floats(-4, 4)))
def test_no_row_costs_more_than_the_share_of_a_query(name, rows):
    assert cost_of_last_row(QUERIES[name], rows) <= 0.25 + 1e-9


@pytest.mark.parametrize("name", QUERIES)
@pytest.mark.parametrize("size", [5.0, 1e300])
def test_large_row_costs_the_whole_share_of_a_query(name, size):
    assert cost_of_last_row(QUERIES[name], np.array([[1.0, 0.0, 2.0], [size, -size, 0.0]])) == pytest.approx(0.25)


def test_noise_has_the_stated_deviation():
    noise = Queries(2.0, gaussian_mechanism(np.random.default_rng(0))).total(np.zeros((1, 10_000)), 3.0, 0.25)
    assert noise.std() == pytest.approx(12.0, abs=4 * 12.0 / np.sqrt(2 * 10_000))


ROWS = np.ones((4, 3))


@pytest.mark.parametrize("name", QUERIES)
def test_query_is_charged_its_share(name):
    queries = Queries(2.0, Transcript())
    QUERIES[name](queries, ROWS)
    assert (queries.spent, queries.left) == pytest.approx((0.25, 0.75))


def test_query_with_its_own_sensitivity_is_charged_by_its_deviation():
    queries = Queries(2.0, Transcript())
    queries.noisy(np.zeros(1), sensitivity=3.0, deviation=12.0)
    assert queries.spent == pytest.approx(0.25)


def test_part_is_charged_at_once_and_its_shares_are_relative():
    queries = Queries(2.0, transcript := Transcript())
    part = queries.part(0.5)
    assert queries.spent == 0.5
    part.total(ROWS, 1.0, 0.5)
    assert (queries.spent, part.spent) == pytest.approx((0.5, 0.5))
    assert transcript.deviations == pytest.approx([queries.deviation(0.25)])
    with pytest.raises(RuntimeError, match="0.6"):
        part.total(ROWS, 1.0, 0.6)


def test_disjoint_groups_are_charged_the_largest_share():
    queries = Queries(2.0, Transcript())
    queries.total(ROWS, 1.0, 0.1)
    for share in queries.disjoint([0.5, 0.8, 0.3]):
        assert queries.spent == pytest.approx(0.1)
        queries.total(ROWS, 1.0, share)
    assert queries.spent == pytest.approx(0.9)


@pytest.mark.parametrize("shares", [(0.8, 0.3), (0.3, 0.8)])
def test_leaving_disjoint_groups_early_keeps_the_largest_share(shares):
    queries = Queries(2.0, Transcript())
    groups = queries.disjoint(range(3))
    for share in shares:
        next(groups)
        queries.total(ROWS, 1.0, share)
    groups.close()
    assert queries.spent == pytest.approx(0.8)


@pytest.mark.parametrize("name", QUERIES)
def test_overrun_is_refused_before_an_answer_is_drawn(name):
    queries = Queries(2.0, transcript := Transcript())
    queries.part(0.8)
    with pytest.raises(RuntimeError, match="0.25"):
        QUERIES[name](queries, ROWS)
    assert queries.spent == 0.8
    assert not transcript.answers


@pytest.mark.parametrize("share", [-0.1, np.nan, 1.001])
def test_invalid_share_is_refused(share):
    with pytest.raises(RuntimeError, match=f"{share:g}"):
        Queries(2.0, Transcript()).part(share)


def test_rounding_does_not_refuse_the_last_share():
    queries = Queries(3.0, Transcript())
    for _ in range(49):
        queries.total(ROWS, 0.7, 1 / 49)
    assert queries.spent == pytest.approx(1.0)


@pytest.fixture
def multipliers(monkeypatch):
    """The noise multipliers of all queries. Of disjoint groups, only those of the most expensive one are kept."""
    asked = []
    noisy, disjoint = Queries.noisy, Queries.disjoint

    def recorded(self, exact, sensitivity, deviation):
        asked.append(deviation / sensitivity)
        return noisy(self, exact, sensitivity, deviation)

    def in_parallel(self, groups):
        start, by_group = len(asked), [[]]
        for group in disjoint(self, groups):
            yield group
            by_group.append(asked[start:])
            del asked[start:]
        asked.extend(max(by_group, key=lambda found: sum(one**-2 for one in found)))

    monkeypatch.setattr(Queries, "noisy", recorded)
    monkeypatch.setattr(Queries, "disjoint", in_parallel)
    return asked


def of_family(budget, rows):
    family = Bernoulli((2,))
    released_mean(family, family.space.batch({"x": np.ones((rows, 2), np.uint8)}), budget)


def learned(model_class, columns=3, **options):
    def release(budget, rows):
        rng = np.random.default_rng(0)
        space = Space(
            (Variable("c", "categorical", categories=2), Variable("x", "real", (columns,), low=0.0, high=1.0))
        )
        batch = space.batch({"c": rng.integers(2, size=rows), "x": rng.random((rows, columns))})
        new_player(partial(model_class, space, **options), batch, privacy=budget).open()

    return release


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("release", "adaptive", "rows"),
    [
        pytest.param(of_family, False, 100, id="family"),
        pytest.param(learned(LowRankMixtureModel), True, 400, id="class means"),
        pytest.param(learned(LowRankMixtureModel, 16), True, 70, id="class means without covariance"),
        pytest.param(learned(LowRankMixtureModel), True, 6000, id="adaptive clusters"),
        pytest.param(learned(LowRankMixtureModel), False, 6000, id="clusters"),
        pytest.param(learned(TreeModel, label="c"), False, 400, id="spanning tree"),
        pytest.param(learned(TreeModel), True, 400, id="adaptive spanning tree"),
        pytest.param(learned(TreeModel, label="c"), True, 400, id="copula"),
        pytest.param(learned(TreeModel, 16, label="c"), True, 70, id="conditionals without copula"),
    ],
)
def test_dp_accounting_finds_that_a_release_spends_its_budget(multipliers, release, adaptive, rows):
    dp_accounting = pytest.importorskip("dp_accounting")
    budget = Privacy(2.0, adaptive=adaptive, seed=0)
    release(budget, rows)
    interval = 1e-3
    accountant = dp_accounting.pld.PLDAccountant(value_discretization_interval=interval)
    for multiplier in multipliers:
        accountant.compose(dp_accounting.GaussianDpEvent(multiplier))
    # The accountant's errors are pessimistic, and of second order in the interval.
    assert 0.95 * budget.epsilon < accountant.get_epsilon(budget.delta) <= budget.epsilon + interval
