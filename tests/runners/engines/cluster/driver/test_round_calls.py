"""The driver's calls in synchronous play, with a simulated clock and scripted replies."""

from types import SimpleNamespace

import pytest

from nashgossip.agents.actors.round_loop import RoundProgress
from nashgossip.runners import Deployment
from nashgossip.runners.engines.cluster.driver import round_calls, rounds
from nashgossip.runners.engines.cluster.driver.layout import Layout
from nashgossip.runners.engines.cluster.errors import StallError

from .....ray_runs import ring_game

FINISHED = [RoundProgress(True, 9)] * 4


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    for module in (rounds, round_calls):
        monkeypatch.setattr(module, "time", clock)
    return clock


def scripted(clock, replies):
    """Returns the calls for a ring of four actors that reply after 400 s, and a list of the links of actor 0."""
    links = []

    def call(method, *_, each=None, **limits):
        if method == "link":
            return links.append(each(0))
        clock.now += 400
        return dict(enumerate(replies.pop(0)))

    layout = Layout(ring_game(4), 1, Deployment(players_per_actor=1, patience=600), synchronous=True)
    return round_calls.RoundCalls(layout, call), links


def test_peers_are_sent_only_at_the_start_and_after_a_rollback(clock):
    calls, links = scripted(clock, [FINISHED] * 3)
    calls.play(0, 0, 1, report=False)
    calls.play(0, 1, 2, report=False)
    calls.forget_links()
    calls.play(0, 0, 1, report=False)
    assert links == [(1, 0, [1, 3], []), (2, 0, [1, 3], [])]


def test_a_batch_that_advances_may_last_longer_than_the_patience(clock):
    replies = [[RoundProgress(False, step, [1])] * 4 for step in (1, 1, 2, 2, 3)]
    calls, _ = scripted(clock, [*replies, FINISHED])
    assert calls.play(0, 0, 9, report=False) == {}


def test_a_broken_connection_between_two_actors_names_its_ends(clock):
    stuck = [RoundProgress(False, *state) for state in [(5, [1, 3]), (4, [2]), (3, [3]), (4, [2])]]
    calls, _ = scripted(clock, [stuck] * 3)
    with pytest.raises(StallError, match="^the messages of player 3 did not reach player 2 for 600 s; let all nodes"):
        calls.play(0, 0, 9, report=False)


@pytest.mark.parametrize(
    ("seconds", "ends"), [(0.0, [1, 3, 7, 10, 20, 23]), (0.5, [1, 3, 7, 10, 14, 18, 20, 23]), (5.0, [*range(1, 24)])]
)
def test_batches_end_at_observations_and_last_about_two_seconds(clock, seconds, ends):
    reached = []

    def play_rounds(done, until, poll_at):
        clock.now += seconds * (until - done)
        reached.append(until)
        return until

    def nothing(*_, **__):
        return None

    supervisor = SimpleNamespace(play_rounds=play_rounds, save=nothing, poll=nothing, observe=nothing, batch_seconds=2)
    assert len(list(rounds.SynchronousPlay(supervisor, Deployment(), 23, 10))) == 4
    assert reached == ends
