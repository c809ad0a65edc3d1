"""Play on three hosts: the result is that of one machine, also if a host is lost, and what is not set up is named."""

import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from nashgossip.runners import read_records, read_study
from nashgossip.runners.storage import read_journal

from ....ray_runs import wait_until
from ....three_hosts import ADDRESSES, ThreeHosts

pytestmark = [pytest.mark.slow(first=True), pytest.mark.kills]

PLAY = [sys.executable, "-m", "nashgossip.runners"]
RING = [*PLAY, "run", "ring", "--set=play.samples=20"]
THERE = [f"--address={ADDRESSES[1]}:6379", "--runner=ray"]


@pytest.fixture(scope="module")
def hosts() -> Iterator[ThreeHosts]:
    with ThreeHosts() as hosts:
        yield hosts


def test_a_run_whose_folder_is_not_shared_does_not_begin(hosts: ThreeHosts) -> None:
    status, said = hosts.told(1, *RING, *THERE, f"--out={hosts.disk}/run")
    assert status == 1
    said = " ".join(said.split())
    assert f"{hosts.disk}/run lacks the files or checkpoints of this run on node {ADDRESSES[2]} for player" in said
    assert f"on node {ADDRESSES[3]} for player" in said
    assert said.endswith("all nodes must share the run directory")


def test_a_study_moves_trials_to_the_host_with_its_files(hosts: ThreeHosts, tmp_path: Path) -> None:
    np.savez(hosts.folder / "2" / "rows.npz", x=np.random.default_rng(0).normal(size=(200, 2)))
    (tmp_path / "study.yaml").write_text(
        f"""
experiment:
  topology: {{generator: ring, arguments: {{n: 3}}}}
  data: {{source: npz, file: {hosts.disk}/rows.npz, split: {{kind: iid}}}}
  model: {{kind: empirical}}
  play: {{runner: rounds, moves: 2}}
seeds: 6
"""
    )
    status, said = hosts.told(2, *PLAY, "study", f"{tmp_path}/study.yaml", THERE[0], f"--out={tmp_path}/out")
    assert status == 0, said
    found = read_study(tmp_path / "out")
    assert (len(found.table), found.failed) == (6, 0)
    said = " ".join(said.split())
    named = {host for host, address in ADDRESSES.items() if f"(on node host{host}, {address})" in said}
    assert named
    assert 2 not in named


def test_who_has_another_token_is_told_so(hosts: ThreeHosts, tmp_path: Path) -> None:
    status, said = hosts.told(2, "env", "RAY_AUTH_TOKEN=another", *RING, *THERE, f"--out={tmp_path}/run")
    assert status == 1
    assert f"error: the Ray cluster at {ADDRESSES[1]}:6379 refuses this process, whose token" in " ".join(said.split())


def test_a_host_that_loses_its_power_takes_nothing_with_it(hosts: ThreeHosts, tmp_path: Path) -> None:
    lost, whole = tmp_path / "lost", tmp_path / "whole"
    rounds = [*RING, "--set=play.mode=synchronous", "--set=play.checkpoint_seconds=0.2", "--set=play.moves=200"]
    three = ["--set=cluster.players_per_actor=4", "--set=cluster.placement=spread"]
    with hosts.run(1, *rounds, *THERE, *three, f"--out={lost}") as process:
        assert wait_until(lambda: len(list(lost.glob("checkpoints/laboratory/*.safetensors"))) > 1, 300)
        hosts.cut_power(3)
        assert process.wait(300) == 0
    assert "taken back" in [event["event"] for event in read_journal(lost / "logs" / "laboratory.jsonl")]
    assert hosts.told(1, *rounds, "--runner=rounds", f"--out={whole}")[0] == 0
    for table in ("moves", "players", "run"):
        one, other = (read_records(run / "records", table) for run in (lost, whole))
        clocks = [name for name in one.column_names if name == "seconds"]
        assert one.drop_columns(clocks).equals(other.drop_columns(clocks)), table
    assert (lost / "players.json").read_text("utf-8") == (whole / "players.json").read_text("utf-8")


@pytest.mark.exhaustive
def test_simulated_time_survives_a_host_with_the_records_of_virtual(tmp_path: Path) -> None:
    lost, whole = tmp_path / "lost", tmp_path / "whole"
    churn = [*PLAY, "run", "churn", "--set=play.checkpoint_seconds=0.2"]
    three = ["--set=cluster.players_per_actor=7", "--set=cluster.placement=spread"]
    with ThreeHosts() as hosts:
        with hosts.run(1, *churn, *THERE, *three, f"--out={lost}") as process:
            assert wait_until(lambda: len(list(lost.glob("checkpoints/laboratory/*.safetensors"))) > 1, 300)
            hosts.cut_power(3)
            assert process.wait(500) == 0
        assert hosts.told(1, *churn, f"--out={whole}")[0] == 0
    assert "taken back" in [event["event"] for event in read_journal(lost / "logs" / "laboratory.jsonl")]
    for table in ("moves", "players", "run"):
        one, other = (read_records(run / "records", table) for run in (lost, whole))
        clocks = [name for name in one.column_names if name == "seconds"]
        assert one.drop_columns(clocks).equals(other.drop_columns(clocks)), table
    assert (lost / "players.json").read_text("utf-8") == (whole / "players.json").read_text("utf-8")
