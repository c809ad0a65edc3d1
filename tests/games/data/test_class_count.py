"""A label with too many classes is refused by every loader, with the number of classes as the cause."""

import io

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games import Dataset, load_dataset
from nashgossip.games.data.errors import DatasetCorrupt, require_few_classes
from nashgossip.games.data.readers.arrays.npz import load_npz
from nashgossip.games.data.readers.media.parquet_images import load_parquet_images
from nashgossip.games.data.readers.texts import load_texts

CONTAINERS = ["npz", "table", "images", "items", "texts"]


class Items:
    def __init__(self, labels):
        self.labels = labels

    def __len__(self):
        return len(self.labels)

    def __getitem__(self, k):
        return [0.5], self.labels[k]


def loaded(container, labels, folder):
    x = np.random.default_rng(0).normal(size=len(labels))
    if container == "npz":
        np.savez(folder / "d.npz", x=x, label=labels)
        return load_npz(folder / "d.npz", "label", signed_labels=True)
    if container == "table":
        return Dataset.of({"x": x, "label": labels}, "label")
    if container == "items":
        return load_dataset(Items(labels))
    Image.new("L", (2, 2)).save(image := io.BytesIO(), "PNG")
    pd.DataFrame({"image": image.getvalue(), "text": "a text", "label": labels}).to_parquet(folder / "d.parquet")
    return (load_texts if container == "texts" else load_parquet_images)(folder / "d.parquet", "label")


@pytest.mark.parametrize(
    ("container", "step"), [*((one, 1) for one in CONTAINERS), *((one, -0.25) for one in CONTAINERS if one != "items")]
)
def test_a_label_that_differs_in_nearly_all_rows_is_refused(tmp_path, container, step):
    with pytest.raises(DatasetCorrupt, match="2,400 classes in 2,500 rows"):
        loaded(container, np.arange(2500) % 2400 * step, tmp_path)


@pytest.mark.parametrize("container", CONTAINERS)
def test_a_file_may_have_one_row_of_each_of_a_thousand_classes(tmp_path, container):
    assert loaded(container, np.arange(1000), tmp_path).classes == 1000


def test_items_with_fractional_labels_have_a_target(tmp_path):
    assert loaded("items", np.arange(20) / 4, tmp_path).target == "label"


def test_many_classes_need_several_rows_each_and_have_a_limit():
    require_few_classes("d", "y", np.arange(10_000).repeat(2))
    with pytest.raises(DatasetCorrupt, match="10,001 classes"):
        require_few_classes("d", "y", np.arange(10_001).repeat(20))
