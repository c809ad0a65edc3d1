"""A small version of the study benchmarks/studies/defaults/tables.yaml, with the same references."""

import runpy
from pathlib import Path

import pandas as pd
import pytest
import yaml
from sklearn.datasets import load_digits, make_friedman1
from sklearn.decomposition import PCA

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

STUDIES = Path(__file__).parents[4] / "benchmarks" / "studies" / "defaults"


def digits():
    x, y = load_digits(return_X_y=True)
    return PCA(8, svd_solver="full").fit_transform(x[:600]), y[:600]


def friedman():
    return make_friedman1(600, n_features=6, noise=1.0, random_state=0)


@pytest.mark.slow
@pytest.mark.parametrize("load", [digits, friedman])
def test_defaults_are_nearer_to_pooled_scikit_learn_than_to_training_alone(load, tmp_path):
    x, y = load()
    pd.DataFrame(x).add_prefix("x").assign(target=y).round(2).to_csv(tmp_path / "table.csv", index=False)
    experiment = yaml.safe_load((STUDIES / "tables.yaml").read_text())["experiment"]
    settings = [f"data.file={tmp_path / 'table.csv'}", "topology.arguments.n=4", "play.baseline=false"]
    playthrough = prepare(load_experiment(experiment, settings)).playthrough()
    for _ in playthrough:
        pass
    scores = runpy.run_path(str(STUDIES / "references.py"))["references"](playthrough.outcome())
    assert scores["game"] > (scores["sklearn_alone"] + scores["sklearn_pooled"]) / 2
