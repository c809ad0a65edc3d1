"""The test scores of a run are those of the model that `predict` uses, for every kind of site."""

from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import log_loss, r2_score, roc_auc_score

import nashgossip as ng

from ....ray_runs import ray_session

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:privacy noise exceeds the signal")]

BUDGET = {"privacy.epsilon": 8.0, "privacy.secret": False}
RECIPE = {**BUDGET, "privacy.recipe": True}


def patients(n: int, seed: int, *, numeric: bool) -> pd.DataFrame:
    u, v, w = np.random.default_rng(seed).uniform(-1, 1, (3, n))
    distance = u * u + v * v
    return pd.DataFrame({"u": u, "v": v, "w": w, "ill": distance if numeric else np.where(distance < 0.6, "yes", "no")})


def played(test: pd.DataFrame, settings: dict[str, Any], *, numeric: bool) -> Any:
    """Plays two ordinary sites, one without labels, and one with too few rows for its generator."""
    sites = {
        "Aden": patients(100, 1, numeric=numeric),
        "Bern": patients(100, 2, numeric=numeric),
        "Cork": patients(100, 3, numeric=numeric).drop(columns="ill"),
        "Doha": patients(4, 4, numeric=numeric),
    }
    common = {"play.runner": "rounds", "play.moves": 2, "play.samples": 100, "data.test": test, "after_play": []}
    return ng.run_data(sites, label="ill", settings=common | settings, progress=False)


def overall_scores(run: Any) -> Any:
    return run.frame("scores").query("population == 'all'").set_index(["player", "metric"])


@pytest.fixture(autouse=True)
def _in_temporary_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("settings", "model"),
    [
        pytest.param({}, "personal model", id="default"),
        pytest.param({"play.runner": "virtual"}, "personal model", id="virtual"),
        pytest.param({"model.players.Bern.kind": "low-rank-mixture"}, "personal model", id="mixed"),
        pytest.param({"play.baseline": False}, "personal model", id="no-baseline"),
        pytest.param(RECIPE, "personal model", id="recipe"),
        pytest.param(BUDGET, "generator", id="budget"),
        pytest.param({"model.personal.kind": None}, "generator", id="no-predictor"),
    ],
)
def test_classes(settings: dict[str, Any], model: str) -> None:
    check_classes(settings, model)


def test_classes_on_ray() -> None:
    with ray_session():
        check_classes({"play.runner": "ray", "play.mode": "synchronous"}, "personal model")


def check_classes(settings: dict[str, Any], model: str) -> None:
    test = patients(200, 0, numeric=False)
    run = played(test, settings, numeric=False)
    scores = overall_scores(run)
    for site, player in zip(("Aden", "Bern", "Cork", "Doha"), run.players, strict=True):
        predicted = ng.predict(run, test.drop(columns="ill"), player=site, with_class=True)
        assert predicted.attrs["model"] == model
        assert scores.loc[site, "accuracy"]["score"] == pytest.approx((predicted["class"] == test["ill"]).mean())
        auc = roc_auc_score(test["ill"] == "yes", predicted["yes"] / predicted["no"])
        assert scores.loc[site, "auc"]["score"] == pytest.approx(auc)
        assert player["log_class"] == pytest.approx(-log_loss(test["ill"], predicted[["no", "yes"]]), rel=1e-5)
    if model == "personal model":
        assert np.isnan(scores.loc["Cork", "accuracy"]["gain"])
        assert ("without labelled rows" if settings.get("play.baseline", True) else "off") in run.summary["gain"][
            "note"
        ]


@pytest.mark.parametrize("settings", [{}, RECIPE], ids=["default", "recipe"])
def test_numeric_target(settings: dict[str, Any]) -> None:
    test = patients(200, 0, numeric=True)
    run = played(test, settings, numeric=True)
    scores = overall_scores(run)
    for site in ("Aden", "Bern", "Cork", "Doha"):
        predicted = ng.predict(run, test.drop(columns="ill"), player=site)["ill"]
        assert scores.loc[site, "r2"]["score"] == pytest.approx(r2_score(test["ill"], predicted), rel=1e-5)
    assert np.isnan(scores.loc["Cork", "r2"]["gain"])
    assert "without labelled rows" in run.summary["gain"]["note"]
