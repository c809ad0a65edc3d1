"""The tutorial and the guides on a reader's own data."""

import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml
from PIL import Image

from nashgossip.runners import read_run

from .pages import DOCS, blocks, walk

QUICK = "--set play.moves=1 --set play.samples=60 --set play.measure=60 --set model.kind=naive-bayes --runner rounds"
ILLNESSES = ["asthma", "flu", "pneumonia"]
PITCHES = {"low": 300, "high": 2000}


@pytest.mark.slow
def test_the_tutorial_leads_from_a_table_to_private_predictions(folder):
    smaller = {
        "3000": "300",
        "clinic --out": f"clinic {QUICK} --out",
        "--epsilon 4": "--epsilon 4 --set privacy.secret=false --set play.moves=1 --set play.samples=60 "
        "--set play.measure=60 --runner rounds",
    }
    walk("tutorials/own-data.md", smaller=smaller)
    assert (folder / "runs/patients/report.html").is_file()
    assert yaml.safe_load(Path("patients.yaml").read_text("utf-8"))["data"]["player"] == "clinic"
    assert yaml.safe_load(Path("patients-schema.yaml").read_text("utf-8"))["draft"]
    assert read_run("runs/private").experiment.privacy.epsilon == 4
    predictions = pd.read_csv("predictions.csv")
    assert set(predictions["class"]) <= set(ILLNESSES)
    assert predictions[ILLNESSES].sum(axis=1).tolist() == pytest.approx([1] * 5, abs=1e-3)


@pytest.mark.slow
def test_the_guide_reads_each_layout_and_labels_reach_the_recordings(folder):
    rng = np.random.default_rng(0)
    _write_modalities(rng)
    patients = _patients(rng)
    patients.to_csv("patients.csv", index=False)
    _patients(rng).to_csv("later.csv", index=False)
    Path("clinics").mkdir()
    for site, rows in patients.groupby("clinic"):
        rows.drop(columns="clinic").to_csv(f"clinics/{site}.csv", index=False)
        for number in range(20):
            for name in PITCHES:
                _write_image(f"scans/{site}/{name}/{number}.png", name, rng)
    np.savez("arrays.npz", x=rng.normal(size=(120, 4)), y=np.arange(120) % 2, owner=np.arange(120) % 3)

    smaller = {"run patients.csv": f"run patients.csv {QUICK}", "samples: 2000": "samples: 200, measure: 50"}
    smaller["alpha: {self_weight: 0.3}"] = "alpha: {self_weight: 0.3}\nmodel: {release: public}"  # few rows
    outputs = walk("guides/data.md", smaller=smaller)
    assert (folder / "patients.yaml").is_file()
    assert read_run("runs/mine").frame("outcome").set_index("player").loc["ear", "accuracy"] == 1
    assert "new.wav: high" in outputs[-1]


@pytest.mark.slow
def test_the_guide_exports_rows_in_the_columns_of_the_table():
    patients = _patients(np.random.default_rng(0))
    patients.to_csv("patients.csv", index=False)
    walk("guides/export.md", smaller={"run patients.csv": f"run patients.csv {QUICK}"})
    synthetic = pd.read_csv("synthetic.csv")
    assert list(synthetic.columns) == list(patients.columns)
    assert synthetic["clinic"].value_counts().to_dict() == {"north": 1000, "south": 1000}
    assert pd.read_parquet("flu.parquet")["diagnosis"].tolist() == ["flu"] * 200


def _patients(rng, n=120):
    illness = np.arange(n) % 3
    table = pd.DataFrame({"clinic": np.take(["north", "south"], np.arange(n) % 2)})
    table["age"] = rng.normal(40 + 10 * illness, 10).round()
    table["oxygen"] = rng.normal(95 - 2 * illness, 2).round(1)
    table["diagnosis"] = np.take(ILLNESSES, illness)
    return table


@pytest.mark.slow
def test_the_guide_to_modalities_brings_labels_to_a_table_in_fifteen_lines(require_data):
    require_data("mfeat")
    walk("guides/modalities.md")
    ((_, code),) = blocks(DOCS / "guides/modalities.md", "python")
    assert len(code.splitlines()) <= 15
    assert all(row["accuracy"] > 0.6 for row in sys.modules["page"].run.players)


def _write_modalities(rng):
    """Writes the files of `eye`, `both` and `ear`. A high tone belongs to a bright image."""
    pairs = []
    for name in PITCHES:
        for number in range(20):
            stem = f"{name}-{number}"
            _write_image(f"images/{name}/{number}.png", name, rng)
            _write_image(f"pairs/{stem}.png", name, rng)
            for file in (f"pairs/{stem}.wav", f"recordings/{stem}.wav", f"test/{name}/{number}.wav"):
                _write_tone(file, name, rng)
            pairs.append({"image": f"pairs/{stem}.png", "speech": f"pairs/{stem}.wav"})
    pd.DataFrame(pairs).to_csv("pairs.csv", index=False)
    _write_tone("new.wav", "high", rng)


def _write_image(file, name, rng):
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    pixels = rng.integers(60, size=(4, 4)) + (180 if name == "high" else 0)
    Image.fromarray(pixels.astype(np.uint8)).save(file)


def _write_tone(file, name, rng):
    soundfile = pytest.importorskip("soundfile")
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    tone = np.sin(2 * np.pi * PITCHES[name] * np.arange(2000) / 16_000)
    soundfile.write(file, 0.5 * tone + rng.normal(0, 0.02, len(tone)), 16_000)
