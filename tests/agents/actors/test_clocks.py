"""Poisson clocks of the players of one process."""

import numpy as np
import pytest

from nashgossip.agents.actors.asynchronous import WallClocks


def drawn(rate: float, seed: int) -> WallClocks:
    rng = np.random.default_rng(seed)
    return WallClocks(rate, lambda player: float(rng.exponential(1 / rate)))


def ticks(clocks: WallClocks, now: float) -> list[object]:
    found: list[object] = []
    while due := clocks.due(now):
        found += due
    return found


def test_as_many_ticks_as_the_rate_says() -> None:
    clocks = drawn(50.0, 1)
    clocks.start(["a", "b", "c"], 100.0)
    counted = {"a": 0, "b": 0, "c": 0}
    for now in np.arange(100.0, 140.0, 0.001):
        for player in ticks(clocks, float(now)):
            counted[player] += 1
    for count in counted.values():
        assert count == pytest.approx(2000, abs=4 * np.sqrt(2000))


def test_a_process_that_is_late_serves_each_player_once_at_a_time_and_loses_no_tick_within_a_period() -> None:
    pauses = {"a": 0.3, "b": 0.5}
    clocks = WallClocks(1.0, pauses.__getitem__)
    clocks.start(["a", "b"], 0.0)
    assert ticks(clocks, 0.29) == []
    assert clocks.wait(0.29) == pytest.approx(0.01)
    assert clocks.due(1.25) == ["a", "b"]  # at 0.3 and 0.5
    assert ticks(clocks, 1.25) == ["a", "b", "a", "a"]  # at 0.6 and 1.0, 0.9, 1.2


def test_the_clocks_of_a_process_that_is_more_than_a_period_behind_drop_ticks() -> None:
    clocks = WallClocks(1.0, lambda player: 1.0)
    clocks.start(["a"], 0.0)
    assert ticks(clocks, 50.0) == ["a", "a"]  # not fifty
    assert clocks.wait(50.0) == pytest.approx(1.0)


def test_the_players_of_an_overloaded_process_take_turns() -> None:
    clocks = drawn(20.0, 1)
    clocks.start(range(16), 0.0)
    for now in (8.0, 16.0, 24.0):  # A move takes half a second.
        assert sorted(clocks.due(now)) == list(range(16))


def test_without_rate_players_take_turns() -> None:
    clocks = WallClocks(None, lambda player: 0.0)
    clocks.start(["a", "b", "c"], 5.0)
    assert [clocks.due(5.0 + k) for k in range(3)] == [["a", "b", "c"]] * 3


def test_who_joins_players_that_take_turns_has_its_turn_too() -> None:
    clocks = WallClocks(None, lambda player: 0.0)
    clocks.start(["a"], 0.0)
    assert clocks.due(0.5) == ["a"]
    clocks.start(["b"], 1.0)
    assert [clocks.due(2.0 + k) for k in range(2)] == [["a", "b"]] * 2


def test_a_clock_that_is_stopped_ticks_no_more() -> None:
    clocks = WallClocks(None, lambda player: 0.0)
    assert clocks.wait(0.0) is None
    clocks.start(["a", "b"], 0.0)
    clocks.stop("a")
    assert [clocks.due(1.0) for _ in range(3)] == [["b"]] * 3
    clocks.stop("b")
    assert clocks.due(2.0) == []
