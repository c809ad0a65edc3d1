"""What users see of their data: before play, in tables and files of a run, and in Python. No row is ever printed."""

import json
import re

import numpy as np
import pytest
from rich.console import Console
from typer.testing import CliRunner

from nashgossip.games import Dataset, FleetGame, predict
from nashgossip.runners import build_game, load_experiment, play, read_run
from nashgossip.runners.cli import main as command
from nashgossip.runners.cli.output.players import player_table
from nashgossip.runners.reports.run_page import players_table, render_report
from nashgossip.runners.runs import RunWriter
from nashgossip.runners.runs.run import Run

from ..pictures import no_pictures as no_pictures

FARMS, CROPS = ("Birch Hill", "Cwm", "Åsgård"), ("barley", "oats", "winter wheat")
SECRET = "7351.25"  # a value of one row
PLAN = """\
name: farms
topology: {generator: cycle_graph, arguments: {n: 3}}
alpha: {self_weight: 0.5}
model: {kind: naive-bayes}
play: {moves: 3, samples: 50}
data: {source: table, file: FILE, label: crop, player: farm}
"""


def call(*arguments):
    return CliRunner().invoke(command.app, list(map(str, arguments)), catch_exceptions=False)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A table of three farms with 40, 50 and 60 fields, and an experiment."""
    where, rng = tmp_path_factory.mktemp("farms"), np.random.default_rng(4)
    lines = ["farm,crop,yield,field"]
    for farm, count in zip(FARMS, (40, 50, 60), strict=True):
        for k in range(count):
            crop = CROPS[k % 3]
            harvest = "" if k == 7 else f"{rng.normal(7000 + 500 * (k % 3), 200):.2f}"
            harvest = SECRET if (farm, k) == ("Cwm", 0) else harvest
            lines.append(f"{farm},{crop},{harvest},{farm[0]}-{k:03}-{rng.integers(1000)}")
    (where / "fields.csv").write_text("\n".join(lines), encoding="utf-8")
    (where / "plan.yaml").write_text(PLAN.replace("FILE", str(where / "fields.csv")), encoding="utf-8")
    return where


@pytest.fixture(scope="module")
def run(folder):
    result = call("run", folder / "plan.yaml", "--out", folder / "run")
    assert result.exit_code == 0, result.output
    return folder / "run", result.stderr


@pytest.fixture(scope="module")
def outcome(folder):
    return play(build_game(load_experiment(folder / "plan.yaml")), seed=0, moves=3, measure=50)


def test_a_file_is_shown_as_it_is_understood(folder):
    told = json.loads(call("data", folder / "fields.csv", "--label", "crop", "--player", "farm", "--json").stdout)
    [data] = told["data"]
    assert (data["name"], data["rows"], data["label"]) == ("fields.csv", 150, "crop")
    columns = {column["column"]: column for column in data["columns"]}
    assert {name: column["kind"] for name, column in columns.items()} == {
        "farm": "player",
        "crop": "categorical",
        "yield": "real",
        "field": "identifier",
    }
    assert (columns["crop"]["categories"], columns["yield"]["gaps"]) == (list(CROPS), 3)
    assert told["rows"] == {"Birch Hill": 40, "Cwm": 50, "Åsgård": 60}


def test_columns_of_a_file_are_left_out_by_a_flag_or_a_setting(folder):
    for how in (["--drop", "yield"], ["--set", "data.drop=[yield]"]):
        shown = call("data", folder / "fields.csv", *how).stdout
        assert re.search(r"yield +left out", shown)


@pytest.mark.parametrize("source", ["plan.yaml", "run"])
def test_an_experiment_and_a_run_tell_who_has_how_many_rows(folder, run, source):
    shown = call("data", folder / source).stdout
    assert "rows: player Birch Hill has 40, Cwm has 50, Åsgård has 60" in shown
    assert re.search(r"crop +the label: 3 categories", shown)
    assert re.search(r"field +left out, as its 150 texts", shown)
    assert SECRET not in shown


@pytest.mark.slow
def test_rows_of_a_farm_that_does_not_play_are_told(folder, tmp_path):
    (tmp_path / "links.csv").write_text("Cwm,Åsgård\nÅsgård,Cwm\n", encoding="utf-8")
    graph = f"topology={{file: {tmp_path / 'links.csv'}}}"
    assert "'Birch Hill' are not in the graph" in call("data", folder / "plan.yaml", "--set", graph).stdout
    told = json.loads(call("data", folder / "plan.yaml", "--set", graph, "--json").stdout)
    assert (told["rows"], told["unplayed"]) == ({"Cwm": 50, "Åsgård": 60}, {"Birch Hill": 40})


def test_arrays_and_folders_are_shown_too(tmp_path):
    np.savez(tmp_path / "points.npz", x=np.zeros((5, 3)), kind=[0, 1, 2, 0, 1])
    for kind in ("law", "poem"):
        (tmp_path / "texts" / kind).mkdir(parents=True)
        (tmp_path / "texts" / kind / "one.txt").write_text("a few words\n" * 9, encoding="utf-8")
    assert re.search(r"x +real values", call("data", tmp_path / "points.npz").stdout)
    assert "(law as 0, poem as 1)" in call("data", tmp_path / "texts").stdout


def test_rows_that_are_made_are_counted_too():
    assert "rows: player 0 has 200, 1 has 200" in call("data", "ring").stdout


@pytest.mark.parametrize(
    ("source", "reason"),
    [("nowhere.csv", "there is no file nowhere.csv"), ("fleet-million", "arrays, whose players have no rows")],
)
def test_what_has_no_rows_is_refused(source, reason):
    result = call("data", source)
    assert (result.exit_code, result.stdout) == (2, "")
    assert reason in result.stderr


def test_a_run_says_how_its_data_was_understood(run):
    first = run[1].split("\n\n")[0].splitlines()
    assert "rows: player Birch Hill has 40, Cwm has 50, Åsgård has 60" in first
    assert any(line.startswith("crop: 3 categories") for line in first)
    assert any(line.startswith("field: left out") for line in first)


@pytest.mark.slow
def test_a_wide_table_takes_a_few_lines_before_a_run(folder, tmp_path):
    rng = np.random.default_rng(0)
    head = ",".join(["a", *(f"x{k}" for k in range(40))])
    rows = [",".join(["uv"[k % 2], *(f"{x:.3f}" for x in rng.normal(size=40))]) for k in range(60)]
    (tmp_path / "wide.csv").write_text("\n".join([head, *rows]), encoding="utf-8")
    changes = [f"data.file={tmp_path / 'wide.csv'}", "data.label=a", "data.player=null", "data.split.kind=iid"]
    result = call(
        "run",
        folder / "plan.yaml",
        "--out",
        tmp_path / "run",
        *(w for c in changes for w in ("--set", c)),
        "--json",
        "--details",
    )
    assert result.exit_code == 0, result.output
    lines = [line for line in result.stderr.splitlines() if re.match(r"(x\d+|a|rows|and \d+ lines more):", line)]
    assert 5 <= len(lines) <= 10
    assert f"nashgossip data {tmp_path / 'run'}" in result.stderr


def table(outcome, width):
    console = Console(width=width, record=True, quiet=False, file=open("/dev/null", "w"))  # noqa: SIM115
    console.print(player_table(outcome, width))
    return console.export_text()


def test_a_terminal_calls_classes_and_owners_by_their_names(outcome):
    wide = table(outcome, 100)
    assert re.search(r"barley +oats +winter wheat", wide)
    assert "Birch Hill" in wide
    narrow = table(outcome, 50)
    assert "classes: 0 barley, 1 oats, 2 winter wheat" in " ".join(narrow.split())
    assert max(map(len, narrow.splitlines())) <= 50


def test_figures_by_number_stand_beside_those_by_name(run, outcome):
    players, summary = read_run(run[0]).players, read_run(run[0]).summary
    assert summary["class_names"] == list(CROPS) == list(outcome.class_names)
    for player, owner in zip(players, FARMS, strict=True):
        assert player["owner"] == owner
        assert player["own_class_names"] == [CROPS[c] for c in player["own_classes"]]
        assert player["shares_by_class"] == dict(zip(CROPS, player["mixture"], strict=True))
        assert player["predicted_by_class"] == dict(zip(CROPS, player["predicted_mixture"], strict=True))
    assert outcome.frame()["owner"].tolist() == list(FARMS)


def test_data_without_names_has_no_figures_by_name(tmp_path):
    outcome = play(build_game(load_experiment("ring")), moves=2)
    assert "class_names" not in outcome.summary()
    assert not {"owner", "own_class_names", "shares_by_class"} & set(outcome.frame())
    directory = Run(tmp_path / "run")
    RunWriter(directory).write_results(outcome)
    assert "owner" not in json.loads((directory.path / "players.json").read_text("utf-8"))[0]


@pytest.mark.slow
def test_a_report_calls_classes_and_owners_by_their_names(run):
    view = read_run(run[0])
    assert {"share of barley", "share of winter wheat"} <= set(players_table(view).heads)
    assert [row[0] for row in players_table(view).cells] == list(FARMS)
    page = render_report(view)
    assert '"names":["Birch Hill","Cwm","\\u00c5sg\\u00e5rd"]' in page
    assert '"classes":["barley","oats","winter wheat"]' in page


@pytest.mark.slow
def test_no_object_prints_rows(folder, run, outcome):
    game = build_game(load_experiment(folder / "plan.yaml"))
    spec = game.specs[2]
    rows = spec.data if isinstance(spec.data, tuple) else (spec.data,)
    data = Dataset.of({"level": [float(SECRET), 1.5, 2.25], "ill": ["no", "yes", "no"]}, "ill")
    ring = build_game(load_experiment("ring"))
    for shown in (*rows, data, game, spec, outcome, outcome.players[0], read_run(run[0]), FleetGame.of(ring)):
        assert len(repr(shown).replace(str(folder), "").replace(getattr(shown, "headline", ""), "")) < 300
        assert SECRET not in repr(shown)
        assert not re.search(r"array|\d\.\d{4}", repr(shown))
    assert len(repr(play(ring, moves=20).prediction)) < 2000 > len(repr(predict(ring)))
    assert repr(data) == "<Dataset table: 3 rows over level, ill, label ill>"
    assert "<td>2 categories (no as 0, yes as 1)</td>" in data._repr_html_()
    assert SECRET not in data._repr_html_()
