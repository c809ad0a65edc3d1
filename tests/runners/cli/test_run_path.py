"""`nashgossip run PATH`, from a user's files to a report."""

import json
import re
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app

from .pictures import no_layout as no_layout
from .pictures import no_pictures as no_pictures


def call(*arguments):
    return CliRunner().invoke(app, arguments, catch_exceptions=False)


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("my sites", "empty", "mixed"):
        Path(folder).mkdir()
    rng = np.random.default_rng(0)
    ill = np.arange(60) % 2
    for file in ("my sites/St Mary.npz", "my sites/no.npz", "mixed/a.npz"):
        np.savez(file, x=rng.normal(size=(60, 3)) + ill[:, None], ill=ill)
    Path("mixed/b.csv").write_text("level,ill\n1,yes\n2,no\n")


@pytest.mark.slow
def test_written_file_replays_the_game():
    first = call("run", "my sites", "--label", "ill", "--seed", "3", "--out", "first", "--json")
    assert first.exit_code == 0, first.output
    assert first.stderr.splitlines()[-1] == "report: first/report.html"
    assert "St Mary" in Path("first/report.html").read_text("utf-8")
    written = yaml.safe_load(Path("my-sites.yaml").read_text("utf-8"))
    assert written.keys().isdisjoint({"model", "play"})
    second = call("run", "my-sites.yaml", "--out", "second", "--json")
    assert Path("first/experiment.yaml").read_bytes() == Path("second/experiment.yaml").read_bytes()
    gain = json.loads(first.stdout)["gain"]
    assert gain
    assert json.loads(second.stdout)["gain"] == gain


@pytest.mark.parametrize(
    ("arguments", "next_step"),
    [
        (["run", "empty"], "no data in empty, which holds nothing; pass a table"),
        (["run", "my sites", "--label=ill", "--player=ill"], "both name 'ill', expected two different columns"),
        (["run", "mixed"], "holds arrays in a.npz and tables in b.csv, expected one kind of data; pass one file"),
        (["slurm", "run", "my sites"], "a job needs an experiment file"),
    ],
)
def test_bad_input_gets_one_message_and_writes_nothing(arguments, next_step):
    before = set(Path().iterdir())
    result = call(*arguments)
    assert result.exit_code == 2
    (line,) = result.output.splitlines()
    assert next_step in line
    assert set(Path().iterdir()) == before


def test_data_command_reads_a_folder_of_sites():
    result = call("data", "my sites", "--label", "ill", "--json")
    assert list(json.loads(result.stdout)["rows"].values()) == [60, 60]


def test_main_can_be_called_repeatedly():
    program = """
from contextlib import suppress
from nashgossip.runners.cli.main import main
for _ in range(4):
    with suppress(SystemExit):
        main()
"""
    done = subprocess.run([sys.executable, "-c", program, "--version"], capture_output=True, text=True, check=True)
    assert done.stdout.count("nashgossip") == 4


@pytest.mark.slow
@pytest.mark.usefixtures("no_pictures")
def test_a_private_run_that_is_shown_again_states_its_budget():
    budget = ["--set", "privacy={epsilon: 4, secret: false, clip: 3}"]
    assert "Privacy spent" in call("run", "ring", "--moves", "2", "--out", "run", *budget).output
    assert "Privacy spent" in call("conclude", "run").output


@pytest.mark.slow
@pytest.mark.usefixtures("no_pictures", "no_layout")
def test_run_names_its_files_and_its_sites():
    rng = np.random.default_rng(0)
    ill = np.arange(90) % 2
    np.savez("rows.npz", x=rng.normal(size=(90, 30)) + ill[:, None], y=ill, ward=np.repeat(["east", "west"], 45))
    result = call("run", "rows.npz", "--player", "ward", "--moves", "1", "--set", "play.samples=50", "--out", "run")
    assert result.exit_code == 0, result.output
    shown = " ".join((result.output + call("conclude", "run", "--details").output).split())
    assert shown.count("data read from: rows.npz") == 1
    assert re.search(r"player (east|west) has the equivalent of only", shown)
    assert re.search(r"\((east|west)\)", shown)
    assert not re.search(r"(?<!is )player [01] (?!east|west)|\([01](, 1)?\)", shown)
    assert json.loads(Path("run/summary.json").read_text())["gain"]["worst_player"] in ("east", "west")
