"""Drafts for data as people keep it. Each draft is read by the real loader."""

import io
import json
import re
import wave
import zlib
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.drafting.file_kinds import names_data
from nashgossip.runners.experiments.sections.data.loading import load_tests
from nashgossip.runners.experiments.sections.topology.graph import topology_graph

ROOT = Path("my data")
ROWS = 40
"""The rows of each file. A class folder has half as many."""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / ".cache"))
    ROOT.mkdir()


def png(rng, shape=(6, 6)):
    stream = io.BytesIO()
    Image.fromarray(rng.integers(256, size=shape, dtype=np.uint8)).save(stream, "PNG")
    return stream.getvalue()


def write(names, shape=(6, 6), **columns):
    """Writes data files by their suffixes. A name without a suffix is a folder of images."""
    for name in names.split():
        rng = np.random.default_rng(zlib.crc32(name.encode()))
        path = ROOT / name
        path.parent.mkdir(parents=True, exist_ok=True)
        cells = {key: np.resize(values, ROWS) for key, values in (columns or {"label": [0, 1]}).items()}
        if path.suffix == ".csv":
            pd.DataFrame({"level": rng.normal(size=ROWS).round(2), **cells}).to_csv(path, index=False)
        elif path.suffix == ".npz":
            np.savez(path, x=rng.normal(size=(ROWS, 3)), **cells)
        elif path.suffix == ".parquet":
            images = [{"bytes": png(rng, shape), "path": "a.png"} for _ in range(ROWS)]
            pd.DataFrame({"image": images, **cells}).to_parquet(path)
        elif "." in path.name:
            path.write_text("not data")
        else:
            path.mkdir(exist_ok=True)
            for k in range(ROWS // 2):
                (path / f"{k}.png").write_bytes(png(rng, shape))


def counts(draft):
    """Returns the number of players, their rows that are no test rows, and the test rows of the first."""
    plan = load_experiment(draft.save(Path()))
    assert plan == draft.experiment()
    rows = view_data(plan).rows
    tests = len(load_tests(plan, list(topology_graph(plan)))[0])
    return len(rows), sum(rows.values()) - tests * (plan.data.holdout == "test"), tests


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ("cat dog README.md .DS_Store __MACOSX/cat/._0.png cat/Thumbs.db info.json notes.csv", (3, 32, 8)),
        ("unzipped/cat unzipped/dog", (3, 32, 8)),
        ("bus train", (3, 32, 8)),
        ("train/cat train/dog Test/cat Test/dog val/cat val/dog", (3, 40, 40)),
        ("train/cat train/dog test", (3, 32, 8)),
        ("seg_train/seg_train/cat seg_train/seg_train/dog seg_test/seg_test/cat seg_test/seg_test/dog", (3, 40, 40)),
        ("a/cat a/dog b/dog b/fox", (2, 64, 16)),
        ("a/cat a/dog b/dog test/cat test/dog", (2, 60, 40)),
        ("a/train/cat a/train/dog a/test/cat b/train/dog b/test/dog", (2, 60, 20)),
        ("train/a/cat train/a/dog test/a/cat train/b/dog test/b/dog", (2, 60, 20)),
        ("a.csv b.csv README.txt codebook.csv ~$a.xlsx", (2, 64, 16)),
        ("1/rows.csv 2/rows.csv", (2, 64, 16)),
        ("train.csv test.csv sample_submission.csv", (3, 40, 40)),
        ("a.csv b.csv test.csv", (2, 80, 40)),
        ("a_train.npz a_test.npz default_train.npz default_test.npz", (2, 80, 40)),
        ("blood_test_a.npz blood_test_b.npz", (2, 64, 16)),
        ("train.npz valid.npz", (3, 40, 40)),
        ("cardTrain.npz cardTest.npz", (3, 40, 40)),
        ("card.npz cardTest.npz", (3, 40, 40)),
        ("cardtrain.npz cardtest.npz", (3, 40, 40)),
        ("train.csv test.csv baseline_submission.csv", (3, 40, 40)),
        ("KDDTrain+.npz KDDTest+.npz", (3, 40, 40)),
        ("aTrainSet.npz aTestSet.npz bTrainSet.npz bTestSet.npz", (2, 80, 40)),
        ("TrainData/cat TrainData/dog TestData/cat TestData/dog", (3, 40, 40)),
        ("TrainData/cat TrainData/dog TestData", (3, 32, 8)),
        ("bloodTestA.npz bloodTestB.npz", (2, 64, 16)),
        ("StDev.npz north.npz", (2, 64, 16)),
        ("BloodTest UrineTest", (3, 32, 8)),
        ("train/cat train/dog test/unknown val/cat val/dog", (3, 40, 40)),
        ("data/train-00000-of-00001.parquet data/test-00000-of-00001.parquet", (3, 40, 40)),
    ],
)
def test_layout(names, expected):
    write(names)
    draft = draft_experiment(ROOT)
    assert counts(draft) == expected
    is_simulated = expected[0] == 3
    assert ("sites are simulated" in " ".join(draft.notes)) == is_simulated
    assert ("sites are simulated" in draft.experiment().description) == is_simulated


@pytest.mark.parametrize("name", ["rows.csv", "rows.npz", "rows.parquet"])
def test_column_of_sites(name):
    write(name, ill=[0, 1], site=["a", "b", "c", "d"])
    assert counts(draft_experiment(ROOT / name, ["data.label=ill"])) == (4, 32, 8)
    assert counts(draft_experiment(ROOT / name, ["data.label=ill", "data.player=null"])) == (3, 32, 8)


@pytest.mark.parametrize("names", ["X_train y_train X_test y_test", "train_images train_labels val_images val_labels"])
def test_parts_of_arrays(names):
    images = np.random.default_rng(0).integers(256, size=(50, 8, 8, 3), dtype=np.uint8)
    labels = np.arange(50, dtype=np.uint8)[:, None] % 2
    arrays = [images[:40], labels[:40], images[40:], labels[40:]]
    np.savez("rows.npz", **dict(zip(names.split(), arrays, strict=True)))
    draft = draft_experiment(Path("rows.npz"))
    assert counts(draft) == (3, 40, 10)
    assert list(draft.content["data"]["encoders"].values()) == ["patches"]


def test_table_of_paths_takes_precedence_over_folders():
    write("first second")
    write("list.csv", label=[0, 1], file=[str(file.relative_to(ROOT)) for file in ROOT.glob("*/*.png")])
    draft = draft_experiment(ROOT)
    assert counts(draft) == (3, 32, 8)
    assert view_data(draft.experiment()).datasets[0].batch["file"].shape == (40, 6, 6)
    assert draft_experiment(ROOT, ["data.label=folder"]).content["data"]["source"] == "images"


def test_recordings():
    pytest.importorskip("soundfile")
    for k in range(ROWS):
        (ROOT / "ab"[k % 2]).mkdir(exist_ok=True)
        with wave.open(str(ROOT / "ab"[k % 2] / f"{k}.wav"), "wb") as sound:
            sound.setparams((1, 2, 16_000, 0, "NONE", ""))
            sound.writeframes(np.random.default_rng(k).bytes(4000))
    assert counts(draft_experiment(ROOT)) == (3, 32, 8)


def test_photographs_of_different_sizes():
    write("cat")
    write("dog", shape=(40, 50, 3))
    for settings, shape in [([], (1024,)), (["data.encoders.x=null"], (3, 32, 32))]:
        (dataset,) = view_data(draft_experiment(ROOT, settings).experiment()).datasets
        assert dataset.batch["x"].shape[1:] == shape


@pytest.mark.slow
def test_each_site_is_tested_on_its_own_table():
    write("a_train.csv b_train.csv", label=[0, 1], ward=["east", "west", ""], visits=range(20))
    write("a_test.csv b_test.csv", label=[0, 1], ward=["west"], visits=[0, 1])
    assert counts(draft_experiment(ROOT)) == (2, 80, 40)


@pytest.mark.slow
def test_separate_test_tables_are_used_if_the_sites_differ_only_in_their_ranges():
    write("a_train.csv a_test.csv", label=[0, 1], visits=[0, 1])
    write("b_train.csv b_test.csv", label=[0, 1], visits=range(20))
    assert counts(draft_experiment(ROOT)) == (2, 80, 40)


def test_unlabelled_test_file_is_not_used():
    write("train.csv")
    write("test.csv", label=[""])
    draft = draft_experiment(ROOT)
    assert counts(draft) == (3, 32, 8)
    assert "the test rows have no 'label'" in " ".join(draft.notes)


def passed_over(draft):
    (note,) = (note for note in draft.notes if note.startswith("passed over: "))
    return {Path(name).name for name in note.removeprefix("passed over: ").split(", ")}


def test_settings_confirm_a_site_without_a_part():
    write("a_train.csv b.csv")
    assert len(draft_experiment(ROOT, ["data.players.b.label=label"]).layout.sites) == 2


def test_a_table_with_only_a_key_and_the_label_is_no_site():
    write("a.csv b.csv test.csv", label=[0, 1], age=range(7))
    pd.DataFrame({"id": range(ROWS), "label": 0}).to_csv(ROOT / "baseline.csv", index=False)
    with pytest.raises(ValueError, match="baseline.csv has only the columns id, label"):
        draft_experiment(ROOT)


@pytest.mark.parametrize("name", ["unsup", "Unlabeled"])
def test_files_in_a_folder_named_unlabelled_have_no_class(name):
    write(f"train/cat train/dog train/{name} test/cat test/dog")
    (dataset,) = view_data(draft_experiment(ROOT).experiment()).datasets
    assert (dataset.columns[0].words, len(dataset), dataset.classed.sum()) == (("cat", "dog"), 60, 40)


def test_a_class_that_the_test_part_lacks_must_be_confirmed():
    write("train/cat train/dog train/more test/cat test/dog")
    with pytest.raises(ValueError, match="has no folder more, .* rename it to `unlabelled`"):
        draft_experiment(ROOT)
    assert counts(draft_experiment(ROOT, ["data.classes=[cat, dog, more]"])) == (3, 60, 40)


def test_draft_names_all_that_it_passes_over():
    write("train.npz test.npz val.npz sample_submission.csv old/more.zip old/less.zip README.md")
    assert passed_over(draft_experiment(ROOT)) == {
        "val.npz",
        "sample_submission.csv",
        "more.zip",
        "less.zip",
        "README.md",
    }
    assert {"test.npz", "val.npz"} <= passed_over(draft_experiment(ROOT, ["data.test_share=0.1"]))


@pytest.mark.slow_after(3)
@pytest.mark.parametrize("suffix", ["csv", "npz", "parquet"])
@pytest.mark.parametrize("placeholder", [-1, np.nan, "hidden"])
def test_withheld_test_labels_are_passed_over(suffix, placeholder):
    write(f"train.{suffix}")
    write(f"test.{suffix}", label=[placeholder])
    draft = draft_experiment(ROOT)
    assert counts(draft) == (3, 32, 8)
    assert passed_over(draft) == {f"test.{suffix}"}
    write(f"validation.{suffix}")
    assert draft_experiment(ROOT).content["data"]["test"] == {"file": str(ROOT / f"validation.{suffix}")}


def test_test_rows_of_one_class_are_used_only_on_request():
    write("train.csv")
    write("test.csv", label=[0])
    assert counts(draft_experiment(ROOT)) == (3, 32, 8)
    assert counts(draft_experiment(ROOT, [f"data.test.file={ROOT}/test.csv"])) == (3, 40, 40)


@pytest.mark.parametrize("settings", [[], ["data.label=y"], ["data.label=y_train"]])
@pytest.mark.parametrize("withheld", [{}, {"y_test": np.full(10, -1)}, {"y_test": np.full(10, np.nan)}])
def test_withheld_labels_of_arrays_add_no_class(withheld, settings):
    images = np.random.default_rng(0).integers(256, size=(62, 8, 8, 3), dtype=np.uint8)
    arrays = {"x_train": images[:40], "y_train": np.arange(40) % 2, "x_test": images[40:50], **withheld}
    for more, expected in [({}, (3, 32, 8)), ({"x_val": images[50:], "y_val": np.arange(12) % 2}, (3, 40, 12))]:
        np.savez("rows.npz", **arrays, **more)
        draft = draft_experiment(Path("rows.npz"), [*settings, "data.options.binarize=0.5"])
        assert counts(draft) == expected
        (dataset,) = view_data(draft.experiment()).datasets
        assert dataset.batch.space[dataset.label].categories == 2


def test_the_outer_folders_are_classes_on_request():
    write("train/crack/Imgs train/intact/Imgs test/crack/Imgs test/intact/Imgs notes.csv")
    draft = draft_experiment(ROOT, ["data.label=folder"])
    assert counts(draft) == (3, 40, 40)
    assert passed_over(draft) == {"notes.csv"}


def test_options_resolve_ambiguous_folders():
    write("a/p a/q b/r b/s")
    assert counts(draft_experiment(ROOT, ["data.player=folder"])) == (2, 64, 16)
    assert counts(draft_experiment(ROOT, ["data.label=folder"])) == (3, 64, 16)


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (["topology.arguments.n=2", "test_share=0.5"], (2, 20, 20)),
        (["topology.generator=ring", "data.split.kind=iid"], (3, 31, 9)),
        (["topology={generator: edges, arguments: {edges: [[a, b]]}}"], (2, 32, 8)),
        (["data.split.options.concentration=5"], (3, 32, 8)),
    ],
)
def test_settings_replace_assumptions(settings, expected):
    write("rows.npz")
    assert counts(draft_experiment(ROOT, settings)) == expected


@pytest.mark.parametrize(
    ("names", "settings", "players"),
    [
        ("photos", [], 3),
        ("train test", [], 3),
        ("north south", ["data.player=folder"], 2),
        ("a/train a/test b/train b/test", ["data.player=folder"], 2),
        ("a.csv b.csv", [], 2),
        ("rows.npz", [], 3),
        ("rows.parquet", [], 3),
    ],
)
def test_data_without_a_label_gets_none(names, settings, players):
    write(names, ill=[0, 1])
    draft = draft_experiment(ROOT, settings)
    view = view_data(draft.experiment())
    assert len(view.rows) == players
    assert {dataset.label for dataset in view.datasets} == {None}


def test_a_label_at_a_later_site_is_not_overlooked():
    write("a.csv", ill=[0, 1])
    write("b.csv")
    with pytest.raises(ValueError, match="--label"):
        draft_experiment(ROOT)


def test_many_sites_get_a_sparse_graph():
    write("rows.npz", y=[0, 1], client=range(21))
    graph = topology_graph(draft_experiment(ROOT).experiment())
    assert (len(graph), graph.number_of_edges()) == (21, 63)


@pytest.mark.parametrize(
    ("names", "settings", "message"),
    [
        ("a/notes.pdf", [], "found no data in my data, which holds a"),
        ("about.json experiment.yaml", [], "holds results, expected data"),
        ("photos photos/small", [], "beside the folders with its other images"),
        ("cat dog/young dog/old", [], "add --label folder if the outer folders are classes"),
        ("a/p b/q", [], "or --player folder if they are sites"),
        ("a/train a/test b/train b/test", [], "may be sites or classes"),
        ("crack/Imgs dent/Imgs intact/Images", [], "may be sites or classes"),
        ("crack/Imgs intact/Imgs", [], "may be sites or classes"),
        ("train.npz holdout.npz", [], "holdout.npz names no part"),
        ("train test labels.csv", [], "tables in labels.csv and images in"),
        ("photos", ["data.label=folder"], "has no such folders"),
        ("cat dog", ["data.label=kind"], "folders of images have no columns"),
        ("photos", ["data.player=folder"], "arrange the files as SITE/FILE"),
        ("cat dog dog/bark.wav", [], "bark.wav is audio, expected only image files"),
        ("a.csv b.csv", ["data.label=ill"], "a.csv has only the columns level, label, expected 'ill'"),
        ("a.csv b.csv", ["data.player=level"], "each of the 2 files is a site already"),
        ("a.csv", ["data.drop=3"], "data.drop: Input should be a valid list"),
        ("test.csv val.csv", [], "has only test and validation parts"),
        ("a_train.csv a_test.csv b_train.csv", [], "but none for my data/b_train.csv"),
        ("train.csv test.csv more.csv", [], "more.csv names no part; move it away if it is not a site"),
        ("a/Imgs b/Imgs test/cat", [], "may be sites or classes; add --label folder"),
        ("train-00000-of-00002.csv train-00001-of-00002.csv", [], "pieces or copies of the same data"),
    ],
)
def test_unclear_layout(names, settings, message):
    write(names)
    with pytest.raises(ValueError, match=re.escape(message)):
        draft_experiment(ROOT, settings)


@pytest.mark.parametrize(
    ("columns", "settings", "message"),
    [
        ({"y": [0, 1], "target": [0, 1]}, [], "add --label with one of: y, target"),
        ({"y": [0, 1], "site": [0, 1], "clinic": [0, 1]}, [], "could each name the sites"),
        ({"y": [0, 1], "site": [0]}, ["data.player=site"], "names only one site"),
    ],
)
def test_unclear_columns(columns, settings, message):
    write("rows.npz", **columns)
    with pytest.raises(ValueError, match=re.escape(message)):
        draft_experiment(ROOT, settings)


@pytest.mark.parametrize(("name", "message"), [("a.zip", "unpack it"), ("a.png", "only one row"), ("b.csv", "no file")])
def test_unusable_file(name, message):
    write("a.zip a.png")
    with pytest.raises(ValueError, match=message):
        draft_experiment(ROOT / name)


def test_edited_file_is_kept():
    write("rows.npz")
    draft = draft_experiment(ROOT)
    assert draft.save(Path()) == draft.save(Path()) == Path("my-data.yaml")
    Path("my-data.yaml").write_text("seed: 7")
    assert draft.save(Path()) == Path("my-data-2.yaml")
    assert Path("my-data.yaml").read_text() == "seed: 7"


def test_results_stay_outside_class_folders():
    write("cat dog")
    draft = draft_experiment(ROOT)
    draft.require_outside(Path("runs"))
    with pytest.raises(ValueError, match="among the class folders"):
        draft.require_outside(ROOT / "runs")


def test_experiments_keep_their_meaning():
    Path("digits").mkdir()
    Path("plan.json").write_text(json.dumps({"topology": {"generator": "ring"}, "model": {"family": "gaussian"}}))
    Path("cars.json").write_text(json.dumps({"model": {"0": "T"}, "year": {"0": 1908}, "label": {"0": 1}}))
    assert not any(map(names_data, ["digits", "plan.json", "plan.yaml", "rign", "memory://plan.json", ""]))
    assert all(map(names_data, ["./digits", "cars.json", "rows.CSV.gz"]))
