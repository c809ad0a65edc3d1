"""Graphs, models and data sets as Python objects in experiments and studies."""

import shutil
import subprocess
import sys
import threading
from importlib import import_module
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.mixture import GaussianMixture
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer

from nashgossip import PlayerSpec, load_experiment, play, read_run, run_experiment, study
from nashgossip.games import GameError
from nashgossip.runners import ExperimentError, build_game, load_personal
from nashgossip.runners.storage.model_cache import cached_model
from nashgossip.runners.studies.reuse.sources import Sources
from nashgossip.topology._support import names
from nashgossip.topology._support.cache import cache_folder

LABELS = np.arange(60) % 2
X = np.random.default_rng(0).normal(size=(60, 2)) + 20 * LABELS[:, None]
PAIR = {
    "topology": nx.path_graph(2),
    "data": {"source": (X, LABELS), "test_share": 0.2},
    "model": {"kind": "conditional-gaussian"},
    "play": {"moves": 1, "samples": 40, "measure": 40},
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(names, "_TRUSTED", [])


def name_of(model):
    return load_experiment(PAIR, {"model.personal": model}).model.personal.kind


def test_a_graph_keeps_its_names_directions_and_weights():
    graph = nx.DiGraph()
    graph.add_weighted_edges_from([("b", "a", 3), ((0, 1), "a", 1), ("a", "b", 1)])
    plan = load_experiment("ring", {"topology": graph, "alpha": {"self_weight": 0.2}})
    played = build_game(plan).graph
    assert list(played) == ["(0, 1)", "a", "b"]
    assert played["b"]["a"]["alpha"] == pytest.approx(0.6)
    assert not played.has_edge("a", "(0, 1)")
    assert load_experiment("ring", {"topology": {"file": graph}}).topology == plan.topology


def test_a_run_with_a_pipeline_holds_only_its_name():
    pipeline = make_pipeline(FunctionTransformer(lambda x: -x), LogisticRegression(max_iter=300))
    run = run_experiment(PAIR, {"model.personal": pipeline}, out="run")
    assert run.summary["accuracy"]["mean"] == 1
    assert run.experiment.model.personal.kind.startswith("FunctionTransformer+LogisticRegression(max_iter=300)@")
    assert load_personal("run", 0).estimator[-1].max_iter == 300
    assert not any(b"sklearn.pipeline" in file.read_bytes() for file in Path("run").rglob("*.*"))

    shutil.rmtree("cache")
    assert read_run("run").experiment == run.experiment
    with pytest.raises(ValueError, match="was given as a Python object, and .* does not exist; copy"):
        load_personal("run", 0)
    name_of(pipeline)
    assert load_personal("run", 0).estimator[-1].max_iter == 300


def test_an_estimator_is_named_by_its_parameters_and_not_by_its_fit():
    assert name_of(LogisticRegression()) == name_of(LogisticRegression().fit(X, LABELS))
    assert cached_model(name_of(LogisticRegression(max_iter=200))).max_iter == 200


def test_a_density_estimator_plays_like_its_built_in_kind():
    models = GaussianMixture(2), {"kind": "gaussian-mixture", "options": {"n_components": 2}}
    given, built_in = (play(build_game(load_experiment(PAIR, {"model": one})), moves=1, measure=9) for one in models)
    np.testing.assert_array_equal(given.after[0]["x"], built_in.after[0]["x"])


def test_a_class_from_a_module_needs_trust_and_is_checked_for_edits(tmp_path, monkeypatch):
    Path("own_svc.py").write_text("from sklearn.svm import SVC\nclass Own(SVC): pass\n", "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    plan = load_experiment(PAIR, {"model.personal": import_module("own_svc").Own()})
    assert "own_svc:Own" in Sources().digests(plan)
    names._TRUSTED.clear()
    del sys.modules["own_svc"]
    with pytest.raises(ValueError, match="--trust own_svc"):
        build_game(plan)
    assert "own_svc" not in sys.modules


def test_a_damaged_model_file_is_named():
    name = name_of(LogisticRegression())
    file = cache_folder("models") / f"{name[-12:]}.pickle"
    for content, problem in ((b"", "cannot be read"), (b"[]\n", "cannot be loaded")):
        file.write_bytes(content)
        with pytest.raises(ValueError, match=f"{file.name} {problem}"):
            cached_model(name)


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("key", "values", "label"),
    [
        ("topology", [nx.path_graph(2), nx.path_graph(3), nx.cycle_graph(3)], "graph 1"),
        ("data.source", [(X * k, LABELS) for k in (1, 2, 3)], "data set 1"),
        (
            "model.personal.kind",
            [LogisticRegression(max_iter=k) for k in (200, 300, 400)],
            "LogisticRegression(max_iter=200)@",
        ),
    ],
)
def test_a_study_plays_only_the_changed_object_again(key, values, label):
    def table(objects):
        found = study({"experiment": PAIR, "vary": {key: objects}, "seeds": [0]}, out="study", jobs=1)
        assert not found.failed
        return found.frame()

    first = table(values[:2])
    second = table(values[::2])
    assert first[key][0].startswith(label)
    assert list(first["seconds"] == second["seconds"]) == [True, False]
    assert list(study("study", jobs=1).frame()["seconds"]) == list(second["seconds"])


def test_a_frame_with_the_label_is_a_table():
    frame = pd.DataFrame({"heat": X[:, 0], "state": np.array(["good", "worn"])[LABELS]})
    plan = load_experiment(PAIR, {"data": {"source": frame, "label": "state"}})
    assert plan == load_experiment(PAIR, {"data": {"source": "table", "file": frame, "label": "state"}})
    assert set(build_game(plan).space(0).names) == {"heat", "state"}
    texts = frame[["state"]].assign(text="a few words")
    assert load_experiment(PAIR, {"data": {"source": texts, "label": "state"}}).data.source == "text"


def test_changing_graphs_may_be_objects():
    graphs = [nx.path_graph(3), nx.cycle_graph(3)]
    changing = {"topology": graphs[0], "changes": {"kind": "cycle", "graphs": graphs}}
    assert run_experiment("ring", changing | {"runner": "virtual", "moves": 3}).ended


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"topology.kind": "ring"}, "did you mean 'topology.generator'"),
        ({"topology.generator": nx.path_graph(2)}, "is a networkx graph; give it as topology"),
        ({"model": LogisticRegression()}, "cannot generate rows.*model.personal"),
        ({"data.file": pd.DataFrame({"a": [1, "b"]})}, "the table cannot be used"),
    ],
)
def test_mistakes_get_a_remedy(settings, message):
    with pytest.raises(ExperimentError, match=message):
        build_game(load_experiment(PAIR, settings))


@pytest.mark.parametrize(
    ("model", "remedy"),
    [(GaussianMixture(4), "EstimatorModel"), (GaussianMixture, "EstimatorModel"), (LogisticRegression(), "personal=")],
)
def test_a_player_names_the_adapter_of_an_estimator(model, remedy):
    with pytest.raises(GameError, match=remedy):
        PlayerSpec(model=model, data=X)


@pytest.mark.slow
def test_a_network_is_saved_with_its_present_weights():
    torch = pytest.importorskip("torch")
    network = torch.nn.Linear(2, 2)
    weights = network.weight.detach().clone()
    name = name_of(network)
    assert name_of(network) == name
    torch.nn.init.zeros_(network.weight)
    assert name_of(network) != name
    assert torch.equal(cached_model(name).weight, weights)
    run = run_experiment(PAIR, {"model.personal": {"kind": network, "options": {"steps": 50}}})
    assert load_personal(run, 0).network.weight.any()
    assert not network.weight.any()
    network.lock = threading.Lock()
    with pytest.raises(ValueError, match="this Linear cannot be saved"):
        name_of(network)


@pytest.mark.slow
def test_a_class_of_a_notebook_is_unchanged_and_loads_in_another_process():
    notebook = {"__name__": "__main__", "SIZE": 1}
    exec("class Own:\n def fit(self): return SIZE\n def get_params(self, deep): return {}", notebook)
    name = name_of(notebook["Own"]())
    assert type(cached_model(name)) is notebook["Own"]
    notebook["SIZE"] = 2
    assert notebook["Own"]().fit() == 2
    code = f"from {cached_model.__module__} import cached_model; assert cached_model({name!r}).fit() == 1"
    subprocess.run([sys.executable, "-c", code], check=True, timeout=120)


@pytest.mark.slow
def test_a_hugging_face_data_set_gives_arrays_or_a_table():
    datasets = pytest.importorskip("datasets")

    def data_of(columns):
        rows = datasets.Dataset.from_dict(columns | {"state": LABELS})
        rows = rows.cast_column("state", datasets.ClassLabel(names=["worn", "good"])).select(range(1, 60))
        plan = load_experiment(PAIR, {"data": {"source": rows}})
        assert set(build_game(plan).space(0).names) == {*columns, "state"}
        assert plan.data.label == "state"
        return plan.data

    np.testing.assert_array_equal(data_of({"x": X.tolist()}).file.value["x"], X[1:])
    assert list(data_of({"heat": X[:, 0]}).file.value.to_pandas()["state"][:2]) == ["good", "worn"]
    with pytest.raises(ExperimentError, match="has the splits train; give one"):
        load_experiment(PAIR, {"data.source": datasets.DatasetDict(train=datasets.Dataset.from_dict({"x": [1]}))})


def test_settings_that_contain_themselves_are_refused():
    options = {}
    options["inner"] = options
    with pytest.raises(ValueError, match="nested more than 100"):
        load_experiment("ring", {"model.options": options})
