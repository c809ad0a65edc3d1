"""The model behind a design agrees with the formulas, and its search keeps its limits."""

import numpy as np
import pytest

from nashgossip.games.theory.graph_design.candidates import Grid, shares_of
from nashgossip.games.theory.graph_design.goal import Goal
from nashgossip.games.theory.graph_design.links import Degrees, assigned_links, usual_links
from nashgossip.games.theory.graph_design.mixing import Edges, Mixing, held
from nashgossip.games.theory.graph_design.swaps import Swapping
from nashgossip.games.theory.graph_design.timing import Timing

N = 60
ANY = ~np.eye(N, dtype=bool)
EQUAL = np.ones(N)
THREE = Degrees.equal(N, 3)
PROMPT = np.ones((N, N), int)
LATE = np.random.default_rng(3).integers(1, 5, (N, N))


def skewed(rows=EQUAL):
    """Players with two of twenty classes each."""
    rng = np.random.default_rng(0)
    means = np.eye(20)[rng.permutation(np.arange(2 * N) % 20).reshape(N, 2)].mean(axis=1)
    return means, Mixing.of(means, rows)


def edges_of(shares, self_weight, hops=PROMPT):
    return Edges.of(shares, self_weight, hops[(shares.toarray() > 0) & ANY])


def bias_at(mixing, shares, tick, hops=PROMPT):
    return mixing.course(edges_of(shares, 0.02, hops), tick)[0][-1].mean()


def test_bias_and_noise_follow_the_recursion():
    means, mixing = skewed()
    shares = shares_of(next(usual_links(N, 3)), EQUAL)
    weights = 0.8 * shares.toarray()
    state, covariance = means, np.zeros((N, N))
    for bias, variance in zip(*mixing.course(edges_of(shares, 0.2), 5), strict=True):
        assert bias == pytest.approx(((state - means.mean(axis=0)) ** 2).mean(axis=1))
        assert variance.mean() == pytest.approx(covariance.diagonal().mean(), rel=0.2)
        state = 0.2 * means + weights @ state
        covariance = weights @ (covariance + np.eye(N)) @ weights.T


def test_a_sender_counts_only_once_its_first_message_has_arrived():
    means, mixing = skewed()
    links = next(usual_links(N, 3))
    states = [means]
    for tick in range(1, 9):
        states.append(np.empty_like(means))
        for i in range(N):
            heard = [states[tick - LATE[i, j]][j] for j in np.flatnonzero(links[i]) if LATE[i, j] <= tick]
            states[tick][i] = (0.1 * means[i] + 0.3 * sum(heard)) / (0.1 + 0.3 * len(heard))
    bias, _ = mixing.course(edges_of(shares_of(links, EQUAL), 0.1, LATE), 8)
    assert bias == pytest.approx(((np.array(states) - means.mean(axis=0)) ** 2).mean(axis=2))


@pytest.mark.parametrize("hops", [PROMPT, LATE])
def test_the_gradient_is_that_of_the_loss(hops):
    _, mixing = skewed()
    edges = edges_of(shares_of(next(usual_links(N, 3)), EQUAL), 0.1, hops)
    loss, *slopes = mixing.gradient(edges, [3, 5], 0.01)
    for name, expected in zip(("own", "weights"), slopes, strict=True):
        for entry in range(4):
            moved = getattr(edges, name).copy()
            moved[entry] += 1e-7
            found = (mixing.gradient(edges._replace(**{name: moved}), [3, 5], 0.01)[0] - loss) / 1e-7
            assert found == pytest.approx(expected[entry], rel=1e-3, abs=1e-9)


@pytest.mark.parametrize("density", [1.0, 0.1, 0.03])
def test_links_keep_the_limit_in_both_directions_and_use_only_allowed_edges(density):
    offsets = skewed()[1].offsets
    allowed = ANY & (np.random.default_rng(1).random((N, N)) < density)
    first = assigned_links(offsets, THREE, allowed)
    swapping = Swapping(offsets, EQUAL, allowed, LATE, THREE, [5])
    for links in (first, swapping.improved(first, 30), swapping.improved(np.zeros_like(first), 30)):
        assert not (links & ~allowed).any()
        assert links.sum(axis=0).max() == links.sum(axis=1).max() == 3


def test_each_stage_of_the_search_lowers_the_distance():
    _, mixing = skewed()
    first = assigned_links(mixing.offsets, THREE, ANY)
    second = Swapping(mixing.offsets, EQUAL, ANY, PROMPT, THREE, [2]).improved(first, 100)
    graphs = (next(usual_links(N, 3)), first, second)
    regular, assigned, swapped = (bias_at(mixing, shares_of(links, EQUAL), 2) for links in graphs)
    assert swapped < 0.7 * assigned < 0.7 * 0.7 * regular


def test_swaps_that_know_the_hops_beat_those_that_do_not():
    _, mixing = skewed()
    first = assigned_links(mixing.offsets, THREE, ANY)
    blind = Swapping(mixing.offsets, EQUAL, ANY, PROMPT, THREE, [2]).improved(first, 100)
    timed = Swapping(mixing.offsets, EQUAL, ANY, LATE, THREE, [3]).improved(first, 100)
    assert bias_at(mixing, shares_of(timed, EQUAL), 3, LATE) < 0.25 * bias_at(mixing, shares_of(blind, EQUAL), 3, LATE)


def test_tuned_shares_reach_the_pooled_mean_of_unequal_sites():
    rows = np.random.default_rng(2).lognormal(5, 1, N)
    _, mixing = skewed(rows)
    grid = Grid(mixing, rows, Timing.of_rounds(N), Goal(0.01), lambda shares: 0.01, [0.02, 0.5], [1000])
    even = shares_of(next(usual_links(N, 4)), EQUAL)
    tuned = grid.tuned_shares(grid.candidates(even)[0], [6, 7])
    assert tuned.sum(axis=1) == pytest.approx(1)
    assert bias_at(mixing, tuned, 6) < 0.4 * bias_at(mixing, even, 6)


def test_a_distance_counts_only_if_it_is_held():
    assert held(np.array([9.0, 1, 5, 2, 2, 1, 3])).tolist() == [9, 5, 5, 2, 3, 3, 3]


def test_the_complete_graph_needs_one_round_and_the_rows_that_its_noise_allows():
    _, mixing = skewed()
    target = 0.2 * mixing.first
    grid = Grid(mixing, EQUAL, Timing.of_rounds(N), Goal(target), lambda shares: 2.0, self_weights=[0.02])
    best = grid.candidates(shares_of(ANY, EQUAL))[0]
    needed = 6 * 2 / (N - 1) / (0.8 * target) ** 2  # The noise of the six rounds that are followed adds up.
    assert best.ticks == 1
    assert 0.7 * needed < best.samples < 2 * needed
