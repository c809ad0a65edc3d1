"""The ranking of settings by their curves, and the frames with the numbers of the answer."""

from pathlib import Path

import networkx as nx
import numpy as np
import pyarrow as pa
import pytest

from nashgossip import study_data
from nashgossip.runners import Study, draw_figure
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.ranking.convergence import pooled_caveats

FALLING, FLAT = [0.4, 0.2, 0.05], [0.29, 0.27, 0.26]
BY_POOLED = "has the lowest mean distance to the pooled data"


def made(vary, distances, *, released=False, **row):
    """Returns a study whose later settings mix more slowly and end nearer to the pooled data."""
    ((key, values),) = vary.items()
    trials = []
    for point, value in enumerate(values):
        for seed in range(3):
            own = {"trial": len(trials), "point": point, "replicate": seed, key: value, "seed": seed}
            own |= {"outcome": "budget reached", "equilibrium_error_rms": distances[-1], **row}
            end = (1 + point) * (1 + 0.01 * seed)
            curve = {"time": [0.0, end, 2 * end], "moves": [0.0, 1.0, 2.0], "error_rms": distances}
            if not released:
                own |= {"pooled_first": 0.5, "pooled_mean": 0.3 - 0.1 * point * end}
                curve["mmd_mixed"] = [0.0, 0.5, 0.9]
            trials.append({"row": own, "curve": curve})
    file = parse_study({"experiment": "ring", "vary": vary, "seeds": 3})
    return Study(Path("nowhere"), file, len(trials), *tabulate(trials))


def means_in(frame):
    return [name for name in frame if f"{name}_error" in frame]


def test_the_shares_rank_settings_whose_distance_never_falls_to_a_quarter():
    found = made({"x": [0, 1]}, FLAT, accuracy_mean=0.9)
    assert "half of the way to their equilibrium first with x=0, after 1.01 " in found.answer
    assert "the difference from the first is significant" in found.answer
    assert f"x=1 {BY_POOLED}" in found.answer
    frame = found.frame("answer")
    assert frame["time_to_half_mixed"].tolist() == pytest.approx([1.01, 2.02])
    assert frame["time_to_half_mixed_error"].tolist() == pytest.approx(np.array([0.01, 0.02]) / np.sqrt(3))
    assert frame["time_to_quarter"].isna().all()


@pytest.mark.parametrize(
    ("vary", "scores", "means"),
    [
        ({"x": [0, 1]}, {"accuracy_mean": 0.9}, ["accuracy_mean"]),
        ({"x": [0, 1]}, {}, ["pooled_mean", "pooled_first"]),
        ({"defence.clip": [0.2, 0.4]}, {"accuracy_mean": 0.9}, ["accuracy_mean", "pooled_mean", "pooled_first"]),
    ],
)
def test_the_pooled_distance_ranks_unscored_and_steered_settings(vary, scores, means):
    found = made(vary, FALLING, **scores)
    assert (BY_POOLED in found.answer) == ("pooled_mean" in means)
    assert "half of the way" not in found.answer
    assert means_in(found.frame("answer")) == [*means, "time_to_quarter"]


def test_a_study_without_the_new_curves_has_both_frames():
    found = made({"moves": [4, 8]}, FALLING, released=True)
    assert BY_POOLED not in found.answer
    assert found.frame("answer")["time_to_quarter"].tolist() == pytest.approx([1.515, 3.03])
    curves = found.frame("curves")
    assert curves["moves"].tolist() == [0, 1, 2] * 6
    assert curves["moves_varied"].tolist() == [4] * 9 + [8] * 9


def test_a_predicted_band_does_not_stretch_the_axis():
    row = {"trial": 0, "point": 0, "replicate": 0, "seed": 0, "outcome": "converged"}
    curve = {"time": [0.0, 1.0, 2.0], "error_rms": FALLING, "predicted_error_rms": FALLING}
    curve |= {"predicted_error_low": [0.3, 0.1, 1e-6], "predicted_error_high": [50.0, 0.3, 0.1]}
    found = Study(Path("nowhere"), parse_study({"experiment": "ring"}), 1, *tabulate([{"row": row, "curve": curve}]))
    figure = draw_figure(found, kind="curves", y=["error_rms", "predicted_error_rms"], y_scale="log")
    low, high = figure.axes[0].get_ylim()
    assert 0.04 < low < 0.05
    assert 0.4 < high < 0.5


def generous(context):
    return 0.1, dict.fromkeys(context.alpha, 0.9)


def test_a_varied_rule_has_its_name_and_the_new_curves(tmp_path):
    site = np.arange(400) % 2
    data = {"x": np.random.default_rng(0).normal(4 * site[:, None], size=(400, 2)), "site": site}
    settings = {"data.label": None, "alpha.self_weight": 0.8, "play.moves": 3, "play.samples": 300, "seeds": 1}
    vary = {"alpha.rule": [None, generous]}
    found = study_data(data, player="site", graph=nx.path_graph(2), settings=settings, vary=vary, out=tmp_path, jobs=1)
    names = ["none", f"{__name__}:generous"]
    assert f"alpha.rule={names[1]}" in found.answer
    assert found.frame("answer")["alpha.rule"].tolist() == names

    curves = found.frame("curves").groupby("alpha.rule", sort=False)
    assert list(curves.groups) == names
    assert curves["mmd_mixed"].last().tolist() == pytest.approx(found.frame()["mmd_mixed"].tolist())
    assert curves["pooled_mean"].first().tolist() == found.frame()["pooled_first"].tolist()
    legend = draw_figure(found, "pooled").axes[0].get_legend()
    assert [text.get_text() for text in legend.get_texts()] == [*names, "first messages"]


@pytest.mark.parametrize("key", ["gossip.send", "gossip.receive"])
def test_the_answer_says_that_distances_describe_what_a_function_sends(key):
    found = made({key: [None, "tests.agents.exchange.rows.test_functions:first_half"]}, FALLING)
    assert BY_POOLED in found.answer
    assert ("rows that gossip.send returns" in found.answer) == (key == "gossip.send")


def test_a_ranking_by_the_pooled_distance_says_if_that_had_not_settled():
    def caveats(distances, **columns):
        curves = pa.table({"trial": [0] * 4, "time": [0.0, 1.0, 2.0, 3.0], "pooled_mean": distances})
        return " ".join(pooled_caveats([{"trial": 0, "point": 0, "mmd_first": 0.4, **columns}], curves))

    assert "play.moves" in caveats([0.4, 0.3, 0.2, 0.1])
    assert "play.moves" not in caveats([0.4, 0.2, 0.1, 0.1])
    assert "privacy budget" in caveats([0.4, 0.2, 0.1, 0.1], privacy_budgets=2)
