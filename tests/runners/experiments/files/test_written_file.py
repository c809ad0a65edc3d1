"""An experiment file that `nashgossip run PATH` wrote plays the data beside it, from any working directory."""

from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.files.input_record import search_beside
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.runners.studies.run import study

from ...cli.pictures import no_pictures as no_pictures

HEADER_OF_0_6 = "# Edit this file, and pass it to `nashgossip run`. docs/experiment-keys.md lists all keys.\n"
KEYS = """
data: {source: npz, file: rows.npz}
model: {family: gaussian}
topology: {generator: complete, arguments: {n: 2}}
play: {runner: rounds, moves: 2, samples: 10, measure: 0}
"""


@pytest.fixture
def file(tmp_path, monkeypatch):
    """An experiment file in `january`. The working directory `march` has other data of the same name."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for seed, month in enumerate(("january", "march")):
        (tmp_path / month).mkdir()
        monkeypatch.chdir(tmp_path / month)
        np.savez("rows.npz", x=np.random.default_rng(seed).normal(size=(40, 2)))
    file = tmp_path / "january/plan.yaml"
    file.write_text(HEADER_OF_0_6 + KEYS)
    return file


def month_of(experiment):
    return experiment.data.file.resolve().parent.name


@pytest.mark.parametrize("header", [HEADER_OF_0_6, f"# Mine.\n\n{HEADER_OF_0_6}"])
def test_written_file_reads_the_data_beside_it(file, header):
    file.write_text(header + KEYS)
    experiment = load_experiment(file)
    assert month_of(experiment) == month_of(load_experiment(experiment, ["seed=1"])) == "january"


def test_other_file_is_refused_if_two_inputs_have_its_path(file):
    file.write_text(KEYS)
    with pytest.raises(ValueError, match=r"march/rows\.npz or .*january/rows\.npz"):
        load_experiment(file)
    assert month_of(load_experiment(file, ["data.file=rows.npz"])) == "march"


def test_draft_writes_the_header(file):
    text = draft_experiment(Path("rows.npz"), ["data.label=null"]).save(Path()).read_text()
    assert text.startswith(HEADER_OF_0_6.partition(" docs/")[0])


def test_equal_copy_is_accepted(file):
    file.write_text(KEYS)
    Path("rows.npz").write_bytes(file.with_name("rows.npz").read_bytes())
    assert month_of(load_experiment(file)) == "march"


@pytest.mark.filterwarnings("error")
def test_working_directory_serves_for_settings_and_for_missing_files(file):
    assert month_of(load_experiment(file, ["data.file=rows.npz"])) == "march"
    file.with_name("rows.npz").unlink()
    assert month_of(load_experiment(file)) == "march"


def test_run_names_the_file_and_finds_it_again(file):
    result = CliRunner().invoke(app, ["run", str(file), "--out", "run"], catch_exceptions=False)
    assert "data read from: ../january/rows.npz" in result.output
    assert month_of(load_stored(Path("run"))) == "january"


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("source", ["plan.yaml", "sweep.yaml"])
def test_study_plays_the_data_beside_the_file(file, source):
    file.with_name("sweep.yaml").write_text("experiment: plan.yaml")
    study(file.with_name(source), settings=["seeds=1"], out="study", jobs=1)
    assert {Path(folder).name for folder in search_beside(Path("study/study.yaml")).folders} == {"study", "january"}
    study("study", settings=["seeds=2"], jobs=1)
    assert {Path(folder).name for folder in search_beside(Path("study/study.yaml")).folders} == {"study", "january"}
