"""What players agree on before they train one network on a table: its scaling, and their weights."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, blueprints
from nashgossip.games import Exchange, Game, PlayerSpec, Space, Variable
from nashgossip.games.game import with_exchange
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners import Measurements, rounds
from nashgossip.topology import attach_alpha, generate_graph

from .games import METHODS

pytest.importorskip("torch")

SPACE = Space((Variable("c", "categorical", categories=2), Variable("a", "real"), Variable("time", "real")))


def site(k, n):
    """Returns rows whose time differs far more between sites than within one."""
    a, noise = np.random.default_rng(n).normal(size=(2, n))
    return SPACE.batch({"c": (a > 0).astype(int), "a": a, "time": 1e9 + 10 * k + 0.1 * noise})


def only(rows, *names):
    return rows.restrict(Space(tuple(SPACE[name] for name in names)))


DATA = [(site(0, 60),), (site(1, 40), only(site(1, 10), "c", "a")), (site(2, 20), only(site(9, 500), "a", "time"))]


def sites(method):
    exchange = None if method is None else Exchange(method, steps=5)
    player = partial(PlayerSpec, model=partial(LowRankMixtureModel, SPACE), personal="mlp", exchange=exchange)
    return Game(attach_alpha(generate_graph("ring", n=3), 0.4), {k: player(data=own) for k, own in enumerate(DATA)})


def lean(game):
    return Game(game.graph, {k: without_rows(spec) for k, spec in game.specs.items()})


def assert_pooled(scaling):
    labelled = [part for own in DATA for part in own if "c" in part.space]
    for k, name in enumerate(["a", "time"]):
        column = np.concatenate([part[name] for part in labelled if name in part.space])
        assert scaling["mean"][k] == pytest.approx(column.mean(), abs=1e-6)
        assert scaling["scale"][k] == pytest.approx(column.std())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", METHODS)
def test_columns_are_scaled_like_the_pooled_labelled_rows(method):
    test = Measurements(test=site(0, 200), label="c")
    *_, last = rounds(sites(method), seed=0, moves=10, keep_states=True, measurements=test)
    for k in range(3):
        assert_pooled(last.states[k]["exchange"]["network"]["inputs"])
        assert last.scores[k].accuracy > 0.9


@pytest.mark.parametrize("form", [replace, lean])
def test_the_server_counts_labelled_rows_also_if_the_driver_has_only_summaries(form):
    server = blueprints(form(sites("fedavg")), 0)[-1]
    assert [edge.alpha for edge in server.neighbours.values()] == [60, 50, 20]
    assert_pooled(server.build().exchanger.network.inputs.state())


def test_a_summary_for_the_game_has_no_moments_and_an_exchange_says_so():
    with pytest.raises(ValueError, match="the summary of player 0 does not describe its labelled rows"):
        blueprints(with_exchange(lean(sites(None)), "fedavg"), 0)
