"""Examples give the results that they describe. Building the site runs those that train no network for minutes."""

import runpy
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from ..conftest import missing_data

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MPLBACKEND", "agg")

    def run(name: str) -> dict[str, Any]:
        found = runpy.run_path(str(EXAMPLES / name))
        import matplotlib.pyplot as plt

        plt.close("all")
        return found

    return run


def test_each_example_has_a_place_on_the_site():
    order = (EXAMPLES.parent / "docs" / "_extensions" / "example_pages.py").read_text("utf-8")
    assert [path.name for path in EXAMPLES.glob("*.py") if f'"{path.name}"' not in order] == []


@pytest.mark.slow
def test_own_model_becomes_the_predicted_mixture(run):
    found = run("own_model.py")
    for i in found["G"]:
        made = np.histogram(found["outcome"].after[i]["x"], found["Histogram"].edges)[0] / 20_000
        away = [abs(shares[i] - found["predicted"][i]).sum() / 2 for shares in (found["own"], made[None].repeat(4, 0))]
        assert away[1] < away[0] / 4


@pytest.mark.slow
def test_own_graph_converges(run):
    assert run("own_graph.py")["outcome"].outcome == "converged"


@pytest.mark.slow
def test_clinics_gain_on_the_population_of_all(run):
    scores = run("patients.py")["scores"].query("metric == 'accuracy'")
    assert set(scores.query("population == 'all'")["verdict"]) == {"gained"}
    assert "lost" not in set(scores["verdict"])


@pytest.mark.slow
def test_biased_selection_removes_the_variance_that_accumulation_keeps(run):
    variance_left = run("biased_selection.py")["variance_left"]
    assert variance_left(False, seed=0) > 0.9
    assert variance_left(True, seed=0) < 0.2


@pytest.mark.slow
def test_corrected_samples_give_a_better_model_than_uncorrected_ones(run):
    found = run("corrected_samples.py")
    assert found["distance"](found["correct"]) < found["distance"](None)


@pytest.mark.slow
def test_curation_backfires_if_most_samples_come_from_the_other_model(run):
    found = run("random_curation.py")
    mean_reward, curate = found["mean_reward"], found["curate"]
    assert mean_reward(curate, 0.2) > mean_reward(None, 0.2)
    assert mean_reward(curate, 0.8) < mean_reward(None, 0.8)


@pytest.mark.exhaustive
def test_the_perplexity_rises_slightly_with_and_without_resampling_by_a_detector(run, capsys):
    pytest.importorskip("transformers")
    if reason := missing_data("sib200"):
        pytest.skip(reason)
    run("detector_resampling.py")
    pooled, resampled = np.loadtxt(capsys.readouterr().out.splitlines())[:, 1].reshape(2, 3)
    assert pooled[0] == resampled[0] < pooled[-1]
    assert max(pooled[-1], resampled[-1]) < 1.01 * pooled[0]
