"""One long cell does not multiply the memory that a reader needs by the number of cells."""

import io
import tracemalloc

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games import Dataset, split_dataset
from nashgossip.games.data.readers.media.parquet_images import load_parquet_images
from nashgossip.games.data.readers.texts import load_texts
from nashgossip.runners import Routes
from nashgossip.runners.experiments.files.data_objects import with_data_objects

from ..tables import load_table

LONG = "x" * 120_000
NAMES = ["north", "south"] * 500 + [LONG]


@pytest.fixture(autouse=True)
def little_memory():
    tracemalloc.start()
    yield
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < len(LONG) * len(NAMES)  # a quarter of what padded strings take


@pytest.fixture
def table(tmp_path):
    image = io.BytesIO()
    Image.new("L", (1, 1)).save(image, "PNG")
    frame = pd.DataFrame({"name": NAMES, "text": "a sentence", "label": 0, "image": image.getvalue()})
    frame.to_parquet(tmp_path / "rows.parquet")
    return tmp_path / "rows.parquet"


def test_a_long_latency_is_refused(tmp_path):
    row = "1," * 31
    (tmp_path / "m.csv").write_text(f"{row}1\n" * 31 + row + LONG)
    with pytest.raises(ValueError, match=r"line 32 of m\.csv has 'x{59}, expected"):
        Routes.read(tmp_path / "m.csv", range(32))


@pytest.mark.parametrize("load", [load_table, load_texts, load_parquet_images])
def test_a_long_owner_is_refused(table, load):
    with pytest.raises(ValueError, match=r"rows\.parquet has a text of 120,000 characters, expected names of at most"):
        load(table, player="name")


@pytest.mark.parametrize("load", [load_table, load_texts])
def test_a_long_class_is_read(table, load):
    assert load(table, label="name").classes == 3


def test_a_long_text_in_an_array_of_objects_is_refused():
    with pytest.raises(ValueError, match="the array 'name' of the data has a text of 120,000 characters"):
        with_data_objects({"data": {"source": {"name": pd.Series(NAMES)}}})


def test_a_long_text_in_an_index_list_is_refused():
    rows = Dataset.of({"x": [0.5, 1.5]})
    with pytest.raises(ValueError, match="expected a list of integers"):
        split_dataset(rows, 1, np.random.default_rng(0), kind="indices", indices=[[*range(1000), LONG]])
