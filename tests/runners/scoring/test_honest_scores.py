"""Every aggregate of scores leaves out the attackers."""

import numpy as np
import pytest

from nashgossip.runners import compare, run_experiment, study
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.reports.plots.curves import draw_measurements
from nashgossip.runners.runs.trackers import step_figures

EXPERIMENT = {
    "name": "attacked",
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "data": {"source": "digits", "test_share": 0.1, "holdout": 0.2},
    "model": {"kind": "naive-bayes"},
    "play": {"runner": "rounds", "moves": 2, "measure": 0, "measurements": 3, "baseline": True},
    "conduct": {"players": {"1": {"kind": "poisoner", "how": "flip"}}},
}


def honest_mean(values):
    """Returns the mean without player 1, after checking that this makes a difference."""
    mean = pytest.approx(np.delete(values, 1).mean())
    assert np.mean(values) != mean
    return mean


def test_headline_summary_and_trackers():
    steps = prepare(experiment_of(EXPERIMENT, settings=["model.personal.kind=same"])).playthrough()
    *_, last = steps
    outcome = steps.outcome()
    accuracy = honest_mean([player.accuracy for player in outcome.players])
    assert outcome.summary()["accuracy"]["mean"] == accuracy
    assert outcome.summary()["personal_models"] == 3
    assert "of 3 of 4 players" in outcome.headline
    assert f"{100 * accuracy.expected:.1f} %" in str(outcome)
    assert f"accuracy of {accuracy.expected:.3f}" not in str(outcome)
    assert step_figures(last, range(4), 4)["measurement/accuracy"] == accuracy


def test_an_attacker_alone_gives_no_mean():
    steps = prepare(experiment_of(EXPERIMENT, settings=["model.players={1: {personal: {kind: same}}}"])).playthrough()
    list(steps)
    outcome = steps.outcome()
    assert outcome.summary()["accuracy"]["mean"] is None
    assert "Only attackers have a scored personal model, so there is no mean score." in outcome.headline


@pytest.mark.exhaustive
def test_plots_and_comparisons_of_stored_runs(tmp_path):
    runs = [run_experiment(EXPERIMENT, {"topology.arguments.n": n}, out=tmp_path / str(n)) for n in (4, 24)]
    accuracy = honest_mean([player["accuracy"] for player in runs[-1].players])
    assert compare(runs).curves["accuracy"].to_pylist()[-1] == accuracy
    panels = {panel.get_title(): panel for panel in draw_measurements(runs[-1]).axes}
    assert panels["accuracy on test rows"].lines[0].get_ydata()[-1] == accuracy


@pytest.mark.slow
def test_studies(tmp_path):
    plan = {"name": "attacked", "experiment": EXPERIMENT, "seeds": 1, "measure": {"players": {"single": True}}}
    result = study(plan, out=tmp_path / "study", jobs=1)
    row = result.table.to_pylist()[0]
    for name in ("accuracy", "held_out", "gain"):
        assert row[f"mean_{name}"] == honest_mean([row[f"{name}_{k}"] for k in range(4)])
    for name in ("accuracy", "held_out"):
        assert result.curves[name].to_pylist()[-1] == pytest.approx(row[f"mean_{name}"])
