"""Shared streams are as correlated as the rows that they draw."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents.exchange.rows.mixture import new_rows
from nashgossip.games import Game, Gaussian, PlayerSpec, Stream, predict
from nashgossip.games.stream_noise import stream_correlations
from nashgossip.runners import Duration, Network, play
from nashgossip.topology import attach_alpha


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("n", [200, 20_000])
def test_correlations_are_those_of_the_drawn_rows(n):
    family, rng, draws = Gaussian((1,)), np.random.default_rng(0), 800
    x, y = rng.normal(size=(2, n, 1))
    players = [(rows, Stream(10, True)) for rows in (x, x.copy(), x + 5, -x, y, np.sort(x, 0), np.sort(y[:77], 0))]
    players += [(x, Stream(40, True)), (x, Stream(10))]
    specs = [PlayerSpec(family, data=rows, stream=stream) for rows, stream in players]
    means = [[new_rows(s.parts, s.stream, 0, k, t)[0]["x"].mean() for t in range(draws)] for k, s in enumerate(specs)]
    assert stream_correlations(specs, family) == pytest.approx(np.corrcoef(means), abs=4 / np.sqrt(draws))


@pytest.mark.slow
@pytest.mark.parametrize(("groups", "runner"), [(6, "rounds"), (2, "rounds"), (6, "virtual")])
def test_the_floor_of_shared_streams_of_different_rows_is_predicted(groups, runner):
    graph, rows = attach_alpha(nx.complete_graph(6), 0.3), np.random.default_rng(0).normal(size=(groups, 500, 20))
    specs = {i: PlayerSpec(Gaussian((20,)), data=rows[i % groups], samples=200, stream=Stream(10, True)) for i in graph}
    options = {"network": Network(Duration("exponential"))} if runner == "virtual" else {}
    outcome = play(Game(graph, specs), runner, moves=40, **options)
    floor = next(c for c in outcome.diagnosis.comparisons if c.figure == "floor")
    assert abs(floor.measured - floor.predicted) < 4 * floor.error
    if runner == "rounds":
        assert predict(Game(graph, specs)).noise_floor_rms == pytest.approx(floor.predicted, rel=1e-3)
