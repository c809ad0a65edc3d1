"""The guides to clusters and Slurm, and the list of commands."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from typer.main import get_command

from nashgossip.runners import load_experiment, read_run
from nashgossip.runners.cli.main import app

from ..three_hosts import ADDRESSES, ThreeHosts
from .inputs import copy_clinics
from .pages import DOCS, blocks, shell_lines, walk

PREPARATIONS = ("export ", "[ -e ")
ON_A_CLUSTER = (*PREPARATIONS, "ray ", "chmod ", "nashgossip run churn --runner ray --address")
NODES = {"on the head node": [1], "on every node": [1, 2, 3], "on every other node": [2, 3]}


@pytest.mark.slow
def test_the_cluster_guide(folder):
    copy_clinics("Oslo", "Kiel", "Gent")
    walk(
        "guides/cluster.md",
        smaller={
            "--out runs/churn": "--out runs/churn --moves 3 --set cluster.players_per_actor=10",
            "n=20000": "n=200",
            "--moves 500": "--moves 5",
        },
        elsewhere=dict.fromkeys(ON_A_CLUSTER, "tests/manual/test_cluster.py"),
    )
    assert read_run("runs/churn").frame()["time"].max() == 5
    assert read_run("runs/clinics").frame()["simulated_time"].notna().all()
    assert load_experiment("placed.yaml").cluster.players["0"].gpus == 1


def commands_of(host, code):
    """Returns the lines of a block whose comments assign them to a host."""
    lines = [line for line in code.splitlines() if host in NODES.get(line.partition("# ")[2], [])]
    return "\n".join(lines).replace("HEAD", ADDRESSES[1])


@pytest.mark.slow
def test_the_cluster_of_the_guide_plays_and_refuses_a_client_without_its_token(folder, monkeypatch):
    for name in [name for name in os.environ if name.startswith("RAY_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    create, start = (code for _, code in blocks(DOCS / "guides/cluster.md", "sh") if "# on the head node" in code)
    play = shell_lines(start)[-1].replace("HEAD", ADDRESSES[1]).replace("/shared", str(folder))
    play += " --moves 3 --set cluster.players_per_actor=7 --set cluster.placement=spread"
    patience = {"RAY_agent_register_timeout_ms": "120000", "RAY_raylet_start_wait_time_s": "120"}  # on a busy machine

    with ThreeHosts(ray=False, settings=patience) as hosts:

        def shell(host, script, status=0):
            own_disk = [f"HOME={hosts.disk}", f"RAY_TMPDIR={hosts.disk}"]
            found, output = hosts.told(host, "env", *own_disk, "sh", "-ec", script)
            assert found == status, output
            return " ".join(output.split())

        shell(1, commands_of(1, create))
        shell(1, commands_of(1, start))
        assert "~/.ray/auth_token" in shell(2, play, status=1)
        for host in (2, 3):
            shutil.copytree(hosts.folder / "1" / ".ray", hosts.folder / str(host) / ".ray")
            shell(host, commands_of(host, start))
        exports = [line for line in shell_lines(commands_of(2, start)) if line.startswith("export ")]
        shell(2, "\n".join([*exports, play]))
    assert read_run(folder / "runs/churn").frame()["time"].max() == 3


@pytest.mark.parametrize("existing", [None, "cluster_name: mine\n"])
def test_preparing_a_head_node_creates_a_cluster_file_but_replaces_none(existing, folder):
    file = folder / "ray_bootstrap_config.yaml"
    if existing:
        file.write_text(existing)
    lines = [line for _, code in blocks(DOCS / "guides/cluster.md", "sh") for line in shell_lines(code)]
    script = "\n".join(line for line in lines if line.startswith(PREPARATIONS))
    subprocess.run(["sh", "-ec", script], env={**os.environ, "HOME": str(folder)}, check=True)
    assert file.read_text() == (existing or "{}\n")


@pytest.mark.slow
def test_the_slurm_guide(folder):
    (folder / "mine.yaml").write_text("topology: {generator: ring, arguments: {n: 4}}\nmodel: {family: gaussian}\n")
    walk("guides/slurm.md", elsewhere={"sbatch mine.sbatch": "tests/runners/slurm/test_job.py"})
    script = (folder / "mine.sbatch").read_text()
    assert "#SBATCH --nodes=4" in script
    assert "play.mode=synchronous" in script


def test_the_reference_lists_every_command():
    table = (DOCS / "reference/commands.md").read_text("utf-8").partition("\n## ")[0]
    first_cells = " ".join(re.findall(r"^\| (`.*?) \|", table, re.MULTILINE))
    assert set(re.findall(r"`(\w+)`", first_cells)) == set(get_command(app).commands)
