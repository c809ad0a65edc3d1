"""Progress of long commands: a bar in a terminal, and lines in a log."""

import io
import queue
from types import SimpleNamespace
from typing import Any

import pytest
from rich.console import Console
from rich.table import Table

from nashgossip.agents.models import protocol
from nashgossip.runners import load_experiment
from nashgossip.runners.runs import progress as module
from nashgossip.runners.runs.progress import ProgressDisplay, SafeConsole, showing_play


def test_a_log_has_a_line_from_time_to_time_with_the_time_left() -> None:
    now, out = 100.0, io.StringIO()
    with ProgressDisplay(Console(file=out, width=200, markup=False), clock=lambda: now) as progress:
        progress.say("12 trials in s")
        progress(0, 10, "none of 10 trials")
        for done in range(1, 5):
            now += 6.0
            progress(done, 10, f"{done} of 10 trials")
        progress.say("trial 3 failed: it is [hot]", warning=True)
        progress(0, 3, "another kind of work")  # which has its own speed
        now += 10.0
        progress(1, 3, "one of 3")
    assert out.getvalue().splitlines() == [
        "12 trials in s",
        "20%, about 0:00:48 left: 2 of 10 trials",
        "40%, about 0:00:36 left: 4 of 10 trials",
        "trial 3 failed: it is [hot]",
        "33%, about 0:00:20 left: one of 3",
    ]


def test_time_left_counts_the_wait_for_parallel_trials():
    now, out = 0.0, io.StringIO()
    with ProgressDisplay(Console(file=out, width=200), clock=lambda: now) as progress:
        progress(0, 10, "start")
        now = 290.0
        progress(1, 10, "first")
        now = 300.0
        progress(2, 10, "second")
    assert out.getvalue().splitlines()[-1] == "20%, about 0:20:00 left: second"


def test_a_terminal_has_a_bar() -> None:
    out = io.StringIO()
    with ProgressDisplay(Console(file=out, width=200, force_terminal=True)) as progress:
        progress(1, 4, "Nash gap 0.1")
    assert "25%" in out.getvalue()
    assert "Nash gap 0.1" in out.getvalue()


def test_a_text_of_a_stranger_cannot_command_the_terminal() -> None:
    written = io.StringIO()
    screen = SafeConsole(file=written, force_terminal=True, width=80)
    table = Table("player")
    table.add_row("a\x1b[2Jb")
    screen.print("fine\x1b[1;1Hforged\x9b2J\r")
    screen.print(table)
    assert "fine\\x1b[1;1Hforged\\x9b2J\\x0d" in written.getvalue()
    assert "a\\x1b[2Jb" in written.getvalue()
    assert "\x1b[2J" not in written.getvalue()


class Lines:
    """A `Progress` that keeps what it is told."""

    def __init__(self) -> None:
        self.shown: queue.Queue[tuple[float, float, str]] = queue.Queue()
        self.said: list[str] = []

    def __call__(self, done: float, total: float, words: str) -> None:
        self.shown.put((done, total, words))

    def say(self, sentence: str, *, warning: bool = False) -> None:
        self.said.append(sentence)


LEARNING = protocol.LearningProgress("a", SimpleNamespace(planned_steps=lambda moves: 10 * moves), 4, 10, 2.0)


@pytest.mark.parametrize(
    ("steps", "line", "said"),
    [
        ([], "waiting for player a and 2 others", []),
        (
            [LEARNING, LEARNING],
            "player a is training: step 4 of 10, about 0:00:12 left; 1 more training",
            ["the models will train for about 0:05:00 in total, plus the time for generation"],
        ),
    ],
)
def test_between_records_a_run_shows_what_its_models_do(
    steps: list[Any], line: str, said: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "_QUIET_S", 0.001)
    monkeypatch.setattr(protocol, "steps_taken", lambda: steps)
    monkeypatch.setattr(protocol, "busy_players", lambda: ["a", "b", "c"])
    lines = Lines()
    with showing_play(lines, load_experiment("ring", ["moves=5"]), 3):
        assert [lines.shown.get(timeout=60) for _ in range(2)] == [(0.0, 5, line)] * 2
    assert lines.said == said


def test_a_run_of_one_move_advances_before_its_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "_QUIET_S", 0.001)
    lines = Lines()
    with showing_play(lines, load_experiment("ring", ["moves=1"]), 2) as show:
        show(0, "first record")
        assert lines.shown.get(timeout=60) == (1 / 3, 1, "first record")
        with protocol.WaitingFor(list, fits=1):
            pass
        with protocol.WaitingFor(lambda: ["b"], fits=1):
            assert lines.shown.get(timeout=60) == (0.5, 1, "waiting for player b")
