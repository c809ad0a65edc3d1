"""The cross-validated objective, its statistics, and the choice of a subset."""

from itertools import combinations

import numpy as np
import pytest
from scipy.optimize import minimize

from nashgossip.agents import ExponentialFamilyModel, Source
from nashgossip.agents.weighting.learned.moments import Moments
from nashgossip.agents.weighting.learned.objective import Objective
from nashgossip.agents.weighting.learned.rule import peers_to_ask, sparse_weights
from nashgossip.agents.weighting.learned.statistics import SufficientStatistics
from nashgossip.games import Space, Variable
from nashgossip.games.families.registry import FAMILIES, family_for, synthetic_anchor, synthetic_family
from nashgossip.games.metadata.texts import encode_texts, text_variable


def objective_of(rows, messages):
    n, differences = len(rows), np.vstack([rows.mean(axis=0), messages]) - rows.mean(axis=0)
    variance = rows.var(axis=0).sum() * n / (n - 1) ** 2
    return Objective(differences @ differences.T, np.r_[0.0, np.full(len(messages), variance)], n)


def leave_one_out(rows, messages, weights):
    others = (rows.sum(axis=0) - rows) / (len(rows) - 1)
    return ((rows - weights[0] * others - weights[1:] @ messages) ** 2).sum(axis=1).mean()


@pytest.mark.parametrize(("n", "d", "least"), [(2, 3, 0.1), (10, 20, 0.01), (10, 20, 0.9), (40, 2, 0.3)])
def test_weights_minimise_the_leave_one_out_error(n, d, least):
    rng = np.random.default_rng(n + d)
    rows, messages = rng.normal(size=(n, d)), rng.normal(size=(5, d)) * np.geomspace(0.1, 3, 5)[:, None]
    objective = objective_of(rows, messages)
    weights = objective.minimise(least)
    assert weights.sum() == pytest.approx(1)
    assert weights.min() >= 0
    assert weights[0] >= least

    error, alone = leave_one_out(rows, messages, weights), leave_one_out(rows, messages, np.eye(6)[0])
    assert objective.improvement(weights) == pytest.approx(alone - error)
    reference = minimize(
        lambda w: leave_one_out(rows, messages, w),
        np.eye(6)[0],
        bounds=[(least, 1)] + [(0, 1)] * 5,
        constraints={"type": "eq", "fun": lambda w: w.sum() - 1},
        tol=1e-12,
    )
    assert error <= reference.fun + 1e-9


def test_subset_is_the_best_one_if_few_senders_are_useful():
    rng = np.random.default_rng(0)
    rows, messages = rng.normal(size=(10, 200)), rng.normal(size=(7, 200)) * np.c_[[2, 0.3, 2, 2, 0.3, 2, 2]]
    objective = objective_of(rows, messages)
    subsets = [objective.restrict(np.array([0, *pair])) for pair in combinations(range(1, 8), 2)]
    weights = sparse_weights(objective, 0.1, 2, np.array([1, 3]))
    assert np.flatnonzero(weights).tolist() == [0, 2, 5]
    assert objective.improvement(weights) == pytest.approx(max(one.improvement(one.minimise(0.1)) for one in subsets))


def test_neighbours_are_not_replaced_by_slightly_better_ones():
    objective = Objective(np.diag([0.0, 1.0, 1.01]), np.array([0.0, 0.5, 0.5]), 100)
    assert np.flatnonzero(sparse_weights(objective, 0.1, 1, np.array([2]))).tolist() == [0, 2]


def test_all_peers_are_tried_before_the_kept_ones_are_preferred():
    kept, asked, rng, requests = np.arange(7) < 2, np.full(7, -1), np.random.default_rng(0), []
    for move in range(11):
        requests.append(peers_to_ask(kept, asked, 2, move, rng).tolist())
        asked[requests[-1]] = move
    assert sorted({*np.ravel(requests[:4])}) == list(range(7))
    assert [move for move in range(4, 11) if requests[move] != [0, 1]] == [9]


@pytest.mark.parametrize("name", FAMILIES)
def test_half_the_squared_distance_of_a_family_is_the_divergence(name):
    family, rng = synthetic_family(name, 3), np.random.default_rng(0)
    centre, other = synthetic_anchor(family, rng), synthetic_anchor(family, rng)
    statistics, step = SufficientStatistics(family, family.sample(centre, 50, rng), 1.0), 1e-3 * (other - centre)
    distance = step @ statistics.duals(step[None], centre)[0]
    assert distance / 2 == pytest.approx(family.kl(centre + step, centre), rel=0.01)  # the next order is about 1e-3


def test_sampling_variance_of_a_family_is_its_dimension_over_the_rows():
    family, n, d = synthetic_family("gaussian", 200), 64, 200
    statistics = SufficientStatistics(family, family.sample(np.zeros(d), n, np.random.default_rng(0)), 0.0)
    (variance,), _ = statistics.variances([family.space], statistics.own)
    assert variance == pytest.approx(d / n, rel=4 * np.sqrt(2 / (15 * d)))


def distance(statistics, rows):
    difference = statistics.mean(rows) - statistics.target
    (variance,), _ = statistics.variances([rows.space], statistics.own)
    return difference @ statistics.duals(difference[None], statistics.own)[0] / variance


class TestMoments:
    SPACE = Space((Variable("y", "categorical", categories=2), Variable("x", "real", (6,))))

    def rows(self, n, seed, *, share=0.5, correlation=0.0, flip=False):
        rng = np.random.default_rng(seed)
        y = (rng.random(n) < share).astype(int)
        noise = np.sqrt(correlation) * rng.normal(size=(n, 1)) + np.sqrt(1 - correlation) * rng.normal(size=(n, 6))
        return self.SPACE.batch({"y": 1 - y if flip else y, "x": noise + y[:, None]})

    def test_flipped_labels_and_other_correlations_are_far(self):
        statistics = Moments([self.rows(300, 0)], self.SPACE, "y")
        assert distance(statistics, self.rows(3000, 1)) < 3
        assert distance(statistics, self.rows(3000, 1, flip=True)) > 10
        assert distance(statistics, self.rows(3000, 1, correlation=0.9)) > 10

    def test_other_class_shares_are_counted_once(self):
        own = self.rows(300, 0)
        statistics, first = Moments([own], self.SPACE, "y"), own.select(np.flatnonzero(own["y"] == 0))
        assert distance(statistics, own.concatenate([own, first])) < 3  # counted in every feature it is above 10

    def test_correlations_are_dropped_if_the_model_ignores_them(self):
        own, rng = self.rows(300, 0, correlation=0.9), np.random.default_rng(0)
        model = ExponentialFamilyModel(family_for("class-conditional-gaussian-diagonal", self.SPACE))
        model.learn([Source(own, 1.0, own=True)], rng)
        statistics, message = Moments([own], self.SPACE, "y"), model.generate(3000, rng)
        assert distance(statistics, message) > 3
        statistics.calibrate(model, rng)
        assert distance(statistics, message) < 1

    def test_message_replaces_only_the_variance_of_its_variables(self):
        own, values = self.rows(100, 0), Space((self.SPACE["x"],))
        statistics = Moments([own.select(slice(50)), own.select(slice(50, None)).restrict(values)], self.SPACE, "y")
        (whole, unlabelled), _ = statistics.variances([self.SPACE, values], statistics.own)
        assert 0 < unlabelled < whole
        assert distance(statistics, own.restrict(values)) == pytest.approx(0, abs=1e-12)

    def test_texts_of_another_alphabet_are_far(self):
        space, rng = Space((text_variable(20),)), np.random.default_rng(0)

        def texts(letters, n):
            return space.batch({"text": encode_texts(["".join(rng.choice(list(letters), 15)) for _ in range(n)], 20)})

        statistics = Moments([texts("abcdef", 50)], space, None)
        assert distance(statistics, texts("abcdef", 500)) < 3 < 30 < distance(statistics, texts("abcxyz", 500))
