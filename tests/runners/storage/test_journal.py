"""The journal: every line comes back, whatever is in it, from threads, killed processes and other storage."""

import json
import math
import pickle
import re
import subprocess
import sys
import tempfile
import threading
from datetime import datetime
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nashgossip.runners import run_path
from nashgossip.runners.storage import read_journal
from nashgossip.runners.storage.journal import Journal
from nashgossip.runners.storage.paths import RunPath

anything = st.text(st.characters(codec=None), max_size=30)
plain = st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | anything


@pytest.fixture(params=["local", "memory"])
def path(request: pytest.FixtureRequest, tmp_path: Path) -> RunPath:
    return (tmp_path if request.param == "local" else run_path(f"memory://{tmp_path.name}")) / "deep" / "events.jsonl"


def test_what_is_written_comes_back(path: RunPath) -> None:
    assert list(read_journal(path)) == []
    journal = Journal(path)
    journal.write("begun")
    journal.write("saved", level="warning", player=3, number=7, mean=np.arange(2.0), loss=np.float32(0.5), bad=math.nan)
    first, second = read_journal(path)
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", first["time"])
    assert abs(datetime.fromisoformat(first["time"]).timestamp() - datetime.now().timestamp()) < 60
    assert {k: v for k, v in first.items() if k != "time"} == {"level": "info", "event": "begun", "player": None}
    assert second | {"time": None} == {
        "time": None,
        "level": "warning",
        "event": "saved",
        "player": "3",
        "number": 7,
        "mean": [0.0, 1.0],
        "loss": 0.5,
        "bad": None,
    }
    journal.write("again")
    assert [entry["event"] for entry in read_journal(path)] == ["begun", "saved", "again"]


@pytest.mark.slow
@settings(max_examples=30)
@given(event=anything, player=anything, value=st.recursive(plain, lambda x: st.lists(x) | st.dictionaries(anything, x)))
def test_any_text_comes_back_on_one_line(event: str, player: str, value: Any) -> None:
    with tempfile.TemporaryDirectory() as folder:
        journal = Journal(Path(folder) / "j")
        journal.write(event, player=player, value=value)
        line = (Path(folder) / "j").read_bytes()
    assert line.isascii()
    assert line.count(b"\n") == 1
    assert line.endswith(b"\n")
    entry = json.loads(line)
    assert (entry["event"], entry["player"], entry["value"]) == (event, player, value)


def test_what_json_cannot_hold_becomes_text(path: RunPath) -> None:
    Journal(path).write("odd", a={1, 2}, e=Path("x"), f=b"\xff")
    (odd,) = read_journal(path)
    assert (odd["a"], odd["e"], odd["f"]) == ("{1, 2}", "x", "b'\\xff'")


def test_the_file_is_bounded_and_one_older_kept(path: RunPath, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("_LARGEST", "_LARGEST_REMOTE"):
        monkeypatch.setattr(f"{Journal.__module__}.{name}", 4900)
    journal = Journal(path)
    for number in range(300):
        journal.write("tick", number=number)
    sizes = {entry.name: len(entry.read_bytes()) for entry in path.parent.iterdir()}
    assert set(sizes) == {"events.jsonl", "events.jsonl.1"}
    assert max(sizes.values()) <= 5000
    numbers = [entry["number"] for entry in read_journal(path)]
    assert numbers == list(range(numbers[0], 300))
    assert 50 < len(numbers) < 150


def test_half_a_line_is_passed_over_and_spoils_no_other(path: RunPath) -> None:
    journal = Journal(path)
    journal.write("first")
    path.write_bytes(path.read_bytes() + b'{"time": "2026')
    assert [entry["event"] for entry in read_journal(path)] == ["first"]
    journal.write("second")
    assert [entry["event"] for entry in read_journal(path)] == ["first", "second"]
    path.write_bytes(path.read_bytes() + b'{"event": "whole but for its end"}')
    assert [entry["event"] for entry in read_journal(path)] == ["first", "second"]


def test_lines_of_several_threads_stay_whole(tmp_path: Path) -> None:
    journal = Journal(tmp_path / "j")

    def work(worker: int) -> None:
        for number in range(200):
            journal.write("tick", player=worker, number=number, pad="é" * 50)

    threads = [threading.Thread(target=work, args=(k,)) for k in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(300)
    entries = list(read_journal(tmp_path / "j"))
    for worker in range(4):
        numbers = [entry["number"] for entry in entries if entry["player"] == str(worker)]
        assert numbers == list(range(200))[-len(numbers) :]
    assert len(entries) > 400


def test_a_killed_process_loses_no_line(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    journal = Journal("j")
    journal.write("before")
    code = (
        "import os, pickle, signal, sys\n"
        "journal = pickle.load(sys.stdin.buffer)\n"
        "for number in range(50): journal.write('tick', number=number)\n"
        "os.kill(os.getpid(), signal.SIGKILL)"
    )
    done = subprocess.run([sys.executable, "-c", code], input=pickle.dumps(journal), cwd="/", timeout=300)
    assert done.returncode == -9
    journal.write("after")
    assert [e.get("number", e["event"]) for e in read_journal("j")] == ["before", *range(50), "after"]
