"""`nashgossip data PATH` describes what `nashgossip run PATH` would play."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("own").mkdir()


def data(*arguments):
    result = CliRunner().invoke(app, ["data", *arguments], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout) if "--json" in arguments else result.output


def table(seed=0):
    values = np.random.default_rng(seed).normal(size=(60, 3))
    return pd.DataFrame(values, columns=list("abc")).assign(label=["no", "yes"] * 30)


@pytest.mark.parametrize("file", ["rows.csv", "rows.npz"])
def test_sites_numbered_from_one(file):
    sites = np.repeat([1, 2, 3], [10, 20, 30])
    table().assign(site=sites).to_csv("rows.csv", index=False)
    y = np.arange(60) % 2
    np.savez("rows.npz", x_train=table().a, y_train=y, site_train=sites, x_test=table(1).a, y_test=y)
    assert data(file, "--json")["rows"] == {"1": 10, "2": 20, "3": 30}
    assert "player 1 has 10, 2 has 20, 3 has 30" in data(file)


def test_images_in_subfolders_and_in_a_table_of_paths():
    rng = np.random.default_rng(0)
    files = [Path(f"own/{kind}/{kind}{patient}/{k}.png") for kind in "ab" for patient in range(15) for k in range(2)]
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(rng.integers(256, size=(4, 4), dtype=np.uint8)).save(file)
    assert "30 groups of rows share their subfolder" in data("own", "--label", "folder")
    pd.DataFrame({"path": files, "label": [file.parts[1] for file in files]}).to_csv("list.csv", index=False)
    assert "left out" not in data("list.csv")


def test_test_file_is_named_and_checked():
    table().to_csv("own/train.csv", index=False)
    table(2)[:25].to_csv("own/test.csv", index=False)
    table(1).to_csv("own/valid.csv", index=False)
    shown = data("own")
    assert "25 test rows in test.csv" in shown
    assert f"passed over: {Path('own/valid.csv')}" in shown
    assert "warning" not in shown
    table().to_csv("own/test.csv", index=False)
    assert "share their features with training rows" in data("own")
    table(2).assign(a="text").to_csv("own/test.csv", index=False)
    assert "would refuse this data" in data("own")


def test_joined_tables_are_described_once():
    for seed, site in enumerate(["north", "south"]):
        table(seed).to_csv(f"own/{site}.csv", index=False)
    shown = data("own")
    assert "north.csv, south.csv: 120 rows" in shown
    assert shown.count("what it is") == 1
    assert [one["rows"] for one in data("own", "--json")["data"]] == [60, 60]


def test_table_that_cannot_be_played_is_shown_with_the_reason():
    table().assign(label="flu").to_csv("rows.csv", index=False)
    shown = data("rows.csv", "--label", "label")
    assert "would refuse this data" in shown
    assert "1 category " in shown


def test_unreadable_file_is_reported_although_its_label_is_unclear_too():
    Path("rows.jsonl").write_text('{"a": [1, 2]}\n{"a": [3, 4]}\n', encoding="utf-8")
    result = CliRunner().invoke(app, ["data", "rows.jsonl"])
    assert result.exit_code == 2
    assert "is nested" in result.output
