"""The ranking of settings by their curves, and the frames with the numbers of the answer."""

import re
from pathlib import Path

import networkx as nx
import numpy as np
import pytest
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip import study_data
from nashgossip.runners import Study, draw_figure, read_study
from nashgossip.runners.cli.main import app
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study

FALLING = [0.4, 0.2, 0.05]

WAYS = ([0.9, 0.6, 0.6, 0.6], [0.9, 0.2, 0.1, 0.1], [0.9, 0.5, 0.25, 0.2])
"""The distances to the pooled data of a setting that stops early, a fast one and a cheap one."""

BYTES_PER_ROUND = (10, 5000, 1000)


def made(vary, ways=WAYS, *, keys=None, sizes=BYTES_PER_ROUND, **row):
    """Returns a study with three equal seeds. A way of None is that of a release without the pooled distance."""
    ((key, values),) = vary.items()
    trials = []
    for point, (value, way, size) in enumerate(zip(values, ways, sizes, strict=False)):
        for seed in range(3):
            own = {"trial": len(trials), "point": point, "replicate": seed, key: value, "seed": seed}
            own |= {"outcome": "budget reached", "equilibrium_error_rms": 0.1, "unmeasured": None, **row}
            curve = {"time": [0.0, 1.0, 2.0, 3.0], "moves": [0, 1, 2, 3], "bytes": [size * k for k in range(4)]}
            if way is not None:
                own |= {"pooled_first": way[0], "pooled_mean": way[-1]}
                curve["pooled_mean"] = way
            trials.append({"row": own, "curve": curve | {"nash_gap": [None] * 4}})
    file = parse_study({"experiment": "ring", "vary": vary, "seeds": 3, **(keys or {})})
    return Study(Path("nowhere"), file, len(trials), *tabulate(trials))


def test_all_settings_are_timed_to_one_target_in_whole_rounds():
    found = made({"x": [0, 1, 2]})
    assert found.target_pooled == pytest.approx(0.3)
    frame = found.frame("answer")
    np.testing.assert_array_equal(frame["time_to_pooled"], [np.nan, 1, 2])
    np.testing.assert_array_equal(frame["bytes_to_pooled"], [np.nan, 5000, 2000])
    assert "x=1 reaches a distance of 0.3 from the pooled data first, after 1 " in found.answer
    assert "x=2 needs the fewest bytes for that, 2 kB" in found.answer
    assert "In 1 of 3 settings" in found.caveats[0]
    assert found.summary()["best"] == {"x": 1}


def test_a_given_target_applies_beside_an_objective():
    keys = {"objective": "min:equilibrium_error_rms"}
    assert made({"x": [0, 1, 2]}, keys=keys).target_pooled is None
    found = made({"x": [0, 1, 2]}, keys=keys | {"target_pooled": 0.6})
    assert found.frame("answer")["bytes_to_pooled"].tolist() == [10, 5000, 1000]


@pytest.mark.parametrize("keys", [{"target_pooled": 0}, {"target_pooled": 0.1, "curves": False}])
def test_an_unusable_target_is_refused(keys):
    with pytest.raises(StudyError, match="target_pooled"):
        made({"x": [0, 1]}, keys=keys)


@pytest.mark.parametrize(("ways", "keys"), [(WAYS, {"target_pooled": 0.01}), ([[0.1, 1, 1, 1], [0.1] * 4], {})])
def test_the_final_distance_ranks_if_no_setting_reaches_the_target(ways, keys):
    assert "x=1 has the lowest mean distance to the pooled data" in made({"x": [0, 1]}, ways, keys=keys).answer


def test_isolated_players_do_not_need_the_fewest_bytes():
    assert made({"x": [0, 1]}, keys={"target_pooled": 0.7}, sizes=(0, 10)).answer.startswith("Only x=1 reaches")


def test_different_privacy_budgets_have_no_common_target():
    found = made({"privacy.epsilon": [1, 2]})
    assert found.target_pooled is None
    assert "budgets differ" in found.caveats[0]


def test_the_answer_is_three_sentences_and_a_short_table_with_all_winners():
    found = made({"x": list(range(12))}, [WAYS[1]] * 11 + [WAYS[2]], sizes=[5000] * 11 + [10], accuracy_mean=0.9)
    sentences, table = found.answer.split("\n\n")
    assert len(re.findall(r"\.(\s|$)", sentences)) == 3
    assert [line.split()[0] for line in table.splitlines()] == ["x", *"012345", "11"]
    for page in (render_study(found), found._repr_html_()):
        assert "bytes to target" in page
        assert found.caveats[-1] in page


def test_a_study_without_the_new_curves_has_both_frames():
    found = made({"moves": [4, 8]}, [None, None])
    assert "no trial has recorded it" in found.caveats[0]
    assert list(found.frame("answer")) == ["moves", "trials"]
    curves = found.frame("curves")
    assert curves["moves"].tolist() == [0, 1, 2, 3] * 6
    assert curves["moves_varied"].tolist() == [4] * 12 + [8] * 12


@pytest.mark.parametrize("name", ["table", "points", "answer", "curves"])
def test_frames_name_the_variants_and_have_no_empty_column(name):
    frame = made({"alpha.rule": [None, {"kind": "__main__:anneal", "options": {}}]}).frame(name)
    assert frame["alpha.rule"].unique().tolist() == ["none", "anneal"]
    assert frame.notna().any().all()
    assert "unmeasured_count" not in frame


@pytest.mark.parametrize(("scale", "expected"), [(None, "log"), ("linear", "linear")])
def test_an_axis_of_bytes_is_logarithmic_by_default(scale, expected):
    (panel,) = draw_figure(made({"x": [0, 1]}), kind="curves", x="bytes", y="pooled_mean", x_scale=scale).axes
    assert (panel.get_xscale(), panel.get_yscale()) == (expected, "linear")


@pytest.mark.parametrize(("share", "objective"), [(0.06, "max:auc_mean"), (0.5, "max:accuracy_mean")])
def test_a_study_ranks_by_the_score_that_its_runs_lead_with(share, objective, tmp_path):
    rng = np.random.default_rng(0)
    labels = (rng.random(600) < share).astype(int)
    data = {"x": rng.normal(size=(600, 2)) + labels[:, None], "y": labels, "site": np.arange(600) % 2}
    settings = {"model": {"family": "class-conditional-gaussian"}, "play.moves": 2, "play.samples": 100, "seeds": 1}
    options = {"label": "y", "player": "site", "graph": nx.path_graph(2), "settings": settings, "jobs": 1}
    found = study_data(data, vary={"alpha.self_weight": [0.3, 0.6]}, target_pooled=9.0, out=tmp_path, **options)
    assert found.summary()["objective"] == objective
    assert read_study(tmp_path).target_pooled == 9.0

    done = CliRunner().invoke(app, ["study", str(tmp_path), "--target-pooled", "8"])
    assert "a distance of 8 from the pooled data" in " ".join(done.stdout.split())
    assert read_study(tmp_path).table.equals(found.table)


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
    found = made({key: [None, "tests.agents.exchange.rows.test_functions:first_half"]})
    assert ("rows that gossip.send returns" in str(found)) == (key == "gossip.send")


def test_a_ranking_by_the_pooled_distance_says_if_that_had_not_settled():
    def caveats(distances, **columns):
        return " ".join(made({"x": [0, 1]}, [distances] * 2, mmd_first=0.4, **columns).caveats)

    assert "play.moves" in caveats([0.4, 0.3, 0.2, 0.1])
    assert "play.moves" not in caveats([0.4, 0.2, 0.1, 0.1])
    assert "privacy budget" in caveats([0.4, 0.2, 0.1, 0.1], privacy_budgets=2)


def test_a_setting_that_only_swings_through_the_target_has_not_reached_it(tmp_path):
    """At a low self-weight, the leaves of a star are near the pooled data in every second round."""
    experiment = {
        "topology": {"generator": "star", "arguments": {"n": 7}},
        "alpha": {"self_weight": 0.02},
        "model": {"family": "gaussian", "dimension": 16},
        "play": {"moves": 9, "samples": 10_000},
    }
    plan = {
        "name": "swings",
        "experiment": experiment,
        "vary": {"topology.generator": ["star", "complete"]},
        "seeds": 1,
    }
    star = ng.study(plan, out=tmp_path / "study", jobs=1).frame("curves").query("trial == 0")["pooled_mean"]
    target = float(star[2] + star[3]) / 2
    assert star[2] < target < star[3]
    answer = ng.study(plan, out=tmp_path / "study", jobs=1, target_pooled=target).frame("answer")
    assert answer.set_index("topology.generator")["time_to_pooled"].isna().to_dict() == {
        "star": True,
        "complete": False,
    }
