"""Every JSON file that a user supplies is refused by name if it is nested too deeply or holds something else."""

import shutil

import pytest

from nashgossip.runners.bench.results import read_results
from nashgossip.topology._support import json_text

from .cli.pictures import no_pictures as no_pictures
from .runs.test_resume import call, complaint

DEEP = "[" * 100_000
DAMAGED = {"unclosed": DEEP, "valid": '{"a":' * 500 + "1" + "}" * 500, "number": "1"}


def test_the_limit_of_nesting_is_100_levels():
    assert json_text.parse_json("[" * 99 + "[], []" + "]" * 99)
    assert json_text.parse_json(f'"{DEEP}"') == DEEP
    with pytest.raises(ValueError, match="it is nested more than 100 levels deep"):
        json_text.parse_json("[" * 101 + "]" * 101)
    with pytest.raises(ValueError, match="it holds 1, expected a list"):
        json_text.parse_json("1", list)


def test_a_large_file_is_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(json_text, "_MOST_MIB", 1)
    (tmp_path / "large.json").write_text(" " * 2**20 + "{}")
    with pytest.raises(ValueError, match=r"large.json cannot be read \(it is larger than 1 MiB"):
        read_results(tmp_path / "large.json")


@pytest.mark.parametrize("damage", DAMAGED)
@pytest.mark.parametrize(
    "command",
    [
        ("bench", "--method=method.py", "--against=bad.json"),
        ("run", "ring", "--set=topology={file: bad.json}"),
        ("run", "table.yaml"),
    ],
    ids=["results", "graph", "table"],
)
def test_a_damaged_input_is_refused_by_name(command, damage, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "bad.json").write_text(DAMAGED[damage])
    (tmp_path / "method.py").write_text('METHOD = {"play.samples": 20}')
    (tmp_path / "table.yaml").write_text(
        "topology: {generator: ring, arguments: {n: 3}}\ndata: {source: table, file: bad.json}"
    )
    message = complaint(call(*command))
    assert "bad.json" in message
    assert damage == "number" or "nested more than 100 levels deep" in message


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    folder = tmp_path_factory.mktemp("played") / "run"
    assert call("run", "ring", "--moves=2", f"--out={folder}").exit_code == 0
    return folder


@pytest.mark.parametrize("damage", DAMAGED)
@pytest.mark.parametrize("name", ["about", "summary", "players", "diagnosis", "prediction", "inputs", "columns"])
def test_a_damaged_file_of_a_run_is_refused_by_name(name, damage, played, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (shutil.copytree(played, tmp_path / "run") / f"{name}.json").write_text(DAMAGED[damage])
    commands = {"inputs": ("resume", "--moves=3"), "columns": ("generate", "--player=0", "--out=rows.csv")}
    assert f"{name}.json is damaged" in complaint(call(*commands.get(name, ("report",)), "run"))
