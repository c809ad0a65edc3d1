"""Scikit-learn estimators as personal models: their scores, the trial before play, and missing scores."""

import sys
from dataclasses import replace

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from sklearn.base import clone
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import FixedThresholdClassifier
from sklearn.naive_bayes import GaussianNB
from sklearn.neighbors import KNeighborsClassifier
from typer.testing import CliRunner

from nashgossip import Game, PlayerSpec, attach_alpha, play, run_experiment
from nashgossip.agents import Source
from nashgossip.agents.personal.building import personal_model_of
from nashgossip.agents.personal.trial_fit import require_fit
from nashgossip.games import Bernoulli, ClassConditional, GameError, Privacy
from nashgossip.runners import Measurements, build_game, classify, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.files.python_values import plain_settings
from nashgossip.runners.reports.answer.building import answer_of_run

from ....ray_runs import ray_session
from .estimators import CASES, TRAINING_ROWS, Booster, patients, pipeline


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)


def experiment(estimator, table, players=2, generator="naive-bayes", **data):
    return {
        "name": "patients",
        "topology": nx.complete_graph(players),
        "data": {"source": table, "label": "ill", **data},
        "model": {"kind": generator, "personal": estimator},
        "play": {"runner": "rounds", "moves": 1, "samples": 100, "measure": 0},
    }


def game_of(*arguments, **data):
    return build_game(experiment_of(plain_settings(experiment(*arguments, **data))))


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "generator"),
    [("threshold-of-first-class", "naive-bayes"), ("imputers", "trees"), ("dtype-category", "trees")],
)
def test_training_alone_scores_like_the_estimator(name, generator):
    case = CASES[name]
    table = case.table[:TRAINING_ROWS].assign(site=np.resize(["a", "b"], TRAINING_ROWS))
    test = case.table[TRAINING_ROWS:]
    settings = experiment(case.estimator, table, 2, generator, player="site", holdout=0, test=test)
    run = run_experiment(settings, progress=False)
    for player, site in zip(run.players, "ab", strict=True):
        rows = np.flatnonzero(table["site"] == site)
        own = clone(case.estimator).fit(case.features().iloc[rows], table["ill"].iloc[rows])
        inputs, gains = test.drop(columns="ill"), player["gains"]["test"]
        assert gains["accuracy"]["alone"] == pytest.approx(own.score(inputs, test["ill"]))
        assert gains["auc"]["alone"] == pytest.approx(roc_auc_score(test["ill"], own.predict_proba(inputs)[:, 1]))
        assert gains["accuracy"]["played"] == player["accuracy"]
    assert "no score" not in run.headline


@pytest.mark.slow
def test_classify_applies_the_threshold_and_keeps_the_probabilities():
    table = patients()
    estimator = FixedThresholdClassifier(pipeline([0], [1, 3]), threshold=0.15, pos_label="no")
    run_experiment(experiment(estimator, table), out="run", progress=False)
    table.drop(columns="ill").to_csv("new.csv", index=False)
    frame = classify("run", "new.csv", player=0, with_class=True)
    expected = list(np.where(frame["no"] >= 0.15, "no", "yes"))
    assert list(frame["class"]) == expected != list(classify("run", "new.csv", player=0).idxmax(axis=1))
    assert roc_auc_score(table["ill"], frame["yes"]) > 0.8
    command = ["classify", "run", "new.csv", "--player", "0"]
    assert "classified as no" in CliRunner().invoke(app, command).output
    assert CliRunner().invoke(app, [*command, "--out", "labels.csv"]).exit_code == 0
    assert list(pd.read_csv("labels.csv")["class"]) == expected


@pytest.mark.exhaustive
def test_actors_pass_the_same_frames():
    game = game_of(CASES["threshold-of-first-class"].estimator, patients())
    settings = {"seed": 0, "moves": 1, "measurements": Measurements(rows=0)}
    with ray_session(models=sys.modules[__name__]):
        remote = play(game, "ray", mode="synchronous", **settings)
    assert remote.gain == play(game, "rounds", **settings).gain
    assert remote.gain["players"] == 2


def test_players_that_lack_classes_are_all_compared():
    split = {"kind": "label", "options": {"classes_per_player": 2}}
    outcome = play(game_of(Booster(), patients(("a", "b", "c")), 3, split=split), "rounds", seed=0, moves=1)
    assert outcome.gain["players"] == 3
    assert outcome.gain["note"] is None


@pytest.mark.parametrize(
    ("estimator", "cause"),
    [
        (pipeline(numbers=["weight"]), "a frame with the columns .*ward.*pulse.*column"),
        (LogisticRegression(class_weight={"Yes": 2}), "class_weight"),
        (pipeline(classifier=LogisticRegression(tol=-1)), "The 'tol' parameter"),
    ],
    ids=["column", "label", "parameter"],
)
def test_broken_estimator_is_refused_before_play(estimator, cause):
    with pytest.raises(GameError, match=f"personal model of player 0 cannot be used: .*{cause}"):
        play(game_of(estimator, patients()), "rounds", seed=0, moves=1)


@pytest.mark.slow
def test_new_runs_and_trials_try_a_fit_but_a_stored_run_resumes(monkeypatch):
    settings = experiment(LogisticRegression(dual=True), patients())
    with pytest.raises(GameError, match="dual"):
        run_experiment(settings, out="run", progress=False)
    trials = study({"name": "broken", "experiment": settings, "seeds": 1}, jobs=1).frame()
    assert "cannot be used" in trials["error"][0]
    with monkeypatch.context() as patch:  # Version 0.6.0 tried no fit.
        patch.setattr("nashgossip.runners.running.require_fit", lambda game: None)
        run_experiment(settings, out="run", progress=False)
    assert CliRunner().invoke(app, ["resume", "run", "--moves", "2"]).exit_code == 0


@pytest.mark.parametrize("listed", [{}, {"classes": ["no", "yes"]}], ids=["joined", "separate"])
def test_fractions_survive_if_the_first_file_has_integers(listed):
    table = patients()[["ill"]].assign(
        dose=lambda t: np.where(t["ill"] == "yes", 20.8, 20.2) + np.arange(320) % 13 * 1e-3
    )
    table.assign(dose=np.arange(320) * 3 % 50).to_parquet("0.parquet")
    table.to_parquet("1.parquet")
    files = {k: {"file": f"{k}.parquet"} for k in "01"}
    settings = experiment(pipeline([], ["dose"]), "table", players=2, **listed)
    settings["data"]["players"] = files
    spec = build_game(experiment_of(plain_settings(settings))).specs[1]
    model = personal_model_of(spec, 0)
    model.learn([Source(spec.parts[0], 1.0)], np.random.default_rng(0))
    assert (model.class_probabilities(spec.parts[0]).argmax(axis=1) == spec.parts[0]["ill"]).all()


class Counted(GaussianNB):
    """A classifier that records the size of each fit."""

    def fit(self, X, y):
        SIZES.append(len(y))
        return super().fit(X, y)


SIZES = []


def test_one_small_fit_is_tried_for_all_players_and_none_under_a_budget():
    family = ClassConditional(2, Bernoulli((1,)), label="c")
    rows = family.space.batch({"x": np.arange(300)[:, None] // 150, "c": np.arange(300) % 2})
    graph = attach_alpha(nx.cycle_graph(20), self_weight=0.5)
    SIZES.clear()
    spec = PlayerSpec(family, data=rows, personal=Counted())
    require_fit(Game(graph, {k: replace(spec, personal=Counted()) for k in graph}))
    assert SIZES == [200]
    require_fit(Game(graph, {k: replace(spec, privacy=Privacy(1.0, seed=k)) for k in graph}))
    assert SIZES == [200]


def test_estimator_that_needs_the_received_rows_is_not_refused():
    game = game_of(KNeighborsClassifier(100), patients(rows=60), test_share=0.2)
    outcome = play(game, "rounds", seed=0, moves=1)
    assert len(outcome.personal_states) == 2
    assert "Players 0, 1 have no score for training alone." in outcome.headline


class NeedsThreeClasses(GaussianNB):
    """A classifier that fails for the players that lack a class."""

    def fit(self, X, y, sample_weight=None):
        if len(np.unique(y)) < 3:
            raise ValueError("a class is missing")
        return super().fit(X, y, sample_weight)


@pytest.mark.slow
def test_headline_names_the_players_without_a_score():
    table = patients(("a", "b", "c"))
    table["site"] = np.resize(["x", "y", "z"], len(table))
    table.loc[table["ill"] == "a", "site"] = "x"
    settings = experiment(NeedsThreeClasses(), table, 3, player="site", test_share=0.2)
    settings["topology"] = nx.DiGraph([(0, 1), (1, 0), (2, 0)])  # Player 1 receives the class, and player 2 does not.
    run = run_experiment(settings, out="run", progress=False)
    sentences = "Player z has no score. Player y has no score for training alone."
    assert sentences in run.headline
    assert "leaves out players y, z" in answer_of_run(run).lead
    assert sentences in answer_of_run(run).lines["status"]
    assert "a class is missing" in answer_of_run(run).lines["gain"]
