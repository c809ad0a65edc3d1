"""The privacy of the release of arrays: the composition of its queries, and the empirical ε."""

import numpy as np
import pytest

from nashgossip.agents.releases.arrays.budget.clusters import SHARES
from nashgossip.agents.releases.arrays.budget.domain import Domain
from nashgossip.agents.releases.arrays.budget.mechanism import NoisyMoments
from nashgossip.agents.releases.arrays.budget.release import adaptive_mixture, released_mixture
from nashgossip.agents.releases.task import Task
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.releases.queries import Queries

from ....tools.epsilon import lower_bound
from ....transcripts import Transcript

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

LABEL = Variable("c", "categorical", categories=3)
VALUES = Variable("image", "real", (4, 4, 3)), Variable("features", "real", (5,)), Variable("bit", "binary")


def rows_of(variables, n, rng, scale=0.1):
    arrays = {
        "c": rng.integers(2, size=n),
        "image": 0.3 + scale * rng.standard_normal((n, 4, 4, 3)),
        "features": scale * rng.standard_normal((n, 5)),
        "bit": rng.integers(2, size=n),
    }
    return Space(variables).batch({v.name: arrays[v.name] for v in variables})


def release(batches, label, mechanism):
    domain = Domain.of(VALUES, {"image": (0, 1)}, clip=2.0)
    return released_mixture(batches, 801, label, domain, Queries(0.5, mechanism), np.random.default_rng(0))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("label", [LABEL, None])
def test_whole_release_costs_at_most_the_budget_and_depends_only_on_the_noisy_answers(label):
    rng, costs = np.random.default_rng(0), []
    others = [rows_of((LABEL, *VALUES), 600, rng), rows_of(VALUES[:2], 200, rng)]
    expected = release(others, label, first := Transcript())
    assert len(expected.components) > len(set(expected.labels))  # so Lloyd's steps are among the queries
    for variables in ((LABEL, *VALUES), VALUES, (LABEL, VALUES[1]), (LABEL,)):
        for scale in (0.1, 10.0, 1e300):
            found = release([*others, rows_of(variables, 1, rng, scale)], label, second := Transcript(first))
            np.testing.assert_equal(found.state(), expected.state())
            costs.append(second.cost() * 0.5**2)
    assert 0.5 < max(costs) <= 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("label", "sigma", "bounds", "has_clusters"),
    [
        (LABEL, 2.0, {}, False),
        (LABEL, 0.2, {}, True),
        (None, 4.0, {"image": (0, 1), "features": [(-k, k) for k in range(1, 6)]}, False),
        (None, 0.5, {"image": (0, 1)}, True),
    ],
)
def test_adaptive_release_costs_at_most_the_budget_and_depends_only_on_the_noisy_answers(
    label, sigma, bounds, has_clusters
):
    def release(batches, mechanism):
        domain = Domain.of(VALUES, bounds, clip=None)
        return adaptive_mixture(batches, 801, label, domain, Queries(sigma, mechanism), np.random.default_rng(0))

    rng, costs = np.random.default_rng(0), []
    others = [rows_of((LABEL, *VALUES), 600, rng), rows_of(VALUES[:2], 200, rng)]
    expected = release(others, first := Transcript())
    assert (expected.shared is None) == has_clusters
    for variables in ((LABEL, *VALUES), VALUES, (LABEL, VALUES[1]), (LABEL,)):
        for scale in (1e-300, 10.0, 1e300):
            found = release([*others, rows_of(variables, 1, rng, scale)], second := Transcript(first))
            np.testing.assert_equal(found.state(), expected.state())
            costs.append(second.cost() * sigma**2)
    assert 0.5 < max(costs) <= 1 + 1e-9


def test_shares_of_the_queries_that_read_a_row_sum_to_the_budget():
    assert sum(SHARES.values()) == pytest.approx(1.0, abs=1e-12)


def empirical_epsilon(seeds):
    """A lower bound on ε at 95 % confidence, from stand-ins with and without one white image among dark ones."""
    space = Space((LABEL, Variable("x", "real", (2, 2), low=0.0, high=1.0)))
    x = np.r_[np.random.default_rng(0).uniform(0, 0.2, (199, 2, 2)), np.ones((1, 2, 2))]
    rows, pilots = space.batch({"c": np.zeros(200, int), "x": x}), seeds // 10

    def observe(batch, seed):
        mechanism = NoisyMoments(Task(space, "c", None, rows=200, samples=200), Privacy(1.0, seed=seed), {})
        rng = np.random.default_rng(0)  # The attacker knows all randomness but the noise.
        drawn = np.concatenate([source.batch["x"] for source in mechanism.stand_ins(mechanism.measure([batch]), rng)])
        return drawn.mean(), drawn.std()

    runs = [np.array([observe(b, seed) for seed in range(pilots + seeds)]) for b in (rows, rows.select(slice(199)))]
    thresholds = np.mean([np.median(one[:pilots], axis=0) for one in runs], axis=0)
    counts = zip(*((one[pilots:] > thresholds).sum(axis=0).tolist() for one in runs), strict=True)
    events = [pair for a, b in counts for pair in ((a, b), (b, a), (seeds - a, seeds - b), (seeds - b, seeds - a))]
    return max(lower_bound(true, false, seeds, 1e-5, 0.05 / 8) for true, false in events)


@pytest.mark.slow
def test_empirical_epsilon_is_within_the_budget_only_with_noise(monkeypatch):
    assert empirical_epsilon(seeds=80) <= 1.0
    monkeypatch.setattr("nashgossip.games.privacy.gaussian_mechanism", lambda rng: lambda exact, deviation: exact)
    assert empirical_epsilon(seeds=80) > 2.0
