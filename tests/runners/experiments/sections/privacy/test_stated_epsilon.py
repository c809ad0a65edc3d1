"""Under default settings, noise is secret, entries inherit, and categories are chosen within the budget."""

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.games import Privacy
from nashgossip.games.checks.privacy_caveats import REPEATABLE_NOISE
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.experiments.players import specs_and_data
from nashgossip.runners.experiments.prepare import prepare

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

N = 900
TABLE = {"source": "table", "file": "rows.csv", "label": "ill", "player": "site"}


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    rng = np.random.default_rng(0)
    frame = pd.DataFrame(
        {
            "site": np.resize(["A", "B", "C"], N),
            "ill": rng.choice(["no", "yes"], N),
            "drug": rng.choice(["aspirin", "none"], N),
            "stage": rng.integers(10, size=N),
            "visits": rng.poisson(9, N),
            "fever": rng.normal(38, 1, N).round(1),
        }
    ).astype(object)
    frame.to_csv("rows.csv", index=False)
    return frame


def experiment(settings=None, data=TABLE):
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": data,
        "privacy": {"epsilon": 4.0, "secret": False},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    }
    return load_experiment(content, settings)


def shown(game):
    """Returns what the messages and the generated tables of a game show of its columns."""
    columns = [(c.name, c.kind, c.words, c.decimals, c.mean, c.gap_variable) for c in game.specs[0].columns]
    return [spec.variables for spec in game.specs.values()], columns


def test_noise_is_secret_unless_it_is_asked_to_repeat():
    assert (Privacy(1.0).secret, Privacy(1.0, seed=0).secret) == (True, False)
    for settings, repeats in (({"seed": 7}, False), ({"seed": 7, "privacy.secret": False}, True)):
        first, second = (build_game(load_experiment("private", settings)).specs[0] for _ in range(2))
        assert np.array_equal(first.mean_statistics(), second.mean_statistics()) == repeats


@pytest.mark.parametrize("secret", [True, False])
def test_a_study_says_that_its_results_are_not_private(secret):
    fixed = {"privacy.secret": secret, "play.moves": 1, "topology.arguments.n": 5}
    done = ng.study({"experiment": "private", "set": fixed, "seeds": 1}, out="study", jobs=1)
    assert ("each trial spends ε again" if secret else REPEATABLE_NOISE) in " ".join(done.notes)


def test_an_entry_inherits_also_after_the_experiment_was_written_out():
    entries = {"0": {"delta": 1e-7}, "1": {"epsilon": np.inf}, "2": {"epsilon": 2.0, "clip": None}}
    written = load_experiment("private", {"privacy": {"players": entries}})
    specs = build_game(load_experiment(written, {"privacy.epsilon": 3, "privacy.clip": 9})).specs
    found = [spec.privacy and (spec.privacy.epsilon, spec.privacy.delta, spec.privacy.clip) for spec in specs.values()]
    assert found[:4] == [(3.0, 1e-7, 9.0), None, (2.0, 1e-5, None), (3.0, 1e-5, 9.0)]


@pytest.mark.parametrize(
    "cells",
    [
        {"drug": "examplumab", "ill": "rare"},
        {"drug": None, "fever": None},
        {"stage": 99, "visits": 10**6, "fever": 1e6 + 0.125},
        {"stage": "unknown", "visits": -1},
        {"stage": 2.5, "visits": 2.5},
    ],
    ids=str,
)
def test_one_row_does_not_show_in_the_variables(rows, cells):
    before = shown(build_game(experiment({"privacy.epsilon": 8})))
    rows.loc[3, list(cells)] = list(cells.values())
    rows.to_csv("rows.csv", index=False)
    assert shown(build_game(experiment({"privacy.epsilon": 8}))) == before


def test_many_rare_values_become_one_category_and_many_gaps_are_modelled(rows):
    rows.loc[:299, "drug"] = [f"drug {k // 2}" for k in range(300)]
    rows.loc[600:, "fever"] = None
    rows.to_csv("rows.csv", index=False)
    rows[::7].drop(columns="site").assign(visits=3).to_csv("tests.csv", index=False)
    ready = prepare(experiment({"data.test.file": "tests.csv", "play.measure": 50}))
    spec = ready.game.specs[0]
    assert {c.name: c.words for c in spec.columns}["drug"] == ("aspirin", "none", "other")
    assert [v.gap_of for v in spec.variables if v.gap_of] == ["fever"]
    assert "other" in set(ready.preprocessors[0].template.table(spec.parts[0])["drug"])


@pytest.mark.parametrize("separate", [{}, {"data.classes": ["no", "yes"]}], ids=["joined", "separate"])
def test_a_rare_value_of_one_file_reaches_no_site(rows, separate):
    rows.loc[3, ["drug", "fever"]] = "examplumab", None
    for site, own in rows.groupby("site"):
        own.drop(columns="site").to_csv(f"{site}.csv", index=False)
    data = {"source": "table", "label": "ill", "players": {k: {"file": f"{s}.csv"} for k, s in enumerate("ABC")}}
    specs = build_game(experiment({"privacy.players.1.epsilon": np.inf, **separate}, data)).specs.values()
    assert len({spec.variables for spec in specs}) == 1
    assert {column.words for spec in specs for column in spec.columns if column.name == "drug"} == {("aspirin", "none")}


@pytest.mark.parametrize("classes", [[0, 1, 7], [0, 2, 1], ["a", "b", "rare"]], ids=str)
def test_a_rare_class_of_arrays_is_left_out(classes):
    x, y = np.random.default_rng(0).random((N, 4)), np.array(classes)[np.r_[2, np.arange(N - 1) % 2]]
    np.savez("rows.npz", x=x, y=y)
    data = {"source": "npz", "file": "rows.npz", "label": "y", "split": {"kind": "iid"}}
    ready = prepare(experiment({"privacy.clip": 3}, data))
    assert {spec.variables["y"].categories for spec in ready.game.specs.values()} == {2}
    assert sorted(ready.experiment.privacy.categories["y"]) == list(map(str, classes[:2]))


def test_the_rows_of_a_strict_site_count_less(rows):
    rows.loc[(rows.site == "A") & (rows.index < 450), "drug"] = "local"
    rows.to_csv("rows.csv", index=False)
    for site, is_chosen in (("A", False), ("B", True)):
        chosen = prepare(experiment({f"privacy.players.{site}.epsilon": 0.05})).experiment.privacy.categories
        assert ("local" in chosen["drug"]) == is_chosen


def test_declared_categories_cost_nothing():
    listed = {"ill": ["no", "yes", "never"], "drug": ["aspirin", "none"]}
    schema = {"columns": {name: {"kind": "categorical", "categories": words} for name, words in listed.items()}}
    chosen = prepare(experiment()).experiment
    assert build_game(chosen).specs[0].privacy.epsilon < 4
    spec = build_game(load_experiment(chosen, {"data.schema": schema, "data.columns": ["drug"]})).specs[0]
    assert (spec.privacy.epsilon, spec.variables["ill"].categories) == (4.0, 3)


def test_predictions_read_a_rare_category_as_in_training(rows, recwarn):
    rows.loc[:299, "drug"] = [f"drug {k}" for k in range(300)]
    rows.assign(ill=np.where(rows.index < 300, "yes", "no")).to_csv("rows.csv", index=False)
    settings = {"privacy.epsilon": 20, "data.options.kinds": {"drug": "categorical"}}
    run = ng.run_experiment(experiment(settings), out="run", progress=False)
    assert ng.predict(run, rows[:20].drop(columns=["ill", "site"]), player="A")["yes"].min() > 0.5
    assert not [one for one in recwarn if "missing values" in str(one.message)]


def test_a_run_reports_the_whole_budget_and_keeps_its_choice(monkeypatch):
    run = ng.run_experiment(experiment({"privacy.secret": True, "privacy.epsilon": 50}), out="run", progress=False)
    assert (run.summary["privacy"]["epsilon_max"], run.summary["privacy"]["delta_max"]) == (50.0, 1e-5)
    monkeypatch.setattr("nashgossip.games.releases.selection.noise_generator", None)
    assert prepare(run.experiment).experiment.privacy == run.experiment.privacy
    assert set(ng.generate(run, "A", rows=200).table()["drug"]) <= {"aspirin", "none"}


def test_what_cannot_be_chosen_is_refused_by_name():
    with pytest.raises(PrivacyError, match="classes of 'ill' that are too rare"):
        build_game(experiment({"privacy.epsilon": 0.01}))
    with pytest.raises(PrivacyError, match="data.where: players.* declare ill, drug"):
        specs_and_data(experiment({"data.where": "players", "play.runner": "ray"}), [0, 1, 2], range(3))
    columns = {name: {"kind": "categorical", "categories": ["no", "yes", "none"]} for name in ("ill", "drug")}
    with pytest.raises(ValueError, match="rules on 'ill', but is a draft"):
        build_game(
            experiment(
                {"data.schema": {"draft": True, "columns": columns, "rules": ["if ill is no then drug is none"]}}
            )
        )
