"""The keys `model.release` and `model.sender`, for a game and for single sites."""

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.games.privacy import PrivacyError, PrivacyWarning
from nashgossip.runners import ExperimentError, build_game, load_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.without_budget import settings_without_budget

from ....cli.pictures import no_pictures as no_pictures

DEFAULT = ("protected", "pass-on")
BUDGET = {"privacy.epsilon": 8.0, "privacy.secret": False}
NETWORK = {"model.kind": "naive-bayes", "model.personal.kind": "mlp", "play.exchange": "fedavg"}
EXPERIMENT = {
    "name": "sites",
    "topology": {"generator": "complete_graph", "arguments": {"n": ["a", "b", "c"]}},
    "data": {"source": "table", "file": "rows.csv", "label": "y", "player": "site", "classes": ["no", "yes"]},
    "model": {"personal": {"kind": None}},
    "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    "after_play": [],
}


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_rows([60, 60, 60])


def write_rows(sizes):
    rng = np.random.default_rng(0)
    y = np.arange(sum(sizes)) % 2
    columns = {"x": rng.normal(y), "y": np.take(["no", "yes"], y), "site": np.repeat(list("abc"), sizes)}
    pd.DataFrame(columns).to_csv("rows.csv", index=False)


def run(settings):
    return ng.run_experiment(EXPERIMENT, settings, out="run", progress=False)


def stages(experiment):
    return [(spec.release_kind, spec.sender) for spec in build_game(experiment).specs.values()]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, [DEFAULT] * 3),
        ({"model.release": "real", "model.sender": "generate"}, [("real", "generate")] * 3),
        (
            {"model.players.a.release": "public", "model.players.b.sender": "generate"},
            [("public", "pass-on"), ("protected", "generate"), DEFAULT],
        ),
        ({"model.release": "public", "model.players.a.release": None}, [DEFAULT, *[("public", "pass-on")] * 2]),
        ({**BUDGET, "model.release": "public"}, [("budget", "generate")] * 3),
        ({"model.players.a.kind": "naive-bayes"}, [("real", "generate"), DEFAULT, DEFAULT]),
        ({"model.players.a.kind": "trees"}, [("protected", "generate"), DEFAULT, DEFAULT]),
        (
            {"model.players.a": {"kind": "naive-bayes", "release": "protected", "sender": "pass-on"}},
            [DEFAULT] * 3,
        ),
    ],
)
def test_sites_get_their_stages_also_from_the_completed_experiment(settings, expected):
    experiment = load_experiment(EXPERIMENT, settings)
    assert stages(experiment) == expected
    assert stages(prepare(experiment, examined=False).experiment) == expected


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"model.options.faithful": True}, "model.release=public"),
        ({"model.players.a.options.resample": True}, "model.sender=pass-on"),
        ({"model.players.a.release": "secret"}, "players.a.release is 'secret'"),
        ({"model.players.a.sender": "relay"}, "players.a.sender is 'relay'"),
        ({"model.family": "product", "model.release": "protected"}, "release.*model.family"),
        ({"model.family": "product", "model.sender": "pass-on"}, "sender.*model.family"),
        ({"commons": ["a"], "model.players.a.release": "protected"}, "model.players.a.release has no effect"),
        ({"model.sender": "pass-on", "gossip.sampling": "stratified"}, "gossip.sampling has no effect"),
        (
            {"model.personal.kind": "same", "play.exchange": "relay", "model.players.b.sender": "pass-on"},
            "model.players.b.sender has no effect",
        ),
        pytest.param({**NETWORK, "model.release": "protected"}, "model.release has no effect", marks=pytest.mark.slow),
    ],
)
def test_a_stage_that_would_not_be_followed_is_refused(settings, message):
    with pytest.raises(ExperimentError, match=message):
        run(settings)


@pytest.mark.parametrize("key", ["model.release", "model.players.a.release"])
def test_the_release_budget_needs_an_epsilon_but_not_in_the_comparison_without_one(key):
    with pytest.raises(PrivacyError, match=r"privacy\.epsilon"):
        run({key: "budget"})
    private = load_experiment(EXPERIMENT, {**BUDGET, key: "budget"})
    without = load_experiment(private, settings_without_budget(prepare(private, examined=False)))
    assert stages(without) == [DEFAULT] * 3


@pytest.mark.slow
def test_a_study_varies_both_keys():
    vary = {"model.release": ["protected", "public"], "model.sender": ["generate", "pass-on"]}
    study = ng.study({"name": "stages", "experiment": EXPERIMENT, "vary": vary, "seeds": [0]}, out="study", jobs=1)
    table = study.table.to_pydict()
    assert [bool(count) for count in table["privacy_faithful"]] == [False, False, True, True]
    assert len(set(table["equilibrium_error_rms"])) == 4


@pytest.mark.slow
def test_a_site_with_too_few_rows_for_stand_ins_is_named():
    write_rows([60, 60, 4])
    (signature,) = (one for one in run({}).diagnosis["signatures"] if one["name"] == "too few rows")
    assert signature["players"] == ["c"]
    assert "more rows" in signature["remedy"]


def test_a_game_with_too_few_rows_for_stand_ins_names_the_public_release():
    write_rows([4, 4, 4])
    with pytest.raises(ng.agents.ModelError, match=r"model\.release=public"):
        run({})


@pytest.mark.slow
def test_too_few_rows_for_a_budget_give_one_warning():
    with pytest.warns(PrivacyWarning) as caught:
        run({**BUDGET, "privacy.epsilon": 0.5})
    assert sum("noise exceeds the signal" in str(one.message) for one in caught) == 1
