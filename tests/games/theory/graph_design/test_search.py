"""The model of rounds behind a design agrees with the formulas, and its search keeps its limits."""

from itertools import islice

import numpy as np
import pytest

from nashgossip.games.theory.graph_design.candidates import Candidate, Grid, shares_of, tuned_shares
from nashgossip.games.theory.graph_design.links import assigned_links, links_for_two_rounds, usual_links
from nashgossip.games.theory.graph_design.mixing import Mixing, held

N = 60
ANY = ~np.eye(N, dtype=bool)


def skewed(rows=None):
    """Players with two of twenty classes each."""
    rng = np.random.default_rng(0)
    means = np.eye(20)[rng.permutation(np.arange(2 * N) % 20).reshape(N, 2)].mean(axis=1)
    return means, Mixing.of(means, np.ones(N) if rows is None else rows)


def bias_after(mixing, shares, rounds):
    return list(islice(mixing.course(shares, 0.02), rounds))[-1][0].mean()


def test_bias_and_noise_follow_the_recursion():
    means, mixing = skewed()
    shares = shares_of(next(usual_links(N, 3)), np.ones(N))
    weights = 0.8 * shares.toarray()
    state, covariance = means, np.zeros((N, N))
    for bias, variance in islice(mixing.course(shares, 0.2), 5):
        state = 0.2 * means + weights @ state
        covariance = weights @ (covariance + np.eye(N)) @ weights.T
        assert bias == pytest.approx(((state - means.mean(axis=0)) ** 2).mean(axis=1))
        assert variance.mean() == pytest.approx(covariance.diagonal().mean(), rel=0.2)


def test_the_gradient_is_that_of_the_loss():
    _, mixing = skewed()
    shares = shares_of(next(usual_links(N, 3)) | ~ANY, np.ones(N))
    loss, slopes = mixing.gradient(shares, 0.1, 3, 0.01)
    for entry in range(4):  # One is the share of the private rows.
        moved = shares.copy()
        moved.data[entry] += 1e-7
        assert (mixing.gradient(moved, 0.1, 3, 0.01)[0] - loss) / 1e-7 == pytest.approx(slopes[entry], rel=1e-3)


@pytest.mark.parametrize("density", [1.0, 0.1])
def test_links_keep_the_limit_in_both_directions_and_use_only_allowed_edges(density):
    offsets = skewed()[1].offsets
    allowed = ANY & (np.random.default_rng(1).random((N, N)) < density)
    first = assigned_links(offsets, 3, allowed)
    second = links_for_two_rounds(first, offsets, allowed)
    for links in (first, second):
        assert not (links & ~allowed).any()
        assert links.sum(axis=0).max() == links.sum(axis=1).max() == 3
    assert [first.sum(axis=k).tolist() for k in (0, 1)] == [second.sum(axis=k).tolist() for k in (0, 1)]


def test_each_stage_of_the_search_lowers_the_distance():
    _, mixing = skewed()
    first = assigned_links(mixing.offsets, 3, ANY)
    graphs = (next(usual_links(N, 3)), first, links_for_two_rounds(first, mixing.offsets, ANY))
    regular, assigned, swapped = (bias_after(mixing, shares_of(links, np.ones(N)), 2) for links in graphs)
    assert swapped < 0.7 * assigned < 0.7 * 0.7 * regular


def test_tuned_shares_reach_the_pooled_mean_of_unequal_sites():
    rows = np.random.default_rng(2).lognormal(5, 1, N)
    _, mixing = skewed(rows)
    even = shares_of(next(usual_links(N, 4)), np.ones(N))
    tuned = tuned_shares(mixing, Candidate(even, 0.02, 1000, 6, 0.0), 6, 0.01, with_own=True)
    assert tuned.sum(axis=1) == pytest.approx(1)
    assert bias_after(mixing, tuned, 6) < 0.4 * bias_after(mixing, even, 6)


def test_a_distance_counts_only_if_it_is_held():
    assert held(np.array([9.0, 1, 5, 2, 2, 1, 3])).tolist() == [9, 5, 5, 2, 3, 3, 3]


def test_the_complete_graph_needs_one_round_and_the_rows_that_its_noise_allows():
    _, mixing = skewed()
    target = 0.2 * mixing.first
    (best, *_) = Grid(mixing, lambda shares: 50.0, self_weights=[0.02]).candidates(shares_of(ANY, np.ones(N)), target)
    needed = 3 * 0.98**4 * 50 / (N - 1) / target**2  # The noise of three rounds adds up, and the bias is negligible.
    assert best.rounds == 1
    assert 0.7 * needed < best.samples < 2 * needed
