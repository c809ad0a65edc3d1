"""The timing of loops over players."""

import pytest

from nashgossip.agents import blueprints
from nashgossip.agents.deferred_calls import DeferredCalls
from nashgossip.agents.player import move_together
from nashgossip.agents.player_loops import LoopProgress, PlayerLoop, loop_progress, merged
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.engines.local.local_executor import LocalExecutor
from nashgossip.runners.engines.measurements import Measurements


@pytest.fixture(scope="module")
def game():
    return build_game(load_experiment("ring"))


def test_time_left_ignores_the_first_player_and_is_withdrawn_when_overdue():
    now = 0.0
    loop = PlayerLoop(1, 40, ["evaluating"], lambda: now)
    for seconds in (15, 10, 10):
        assert loop.progress().left is None
        now += seconds
        loop.finish("evaluating")
    assert loop.progress() == LoopProgress(1, "evaluating", 3, 40, left=370)
    now += 20
    assert loop.progress().left == 350
    now += 20
    assert loop.progress() == LoopProgress(1, "evaluating", 3, 40)


def test_each_activity_has_its_own_speed():
    now = 0.0
    loop = PlayerLoop(1, 4, ["training", "generating"], lambda: now)
    for activity, seconds in [("training", 100)] * 4 + [("generating", 1)] * 3:
        now += seconds
        loop.finish(activity)
    assert loop.progress() == LoopProgress(1, "generating", 3, 4, left=1)


def test_the_slowest_process_decides():
    slow = LoopProgress(2, "training", 3, 10, left=70)
    assert merged([slow, LoopProgress(2, "training", 6, 10, left=20)]) == LoopProgress(2, "training", 9, 20, left=70)
    assert merged([slow, LoopProgress(2, "generating", 1, 10)]) == LoopProgress(2, "training", 13, 20, left=70)
    assert merged([slow, LoopProgress(2, "training", 1, 10)]).left is None


def test_a_reported_estimate_counts_down_and_expires():
    reported = LoopProgress(2, "training", 3, 10, left=70)
    assert [reported.aged(seconds, interval=1).left for seconds in (1, 3, 10)] == [69, 67, None]


def test_a_deferred_move_counts_when_it_has_run(game):
    executor = LocalExecutor(game, 0, edges=0, each=map)
    names = list(game.players)
    list(executor.move(names, first=True))
    with DeferredCalls():
        list(executor.move(names, first=False))
        assert loop_progress()[:4] == (1, "training", 0, len(names))
    assert loop_progress()[:4] == (1, "generating", len(names), len(names))
    executor.measure(Measurements(rows=2), absent=names[:1], first=True, last=False)
    assert loop_progress()[:4] == (1, "evaluating", len(names) - 1, len(names) - 1)


def test_the_moves_of_an_actor_are_counted(game):
    players = {blueprint.name: blueprint.build() for blueprint in blueprints(game, 0)}
    move_together(players, first=True)
    move_together(players)
    assert loop_progress()[:4] == (1, "generating", len(players), len(players))
