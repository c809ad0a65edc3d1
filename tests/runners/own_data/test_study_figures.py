"""A study whose settings have different equilibria is drawn by the distance to the pooled data."""

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import draw_figure, write_report

SETTINGS = {"play.moves": 6, "play.samples": 400, "seeds": 1, "model.family": "gaussian"}


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def study_of(settings=SETTINGS, **arguments):
    site = np.arange(6).repeat(40)
    table = pd.DataFrame({"site": np.take(list("abcdef"), site), "u": np.random.default_rng(0).normal(site)})
    return ng.study_data(table, player="site", settings=settings, jobs=1, progress=False, **arguments)


def ends_of_curves(figure):
    """Returns the last value of each curve with markers."""
    lines = figure.axes[0].get_lines()
    return [line.get_ydata()[-1] for line in lines if len(line.get_ydata()) and line.get_marker() != "None"]


@pytest.mark.parametrize(
    "arguments", [{"graph": ["path", "complete"]}, {"graph": "ring", "vary": {"alpha.self_weight": [0.8, 0.2]}}]
)
def test_the_setting_nearest_to_the_pooled_data_has_the_lowest_curve(arguments):
    study = study_of(**arguments)
    worse, better = study.frame("curves").groupby("trial")["pooled_mean"].last()
    assert better < worse
    for figure in (draw_figure(study), ng.draw_convergence(study), ng.draw_convergence(study.path, "bytes")):
        assert "pooled data" in figure.axes[0].get_ylabel()
        assert ends_of_curves(figure) == pytest.approx([worse, better])
    assert draw_figure(study, kind="dots") is not None
    page = write_report(study).read_text("utf-8")
    assert "pooled data" in page.partition("<figcaption>")[2].partition("</figcaption>")[0]


def test_settings_with_one_equilibrium_show_the_distance_to_it():
    figure = ng.draw_convergence(study_of(graph="ring", vary={"network.loss": [0, 0.5]}))
    assert "equilibrium" in figure.axes[0].get_ylabel()
    assert len(ends_of_curves(figure)) == 2


def test_the_figures_of_a_study_file_come_first():
    own = {"convergence": {"kind": "curves", "y": ["error_rms"], "by": "topology"}}
    study = study_of(SETTINGS | {"figures": own}, graph=["path", "complete"])
    assert "equilibrium" in ng.draw_convergence(study).axes[0].get_ylabel()
