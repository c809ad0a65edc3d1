"""The trace of a run: memory does not grow with it, and each record is read back as it was."""

import pickle
import resource
import tracemalloc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np
import pytest

from nashgossip.games import Game, PlayerSpec
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.games.theory import ClosedForm
from nashgossip.runners import Observation, play
from nashgossip.runners.convergence import trace as traces
from nashgossip.runners.convergence.monitor import Monitor
from nashgossip.runners.convergence.reference.choice import choose_reference
from nashgossip.runners.convergence.trace import Trace
from nashgossip.runners.engines import PlayerView
from nashgossip.runners.evaluation import Record, diagnose
from nashgossip.runners.evaluation.conclusion import conclude
from nashgossip.topology import attach_alpha, generate_graph


def game(players: int) -> Game:
    graph = attach_alpha(generate_graph("ring", n=players), 0.3)
    family = synthetic_family("gaussian", 2)
    data = synthetic_data(family, players, 40, np.random.default_rng(2))
    return Game(graph, {p: PlayerSpec(family=family, data=rows) for p, rows in zip(graph, data, strict=True)})


def record(time: float, *, known: bool = True, size: int | None = 2) -> Record:
    """One of three players; with regrets, and mean parameters of some size, if they are known."""
    means = [None if size is None else np.full(size, time + k) for k in range(3)]
    views = [PlayerView(k, means[k], {"accepted": 2 * k, "outdated": 1}, {"space": k}, time) for k in range(3)]
    regrets = np.array([time, 0.5, np.nan]) if known else None
    present = np.array([True, True, False])
    return Record(time, 1.0, 2, 3, views, regrets, regrets, 0.1, present=present)


@pytest.mark.slow
def test_memory_does_not_grow_with_the_length_of_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(traces, "_IN_MEMORY", 2**16, raising=False)
    monkeypatch.setattr("nashgossip.runners.convergence.diagnosis.evidence._MOST_CACHED", 500)
    played = game(50)
    watching, rng = Monitor(choose_reference(played, "rounds")), np.random.default_rng(0)
    start = ClosedForm.of(played).equilibrium

    def observed(time: int) -> Observation:
        means = start + rng.standard_normal(start.shape) / 10
        views = [PlayerView(time, mu, {"accepted": 2 * time, "outdated": 0}, {}, 1.0) for mu in means]
        return Observation(float(time), float(time), 200 * time, 200 * time, views)

    first = Monitor(choose_reference(played, "rounds"))  # A first diagnosis imports its libraries.
    for time in range(100):
        first.read(observed(time))
    conclude("rounds", 0, played, first, observed(100))

    tracemalloc.start()
    try:
        for time in range(500):
            watching.read(observed(time))
            if time == 100:
                early, _ = tracemalloc.get_traced_memory()
        late, _ = tracemalloc.get_traced_memory()
        tracemalloc.reset_peak()
        conclude("rounds", 0, played, watching, observed(500))
        _, most = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    one = 8 * 400 * 50  # one number of each player in each of these records
    assert late - early < 3 * one
    assert most - late < 3 * one


@pytest.mark.parametrize("size", [2, None])
@pytest.mark.parametrize("known", [True, False])
def test_a_record_is_read_back_as_it_was(known: bool, size: int | None) -> None:
    trace = Trace(record(float(t), known=known, size=size) for t in range(5))
    for t, found in enumerate(trace):
        put = record(float(t), known=known, size=size)
        assert (found.time, found.nash_gap, found.error_rms) == (put.time, put.nash_gap, put.error_rms)
        np.testing.assert_equal((found.regrets, found.errors), (put.regrets, put.errors))
        for view, expected in list(zip(found.players, put.players, strict=True))[:2]:
            assert (view.moves, view.received, view.staleness) == (expected.moves, expected.received, t)
            assert sum(view.rejected.values()) == sum(expected.rejected.values())
            np.testing.assert_equal(view.mean, expected.mean)
    assert [r.time for r in trace[1:4]] == [1, 2, 3]
    assert trace[-1].time == 4


@pytest.mark.slow
def test_records_stay_apart_when_others_are_thinned_out() -> None:
    trace = Trace(record(float(t), known=t % 3 > 0) for t in range(5000))
    assert [r.time for r in trace] == list(range(0, 5000, 4))
    for found in trace:
        expected = record(found.time, known=found.time % 3 > 0)
        np.testing.assert_equal(found.regrets, expected.regrets)
        assert found.players[1].staleness == found.time


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("detailed", [None, 1, 2, 3, 8, 100])
def test_records_stay_whole_while_slots_are_reused_and_widened(
    detailed: int | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(traces, "MOST_RECORDS", 8)
    trace = Trace(detailed=detailed)
    for t in range(70):
        trace.append(record(float(t), size=1 + t // 5))
        assert trace[-1].players
        for kept in trace:
            if detailed is None or kept.players:
                np.testing.assert_equal(kept.players[0].mean, np.full(1 + int(kept.time) // 5, kept.time))


def test_only_the_newest_records_of_a_large_fleet_have_figures_of_single_players() -> None:
    trace = Trace((record(float(t)) for t in range(6)), detailed=2)
    assert [r.regrets is None for r in trace] == [True] * 4 + [False] * 2
    assert [r.nash_gap for r in trace] == [record(float(t)).nash_gap for t in range(6)]


def test_an_outcome_can_be_sent_to_another_process() -> None:
    outcome = play(game(4), seed=1, moves=20)
    copy = pickle.loads(pickle.dumps(outcome))
    assert copy.summary() == outcome.summary()
    assert [r.error_rms for r in copy.trace] == [r.error_rms for r in outcome.trace]


@pytest.mark.slow
def test_a_trace_and_a_list_of_its_records_have_the_same_diagnosis() -> None:
    played = game(6)
    outcome = play(played, seed=1, moves=100)
    again = diagnose(played, list(outcome.trace), outcome.prediction, senders=outcome.diagnosis.senders)
    assert again == outcome.diagnosis


@contextmanager
def small_files(most: int) -> Iterator[None]:
    """No file can grow beyond so many bytes, as on a disk that is full."""
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (most, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))


def test_a_full_disk_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(traces, "_IN_MEMORY", 1)
    with small_files(10_000), pytest.raises(OSError, match="too large") as caught:
        Trace(record(float(t)) for t in range(1000))
    found: Any = caught.value
    assert "set TMPDIR to a folder with more space" in found.__notes__[0]
