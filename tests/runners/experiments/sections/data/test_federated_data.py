"""Experiments on federated data in the user's own files and objects."""

import json
import sys
from pathlib import Path

import numpy as np
import pytest
import yaml
from PIL import Image

from nashgossip import load_experiment, run_experiment
from nashgossip.games.data import DatasetCorrupt
from nashgossip.runners.experiments.data_view import view_file
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import experiment_of, load_stored
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.data.loading import load_data, load_tests

X, Y = np.random.default_rng(0).normal(size=(80, 3)), np.arange(80) % 4


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def content(model="conditional-gaussian", **data):
    return {
        "name": "own",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"holdout": 0, **data},
        "model": {"kind": model} if isinstance(model, str) else model,
        "play": {"runner": "rounds", "moves": 1, "measure": 20},
    }


def prepared(*model, **data):
    return prepare(experiment_of(content(*model, **data)))


def test_a_client_may_lack_the_highest_class():
    np.savez("a.npz", x=X, y=Y % 2, visits=(Y % 2).astype(np.uint8))
    np.savez("b.npz", x=X, y=Y, visits=Y.astype(np.uint8))
    data = {"source": "npz", "label": "y", "players": {"0": {"file": "a.npz"}, "1": {"file": "b.npz"}}}
    data["columns"] = ["x", "visits"]
    game = prepared("naive-bayes", **data).game
    assert game.space(0) == game.space(1)
    assert (game.space(0)["y"].categories, game.space(0)["visits"].kind) == (4, "count")


def test_hvae_takes_a_channel_axis_and_names_the_shape_that_it_refuses():
    pytest.importorskip("torch")
    model = {"kind": "hvae", "options": {"latents": {"z": 4}, "steps": 1}}
    np.savez("a.npz", x=np.random.default_rng(0).normal(size=(80, 1, 8, 8)), y=Y)
    assert prepared(model, source="npz", file="a.npz", label="y").game.space(0)["x"].shape == (8, 8)
    with pytest.raises(ExperimentError, match=r"of shape \(rows, columns\), the data has x \(1×8×8\)"):
        prepared(model, source="npz", file="a.npz", label="y", options={"channels_first": False})


def test_one_archive_holds_owners_and_test_rows():
    np.savez("a.npz", x_train=X[:60], y_train=Y[:60], owner=np.arange(60) // 40, x_test=X[60:], y_test=Y[60:])
    ready = prepared(source="npz", file="a.npz", label="y", player="owner", test={"part": "test"})
    np.testing.assert_array_equal(ready.game.specs[1].data["x"], X[40:60])
    np.testing.assert_array_equal(load_tests(ready.experiment, [0, 1])[0].batch["x"], X[60:])


def test_a_test_file_gets_the_codes_of_the_private_rows():
    np.savez("a.npz", x=X, y=np.array(list("abcd"))[Y], owner=Y % 2)
    plan = experiment_of(content(source="npz", file="a.npz", label="y", player="owner", test={"file": "t.npz"}))
    for owners in ({}, {"owner": ["p", "q"]}):
        np.savez("t.npz", y=["d", "b"], x=X[:2], **owners)
        tests = load_tests(plan, [0, 1])[0]
        assert (tests.labels.tolist(), tests.batch.space) == ([3, 1], load_data(plan).batch.space)
    for arrays, message in (
        ({"x": X[:1], "y": ["e"]}, "has the y e, expected one of a, b"),
        ({"x": X[:1], "y": [0]}, "numbers its classes, but the private rows name them"),
        ({"z": X[:1], "y": ["a"]}, "has none of x"),
        ({"x": X[:1, :2], "y": ["a"]}, "'x' has shape"),
    ):
        np.savez("t.npz", **arrays)
        with pytest.raises(DatasetCorrupt, match=message):
            load_tests(plan, [0, 1])


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ({"source": "npz", "file": "a.npz", "test": {"file": "./a.npz"}}, "chooses the same rows"),
        ({"source": "npz", "file": "a.npz", "test": {"part": "train"}}, "among the private rows"),
        ({"source": "npz", "file": "a.csv", "test": {"file": "./a.csv"}}, "chooses the same rows"),
        ({"source": "mnist", "options": {"part": "train"}, "test": {"part": "validation"}}, "among the private rows"),
    ],
)
def test_private_rows_are_no_test_rows(data, message):
    with pytest.raises(ExperimentError, match=message):
        load_tests(experiment_of(content(**data)), [0, 1])


def test_an_index_file_is_found_beside_the_experiment():
    Path("project").mkdir()
    np.savez("project/a.npz", x=X, y=Y)
    Path("project/split.json").write_text(json.dumps({"1": list(range(30)), "0": list(range(40, 80))}))
    split = {"kind": "indices", "options": {"file": "split.json"}}
    Path("project/e.yaml").write_text(yaml.safe_dump(content(source="npz", file="a.npz", label="y", split=split)))
    ready = prepare(load_experiment("project/e.yaml"))
    np.testing.assert_array_equal(ready.game.specs[1].data["x"], X[:30])
    assert ready.notes[0].startswith("the split gives 10 of 80 rows")
    with pytest.raises(ExperimentError, match="data.test_share removes rows that the index lists"):
        prepare(load_experiment("project/e.yaml", ["data.test_share=0.1"]))


def test_torch_objects_are_stored_with_their_partition():
    torch = pytest.importorskip("torch")
    rows = torch.utils.data.TensorDataset(torch.tensor(X), torch.tensor(Y))
    train, test = (torch.utils.data.Subset(rows, some) for some in (range(60), range(60, 62)))
    split = {"kind": "indices", "options": {"indices": {np.int64(0): range(40), np.int64(1): torch.arange(40, 60)}}}
    run_experiment(content(source=train, test=test, split=split), out="run", progress=False)
    plan = load_stored(Path("run"))
    np.testing.assert_array_equal(prepare(plan).game.specs[1].data["x"], X[40:60])
    assert load_tests(plan, [0, 1])[0].labels.tolist() == [0, 1]
    with pytest.raises(ExperimentError, match="data.source must be one too"):
        run_experiment(content(source="digits", test=test))


def test_a_module_names_a_class_or_an_instance_of_items(monkeypatch):
    from nashgossip.runners.experiments.files.python_values import plain_content

    Path("own_items.py").write_text(
        "class Rows:\n"
        "    def __init__(self, train=True, **more): self.n = 40 if train else 8\n"
        "    def __len__(self): return self.n\n"
        "    def __getitem__(self, k): return [k / 3, k % 7 / 2], k % 2\n"
        "rows = Rows()\n"
    )
    monkeypatch.syspath_prepend(Path.cwd())
    monkeypatch.delitem(sys.modules, "own_items", raising=False)
    import own_items

    plan = experiment_of(plain_content(content(source=own_items.Rows, test={"train": False})))
    assert (plan.data.source, len(load_data(plan)), len(load_tests(plan, [0, 1])[0])) == ("own_items:Rows", 40, 8)
    assert [spec.rows for spec in prepared(source="own_items:rows").game.specs.values()] == [20, 20]


def test_a_parquet_file_of_hugging_face_keeps_the_order_of_its_classes():
    datasets = pytest.importorskip("datasets")
    pixels = np.random.default_rng(0).integers(0, 256, (8, 3, 2), np.uint8)
    features = {"image": datasets.Image(), "label": datasets.ClassLabel(names=["shirt", "bag", "coat"])}
    rows = {"image": list(map(Image.fromarray, pixels)), "label": [0, 1] * 4, "writer": ["a"] * 4 + ["b"] * 4}
    table = datasets.Dataset.from_dict(rows, datasets.Features(**features, writer=datasets.Value("string")))
    table.to_parquet("train.parquet")
    table.select([1]).remove_columns("writer").to_parquet("test.parquet")
    ready = prepared("ppca", source="images", file="train.parquet", player="writer", test={"file": "test.parquet"})
    spec = ready.game.specs[1]
    np.testing.assert_array_equal(spec.data["x"], pixels[4:] / 255)
    assert (spec.data["label"].tolist(), spec.columns[0].words) == ([0, 1, 0, 1], ("shirt", "bag", "coat"))
    assert load_tests(ready.experiment, [0, 1])[0].labels.tolist() == [1]
    assert view_file("train.parquet").source == "images"
