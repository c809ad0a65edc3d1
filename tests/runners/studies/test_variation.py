"""The tables and figures of a study show what differs, and say what gains and rates mean."""

import html
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console

from nashgossip.runners import Study, study
from nashgossip.runners.cli.output.study import study_table
from nashgossip.runners.studies import draw_figure
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.planning.trials import Trial
from nashgossip.runners.studies.playing.single_trial import play_trial
from nashgossip.runners.studies.shown_columns import common_columns, graph_columns

OWN_ROWS = "are measured on each player's own held-out rows"


@pytest.fixture(scope="module")
def graphs(tmp_path_factory):
    content = {
        "experiment": "ring",
        "set": {"play.moves": 3, "play.samples": 50, "play.measure": 20, "topology.arguments": {"n": 6}},
        "variants": {"graph": {name: {"topology.generator": name} for name in ("ring", "complete")}},
        "vary": {"graph": ["ring", "complete"]},
        "seeds": 1,
        "objective": "max:gain_mean",
        "figures": {"gain": {"x": "graph", "y": ["gain_mean"]}},
    }
    return study(content, out=tmp_path_factory.mktemp("graphs") / "study", jobs=1)


def made(key="play.samples", **columns):
    """Returns a study of two settings with one trial each, which have the given pairs of values."""
    trials = []
    for k in range(2):
        row = {"trial": k, "point": k, "replicate": 0, key: k, "seed": 0, "outcome": "converged"}
        trials.append({"row": row | {name: values[k] for name, values in columns.items()}, "curve": None})
    file = parse_study({"experiment": "ring", "vary": {key: [0, 1]}, "seeds": 1})
    return Study(Path("nowhere"), file, 2, *tabulate(trials))


def printed(found, width=80):
    console = Console(width=width)
    with console.capture() as output:
        console.print(study_table(found, width))
    return " ".join(output.get().split())


@pytest.mark.parametrize("width", [30, 200])
def test_terminal_shows_each_spectral_gap_and_the_common_radius_once(graphs, width):
    text = printed(graphs, width)
    assert {"0.35", "0.84"} <= set(text.split())  # 1 − (0.3 + 0.7 λ), with λ = 1/2 and λ = −1/5
    assert "spectral radius 0.7" in text
    assert text.count("radius") == 1


def test_report_shows_the_spectral_gap_instead_of_the_common_radius(graphs):
    section = html.unescape(render_study(graphs)).split('id="points"')[1].split("</section>")[0]
    assert section.index("spectral gap") < section.index("distance to the equilibrium")
    assert "spectral radius" not in section
    assert OWN_ROWS in section


def test_spectral_gap_is_required_only_for_different_graphs():
    assert graph_columns(made("topology.seed", spectral_gap=[0.1, 0.2])) == ["spectral_gap"]
    assert graph_columns(made("topology.seed", spectral_gap=[0.1, 0.1])) == []
    assert graph_columns(made("topology.seed")) == []
    assert graph_columns(made("alpha.self_weight", spectral_gap=[0.1, 0.2])) == []


def test_common_values_ignore_rounding_but_not_gaps_or_small_scales():
    assert common_columns(made(rounded=[0.3, 0.1 + 0.2], missing=[1, None], small=[1e-20, 2e-20])) == {"rounded"}


def test_answer_table_and_figure_name_the_rows_of_the_gain(graphs):
    assert graphs.table["gain_rows"].to_pylist() == ["held_out"] * 2
    for text in (str(graphs), printed(graphs), draw_figure(graphs, "gain").get_label()):
        assert OWN_ROWS in text


def test_gains_on_different_or_unknown_rows_are_marked():
    mixed = made(gain_mean=[1, 2], gain_rows=["held_out", "test"])
    assert f"some {OWN_ROWS}, and some on the test rows" in printed(mixed)
    assert "rows that were not recorded" in printed(made(gain_mean=[1, 2]))
    assert "gain" not in printed(made(gain_mean=[None, None]))


@pytest.mark.parametrize("scale", ["linear", "log"])
@pytest.mark.parametrize("kind", ["scatter", "dots"])
def test_faster_rates_are_lower_and_negative_on_every_axis(kind, scale):
    found = made(predicted_rate=[-0.7, -0.2], measured_rate=[-0.7, -0.2])
    figure = draw_figure(found, kind=kind, x="predicted_rate", y=["measured_rate"], x_scale=scale, y_scale=scale)
    (panel,) = figure.axes
    assert all(label.get_text().startswith("−") for label in panel.get_yticklabels())
    fast, slow = panel.transData.transform(panel.collections[0].get_offsets())
    assert (fast < slow).all()
    assert "lower is faster" in figure.get_label()


def test_trial_records_only_the_settings_that_were_derived(tmp_path, graphs):
    np.savez(tmp_path / "rows.npz", x=np.random.default_rng(0).normal(size=(80, 3)), y=np.arange(80) % 2)
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": str(tmp_path / "rows.npz"), "label": "y"},
        "play": {"samples": 40, "measure": 0},
    }
    row = play_trial(parse_study({"experiment": experiment}).base(), Trial(0, 0, 0, 0, {}, ()), {})["row"]
    assert row["error"] is None
    assert f"play.moves={row['moves'] // 2}" in row["derived_settings"].split(", ")
    assert "play.samples" not in row["derived_settings"]
    assert "derived" not in printed(graphs)


def test_table_states_derived_settings_or_that_they_differ():
    assert "derived settings: play.moves=1" in printed(made(derived_settings=["play.moves=1"] * 2))
    assert "derived settings differ" in printed(made(derived_settings=["play.moves=1", "play.moves=5"]))
