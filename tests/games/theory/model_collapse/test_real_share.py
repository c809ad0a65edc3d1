"""The best weight of real data, beside what is known of it."""

import networkx as nx
import pytest

from nashgossip.games import GameError, best_real_share

GOLDEN = (5**0.5 - 1) / 2
# graph: weight and error if all learn from the same real rows, and if each has its own
KNOWN = {
    "star of 9": (nx.star_graph(8), (0.561, 0.579), (0.549, 0.563)),
    "ring of 9": (nx.cycle_graph(9), (0.473, 0.486), (0.461, 0.440)),
    "4 neighbours of 20": (nx.random_regular_graph(4, 20, seed=1), (0.301, 0.345), (0.312, 0.273)),
    "complete of 9": (nx.complete_graph(9), (0.286, 0.290), (0.301, 0.214)),
    "complete of 30": (nx.complete_graph(30), (0.167, 0.167), (0.201, 0.102)),
}


@pytest.mark.parametrize("graph", [nx.empty_graph(1), nx.path_graph(2)], ids=["one", "pair"])
@pytest.mark.parametrize("shared", [False, True])
def test_one_model_and_a_pair_have_the_golden_ratio(graph, shared):
    found = best_real_share(graph, shared=shared)
    assert (found.weight, found.error) == pytest.approx((GOLDEN, GOLDEN), abs=1e-5)


@pytest.mark.parametrize("rows", [0.5, 2.0, 7.0])
def test_more_real_rows_have_the_published_weight(rows):
    expected = ((rows**2 + 4 * rows) ** 0.5 - rows) / 2
    assert best_real_share(nx.empty_graph(1), rows=rows).weight == pytest.approx(expected, abs=1e-5)


@pytest.mark.parametrize("name", KNOWN)
def test_networks_need_less(name):
    graph, same, own = KNOWN[name]
    for shared, expected in ((True, same), (False, own)):
        found = best_real_share(graph, shared=shared)
        assert (found.weight, found.error) == pytest.approx(expected, abs=6e-4)


def test_what_has_no_answer_is_refused():
    with pytest.raises(GameError, match="rows > 0"):
        best_real_share(nx.path_graph(2), rows=0)
