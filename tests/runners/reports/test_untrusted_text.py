"""Formulas and control characters in names stay text in pages, figures, graphs and saved tables."""

import csv
import io
import re
from xml.etree import ElementTree

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import run_experiment, save_for_paper, study, write_report
from nashgossip.runners.answers.pictures import new_picture
from nashgossip.runners.studies.page import write_study_report
from nashgossip.topology import GraphFileError, write_graph

from ...browsers import open_page
from ..storage.test_export import FORMULAS, HARMLESS

CONTROLS = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\uffff]")
NOTE = "This page shows them as escapes"


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder, rng = tmp_path_factory.mktemp("names"), np.random.default_rng(0)
    table = {
        "site": ["=1+1", "-2", "c"] * 20,
        "class": ["=a\x02", "b\uffff"] * 30,
        "=w\x03": rng.normal(size=60).round(2),
    }
    pd.DataFrame(table).to_csv(folder / "table.csv", index=False)
    (folder / "graph.csv").write_text("from,to\n=1+1,-2\n-2,c\nc,=1+1\n")
    plan = {
        "description": "title\x04",
        "topology": {"file": str(folder / "graph.csv")},
        "data": {"source": "table", "file": str(folder / "table.csv"), "label": "class", "player": "site"},
        "play": {"moves": 2, "samples": 50, "measure": 50, "runner": "rounds"},
    }
    run_experiment(plan, out=str(folder / "run"), progress=False)
    return folder / "run"


def test_a_figure_shows_control_characters_as_escapes(caplog):
    figure, (panel,) = new_picture(3, 2)
    panel.plot(["a\x01", "b"], [1, 2], label="c\x02")
    panel.set_yticks([1, 2], ["d\x03", "e"])
    panel.set_title("f\uffff")
    panel.legend()
    svg = figure.encoded("svg")
    ElementTree.fromstring(svg)
    assert all(text in svg.decode() for text in (r"a\x01", r"c\x02", r"d\x03", r"f\uffff"))
    figure.encoded("svg")
    assert caplog.messages == [r"a figure shows control characters as escapes, as in 'a\x01'"]


def test_graphml_escapes_values_and_refuses_names():
    graph, buffer = nx.Graph(), io.BytesIO()
    graph.add_node("a\rb", title="c\x01\rd")
    write_graph(graph, buffer)
    assert dict(nx.parse_graphml(buffer.getvalue()).nodes(data="title")) == {"a\rb": "c\\x01\rd"}
    with pytest.raises(GraphFileError, match=r"'a\\x01'.*control characters"):
        write_graph(nx.path_graph(["a\x01", "b"]), buffer)


@pytest.mark.slow
def test_files_of_a_run_are_well_formed(run, tmp_path):
    ElementTree.parse(run / "graph.graphml")
    page = write_report(run, tmp_path / "page.html").read_text("utf-8")
    assert NOTE in page
    assert not CONTROLS.search(page)
    save_for_paper(run, tmp_path)
    assert len([ElementTree.parse(file) for file in tmp_path.glob("*.svg")]) >= 2
    assert set(pd.read_csv(tmp_path / "players.csv")["player"]) == {"'=1+1", "-2", "c"}


@pytest.mark.slow
def test_files_of_a_study_are_well_formed(tmp_path):
    file = {"experiment": "ring", "set": {"moves": 2}, "vary": {"description": ["=1+1", "a\x01"]}, "seeds": 1}
    found = study(file, out=str(tmp_path / "study"), jobs=1)
    page = write_study_report(found).read_text("utf-8")
    assert not CONTROLS.search(page)
    assert [ElementTree.fromstring(svg) for svg in re.findall("<svg.*?</svg>", page, re.DOTALL)]
    save_for_paper(found.path, tmp_path)
    assert [ElementTree.parse(file) for file in tmp_path.glob("*.svg")]
    assert set(pd.read_csv(tmp_path / "points.csv")["description"]) == {"'=1+1", "a\x01"}
    assert not CONTROLS.search((tmp_path / "points.tex").read_text("utf-8"))


@pytest.mark.slow
def test_a_table_saved_from_the_page_holds_no_formula(browser, run, tmp_path):
    page, seen = open_page(browser, write_report(run, tmp_path / "page.html").as_uri())
    with page.expect_download() as download:
        page.locator("#table button.save").click()
    with download.value.path().open(encoding="utf-8", newline="") as file:
        assert {row[0] for row in csv.reader(file)} == {"player", "'=1+1", "-2", "c"}
    assert "begins with an apostrophe" in page.text_content(".saved")
    assert page.evaluate("(texts) => texts.filter(isFormula)", [*FORMULAS, *HARMLESS]) == FORMULAS
    assert not seen.complaints
