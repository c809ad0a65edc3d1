"""The assignment of players to processes by a partition of the graph."""

import sys
from collections import Counter
from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, play
from nashgossip.runners import Cluster, Deployment
from nashgossip.runners.engines.cluster.deployment import Persistence, Resources
from nashgossip.runners.engines.cluster.driver.layout import Layout
from nashgossip.runners.engines.cluster.driver.partition import HOMES, homes_of
from nashgossip.runners.storage.checkpoints import CheckpointError

from .....ray_runs import ray_session
from .....trees import differences

pytest.importorskip("pymetis")


def ring(n, *, shuffled=True, rows=lambda k: 3):
    graph, rng = (
        nx.empty_graph(np.random.default_rng(0).permutation(n).tolist() if shuffled else n),
        np.random.default_rng(1),
    )
    graph.add_edges_from(nx.cycle_graph(n).edges)
    family = Gaussian((1,))
    return Game(attach_alpha(graph, 0.5), {k: PlayerSpec(family, data=rng.normal(size=(rows(k), 1))) for k in graph})


def cut(game, homes):
    return sum(homes[i] != homes[j] for i, j in game.graph.edges) // 2


@pytest.mark.parametrize("players", [400, 397])
def test_shuffled_ring_is_cut_in_few_places_and_keeps_the_sizes(players):
    game, deployment = ring(players), Deployment(players_per_actor=50)
    homes, consecutive = homes_of(game, deployment), deployment.homes(game.players)
    assert cut(game, homes) <= 24 < 300 < cut(game, consecutive)
    assert Counter(homes.values()) == Counter(consecutive.values())
    assert homes == homes_of(game, deployment)


@pytest.mark.parametrize(("players", "share"), [(12, 6), (64, 16), (397, 50)])
def test_players_in_the_order_of_their_size_are_placed_by_their_work(players, share):
    rows = np.geomspace(6000, 100, players).astype(int)
    game = ring(players, shuffled=False, rows=rows.__getitem__)
    deployment = Deployment(players_per_actor=share)
    homes = list(homes_of(game, deployment).values())
    loads = np.bincount(homes, rows + 3 * game.specs[0].samples)
    assert loads.max() <= 1.02 * loads.mean()
    assert Counter(homes) == Counter(deployment.homes(game.players).values())


def test_a_very_large_player_shares_its_process_with_the_smallest():
    rows = [50_000, 900, 800, 700, 10, 600, 500, 20, 400]
    homes = homes_of(ring(9, shuffled=False, rows=rows.__getitem__), Deployment(players_per_actor=3))
    assert homes[0] == homes[4] == homes[7]


def test_balancing_moves_only_the_players_that_it_needs():
    game = ring(40, shuffled=False, rows=lambda k: 5000 if k in (3, 4) else 3)
    homes = homes_of(game, Deployment(players_per_actor=20))
    assert homes[3] != homes[4]
    assert cut(game, homes) <= 2 + 4


def test_order_that_cuts_no_more_edges_is_kept(tmp_path):
    game, deployment = ring(40, shuffled=False), Deployment(players_per_actor=10, storage=tmp_path)
    (tmp_path / HOMES).write_text("left by an attempt without a checkpoint")
    assert homes_of(game, deployment) == deployment.homes(game.players)
    assert not (tmp_path / HOMES).exists()


def test_player_with_its_own_resources_stays_alone():
    game, deployment = ring(41), Deployment(players_per_actor=10, players={"7": Resources(cpus=1)})
    homes = homes_of(game, deployment)
    assert homes[7] == deployment.homes(game.players)[7]
    assert list(homes.values()).count(homes[7]) == 1


def test_resumed_run_keeps_its_assignment(tmp_path):
    game, deployment = ring(40), Deployment(players_per_actor=10, storage=tmp_path)
    resumed = replace(deployment, persistence=Persistence(resume={}))
    assert homes_of(game, resumed) == deployment.homes(game.players)  # as runs of released versions have it
    assert homes_of(game, deployment) == homes_of(game, resumed) != deployment.homes(game.players)
    (tmp_path / HOMES).write_text('{"homes": [0, 1]}')
    with pytest.raises(CheckpointError, match="is damaged .it does not fit the players and processes of the run"):
        homes_of(game, resumed)


def test_an_actor_in_simulated_time_knows_only_its_players_and_their_peers():
    layout = Layout(ring(40, shuffled=False), 1, Deployment(players_per_actor=1), simulated=True, edges=[(20, 5)])
    assert list(layout.plan(5, find=None, put=None, restarted=None).homes) == [4, 5, 6, 20]


def test_missing_metis_is_reported(monkeypatch):
    monkeypatch.setitem(sys.modules, "pymetis", None)
    said, game = [], ring(40)
    deployment = Deployment(players_per_actor=10, persistence=Persistence(say=said.append))
    assert homes_of(game, deployment) == deployment.homes(game.players)
    assert said == ["players are placed in the graph's order; install pymetis to partition the graph"]


@pytest.mark.exhaustive
def test_synchronous_results_do_not_depend_on_the_placement():
    game = ring(12)
    with ray_session():
        on_ray = play(game, Cluster(Deployment(players_per_actor=6), mode="synchronous"), moves=4, keep_states=True)
    assert not differences(on_ray.states, play(game, "rounds", moves=4, keep_states=True).states)
