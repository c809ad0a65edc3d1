"""The distance of the default models, through experiments, stored runs and studies."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.agents import blueprints
from nashgossip.games import Game
from nashgossip.games.embedding.features import Embedding
from nashgossip.runners import Rounds, draw_convergence, draw_figure, read_run
from nashgossip.runners.convergence.reference.prediction import monitor_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.columns.notes import column_notes

from ...cli.pictures import no_pictures as no_pictures
from ...runs.test_resume import call

pytestmark = pytest.mark.slow

LOSSY = {"play.runner": "virtual", "network.compute.kind": "exponential", "network.loss": 0.2}


@pytest.fixture
def table(tmp_path):
    rng = np.random.default_rng(0)
    site = np.arange(1200) % 4
    kind = np.where(rng.random(1200) < 0.9, site, rng.integers(4, size=1200))
    v = np.where(rng.random(1200) < 0.2 * site, np.nan, rng.normal(-kind))
    rows = pd.DataFrame({"site": site, "u": rng.normal(2 * kind), "v": v, "kind": np.take(list("wxyz"), kind)})
    rows.round(2).to_csv(tmp_path / "rows.csv", index=False)
    return {
        "topology": {"generator": "ring", "arguments": {"n": 4}},
        "data": {"source": "table", "file": str(tmp_path / "rows.csv"), "label": "kind", "player": "site"},
        "model": {"personal": {"kind": None}},
        "play": {"runner": "rounds", "moves": 6, "samples": 1000, "measure": 0, "baseline": False},
    }


@pytest.mark.parametrize(
    "settings",
    [
        LOSSY,
        {"privacy.epsilon": 4, "privacy.secret": False, "privacy.recipe": True},
        {"gossip.sampling": "stratified"},
        {"play.runner": "ray", "play.mode": "synchronous", "data.where": "players"},
    ],
    ids=str,
)
def test_a_table_with_missing_values_follows_its_prediction(table, settings, tmp_path):
    run = ng.run_experiment(table, settings, out=tmp_path / "run")
    measured = run.column("error_rms")
    predicted = run.frame()["predicted_error_rms"].to_numpy()
    np.testing.assert_allclose(measured[:2], predicted[:2], rtol=0.15)
    assert measured[-1] < measured[0] / 3
    assert "leaves out" not in (run.summary["mmd"]["note"] or "")
    panel, pooled = draw_convergence(run).axes
    assert "pooled" in pooled.get_ylabel()
    assert "MMD" in panel.get_ylabel()
    assert len(panel.lines[0].get_xdata()) == 7


def test_simulated_time_on_ray_has_the_curve_of_virtual_also_after_a_resume(table, tmp_path):
    whole = ng.run_experiment(table, LOSSY, out=tmp_path / "whole")
    for runner in ("virtual", "ray"):
        ng.run_experiment(table, LOSSY | {"play.runner": runner, "play.moves": 3}, out=tmp_path / runner)
        assert call("resume", str(tmp_path / runner), "--moves", "6").exit_code == 0
        resumed = read_run(tmp_path / runner)
        assert resumed.column("error_rms").tolist() == whole.column("error_rms").tolist()
        assert resumed.expected.equals(whole.expected)
        assert resumed.summary["mmd"] == whole.summary["mmd"]


def test_under_a_budget_the_distance_depends_on_released_rows_alone(table):
    game = prepare(ng.load_experiment(table, {"privacy.epsilon": 4, "privacy.secret": False})).game
    observations = list(Rounds()(game, seed=0, moves=2))
    few = tuple(rows.select(slice(20)) for rows in game.specs[game.players[0]].parts)
    other = Game(game.graph, {player: replace(spec, data=few) for player, spec in game.specs.items()})
    monitors = monitor_of(Rounds(), game), monitor_of(Rounds(), other)
    np.testing.assert_equal(*(monitor.meter.features.scales for monitor in monitors))
    for observed in observations:
        errors = [monitor.read(observed).errors.tolist() for monitor in monitors]
        assert errors[0] == errors[1]


def test_a_message_of_passed_on_rows_knows_its_variance(table):
    game = prepare(ng.load_experiment(table, {"alpha.self_weight": 0.4})).game
    player, *others = (blueprint.build() for blueprint in blueprints(game, seed=0))
    player.open()
    for move in (other.open() for other in others):
        if player.name in move.messages:
            player.receive(move.messages[player.name])
    player.move()
    packed = []
    for _ in range(200):
        player.publish(1)
        packed.append(player.embedder.newest)
    embedding = Embedding.unpacked(np.array(packed))
    squares = ((embedding.mean - embedding.mean.mean(axis=0)) ** 2).mean(axis=1)
    independent = (1 - (embedding.mean**2).mean()) / 1000
    limit = 4 * squares.std() / np.sqrt(len(squares))
    assert abs(squares.mean() - embedding.variance.mean()) < limit < independent - squares.mean()


def test_a_study_has_rates_times_to_a_target_and_curves(table, tmp_path):
    table["play"]["runner"] = "virtual"
    vary = {"topology.generator": ["path", "complete"]}
    file = {"experiment": table, "vary": vary, "seeds": [0], "measure": [{"reach": {"error": 0.06}}]}
    study = ng.study(file, out=tmp_path / "study", jobs=1)
    trials = study.frame()
    assert trials["time_to_target"][0] > trials["time_to_target"][1]
    np.testing.assert_allclose(trials["time_to_target"], trials["predicted_time_to_target"], atol=1)
    np.testing.assert_allclose(trials["rate_ratio"], 1, atol=0.15)
    assert draw_figure(study, "convergence").axes[0].get_yscale() == "log"


def played_study(vary, out):
    experiment = {
        "topology": {"generator": "ring", "arguments": {"n": 3}},
        "data": {"source": "digits", "options": {"binarize": 0.5}},
        "model": {"kind": "naive-bayes"},
        "play": {"runner": "rounds", "moves": 2, "samples": 50, "measure": 50},
    }
    study = ng.study({"experiment": experiment, "vary": vary, "seeds": [0]}, out=out, jobs=1)
    assert not study.failed
    return study


def test_a_study_with_an_exponential_family_keeps_its_figure_and_notes_the_two_units(tmp_path):
    models = [{"kind": "naive-bayes"}, {"family": "class-conditional-bernoulli", "smoothing": 1.0}]
    study = played_study({"model": models}, tmp_path / "study")
    assert "error" in study.figures
    trials = study.table.to_pylist()
    (note,) = column_notes(study.figures["error"].y, trials)
    assert "not comparable" in note
    assert column_notes(study.figures["error"].y, trials[:1]) == []


def test_a_trial_without_a_distance_does_not_change_the_unit_of_the_others(tmp_path):
    study = played_study({"play.exchange": ["data", "d-psgd"]}, tmp_path / "study")
    assert "(MMD)" in draw_figure(study, "convergence").axes[0].get_ylabel()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("gaps", [3, 150])
def test_gaps_at_one_site_leave_the_distance_as_it_is(gaps, tmp_path):
    rng = np.random.default_rng(0)
    sites = {}
    for site, mean in {"Aden": 0, "Bern": 0, "Cork": 5}.items():
        sites[site] = pd.DataFrame({"u": rng.normal(mean, 1, 300), "v": rng.normal(size=300)})
    sites["Bern"]["extra"] = rng.normal(size=300)
    sites["Aden"].loc[: gaps - 1, "u"] = np.nan
    settings = {"play.runner": "rounds", "play.moves": 1, "play.samples": 500, "after_play": []}
    mmd = ng.run_data(sites, settings=settings, out=tmp_path / "run").summary["mmd"]
    # Without gaps, the distance is 0.31. The mean features of 240 training rows have a standard error below 0.065.
    assert mmd["first"] == pytest.approx(0.31, abs=1 / np.sqrt(240))
    assert mmd["note"] == "the distance leaves out extra"
