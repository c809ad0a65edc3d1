"""Three hosts on this machine, with a network, processes and a disk each, and Ray on all of them."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import pytest

ADDRESSES = {1: "10.77.0.1", 2: "10.77.0.2", 3: "10.77.0.3"}
RAY_COMMAND = """
from ray.scripts.scripts import main
from nashgossip.runners.engines.cluster.ray_internals import without_telemetry
with without_telemetry():
    main()
"""
MINIMAL_AGENT = "from ray._private import utils; utils.get_dashboard_dependency_error = ImportError"
"""A raylet ends if its agent needs more than 15 s to start. The minimal agent imports far fewer libraries."""

SETTINGS = {
    "RAY_AUTH_MODE": "token",
    "RAY_AUTH_TOKEN": "6b" * 32,  # nobody else has a way to these hosts
    "RAY_USAGE_STATS_ENABLED": "0",
    "RAY_worker_niceness": "0",
    "RAY_agent_register_timeout_ms": "120000",  # on a busy machine
    "RAY_health_check_initial_delay_ms": "0",
    "RAY_health_check_period_ms": "500",
    "RAY_health_check_timeout_ms": "5000",
    "RAY_health_check_failure_threshold": "2",
}


class ThreeHosts:
    """Hosts 1 (the head), 2 and 3; use it as a context manager.

    Each is a process in namespaces of its own, with which all others of the host end. They end with this process too,
    however it ends. The network joins these hosts alone, and leads nowhere else. Files are the same on all of them,
    but for the folder `disk`. With `ray=False` no Ray is started on them. `cpus` and `store` are the CPUs and the
    bytes of the object store of each Ray node, and `settings` are environment variables for all commands.

    Raises:
        pytest.skip.Exception: this machine makes no such hosts.
    """

    def __init__(
        self, *, ray: bool = True, cpus: int = 1, store: int = 100_000_000, settings: dict[str, str] = SETTINGS
    ) -> None:
        self._with_ray, self._cpus, self._store, self._settings = ray, cpus, store, settings
        self.folder = Path(tempfile.mkdtemp(prefix="hosts-", dir="/tmp"))  # sockets allow for 107 characters
        self.disk = self.folder / "disk"
        self._processes: dict[int, subprocess.Popen[str]] = {}

    def __enter__(self) -> "ThreeHosts":
        try:
            self._make()
            if self._with_ray:
                self._start_ray()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for host in list(self._processes):
            self.cut_power(host)
        shutil.rmtree(self.folder)

    def run(self, host: int, *command: str, **options: Any) -> "subprocess.Popen[str]":
        """Runs a command on a host, with this environment of Python; see `subprocess.Popen`."""
        inside = ["nsenter", f"--target={self._first(host)}", "--mount", "--uts", "--ipc", "--net", "--pid"]
        return subprocess.Popen(
            [*inside, *command], env={**os.environ, **self._settings}, text=True, stdin=subprocess.DEVNULL, **options
        )

    def told(self, host: int, *command: str, seconds: float = 300.0) -> tuple[int, str]:
        """The exit status of a command on a host, and all that it says."""
        with self.run(host, *command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                said, _ = process.communicate(timeout=seconds)
            finally:
                process.kill()
        return process.returncode, said

    def cut_power(self, host: int) -> None:
        """Ends a host with all that runs there, at once."""
        process = self._processes.pop(host)
        process.kill()
        process.wait()

    def _first(self, host: int) -> int:
        """The first process of a host."""
        parent = self._processes[host].pid
        return int(Path(f"/proc/{parent}/task/{parent}/children").read_text("ascii"))

    def _make(self) -> None:
        names = "".join(f"{address} host{host}\n" for host, address in ADDRESSES.items())
        (self.folder / "names").write_text(f"127.0.0.1 localhost\n{names}", "utf-8")
        self.disk.mkdir()
        for host in ADDRESSES:
            (self.folder / str(host)).mkdir()
            boot = (
                f"hostname host{host} && ip link set lo up && mount --bind {self.folder}/names /etc/hosts && "
                f"mount --bind {self.folder}/{host} {self.disk} && echo ready && read -r _"  # until this process ends
            )
            spaces = ["--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
            with contextlib.suppress(FileNotFoundError):
                self._processes[host] = subprocess.Popen(
                    ["unshare", *spaces, "bash", "-c", boot],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT,
                    text=True,
                )
            self._require(host in self._processes, "there is no unshare")
            said = self._processes[host].stdout
            assert said is not None
            self._require((line := said.readline()) == "ready\n", line)
        self._connect(
            1, "link add bridge0 type bridge", f"addr add {ADDRESSES[1]}/24 dev bridge0", "link set bridge0 up"
        )
        for host in (2, 3):
            self._connect(
                1,
                f"link add port{host} type veth peer name eth0 netns {self._first(host)}",
                f"link set port{host} master bridge0 up",
            )
            self._connect(host, f"addr add {ADDRESSES[host]}/24 dev eth0", "link set eth0 up")

    def _connect(self, host: int, *commands: str) -> None:
        for command in commands:
            spaces = ["nsenter", f"--target={self._first(host)}", "--net", "ip", *command.split()]
            done = subprocess.run(spaces, capture_output=True, text=True)
            self._require(done.returncode == 0, done.stderr)

    @staticmethod
    def _require(holds: bool, reason: str) -> None:
        if not holds:
            pytest.skip(f"needs hosts in namespaces of their own (root, iproute2, util-linux): {reason.strip()}")

    def _start_ray(self) -> None:
        """Starts Ray on one host after the other: side by side its servers would keep each other waiting."""
        for host, address in ADDRESSES.items():
            place = [f"--address={ADDRESSES[1]}:6379"]
            if host == 1:
                place = ["--head", "--port=6379", "--include-dashboard=false", f"--temp-dir={self.disk}"]
            size = [f"--num-cpus={self._cpus}", f"--object-store-memory={self._store}", "--disable-usage-stats"]
            start = [sys.executable, "-c", MINIMAL_AGENT + RAY_COMMAND, "start", f"--node-ip-address={address}"]
            status, said = self.told(host, *start, *place, *size)
            assert status == 0, f"Ray did not start on host {host}: {said}"
