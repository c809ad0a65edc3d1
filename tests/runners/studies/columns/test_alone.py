"""The tables and figures of a study show each score beside training alone, with titles and units."""

import html
from pathlib import Path

import numpy as np
import pytest

from nashgossip.runners import Study, run_experiment, save_for_paper, study
from nashgossip.runners.reports.answer.building import answer_of_run
from nashgossip.runners.studies import draw_figure
from nashgossip.runners.studies.columns.alone import alone_columns
from nashgossip.runners.studies.columns.notes import column_notes
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study

from ..test_variation import printed

GRAPHS = ("ring", "complete")


def made(alone=(0.3, 0.3), x=GRAPHS, **columns):
    """Returns a study of two settings with two seeds, whose mean accuracies are 45.6 % and 61.2 %."""
    trials = []
    for point, (accuracy, size) in enumerate([(0.45582, 4_226_000), (0.61234, 900_000)]):
        for seed, noise in enumerate([-0.003, 0.003]):
            row = {"trial": len(trials), "point": point, "replicate": seed, "graph": x[point], "seed": seed}
            row |= {"outcome": "finished", "bytes": size, "accuracy_mean": accuracy + noise, "rate_ratio": None}
            row |= {"accuracy_mean_alone": alone[point], "score_rows": "test", "players_without_baseline": 0}
            curve = {"time": [0.0, 1.0], "bytes": [0, size], "accuracy": [0.2, accuracy + noise]}
            trials.append({"row": row | columns, "curve": curve})
    file = parse_study({"experiment": "ring", "vary": {"graph": list(x)}, "seeds": 2})
    return Study(Path("nowhere"), file, len(trials), *tabulate(trials))


def legend_of(panel):
    return [text.get_text() for text in panel.get_legend().get_texts()]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "model", "rows"),
    [
        ({"test_share": 0.25}, {"family": "class-conditional-gaussian"}, "test"),
        ({"holdout": 0.25}, {"family": "class-conditional-gaussian"}, "pooled"),
        ({"test_share": 0.25}, {"options": {"max_clusters": 1}}, "test"),
    ],
)
def test_a_trial_has_the_values_that_its_run_shows(data, model, rows, tmp_path):
    labels = np.arange(200) % 2
    np.savez(tmp_path / "rows.npz", x=np.random.default_rng(0).normal(size=(200, 3)) + labels[:, None], y=labels)
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": {"source": "npz", "file": str(tmp_path / "rows.npz"), "label": "y", **data},
        "model": model,
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0},
    }
    (row,) = study({"experiment": experiment, "seeds": [0]}, out=tmp_path / "study", jobs=1).table.to_pylist()
    shown = answer_of_run(run_experiment(experiment, out=tmp_path / "run")).comparisons
    scores = {one.metric: one.means for one in shown if one.rows == rows}
    assert row["score_rows"] == rows
    for metric in ("accuracy", "auc"):
        assert row[f"{metric}_mean"] == pytest.approx(scores[metric]["played"])
        assert row[f"{metric}_mean_alone"] == pytest.approx(scores[metric]["alone"])


def test_training_alone_covers_the_honest_players_that_have_a_baseline():
    def player(alone, conduct=None):
        gains = alone and {"held_out": {"accuracy": {"alone": 1.0}}, "test": {"accuracy": {"alone": alone}}}
        return {"conduct": conduct, "accuracy": 0.9, "gains": gains}

    row = alone_columns([player(0.4), player(0.6), player(None), player(0.1, "poisoner")])
    assert (row["accuracy_mean_alone"], row["accuracy_min_alone"], row["auc_mean_alone"]) == (0.5, 0.4, None)
    assert row["players_without_baseline"] == 1
    assert "no baseline, up to 1" in printed(made(players_without_baseline=1))


def test_terminal_shows_score_training_alone_and_traffic_with_the_names_of_their_columns():
    text = printed(made())
    assert text.endswith("complete 61.2 ± 0.3 30.0 0.9 ring 45.6 ± 0.3 30.0 4.23")
    assert (text.count("(%)"), text.count("(MB)")) == (2, 1)
    assert "column names: accuracy_mean, accuracy_mean_alone, bytes" in text
    assert "on the test rows" in text


def test_answer_uses_the_title_and_the_unit():
    answer = made().answer
    assert "the highest mean accuracy, 61.23 ± 0.30 % (30.0 % alone), " in answer
    assert "(by 15.7 points; " in answer


@pytest.mark.slow
def test_report_and_paper_have_the_same_columns(tmp_path):
    found = made()
    page = html.unescape(render_study(found))
    for heading in ("mean accuracy (%)", "mean accuracy alone (%)", "traffic delivered (MB)"):
        assert f">{heading}</button>" in page
    assert "mean accuracy (%): <code>accuracy_mean</code>" in page
    save_for_paper(found, tmp_path)
    assert r"ring & 45.58 $\pm$ 0.30 & 30.0 & 4.23 \\" in (tmp_path / "points.tex").read_text("utf-8")
    assert "0.4558" in (tmp_path / "points.csv").read_text("utf-8")


@pytest.mark.parametrize("x", [GRAPHS, (1, 2)])
@pytest.mark.parametrize("alone", [(0.3, 0.3), (0.3, 0.35)])
@pytest.mark.parametrize("kind", ["lines", "dots"])
def test_default_figure_draws_training_alone_and_states_the_traffic(kind, alone, x):
    figure = draw_figure(made(alone, x), kind=kind)
    (panel,) = figure.axes
    assert legend_of(panel) == ["training alone"]
    assert panel.lines[-1].get_ydata() == pytest.approx(alone)
    assert panel.get_ylim()[0] < 0.3
    assert (panel.get_ylabel(), panel.yaxis.get_major_formatter()(0.45)) == ("mean accuracy (%)", "45")
    assert "traffic delivered: 900 kB to 4.23 MB" in figure.get_label()


@pytest.mark.parametrize(("alone", "levels"), [((0.3, 0.3), [0.3]), ((0.3, 0.35), [0.3, 0.35]), ((None, None), [])])
def test_curves_have_a_level_for_each_score_of_training_alone(alone, levels):
    (panel,) = draw_figure(made(alone), kind="curves", x="bytes", y="accuracy", by="graph").axes
    assert [line.get_ydata()[0] for line in panel.lines[2:]] == levels
    assert ("training alone" in legend_of(panel)) == bool(levels)
    assert (panel.get_xlabel(), panel.xaxis.get_major_formatter()(2e6)) == ("traffic delivered (MB)", "2")


def test_an_axis_with_the_users_label_keeps_the_stored_values():
    (panel,) = draw_figure(made(), labels={"accuracy_mean": "fraction correct"}).axes
    assert panel.get_ylabel() == "fraction correct"
    assert all(float(label.get_text()) < 1 for label in panel.get_yticklabels())


def test_a_metric_of_the_user_may_keep_the_name_of_a_new_column(tmp_path):
    content = {"experiment": "ring", "set": {"play.moves": 1, "play.measure": 0}, "seeds": 1}
    found = study(content, measure={"accuracy_mean_alone": lambda _: 7}, out=tmp_path, jobs=1)
    assert found.table["accuracy_mean_alone"].to_pylist() == [7]


def test_a_loss_on_own_rows_is_noted_beside_the_test_accuracy():
    trial = {"accuracy_mean_alone": 0.45, "score_rows": "test", "players_without_baseline": 0, "gain_rows": "held_out"}
    trials = [trial | {"gain_accuracy": gain, "gain_metric": "log_likelihood"} for gain in (-0.2, 0.1)]
    notes = "; ".join(column_notes(["accuracy_mean", "gain_lost"], trials))
    assert "less accurate than alone in 1 of 2 trials" in notes
    assert "gained or lost by log-likelihood" in notes
    assert "less accurate" not in "; ".join(column_notes(["accuracy_mean"], trials[1:]))
