"""The number −1 of a `ClassLabel` is a missing label in every container."""

import io

import numpy as np
import pytest
from PIL import Image

from nashgossip.games import Dataset, load_dataset
from nashgossip.games.data.coding import renumbered
from nashgossip.games.data.dataset import with_values
from nashgossip.games.data.errors import EmptyLabel
from nashgossip.games.data.preprocessing.columns.known_columns import table_like
from nashgossip.games.data.readers.arrays.items import arrays_of_items, class_numbers
from nashgossip.games.data.readers.media.parquet_images import load_parquet_images
from nashgossip.games.data.readers.texts import load_texts
from nashgossip.games.data.sources.cells import read_cells

from ...tables import load_table

LABELS = [2, -1, 0, 1, -1, 2]


def rows(labels=LABELS, **columns):
    datasets = pytest.importorskip("datasets")
    plain = datasets.Dataset.from_dict({"label": labels, **(columns or {"x": [0.5, 1.5, 2.5, 3.5, 4.5, 5.5]})})
    return plain.cast_column("label", datasets.ClassLabel(names=["low", "mid", "high"]))


def saved(dataset, folder):
    dataset.to_parquet(folder / "d.parquet")
    return folder / "d.parquet"


def images():
    Image.new("L", (2, 2)).save(image := io.BytesIO(), "PNG")
    return [image.getvalue()] * len(LABELS)


def as_test_table(folder):
    known = Dataset.of(rows(), "label")
    return with_values(known, table_like(known, read_cells(saved(rows(), folder)), {}, {}).values())


LOADERS = {
    "table": lambda folder: load_table(saved(rows(), folder), "label"),
    "test table": as_test_table,
    "images": lambda folder: load_parquet_images(saved(rows(image=images()), folder)),
    "object": lambda _: Dataset.of(rows(), "label"),
    "items": lambda _: load_dataset(rows()),
}


@pytest.mark.parametrize("container", LOADERS)
def test_minus_one_is_a_missing_label(tmp_path, container):
    data = LOADERS[container](tmp_path)
    assert data.classes == 3
    assert data.strata.tolist() == LABELS


def test_texts_without_a_class_have_no_label(tmp_path):
    data = load_texts(saved(rows(text=list("abcdef")), tmp_path), "label")
    assert data.columns[0].words == ("0", "1", "2")
    assert data.strata.tolist() == LABELS


def test_minus_one_stays_a_class_without_the_metadata(tmp_path):
    rows().to_pandas().to_parquet(tmp_path / "plain.parquet")
    assert load_table(tmp_path / "plain.parquet", "label").classes == 4


def test_a_file_whose_labels_are_withheld_has_an_empty_label(tmp_path):
    file = saved(rows([-1] * 6, image=images()), tmp_path)
    for load in (load_table, load_parquet_images):
        with pytest.raises(EmptyLabel):
            load(file, "label")


def test_items_keep_their_class_names_and_their_missing_labels_when_renumbered():
    items = rows()
    labels = arrays_of_items(items)["label"]
    numbering = class_numbers(items, labels)
    assert numbering == {"low": 0, "mid": 1, "high": 2}
    reversed_labels = renumbered(labels, numbering, {"high": 0, "mid": 1, "low": 2})
    np.testing.assert_array_equal(reversed_labels, [0, np.nan, 2, 1, np.nan, 0])


def test_minus_one_from_a_transform_is_not_missing():
    signs = rows([0, 1] * 3).with_transform(lambda some: {"label": [2 * k - 1 for k in some["label"]]})
    assert arrays_of_items(signs)["label"].tolist() == [-1, 1] * 3
