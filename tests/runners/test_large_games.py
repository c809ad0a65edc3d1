"""Work that a game of very many players cannot afford is not done. Calls are counted on small games."""

import gc
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from importlib import import_module
from types import SimpleNamespace
from typing import Any

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents.garbage import allocating_in_bulk, collect_as_in_play, space_out_collections
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.games.fleet import array_graph, synthetic_fleet
from nashgossip.runners import Deployment, Outcome, Playthrough, play, rounds
from nashgossip.runners.cli.output import players as player_output
from nashgossip.runners.engines.cluster.capacity import estimate_start, start_limit
from nashgossip.runners.engines.cluster.driver.layout import Layout
from nashgossip.runners.engines.observation import PlayerArrays
from nashgossip.runners.reports.plots.samples import draw_samples
from nashgossip.runners.runs import results
from nashgossip.topology import attach_alpha


def ring_of(players: Any) -> Game:
    family = Gaussian((1,))
    spec = PlayerSpec(family=family, data=family.space.batch({"x": [[0.0]]}), samples=4)
    graph = attach_alpha(nx.cycle_graph(players), 0.5)
    return Game(graph, dict.fromkeys(graph, spec))


@pytest.fixture(scope="module")
def fleet_outcome() -> Outcome:
    rng = np.random.default_rng(0)
    return play(synthetic_fleet(Gaussian((1,)), array_graph("array_k_out", rng, n=300, k=2), rng), "fleet", moves=2)


def test_results_of_a_fleet_create_objects_only_for_the_listed_players(
    fleet_outcome: Outcome, monkeypatch: pytest.MonkeyPatch
) -> None:
    viewed, view = set(), PlayerArrays.__getitem__
    monkeypatch.setattr(PlayerArrays, "__getitem__", lambda self, at: viewed.add(at) or view(self, at))
    monkeypatch.setattr(results, "MOST_PLAYERS", 10)
    for name in ("players.json", "expected.parquet"):
        results.RESULTS[name](fleet_outcome)
    assert draw_samples(fleet_outcome) is None
    assert viewed == set(range(10))


@pytest.mark.parametrize(("limit", "listed"), [(300, "all 300"), (299, "the first 299")])
def test_terminal_states_how_many_players_are_listed(
    fleet_outcome: Outcome, limit: int, listed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(player_output, "MOST_PLAYERS", limit)
    table = player_output.player_table(fleet_outcome, 80)
    assert table.renderables == [f"players.json has the metrics of {listed} players"]


def test_large_game_in_rounds_gets_its_floor_from_a_replay_without_a_covariance_matrix(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    exact = play(ring_of(6), "rounds", moves=20).prediction
    assert exact.replay.covariance.shape == (6, 6)
    for module in ("games.theory.prediction", "games.theory.covariance", "runners.convergence.reference.replayed"):
        monkeypatch.setattr(import_module(f"nashgossip.{module}"), "MOST_SOLVED", 5)
    monkeypatch.setattr(import_module("nashgossip.games.theory.replays.record_errors"), "_MOST_COVARIED", 5)
    large = play(ring_of(6), "rounds", moves=20).prediction
    assert large.replay.covariance is None
    # After t rounds the variance lacks at most the share ρ^(2t) of its limit, and the last quarter begins at t = 15.
    assert large.floors == pytest.approx(exact.floors, rel=0.5**30)


def test_plans_of_all_actors_take_work_in_proportion_to_the_players() -> None:
    calls = Counter[int]()

    @dataclass(frozen=True)
    class Name:
        number: int
        among: int

        def __hash__(self) -> int:
            calls[self.among] += 1
            return self.number

    for n in (10, 40):
        layout = Layout(ring_of([Name(k, n) for k in range(n)]), 0, Deployment(players_per_actor=1))
        calls[n] = 0
        for index in layout.indices:
            layout.plan(index, find=print, put=print, restarted=print)
    assert 0 < calls[40] <= 4 * calls[10]


def test_players_of_several_actors_are_in_the_order_of_the_graph() -> None:
    layout = Layout(ring_of(5), 0, Deployment(players_per_actor=2, nodes={"1": {"site": "north"}}))
    for indices in ((1, 0), (2,)):
        assert layout.players_of(*indices) == [player for player in range(5) if layout.homes[player] in indices]


def test_programs_can_treat_the_players_of_a_record_as_a_list():
    records = []
    last = play(ring_of(3), moves=2, on_record=records.append).last
    step = next(iter(Playthrough(ring_of(3))))
    assert {type(one.players) for one in (*records, last, step.record, step.observed)} == {list}
    players = next(rounds(ring_of(3), seed=0, moves=1)).players
    assert players.index(players[-1]) == 2
    assert players + players == 2 * list(players)


def test_edges_between_equal_players_share_one_space() -> None:
    game = ring_of(4)
    assert game.edge_space(0, 1) is game.edge_space(2, 3)


def test_checkpoints_in_rounds_take_at_most_a_twentieth_of_the_time(monkeypatch: pytest.MonkeyPatch) -> None:
    module, now, saved = import_module("nashgossip.runners.engines.cluster.driver.rounds"), [0.0], []

    def play_rounds(done: int, until: int, poll_at: int) -> int:
        now[0] += 15.0 * (until - done)
        return until

    def save(number: int, last: bool) -> bool:
        now[0] += 3.0
        saved.append(number)
        return True

    monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: now[0]))
    supervisor = SimpleNamespace(play_rounds=play_rounds, save=save, poll=lambda **_: None, observe=lambda **_: None)
    supervisor.batch_seconds = 2.0
    supervisor.progress = None
    list(module.SynchronousPlay(supervisor, Deployment(checkpoint_seconds=10.0), 12, 1))
    assert saved == [0, 5, 10, 12]


def test_start_estimate_and_start_limit_grow_with_the_players_of_a_process() -> None:
    few, many = (estimate_start(ring_of(n), Deployment(players_per_actor=n), cpus=1).seconds for n in (10, 110))
    assert many > few
    # The limit allows for a machine that is several times slower than the estimate.
    assert start_limit(Deployment(), 1, 100_010) - start_limit(Deployment(), 1, 10) > 5 * 1000 * (many - few)


@pytest.fixture
def default_thresholds() -> Iterator[None]:
    gc.collect()  # It closes the abandoned games of other tests, which may have raised the threshold.
    before = gc.get_threshold()
    gc.set_threshold(700, 10, 10)
    yield
    gc.set_threshold(*before)


@pytest.mark.usefixtures("default_thresholds")
@pytest.mark.parametrize(("players", "expected"), [(500, 10), (50_000, 1000)])
def test_only_full_collections_of_many_players_are_spaced_out(players: int, expected: int) -> None:
    space_out_collections(players)
    assert gc.get_threshold()[::2] == (700, expected)


@pytest.mark.usefixtures("default_thresholds")
@pytest.mark.parametrize(("players", "expected"), [(10, 700), (1000, 92_000), (10**9, 1_000_000)])
def test_collections_are_spaced_out_only_while_many_players_play(players: int, expected: int) -> None:
    with allocating_in_bulk(players):
        assert gc.get_threshold() == (expected, 10, 10)
    assert gc.get_threshold() == (700, 10, 10)


@pytest.mark.usefixtures("default_thresholds")
@pytest.mark.parametrize(("players", "expected"), [(10, 700), (1000, 92_000)])
def test_an_actor_keeps_its_threshold_between_bulk_allocations(players: int, expected: int) -> None:
    collect_as_in_play(players)
    with allocating_in_bulk():
        assert gc.get_threshold()[0] == 1_000_000
    assert gc.get_threshold() == (expected, 10, 10)


@pytest.mark.usefixtures("default_thresholds")
def test_bulk_allocations_may_end_in_any_order() -> None:
    with ExitStack() as first, ExitStack() as second:
        first.enter_context(allocating_in_bulk(1000))
        second.enter_context(allocating_in_bulk(2000))
        first.close()
        assert gc.get_threshold()[0] == 192_000
    assert gc.get_threshold()[0] == 700


@pytest.mark.slow
def test_actor_and_its_measurements_are_imported_without_scipy():
    modules = "sys, nashgossip.agents.actors.actor, nashgossip.runners.engines.observation"
    code = f"import {modules}; print('scipy' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "False\n"
