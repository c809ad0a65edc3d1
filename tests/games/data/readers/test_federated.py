"""Federated data as people have it: index lists, owners, parts, torch data sets and Parquet files with images."""

import io
import json
import pickle
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from PIL import Image

from nashgossip.games import Dataset, load_dataset, split_dataset
from nashgossip.games.data import DatasetCorrupt, DatasetError, DatasetOptionError, SplitError, load_npz
from nashgossip.games.data.readers.media.folders import load_folder
from nashgossip.games.data.readers.media.parquet_images import load_parquet_images

from ....tables import load_table

PIXELS = np.random.default_rng(0).integers(0, 256, (6, 5, 4, 3), np.uint8)
LABELS = np.array([0, 1, 2, 0, 1, 0])


def saved(folder, **arrays):
    np.savez(folder / "own.npz", **arrays)
    return folder / "own.npz"


# --- index lists


def indices_of(**options):
    data = Dataset.of({"x": np.arange(6) / 7})
    shards = split_dataset(data, 2, np.random.default_rng(0), kind="indices", holdout_fraction=0, **options)
    assert all(shard.train == data.batch.select(shard.indices) for shard in shards)
    return [shard.indices.tolist() for shard in shards]


@pytest.mark.parametrize(
    "options",
    [
        {"indices": [[4, 0], np.array([1, 2], np.uint8)]},
        {"indices": {1: range(1, 3), 0: [0, 4]}},
        {"indices": {"2": [1, 2], "1": [0, 4]}},
        {"indices": {"client_10": [1, 2], "client_9": [0, 4]}},
        {"indices": {"bergen": [1, 2], "oslo": [0, 4]}, "names": ["Oslo", "Bergen"]},
    ],
)
def test_index_lists_are_matched_with_players(options):
    assert indices_of(**options) == [[0, 4], [1, 2]]


def test_index_lists_come_from_files(tmp_path):
    lists = [[0, 4], [1, 2]]
    (tmp_path / "list.json").write_text(json.dumps(lists))
    (tmp_path / "map.json").write_text(json.dumps(dict(enumerate(lists))))
    np.savez(tmp_path / "unnamed.npz", *lists)
    np.savez(tmp_path / "named.npz", **{"1": lists[1], "0": lists[0]})
    np.savez(tmp_path / "matrix.npz", lists)
    assert [indices_of(file=file) for file in tmp_path.iterdir()] == [lists] * 5
    (tmp_path / "cut.json").write_text("[[0")
    with pytest.raises(DatasetCorrupt, match="cut.json is not valid JSON"):
        indices_of(file=tmp_path / "cut.json")


@pytest.mark.parametrize(
    ("indices", "message"),
    [
        ([[0], [6]], "player 1 has an index outside 0 to 5"),
        ([[-1], [1]], "player 0 has an index outside"),
        ([[0, 2, 2], [1]], "has row 2 more than once"),
        ([[0, 2], [2]], "has row 2 more than once"),
        ([[0], []], "player 1 has .* at least one"),
        ([[0]], "expected a list of indices for each of the 2 players"),
        ([[0.5], [1]], "expected a list of integers"),
        ([[True, False], [1]], "expected a list of integers"),
        ([[0, [1]], [2]], "expected a list of integers"),
        ({"0": [0], "one": [1]}, "has no list for '1'"),
        ("split.json", "expected a list of indices for each"),
        (None, "give exactly one of indices and file"),
    ],
)
def test_invalid_index_lists_are_refused(indices, message):
    with pytest.raises(SplitError, match=message):
        indices_of(indices=indices)


# --- arrays


@pytest.mark.parametrize("form", ["{}_{}", "{1}_{0}"])
def test_parts_of_an_archive_have_one_space(tmp_path, form):
    columns = {"x": PIXELS[..., 0], "y": LABELS[:, None]}
    parts = {"train": slice(4), "test": slice(4, 6)}
    arrays = {form.format(name, part): array[parts[part]] for name, array in columns.items() for part in parts}
    file = saved(tmp_path, **arrays, owner=[7, 7, 3, 3])
    train = load_npz(file, form.format("y", "train"), player="owner")
    test = load_npz(file, "y", player="owner", part="test")
    assert train.batch.space == test.batch.space
    assert (train.owners.tolist(), test.owners, test.labels.tolist()) == (["7", "7", "3", "3"], None, [1, 0])
    np.testing.assert_array_equal(np.concatenate([train.batch["x"], test.batch["x"]]), PIXELS[..., 0] / 255)


def test_parts_are_one_variable_even_if_none_is_requested(tmp_path):
    file = saved(tmp_path, x_train=[0.5, 1.5], x_test=[2.5, 3.5])
    assert load_npz(file).batch.space.names == ("x",)


@pytest.mark.parametrize(
    ("arrays", "options", "message"),
    [
        ({"x": [0.5]}, {"part": "test"}, "expected names such as x_train and x_test"),
        ({"x_train": [0.5], "x_test": np.zeros(0)}, {"part": "test"}, "expected rows"),
        ({"x": [0.5, 1.5], "o": [0]}, {"player": "o"}, "differ in their number of rows"),
        ({"x_train": [0.5], "x_test": [0.5], "o": [0, 1]}, {"player": "o"}, "differ in their number of rows"),
        ({"x": [0.5], "o": [0.5]}, {"player": "o"}, "expected the owner of each row as an integer or a string"),
        ({"x": [0.5, 1.5], "o": ["a", ""]}, {"player": "o"}, "row 1 of .* has no owner"),
        ({"o": [0]}, {"player": "o"}, "holds only the owners"),
    ],
)
def test_invalid_parts_and_owners_are_refused(tmp_path, arrays, options, message):
    with pytest.raises(DatasetError, match=message):
        load_npz(saved(tmp_path, **arrays), **options)


@pytest.mark.parametrize("channels", [1, 3])
@pytest.mark.parametrize("axis", [1, 3])
def test_the_channel_axis_may_come_first_or_last(tmp_path, channels, axis):
    stored = np.moveaxis(PIXELS[..., :channels], 3, axis)
    file = saved(tmp_path, x=stored)
    expected = np.moveaxis(PIXELS, 3, 1) if channels == 3 else PIXELS[..., 0]
    np.testing.assert_array_equal(load_npz(file, channels_first=True).batch["x"], expected / 255)
    np.testing.assert_array_equal(load_npz(file).batch["x"], stored / 255)


@pytest.mark.parametrize(
    "read", [load_npz, load_table, partial(load_folder, "image"), lambda file: indices_of(file=file)]
)
def test_pickles_are_refused_with_advice(tmp_path, read):
    (tmp_path / "split.pkl").write_bytes(pickle.dumps({0: [1]}, protocol=0))
    (tmp_path / "batch_1").write_bytes(pickle.dumps({0: [1]}))
    np.save(tmp_path / "map.npy", {0: [1]})
    for file in tmp_path.iterdir():
        with pytest.raises(DatasetCorrupt, match="is a pickle, .* can run code; .* numpy.savez"):
            read(file)


def test_object_arrays_are_refused_with_advice(tmp_path):
    with pytest.raises(DatasetCorrupt, match="holds Python objects .* can run code"):
        indices_of(file=saved(tmp_path, lists=np.array([[0], [1, 2]], object)))


# --- nested tables


USERS = {user: {"x": [[0.125, 0.25]] * 4, "y": [0, 1] * 2} for user in ("ua", "ub", "uc")}


@pytest.mark.parametrize("content", [{"users": list(USERS), "num_samples": [4] * 3, "user_data": USERS}, USERS])
def test_a_federated_file_is_not_taken_for_a_table(tmp_path, content):
    (tmp_path / "t.json").write_text(json.dumps(content))
    with pytest.raises(DatasetCorrupt, match="t.json is nested") as caught:
        load_table(tmp_path / "t.json")
    assert "0.125" not in str(caught.value)


def test_a_column_of_lists_is_refused_unless_named():
    rows = {"tags": [["a"], ["b"]] * 5, "level": np.arange(10) / 3}
    with pytest.raises(DatasetCorrupt, match="lists or objects in tags"):
        Dataset.of(rows)
    assert "tags" in Dataset.of(rows, columns=list(rows)).batch.space


# --- the protocol of torch's Dataset


class Items:
    def __init__(self, items):
        self.items = items

    def __len__(self):
        return len(self.items)

    def __getitem__(self, k):
        return self.items[k]


def test_items_may_be_pillow_images_or_dictionaries():
    pairs = load_dataset(Items([(Image.fromarray(x), y) for x, y in zip(PIXELS, LABELS, strict=True)]))
    np.testing.assert_array_equal(pairs.batch["x"], np.moveaxis(PIXELS, 3, 1) / 255)
    assert pairs.labels.tolist() == LABELS.tolist()
    named = load_dataset(
        Items([{"v": 0.5, "c": "b", "site": 4}, {"v": 1, "c": "a", "site": 2}]), label="c", player="site"
    )
    assert (named.batch["v"].tolist(), named.labels.tolist(), named.owners.tolist()) == ([0.5, 1], [1, 0], ["4", "2"])


@pytest.mark.parametrize(
    ("items", "message"),
    [
        ([], "has no items"),
        ([(PIXELS[0], 0), (PIXELS[1, 1:], 1)], "item 1 of Items has the shapes .* resize or pad"),
        ([(0.5, 0, 1)], "it has 3 values"),
        ([(0.5, 0), (None, 0)], "item 1 of Items cannot be read .*it holds a NoneType"),
    ],
)
def test_invalid_items_are_refused(items, message):
    with pytest.raises(DatasetCorrupt, match=message):
        load_dataset(Items(items))


def test_tables_and_items_point_to_each_other():
    with pytest.raises(DatasetOptionError, match="pass it to load_dataset"):
        Dataset.of(Items([0.5]))
    with pytest.raises(DatasetOptionError, match="for a table, use Dataset.of"):
        load_dataset({"x": [0.5]})
    with pytest.raises(DatasetOptionError, match="gave a list, expected a Dataset"):
        load_dataset(lambda: [0.5])


# --- Parquet


def png(pixels):
    stream = io.BytesIO()
    Image.fromarray(pixels).save(stream, "PNG")
    return {"bytes": stream.getvalue(), "path": None}


def parquet(folder, **changes):
    columns = {"image": [png(x[..., 0]) for x in PIXELS[:2]], "label": [0, 1], **changes}
    pq.write_table(pa.table(columns), folder / "own.parquet")
    return folder / "own.parquet"


def test_parquet_images_are_grey_unless_one_has_colour(tmp_path):
    grey = load_parquet_images(parquet(tmp_path, writer=["f1", "f0"]), player="writer")
    np.testing.assert_array_equal(grey.batch["x"], PIXELS[:2, ..., 0] / 255)
    assert grey.owners.tolist() == ["f1", "f0"]
    file = parquet(tmp_path, image=[png(PIXELS[0, ..., 0])["bytes"], png(PIXELS[1])["bytes"]], label=["b", "a"])
    mixed = load_parquet_images(file)
    np.testing.assert_array_equal(
        mixed.batch["x"], np.array([[PIXELS[0, ..., 0]] * 3, np.moveaxis(PIXELS[1], 2, 0)]) / 255
    )
    assert mixed.labels.tolist() == [1, 0]
    assert load_parquet_images(file, size=3, colour=False).batch["x"].shape == (2, 3, 3)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"image": [png(PIXELS[0]), {"bytes": b"junk"}]}, "the image in row 1 of .* is not a readable image"),
        ({"image": [png(PIXELS[0]), {"bytes": png(PIXELS[0])["bytes"][:70]}]}, "row 1 .* remove it"),
        ({"image": [png(PIXELS[0]), png(PIXELS[1, 1:])]}, "row 1 .* has the shape .* give options.size"),
        ({"image": [png(PIXELS[0]), {"bytes": None, "path": "a.png"}]}, "row 1 .* or only its path"),
        ({"image": [png(PIXELS[0]), None]}, "row 1 .* has no image"),
        ({"image": [0.5, 1.5]}, "has no column of encoded images"),
        ({"mask": [png(PIXELS[0])] * 2}, "has the image columns image, mask"),
        ({"label": [0, -1]}, "cannot be the label"),
    ],
)
def test_invalid_parquet_images_are_refused(tmp_path, changes, message):
    with pytest.raises(DatasetError, match=message):
        load_parquet_images(parquet(tmp_path, **changes))
