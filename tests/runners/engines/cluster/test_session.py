"""Ray sessions: what starts with a run ends with it, and one that cannot be had is told of in a line."""

import inspect
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import ray
from ray._private import worker
from ray._private.utils import check_version_info
from typer.testing import CliRunner

from nashgossip.runners.cli import main as command
from nashgossip.runners.engines.cluster import ray_internals, reaper
from nashgossip.runners.engines.cluster import session as sessions

from ....ray_runs import wait_until

PATIENCE = 180.0
COMMANDS = {
    "run": ["run", "ring", "--runner", "ray", "--out", "out"],
    "study": ["study", "ring", "--set", "play.runner=rounds", "--set", "seeds=2", "--jobs", "2", "--out", "out"],
}
DRIVER = """\
import os, signal, sys, time
from nashgossip.runners.engines.cluster.deployment import Deployment
from nashgossip.runners.engines.cluster.session import ray_session
signal.signal(signal.SIGTERM, lambda *_: print("told to stop", flush=True))
with ray_session(Deployment(workers=1)):
    import ray
    gpus, niceness = ray.get(ray.remote(lambda: (os.environ["CUDA_VISIBLE_DEVICES"], os.nice(0))).remote())
    assert gpus == "", "GPUs are not hidden"
    assert niceness == os.nice(0), "players give way to other programs"
    print("ready", flush=True)
    while True:
        time.sleep(1)
"""


def refused(*arguments: str) -> str:
    result = CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)
    assert result.exit_code in (1, 2), result.output
    return re.sub(r"\s+", " ", result.stderr)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", COMMANDS)
def test_ray_with_too_long_a_folder_names_the_remedy(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path / ("long" * 25)))
    told = refused(*COMMANDS[name])
    assert "error: Ray did not start on this machine (" in told
    assert told.endswith(" a folder RAY_TMPDIR with a short path, such as /tmp ")
    assert "Traceback" not in told


@pytest.mark.parametrize("name", COMMANDS)
def test_a_cluster_that_does_not_answer_is_named(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"127.0.0.1:{server.getsockname()[1]}"
    monkeypatch.setenv("RAY_ADDRESS", address)
    told = refused(*COMMANDS[name])
    assert f"error: no Ray cluster answers at {address} (" in told
    assert "ray start --head" in told


def test_an_unreadable_token_of_a_local_ray_is_not_blamed_on_a_cluster() -> None:
    told = sessions.why_not("local", ray.exceptions.AuthenticationError("the file tokens/mine is empty"))
    assert "tokens/mine" in told
    assert "RAY_AUTH_TOKEN_PATH" in told


def test_a_cluster_of_another_version_is_told_from_one_that_does_not_answer() -> None:
    with pytest.raises(RuntimeError) as caught:
        check_version_info({"ray_version": "1.0", "python_version": "3.6.1"}, "this node")
    told = sessions.why_not("host:6379", caught.value)
    assert told.startswith("the Ray cluster at host:6379 refuses this process; install its versions here (Version")


@pytest.mark.skipif(sys.platform != "linux", reason="needs /dev/shm")
def test_object_store_of_a_large_allocation_fits_into_shared_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    """Ray would refuse to start with 30% of the 64 GiB."""
    monkeypatch.setattr(sessions, "memory_limit", lambda: 64 * 2**30)
    monkeypatch.setattr("ray._private.utils.estimate_available_memory", lambda: 512 * 2**30)
    monkeypatch.setattr("ray._private.utils.get_shared_memory_bytes", lambda: 16 * 2**30)
    for_actors, store = sessions.limited_memory()
    assert store < 16 * 2**30
    assert for_actors + store == 64 * 2**30


@pytest.mark.slow
@pytest.mark.kills
def test_ray_ends_with_its_driver_however_that_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    """It starts where nothing can be written into the home folder, too, as Ray does with a token."""
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    monkeypatch.setenv("HOME", os.devnull)
    with subprocess.Popen([sys.executable, "-c", DRIVER], stdout=subprocess.PIPE, text=True) as driver:
        assert driver.stdout is not None
        try:
            assert driver.stdout.readline() == "ready\n"
            session = next(found for found in map(session_of, children(driver.pid)) if found)
            assert len(processes(session)) > 2
            driver.send_signal(signal.SIGTERM)
            assert driver.stdout.readline() == "told to stop\n"  # Ray's own handler would have ended it
        finally:
            driver.kill()
    assert wait_until(lambda: not processes(session), PATIENCE)


def children(parent: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{parent}/task/{parent}/children").read_text("ascii").split()]


def session_of(process: int) -> str | None:
    try:
        environment = Path(f"/proc/{process}/environ").read_bytes().decode(errors="replace")
    except OSError:
        return None
    found = re.search(rf"(?:^|\0){reaper.VARIABLE}=([0-9a-f]+)", environment)
    return found and found[1]


def processes(session: str) -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdecimal() and session_of(int(name)) == session]


@pytest.mark.parametrize("session", ["", "a", "0" * 31, "0" * 33, "g" * 32])
def test_nothing_is_ended_by_a_name_that_could_be_that_of_others(session: str, monkeypatch: pytest.MonkeyPatch) -> None:
    killed: list[int] = []
    monkeypatch.setattr(reaper.os, "kill", lambda process, how: killed.append(process))
    with pytest.raises(ValueError, match="expected 32 hexadecimal digits"):
        reaper.reap(session)
    assert killed == []


def test_agents_of_ray_are_known_by_their_logs(tmp_path: Path) -> None:
    """They write their titles over their environment, and would outlive the others by a minute."""
    agents = []
    for name in ("2026-01-02_10-00-00_123_77", "2026-01-02_10-00-00_123_78", "2026-01-02_09-59-59_123_77"):
        logs = tmp_path / f"session_{name}" / "logs"
        logs.mkdir(parents=True)
        with (logs / "agent.out").open("w") as log:
            command = ["ray::Agent", "-c", "input()"]
            agents.append(subprocess.Popen(command, executable=sys.executable, stdin=subprocess.PIPE, stdout=log))
    try:
        assert wait_until(lambda: all(Path(f"/proc/{agent.pid}/cmdline").read_bytes() for agent in agents))  # they run
        reaper.reap("0" * 32, "77", "2026-01-02_10-00-00")
        assert agents[0].wait(PATIENCE) == -signal.SIGKILL
        assert [agent.poll() for agent in agents[1:]] == [None, None]  # those of another process, and of another time
    finally:
        for agent in agents:
            agent.kill()
            agent.communicate()


def test_a_start_that_ray_gave_up_is_tried_again_and_another_error_is_not() -> None:
    errors = [Exception("The current node timed out during startup."), OSError("no room")]

    def start() -> None:
        raise errors.pop(0)

    with pytest.raises(OSError, match="no room"):
        sessions.start_with_retries(start)
    assert errors == []


def test_a_step_that_lasts_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sessions, "FEW_S", 0.0)
    told: list[str] = []
    with sessions.named_while("Ray is starting", told.append):
        assert wait_until(lambda: told == ["Ray is starting"])


def test_what_ray_warns_of_is_handed_on(capsys: pytest.CaptureFixture[str]) -> None:
    """Ray has no switch for it: it prints by this function, which is put back."""
    assert "print_to_stdstream(" in inspect.getsource(worker.listen_error_messages)
    told: list[str] = []
    before = worker.print_to_stdstream
    with ray_internals.warnings_of_ray(told.append):
        worker.print_to_stdstream({"lines": ["100 workers"], "pid": "raylet", "is_err": False}, ignore_prefix=False)
    assert (told, capsys.readouterr().out) == (["100 workers"], "")
    assert worker.print_to_stdstream is before
