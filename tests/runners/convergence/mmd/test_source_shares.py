"""The shares of the sites' data in each player's rows are estimated without labels, or not at all."""

from functools import partial

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip import read_run, run_data
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Virtual, play
from nashgossip.runners.convergence.mmd.sources import SourceEstimator
from nashgossip.runners.reports.plots.matrices import draw_sources
from nashgossip.topology import attach_alpha, influence, membership

from .test_curves_of_any_game import graph_weights
from .test_distance import Mixer, game_of, with_player

ROWS = 4000
TOLERANCE = 4 / np.sqrt(ROWS)  # Four standard errors of a share of a half, and as much again for the estimate.


def last_matrix(frame, column="share"):
    return frame[frame.time == frame.time.max()].pivot(index="player", columns="source", values=column)


def four_sites(model=Mixer, **settings):
    return game_of(model, nx.path_graph(4), apart=6.0, samples=ROWS, **settings)


def test_the_shares_follow_the_recursion_of_the_theory_to_the_influence_matrix():
    game = four_sites()
    frame = play(game, moves=30).frame("sources")
    assert list(frame) == ["time", "player", "source", "share", "predicted"]
    alpha = nx.to_numpy_array(game.graph, weight="alpha").T
    np.testing.assert_allclose(last_matrix(frame[frame.time <= 0], "predicted"), np.eye(4))
    np.testing.assert_allclose(last_matrix(frame[frame.time <= 1], "predicted"), alpha)
    np.testing.assert_allclose(last_matrix(frame, "predicted"), influence(game.graph), atol=0.002)
    np.testing.assert_allclose(frame.share, frame.predicted, atol=TOLERANCE)
    np.testing.assert_allclose(frame.groupby(["time", "player"]).share.sum(), 1)


def test_asynchronous_moves_and_a_player_that_leaves_are_predicted():
    game = four_sites()
    frame = play(game, Virtual(graphs=membership(game.graph, [(4.0, 3, "leave")])), moves=10).frame("sources")
    assert list(last_matrix(frame).index) == ["0", "1", "2"]
    np.testing.assert_allclose(frame.share, frame.predicted, atol=TOLERANCE)


@pytest.mark.parametrize("seed", [16158, 19552, 22660])
def test_a_player_that_equals_a_site_has_all_its_data_from_there(seed):
    """Under a budget, every player begins so. With these seeds, an active-set solver without a ridge cycles."""
    rng = np.random.default_rng(seed)
    sites = np.outer(rng.normal(size=4), rng.normal(size=16)) + 0.2 * rng.normal(size=(4, 16))
    estimates = SourceEstimator(range(4), np.eye(16), sites).estimate(sites)
    assert estimates == pytest.approx(np.vstack([np.zeros(4), np.eye(4)]), abs=1e-7)


def test_a_player_without_rows_is_no_source():
    graph = attach_alpha(nx.path_graph(3), {0: 0.5, 1: 0.0, 2: 0.5})
    specs = {i: four_sites().specs[i] for i in (0, 2)} | {1: PlayerSpec(model=Mixer, samples=ROWS)}
    shares = last_matrix(play(Game(graph, specs), moves=6).frame("sources"))
    assert list(shares) == ["0", "2"]
    np.testing.assert_allclose(shares.loc["1"], 0.5, atol=TOLERANCE)


def test_the_shares_show_a_player_that_ignores_its_messages():
    frame = play(with_player(four_sites(), 1, model=partial(Mixer, deaf=True)), moves=6).frame("sources")
    assert last_matrix(frame).loc["1", "1"] > 1 - TOLERANCE
    assert last_matrix(frame, "predicted").loc["1", "1"] < 0.6


def test_a_rule_has_shares_without_a_prediction():
    plain, ruled = (play(four_sites(**one), moves=3).frame("sources") for one in ({}, {"rule": graph_weights}))
    np.testing.assert_allclose(ruled.share, plain.share, atol=1e-5)
    assert ruled.predicted.isna().all()


class Elsewhere(Mixer):
    """Generates rows far from all data once it has received a message."""

    def learn(self, sources, rng):
        super().learn(sources, rng)
        self.rows = self.rows if len(sources) == 1 else np.tile([100.0, -100.0], (len(self.rows), 1))


def test_a_player_whose_rows_resemble_no_mixture_is_left_out():
    graph = nx.DiGraph([(0, 1), (1, 0), (1, 2)])
    game = with_player(game_of(graph=graph, apart=6.0, samples=ROWS), 2, model=Elsewhere)
    assert set(play(game, moves=3).frame("sources").player) == {"0", "1"}


def twins():
    game = four_sites()
    return with_player(game, 1, data=game.specs[0].data)


def gaussians():
    graph = attach_alpha(nx.path_graph(2), 0.5)
    return Game(graph, {i: PlayerSpec(Gaussian((1,)), data=np.array([[i], [i + 1.0]])) for i in graph})


@pytest.mark.parametrize(
    ("make", "kind"),
    [
        (partial(game_of, apart=0.0), "sources alike"),
        (twins, "sources unresolved"),
        (partial(game_of, graph=nx.cycle_graph(31), samples=20), "too many sources"),
        (partial(four_sites, Elsewhere), "no mixture"),
        (gaussians, "no embedding"),
    ],
)
def test_no_shares_are_claimed_where_they_cannot_be_estimated(make, kind):
    outcome = play(make(), moves=2)
    assert outcome._sources.kind == kind
    with pytest.warns(UserWarning, match="no shares are estimated, because"):
        frame = outcome.frame("sources")
    assert frame.empty
    assert list(frame) == ["time", "player", "source", "share", "predicted"]


def table():
    rng, site = np.random.default_rng(0), np.repeat(["north", "south", "west"], 300)
    shift = np.repeat([0.0, 4.0, 8.0], 300)
    return pd.DataFrame({"site": site, "u": rng.normal(shift), "kind": rng.choice(["no", "yes"], 900)})


SETTINGS = {"play.moves": 3, "play.samples": 2000, "play.runner": "rounds", "play.baseline": False, "after_play": []}


def test_a_stored_run_has_the_shares_and_draws_them(tmp_path):
    run_data(table(), label="kind", player="site", graph="ring", settings=SETTINGS, out=tmp_path / "run")
    run = read_run(tmp_path / "run")
    frame = run.frame("sources")
    assert set(frame.player) == set(frame.source) == {"north", "south", "west"}
    assert (frame.share - frame.predicted).abs().max() < 0.1
    assert frame.time.nunique() == len(run.frame().pooled_mean.dropna()) == 4
    titles = [panel.get_title() for panel in draw_sources(run).panels]
    assert titles == ["estimated from generated rows", "predicted for these moves", "difference"]


def test_under_a_budget_the_first_messages_stand_for_the_private_rows(tmp_path):
    run = run_data(
        table(),
        label="kind",
        player="site",
        epsilon=8.0,
        settings=SETTINGS | {"privacy.secret": False},
        out=tmp_path / "run",
    )
    frame = run.frame("sources")
    np.testing.assert_allclose(last_matrix(frame[frame.time == 0]), np.eye(3), atol=1e-4)
    assert run.summary["mmd"]["first_error"] is None
