"""Resuming: a run that was interrupted or killed leaves the very records of one that was not."""

import json
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from nashgossip.runners import load_experiment, read_records
from nashgossip.runners.cli import main as command
from nashgossip.runners.convergence.trace import Record
from nashgossip.runners.engines.local.loop import Simulation
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ...trees import through_a_file
from ..cli.pictures import no_pictures as no_pictures
from ..cli.pictures import pictures as pictures

NASTY = """\
name: nasty
seed: 7
topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.2}}
model: {family: gaussian, dimension: 2}
gossip: {style: push-pull, fan_out: 2, order: round-robin, memory: 2}
network:
  compute: {kind: exponential, mean: 0.7}
  speed: {"2": 3.0}
  latency: {kind: lognormal, mean: 0.5, sigma: 1.0}
  bandwidth: 10000.0
  loss: 0.1
  duplication: 0.1
  churn: {up: 50.0, down: 5.0}
  link_churn: {up: 50.0, down: 5.0}
  edges: [{sender: "0", listener: "1", latency: {kind: trace, trace: [0.1, 2.0, 0.4]}, ordered: true}]
  events: [[20.0, "3", join], [80.0, "4", leave], [30.0, "5", down], [60.0, "5", up]]
  partitions: [{start: 40.0, end: 60.0, groups: [["0", "1", "2", "3", "4"]]}]
changes: {kind: rewiring, every: 18.0, fraction: 0.2}
play: {runner: virtual, moves: 100, samples: 5, every: 1.0, measure: 20}
"""
OFTEN = ["--set", "play.checkpoint_seconds=0.1"]
SHORT = [
    "play.moves=20",
    "topology.arguments.n=10",
    "network.churn={up: 6.0, down: 2.0}",
    "changes.every=2.5",
    "play.every=1.0",
]
PATIENCE = 300.0


@pytest.fixture(autouse=True)
def desk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Every test runs in an empty folder of its own, with the experiment in it."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "nasty.yaml").write_text(NASTY)
    return tmp_path


@pytest.fixture(scope="module")
def uninterrupted(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The run that nothing happened to."""
    folder = tmp_path_factory.mktemp("uninterrupted")
    (folder / "nasty.yaml").write_text(NASTY)
    arguments = "--out", str(folder / "run"), "--set", "play.checkpoint_seconds=1000"
    assert call("run", str(folder / "nasty.yaml"), *arguments).exit_code == 0
    return folder / "run"


@pytest.fixture(scope="module")
def short(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A run of three moves that has ended, to be copied."""
    run = tmp_path_factory.mktemp("short") / "run"
    assert call("run", "ring", "--out", str(run), "--set", "play.moves=3").exit_code == 0
    return run


def start(verb: str, *arguments: str) -> "subprocess.Popen[str]":
    return subprocess.Popen(
        [sys.executable, "-m", "nashgossip.runners", verb, *arguments, "--json"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def ended(process: "subprocess.Popen[str]") -> tuple[int, str, str]:
    try:
        output, errors = process.communicate(timeout=PATIENCE)
    finally:
        process.kill()
    return process.returncode, output, errors


def freeze(process: "subprocess.Popen[str]", number: int, run: Path) -> None:
    """Suspends the process once observation `number` is in a checkpoint, so that it cannot finish meanwhile."""
    deadline = time.monotonic() + PATIENCE
    while saved(run) < number:
        assert process.poll() is None, process.communicate()
        assert time.monotonic() < deadline
        time.sleep(0.005)
    process.send_signal(signal.SIGSTOP)


def stop(process: "subprocess.Popen[str]", number: int, how: signal.Signals, run: Path) -> str:
    """Sends a signal once observation `number` is in a checkpoint; what the process said on standard error."""
    freeze(process, number, run)
    process.send_signal(how)
    process.send_signal(signal.SIGCONT)
    status, output, errors = ended(process)
    assert status == (-how if how == signal.SIGKILL else 130), errors
    assert output == ""
    assert not (run / "summary.json").exists()
    assert len(read_records(run / "records")) < 101
    return re.sub(r"\s+", " ", errors)


def saved(run: Path) -> int:
    return max(CheckpointStore(run, "checkpoints").numbers(), default=-1)


def call(*arguments: str) -> Result:
    return CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)


def complaint(result: Result) -> str:
    assert result.exit_code == 2, result.output
    assert result.stdout == ""
    return re.sub(r"\s+", " ", result.stderr).strip()


def timeless(summary: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in summary.items() if key != "seconds"}


def require_same(run: Path, other: Path) -> None:
    """Every column of both tables, the summary but for its seconds, and what is told of every player."""
    for table in ("run", "players"):
        found, expected = (read_records(path / "records", table) for path in (run, other))
        assert found.schema == expected.schema
        for column in (name for name in expected.column_names if name != "seconds"):
            assert found[column].to_pylist() == expected[column].to_pylist(), (table, column)
    found, expected = (json.loads((path / "summary.json").read_text("utf-8")) for path in (run, other))
    assert timeless(found) == timeless(expected)
    assert (run / "players.json").read_text("utf-8") == (other / "players.json").read_text("utf-8")


def go_on(run: Path) -> None:
    """In this process; the one that began was another."""
    result = call("resume", str(run), "--json")
    assert result.exit_code == 0, result.stderr
    assert json.loads(result.stdout) == json.loads((run / "summary.json").read_text("utf-8"))


@pytest.mark.slow
def test_the_world_is_as_nasty_as_it_should_be(uninterrupted: Path) -> None:
    """A run in which nothing happens would show nothing; and another seed leaves other records."""
    assert len(read_records(uninterrupted / "records")) == 101
    summary = json.loads((uninterrupted / "summary.json").read_text("utf-8"))
    undisturbed = 100 * (19 + 3)  # one of the twenty is three times as fast
    assert undisturbed * 0.5 < summary["moves"] < undisturbed * 0.98
    result = call("run", "nasty.yaml", "--out", "other", "--seed", "8", "--json", "--set", "play.moves=5")
    assert result.exit_code == 0, result.output
    found, expected = (read_records(path / "records")["bytes"] for path in (Path("other"), uninterrupted))
    assert found.to_pylist() != expected.to_pylist()[: len(found)]


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.parametrize("how", [signal.SIGTERM])
def test_a_run_that_is_told_to_stop_resumes_exactly(how: signal.Signals, uninterrupted: Path) -> None:
    run = Path("run")
    told = stop(start("run", "nasty.yaml", "--out", "run", *OFTEN), 30, how, run)
    assert "interrupted; the records so far are in run; resume with: nashgossip resume run" in told
    assert "Traceback" not in told
    assert len(read_records(run / "records")) == saved(run) + 1
    go_on(run)
    require_same(run, uninterrupted)


@pytest.mark.slow
@pytest.mark.kills
def test_a_run_killed_by_sigkill_releases_its_lock_and_resumes_exactly(uninterrupted: Path) -> None:
    """As if killed while it wrote: half a batch that no checkpoint counts, and drafts of a table and a checkpoint."""
    run = Path("run")
    process = start("run", "nasty.yaml", "--out", "run", *OFTEN)
    try:
        freeze(process, 40, run)
        for verb in ("resume", "conclude"):
            told = complaint(call(verb, "run"))
            assert told == "error: another process is writing into run; wait until it has ended, or end it"
        stop(process, 40, signal.SIGKILL, run)
    finally:
        process.kill()
    for table in ("run", "players"):
        stream = run / "records" / f"{table}.arrows"
        stream.write_bytes(stream.read_bytes() + stream.read_bytes()[-1000:-100])
        (run / "records" / f".{table}.parquet.00000000.draft").write_bytes(b"PAR1")
    (run / "checkpoints" / ".000000090.safetensors.00000000.draft").write_text("{")
    go_on(run)
    require_same(run, uninterrupted)
    assert not list(run.glob("**/*.draft"))


@pytest.mark.kills
@pytest.mark.exhaustive
def test_a_run_stopped_again_and_again_resumes_exactly(uninterrupted: Path) -> None:
    run = Path("run")
    stop(start("run", "nasty.yaml", "--out", "run", *OFTEN), 1, signal.SIGINT, run)
    for number, how in ((30, signal.SIGKILL), (60, signal.SIGINT)):
        stop(start("resume", "run"), number, how, run)
    go_on(run)
    require_same(run, uninterrupted)


@pytest.mark.slow
def test_a_run_killed_while_it_was_concluded_resumes_to_the_same_end(desk: Path, uninterrupted: Path) -> None:
    shutil.copytree(uninterrupted, desk / "run")
    (desk / "run" / "summary.json").unlink()
    result = call("resume", "run", "--json")
    assert result.exit_code == 0, result.output
    require_same(desk / "run", uninterrupted)


def test_a_directory_that_is_no_run_is_refused(desk: Path) -> None:
    (desk / "empty").mkdir()
    for name in ("empty", "nasty.yaml"):
        told = complaint(call("resume", name))
        assert told == f"error: {name} is not a run directory: it holds no experiment.yaml"
    assert complaint(call("resume", "nowhere")) == "error: there is no directory nowhere"
    assert list((desk / "empty").iterdir()) == []


def everything(run: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in run.rglob("*") if path.is_file()}


def test_a_run_that_has_ended_stays_as_it_is(desk: Path, short: Path) -> None:
    shutil.copytree(short, desk / "run")
    before = everything(desk / "run")
    result = call("resume", "run", "--json")
    assert result.exit_code == 0
    told = re.sub(r"\s+", " ", result.stderr)
    assert told.startswith("run has ended with the outcome “finished”; nothing was changed.")
    assert "--moves N" in told
    assert json.loads(result.stdout) == json.loads((desk / "run" / "summary.json").read_text("utf-8"))
    assert everything(desk / "run") == before


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("runner", ["rounds", "fleet", "virtual"])
def test_a_run_that_has_ended_plays_on_if_it_is_asked_to(desk: Path, runner: str) -> None:
    for out, moves in (("run", 8), ("whole", 20)):
        assert call("run", "ring", "--out", out, "--runner", runner, "--set", f"play.moves={moves}").exit_code == 0
    assert call("resume", "run", "--moves", "20").exit_code == 0
    require_same(desk / "run", desk / "whole")
    assert load_experiment("run/experiment.yaml").play.moves == 20
    assert "has ended" in call("resume", "run").stderr


@pytest.mark.slow
def test_a_run_killed_before_its_first_checkpoint_is_played_from_its_beginning(desk: Path) -> None:
    assert call("run", "ring", "--out", "whole", "--runner", "virtual", "--set", "play.moves=20").exit_code == 0
    shutil.copytree(desk / "whole", desk / "run", ignore=shutil.ignore_patterns("*.json", "checkpoints", "*.png"))
    result = call("resume", "run")
    assert result.exit_code == 0, result.output
    assert "there is no checkpoint to resume from, so the run starts from the beginning" in re.sub(
        r"\s+", " ", result.stderr
    )
    require_same(desk / "run", desk / "whole")


@pytest.mark.slow
def test_a_damaged_checkpoint_is_passed_over(desk: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run, every_time = desk / "run", "--set=play.checkpoint_seconds=1e-9"
    changes = [f"--set={change}" for change in SHORT]
    with monkeypatch.context() as patch:  # A killed run still has two checkpoints.
        patch.setattr("nashgossip.runners.runs.session.remove_older_checkpoints", lambda run: None)
        assert call("run", "nasty.yaml", "--out", "run", every_time, *changes).exit_code == 0
    shutil.copytree(run, desk / "whole")
    (run / "summary.json").unlink()
    newest = run / "checkpoints" / f"{saved(run):09d}.safetensors"
    newest.write_bytes(newest.read_bytes()[:-9])
    result = call("resume", "run")
    assert result.exit_code == 0
    told = re.sub(r"\s+", " ", result.stderr)
    assert re.search(r"checkpoint \S*/run/checkpoints/\d{9}\.safetensors cannot be read: .*; it is skipped", told)
    assert "starts from the beginning" not in told
    require_same(run, desk / "whole")
    assert CheckpointStore(run, "checkpoints").numbers() == [20]


@pytest.mark.usefixtures("pictures")
@pytest.mark.slow
def test_what_is_missing_of_a_run_is_made_up_from_its_records(desk: Path) -> None:
    assert call("run", "nasty.yaml", "--out", "run", *(f"--set={change}" for change in SHORT)).exit_code == 0
    shutil.copytree(desk / "run", desk / "whole")
    shutil.rmtree(desk / "run" / "checkpoints")
    for name in ("summary.json", "diagnosis.json", "players.json", "convergence.png"):
        (desk / "run" / name).unlink()
    result = call("conclude", "run", "--json")
    assert result.exit_code == 0, result.stderr
    found, expected = (json.loads((desk / run / "summary.json").read_text("utf-8")) for run in ("run", "whole"))
    assert timeless(found) == timeless(expected)
    assert json.loads(result.stdout) == found
    for name in ("diagnosis.json", "convergence.png"):
        assert (desk / "run" / name).read_bytes() == (desk / "whole" / name).read_bytes(), name
    players, others = (json.loads((desk / run / "players.json").read_text("utf-8")) for run in ("run", "whole"))
    assert [p | {"rejected": {}} for p in players] == [p | {"rejected": {}} for p in others]
    assert [sum(p["rejected"].values()) for p in players] == [sum(p["rejected"].values()) for p in others]


def test_a_run_that_is_half_played_is_not_concluded(desk: Path, short: Path) -> None:
    shutil.copytree(short, desk / "run")
    text = (desk / "run" / "experiment.yaml").read_text("utf-8")
    (desk / "run" / "experiment.yaml").write_text(text.replace("moves: 3", "moves: 30"))
    told = complaint(call("conclude", "run"))
    assert told == "error: the records in run end before the run does; continue with: nashgossip resume run"


def test_a_link_that_leads_out_of_a_run_is_refused(desk: Path, short: Path) -> None:
    for out in ("run", "other"):
        shutil.copytree(short, desk / out)
    shutil.rmtree(desk / "run" / "records")
    (desk / "run" / "records").symlink_to(desk / "other" / "records")
    (desk / "run" / "summary.json").unlink()
    before = everything(desk / "other")
    told = complaint(call("resume", "run"))
    assert re.fullmatch(
        r"error: run/records is a link to \S+/other/records, outside of run, where nothing may be written; put a copy "
        r"in its place",
        told,
    )
    assert everything(desk / "other") == before


def each_observation(keep: Callable[[int, Any], None], **options: Any) -> tuple[Any, list[Record]]:
    """A short run, and the saved state of every observation but the last."""
    plan = load_experiment("nasty.yaml", SHORT)

    def save(simulation: Simulation) -> None:
        if simulation.time < 20:
            keep(simulation.observations, simulation.state())

    steps = prepare(plan).playthrough(**{"keep_states": True, "moves": 20, "on_observation": save, **options})
    records = [step.record for step in steps]
    return steps.outcome(), records


@pytest.mark.slow
def test_resuming_at_every_observation_gives_the_same_outcome(desk: Path) -> None:
    saved_states: dict[int, Any] = {}

    def keep(number: int, state: Any) -> None:
        saved_states[number] = through_a_file(state, desk)

    expected, records = each_observation(keep, every=2.3)
    assert list(saved_states) == list(range(len(records) - 1))
    for number, state in saved_states.items():
        found, rest = each_observation(lambda *_: None, every=2.3, resume=state, history=records[: number + 1])
        assert timeless(found.summary()) == timeless(expected.summary())
        assert [r.time for r in rest] == [r.time for r in records[number + 1 :]]
        assert [r.players[0].moves for r in rest] == [r.players[0].moves for r in records[number + 1 :]]
        assert as_text(found.states) == as_text(expected.states)


def as_text(states: Any) -> str:
    return json.dumps(states, default=lambda array: array.tolist())
