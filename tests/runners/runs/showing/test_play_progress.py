"""The status lines of a run, and the announcement of a long run."""

import queue

import pytest

from nashgossip.agents.activity import LearningProgress
from nashgossip.agents.player_loops import LoopProgress, begin_evaluation
from nashgossip.runners.experiments.sections.play import PlaySection
from nashgossip.runners.runs.showing.play_progress import RunStatus, showing_play


class Watched:
    """A `Progress` that keeps its lines, with the `RunStatus` of 40 players and a clock that the test advances."""

    def __init__(self, **play):
        self.now = 0.0
        self.lines = queue.Queue()
        self.said = []
        self.run = RunStatus(self, PlaySection(**play), 40, lambda: self.now)

    def status(self, share, line):
        self.lines.put(line)

    def say(self, sentence, *, warning=False):
        self.said.append(sentence)

    def record(self, seconds, position):
        self.now += seconds
        self.run.take_record(position, "")

    def after(self, seconds, loop=None, steps=(), busy=()):
        self.now += seconds
        self.run.show(loop, steps, busy)
        return self.lines.get_nowait()


def test_the_start_on_ray_is_explained():
    assert "Ray" in Watched(runner="ray").after(1)


def test_each_phase_states_only_its_own_time():
    run = Watched(moves=3)
    assert run.after(1) == "starting"
    assert run.after(9, LoopProgress(0, "training", 10, 40, 30)) == (
        "first fit, 10 of 40 players have trained, about 0:00:30 left in this phase"
    )
    assert run.after(40, LoopProgress(0, "evaluating", 1, 40)) == "evaluation, 1 of 40 players have been evaluated"
    run.record(0, 0)
    assert run.after(0) == "move 1 of 3"
    assert run.after(5, LoopProgress(1, "generating", 10, 40, 15)) == (
        "move 1 of 3, 10 of 40 players have generated, about 0:00:55 left in this phase"
    )
    run.record(45, 3)
    assert run.after(1) == "storing the results"
    assert run.said == []


def test_a_slow_first_move_and_evaluations_do_not_predict_later_moves():
    run = Watched(moves=10)
    for seconds, position in [(0, 0), (100, 1)]:
        run.record(seconds, position)
        run.after(0)
    run.after(200, LoopProgress(2, "evaluating", 0, 40))
    run.record(2, 2)
    assert "about 0:00:16 left" in run.after(0)
    assert "about 0:00:06 left" in run.after(10)
    assert run.after(10, busy=["a"]) == "move 3 of 10; waiting for player a"


def test_rounds_count_without_records():
    run = Watched(moves=100, every=50)
    run.after(18, LoopProgress(10, "training", 0, 40))
    assert run.after(2, LoopProgress(11, "training", 0, 40)) == (
        "move 11 of 100, 0 of 40 players have trained, about 0:03:00 left in this phase"
    )


@pytest.mark.parametrize("loop", [LoopProgress(0, "evaluating", 40, 40, 0), LoopProgress(1, "training", 3, 5, 9)])
def test_a_finished_loop_and_a_few_asynchronous_moves_are_not_shown(loop):
    run = Watched(moves=3)
    run.record(0, 0)
    assert run.after(1, loop) == "move 1 of 3"


def test_a_time_limit_has_a_percentage_and_training_its_steps():
    run = Watched(runner="virtual", moves=200, time_limit=10)
    run.record(5, 50)
    line = run.after(0, steps=[LearningProgress("a", None, 4, 10, 0.5)])
    assert line == "25% of play; player a is training: step 4 of 10, about 0:00:03 left"


@pytest.mark.parametrize(
    ("loop", "setting"),
    [
        (LoopProgress(0, "generating", 3, 40, 700), "data.train_rows"),
        (LoopProgress(1, "generating", 3, 40, 110), "play.moves"),
        (LoopProgress(6, "evaluating", 3, 40, 700), "play.baseline=false"),
    ],
)
def test_a_long_run_is_announced_once_with_the_settings_of_its_phase(loop, setting):
    run = Watched(moves=6)
    for _ in range(5):
        run.after(5, loop)
    [said] = run.said
    assert setting in said


def test_a_brief_high_estimate_is_not_announced():
    run = Watched(moves=6)
    for left in [700, 80, 700, 80]:
        run.after(5, LoopProgress(0, "generating", 3, 40, left))
    assert run.said == []


def test_a_thread_shows_the_loop_of_this_process():
    display = Watched()
    with showing_play(display, PlaySection(), 2):
        assert display.lines.get_nowait() == "starting"
        begin_evaluation(0, 2).finish("evaluating")
        lines = (display.lines.get(timeout=60) for _ in range(100))
        assert "evaluation, 1 of 2 players have been evaluated" in lines
