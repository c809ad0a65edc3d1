"""The objective of a study: ranking, significance, the printed table, and the paired intervals of figures."""

import json
import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console
from scipy import stats
from typer.testing import CliRunner

from nashgossip.runners import Study, read_study, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.cli.output.study import study_table
from nashgossip.runners.studies import StudyError, draw_curves, draw_figure
from nashgossip.runners.studies.columns.run_columns import RUN_NAME
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.definition.study_file import FigureSection
from nashgossip.runners.studies.page import render_study

SEED_EFFECT = np.array([0.0, 10.0, 20.0, 30.0])
LOW, HIGH = SEED_EFFECT + np.array([0.1, -0.1, 0.0, 0.05]), SEED_EFFECT + 1

FAILS = object()

TINY = {
    "experiment": "ring",
    "set": {"play.moves": 4, "play.samples": 50, "play.measure": 0, "topology.arguments": {"n": 3}},
    "vary": {"alpha.self_weight": [0.3, 1.0]},
    "seeds": 2,
}


def made(*settings, paired=True, objective="max:y", columns=("y",), **keys):
    """Returns a study of x = 0, 1, … whose trials have these values."""
    trials = []
    for x, values in enumerate(settings):
        for r, y in enumerate(values):
            row = {"trial": len(trials), "point": x, "replicate": r, "x": x, "seed": r if paired else len(trials)}
            row |= {"outcome": "failed"} if y is FAILS else {"outcome": "converged", **dict.fromkeys(columns, y)}
            trials.append({"row": row, "curve": None if y is FAILS else {"time": [0.0, 1.0], "error_rms": [y, y]}})
    vary = {"x": list(range(len(settings)))}
    file = parse_study({"experiment": "ring", "vary": vary, "seeds": len(values), "objective": objective, **keys})
    return Study(Path("nowhere"), file, len(trials), *tabulate(trials))


def printed(found, width):
    console = Console(width=width)
    with console.capture() as output:
        console.print(study_table(found, width))
    return output.get()


def test_pairing_resolves_a_difference_that_welchs_test_does_not():
    paired, unpaired = made(LOW, HIGH).answer, made(LOW, HIGH, paired=False).answer
    assert paired.startswith("x=1 has the highest y, 16.0 ± 6.5, and is significantly ahead of x=0 (by 0.98")
    assert f"± {stats.sem(HIGH - LOW):.3f}; paired t-test over 4 seeds, p < 0.001)." in paired
    assert "is not significantly ahead of x=0" in unpaired
    assert made(LOW, HIGH, objective="min:y").answer.startswith("x=0 has the lowest y")


def test_p_values_agree_with_scipy():
    a, b = [1.0, 2.0, 4.0, 3.5], [0.5, 2.1, 2.0, 1.0]
    assert f"p = {stats.ttest_rel(a, b).pvalue:.2g})" in made(a, b).answer
    assert f"p = {stats.ttest_ind(a, b, equal_var=False).pvalue:.2g})" in made(a, b, paired=False).answer


@pytest.mark.parametrize(
    ("settings", "end"),
    [
        (
            (LOW, HIGH, SEED_EFFECT + np.array([-9, 8, -7, 6])),
            "from x=2.\nNote: The tests use Holm's correction for all 3 pairs of 3 settings.",
        ),
        ((HIGH, HIGH), "is tied with x=1."),
        ((HIGH, HIGH + 2), "(by 2; the same for every seed; sign test over 4 seeds, p = 0.12)."),
        (([1.0], [3.0]), "but one seed cannot show whether its lead over x=0 is chance."),
        ((LOW, HIGH, [99.0, None, 99.0, 99.0]), "Not ranked for lack of values: 1 of 3 settings."),
        ((LOW, [None] * 4), "so nothing is ranked."),
        (([None], [None]), "because none has a value of y for all its seeds."),
    ],
)
def test_the_headline_claims_only_what_the_seeds_show(settings, end):
    assert end in str(made(*settings))


def test_failed_settings_are_named_and_not_ranked():
    found = made(LOW, HIGH, [FAILS] * 4, [99.0, 99.0, 99.0, FAILS])
    assert repr(found).endswith(": 11 of 16 trials succeeded, 5 failed>")
    assert found.caveats[0] == "5 of 16 trials failed: 4 of 4 with x=2; 1 of 4 with x=3."
    assert found.answer.startswith("Among the 2 ranked settings, x=1 has the highest y")
    assert found.summary()["best"] == {"x": 1}
    alone = made(LOW, [FAILS] * 4)
    assert "4 of 8 trials failed: 4 of 4 with x=1." in str(alone)
    assert "so nothing is ranked." in alone.answer
    assert "2 of 2 trials failed" in str(made([FAILS], [FAILS]))


def test_a_notebook_counts_the_trials_of_each_setting_if_some_failed():
    assert "<th>trials</th>" not in made(LOW, HIGH)._repr_html_()
    html = "".join(made(LOW, [99.0, 99.0, 99.0, FAILS])._repr_html_().split())
    assert "<th>x</th><th>trials</th>" in html
    assert "<td>0</td><td>4</td>" in html
    assert "<td>1</td><td>3</td>" in html


def test_a_notebook_names_the_runs_that_a_setting_averages():
    row = {"point": 0, "x": 0, "outcome": "converged", "y": 1.0}
    rows = [row | {"trial": k, "replicate": k, "seed": k, RUN_NAME: name} for k, name in enumerate(["early", "late"])]
    found = Study(Path("nowhere"), made(LOW).file, 2, *tabulate({"row": row, "curve": None} for row in rows))
    assert re.search("<td>early.*late</td>", found._repr_html_())


def test_an_unfinished_study_says_so_beside_its_answer():
    assert replace(made(LOW, HIGH), planned=12).caveats == ["Only 8 of 12 trials have been played."]


def test_a_verdict_mentions_failed_trials():
    claim = {"says": "y is positive", "source": "test", "expected": [{"of": "y", "where": {"x": 0}, "above": 0}]}
    verdict = made([5.0, 5.1, FAILS], claim=claim).verdict
    assert verdict.startswith("1 of 3 trials failed: 1 of 3 with x=0. The measurement agrees")


@pytest.mark.slow
@pytest.mark.usefixtures("unprepared")
def test_a_study_in_python_logs_its_failed_setting(tmp_path, caplog):
    found = study(
        TINY | {"set": {"play.moves": 2}, "vary": {"topology.arguments.n": [3, 4, -1]}, "seeds": 1},
        out=tmp_path,
        jobs=1,
    )
    assert "1 of 3 trials failed: 1 of 1 with topology.arguments.n=-1. The column `error`" in caplog.text
    assert "2 of 3 trials succeeded, 1 failed" in repr(found)
    assert "2 of 3 trials succeeded, 1 failed" in render_study(found)


def test_only_accuracy_is_a_default_objective():
    distance = made(LOW, HIGH, objective=None, columns=["equilibrium_error_rms"])
    assert distance.answer.startswith("The settings are not ranked")
    assert "--objective" in distance.answer
    assert distance.summary()["best"] is None
    assert made(LOW, HIGH, objective=None, columns=["accuracy_mean"]).summary()["best"] == {"x": 1}


@pytest.mark.slow
def test_changing_the_objective_replays_nothing(tmp_path):
    first = study(TINY, out=tmp_path, jobs=1)
    done = CliRunner().invoke(app, ["study", str(tmp_path), "--objective", "min:equilibrium_error_rms", "--json"])
    assert done.exit_code == 0, done.output
    assert json.loads(done.stdout)["best"] == {"alpha.self_weight": 1.0}
    again = read_study(tmp_path)
    assert again.table.equals(first.table), "even the wall-clock times are the same"
    assert again.file.objective == "min:equilibrium_error_rms"


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("objective", "message"),
    [
        ("min:mesured_rate", "did you mean 'measured_rate'"),
        ("measured_rate", "expected max:COLUMN or min:COLUMN"),
        ("max:outcome", "is not a numeric result of a trial"),
        ("max:alpha.self_weight", "is not a numeric result of a trial"),
        ("max:mean_held_out", "add --measure players"),
    ],
)
def test_a_wrong_objective_is_refused_before_play(objective, message, tmp_path):
    with pytest.raises(StudyError, match=message):
        study(TINY, objective=objective, out=tmp_path / "s")
    assert not (tmp_path / "s").exists()


def test_the_table_is_ranked_and_shows_the_columns_of_figures_at_any_width():
    figures = {"f": {"x": "x", "y": ["nash_gap_mean", "moves"]}}
    found = made(LOW, HIGH, columns=["measured_rate", "moves", "nash_gap_mean", "rate_ratio", "y"], figures=figures)
    lines = printed(found, 100).splitlines()
    assert lines[-3].split()[:2] == ["x", "y"]
    assert [line[0] for line in lines[-2:]] == ["1", "0"]
    narrow = printed(found, 12)
    assert narrow.count("16 ± 6") == 3
    assert narrow.split()[-1] == "rate_ratio"


def test_error_bars_are_intervals_of_the_paired_difference_from_the_best():
    found = made(LOW, HIGH)
    (panel,) = draw_figure(found, "objective").axes
    bars, circle = panel.collections
    low, high = stats.ttest_rel(LOW, HIGH).confidence_interval()
    assert bars.get_segments()[0][:, 1] == pytest.approx([HIGH.mean() + low, HIGH.mean() + high])
    assert circle.get_offsets().tolist() == [[1, HIGH.mean()]]
    assert "means over seeds; 95 % intervals of within-seed differences from the circled point." in render_study(found)
    unpaired = draw_figure(made(LOW, HIGH, paired=False), "objective")
    assert unpaired.get_label() == "95 % confidence intervals of each mean over seeds"


def test_bands_of_curves_are_paired_too():
    figure = draw_curves(made(LOW, HIGH), FigureSection(kind="curves", y=["error_rms"], by="x"))
    assert figure.get_label() == "95 % intervals of within-seed differences from the line 0"
    low, high = stats.ttest_rel(HIGH, LOW).confidence_interval()
    assert np.ptp(figure.axes[0].collections[0].get_paths()[0].vertices[:, 1]) == pytest.approx(high - low)
