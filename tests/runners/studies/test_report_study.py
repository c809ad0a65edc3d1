"""The report of a study: its words, its figures, its tables, escaped and closed to the network."""

import html
import json
import re
import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from nashgossip.runners import read_study, write_report
from nashgossip.runners.answers.wording import outcome_label
from nashgossip.runners.cli.main import app
from nashgossip.runners.runs import RunDirectoryError
from nashgossip.runners.studies.columns.cells import mean_words
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.definition.study_file import FigureSection
from nashgossip.runners.studies.directory import open_study, write_trial
from nashgossip.runners.studies.page import render_study, write_study_report
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.runners.studies.playing.single_trial import play_trial

EVIL = "</script><script>alert('x')</script>"
CONTENT: dict[str, Any] = {
    "name": "small",
    "description": "Three sizes & a typing error.",
    "experiment": "ring",
    "set": {"play.moves": 12, "play.samples": 5000, "play.measure": 0},
    "vary": {"topology.arguments": [{"n": 4}, {"n": EVIL}, {"n": 6}]},
    "seeds": 2,
    "measure": ["graph"],
    "figures": {
        "rates": {"kind": "scatter", "x": "predicted_rate", "y": ["measured_rate"], "title": "speed"},
        "errors": {"kind": "curves", "y": ["error_rms"], "by": "topology.arguments", "y_scale": "log"},
        "nothing": {"x": "topology.arguments", "y": ["accuracy_max"]},
        "unknown": {"x": "topology.arguments", "y": ["no_such_column"]},
    },
}


@pytest.fixture(scope="module")
def small(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A study of which all trials but the last one have been played, one after the other in this process."""
    path = tmp_path_factory.mktemp("studies") / "small"
    file = parse_study(CONTENT).whole()
    base = file.base()
    with open_study(path, file):
        for trial in plan_trials(file, base)[:-1]:
            write_trial(path, play_trial(base, trial, file.measure))
    return path


@pytest.fixture(scope="module")
def page(small: Path) -> str:
    return render_study(read_study(small))


def columns_of(page: str, title: str) -> dict[str, list[str]]:
    """Heading → cells of a table of the page."""
    table = page[page.index(f"<caption><span>{title}") :].partition("</table>")[0]
    heads = re.findall(r'<button type="button">(.*?)</button>', table)
    cells = re.findall(r"<t[hd][^>]* data-value=\"[^\"]*\">(.*?)</t[hd]>", table)
    return {head.replace("<wbr>", ""): cells[k :: len(heads)] for k, head in enumerate(heads)}


def test_a_study_says_what_was_varied_and_what_happened(small: Path, page: str) -> None:
    read_study(small)
    assert "Three sizes &amp; a typing error. Varied: topology.arguments (mode: grid)." in page
    assert "3 points, each played with 2 seeds." in page
    assert "5 of 6 trials have ended, 2 of them failed. Outcomes: " in page
    assert "1 of 6 trials have not been played" in page
    assert "2 of the study's 5 trials failed, and no failed trial is shown" in html.unescape(page)
    assert page.count('<th scope="row">2</th>') == 1, "the failed trials are listed with their errors"


def test_the_tables_hold_the_means_and_every_trial(small: Path, page: str) -> None:
    found = read_study(small)
    points = columns_of(page, "Means over seeds ± standard error")
    assert list(points)[:4] == ["topology.arguments", "trials", "measured slope", "predicted slope"]
    assert [html.unescape(cell) for cell in points["topology.arguments"]] == ['{"n": 4}', '{"n": 6}']
    for row, text in zip(found.points.to_pylist(), points["distance to the equilibrium"], strict=True):
        assert text == mean_words(row, "equilibrium_error_rms")
        assert float(text.split(" ")[0]) == pytest.approx(row["equilibrium_error_rms"], rel=0.05)
    trials = columns_of(page, "Every finished trial")
    assert trials["trial"] == ["0", "1", "2", "3", "4"]
    assert trials["outcome"] == list(map(outcome_label, found.table.column("outcome").to_pylist()))


def test_figures_are_drawn_that_know_something_and_the_rest_is_said_to_be_left_out(page: str) -> None:
    assert page.count("<svg ") == 2
    assert "Speed: every trial, beside the diagonal" in page
    assert "figure &#39;nothing&#39; is left out: no trial has values for it" in page
    assert "figure &#39;unknown&#39; is left out: a figure asks for column" in page
    names = re.findall(r' id="([^"]+)"', page)
    assert len(names) == len(set(names)), "no name stands twice in a page"


def test_nothing_comes_from_elsewhere_and_values_stay_text(page: str) -> None:
    assert "<script>alert" not in page
    assert "&lt;script&gt;alert" in page
    assert "default-src 'none'; script-src 'sha256-" in page
    links = re.findall(r"(?:src|href)=\"(?!data:|#)([^\"]*)", page)
    assert links == []


@pytest.mark.slow
def test_the_command_reports_on_studies_too(small: Path, page: str, tmp_path: Path) -> None:
    copy = tmp_path / "study"
    shutil.copytree(small, copy)
    result = CliRunner().invoke(app, ["report", str(copy)])
    assert result.exit_code == 0, result.output
    assert (copy / "report.html").read_text("utf-8") == page, "the same study gives the same page"
    shutil.rmtree(copy / "trials")
    assert write_study_report(read_study(copy), tmp_path / "other.html") == tmp_path / "other.html"
    assert "No trial is finished yet." in (tmp_path / "other.html").read_text("utf-8")


def test_a_directory_that_is_neither_is_refused(tmp_path: Path) -> None:
    with pytest.raises(RunDirectoryError, match="holds no experiment.yaml"):
        write_report(tmp_path)
    result = CliRunner().invoke(app, ["report", str(tmp_path)])
    assert result.exit_code == 2
    assert json.dumps(str(tmp_path))[1:-1] in result.stderr


@pytest.mark.slow
def test_a_map_has_a_caption(small: Path) -> None:
    found = read_study(small)
    section = FigureSection(kind="map", x="trial", y=["edges", "equilibrium_error_rms", "predicted_rate"], title="map")
    file = found.file.model_copy(update={"figures": {"map": section}})
    assert "Map: one trial per setting" in render_study(replace(found, file=file))


@pytest.mark.slow
def test_tables_name_the_file_of_the_rows_that_they_leave_out(small: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nashgossip.runners.studies.page.MOST_ROWS", 1)
    monkeypatch.setattr("nashgossip.runners.studies.page.MOST_FAILURES", 1)
    page = render_study(read_study(small))
    assert "; 1 more are in points.parquet" in page
    assert "; 4 more are in table.parquet" in page
    assert "Errors of the failed trials; 1 more are in table.parquet" in page


def test_a_study_without_figures_has_a_page_before_its_first_trial(tmp_path: Path) -> None:
    with open_study(tmp_path, parse_study({**CONTENT, "figures": {}}).whole()):
        study = read_study(tmp_path)
    assert "No trial is finished yet." in render_study(study)
    assert study.summary()["failed"] == 0
