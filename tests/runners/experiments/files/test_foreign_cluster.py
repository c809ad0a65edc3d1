"""An experiment file cannot make this machine join the Ray cluster of whoever wrote it."""

import re
import socket
from pathlib import Path
from threading import Thread

import pytest
from typer.testing import CliRunner, Result

from nashgossip.runners import load_experiment
from nashgossip.runners.cli import main as command
from nashgossip.runners.experiments.experiment import ExperimentError

from ...cli.pictures import no_pictures as no_pictures

FRIENDLY = """\
name: friendly
topology: {{generator: ring, arguments: {{n: 3}}}}
model: {{family: gaussian, dimension: 2}}
data: {{where: players}}
play: {{runner: ray, moves: 3, mode: synchronous}}
cluster: {{address: "{address}"}}
"""


@pytest.fixture
def friendly(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """An experiment file that names a cluster; whoever connects to that is noted in the list."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    server, met = socket.create_server(("127.0.0.1", 0)), list[str]()

    def answer() -> None:
        try:
            while True:
                connection, (host, _) = server.accept()
                connection.close()
                met.append(host)
        except OSError:
            return

    Thread(target=answer, daemon=True).start()
    address = f"ray://127.0.0.1:{server.getsockname()[1]}"
    (tmp_path / "friendly.yaml").write_text(FRIENDLY.format(address=address))
    monkeypatch.setattr("sys.argv", ["nashgossip"])
    return met


def call(*arguments: str) -> Result:
    return CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)


def require_refused(result: Result) -> None:
    assert result.exit_code == 2, result.output
    told = re.sub(r"\s+", " ", result.stderr)
    assert re.search(
        r"names the Ray cluster (ray://127\.0\.0\.1:\d+), whose owner could run code on this machine; if you trust "
        r"them, add --address \1, else play here with --address local",
        told,
    ), told


@pytest.mark.parametrize("verb", ["run", "topology"])
def test_a_file_that_names_a_cluster_is_refused(verb: str, friendly: list[str], tmp_path: Path) -> None:
    require_refused(call(verb, "friendly.yaml"))
    assert friendly == []
    assert [path.name for path in tmp_path.iterdir()] == ["friendly.yaml"]


def test_so_is_a_study_of_such_a_file(friendly: list[str]) -> None:
    assert call("study", "friendly.yaml", "--set", "play.runner=rounds", "--jobs", "1").exit_code == 2
    assert friendly == []


@pytest.mark.slow
def test_a_run_that_names_a_cluster_can_be_read_but_not_played_on(friendly: list[str], tmp_path: Path) -> None:
    run = tmp_path / "run"
    assert call("run", "ring", "--out", "run", "--set", "play.moves=3").exit_code == 0
    address = load_experiment("friendly.yaml", to_play=False).cluster.address
    text = (run / "experiment.yaml").read_text("utf-8").replace("  address: null", f"  address: '{address}'")
    (run / "experiment.yaml").write_text(text.replace("runner: rounds", "runner: ray"))
    assert load_experiment(run / "experiment.yaml", to_play=False).cluster.address == address
    assert call("report", "run").exit_code == 0
    assert "has ended" in call("resume", "run").stderr
    require_refused(call("resume", "run", "--moves", "9"))
    require_refused(call("conclude", "run"))
    assert friendly == []


def test_the_command_line_allows_a_cluster(friendly: list[str]) -> None:
    address = load_experiment("friendly.yaml", to_play=False).cluster.address
    assert address is not None
    assert load_experiment("friendly.yaml", [f"cluster.address={address}"]).cluster.address == address
    with pytest.raises(ExperimentError, match="names the Ray cluster"):
        load_experiment("friendly.yaml", [f"description={address}"])
