"""No command or function replaces a file that it did not write, however the output is named."""

import inspect
import os
import shutil
import tarfile
from pathlib import Path

import networkx as nx
import numpy as np
import pytest
import typer
import yaml
from typer.testing import CliRunner

from nashgossip import runners
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.overwriting import OverwriteError, replacing_own
from nashgossip.topology import write_graph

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
    "write_graph": (lambda home, out: write_graph(nx.path_graph(2), out), "net.graphml"),
    "animate": (lambda home, out: runners.animate(home / "run", out), "story.gif"),
    "write_report": (lambda home, out: runners.write_report(runners.read_run(home / "run"), out), "page.html"),
    "save_for_paper": (lambda home, out: runners.save_for_paper(home / "run", out.parent), "players.tex"),
    "generate": (lambda home, out: runners.generate(home / "run", rows=2).write(out), "rows.npz"),
    "run_experiment": (lambda home, out: runners.run_experiment("ring", out=out.parent), "about.json"),
    "study": (lambda home, out: runners.study(home / "sweep.yaml", out=out.parent), "points.parquet"),
    "run_data": (lambda home, out: runners.run_data(home / "train.csv", out=out.parent), "about.json"),
    "start": (lambda home, out: runners.start(home / "run", out=out.parent).finish(), "about.json"),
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
    """A project with a finished run."""
    folder = tmp_path_factory.mktemp("project")
    with pytest.MonkeyPatch.context() as patched:
        patched.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
        with pytest.MonkeyPatch.context() as playing:
            playing.chdir(folder)
            for name, rows in (("train.csv", 60), ("test.csv", 20), ("new.csv", 4), ("other.csv", 50)):
                write_table(name, rows)
            Path("schema.yaml").write_text(SCHEMA)
            nx.write_graphml(nx.path_graph(2), "net.graphml")
            Path("experiment.yaml").write_text(yaml.safe_dump(EXPERIMENT))
            Path("sweep.yaml").write_text("{experiment: experiment.yaml, seeds: 1, vary: {data.file: [other.csv]}}")
            result = call("run experiment.yaml --out run")
            assert result.exit_code == 0, result.output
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
    assert writing | {"generate", "write_graph"} <= FUNCTIONS.keys()


def attempt(way, home, out):
    """Writes an output, and returns the message of its refusal, or None."""
    action, _ = (COMMANDS | FUNCTIONS)[way]
    if way in COMMANDS:
        result = call(action, home=home, out=out, folder=out.parent)
        assert result.exit_code in (0, 2), result.output
        return " ".join(result.stderr.split()) if result.exit_code else None
    try:
        action(home, out)
    except ValueError as error:
        return str(error)
    return None


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("way", [*COMMANDS, *FUNCTIONS])
def test_no_writer_replaces_a_file_that_it_did_not_write(way, home):
    out = Path("out", (COMMANDS | FUNCTIONS)[way][1])
    out.parent.mkdir()
    out.write_text("last year's patients")
    if way.split()[0] not in ("topology", "slurm", "write_graph"):  # These need an existing folder.
        out = "missing/.." / out
    before = contents(home), contents(Path("out"))
    assert "exists already" in attempt(way, home, out)
    assert (contents(home), contents(Path("out"))) == before


@pytest.mark.parametrize("link", [os.link, os.symlink])
@pytest.mark.parametrize("name", ["train.csv", "new.csv", "run/summary.json"])
def test_a_link_does_not_lead_past_the_check(name, link, home):
    link(home / name, "labels.csv")
    assert "choose another path" in attempt("classify --out", home, Path("labels.csv"))
    assert Path("labels.csv").samefile(home / name)


def test_the_graph_is_not_replaced_by_its_optimised_version():
    nx.write_graphml(nx.cycle_graph(3), "net.graphml")
    words = ["topology", "ring", "--set", "topology={file: net.graphml}", "--optimise", "--out"]
    assert "would replace an input" in CliRunner().invoke(app, [*words, "net.graphml"]).stderr
    for _ in range(2):
        assert CliRunner().invoke(app, [*words, "best.graphml"]).exit_code == 0


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("way", ["predict --out", "write_graph", "report --out", "report --animate", "report --save"])
def test_an_earlier_output_is_replaced_until_the_user_edits_it(way, home):
    out = Path((COMMANDS | FUNCTIONS)[way][1])
    assert attempt(way, home, out) is None
    assert attempt(way, home, out) is None
    out.write_bytes(out.read_bytes() + b" ")
    assert "exists already" in attempt(way, home, out)


@pytest.mark.slow
def test_an_output_of_another_kind_is_kept(home):
    assert attempt("report --save", home, Path("players.csv")) is None
    assert "exists already" in attempt("predict --out", home, Path("players.csv"))


@pytest.mark.slow
@pytest.mark.parametrize("line", ["report run", "report run --animate", "report run --save run"])
def test_a_run_that_was_moved_replaces_its_own_pictures_and_report(line, home):
    shutil.copytree(home / "run", "run")
    for name in ("report.html", "story.gif", "convergence.png"):
        Path("run", name).write_text("earlier")
    assert call(line).exit_code == 0


@pytest.mark.parametrize("name", ["table.parquet", "report.html", "objective.png"])
def test_a_new_study_replaces_no_file_beside_its_definition(name):
    Path("study.yaml").write_text("{name: own, experiment: ring, set: {play.moves: 2}, seeds: 1}")
    Path(name).write_text("mine")
    assert f"{name} exists already" in " ".join(call("study . --jobs 1").stderr.split())
    assert Path(name).read_text() == "mine"


def test_everything_that_runs_and_studies_store_is_kept(home):
    with tarfile.open(RECORDED / "0.6.0/runs.tar.xz") as archive:
        archive.extractall(filter="data")
    directories = [home / "run", *(file.parent for file in Path().rglob("about.json"))]
    assert len(directories) > 3
    for directory in directories:
        for path in directory.iterdir():
            if path.suffix not in (".png", ".svg", ".html"):
                with pytest.raises(OverwriteError):
                    replacing_own("report", [path], directory)
    with pytest.raises(OverwriteError, match="among the files"):  # of another run, and not written yet
        replacing_own("report", [home / "run/quality.json"], directories[1])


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
