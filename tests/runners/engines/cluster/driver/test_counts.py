"""What a supervisor counts: nothing falls when an actor is taken back, and rounds that are played again count once."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pytest

from nashgossip.agents.actors.plan import Report
from nashgossip.agents.metrics.views import PlayerView
from nashgossip.runners.engines.cluster.driver.counts import Counts


def report(moves: Mapping[str, int], sent: int = 0, undelivered: int = 0) -> Report:
    players = [PlayerView(made, None, {}, {}, 0.0, 10 * sent, name=name, sent=sent) for name, made in moves.items()]
    return Report(
        1,
        0,
        0,
        players,
        superseded=undelivered,
        unreachable=0,
        positions=np.array(["abc".index(name) for name in moves]),
    )


def test_after_a_rollback_messages_count_again_but_moves_do_not() -> None:
    counts = Counts(2, {})
    for moves, sent, total, messages in ((10, 20, 10, 20), (4, 8, 10, 20), (7, 14, 10, 26), (11, 22, 11, 34)):
        counts.take(0, report({"a": moves}, sent))
        assert counts.moves.tolist() == [total, 0]
        assert (counts.totals["messages"], counts.totals["bytes"]) == (messages, 10 * messages)


def test_a_run_that_goes_on_counts_on_whether_its_actors_live_or_went_back() -> None:
    before = {"time": 5.0, "moves": [5, 5], "messages": 30, "bytes": 300, "undelivered": 2, "seconds": 1.0}
    for moves, sent, expected in ((8, 20, (8, 40, 9)), (3, 10, (5, 30, 5))):
        counts = Counts(2, before)
        counts.take(0, report({"a": moves}, sent))
        counts.take(1, report({"b": moves}, sent))
        assert (counts.moves[0], counts.totals["messages"]) == expected[:2]
        assert counts.totals["undelivered"] == 2
        counts.take(0, report({"a": moves + 1}, sent + 2))
        assert (counts.moves[0], counts.totals["messages"]) == (expected[2], expected[1] + 2)


def test_messages_count_once_when_a_player_leaves_a_shared_process_and_comes_back() -> None:
    counts = Counts(2, {})
    for present, sent, messages in (("ab", 10, 20), ("a", 12, 22), ("ab", 14, 28)):
        counts.take(0, report(dict.fromkeys(present, 1), sent))
        assert (counts.totals["messages"], counts.totals["bytes"]) == (messages, 10 * messages)


def test_after_a_resume_the_first_report_of_a_newcomer_counts_but_not_that_of_a_player_that_comes_back() -> None:
    before = {"moves": [5, 0, 0], "messages": 16, "bytes": 160}
    counts, (stays, returns, joins) = Counts(3, before, left=[1]), "abc"
    for name, sent, messages in ((stays, 10, 16), (returns, 6, 16), (joins, 2, 18), (returns, 9, 21)):
        counts.take(0, report({name: 5}, sent))
        assert (counts.totals["messages"], counts.totals["bytes"]) == (messages, 10 * messages)


def test_rounds_that_are_played_again_count_once() -> None:
    counts = Counts(1, {})
    counts.take(0, report({"a": 3}, 6))
    saved = counts.copy()
    counts.take(0, report({"a": 5}, 10))
    again = saved.copy()
    again.take(0, report({"a": 5}, 10))
    assert again.moves[0] == counts.moves[0] == 5
    assert again.totals["messages"] == counts.totals["messages"] == 10
    assert saved.moves[0] == 3


def test_a_copy_keeps_the_message_counts_of_each_player() -> None:
    counts, first = Counts(1, {}), report({"a": 1})
    saved = counts.copy()
    view = replace(first.players[0], received={"accepted": 2}, rejected={"shape": 1})
    counts.take(0, replace(first, players=[view]))
    assert (counts.received, counts.rejected) == ({"accepted": [2]}, {"shape": [1]})
    assert saved.received == saved.rejected == {}


def test_time_is_the_moves_of_those_present_counted_on_from_graph_to_graph() -> None:
    counts = Counts(3, {})
    counts.take(0, report({"a": 4, "b": 6}))
    counts.tick(np.array([True, True, False]))
    assert counts.time == pytest.approx(5.0)
    counts.mark()
    counts.take(0, report({"a": 4, "b": 8, "c": 4}))
    counts.tick(np.array([False, True, True]))
    assert counts.time == pytest.approx(8.0)
    counts.tick(np.zeros(3, bool))
    assert counts.time == pytest.approx(8.0)
