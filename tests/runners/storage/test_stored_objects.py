"""A run stores the objects that it was given, and they are usable in another place: without the cache or a GPU."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pyarrow.parquet as pq
import pytest
from typer.testing import CliRunner

from nashgossip import read_run, run_experiment, study
from nashgossip.runners import compare, write_report
from nashgossip.runners.cli.main import app
from nashgossip.runners.storage.cache_references import with_cache_paths
from nashgossip.runners.storage.model_cache import CachedModelError, cache_model, cached_model
from nashgossip.topology._support.cache import cache_folder

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

LABELS = np.arange(60) % 2
X = np.random.default_rng(0).normal(size=(60, 2)) + 20 * LABELS[:, None]
FRAME = pd.DataFrame({"heat": X[:, 0], "state": np.array(["good", "worn"])[LABELS]})
NEW = FRAME[:20].assign(heat=X[:20, 0] + 0.1)
ARRAYS = {
    "topology": nx.path_graph(3),
    "changes": {"kind": "cycle", "graphs": [nx.path_graph(3), nx.cycle_graph(3)]},
    "data": {"source": (X, LABELS), "test": (X[:20] + 0.1, LABELS[:20])},
    "model": {"kind": "conditional-gaussian"},
    "play": {"runner": "virtual", "moves": 1, "samples": 20, "measure": 20},
}
TABLE = {
    "topology": nx.path_graph(2),
    "data": {"source": FRAME, "label": "state", "test": NEW},
    "model": {"kind": "naive-bayes"},
    "play": {"moves": 1, "samples": 20, "measure": 20},
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "Zoë van Secretname"))  # YAML folds and escapes such a path.


def revealing(directory):
    def content(file):
        return str(pq.read_table(file).to_pydict()).encode() if file.suffix == ".parquet" else file.read_bytes()

    return [file for file in Path(directory).rglob("*") if file.is_file() and b"Secretname" in content(file)]


def extend(directory, moves=2):
    return CliRunner().invoke(app, ["resume", directory, "--moves", str(moves)], catch_exceptions=False)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("experiment", [TABLE, ARRAYS])
def test_a_run_holds_its_objects_and_resumes_in_another_place(experiment):
    run = run_experiment(experiment, out="run")
    assert Path("run", run.experiment.data.file).is_file()
    assert [file for file in cache_folder("").rglob("*") if file.is_file()] == []
    assert revealing("run") == []

    again = run_experiment(run.experiment, out="again")
    assert again.summary["mmd"] == run.summary["mmd"]
    shutil.rmtree("run")
    shutil.move("again", "moved")
    assert extend("moved").exit_code == 0

    shutil.rmtree("moved/inputs")
    assert "inputs/" in extend("moved", 3).stderr


@pytest.mark.slow
def test_a_run_at_a_url_holds_its_objects(tmp_path):
    url = f"memory://{tmp_path.name}/run"
    run_experiment(TABLE, out=url)
    assert extend(url).exit_code == 0


@pytest.mark.slow
def test_a_study_and_a_comparison_do_not_store_the_folder_of_the_cache():
    vary = {"topology": [nx.path_graph(2), nx.path_graph(3)], "data.test.file": [NEW[:10], NEW[10:]]}
    definition = {"experiment": TABLE, "vary": vary, "seeds": 1}
    first = study(definition, out="study", jobs=1)
    assert not first.failed
    for source in ("study", definition, definition | {"seeds": 2}):
        again = study(source, out="study", jobs=1).frame()
        assert set(first.frame()["seconds"]) <= set(again["seconds"])
        assert Path("study/earlier").exists() == (len(again) > len(first.frame()))
    runs = [run_experiment(TABLE, {"topology": graph}) for graph in vary["topology"]]
    for found in (first, compare(runs, out="comparison")):
        write_report(found)
        assert revealing(found.path) == []


@pytest.mark.slow
@pytest.mark.parametrize("is_reference", [True, False])
def test_a_run_whose_objects_are_in_the_cache_resumes(is_reference):
    run_experiment(TABLE, out="run")
    shutil.move("run/inputs", cache_folder("datasets"))
    place = "cache:datasets/" if is_reference else f"{cache_folder('datasets')}/"
    file = Path("run/experiment.yaml")
    file.write_text(file.read_text().replace("inputs/", place), "utf-8")
    assert extend("run").exit_code == 0
    assert read_run("run").experiment.play.moves == 2


@pytest.mark.slow
@pytest.mark.parametrize("out", ["study", "memory://stored-objects/study"])
def test_a_study_holds_its_objects_and_resumes_from_its_directory(out):
    first = study({"experiment": TABLE, "seeds": 1}, out=out, jobs=1)
    assert [file for file in cache_folder("").rglob("*") if file.is_file()] == []
    more = study(out, settings={"seeds": 2}, jobs=1)
    assert not more.failed
    assert set(first.frame()["seconds"]) < set(more.frame()["seconds"])


def test_a_reference_cannot_lead_out_of_the_cache():
    for text in ("cache:graphs/../../graph-0123456789abcdef.graphml", "cache:notes"):
        assert with_cache_paths(text) == text


@pytest.mark.slow
def test_tensors_of_an_absent_gpu_are_loaded_on_the_cpu(monkeypatch):
    """The tensors are saved with the tag that torch gives to those of a GPU, whose number no machine has."""
    torch = pytest.importorskip("torch")
    notebook = {"__name__": "__main__", "torch": torch, "DEVICE": torch.device("cuda:99"), "SHIFT": torch.ones(2)}
    source = """class Own(torch.nn.Linear):
        def forward(self, x): return super().forward(x.to(DEVICE)).to(self.device) * self.scale + SHIFT"""
    exec(source, notebook)
    network = notebook["Own"](2, 2)
    network.scale = torch.full((2,), 2.0)
    network.device = torch.device("cuda:99")
    with monkeypatch.context() as patched:
        patched.setattr(torch.serialization, "location_tag", lambda storage: "cuda:99")
        name = cache_model(network, "Own")
    assert network.device == torch.device("cuda:99")
    assert (cache_folder("models") / f"{name[-12:]}.pickle").read_bytes().count(b"cuda:99") == 4

    code = (
        f"import torch; from {cached_model.__module__} import cached_model; "
        f"print(cached_model({name!r})(torch.zeros(2)).tolist())"
    )
    printed = subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, timeout=300).stdout
    assert json.loads(printed) == (network.bias * 2 + 1).tolist()


def test_code_of_another_python_is_not_run(monkeypatch):
    namespace = {"__name__": "__main__"}
    exec("def double(x: OnlyForTypeCheckers): return 2 * x", namespace)
    with monkeypatch.context() as older:
        older.setattr(sys.implementation, "cache_tag", "cpython-311")
        name = cache_model(namespace["double"], "double")
    with pytest.raises(CachedModelError, match="another version of Python"):
        cached_model(name)
    assert cached_model(cache_model(namespace["double"], "double"))(2) == 4
