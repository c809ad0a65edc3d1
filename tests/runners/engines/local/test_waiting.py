"""Barriers and deadlines in virtual time: exact round times, equality with rounds, and no run that hangs."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games.theory.schedule import Schedule
from nashgossip.runners import Churn, Duration, Link, Measurements, Network, Rounds, Virtual, load_experiment, play
from nashgossip.runners.engines.local.loop import rounds, virtual
from nashgossip.runners.engines.local.world import World
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import attach_alpha, failing_edges, membership, random_graphs

from ....trees import frozen, through_a_file
from .test_virtual import NASTY, POISSON, POLICIES, STANDARD_ERRORS, noisy, quiet, whole

SLOW = Network(POISSON, {1: 0.3}, Link(Duration("exponential", 2.0), bandwidth=500.0), uplink=100.0, downlink=300.0)
WAYS = {
    "global": {"mode": "synchronous"},
    "deadline": {"mode": "synchronous", "deadline": 1.5},
    "neighbours": {"mode": "neighbours"},
    "neighbours with a deadline": {"mode": "neighbours", "deadline": 1.5},
    "reading at the start": {"mode": "asynchronous"},
}


def clock(game, network, moves, **options):
    return [seen.simulated_time for seen in virtual(game, seed=0, moves=moves, network=network, **options)]


def last(game, network, moves, **options):
    return list(virtual(game, seed=0, moves=moves, network=network, **options))[-1]


def directed(*edges):
    return attach_alpha(nx.DiGraph(edges), 0.3)


@pytest.mark.parametrize("policy", ["all", "fresh to one", "pull", "everything", "rounded"])
def test_a_global_barrier_on_a_perfect_network_equals_rounds(policy):
    game = noisy(gossip=POLICIES[policy])
    settings = {"seed": 3, "moves": 5, "measurements": Measurements(3)}
    network = Network(POISSON, speed={2: 0.1})
    barrier = list(virtual(game, network=network, mode="synchronous", **settings))
    assert whole(barrier) == whole(rounds(game, **settings))
    assert all(view.staleness_since_sent == view.staleness for seen in barrier for view in seen.players)


def test_a_slow_network_changes_only_the_clock_of_a_global_barrier():
    settings = {"seed": 3, "moves": 5, "keep_states": True}
    assert whole(virtual(noisy(), network=SLOW, mode="synchronous", **settings)) == whole(rounds(noisy(), **settings))
    assert Virtual(SLOW, mode="synchronous").played_schedule(noisy()) == Rounds().played_schedule(noisy())


@pytest.mark.parametrize("graph", [None, directed((0, 1), (1, 2), (2, 3), (3, 0)), directed((0, 1), (1, 2), (0, 2))])
def test_the_neighbour_barrier_sends_the_messages_of_rounds(graph):
    def messages(engine, **options):
        sent = {}

        def note(sender, receiver, message):
            sent[sender, receiver, message.sequence] = message.content["x"].tobytes()

        list(engine(noisy(graph), seed=1, on_delivery=note, **options))
        return sent

    waited = messages(virtual, moves=8, network=SLOW, mode="neighbours")
    assert len(waited) >= 15
    assert waited.items() <= messages(rounds, moves=16).items()


def test_graphs_change_by_rounds_behind_a_global_barrier():
    game = noisy()
    for graphs in (
        failing_edges(game.graph, failure_rate=0.1, repair_rate=0.3, until=6.0, seed=4),
        membership(game.graph, [(2.0, 5, "join"), (4.0, 0, "leave")]),
    ):
        settings = {"seed": 1, "moves": 6, "graphs": graphs}
        barrier = virtual(game, network=SLOW, mode="synchronous", **settings)
        for slow, prompt in zip(barrier, virtual(game, **settings), strict=True):
            assert frozen([view.mean for view in slow.players]) == frozen([view.mean for view in prompt.players])


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("n", [2, 10])
def test_a_round_of_exponential_compute_times_takes_the_harmonic_number(n):
    count, world = 2000, World(range(n), [], 0, Network(POISSON), mode="synchronous")
    list(world.open())
    list(world.advance(count))
    inverse = 1 / np.arange(1, n + 1)  # The maximum is a sum of exponentials with these means.
    assert abs(world.time / count - inverse.sum()) < STANDARD_ERRORS * np.sqrt((inverse**2).sum() / count)


def test_a_global_round_takes_the_slowest_edge_and_a_local_one_the_slowest_cycle():
    game = quiet([0, 1, 2, 3], directed((0, 1), (1, 2), (2, 3), (3, 0)))
    network = Network(2.0, link=Link(1.0), links={(0, 1): Link(9.0)})
    assert np.diff(clock(game, network, 4, mode="synchronous"))[1:].tolist() == [11.0] * 3
    times = clock(game, network, 12, mode="neighbours")
    assert (times[12] - times[4]) / 8 == 2.0 + (9.0 + 1.0 + 1.0 + 1.0) / 4


def test_a_latecomer_finishes_its_move_and_takes_part_in_the_next_round():
    game, network = quiet([0, 1, 2]), Network(speed={0: 0.25})
    # Player 0 needs 4. The round that it is in ends at the deadline, and the others take 1.
    assert clock(game, network, 6, mode="synchronous", deadline=2.0) == [0, 2, 3, 4, 6, 7, 8]
    assert [view.moves for view in last(game, network, 6, mode="synchronous", deadline=2.0).players] == [2, 6, 6]


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_a_deadline_that_nobody_misses_changes_nothing(mode):
    plain, limited = (
        virtual(noisy(), seed=0, moves=5, network=Network(POISSON, link=Link(0.5)), mode=mode, deadline=d)
        for d in (None, 1e3)
    )
    assert whole(plain) == whole(limited)


def test_with_a_deadline_neighbours_do_not_wait_for_a_straggler_and_it_uses_their_newest_messages():
    seen = last(quiet([0, 1, 2]), Network(speed={0: 0.1}), 20, mode="neighbours", deadline=2.0)
    assert seen.simulated_time < 50  # Without the deadline it takes 200.
    assert [view.moves for view in seen.players] == [4, 23, 23]
    assert seen.players[0].received["accepted"] > 30


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_a_lost_message_is_awaited_until_it_would_have_arrived(mode):
    network = Network(link=Link(3.0, loss=1.0))
    assert np.diff(clock(quiet([0, 1, 2]), network, 4, mode=mode))[1:].tolist() == [4.0] * 3


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_nobody_waits_for_a_player_that_is_offline(mode):
    network = Network(speed={0: 0.01}, events=((2.5, 0, "down"),))
    assert clock(quiet([0, 1, 2]), network, 4, mode=mode)[-1] == 5.5


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_no_messages_queue_for_a_player_that_is_offline(mode):
    network = Network(events=((0.0, 0, "down"), (30.5, 0, "up")), downlink={0: 1.0}, message_size=10)
    rounds_take = np.diff(clock(quiet([0, 1, 2]), network, 35, mode=mode))
    assert rounds_take[1:10].tolist() == [1.0] * 9
    assert rounds_take.max() <= 21.0  # one move, and two messages on the downlink


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("churn", "outcome"), [(None, "budget reached"), (Churn(50.0, 0.1), "budget reached"), (Churn(5.0, 1e6), "stalled")]
)
def test_a_straggler_has_not_stalled(churn, outcome):
    engine = Virtual(Network(speed={0: 0.01}, churn=churn), mode="neighbours", deadline=1.5)
    diagnosis = play(noisy(), engine, moves=20).diagnosis
    assert diagnosis.outcome == outcome
    assert any("not moved since" in reason for reason in diagnosis.reasons)


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    "network",
    [
        Network(events=tuple((1.5, player, "leave") for player in range(3))),
        Network(events=tuple((1e9, player, "join") for player in range(3))),
        Network(churn=Churn(0.02, 0.02)),
        Network(link=Link(loss=1.0), link_churn=Churn(1.0, 1.0)),
    ],
    ids=["all leave", "nobody joins", "no move ever ends", "nothing arrives"],
)
def test_no_failure_makes_a_run_hang(way, network):
    assert last(quiet([0, 1, 2]), network, 5, **WAYS[way]).time == 5


def test_a_player_without_neighbours_does_not_run_away_from_its_listeners():
    seen = last(quiet([0, 1], directed((0, 1))), Network(speed={0: 100.0}), 20, mode="neighbours")
    assert seen.players[0].moves - seen.players[1].moves in (2, 3)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("way", WAYS)
def test_a_run_that_waits_resumes_exactly(way, tmp_path):
    network = replace(NASTY, uplink=150.0, downlink={0: 90.0, 1: 200.0})
    game, saved = noisy(gossip=POLICIES["push and pull"]), []
    settings = {"seed": 5, "moves": 6, "network": network, "keep_states": True, **WAYS[way]}

    def run(**options):
        seen = list(virtual(game, **settings, **options))
        extra = [(one.simulated_time, one.undelivered, [v.staleness_since_sent for v in one.players]) for one in seen]
        return list(zip(whole(seen), extra, strict=True))

    undisturbed = run(on_observation=lambda simulation: saved.append(through_a_file(simulation.state(), tmp_path)))
    for k in (0, 2, 4):
        assert run(resume=saved[k]) == undisturbed[k + 1 :]


def test_a_run_on_random_graphs_with_failing_links_is_extended_exactly():
    def run(moves, **options):
        graphs, network = random_graphs(6, "matching", until=moves, seed=1), Network(link_churn=Churn(2.0, 1.0))
        return whole(virtual(noisy(), seed=0, moves=moves, network=network, graphs=graphs, **options))

    saved = []
    run(2, on_observation=lambda simulation: saved.append(simulation.state()))
    assert run(8, resume=saved[-1]) == run(8)[3:]


@pytest.mark.parametrize(
    ("read_at", "latency", "age"),
    [("end", 0.0, 1), ("end", 0.5, 1), ("end", 3.5, 4), ("start", 0.0, 1), ("start", 0.5, 2)],
)
def test_staleness_since_sending_includes_the_time_in_transit(read_at, latency, age):
    seen = last(quiet([0, 1, 2]), Network(link=Link(latency), read_at=read_at), 8)
    assert {(view.staleness, view.staleness_since_sent) for view in seen.players} == {(1.0, age)}


@pytest.mark.parametrize("way", ["neighbours", "reading at the start"])
def test_staleness_counts_a_move_that_has_read_its_messages(way):
    seen = last(quiet([0, 1, 2]), Network(POISSON), 8, **WAYS[way])
    assert all(view.staleness_since_sent >= view.staleness >= 1 for view in seen.players)


def test_a_barrier_with_lost_messages_has_the_prediction_of_rounds_with_that_loss():
    engine = Virtual(Network(POISSON, link=Link(2.0, loss=0.25)), mode="synchronous")
    assert engine.played_schedule(noisy()) == Schedule("rounds", delivery=0.75)
    assert not replace(engine, deadline=2.0).played_schedule(noisy()).known


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("way", WAYS)
def test_the_replay_predicts_the_error_of_a_run_that_waits(way):
    network = Network(POISSON, link=Link(0.3), churn=Churn(30.0, 2.0))
    outcome = play(noisy(), Virtual(network, **WAYS[way]), moves=60)
    assert outcome.outcome == "converged"


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["play.runner=rounds", "play.mode=neighbours"], "set play.runner=virtual"),
        (["play.runner=rounds", "play.deadline=2"], "play.runner=virtual"),
        (
            ["play.runner=virtual", "play.mode=neighbours", "changes.kind=rewiring"],
            "'neighbours' does not support",
        ),
    ],
)
def test_a_mode_that_cannot_be_played_is_refused(settings, message):
    with pytest.raises(ExperimentError, match=message):
        prepare(load_experiment("ring", settings))


def test_the_engine_checks_its_mode():
    with pytest.raises(ValueError, match="expected asynchronous, synchronous or neighbours"):
        Virtual(mode="sync")
    with pytest.raises(ValueError, match="finite time above 0"):
        Virtual(mode="synchronous", deadline=0.0)
    with pytest.raises(ValueError, match=r"every is 0\.5"):
        play(noisy(), Virtual(mode="synchronous", every=0.5))
