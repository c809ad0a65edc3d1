"""Clocks in records, summaries, figures and comparisons, and staleness counted from sending."""

import json
import shutil

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from nashgossip.games.fleet.prediction import FleetSchedule
from nashgossip.runners import Cluster, Fleet, Rounds, Virtual, compare, read_run, run_experiment, study
from nashgossip.runners.engines.clocks import ARBITRARY, COMPUTE_TIMES, MOVES, ROUNDS, Clock
from nashgossip.runners.exports.report import write_report
from nashgossip.runners.reports.plots.convergence import draw_convergence
from nashgossip.runners.runs.axes import records_with_axes
from nashgossip.runners.runs.record_tables.records import read_trace
from nashgossip.runners.studies.columns.curves import trial_curves
from nashgossip.runners.studies.definition.study_file import StudyError
from nashgossip.runners.studies.figures import draw_figure
from nashgossip.runners.studies.plots.curves import common_grid, mean_band, on_grid

SMALL = {"topology.arguments.n": 4, "play.moves": 12, "play.measure": 0, "play.baseline": "false"}
TIMED = {"play.runner": "virtual", "network.compute.mean": 2.0, "network.latency.mean": 5.0}
RUNS = {
    "rounds": {"play.runner": "rounds"},
    "barrier": TIMED | {"play.mode": "synchronous", "network.in_seconds": "true"},
    "free": TIMED | {"network.in_seconds": "true", "network.speed": "{0: 3}"},
    "unitless": TIMED,
}


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("clocks")
    settings = {name: [f"{key}={value}" for key, value in (SMALL | own).items()] for name, own in RUNS.items()}
    return {name: run_experiment("ring", settings[name], out=str(folder / name), progress=False) for name in RUNS}


@pytest.mark.parametrize(
    ("engine", "clock"),
    [
        (Rounds(), Clock(ROUNDS)),
        (Virtual(), Clock(COMPUTE_TIMES, ARBITRARY)),
        (Virtual(mode="neighbours"), Clock(ROUNDS, ARBITRARY)),
        (Cluster(), Clock(MOVES)),
        (Cluster(mode="synchronous"), Clock(ROUNDS)),
        (Fleet(), Clock(ROUNDS)),
        (Fleet(FleetSchedule("poisson")), Clock(COMPUTE_TIMES, ARBITRARY)),
    ],
)
def test_clock_of_each_engine(engine, clock):
    assert Clock.of(engine) == clock


def test_barrier_round_takes_the_compute_time_and_the_latency(runs):
    barrier = runs["barrier"]
    assert np.diff(barrier.column("simulated_time"))[1:] == pytest.approx(7.0)  # the first has the opening messages too
    assert barrier.summary["time_per_round"] == pytest.approx(7.0)
    assert barrier.summary["simulated_time"] == barrier.column("simulated_time")[-1]
    assert runs["rounds"].summary["simulated_time"] is runs["free"].summary["time_per_round"] is None


def test_moves_are_counted_and_differ_from_time_with_a_fast_player(runs):
    free = runs["free"]
    assert free.column("moves") == pytest.approx(free.figures("moves", free.detailed).mean(axis=1))
    assert free.column("moves")[-1] == pytest.approx(1.5 * free.times[-1], abs=0.25)  # one move of one player


def test_staleness_since_sending_includes_the_moves_in_transit(runs):
    # A message is sent at a move, arrives 2.5 moves later, and is read by the move that begins next.
    assert {(p["staleness"], p["staleness_since_sent"]) for p in runs["unitless"].players} == {(1.0, 4.0)}
    assert {(p["staleness"], p["staleness_since_sent"]) for p in runs["rounds"].players} == {(1.0, 1.0)}


def test_records_that_a_resumed_run_reads_keep_the_clocks_and_staleness(runs):
    *_, last = read_trace(runs["unitless"].records)
    assert (last.simulated_time, last.moves, last.players[0].staleness_since_sent) == (24.0, 12.0, 4.0)


def test_axes_of_an_earlier_version_are_derived(runs, tmp_path):
    folder = shutil.copytree(runs["unitless"].path, tmp_path / "old")
    file = folder / "records" / "run.parquet"
    pq.write_table(pq.read_table(file).drop_columns(["simulated_time", "moves"]), file)
    about = {key: value for key, value in runs["unitless"].about.items() if not key.endswith("_unit")}
    (folder / "about.json").write_text(json.dumps(about))
    assert records_with_axes(read_run(folder)).equals(runs["unitless"].run)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("names", "axis", "label", "column"),
    [
        (("barrier", "free"), None, "simulated time (s)", "simulated_time"),
        (("barrier", "free"), "bytes", "traffic delivered (MB)", "bytes"),
        (("rounds", "barrier"), None, "rounds", "time"),
        (("rounds", "free"), None, "moves per player", "moves"),
        (("rounds", "free"), "time", "moves per player", "moves"),
    ],
)
def test_compare_uses_an_axis_that_means_the_same_in_all_runs(runs, tmp_path, names, axis, label, column):
    figure = draw_figure(compare([runs[name] for name in names], out=tmp_path / "c", axis=axis), "error_rms")
    assert figure.axes[0].get_xlabel() == label
    drawn = [x for x in runs[names[1]].column(column) if x > 0 or column != "bytes"]  # Bytes have a logarithmic axis.
    assert figure.axes[0].lines[1].get_xdata() == pytest.approx(drawn)
    assert ("share no clock" in figure.get_label()) == (column == "moves")


@pytest.mark.parametrize(
    ("names", "axis", "message"),
    [
        (("free", "rounds"), "simulated_time", "rounds: .* has none.*runner virtual with play.mode=synchronous"),
        (("free", "unitless"), "simulated_time", "in seconds in some of these runs and in arbitrary units in others"),
        (("rounds", "free"), "seconds", "free: the axis is seconds, which this run did not record"),
    ],
)
def test_compare_refuses_an_axis_that_the_runs_do_not_share(runs, tmp_path, names, axis, message):
    with pytest.raises(StudyError, match=message):
        compare([runs[name] for name in names], out=tmp_path / "c", axis=axis)
    assert not (tmp_path / "c").exists()


def test_report_follows_the_axis(runs, tmp_path):
    panel = draw_convergence(runs["barrier"]).axes[0]
    assert panel.get_xlabel() == "simulated time (s)"
    assert panel.lines[0].get_xdata() == pytest.approx(runs["barrier"].column("simulated_time"))
    with pytest.raises(ValueError, match="the axis is simulated time, but the engine has none"):
        write_report(runs["rounds"], tmp_path / "report.html", axis="simulated_time")


@pytest.mark.slow
def test_study_reports_and_draws_the_time_to_a_target(tmp_path):
    content = {
        "experiment": "ring",
        "set": SMALL | {"play.baseline": False, "play.runner": "virtual", "play.mode": "synchronous"},
        "vary": {"network.latency": ["2 s", "500 ms"]},
        "seeds": [1],
        "measure": [{"reach": {"error": 0.05}}],
        "figures": {
            "curves": {"kind": "curves", "y": ["error_rms", "predicted_error_rms"], "by": "network.latency"},
            "rounds": {"x": "network.latency", "y": ["time_per_round"]},
        },
    }
    found = study(content, out=tmp_path / "s", jobs=1)
    for row in found.table.to_pylist():
        curve = [one for one in found.curves.to_pylist() if one["trial"] == row["trial"]]
        for column, result in (("error_rms", "time_to_target"), ("predicted_error_rms", "predicted_time_to_target")):
            assert row[result] == next(one["simulated_time"] for one in curve if one[column] <= 0.05)
    panel = draw_figure(found, "rounds").axes[0]
    assert (panel.get_xlabel(), panel.get_ylabel()) == ("latency (s)", "simulated time per round (s)")
    assert panel.lines[0].get_xydata() == pytest.approx(np.array([[0.5, 1.5], [2.0, 3.0]]))
    predicted = draw_figure(found, "curves").axes[0].lines[1].get_ydata()
    assert predicted == pytest.approx(found.curves["predicted_error_rms"].to_numpy()[: len(predicted)])


@pytest.mark.slow
def test_a_setting_without_a_unit_is_in_seconds_beside_those_with_one(tmp_path):
    content = {
        "experiment": "ring",
        "set": SMALL | {"play.baseline": False, "play.runner": "virtual", "play.moves": 3},
        "vary": {"network.uplink": [None, "1 Mbit/s", "10 Mbps"]},
        "seeds": [1],
        "figures": {"end": {"x": "network.uplink", "y": ["simulated_time"]}},
    }
    panel = draw_figure(study(content, out=tmp_path / "s", jobs=1), "end").axes[0]
    assert (panel.get_xlabel(), panel.get_ylabel()) == ("uplink bandwidth (Mbit/s)", "simulated time (s)")
    assert panel.lines[0].get_xdata() == pytest.approx([1, 10])


@pytest.mark.slow
def test_distances_of_a_study_name_their_reference(tmp_path):
    figures = {
        "both": {"x": "changes.kind", "y": ["equilibrium_error_rms"]},
        "changing": {"kind": "curves", "y": ["error_rms"], "where": {"changes.kind": "random-matching"}},
    }
    content = {
        "experiment": "ring",
        "set": SMALL | {"play.baseline": False, "play.runner": "virtual", "play.mode": "synchronous"},
        "vary": {"changes.kind": ["none", "random-matching"]},
        "seeds": [1],
        "figures": figures,
    }
    found = study(content, out=tmp_path / "s", jobs=1)
    labels = [draw_figure(found, name).axes[0].get_ylabel() for name in figures]
    assert labels == ["distance to the equilibrium or long-run mean (RMS)", "distance to the long-run mean (RMS)"]


@pytest.mark.parametrize("log_x", [False, True])
def test_curves_with_different_record_times_are_averaged_where_all_have_values(log_x):
    x = np.array([0.0, 1.0, 4.0, 9.0, 0.0, 2.0, 3.0, 6.0])
    error = np.exp(-x) * np.repeat([1.0, 4.0], 4)
    table = pa.table({"trial": np.repeat([0, 1], 4), "x": x, "rms": error, "low": 0 * error, "high": 3 * error})
    curves = list(trial_curves(table, "x", ["rms", "low", "high"], log_x=log_x, log_y=True).values())
    grid = common_grid(curves, log=log_x)
    assert (grid[0], grid[-1]) == (2.0 if log_x else 0.0, 6.0)
    assert np.exp(on_grid(curves, grid, log=True).mean(axis=0)) == pytest.approx(2 * np.exp(-grid))
    assert np.array(mean_band(curves, grid, log=True)) == pytest.approx(np.outer([2, 0, 6], np.exp(-grid)))
