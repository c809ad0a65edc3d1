"""Figures and tables that are exported for a paper stay readable at the width of a column."""

from dataclasses import replace
from itertools import pairwise

import pandas as pd
import pyarrow as pa
import pytest

from nashgossip import runners
from nashgossip.runners import save_for_paper
from nashgossip.runners.exports.latex import fitting_columns
from nashgossip.runners.studies import draw_curves
from nashgossip.runners.studies.definition.study_file import FigureSection
from nashgossip.runners.studies.plots.printing import COLUMN, fit_for_print

from ..studies.plots.test_study_pictures import drawn, made

LONG = "distance to the equilibrium of all the players in the game (RMS)"


def printed(section, study=None):
    figure = drawn(study or made(), section)
    fit_for_print(figure)
    figure.draw_without_rendering()
    return figure, figure.axes[0]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "section",
    [
        FigureSection(x="x", y="y", by="kind", labels={"y": LONG, "x": LONG, "kind": LONG}),
        FigureSection(x="x", y=["y", "minus"], labels={"y": LONG, "minus": f"negative {LONG}"}, title="A title"),
    ],
)
def test_long_labels_stay_inside_the_figure_and_leave_the_width_to_the_data(section):
    figure, panel = printed(section)
    assert figure.get_size_inches()[0] == COLUMN
    assert panel.get_position().width > 2 / 3
    legend = figure.legends[0].get_window_extent()
    assert legend.y1 <= panel.xaxis.label.get_window_extent().y0
    for box in (legend, panel.xaxis.label.get_window_extent(), panel.yaxis.label.get_window_extent()):
        assert figure.bbox.contains(box.x0, box.y0)
        assert figure.bbox.contains(box.x1, box.y1)


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("ends", [(1, 20), (100, 20_000), (0.0001, 0.09), (1000, 900_000), (1, 10**7)])
def test_ticks_of_a_logarithmic_axis_do_not_overlap(ends):
    study = made()
    column = pa.array([float(ends[x - 1]) for x in study.table["x"].to_pylist()])
    study = replace(study, table=study.table.append_column("size", column))
    _, panel = printed(FigureSection(x="size", y="y", x_scale="log"), study)
    low, high = panel.get_xlim()
    labels = [label for label in panel.get_xticklabels() if low <= label.get_position()[0] <= high]
    assert len(labels) >= 3
    assert len({label.get_fontsize() for label in labels}) == 1
    assert all(left.get_window_extent().x1 < right.get_window_extent().x0 for left, right in pairwise(labels))


def test_where_accepts_a_list_of_values():
    kinds = {}
    for wanted in (["b"], ["a", "b"]):
        figure = drawn(made(), FigureSection(x="x", y="y", by="kind", where={"kind": wanted}))
        kinds[len(wanted)] = [text.get_text() for text in figure.axes[0].get_legend().get_texts()]
    assert kinds == {1: ["b"], 2: ["a", "b"]}


def test_points_with_missing_values_are_counted_in_a_note():
    note = "points left out because a trial has no value"
    assert f"{note}: 2" in drawn(made(), FigureSection(x="x", y=["y", "some"])).get_label()
    assert note not in drawn(made(), FigureSection(x="x", y="y")).get_label()


@pytest.mark.slow
def test_dollar_signs_in_a_title_are_not_parsed():
    figure, panel = printed(FigureSection(x="x", y="y", by="kind", title=r"cost $\unknown$ x"))
    assert figure.encoded("svg")
    assert panel.get_title() == r"cost $\unknown$ x"


@pytest.mark.slow
def test_long_category_names_leave_room_for_the_data():
    study = made()
    names = pa.array([f"{kind}: a rather long name of a graph" for kind in study.table["kind"].to_pylist()])
    _, panel = printed(FigureSection(x="name", y="y"), replace(study, table=study.table.append_column("name", names)))
    assert panel.bbox.height / panel.figure.dpi > 1.4


def test_missing_predicted_band_is_noted():
    study = made()
    curves = study.curves
    for name in ("predicted_error_rms", "predicted_error_low", "predicted_error_high"):
        curves = curves.append_column(name, pa.nulls(len(curves), pa.float64()))
    section = FigureSection(kind="curves", x="time", y=["error_rms", "predicted_error_rms"])
    assert "no predicted band" in draw_curves(replace(study, curves=curves), section).get_label()


def test_figure_without_trials_is_reported(tmp_path, caplog):
    figures = {"empty": {"x": "play.moves", "y": "equilibrium_error_rms", "where": {"play.moves": 9}}}
    file = {"experiment": "ring", "vary": {"play.moves": [2]}, "seeds": 1, "figures": figures}
    found = runners.study(file, out=tmp_path / "study", jobs=1)
    assert [file.name for file in save_for_paper(found.path, tmp_path / "out")] == ["points.csv", "points.tex"]
    assert "figure 'empty' is left out: no trial has values for it" in caplog.messages


def test_latex_table_keeps_the_columns_that_fit():
    frame = pd.DataFrame({name: ["0.1234 ± 0.0012"] for name in "abcdefgh"})  # 87 points each
    assert list(fitting_columns(frame, 6.9, at_least=2)) == list("abcde")
    assert list(fitting_columns(frame, 1.0, at_least=2)) == list("ab")
