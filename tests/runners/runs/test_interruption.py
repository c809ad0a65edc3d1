"""A run that is told to stop ends within seconds, whatever its models do, and leaves what was saved."""

import contextlib
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from nashgossip.agents.activity import WaitingFor
from nashgossip.runners.runs import interruption
from nashgossip.runners.runs.interruption import interruptible

from ...ray_runs import wait_until

MODEL = '''\
import os, threading
import numpy as np


class Endless:
    """Its fourth `learn` ends only where there is a file `go`."""

    def __init__(self, space, seed=0):
        self.space, self.name, self.learned = space, space.names[-1], 0

    def learn(self, sources, rng):
        self.learned += 1
        if self.learned > 3 and not os.path.exists(os.environ["DESK"] + "/go"):
            open(os.environ["DESK"] + "/learns", "w").close()
            threading.Event().wait()

    def generate(self, n, rng):
        return self.space.batch({self.name: np.zeros((n, *self.space[self.name].shape))})

    def state(self):
        return {"learned": self.learned}

    def load(self, state):
        self.learned = int(state["learned"])
'''
EXPERIMENT = """\
name: endless
topology: {generator: ring, arguments: {n: 4}}
data: {source: digits}
model: {kind: "endless:Endless"}
play: {moves: 8, samples: 2, checkpoint_seconds: 0.05}
"""
ENGINES = {
    "rounds": ["play.runner=rounds", "play.workers=2"],
    "virtual": ["play.runner=virtual"],
    "gossip": ["play.runner=ray", "cluster.players_per_actor=4", "play.rate=20.0"],
    "rounds on ray": ["play.runner=ray", "cluster.players_per_actor=4", "play.mode=synchronous"],
}
PATIENCE = 120.0


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(interruption, "PATIENCE_S", 0.02)
    monkeypatch.setattr(interruption, "_SAY_S", 0.01)
    monkeypatch.setattr(interruption, "_UNHEARD_S", 0.01)


def interrupted(*signals: signal.Signals, until: Callable[[], object] = lambda: None, **options: Any) -> None:
    """Gets signals within a block of `interruptible`, and waits there."""
    with interruptible(**options):
        for number in signals:
            os.kill(os.getpid(), number)
        until()


def test_an_engine_that_asks_saves_and_takes_its_time(quick: None) -> None:
    told: list[str] = []
    asked = threading.Event()

    def say(sentence: str) -> None:
        asked.wait(PATIENCE)  # holds the watching thread, so that a busy machine cannot use up its 10 ms
        told.append(sentence)

    with interruptible(say) as stop_requested:
        assert not stop_requested()
        os.kill(os.getpid(), signal.SIGTERM)
        assert stop_requested()
        asked.set()
        assert wait_until(lambda: told)
        assert not threading.Event().wait(0.1)  # five times as long as a model may learn on
    assert told == ["stopping: the run is saved as soon as that is possible; interrupt again to end at once"]


def test_a_model_that_learns_on_is_named_and_given_up(quick: None) -> None:
    told: list[str] = []
    with pytest.raises(KeyboardInterrupt), WaitingFor(lambda: ["Oslo"]):
        interrupted(signal.SIGTERM, say=told.append, until=threading.Event().wait)
    assert told == ["stopping: player Oslo is still training; interrupt again to end at once"]


@pytest.mark.parametrize("seconds", ["600", "inf"])
def test_variable_lengthens_the_wait(quick: None, seconds: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NASHGOSSIP_STOP_SECONDS", seconds)
    interrupted(signal.SIGTERM, until=lambda: threading.Event().wait(0.2))  # ten times the default wait


@pytest.mark.parametrize("seconds", ["soon", "0", "nan"])
def test_invalid_wait_is_refused(seconds: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NASHGOSSIP_STOP_SECONDS", seconds)
    with pytest.raises(ValueError, match="expected a number of seconds above 1, or inf"):
        interrupted()


def test_a_second_signal_ends_at_once_and_so_does_the_first_where_nothing_is_saved() -> None:
    before = signal.getsignal(signal.SIGHUP)
    with pytest.raises(KeyboardInterrupt):
        interrupted(signal.SIGHUP, signal.SIGINT)
    with pytest.raises(KeyboardInterrupt):
        interrupted(signal.SIGHUP, saves=False)
    assert signal.getsignal(signal.SIGHUP) is before


def test_a_main_thread_inside_a_library_is_abandoned(quick: None) -> None:
    """`read` of the C library starts again after a signal, so that Python hears of none before it returns."""
    out, into = os.pipe()

    def read() -> None:
        signal.siginterrupt(signal.SIGTERM, False)
        os.kill(os.getpid(), signal.SIGTERM)
        ctypes.CDLL(None).read(out, ctypes.create_string_buffer(1), 1)

    with pytest.raises(KeyboardInterrupt):
        interrupted(until=read, abandon=lambda: os.write(into, b"!"))
    os.close(out)
    os.close(into)


FRAGILE = """
import os, signal, sys
from nashgossip.runners.cli import main as command

@command.app.command()
def fragile():
    try:
        os.kill(os.getpid(), signal.SIGTERM)
    except KeyboardInterrupt:
        raise RuntimeError("the processes of the cluster have died of the same signal")

sys.argv = ["nashgossip", "fragile"]
command.main()
"""


def test_what_fails_because_of_a_signal_counts_as_interrupted() -> None:
    done = subprocess.run([sys.executable, "-c", FRAGILE], capture_output=True, text=True, timeout=PATIENCE)
    assert (done.returncode, done.stderr) == (130, "error: interrupted\n")


@pytest.mark.kills
@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "signals"), [("virtual", 2), pytest.param("gossip", 1, marks=pytest.mark.exhaustive)]
)
def test_a_run_ends_though_its_models_learn_on_and_goes_on_later(
    engine: str, signals: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    monkeypatch.setenv("DESK", str(tmp_path))
    (tmp_path / "endless.py").write_text(MODEL)
    (tmp_path / "endless.yaml").write_text(EXPERIMENT)
    with start("run", "endless.yaml", "--out", "run", *[f"--set={one}" for one in ENGINES[engine]]) as process:
        try:
            assert wait_until((tmp_path / "learns").exists, PATIENCE), process.communicate()
            process.send_signal(signal.SIGTERM)
            assert process.stderr is not None
            assert any("interrupt again to end at once" in line for line in process.stderr)
            if signals == 2:
                process.send_signal(signal.SIGTERM)
            errors = process.communicate(timeout=60)[1]  # the model would learn for ever
        finally:
            process.kill()
    assert process.returncode == 130
    assert "resume with: nashgossip resume run" in " ".join(errors.split())
    assert wait_until(lambda: not started_here(tmp_path))
    (tmp_path / "go").touch()
    with start("resume", "run", "--json") as process:
        output, errors = process.communicate(timeout=PATIENCE)
    assert process.returncode == 0, errors
    assert json.loads(output)["moves"] >= 4 * 8


def start(*arguments: str) -> "subprocess.Popen[str]":
    command = [sys.executable, "-m", "nashgossip.runners", *arguments, "--trust", "endless"]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def started_here(desk: Path) -> list[str]:
    """The processes that have inherited the variable of a test."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if f"DESK={desk}".encode() in (process / "environ").read_bytes().split(b"\0"):
                found.append(process.name)
    return found
