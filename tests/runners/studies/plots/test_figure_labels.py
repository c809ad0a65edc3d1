"""Labels, means, intervals and series styles in the figures of a study, on tables with known values."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from nashgossip.agents.metrics.declaration import Heading
from nashgossip.runners import Study
from nashgossip.runners.engines.clocks import ROUNDS, SECONDS, Clock
from nashgossip.runners.experiments.experiment import Experiment
from nashgossip.runners.experiments.files.overrides import _keys
from nashgossip.runners.studies import StudyError, draw_figure
from nashgossip.runners.studies.columns.declarations import DECLARED, is_prediction
from nashgossip.runners.studies.columns.measures.catalogue import TRIAL_MEASURES
from nashgossip.runners.studies.columns.titles import _LABELS, Titles
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.plots.labels import Labels

X, BY = "alpha.self_weight", "loss"  # a full key and an abbreviated one
KINDS = ("lines", "dots", "curves")


def drawn(kind: str, *, seeds: int = 3, series: int = 2, missing: int | None = None, **options: Any) -> Any:
    """Returns the panel and the caption of a figure of `likeness` = 2 ** seed × x. One trial may lack the value."""
    losses = [k / 100 for k in range(series)]
    section = {"kind": kind, "x": X, "y": ["likeness"], "by": BY} | options
    section |= {"x": "time", "y": ["error_rms"], "where": {X: 0.1}} if kind == "curves" else {}
    content = {"experiment": "ring", "vary": {X: [0.1, 0.2], BY: losses}, "seeds": seeds, "figures": {"a": section}}
    trials = []
    for k, (x, loss, seed) in enumerate(
        (x, loss, seed) for x in (0.1, 0.2) for loss in losses for seed in range(seeds)
    ):
        row = {"trial": k, "point": k // seeds, "replicate": seed, "seed": k, "outcome": "converged", X: x, BY: loss}
        row |= {"likeness": None if k == missing else 2**seed * x, "staleness": 1.0 + seed}
        trials.append({"row": row, "curve": {"time": [0.0, 1.0], "error_rms": [1.0 + seed, 0.5]}})
    study = Study(Path("nowhere"), parse_study(content), len(trials), *tabulate(trials))
    figure = draw_figure(study, "a")
    assert figure is not None
    return figure.axes[0], figure.axes[0].get_label()


def test_no_key_or_metric_appears_as_an_identifier():
    keys = _keys(Experiment)
    columns = [column for measure in TRIAL_MEASURES.values() for column in measure.columns]
    labels = [
        str(Titles().axis(name)) for name in (*(key for key in keys if "." in key), *columns, "model.options.my_width")
    ]
    assert [label for label in labels if "_" in label or "{" in label] == []
    assert [column for column in columns if "predicted" in column and not is_prediction(column)] == []
    assert [key for key in _LABELS if ".".join(key.split(".")[:2]) not in keys] == []


def test_units_follow_the_clock():
    assert str(Titles([Clock(ROUNDS, SECONDS)]).axis("network.latency.mean")) == "mean latency (s)"
    assert str(Titles([Clock(ROUNDS, SECONDS)]).axis("network.uplink")) == "uplink bandwidth (bytes per s)"
    assert Labels({}).shared(["nash_gap_max", "staleness"])[1] == [
        "largest regret (nats)",
        "staleness since arrival (moves)",
    ]


def test_reference_and_units_are_filled_in():
    titles = Titles(reference="long-run mean", is_mmd=True, size="traffic")
    assert titles.axis("floor_2") == Heading("distance to the long-run mean of player 2", "MMD", is_prediction=True)
    assert titles.column("averaging_bytes") == Heading("traffic of anchored averaging", "computed")
    assert [name for name in DECLARED if "$" in f"{titles.column(name)} {titles.axis(name)}"] == []


def test_units_of_keys_are_declared_apart_from_their_labels():
    assert [key for key, label in _LABELS.items() if label.name.endswith(")")] == []


def test_axes_and_legends_have_names_that_the_study_can_replace():
    panel, caption = drawn("lines")
    assert panel.get_xlabel() == "self-weight α (weight of own data)"
    assert panel.get_legend().get_title().get_text() == "message loss probability"
    assert X not in caption
    panel, _ = drawn("lines", labels={X: "α", "likeness": "score (points)", BY: "p"})
    assert (panel.get_xlabel(), panel.get_ylabel()) == ("α", "score (points)")
    assert panel.get_legend().get_title().get_text() == "p"
    with pytest.raises(StudyError, match="labels has 'likenes', expected a column of the figure: alpha.self_weight, "):
        drawn("lines", labels={"likenes": "score"})


@pytest.mark.parametrize("kind", KINDS)
def test_one_seed_has_no_interval_and_no_mean(kind):
    panel, caption = drawn(kind, seeds=1)
    assert len(panel.collections) == (1 if kind == "dots" else 0)
    assert not any(words in caption for words in ("95 %", "means"))
    assert ("means" if kind == "dots" else "95 % confidence intervals") in drawn(kind, seeds=4)[1]


@pytest.mark.parametrize("seeds", [2, 3])
@pytest.mark.parametrize("kind", ["lines", "curves"])
def test_few_seeds_are_drawn_in_place_of_an_interval(kind, seeds):
    panel, caption = drawn(kind, seeds=seeds, series=1)
    (single,) = panel.collections
    if kind == "curves":
        assert [path[:, 1].tolist() for path in single.get_segments()] == [[1 + seed, 0.5] for seed in range(seeds)]
        assert panel.get_ylim()[1] >= seeds
    else:
        assert single.get_offsets().tolist() == [[x, 2**seed * x] for x in (0.1, 0.2) for seed in range(seeds)]
    assert "single seeds" in caption
    assert "95 %" not in caption


def test_dots_show_means_only_of_complete_settings():
    panel, caption = drawn("dots", series=1, missing=0, y_scale="log")
    trials, means = (np.asarray(one.get_offsets()) for one in panel.collections)
    assert len(trials) == 5
    assert means == pytest.approx(np.array([[0.2, 0.4]]))
    assert "geometric means; 1 of 6 values is missing" in caption


def test_dots_against_a_metric_average_both_coordinates():
    panel, _ = drawn("dots", series=1, x="staleness")
    assert np.asarray(panel.collections[1].get_offsets()) == pytest.approx(np.array([[2, 0.7 / 3], [2, 1.4 / 3]]))


@pytest.mark.parametrize("kind", [*KINDS, "scatter"])
def test_many_series_differ_and_omitted_ones_are_reported(kind):
    panel, caption = drawn(kind, seeds=1, series=25)
    styles = [(line.get_color(), line.get_marker()) for line in panel.get_legend().legend_handles[:24]]
    assert len(set(styles)) == 24
    assert [len(set(part)) for part in zip(*styles[:12], strict=True)] == [12, 12]
    assert "only the first 24 of 25 series are shown" in caption


def test_several_predictions_are_dashed_in_the_colours_of_their_measurements():
    columns = ["mean_frechet_own", "mean_frechet_all", "mean_predicted_frechet_all", "mean_predicted_frechet_own"]
    common = {"replicate": 0, "seed": 0, "outcome": "converged"} | dict.fromkeys(columns, 1.0)
    trials = [{"row": {"trial": k, "point": k, X: x, **common}, "curve": {}} for k, x in enumerate((0.1, 0.2))]
    file = parse_study({"experiment": "ring", "vary": {X: [0.1, 0.2]}, "seeds": 1})
    (panel,) = draw_figure(Study(Path("nowhere"), file, 2, *tabulate(trials)), x=X, y=columns).axes
    colours = [line.get_color() for line in panel.lines]
    assert colours[0] == colours[3] != colours[1] == colours[2]
    assert [line.get_linestyle() for line in panel.lines] == ["-", "-", "--", "--"]
    assert panel.get_legend().get_texts()[3].get_text() == "predicted own classes"
