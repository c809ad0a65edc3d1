"""Which figures of a run's report are tables, SVG or PNG."""

import re

import networkx as nx
import pytest

from nashgossip.runners import read_run, run_experiment
from nashgossip.runners.reports.page_figures import page_figures
from nashgossip.runners.reports.run_page import render_report
from nashgossip.topology import influence


def ring(players, folder):
    settings = {"topology.arguments": {"n": players}, "play.moves": 2, "play.measure": 0, "after_play": []}
    run_experiment("ring", settings, out=folder, progress=False)
    return read_run(folder)


def test_a_small_matrix_is_a_table_of_percentages_with_literal_names(tmp_path):
    run = ring(4, tmp_path)
    shares = influence(run.graph)
    nx.relabel_nodes(run.graph, {next(iter(run.graph)): "<b>"}, copy=False)
    table = render_report(run).partition("share of the model (%)")[2].partition("</table>")[0]
    cells = re.findall(r'--shade:([\d.]+)">(\d+)<', table)
    assert [int(text) for _, text in cells] == pytest.approx(100 * shares.ravel(), abs=0.5)
    assert [float(shade) for shade, _ in cells] == pytest.approx(shares.ravel() / shares.max(), abs=0.005)
    assert "<b>" not in table
    assert table.count("<span>&lt;b&gt;</span>") == 2


@pytest.mark.slow
@pytest.mark.parametrize(("players", "start"), [(11, "<svg "), (41, '<img src="data:image/png')])
def test_a_larger_matrix_is_an_image(players, start, tmp_path):
    (figure,) = [one for one in page_figures(ring(players, tmp_path), None) if one.caption.startswith("Influence")]
    assert figure.content.startswith(start)
