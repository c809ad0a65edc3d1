"""Examples give the results that they describe. Building the site runs all of them."""

import runpy
from pathlib import Path
from typing import Any

import numpy as np
import pytest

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


def test_each_example_has_a_place_on_the_site_which_runs_it():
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
