"""The tutorial on studies, and the guide to baselines and a user's own methods."""

import json

import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import read_study

from .pages import walk

IN_ONE_PROCESS = {"nashgossip study": "nashgossip study --jobs 1"}


def write_patients(name, seed):
    rng = np.random.default_rng(seed)
    is_ill = np.arange(150) % 2
    columns = {"age": rng.normal(50 + 20 * is_ill, 8), "pulse": rng.normal(70, 9, len(is_ill))}
    pd.DataFrame(columns | {"diagnosis": np.where(is_ill, "ill", "well")}).round(1).to_csv(name, index=False)


def trials_of(name):
    found = read_study(f"runs/{name}")
    assert not found.failed
    return found.frame()


@pytest.mark.slow
def test_the_first_study(folder):
    pytest.importorskip("torch")
    write_patients("patients.csv", 0)
    smaller = {
        "study hospitals": "study hospitals --moves 2 --set seeds=2 --set play.measurements=2",
        "study patients.csv": "study patients.csv --moves 2 --set seeds=1 --set model.kind=naive-bayes",
        '"n": 5': '"n": 3',
        'steps": 300': 'steps": 20',
        '"3.1 s"': '"0.8 s"',
        "[0, 1]": "[0]",
        "study(plan,": "study(plan, jobs=1,",
    }
    walk("tutorials/first-study.md", smaller=smaller | IN_ONE_PROCESS)
    plt.close("all")
    assert set(trials_of("weights")["alpha.self_weight"]) == {0.3, 0.6, 1.0}
    assert set(trials_of("own")["topology"]) == {"ring", "star", "complete"}
    assert trials_of("methods")["accuracy_mean"].count() == 4
    assert all(
        (folder / name).is_file() for name in ("runs/weights/report.html", "patients-study.yaml", "accuracy.pdf")
    )
    assert list((folder / "figures").glob("*.pdf"))


@pytest.mark.slow
def test_the_guide_to_methods(folder, monkeypatch):
    pytest.importorskip("torch")
    monkeypatch.setattr("nashgossip.topology._support.names._TRUSTED", [])
    for seed, name in enumerate(("train.csv", "validation.csv", "test.csv")):
        write_patients(name, seed)
    smaller = {
        "study digits": "study digits --set seeds=1",
        "--moves 30": "--moves 3",
        "n: 5": "n: 3",
        "kind: trees": "kind: naive-bayes",
        "10 s": "3 s",
        "measurements: 11": "measurements: 4",
        "seeds: 3": "seeds: 1",
    }
    walk("guides/methods.md", smaller=smaller | IN_ONE_PROCESS)
    assert trials_of("d-psgd")["accuracy_mean"].count() == 2
    assert trials_of("equal")["accuracy_within_budget"].count() == 2
    assert json.loads((folder / "runs/equal/tuning.json").read_text("utf-8"))
    assert trials_of("median")["consensus_distance"].nunique() == 2
