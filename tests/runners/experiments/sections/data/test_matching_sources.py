"""The same rows mean the same in every container, as a player's rows and as test rows, or they are refused."""

import sys
from itertools import permutations
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip import run_experiment
from nashgossip.games import Dataset, load_dataset
from nashgossip.runners import classify
from nashgossip.runners.experiments.files.data_objects import with_data_objects
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.sections.data.entries import groups_of
from nashgossip.runners.experiments.sections.data.loading import (
    data_findings,
    load_data,
    load_groups,
    load_tests,
    prepared_data,
)
from nashgossip.topology import trust

LABELS = np.repeat([0, 1, 2], 10)
PIXELS = (80 * LABELS[:, None, None] + np.random.default_rng(0).integers(2, 60, (30, 4, 4))).astype(np.uint8)
TREES = ["ash", "elm", "fir", "oak"]
PLAIN = {"plain_split": True}  # All containers hold the same images.
BUDGET = {"privacy": {"epsilon": 1, "secret": False}}

CONTAINERS = {
    "bytes": {"source": "npz", "file": "uint8.npz"},
    "floats": {"source": "npz", "file": "float32.npz"},
    "folder": {"source": "images", "file": "images"},
    "paths": {"source": "table", "file": "paths.csv"},
    "parquet": {"source": "images", "file": "images.parquet"},
    "items": {"source": "own_sets:Pixels"},
}


class Pixels:
    def __init__(self, dtype="float32"):
        self.x = PIXELS.astype(dtype)

    def __len__(self):
        return len(self.x)

    def __getitem__(self, k):
        return self.x[k], LABELS[k]


class Trees:
    """Numbers its own classes. The value of a row is the position of its class in `TREES`."""

    def __init__(self, names=TREES, style="classes"):
        self.names = names
        self.labels = names if style == "strings" else range(len(names))
        setattr(self, style, names if style == "classes" else {name: k for k, name in enumerate(names)})

    def __len__(self):
        return len(self.names)

    def __getitem__(self, k):
        return float(TREES.index(self.names[k].lower())), self.labels[k]


def wards(names, part="train"):
    return Dataset.of({"ward": names * 5, "label": ["ill", "well"] * (5 * len(names) // 2)}, "label")


def flat(images):
    return np.reshape(images, (len(images), -1))


@pytest.fixture(scope="module", autouse=True)
def files(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("sources"))
        patch.setenv("XDG_CACHE_HOME", str(Path("cache").resolve()))
        patch.setitem(sys.modules, "own_sets", SimpleNamespace(Pixels=Pixels, Trees=Trees, flat=flat, wards=wards))
        for dtype in ("uint8", "float32", "int64"):
            np.savez(f"{dtype}.npz", x=PIXELS.astype(dtype), label=LABELS)
        paths = [Path(f"images/{label}/{k:02}.png") for k, label in enumerate(LABELS)]
        for path, pixels in zip(paths, PIXELS, strict=True):
            path.parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(path)
        pd.DataFrame({"x": paths, "label": LABELS}).to_csv("paths.csv", index=False)
        pd.DataFrame({"x": [path.read_bytes() for path in paths], "label": LABELS}).to_parquet("images.parquet")
        yield


@pytest.fixture(autouse=True)
def trusted():
    trust("own_sets")


def plan(data, **sections):
    content = {
        "name": "own",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "model": {"kind": "low-rank-mixture"},
        "play": {"runner": "rounds", "moves": 1, "measure": 20},
    }
    return experiment_of(with_data_objects(content | sections))


def private_sets(data, **sections):
    experiment = plan(data, **sections)
    return load_groups(experiment, [own for own, _ in groups_of(experiment, [0, 1])])


def finding(data, wanted=None, **sections):
    experiment = plan(data | PLAIN, **sections)
    return " ".join(data_findings(experiment, prepared_data(experiment, [0, 1], wanted)))


def evaluation_set(data, **sections):
    return load_tests(plan(data | PLAIN, **sections), [0, 1])[0]


def two_files(first, second):
    return {"source": "npz", "label": "label", "players": {"0": {"file": first}, "1": {"file": second}}}


def two_sets(first, second):
    return {"source": "own_sets:Trees", "players": {"0": {"names": first}, "1": {"names": second}}}


@pytest.mark.slow_after(10)
@pytest.mark.parametrize(("first", "second"), list(permutations(CONTAINERS, 2)))
def test_pixels_get_one_scale_in_all_containers(first, second):
    one, other = private_sets({"players": {"0": CONTAINERS[first], "1": CONTAINERS[second]}})
    np.testing.assert_allclose(one.batch["x"], other.batch["x"])
    data = {"players": {"default": {**CONTAINERS[first], "test": CONTAINERS[second]}}}
    np.testing.assert_allclose(evaluation_set(data).batch["x"], private_sets(data)[0].batch["x"])


@pytest.mark.parametrize(("first", "second"), [("uint8", "float32"), ("uint8", "int64"), ("float32", "uint8")])
def test_pixels_get_one_scale_within_one_source(first, second):
    for dataset in private_sets(two_files(f"{first}.npz", f"{second}.npz")):
        np.testing.assert_allclose(dataset.batch["x"], PIXELS / 255)
    for data in (
        {"source": (PIXELS.astype(first), LABELS), "test": (PIXELS.astype(second), LABELS)},
        {"source": Pixels(first), "test": Pixels(second)},
        {"source": "own_sets:Pixels", "options": {"dtype": first}, "test": {"dtype": second}},
    ):
        np.testing.assert_allclose(evaluation_set(data).batch["x"], private_sets(data)[0].batch["x"])


@pytest.mark.parametrize(("first", "second"), [(PIXELS, PIXELS / 255), (PIXELS / 2, PIXELS / 1)])
def test_floats_on_the_right_scale_are_kept(first, second):
    assert (evaluation_set({"source": (first, LABELS), "test": (second, LABELS)}).batch["x"] == second).all()


@pytest.mark.parametrize(
    ("keys", "sections"),
    [({}, BUDGET), ({"noise": 1e-9}, {}), ({"encoders": {"x": "own_sets:flat"}}, {})],
)
def test_pixels_that_must_not_be_rescaled_are_a_finding(keys, sections):
    assert "x has values from 0 to 256 in float32" in finding(two_files("uint8.npz", "float32.npz") | keys, **sections)


def test_test_rows_on_any_other_scale_are_refused():
    np.savez("parts.npz", x_train=flat(PIXELS) / 255, y_train=LABELS, x_test=flat(PIXELS) / 1, y_test=LABELS)
    outlier = np.concatenate([PIXELS[:-1] / 255, PIXELS[-1:]])
    for data in (
        {"source": "npz", "file": "parts.npz", "label": "y", "test": {"part": "test"}},
        {"source": (PIXELS, LABELS), "test": (PIXELS / 127.5 - 1, LABELS)},
        {"source": (PIXELS, LABELS), "test": (outlier, LABELS)},
    ):
        with pytest.raises(ValueError, match="expected the scale of the private rows"):
            evaluation_set(data)


def test_test_rows_of_loaders_get_the_categories_of_all_players():
    entries = {"0": {"names": ["a", "b"]}, "1": {"names": ["b", "c"]}}
    data = {"source": "own_sets:wards", "options": {"part": "train"}, "players": entries, "test": {"part": "test"}}
    assert load_tests(plan(data), [0, 1])[1].batch["ward"][:2].tolist() == [1, 2]


def test_a_player_that_reads_its_own_unscaled_images_has_a_finding():
    data = two_files("uint8.npz", "float32.npz") | {"where": "players"}
    assert not finding(data, [0], play={"runner": "ray"})
    assert "in float32" in finding(data, [1], play={"runner": "ray"})


@pytest.mark.parametrize("style", ["classes", "class_to_idx", "strings"])
@pytest.mark.parametrize("names", [["ash", "fir", "oak"], ["oak", "fir", "elm", "ash"], ["ash", "elm"]])
def test_classes_of_test_rows_match_by_name(style, names):
    for data in (
        {"source": Trees(TREES, style), "test": Trees(names, style)},
        {"source": "own_sets:Trees", "options": {"style": style}, "test": {"names": names}},
        {"players": {"default": {"source": "own_sets:Trees", "style": style, "test": {"names": names}}}},
    ):
        tests = evaluation_set(data)
        assert tests.labels.tolist() == tests.batch["x"].tolist()
        assert tests.classes == 4


@pytest.mark.parametrize(
    ("first", "second", "keys", "sections"),
    [
        (["elm", "oak"], TREES, {}, {}),
        (["Elm", "Oak"], TREES, {}, {}),
        (["ash", "elm"], ["fir", "oak"], {}, {}),
        (["ash", "fir", "oak"], ["elm", "oak"], {}, {}),
        (["ash", "elm"], ["fir", "oak"], {"classes": TREES}, BUDGET),
    ],
)
def test_classes_of_players_match_by_name(first, second, keys, sections):
    data = two_sets(first, second) | {"test": {"names": ["fir"]}} | keys
    for dataset in (*private_sets(data, **sections), evaluation_set(data, **sections)):
        assert dataset.labels.tolist() == dataset.batch["x"].tolist()
        assert dataset.classes == 4


def test_classes_that_must_not_be_renumbered_are_a_finding():
    assert "different numbers" in finding(two_sets(TREES, ["ash", "oak"]), **BUDGET)


def test_an_unknown_class_of_the_test_rows_is_refused():
    with pytest.raises(ValueError, match="elm.*oak|oak.*elm"):
        plan({"source": Trees(["ash", "elm"]), "test": Trees(["ash", "oak"])})


def test_labels_that_the_user_has_translated_are_kept():
    tests = Trees(["elm", "oak"])
    tests.labels = [1, 3]
    assert evaluation_set({"source": Trees(), "test": tests}).labels.tolist() == [1, 3]


@pytest.mark.slow
def test_class_names_are_found_inside_the_wrappers_of_torch():
    data = pytest.importorskip("torch.utils.data")
    tests = data.Subset(Trees(["ash", "oak"]), [1])
    assert evaluation_set({"source": data.ConcatDataset([Trees(), Trees()]), "test": tests}).labels.tolist() == [3]
    with pytest.raises(ValueError, match="the parts of a ConcatDataset number their classes differently"):
        load_dataset(data.ConcatDataset([Trees(), tests]))


def fill(root, source, folders):
    for name in folders:
        (root / name).mkdir(parents=True)
        if source == "images":
            Image.fromarray(PIXELS[0]).save(root / name / "0.png")
        elif source == "audio":
            pytest.importorskip("soundfile").write(root / name / "0.wav", np.sin(np.arange(3000)) / 2, 16000)
        else:
            (root / name / "0.txt").write_text("A sentence.")
    return {"source": source, "file": str(root)}


@pytest.mark.parametrize("source", ["images", "audio", "text"])
@pytest.mark.parametrize(("train", "test"), [("train", "test"), ("Training", "val"), ("seg_train", "seg_test")])
def test_only_the_training_part_of_a_folder_is_read(tmp_path, source, train, test):
    entry = fill(tmp_path, source, [f"{train}/ash", f"{train}/elm", f"{test}/ash", f"{test}/elm"])
    for data in (entry, {"players": {"default": entry}}):
        [dataset] = private_sets(data)
        assert f"only {tmp_path / train} is read" in " ".join(dataset.notes)
        assert (len(dataset), dataset.columns[0].words) == (2, ("ash", "elm"))
    advised = {"source": source, "file": str(tmp_path / train), "test": {"file": str(tmp_path / test)}}
    assert evaluation_set({"players": {"default": advised}}).labels.tolist() == [0, 1]


@pytest.mark.parametrize("source", ["images", "audio", "text"])
def test_parts_without_classes_are_not_read_as_classes(tmp_path, source):
    [dataset] = private_sets({"players": {"default": fill(tmp_path, source, ["train", "test"])}})
    assert (len(dataset), dataset.label) == (1, None)


@pytest.mark.parametrize("source", ["images", "audio", "text"])
def test_a_class_may_be_called_train(tmp_path, source):
    assert load_data(plan(fill(tmp_path, source, ["bus", "train"]))).classes == 2
    with pytest.raises(ValueError, match="some are named like the parts of a data set"):
        load_data(plan(fill(tmp_path, source, ["test"])))


@pytest.mark.slow
def test_a_table_of_paths_is_refused_with_advice_that_works():
    data = {"source": "table", "file": "paths.csv", "label": "label"}
    for tables in (data, data | {"players": {"0": {"file": "./paths.csv"}}}):
        assert "names image files, which are not opened" in finding(tables)
    assert load_data(plan(data | {"drop": ["x"]})).batch.space.names == ("label",)
    public = {"release": "public"}  # A class has too few rows to be protected.
    run = run_experiment(plan(data | {"encoders": {"x": None}, "test_share": 0.2}, model=public), out="run")
    assert run.summary["accuracy"]["mean"] == 1


def test_new_files_on_another_scale_are_rescaled_or_refused(tmp_path):
    run = run_experiment(plan(two_files("uint8.npz", "float32.npz")), out=tmp_path / "run")
    assert classify(run, "uint8.npz", player=1).to_numpy().argmax(axis=1).tolist() == LABELS.tolist()
    assert classify(run, "float32.npz", player=1).to_numpy().argmax(axis=1).tolist() == LABELS.tolist()
    np.savez(tmp_path / "deep.npz", x=10.0 * PIXELS)
    with pytest.raises(ValueError, match=r"x in deep\.npz has values from 20 to .* pixels"):
        classify(run, tmp_path / "deep.npz", player=1)


def test_test_rows_that_cannot_be_matched_are_a_finding(tmp_path):
    np.savez(tmp_path / "a.npz", x=PIXELS, label=LABELS + 1.0)
    np.savez(tmp_path / "b.npz", x=PIXELS, label=LABELS)
    data = {
        "source": "npz",
        "file": str(tmp_path / "a.npz"),
        "label": "label",
        "test": {"file": str(tmp_path / "b.npz")},
    }
    experiment = experiment_of(
        {"name": "e", "topology": {"generator": "ring", "arguments": {"n": 3}}, "data": data | PLAIN}
    )
    assert "the labels 0, which no private row has" in data_findings(experiment, prepared_data(experiment, range(3)))[0]


def test_numeric_classes_of_tables_are_ordered_by_value():
    for file, labels in (("low.csv", [2, 9]), ("high.csv", [9, 10])):
        pd.DataFrame({"x": np.arange(20) / 3, "label": labels * 10}).to_csv(file, index=False)
    pd.concat(map(pd.read_csv, ["low.csv", "high.csv"])).to_csv("both.csv", index=False)
    (dataset,) = private_sets({"source": "table", "file": "both.csv", "label": "label"})
    assert dataset.column("label").words == ("2", "9", "10")
