"""Synthetic rows come in the columns, words, units and files of the data that a run learned from, which may be gone."""

import csv
import os
import re
import shutil

import networkx as nx
import numpy as np
import pandas as pd
import pytest
import yaml
from PIL import Image
from typer.testing import CliRunner

from nashgossip.agents import JointTable
from nashgossip.games import Dataset, Game, PlayerSpec, Space, Variable
from nashgossip.games.data import Alphabet
from nashgossip.games.metadata.columns import Column
from nashgossip.runners import generate, play, read_run, run_experiment, write_report
from nashgossip.runners.cli.main import app
from nashgossip.runners.runs import GenerationError, Synthetic
from nashgossip.topology import UnknownNameError, attach_alpha

from ....tables import load_table
from ...cli.pictures import no_pictures as no_pictures

FORMATS = ("csv", "tsv", "xlsx", "jsonl", "parquet")


def clinics(folder):
    """A table as a clinic has it: words that look like formulas, a unit, dates, numbers with one digit."""
    rng = np.random.default_rng(3)
    n = 240
    ill = rng.integers(3, size=n)
    weight = rng.normal(70, 9, n).round(1)
    days = pd.Timestamp("2024-01-01") + pd.to_timedelta(rng.integers(0, 300, n), "D")
    frame = pd.DataFrame(
        {
            "illness": np.array(["=cold", "flu", "+"])[ill],
            "weight": [f"{value:.1f} kg" for value in weight],
            "seen": days.strftime("%d.%m.%Y"),
            "clinic": np.array(["Bristol", "Leeds", "York"])[np.arange(n) % 3],
            "change": (rng.normal(0, 3, n) + ill).round(1),
        }
    )
    frame.to_csv(folder / "clinics.csv", index=False)
    return frame


def plan(folder, **sections):
    return {
        "name": "clinics",
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": {"source": "table", "file": str(folder / "clinics.csv"), "label": "illness", "player": "clinic"},
        "play": {"moves": 3, "samples": 50, "measure": 200},
        **sections,
    }


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """A run whose table is gone."""
    folder = tmp_path_factory.mktemp("clinics")
    clinics(folder)
    run_experiment(plan(folder), out=str(folder / "run"), progress=False)
    (folder / "clinics.csv").unlink()
    return folder / "run"


def test_rows_come_in_the_columns_words_and_units_of_the_table(run, tmp_path):
    table = generate(run, rows=40).table()
    assert list(table) == ["illness", "weight", "seen", "clinic", "change"]
    assert table["clinic"].tolist() == ["Bristol"] * 40 + ["Leeds"] * 40 + ["York"] * 40
    assert set(table["illness"]) == {"=cold", "flu", "+"}
    assert all(re.fullmatch(r"\d+\.\d kg", cell) for cell in table["weight"])
    assert pd.to_datetime(table["seen"], format="%d.%m.%Y").dt.year.between(2022, 2026).all()
    assert (table["change"] < 0).any()
    assert table["change"].round(1).tolist() == table["change"].tolist()


def test_one_seed_gives_the_same_rows_alone_and_among_others(run):
    leeds = generate(run, "Leeds", rows=20).table()
    assert set(leeds["clinic"]) == {"Leeds"}
    everybody = generate(run, rows=20).table()
    pd.testing.assert_frame_equal(leeds, everybody[everybody["clinic"] == "Leeds"].reset_index(drop=True))
    assert not generate(run, "Leeds", rows=20, seed=1).table().equals(leeds)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("form", FORMATS)
def test_every_format_is_read_back_as_it_was_generated(form, run, tmp_path):
    rows = generate(run, rows=40)
    read = load_table(rows.write(tmp_path / f"rows.{form}"), "illness", player="clinic")
    assert read.owners.tolist() == rows.table()["clinic"].tolist()
    expected = rows.table().drop(columns="clinic")
    pd.testing.assert_frame_equal(read.table().drop(columns="clinic", errors="ignore"), expected, check_dtype=False)


def test_a_spreadsheet_executes_no_word_and_numbers_stay_numbers(tmp_path):
    words = ("=1+1", "+x9", "@sum(a1)", "-2+3", "-", "+", "-3.5", "-3 kg", "flu")
    space = Space((Variable("w", "categorical", categories=len(words)), Variable("x", "real")))
    rows = space.batch({"w": range(len(words)), "x": [-1.5] * len(words)})
    columns = (Column("=w", "w", "categorical", words), Column("x", "x", "real", decimals=1))
    synthetic = Synthetic({"0": rows}, columns)
    with synthetic.write(tmp_path / "rows.csv").open(encoding="utf-8", newline="") as file:
        head, *cells = csv.reader(file)
    assert head == ["'=w", "x"]
    assert [word for word, _ in cells] == ["'=1+1", "'+x9", "'@sum(a1)", "'-2+3", "-", "+", "-3.5", "-3 kg", "flu"]
    assert {number for _, number in cells} == {"-1.5"}
    from openpyxl import load_workbook

    book = load_workbook(synthetic.write(tmp_path / "rows.xlsx")).active
    assert [(cell.value, cell.data_type) for cell in book["A"]] == [(word, "s") for word in ("=w", *words)]
    assert {cell.data_type for cell in book["B"][1:]} == {"n"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "sections",
    [
        {"play": {"moves": 3, "samples": 50, "runner": "virtual"}},
        {"model": {"family": "class-conditional-product"}},
        {"model": {"family": "class-conditional-product"}, "play": {"moves": 3, "samples": 50, "runner": "fleet"}},
        {"model": {"kind": "empirical"}},
        {"commons": ["2"]},
    ],
    ids=["virtual", "family", "fleet", "empirical", "commons"],
)
def test_models_of_all_kinds_and_engines_are_kept(sections, tmp_path):
    clinics(tmp_path)
    run_experiment(plan(tmp_path, **sections), out=str(tmp_path / "run"), progress=False)
    (tmp_path / "clinics.csv").unlink()
    table = generate(tmp_path / "run", rows=30).table()
    assert len(table) == 90
    assert set(table["illness"]) == {"=cold", "flu", "+"}


@pytest.mark.slow
def test_a_model_with_a_budget_of_privacy_generates_without_its_rows(tmp_path):
    pytest.importorskip("opacus")
    clinics(tmp_path)
    private = plan(
        tmp_path,
        model={"kind": "dependency-network", "options": {"steps": 1, "batch": 16}},
        play={"moves": 1, "samples": 5, "measure": 5},
        privacy={"epsilon": 5.0, "delta": 1e-3, "secret": False},
    )
    run_experiment(private, out=str(tmp_path / "run"), progress=False)
    (tmp_path / "clinics.csv").unlink()
    assert len(generate(tmp_path / "run", "York", rows=10).table()) == 10


def test_an_outcome_generates_what_it_publishes():
    data = Dataset.of({"illness": ["flu", "cold"] * 10, "smokes": ["yes", "no", "no", "no"] * 5}, "illness")
    secret = Space(tuple(Variable(v.name, v.kind, categories=2, publish=v.name != "smokes") for v in data.batch.space))
    graph = attach_alpha(nx.complete_graph(2), self_weight=0.5)
    rows = secret.batch(data.batch.arrays)
    specs = {p: PlayerSpec(model=lambda: JointTable(secret), data=rows, columns=data.columns) for p in graph}
    game = Game(graph, specs)
    table = generate(play(game, moves=2, keep_states=True), rows=200).table()
    assert list(table) == ["player", "illness"]
    assert set(table["illness"]) == {"flu", "cold"}
    with pytest.raises(GenerationError, match="play with keep_states=True"):
        generate(play(game, moves=2))


def test_pictures_come_as_files_in_a_folder_for_each_class(tmp_path):
    rng = np.random.default_rng(0)
    for name, grey in (("cat", 40), ("dog", 200)):
        (tmp_path / "scans" / name).mkdir(parents=True)
        for k in range(12):
            noisy = (grey + rng.integers(-9, 9, (4, 4))).astype(np.uint8)
            Image.fromarray(noisy).save(tmp_path / "scans" / name / f"{k}.png")
    scans = {"source": "images", "file": str(tmp_path / "scans")}
    settings = plan(
        tmp_path, data=scans, model={"kind": "empirical"}, topology={"generator": "complete", "arguments": {"n": 2}}
    )
    run_experiment(settings, out=str(tmp_path / "run"), progress=False)
    shutil.rmtree(tmp_path / "scans")
    out = generate(tmp_path / "run", "0", rows=30).write(tmp_path / "out")
    assert sorted(os.listdir(out)) == ["cat", "dog"]
    for name, grey in (("cat", 40), ("dog", 200)):
        for file in (out / name).iterdir():
            assert abs(np.asarray(Image.open(file)).astype(int) - grey).max() <= 9


@pytest.mark.slow
def test_latents_of_a_network_are_no_data(tmp_path):
    pytest.importorskip("torch")
    hvae = {"kind": "hvae", "options": {"latents": {"z": 2}, "steps": 1, "batch": 8}}
    settings = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "digits", "options": {"binarize": 0.5}, "judge": False},
        "model": hvae,
        "play": {"moves": 1, "samples": 5, "measure": 5},
    }
    run_experiment(settings, out=str(tmp_path / "run"), progress=False)
    assert generate(tmp_path / "run", "1", rows=4).batches["1"].space.names == ("x",)


def test_texts_come_as_files_or_as_a_column(tmp_path):
    space = Space((Variable("text", "categorical", (6,), categories=256),))
    rows = space.batch({"text": [[110, 195, 169, 0, 0, 0], [97, 0, 0, 0, 0, 0]]})
    synthetic = Synthetic({"0": rows})
    assert synthetic.table()["text"].tolist() == ["né", "a"]
    out = synthetic.write(tmp_path / "out")
    assert [file.read_text("utf-8") for file in sorted(out.iterdir())] == ["né", "a"]


@pytest.mark.slow
def test_a_run_without_kept_models_generates_from_its_checkpoint(tmp_path):
    clinics(tmp_path)
    run_experiment(plan(tmp_path), out=str(tmp_path / "run"), progress=False)
    shutil.rmtree(tmp_path / "run" / "models")
    found = generate(tmp_path / "run", rows=10)
    assert found.notes == ("the models are those of the newest checkpoint, a little before the last move",)
    assert set(found.table()["clinic"]) == {"Bristol", "Leeds", "York"}
    (tmp_path / "clinics.csv").unlink()
    with pytest.raises(GenerationError, match="only in checkpoints, which need the data of the experiment"):
        generate(tmp_path / "run")


@pytest.mark.slow
def test_a_run_that_was_killed_while_it_saved_a_checkpoint_generates(tmp_path):
    run = run_experiment("ring", ["moves=3"], out=str(tmp_path / "run"), progress=False)
    shutil.rmtree(run.folder / "models")
    expected = generate(run.path, rows=2).batches
    (run.folder / "checkpoints" / ".000000009.safetensors.0a1b2c3d.draft").write_bytes(b"half")
    (run.folder / "checkpoints" / ".ipynb_checkpoints").mkdir()
    assert generate(run.path, rows=2).batches == expected


def test_models_that_stayed_with_their_players_generate_nothing_here(run, tmp_path):
    shutil.copytree(run, tmp_path / "run", ignore=shutil.ignore_patterns("models"))
    file = tmp_path / "run" / "experiment.yaml"
    plan = yaml.safe_load(file.read_text("utf-8"))
    plan["data"]["where"], plan["play"]["runner"] = "players", "ray"
    file.write_text(yaml.safe_dump(plan), "utf-8")
    with pytest.raises(GenerationError, match=r"stayed with their players \(data.where=players\)"):
        generate(tmp_path / "run")


def test_words_of_languages_are_written_in_their_letters():
    alphabet = Alphabet("latin", "ab")
    space = Space((alphabet.variable(3),))
    rows = space.batch({"latin": alphabet.encode(["ab", "b"], 3)})
    assert Synthetic({"0": rows}, alphabets={"latin": alphabet}).table()["latin"].tolist() == ["ab", "b"]


def test_the_command_writes_a_file_and_says_what_is_wrong(run, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def call(*words):
        result = CliRunner().invoke(app, ["generate", str(run), *words])
        return result.exit_code, " ".join(result.stderr.split())

    assert call("--player", "York", "--rows", "7", "--out", "york.csv") == (0, "7 rows of each of 1 player: york.csv")
    assert len(pd.read_csv("york.csv")) == 7
    assert call("--out", "york.csv") == (2, "error: york.csv exists already; choose another name, or move it away")
    assert "ends in '.doc', expected .csv" in call("--out", "york.doc")[1]
    assert "neither images nor texts, expected a table: york.csv" in call("--out", "york")[1]
    assert "did you mean 'York'?" in call("--player", "Yorck", "--out", "a.csv")[1]
    with pytest.raises(UnknownNameError):
        generate(run, "Yorck")
    with pytest.raises(ValueError, match="rows is 0, expected at least 1"):
        generate(run, rows=0)


@pytest.mark.slow
def test_a_run_tells_how_its_rows_resemble_real_ones(run, tmp_path):
    found = read_run(run).resemblance
    assert found.names == ("illness", "weight", "seen", "change")
    assert ((found.scores > 0.5) & (found.scores <= 1)).all()
    page = write_report(run, tmp_path / "page.html").read_text("utf-8")
    assert "Similarity of generated and real columns" in page
    assert f"generated columns score {found.columns:.2f} and pairs of columns {found.pairs:.2f}" in page
