"""Runs on Ray that are interrupted or killed, and resumed from the command line: nothing is lost, doubled or left."""

import itertools
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from nashgossip.runners import build_game, load_experiment, play, read_records
from nashgossip.runners.cli import main as command
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.interruption import interruptible
from nashgossip.runners.runs.record_tables.record_writer import RecordWriter
from nashgossip.runners.runs.run import Run
from nashgossip.runners.runs.session import storage_of
from nashgossip.runners.storage import read_journal
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ....ray_runs import alive, ray_session

PATIENCE = 180.0
EXPERIMENT = """\
name: stopped
seed: 4
topology: {generator: ring, arguments: {n: 4}}
data: {rows: 40}
model: {family: gaussian, dimension: 3}
play: {runner: ray, moves: 60, samples: 10, measure: 20, measurements: 4, checkpoint_seconds: 0.2, workers: 2, rate:
    10.0}
cluster: {players_per_actor: 2}
"""
ROUNDS = [
    "play.mode=synchronous",
    "play.rate=20",
    "play.moves=120",
    "play.every=2",
    "gossip={sampling: stratified, encoding: compact-16}",
]


@pytest.fixture(scope="module", autouse=True)
def session() -> Iterator[None]:
    """Runs in this process share it; those that are ended start their own."""
    with ray_session():
        yield


@pytest.fixture(autouse=True)
def desk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    (tmp_path / "stopped.yaml").write_text(EXPERIMENT)
    return tmp_path


def start(*arguments: str) -> "subprocess.Popen[str]":
    command = [sys.executable, "-m", "nashgossip.runners", *arguments, "--json"]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def run(out: str, settings: list[str]) -> "subprocess.Popen[str]":
    return start("run", "stopped.yaml", "--out", out, *(f"--set={setting}" for setting in settings))


def ended(process: "subprocess.Popen[str]") -> tuple[int, str, str]:
    try:
        output, errors = process.communicate(timeout=PATIENCE)
    finally:
        process.kill()
    return process.returncode, output, re.sub(r"\s+", " ", errors)


def resumed(*more: str) -> tuple[int, str, str]:
    """Goes on in this process; the one that began is another."""
    result = CliRunner().invoke(command.app, ["resume", "run", *more, "--json"])
    return result.exit_code, result.stdout, result.stderr


def wait_for(holds: Callable[[], Any], process: "subprocess.Popen[str] | None" = None) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert process is None or process.poll() is None, process.communicate()
        assert time.monotonic() < deadline
        time.sleep(0.02)


def processes(path: Path) -> set[int]:
    """The processes of all actors that have ever lived, as their journals tell."""
    found = (event for file in (path / "logs").glob("actor-*.jsonl") for event in read_journal(file))
    return {event["process"] for event in found if "process" in event}


def saved(path: Path) -> int:
    return max(CheckpointStore(path / "checkpoints", "laboratory").numbers(), default=-1)


def rows(path: Path, table: str = "run") -> list[dict[str, Any]]:
    try:
        found: list[dict[str, Any]] = read_records(path / "records", table).to_pylist()
    except FileNotFoundError:
        return []
    return found


def timeless(some: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [{name: value for name, value in row.items() if name != "seconds"} for row in some]


def require_nobody_left(path: Path) -> None:
    found = processes(path)
    assert found
    wait_for(lambda: not any(alive(process) for process in found))


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, str]:
    """Rounds that nothing interrupted: where they are, and their summary."""
    folder = tmp_path_factory.mktemp("whole")
    (folder / "stopped.yaml").write_text(EXPERIMENT)
    settings = [part for setting in ROUNDS for part in ("--set", setting)]
    arguments = ["run", str(folder / "stopped.yaml"), "--out", str(folder / "whole"), *settings, "--json"]
    result = CliRunner().invoke(command.app, arguments)
    assert result.exit_code == 0, result.output
    return folder / "whole", result.stdout


@pytest.mark.exhaustive
@pytest.mark.kills
@pytest.mark.slow(first=True)
def test_rounds_that_are_resumed_leave_what_uninterrupted_ones_do(desk: Path, whole: tuple[Path, str]) -> None:
    there, expected = whole
    process = run("run", ROUNDS)
    wait_for(lambda: saved(desk / "run") >= 10, process)
    process.kill()
    assert ended(process)[:2] == (-signal.SIGKILL, "")
    assert not (desk / "run" / "summary.json").exists()
    require_nobody_left(desk / "run")
    assert saved(desk / "run") < 120
    status, output, errors = resumed()
    assert status == 0, errors
    require_nobody_left(desk / "run")
    assert json.loads(output) | {"seconds": 0} == json.loads(expected) | {"seconds": 0}
    for table in ("run", "players", "measurements"):
        assert timeless(rows(desk / "run", table)) == timeless(rows(there, table)), table
    players = [json.loads((path / "players.json").read_text("utf-8")) for path in (desk / "run", there)]
    assert players[0] == players[1]


@pytest.mark.kills
@pytest.mark.exhaustive
def test_gossip_goes_on_without_losing_or_doubling_a_record_and_once_more_when_asked(desk: Path) -> None:
    process = run("run", ["play.moves=10000"])  # it cannot end before it is interrupted
    wait_for(lambda: len(rows(desk / "run")) >= 10, process)
    process.send_signal(signal.SIGINT)
    status, output, errors = ended(process)
    assert (status, output) == (130, ""), errors
    assert "interrupted; the records so far are in run; resume with: nashgossip resume run" in errors
    require_nobody_left(desk / "run")
    before = {table: rows(desk / "run", table) for table in ("run", "players", "measurements")}
    end = int(before["run"][-1]["time"]) + 20
    status, output, errors = resumed("--moves", str(end))
    assert status == 0, errors
    require_nobody_left(desk / "run")
    after = {table: rows(desk / "run", table) for table in before}
    assert all(after[table][: len(kept)] == kept for table, kept in before.items())
    records = after["run"]
    assert len(records) > len(before["run"])
    assert len(after["players"]) == 4 * len(records)
    for a, b in itertools.pairwise(records):
        assert a["time"] <= b["time"]
        assert a["seconds"] < b["seconds"]
        assert (a["messages"], a["bytes"]) <= (b["messages"], b["bytes"])
    for name in map(str, range(4)):
        moves = [row["moves"] for row in after["players"] if row["player"] == name]
        assert moves == sorted(moves)
    summary = json.loads(output)
    assert records[-1]["time"] >= end
    assert summary["moves"] == sum(row["moves"] for row in after["players"][-4:])
    for k in range(2):  # every process has saved its players, and goes on from there
        told = list(read_journal(desk / f"run/logs/actor-{k:05d}.jsonl"))
        assert [e["event"] for e in told] == ["begun", "stopped", "restored", "stopped"]
        assert [e["saved"] for e in told if e["event"] == "stopped"] == [True, False]

    # now that it has ended it stays as it is, unless it is asked to play on
    there = {path: path.read_bytes() for path in (desk / "run").rglob("*") if path.is_file()}
    assert resumed()[:2] == (0, output)
    assert {path: path.read_bytes() for path in (desk / "run").rglob("*") if path.is_file()} == there
    end = int(records[-1]["time"]) + 10
    status, output, errors = resumed("--moves", str(end))
    assert status == 0, errors
    assert json.loads(output)["moves"] >= 4 * end


@pytest.mark.slow
def test_a_sigint_at_the_last_moment_finds_nothing_to_save_and_the_run_ends(desk: Path) -> None:
    with ray_session():
        for mode in ("synchronous", "asynchronous"):
            settings = [f"play.mode={mode}", "play.rate=20", "play.moves=6", "cluster.players_per_actor=4"]
            plan = load_experiment(str(desk / "stopped.yaml"), settings)
            game, directory = build_game(plan), Run(desk / mode)
            checkpointing = prepare(plan, game=game, examined=False).engine.checkpointing(storage_of(plan, directory))
            assert checkpointing is not None
            with RecordWriter(directory.records, game.players) as writer, interruptible() as stop_requested:

                def on_record(record: Any, writer: RecordWriter = writer) -> None:
                    writer.write(record)
                    if record.time >= 6.0:
                        os.kill(os.getpid(), signal.SIGINT)

                engine = checkpointing.engine(writer.flush, stop_requested)
                outcome = play(game, engine, seed=4, moves=6, on_record=on_record)
                assert stop_requested()
            assert outcome.last.time >= 6.0
            assert rows(desk / mode)[-1]["time"] == outcome.last.time


@pytest.mark.kills
@pytest.mark.exhaustive
def test_rounds_go_on_from_the_checkpoint_before_one_that_an_actor_cannot_read(
    desk: Path, whole: tuple[Path, str]
) -> None:
    process = run("run", ROUNDS)
    wait_for(lambda: saved(desk / "run") >= 20, process)
    process.kill()
    ended(process)
    require_nobody_left(desk / "run")
    newest = desk / "run" / "checkpoints" / "actor-00001" / f"{saved(desk / 'run'):09d}.safetensors"
    newest.write_bytes(newest.read_bytes()[:-9])
    status, output, errors = resumed()
    assert status == 0, errors
    assert "it is skipped" in errors
    assert json.loads(output) | {"seconds": 0} == json.loads(whole[1]) | {"seconds": 0}
