"""The guides on generators and on personal models."""

import json

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import load_personal, read_run
from nashgossip.topology._support import names

from .inputs import copy_clinics, write_houses, write_patients
from .pages import walk


@pytest.fixture(autouse=True)
def _nothing_is_trusted(monkeypatch):
    monkeypatch.setattr(names, "_TRUSTED", [])


def stored(path):
    return json.loads(path.read_text("utf-8"))


@pytest.mark.slow
def test_wrapping_and_writing_a_generator(folder):
    copy_clinics("Oslo", "Kiel", "Gent")
    walk("guides/models.md", smaller={"moves: 10": "moves: 2"})
    assert min(player["accuracy"] for player in read_run("runs/gan").players) > 0.8
    assert "closeness" in stored(folder / "runs/normal/quality.json")["metrics"]
    assert read_run("runs/normal").frame()["predicted_error_rms"].notna().all()
    assert read_run("runs/own-model").experiment.model.kind == "my_model:NoisyMean"


@pytest.mark.slow
def test_training_and_loading_personal_models(folder):
    write_patients()
    write_houses()
    walk("guides/personal-models.md")

    assert type(load_personal("runs/forest", "north").estimator).__name__ == "RandomForestClassifier"
    pipeline = load_personal("runs/prices", 0).estimator
    new_houses = pd.read_csv("new-houses.csv")
    np.testing.assert_allclose(pd.read_csv("predictions.csv")["price"], pipeline.predict(new_houses), rtol=1e-5)
    assert stored(folder / "runs/net/summary.json")["accuracy"]["mean"] > 0.8
    scored = [row["player"] for row in stored(folder / "runs/net/players.json") if row["personal_model"]]
    assert load_personal("runs/net", scored[0]).network[1].num_batches_tracked == 200


@pytest.mark.slow
def test_playing_texts(folder):
    walk("guides/texts.md")
    assert read_run("runs/texts").experiment.model.kind == "text-ngram"
