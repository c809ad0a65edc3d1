"""Progress of long commands: a bar in a terminal, and lines in a log."""

import io

import pytest
from rich.console import Console
from rich.table import Table

from nashgossip.runners.runs.showing.progress import ProgressDisplay, SafeConsole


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


def test_a_log_does_not_repeat_the_time_left_while_nothing_finishes():
    now, out = 0.0, io.StringIO()
    with ProgressDisplay(Console(file=out, width=200), clock=lambda: now) as progress:
        progress(0, 10, "start")
        for _ in range(2):
            now += 10.0
            progress(1, 10, "first")
    assert out.getvalue().splitlines() == ["10%, about 0:01:30 left: first", "10%: first"]


@pytest.mark.parametrize("terminal", [False, True])
def test_a_status_gets_no_percentage_or_time_from_the_display(terminal):
    now, out = 0.0, io.StringIO()
    with ProgressDisplay(Console(file=out, width=200, force_terminal=terminal), clock=lambda: now) as progress:
        progress.status(1.0, "first fit")
        now = 12.0
        progress.status(0.5, "move 2 of 3")
    last = out.getvalue().split("first fit")[-1].split("\r")[-1]
    assert "move 2 of 3" in last
    assert "%" not in last
    assert ("0:00:12" in last) == terminal  # The bar keeps counting the elapsed time after a finished phase.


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


@pytest.mark.parametrize(("share", "is_full"), [(1.0, True), (0.9, False)])
def test_the_bar_ends_full_only_if_the_work_has_ended(share, is_full):
    out = io.StringIO()
    with ProgressDisplay(Console(file=out, force_terminal=True, color_system="standard", no_color=True)) as progress:
        progress.status(share, "last")
    assert ("━" * 10 in out.getvalue().split("\r")[-1]) == is_full
