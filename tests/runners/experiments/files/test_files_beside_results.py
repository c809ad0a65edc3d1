"""A user's file means the same inside the directory of a run or a study as outside it."""

import shutil

import pytest
import yaml

from nashgossip.runners import load_experiment, run_experiment, study
from nashgossip.runners.experiments.files.written_file import HEADER, is_stored_file
from nashgossip.runners.studies.definition.loading import load_study

pytestmark = pytest.mark.slow

EXPERIMENT = {
    "topology": {"generator": "complete", "arguments": {"n": 2}},
    "data": {"source": "digits"},
    "privacy": {"epsilon": 4, "secret": False},
}
SHORT = {"play.runner": "rounds", "play.moves": 1}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    folder = tmp_path_factory.mktemp("results")
    run_experiment("ring", SHORT, out=folder / "run", progress=False)
    study({"name": "one", "experiment": "ring", "set": SHORT, "seeds": 1}, out=folder / "study", jobs=1)
    return folder


@pytest.mark.parametrize(
    ("path", "load", "content"),
    [
        ("run/mine.yaml", load_experiment, EXPERIMENT),
        ("study/experiment.yaml", load_experiment, EXPERIMENT),
        ("run/study.yaml", load_study, {"experiment": EXPERIMENT}),
        ("study/mine.yaml", load_study, {"experiment": EXPERIMENT}),
    ],
)
def test_a_file_keeps_its_meaning(results, tmp_path, path, load, content):
    shutil.copytree(results, tmp_path, dirs_exist_ok=True)
    inside = tmp_path / path
    inside.write_text(yaml.safe_dump(content))
    assert load(inside).model_dump() == load(shutil.copy(inside, tmp_path)).model_dump()
    assert is_stored_file(tmp_path / "run/experiment.yaml")
    assert is_stored_file(tmp_path / "study/study.yaml")


def test_a_budget_in_place_of_the_stored_one_gets_the_current_noise(results, tmp_path):
    file = shutil.copytree(results / "run", tmp_path / "run") / "experiment.yaml"
    edited = yaml.safe_load(file.read_text()) | {"privacy": EXPERIMENT["privacy"]}
    for text in (yaml.safe_dump(edited), f"{HEADER}\n{yaml.safe_dump(EXPERIMENT)}"):
        file.write_text(text)
        assert load_experiment(file).privacy == load_experiment(EXPERIMENT).privacy
