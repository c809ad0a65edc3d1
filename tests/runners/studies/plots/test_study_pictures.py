"""Figures of studies: what they show of a table that is known, and columns that there are not."""

import io
import subprocess
import sys
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text
from scipy import stats

from nashgossip.runners import Study
from nashgossip.runners.studies import StudyError, draw_curves, draw_figure, draw_scatter
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.definition.study_file import FigureSection

FILE = parse_study({"experiment": "ring", "vary": {"x": [1, 2], "kind": ["a", "b"]}, "seeds": 3})


def made(seeds: int = 3) -> Study:
    """Two values of x and two kinds: y = x + noise of the seed, the last trial failed."""
    trials = []
    for number, (x, kind, seed) in enumerate(product((1, 2), "ab", range(seeds))):
        row: dict[str, Any] = {
            "trial": number,
            "point": number // seeds,
            "replicate": seed,
            "x": x,
            "kind": kind,
            "seed": number,
        }
        row |= {"outcome": "converged", "y": x + 0.1 * seed, "minus": -x - 0.1 * seed, "some": None if seed else 1.0}
        times = [0.0, 1.0, 2.0]
        curve = {"time": times, "error_rms": [np.exp(-t + 0.1 * seed) for t in times]}
        trials.append({"row": row, "curve": curve})
    trials[-1]["row"] |= {"outcome": "failed", "error": "why", "y": None, "minus": None}
    trials[-1]["curve"] = None
    table, curves = tabulate(trials)
    return Study(Path("nowhere"), FILE, len(trials), table, curves)


def drawn(study: Study, section: FigureSection) -> Figure | None:
    return draw_figure(study, **dict(section))


def test_a_scatter_plot_leaves_out_trials_without_a_prediction() -> None:
    figure = draw_scatter(made(), FigureSection(kind="scatter", x="some", y=["y"]))
    assert figure is not None
    assert figure.axes[0].collections[0].get_offsets().tolist() == [[1, 1], [1, 1], [1, 2], [1, 2]]


def test_lines_are_means_with_their_interval_over_seeds() -> None:
    figure = drawn(made(5), FigureSection(x="x", y=["y"], by="kind"))
    assert figure is not None
    (panel,) = figure.axes
    first, second = panel.get_lines()
    assert first.get_xdata() == pytest.approx([1, 2])
    assert first.get_ydata() == pytest.approx([1.2, 2.2])
    assert second.get_ydata() == pytest.approx([1.2, 2.15])  # of the four that did not fail
    low, high = stats.t.interval(0.95, 4, loc=1.2, scale=stats.sem([1, 1.1, 1.2, 1.3, 1.4]))
    band = panel.collections[0].get_paths()[0].vertices
    assert band[:, 1].min() == pytest.approx(low)
    assert band[band[:, 0] == 1][:, 1].max() == pytest.approx(high)
    assert [text.get_text() for text in panel.get_legend().get_texts()] == ["a", "b"]


def test_dots_over_words_stand_side_by_side() -> None:
    figure = drawn(made(), FigureSection(kind="dots", x="kind", y=["y"]))
    assert figure is not None
    (panel,) = figure.axes
    assert [text.get_text() for text in panel.get_xticklabels()] == ["a", "b"]
    assert set(panel.collections[0].get_offsets()[:, 0]) == {0, 1}
    with pytest.raises(StudyError, match="column 'kind' holds texts"):
        draw_scatter(made(), FigureSection(kind="scatter", x="kind", y=["y"]))


def test_a_study_that_asks_for_no_figure_has_those_of_its_main_results() -> None:
    study = made()
    known = replace(study, table=study.table.append_column("accuracy_mean", study.table.column("y")))
    assert known.figures == {"accuracy": FigureSection(x="x", y=["accuracy_mean"], by="kind")}
    assert draw_figure(known, "accuracy") is not None
    assert study.figures == {}


def test_lines_over_names_stand_side_by_side_and_leave_out_what_a_trial_does_not_know() -> None:
    figure = drawn(made(), FigureSection(x="kind", y=["y"], where={"x": 1}))
    assert figure is not None
    (panel,) = figure.axes
    assert [text.get_text() for text in panel.get_xticklabels()] == ["a", "b"]
    assert panel.get_lines()[0].get_ydata() == pytest.approx([1.1, 1.1])
    assert drawn(made(), FigureSection(x="x", y=["some"])) is None


def test_a_scatter_shows_every_trial_beside_the_diagonal() -> None:
    figure = draw_scatter(made(), FigureSection(x="minus", y=["minus"], by="kind", x_scale="log", y_scale="log"))
    assert figure is not None
    (panel,) = figure.axes
    dots = np.concatenate([c.get_offsets() for c in panel.collections if len(c.get_offsets()) > 1])
    assert len(dots) == 11
    assert sorted({round(float(v), 6) for v in dots[:, 0]}) == [1, 1.1, 1.2, 2, 2.1, 2.2]
    assert panel.get_xlabel() == "−minus"
    assert draw_scatter(made(), FigureSection(x="x", y=["some"], where={"kind": "c"})) is None


def test_dots_have_no_diagonal() -> None:
    figure = drawn(made(), FigureSection(kind="dots", x="x", y=["y"]))
    assert figure is not None
    assert figure.axes[0].get_lines() == []


def test_curves_are_geometric_means_on_a_logarithmic_axis() -> None:
    figure = draw_curves(made(), FigureSection(y=["error_rms"], by="kind", y_scale="log"))
    assert figure is not None
    line = figure.axes[0].get_lines()[0]
    assert line.get_ydata() == pytest.approx(np.exp([0.1, -0.9, -1.9]))
    assert figure.axes[0].get_xlabel() == "moves per player"


def test_columns_that_there_are_not() -> None:
    with pytest.raises(StudyError, match="study study has no figure 'x', expected one of: none"):
        draw_figure(made(), "x")
    with pytest.raises(
        StudyError, match="a figure asks for column 'z', which is not in table.parquet; it has trial, point"
    ):
        drawn(made(), FigureSection(x="x", y=["z"]))
    with pytest.raises(
        StudyError, match="column 'speed', which is not in curves.parquet; it has trial, time, error_rms"
    ):
        draw_curves(made(), FigureSection(y=["speed"]))


def test_long_texts_are_cut() -> None:
    """Matplotlib takes minutes for a text that fills a file."""
    study = made()
    long = study.table.set_column(
        0, "long", pa.array(["x" * 1_000_000 + row["kind"] for row in study.table.to_pylist()])
    )
    figure = drawn(replace(study, table=long), FigureSection(x="long", y=["y"], by="long", title="x" * 1_000_000))
    assert figure is not None
    assert max(len(text.get_text()) for text in figure.findobj(Text)) == 200


@pytest.mark.slow
def test_numbers_that_no_axis_can_hold_are_unknown_and_texts_are_refused() -> None:
    for kind in ("lines", "dots", "scatter"):
        figure = draw_figure_of(FigureSection(kind=kind, x="y", y=["minus"]), minus=1.7e308)
        assert figure is not None
        figure.savefig(io.BytesIO(), format="svg")
    with pytest.raises(StudyError, match="a figure asks for numbers, but column 'kind' holds texts; choose another"):
        drawn(made(), FigureSection(x="x", y=["kind"]))


def draw_figure_of(section: FigureSection, **first: float) -> Figure | None:
    """A figure of a study whose first trial has other values."""
    study = made()
    rows = study.table.to_pylist()
    rows[0] |= first
    table, _ = tabulate({"row": row, "curve": None} for row in rows)
    file = FILE.model_copy(update={"figures": {"one": section}})
    return draw_figure(replace(study, table=table, file=file), "one")


def of_seeds(column, values, times=([0.0, 1.0],) * 4):
    """One setting with several seeds. Each trial has one value of `column`, and measures it at its own times."""
    trials = [
        {
            "row": {"trial": k, "point": 0, "x": 1, "kind": "a", "seed": k, "outcome": "finished", column: value},
            "curve": {"time": at, column: [value] * len(at)},
        }
        for k, (value, at) in enumerate(zip(values, times, strict=True))
    ]
    return Study(Path("nowhere"), FILE, len(trials), *tabulate(trials))


@pytest.mark.parametrize(("last", "marked"), [([0.0, 5.0, 9.0], True), ([0.0, 4.0, 9.0], False)])
def test_curves_have_markers_only_where_all_seeds_were_measured(last, marked):
    found = of_seeds("accuracy", [0.5, 0.6, 0.7], [[0.0, 5.0, 9.0], [0.0, 5.0, 9.0], last])
    figure = draw_curves(found, FigureSection(kind="curves", x="time", y=["accuracy"]))
    (line,) = figure.axes[0].get_lines()
    assert (line.get_marker() != "none") == marked == (list(line.get_xdata()) == [0, 5, 9])
    assert ("interpolated" in figure.get_supxlabel()) != marked


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("scale", ["linear", "log"])
@pytest.mark.parametrize(
    ("column", "values", "lowest", "highest"),
    [
        ("accuracy_group_3", [0.1, 0.2, 0.9, 0.95], 0, 1),
        ("mean_auc", [0.1, 0.2, 0.9, 0.95], 0, 1),
        ("equilibrium_error_rms", [0.1, 0.2, 0.9, 0.95], 0, np.inf),
        ("gain_mean", [0.1, 0.2, 0.9, 0.95], -np.inf, np.inf),
        ("accuracy", [10.0, 20.0, 90.0, 95.0], -np.inf, np.inf),  # a user's column in per cent
    ],
)
def test_intervals_end_at_the_limits_of_their_metric(column, values, lowest, highest, scale):
    sample, back = (np.log(values), np.exp) if scale == "log" else (values, np.array)
    expected = back(stats.t.interval(0.95, 3, np.mean(sample), stats.sem(sample))).clip(lowest, highest)
    found = of_seeds(column, values)
    bars = drawn(found, FigureSection(x="x", y=[column], y_scale=scale)).axes[0].collections[0]
    band = draw_curves(found, FigureSection(kind="curves", x="time", y=[column], y_scale=scale)).axes[0].collections[0]
    for spread in (bars, band):
        heights = spread.get_paths()[0].vertices[:, 1]
        assert (heights.min(), heights.max()) == pytest.approx(expected)


def of_rows(vary: dict[str, list[Any]], rows: list[dict[str, Any]]) -> Study:
    """One trial for each row."""
    common = {"replicate": 0, "seed": 0, "outcome": "finished"}
    trials = [{"row": {"trial": k, "point": k, **common, **row}, "curve": None} for k, row in enumerate(rows)]
    return Study(Path("nowhere"), parse_study({"experiment": "ring", "vary": vary}), len(rows), *tabulate(trials))


def test_values_without_a_place_on_a_numeric_axis_are_horizontal_lines():
    heights = {"1": 0.1, "8": 0.4, "inf": 0.7, "all": 0.9, "most": 0.9}
    found = of_rows({"x": list(heights)}, [{"x": x, "y": y} for x, y in heights.items()])
    (panel,) = draw_figure(found, x="x", y="y").axes
    line, *levels = panel.lines
    assert line.get_xydata().tolist() == [[1, 0.1], [8, 0.4]]
    assert [level.get_ydata()[0] for level in levels] == [0.7, 0.9]
    assert [text.get_text() for text in panel.get_legend().get_texts()] == ["inf", "all,\nmost"]


@pytest.mark.parametrize(("scale", "middle"), [("linear", 50.5), ("log", 10)])
def test_a_map_has_its_contour_where_the_prediction_crosses_the_level(scale, middle):
    rows = [{"x": x, "h": h, "y": h / 10, "p": float(x > 1)} for x, h in product((1, 100), (2, 4))]
    found = of_rows({"x": [1, 100], "h": [2, 4]}, rows)
    dots, contour = draw_figure(found, kind="map", x="x", y=["h", "y", "p"], x_scale=scale).axes[0].collections
    assert dots.get_array().tolist() == [0.2, 0.4, 0.2, 0.4]
    assert contour.get_paths()[0].vertices[:, 0] == pytest.approx(middle, rel=1e-3)
    assert draw_figure(found, kind="map", x="x", y=["h", "y", "p"], where={"h": 3}) is None


def test_a_caption_names_the_selected_trials():
    assert draw_figure(made(), x="x", y="y", where={"kind": "a"}).get_label().count("only kind=a") == 1
    assert "only" not in draw_figure(made(), x="x", y="y").get_label()


def test_a_measurement_and_its_prediction_have_short_legend_entries():
    rows = [{"x": x, "equilibrium_error_rms": 0.2, "mmd_predicted": 0.1, "mmd_first": 0.3} for x in (1, 2)]
    (panel,) = draw_figure(of_rows({"x": [1, 2]}, rows), x="x", y=["equilibrium_error_rms", "mmd_predicted"]).axes
    assert panel.get_ylabel() == "distance to the equilibrium (MMD)"
    assert [text.get_text() for text in panel.get_legend().get_texts()] == ["measured", "predicted"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("kind", ["lines", "dots", "scatter"])
def test_long_and_unusual_names_stay_whole_and_leave_room_for_the_data(kind):
    names = ["_hidden", r"$\unknown$ <b>", "a ring with two shortcuts between the largest hospitals"]
    rows = [{"x": x, "name": name, "y": x + k} for x in (1, 2) for k, name in enumerate(names)]
    figure = draw_figure(of_rows({"x": [1, 2], "name": names}, rows), kind=kind, x="x", y="y", by="name")
    figure.draw_without_rendering()
    (panel,) = figure.axes
    assert [text.get_text() for text in panel.get_legend().get_texts()][:3] == names
    assert panel.get_legend().get_window_extent().x1 <= figure.bbox.x1
    assert panel.bbox.width / figure.dpi > 3.5


@pytest.mark.slow
def test_the_plots_and_the_report_of_a_run_do_not_import_seaborn(tmp_path):
    program = (
        "import sys; import nashgossip as ng; from nashgossip.runners import run_experiment, write_report;"
        "run = run_experiment('ring', ['play.moves=2'], out=sys.argv[1], progress=False);"
        "ng.draw_convergence(run); write_report(run); assert 'seaborn' not in sys.modules"
    )
    assert subprocess.run([sys.executable, "-c", program, tmp_path / "run"], check=False).returncode == 0
