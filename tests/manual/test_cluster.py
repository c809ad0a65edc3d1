"""The guides to clusters and Slurm, and the list of commands."""

import os
import re
import subprocess

import pytest
from typer.main import get_command

from nashgossip.runners import load_experiment, read_run
from nashgossip.runners.cli.main import app

from .inputs import copy_clinics
from .pages import DOCS, blocks, shell_lines, walk

ON_THREE_HOSTS = "tests/runners/engines/cluster/test_three_hosts.py"
PREPARATIONS = ("export ", "[ -e ")


@pytest.mark.slow
def test_the_cluster_guide(folder):
    copy_clinics("Oslo", "Kiel", "Gent")
    walk(
        "guides/cluster.md",
        smaller={
            "--out runs/churn": "--out runs/churn --moves 3 --set cluster.players_per_actor=10",
            "n=20000": "n=200",
            "--moves 500": "--moves 5",
            "[100, 1000, 10000]": "[50, 100]",
            "seeds: 3": "seeds: 1",
        },
        elsewhere={
            **dict.fromkeys(PREPARATIONS, "tests/manual/test_cluster.py"),
            "ray start": ON_THREE_HOSTS,
            "nashgossip run churn --runner ray --address": ON_THREE_HOSTS,
        },
    )
    assert read_run("runs/churn").frame()["time"].max() == 5
    assert read_run("runs/clinics").frame()["simulated_time"].notna().all()
    assert load_experiment("placed.yaml").cluster.players["0"].gpus == 1
    assert {"rate.pdf", "speed.pdf", "points.tex"} <= {file.name for file in (folder / "figures").iterdir()}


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
