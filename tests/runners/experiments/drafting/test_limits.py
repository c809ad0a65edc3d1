"""A draft refuses too many columns or classes with the true cause, and reads Parquet files by their content."""

import io

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.data.errors import DatasetCorrupt, DatasetOptionError
from nashgossip.games.data.preprocessing.columns import columns
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.drafting.draft import draft_experiment


def png(side):
    Image.new("L", (side, side)).save(image := io.BytesIO(), "PNG")
    return image.getvalue()


def test_a_wide_table_is_drafted_only_if_few_columns_are_kept(tmp_path, monkeypatch):
    monkeypatch.setattr(columns, "_MOST_COLUMNS", 3)
    frame = pd.DataFrame(np.random.default_rng(0).normal(size=(20, 4)), columns=list("abcd"))
    frame.assign(label=[0, 1] * 10).to_csv(file := tmp_path / "d.csv", index=False)
    for settings in ([], ["data.drop=[a]"]):
        with pytest.raises(DatasetOptionError, match="5 columns"):
            draft_experiment(file, settings)
    for setting in ("data.drop=[a, b]", "data.columns=[a]", "data.options.columns=[a]"):
        assert draft_experiment(file, [setting]).content["data"]["label"] == "label"


def test_a_small_file_with_one_row_in_each_class_is_refused(tmp_path):
    np.savez(tmp_path / "d.npz", x=np.random.default_rng(0).normal(size=(60, 2)), label=np.arange(60))
    with pytest.raises(DatasetCorrupt, match="60 classes in 60 rows"):
        build_game(draft_experiment(tmp_path / "d.npz").experiment())


def test_plain_bytes_are_drafted_as_images(tmp_path):
    pd.DataFrame({"hash": b"\x01\x02", "scan": png(40), "label": [0, 1] * 5}).to_parquet(tmp_path / "d.parquet")
    data = draft_experiment(tmp_path / "d.parquet").content["data"]
    assert data["source"] == "images"
    assert data["options"]["size"] == 32


@pytest.mark.parametrize("feature", [0.5, png(4)], ids=["table", "images"])
def test_a_test_file_with_withheld_labels_is_not_used(tmp_path, feature):
    datasets = pytest.importorskip("datasets")
    for part, labels in (("train", [0, 1] * 5), ("test", [-1] * 10)):
        rows = datasets.Dataset.from_dict({"x": [feature] * 10, "label": labels})
        rows.cast_column("label", datasets.ClassLabel(names=["a", "b"])).to_parquet(tmp_path / f"{part}.parquet")
    assert "test" not in draft_experiment(tmp_path).content["data"]
