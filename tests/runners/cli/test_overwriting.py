"""No command or function replaces an input of a run or a study, however the output is named."""

import inspect
import json
import os
import shutil
import sys
import tarfile
from pathlib import Path

import networkx as nx
import numpy as np
import pytest
import typer
import yaml
from PIL import Image
from typer.testing import CliRunner

from nashgossip import runners
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.overwriting import OverwriteError, check_outputs
from nashgossip.topology._support import names

from ...releases.recorded import RECORDED
from .pictures import no_layout as no_layout
from .pictures import no_pictures as no_pictures

EXPERIMENT = {
    "topology": {"file": "net.graphml"},
    "data": {
        "source": "table",
        "file": "train.csv",
        "label": "label",
        "schema": "schema.yaml",
        "test": {"file": "test.csv"},
    },
    "model": {"kind": "naive-bayes"},
    "play": {"moves": 1, "samples": 30, "measure": 30},
}
SCHEMA = "columns: {x: {kind: real, bounds: [-9, 9], decimals: 2}, label: {kind: categorical, categories: [a, b]}}"
INPUTS = ("train.csv", "test.csv", "schema.yaml", "net.graphml", "experiment.yaml", "own_code.py")

# Each way to name an output, with the name of a file that it writes. {out} is that file, and {folder} is its folder.
COMMANDS = {
    "classify --out": ("classify {home}/run {home}/new.csv --player 0 --out {out}", "labels.csv"),
    "predict --out": ("predict {home}/run {home}/new.csv --player 0 --out {out}", "labels.csv"),
    "generate --out": ("generate {home}/run --rows 2 --out {out}", "rows.csv"),
    "report --out": ("report {home}/run --out {out}", "page.html"),
    "report --animate": ("report {home}/run --animate --out {out}", "story.gif"),
    "report --save": ("report {home}/run --save {folder}", "players.csv"),
    "topology --out": ("topology {home}/experiment.yaml --optimise --out {out}", "best.graphml"),
    "slurm --script": ("slurm --no-load --script {out} run ring", "job.sbatch"),
    "run --out": ("run ring --out {folder}", "experiment.yaml"),
    "study --out": ("study {home}/sweep.yaml --out {folder}", "table.parquet"),
    "reproduce --out": ("reproduce golden-ratio --out {folder}", "table.parquet"),
    "compare --out": ("compare {home}/run {home}/run --out {folder}", "table.parquet"),
    "bench --out": ("bench --task two-classes --out {folder}", "table.csv"),
}
FUNCTIONS = {
    "animate": (lambda home, out: runners.animate(home / "run", out), "story.gif"),
    "write_report": (lambda home, out: runners.write_report(runners.read_run(home / "run"), out), "page.html"),
    "save_for_paper": (lambda home, out: runners.save_for_paper(home / "run", out.parent), "players.tex"),
    "generate": (lambda home, out: runners.generate(home / "run", rows=2).write(out), "rows.npz"),
    "run_experiment": (lambda home, out: runners.run_experiment("ring", out=out.parent), "about.json"),
    "study": (lambda home, out: runners.study(home / "sweep.yaml", out=out.parent), "points.parquet"),
    "run_data": (lambda home, out: runners.run_data(home / "train.csv", out=out.parent), "about.json"),
    "study_data": (lambda home, out: runners.study_data(home / "train.csv", out=out.parent), "points.parquet"),
    "compare": (lambda home, out: runners.compare([home / "run"] * 2, out=out.parent), "points.parquet"),
}
IN_OWN_DIRECTORY = {"resume", "conclude", "audit"}
WITHOUT_FILES = {"watch", "list", "data"}


def call(line, **paths):
    return CliRunner().invoke(app, [word.format(**paths) for word in line.split()], catch_exceptions=False)


def contents(folder):
    """The files of a folder, apart from the report that `report --save` also writes."""
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file() and file.name != "report.html"}


def write_table(file, rows):
    values = np.random.default_rng(rows).normal(size=rows)
    lines = [f"{value + 5 * (k % 2):.2f},{'ab'[k % 2]}" for k, value in enumerate(values)]
    Path(file).write_text("\n".join(["x,label", *lines, ""]))


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    """A project with a finished run. Afterwards, its module is neither trusted nor imported."""
    folder = tmp_path_factory.mktemp("project")
    with pytest.MonkeyPatch.context() as patched:
        patched.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
        with pytest.MonkeyPatch.context() as playing:
            playing.chdir(folder)
            playing.setattr(names, "_TRUSTED", [])
            playing.setattr(sys, "path", [*sys.path])
            for name, rows in (("train.csv", 60), ("test.csv", 20), ("new.csv", 4), ("other.csv", 50)):
                write_table(name, rows)
            Path("schema.yaml").write_text(SCHEMA)
            nx.write_graphml(nx.path_graph(2), "net.graphml")
            Path("own_code.py").write_text("SIZE = 1\n")
            Path("experiment.yaml").write_text(yaml.safe_dump(EXPERIMENT))
            Path("sweep.yaml").write_text("{experiment: experiment.yaml, seeds: 1, vary: {data.file: [other.csv]}}")
            result = call("run experiment.yaml --trust own_code --out run")
            assert result.exit_code == 0, result.output
            del sys.modules["own_code"]
        yield folder


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_every_command_and_function_that_writes_is_listed():
    commands = typer.main.get_command(app).commands
    assert commands.keys() == {way.split()[0] for way in COMMANDS} | IN_OWN_DIRECTORY | WITHOUT_FILES
    options = {f"{name} {option}" for name, one in commands.items() for given in one.params for option in given.opts}
    assert {one for one in options if one.endswith((" --out", " --save", " --script"))} <= COMMANDS.keys()
    listed = Path(__file__).parents[3].joinpath("docs/reference/public-names.txt").read_text().split()
    public = {name: getattr(runners, name) for name in dir(runners) if f"runners.{name}" in listed}
    functions = {name: one for name, one in public.items() if inspect.isfunction(one)}
    writing = {name for name, one in functions.items() if {"out", "folder"} & inspect.signature(one).parameters.keys()}
    assert writing | {"generate"} == FUNCTIONS.keys()


def linked(target, name, link):
    Path("out").mkdir()
    link(target, Path("out", name))
    return Path("out", name)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("way", [*COMMANDS, *FUNCTIONS])
def test_a_writer_refuses_a_path_that_leads_to_an_input(way, home):
    action, name = (COMMANDS | FUNCTIONS)[way]
    out = linked(home / "net.graphml", name, os.link)
    if way.split()[0] not in ("topology", "slurm"):  # These two need an existing folder.
        out = "missing/.." / out
    before = contents(home), contents(Path("out"))
    if way in COMMANDS:
        result = call(action, home=home, out=out, folder=out.parent)
        assert result.exit_code == 2
        assert "would replace" in result.stderr or "exists already" in result.stderr
    else:
        with pytest.raises(ValueError, match="would replace|exists already"):
            action(home, out)
    assert (contents(home), contents(Path("out"))) == before


@pytest.mark.parametrize("link", [os.link, os.symlink])
@pytest.mark.parametrize("name", [*INPUTS, "new.csv", "run/summary.json", "run/records/run.parquet"])
def test_each_kind_of_input_is_kept(name, link, home):
    out = linked(home / name, "labels.csv", link)
    result = call(COMMANDS["classify --out"][0], home=home, out=out)
    assert result.exit_code == 2
    assert "choose another path" in result.stderr
    assert out.samefile(home / name)


@pytest.mark.parametrize("moved", ["project", "run"])
def test_inputs_are_kept_after_a_move(moved, home):
    if moved == "project":
        project = shutil.copytree(home, Path("project"))
        run = project / "run"
    else:
        project = home
        run = shutil.copytree(home / "run", Path("deeper/run"))
    for name in INPUTS:
        with pytest.raises(OverwriteError, match=name):
            check_outputs([Path(os.path.relpath(project / name))], run)


def test_an_edited_input_and_the_inputs_of_a_run_without_their_record_are_kept(home):
    project = shutil.copytree(home, Path("project"))
    write_table(project / "train.csv", 7)
    with pytest.raises(OverwriteError, match="train.csv"):
        check_outputs([project / "train.csv"], project / "run")
    (project / "run/inputs.json").unlink()
    os.chdir(project)
    with pytest.raises(OverwriteError, match="test.csv"):
        check_outputs([Path("test.csv")], Path("run"))


def test_the_graph_is_not_replaced_by_its_optimised_version():
    nx.write_graphml(nx.cycle_graph(3), "net.graphml")
    words = ["topology", "ring", "--set", "topology={file: net.graphml}", "--optimise", "--out"]
    assert "would replace the input" in CliRunner().invoke(app, [*words, "net.graphml"]).stderr
    for _ in range(2):
        assert CliRunner().invoke(app, [*words, "best.graphml"]).exit_code == 0


@pytest.mark.slow_after(2)
@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("way", "out"),
    [
        ("classify --out", "run/train.csv"),  # It shares only its name with an input.
        ("classify --out", "labels.csv"),
        ("report --out", "run/page.html"),
        ("report --animate", "run/story.gif"),
        ("report --save", "run/players.csv"),
    ],
)
def test_an_earlier_output_is_replaced(way, out, home):
    shutil.copytree(home / "run", "run")
    shutil.copy(home / "new.csv", "new.csv")
    Path(out).write_text("earlier")
    result = call(COMMANDS[way][0], home=".", out=out, folder="run")
    assert result.exit_code == 0, result.output
    assert Path(out).read_bytes() != b"earlier"


@pytest.mark.slow
def test_the_files_of_an_input_folder_are_kept_but_a_later_output_among_them_is_not():
    for k in range(16):
        Path(f"images/{k % 2}").mkdir(parents=True, exist_ok=True)
        Image.fromarray(np.full((2, 2), 15 * k, np.uint8)).save(f"images/{k % 2}/{k}.png")
    Path("images/0/0.png").rename("outside.png")
    Path("images/0/0.png").symlink_to(Path("outside.png").absolute())
    experiment = {"topology": nx.path_graph(2), "data": {"source": "images", "file": "images"}}
    runners.run_experiment(experiment, {"play": {"moves": 1, "samples": 8}}, out="run")
    Path("images/labels.csv").write_text("earlier")
    check_outputs([Path("images/labels.csv")], Path("run"))
    for name in ("images/1/1.png", "outside.png"):
        with pytest.raises(OverwriteError, match="would replace the input .*images"):
            check_outputs([Path(name)], Path("run"))


def test_everything_that_runs_and_studies_store_is_kept(home):
    with tarfile.open(RECORDED / "0.6.0/runs.tar.xz") as archive:
        archive.extractall(filter="data")
    directories = [home / "run", *(file.parent for file in Path().rglob("about.json"))]
    assert len(directories) > 3
    for directory in directories:
        for path in directory.iterdir():
            if path.suffix not in (".png", ".svg", ".html"):
                with pytest.raises(OverwriteError):
                    check_outputs([path], directory)
    with pytest.raises(OverwriteError, match="among the files"):  # of another run, and not written yet
        check_outputs([home / "run/quality.json"], directories[1])


def test_the_files_in_the_command_of_a_run_in_format_6_are_kept(home):
    project = shutil.copytree(home, Path("project"))
    command = ["nashgossip", "run", "experiment.yaml", "--trust", "own_code", "--out", "run"]
    (project / "run/about.json").write_text(json.dumps({"versions": {"nashgossip": "0.6.0"}, "command": command}))
    record = json.loads((project / "run/inputs.json").read_text())
    del record["unchecked"]
    (project / "run/inputs.json").write_text(json.dumps(record))
    for name in ("experiment.yaml", "own_code.py"):
        with pytest.raises(OverwriteError, match=name):
            check_outputs([project / name], project / "run")


@pytest.mark.slow
def test_the_inputs_of_a_study_and_of_a_comparison_are_kept(home):
    runners.study(home / "sweep.yaml", out="study", jobs=1)
    runners.compare([home / "run"] * 2, out="comparison")
    for directory, inputs in (("study", ("sweep.yaml", "other.csv", *INPUTS[1:5])), ("comparison", INPUTS)):
        for name in inputs:
            with pytest.raises(OverwriteError, match=name):
                check_outputs([home / name], Path(directory))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("line", ["study own", "study own/study.yaml --out own"])
def test_a_study_in_the_folder_of_its_definition_keeps_the_file_that_the_user_wrote(line, caplog):
    text = "# My notes\n{name: own, experiment: ring, set: {play.moves: 2}, seeds: 1}\n"
    Path("own").mkdir()
    Path("own/study.yaml").write_text(text)
    result = call(f"{line} --jobs 1")
    assert result.exit_code == 0
    assert "study-original-1.yaml" in caplog.text
    assert [file.read_text() for file in Path("own").glob("study-original-*")] == [text]


def test_a_study_may_lie_beside_inputs_that_have_the_names_of_a_runs_files(monkeypatch):
    Path("own").mkdir()
    monkeypatch.chdir("own")
    nx.write_graphml(nx.cycle_graph(4), "graph.graphml")
    experiment = "{name: e, model: {family: gaussian}, topology: {file: graph.graphml}, play: {moves: 2}}"
    Path("study.yaml").write_text(f"{{name: own, experiment: {experiment}, seeds: 1}}")
    assert call("study . --jobs 1").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("line", ["resume run --moves 2", "conclude run"])
def test_an_input_that_was_copied_among_the_files_of_a_run_is_kept(line):
    Path("personal").mkdir()
    write_table("personal/rows.csv", 40)
    data = {"source": "table", "file": "personal/rows.csv", "label": "label"}
    runners.run_experiment(EXPERIMENT | {"topology": nx.path_graph(2), "data": data}, out="run")
    Path("personal/rows.csv").rename("run/personal/rows.csv")
    result = call(line)
    assert result.exit_code == 2
    assert "move the input out" in result.stderr
    assert Path("run/personal/rows.csv").is_file()
