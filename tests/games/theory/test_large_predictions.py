"""The sparse and sampled methods of large games agree with the exact ones, and report their sampling error."""

from dataclasses import replace
from typing import Any

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Game, Gaussian, PlayerSpec, StepSize, predict
from nashgossip.games.theory.replays.move_log import MoveLog
from nashgossip.games.theory.schedule import Schedule
from nashgossip.runners import Duration, Link, Network, play
from nashgossip.runners.convergence.diagnosis.comparison import compare
from nashgossip.topology import attach_alpha

THEORY = "nashgossip.games.theory"


def game_on(graph: Any, **options: Any) -> Game:
    family = Gaussian()
    specs = [PlayerSpec(family, data=np.full(2, 9.0 + k), samples=10 * k, **options) for k in (1, 2, 3)]
    return Game(attach_alpha(graph, 0.3), {i: specs[i % 3] for i in graph})


@pytest.mark.parametrize("fresh", [False, True])
def test_sparse_series_and_mode_noise_are_exact(fresh: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    game = game_on(nx.barabasi_albert_graph(70, 2, seed=0), step=StepSize(0.6), start="reference")
    dense = predict(game, Schedule(fresh=fresh))
    for name in ("_SMALL", "_TERMS", "_covariance"):
        monkeypatch.setattr(f"{THEORY}.prediction.{name}", 0)
    sparse = predict(game, Schedule(fresh=fresh))
    assert sparse.floors == pytest.approx(dense.floors, rel=1e-8)
    assert (sparse.rate, sparse.mode.noise, sparse.floor_error) == pytest.approx((dense.rate, dense.mode.noise, 0))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("schedule", [Schedule(), Schedule(fresh=True), Schedule("poisson")])
def test_many_copies_of_a_graph_have_its_floor(schedule: Schedule) -> None:
    part = nx.lollipop_graph(4, 5)
    exact, sampled = (predict(game_on(nx.disjoint_union_all([part] * n)), schedule) for n in (1, 223))
    assert 0 < sampled.floor_error < 0.005 * exact.noise_floor_rms
    assert abs(sampled.noise_floor_rms - exact.noise_floor_rms) < 4 * sampled.floor_error


def test_a_fast_mode_is_found_if_it_holds_the_initial_error(monkeypatch: pytest.MonkeyPatch) -> None:
    means = 100 * np.cos(np.arange(60) * np.pi / 3) + np.random.default_rng(0).normal(size=60) / 100
    specs = {i: PlayerSpec(Gaussian(), data=np.full(2, mean)) for i, mean in enumerate(means)}
    monkeypatch.setattr(f"{THEORY}.prediction._SMALL", 0)
    assert predict(Game(attach_alpha(nx.cycle_graph(60), 0.3), specs)).rate == pytest.approx(np.log(0.35))


def test_a_measurable_mode_has_its_exact_noise_on_poisson_clocks(monkeypatch):
    game, schedule = game_on(nx.cycle_graph(30), start="reference"), Schedule("poisson", delay=0.1)
    exact = predict(game, schedule)
    monkeypatch.setattr(f"{THEORY}.prediction._SMALL", 0)
    assert predict(game, schedule).mode.noise == pytest.approx(exact.mode.noise)


def test_the_error_of_a_sampled_floor_enters_the_comparison() -> None:
    prediction = predict(game_on(nx.cycle_graph(3)))
    floor, times = prediction.noise_floor_rms, np.arange(100.0)
    squares = (1.1 * floor) ** 2 * (1 + 0.01 * (-1) ** times)
    for error, verdict in ((0.0, "disagrees"), (0.1 * floor, "agrees")):
        sampled = replace(prediction, floor_error=error)
        assert compare(times, squares, np.full(100, np.nan), sampled, significance=0.001)[0].verdict == verdict


@pytest.mark.slow
def test_a_replay_in_parts_with_few_histories_reports_its_error(monkeypatch: pytest.MonkeyPatch) -> None:
    game = game_on(nx.barabasi_albert_graph(30, 2, seed=0))
    options = {"moves": 12, "network": Network(Duration("exponential"), link=Link(latency=0.3, loss=0.1))}
    exact = play(game, "virtual", **options).prediction
    monkeypatch.setattr(f"{THEORY}.replays.move_inputs._AT_ONCE", 4)
    assert play(game, "virtual", **options).prediction.replay.squares == pytest.approx(exact.replay.squares)
    monkeypatch.setattr(f"{THEORY}.replays.states._MOST_EXACT", 0)
    monkeypatch.setattr(f"{THEORY}.replays.states._FEWER_HISTORIES", {0: 16})
    outcome = play(game, "virtual", **options)
    sampled, late = outcome.prediction, np.arange(13) > 6
    assert exact.floor_error == 0 < abs(sampled.noise_floor_rms - exact.noise_floor_rms) < 4 * sampled.floor_error
    assert sampled.replay.mean(late)[1] > sampled.replay.histories[late].mean(axis=0).std()
    assert "limit 5.5 standard errors" in outcome.diagnosis.comparisons[-1].sentence


def test_moves_of_many_players_are_logged_like_those_of_one() -> None:
    together, apart = MoveLog(3), MoveLog(3)
    reports = [
        ([0, 2], [[[1, 0, 1, 0]], [[1, 0, 1, -1]]]),
        ([0, 1], [[[1, 0, 1, 0], [2, 0, 2, 1]]] * 2),  # a repeated move
        ([1, 2], [[[3, 1, 3, 2, 0]], [[2, 1, 2, 1, 0]]]),  # another neighbour
    ]
    for players, rows in reports:
        together.extend(np.array(players), np.array(rows, np.int32))
        for player, own in zip(players, rows, strict=True):
            apart.add(player, np.array(own, np.int32))
    assert not together.lack
    assert all(np.array_equal(together.of(k), apart.of(k)) for k in range(3))
    together.extend(np.array([0]), np.array([[[4, 0, 4, 2]]], np.int32))
    assert together.lack
