"""The convergence plot compares runs, and marks partitions, failures and forks."""

import io
import json
import shutil

import numpy as np
import pyarrow.compute as pc
import pyarrow.parquet as pq
import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure

import nashgossip as ng
from nashgossip.runners import Network, Partition, Rounds, Virtual, load_experiment, read_run, run_experiment
from nashgossip.runners.engines.outages import outages_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.reports.figures import draw_run
from nashgossip.runners.reports.run_page import _script_data, chosen_records

RING = {"topology.arguments.n": 4, "play.moves": 12, "play.measure": 0}
TIMED = RING | {"play.runner": "virtual", "network.compute": 2}
BROKEN = TIMED | {
    "network.partitions": [{"start": 4, "end": 12, "groups": [[0, 1]]}],
    "network.events": [[14, 2, "down"], [18, 2, "up"], [900, 2, "down"]],
}


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    settings = {"broken": BROKEN, "whole": TIMED, "rounds": RING}
    folder = tmp_path_factory.mktemp("runs")
    return {name: run_experiment("ring", one, out=folder / name, progress=False) for name, one in settings.items()}


@pytest.fixture(scope="module")
def outcome():
    steps = prepare(load_experiment("ring", BROKEN)).playthrough()
    list(steps)
    return steps.outcome()


@pytest.fixture
def branch(runs, tmp_path):
    """A run that was forked at the time 4, which is the simulated time 8, after another partition."""
    folder = shutil.copytree(runs["broken"].path, tmp_path / "branch")
    fork = {"time": 4.0, "changes": {}, "outages": [{"kind": "partition", "start": 0.0, "end": 2.0}]}
    (folder / "about.json").write_text(json.dumps(runs["broken"].about | {"forks": [fork]}))
    expected = runs["broken"].expected
    pq.write_table(expected.filter(pc.field("time") >= 4), folder / "expected.parquet")
    return read_run(folder)


def shaded(panel):
    return [(patch.get_x(), patch.get_x() + patch.get_width()) for patch in panel.patches]


def line(panel, label):
    (found,) = [one for one in panel.lines if one.get_label().startswith(label)]
    return found


def entries(panel):
    return [text.get_text() for text in panel.get_legend().get_texts()]


def test_outages_are_clipped_to_a_period():
    events = ((1, 0, "down"), (3, 0, "up"), (6, 1, "leave"))
    partitions = (Partition(0, 3, (frozenset({0}),)), Partition(5, np.inf, (frozenset({1}),)))
    engine = Virtual(Network(events=events, partitions=partitions))
    assert outages_of(engine, 3, 6) == [
        {"kind": "partition", "start": 5, "end": 6},
        {"kind": "up", "start": 3, "end": 3},
    ]
    assert len(json.loads(json.dumps(outages_of(engine), allow_nan=False))) == 5
    assert outages_of(Rounds()) == []


@pytest.mark.parametrize("axis", ["simulated_time", "time", "moves", "bytes"])
def test_marks_are_at_the_records_of_their_times(runs, outcome, axis):
    frame = runs["broken"].frame()
    at = dict(zip(frame["simulated_time"], frame[axis], strict=True))
    for source in (runs["broken"], outcome):
        left, right = ng.draw_convergence(source, axis).panels
        assert shaded(left) == shaded(right) == [(at[4], at[12])]
        assert list(line(left, "failure").get_xdata()) == [at[14]]
        assert list(line(left, "return").get_xdata()) == [at[18]]
        assert entries(left).count("partition") == 1
        assert "partition" not in entries(right)


def test_a_run_without_outages_has_no_marks(runs):
    assert "outages" not in runs["whole"].about
    assert entries(ng.draw_convergence(runs["whole"]).panels[0]) == ["measured", "predicted ± 2 standard deviations"]


def test_a_branch_has_its_history_its_fork_and_a_later_prediction(branch):
    left = ng.draw_convergence(branch).panels[0]
    assert shaded(left) == [(0, 2), (8, 12)]
    (fork,) = [one for one in left.collections if one.get_label() == "fork"]
    assert [segment[0, 0] for segment in fork.get_segments()] == [8]
    x, y = line(left, "predicted").get_data()
    assert x[np.isfinite(y)].min() == 8

    data = _script_data(branch, chosen_records(branch), None)
    assert data["axis"]["marks"] == [
        ("down", 14, 14),
        ("fork", 8, 8),
        ("partition", 0, 2),
        ("partition", 8, 12),
        ("up", 18, 18),
    ]
    assert [mean is None for mean in data["bands"]["mean"]] == [time < 4 for time in data["times"]]


@pytest.mark.slow
def test_the_file_of_a_branch_shows_its_fork(branch, outcome, tmp_path):
    draw_run(outcome, tmp_path, branch)
    assert (tmp_path / "convergence.png").read_bytes() == ng.draw_convergence(branch).encoded()


def test_each_run_and_its_prediction_have_one_colour(runs, outcome):
    figure = ng.draw_convergence({"_cut": outcome, r"$\bad$": runs["whole"].path})
    left, right = figure.panels
    assert entries(right)[:2] == ["_cut", r"$\bad$"]
    assert entries(right)[2:] == [
        "predicted ± 2 standard deviations",
        "partition",
        "failure or leave",
        "return or join",
    ]
    for k, run in enumerate([runs["broken"], runs["whole"]]):
        measured, predicted = left.lines[2 * k : 2 * k + 2]
        assert measured.get_ydata() == pytest.approx(run.column("error_rms"))
        assert right.lines[k].get_ydata() == pytest.approx(run.column("nash_gap"))
        assert measured.get_color() == predicted.get_color() == right.lines[k].get_color()
    figure.savefig(io.BytesIO(), format="svg")  # A name that was read as a formula would fail here.


def test_twenty_runs_have_twenty_colours_and_one_entry_for_each_mark(runs):
    panel = Figure().subplots()
    ng.draw_convergence(dict.fromkeys(range(20), runs["broken"]), ax=panel)
    assert len({to_hex(handle.get_color()) for handle in panel.get_legend().legend_handles[:20]}) == 20
    assert entries(panel)[20:] == ["predicted", "partition", "failure or leave", "return or join"]
    assert shaded(panel) == [(4, 12)]


def test_runs_without_a_common_clock_share_the_moves(runs):
    assert ng.draw_convergence(runs).panels[0].get_xlabel() == "moves per player"
    with pytest.raises(ValueError, match="simulated time"):
        ng.draw_convergence(runs, "simulated_time")
    assert ng.draw_convergence({}) is None


def test_distances_in_different_units_are_refused(runs, tmp_path):
    folder = shutil.copytree(runs["whole"].path, tmp_path / "black boxes")
    (folder / "summary.json").write_text(json.dumps(runs["whole"].summary | {"mmd": {}}))
    with pytest.raises(ValueError, match="MMD"):
        ng.draw_convergence({"family": runs["whole"], "black boxes": folder})
