"""The gain over training alone, from the baseline to the summary, the files, the report and studies."""

import json
from dataclasses import replace

import networkx as nx
import numpy as np
import pytest
from rich.console import Console
from scipy import stats

from nashgossip.agents import ConditionalGaussianModel, EmpiricalModel, ExponentialFamilyModel, GeneratorWithClassifier
from nashgossip.games import ClassConditional, Game, Gaussian, PlayerSpec, Privacy, Space, Variable, family_for
from nashgossip.runners import Measurements, load_experiment, play, read_run, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.cli.output.summary import run_summary
from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.reports.plots.gains import draw_gains
from nashgossip.runners.reports.run_page import render_report
from nashgossip.topology import attach_alpha

FAMILY = Gaussian((8,))
SMALL = ["play.runner=rounds", "topology.arguments.n=4", "play.moves=4", "play.samples=30", "play.measure=0"]
CLASSES = ["model={family: class-conditional-gaussian, classes: 2, smoothing: 1}"]
TABLE = ["data={source: breast-cancer, options: {}}"]
COLUMNS = "variables: [diagnosis, radius, texture]"


def played(*settings):
    steps = prepare(load_experiment("ring", [*SMALL, *settings])).playthrough(keep_states=True)
    for _ in steps:
        pass
    return steps.outcome()


def game_of(**changes):
    """Player `small` has 2 rows of the distribution of `large`, and `other` has rows of a distant one."""
    rng, specs = np.random.default_rng(0), {}
    for name, mean, rows in (("small", 0.0, 2), ("large", 0.0, 500), ("other", 3.0, 500)):
        data, holdout = (FAMILY.sample(np.full(8, mean), n, rng) for n in (rows, 200))
        specs[name] = replace(PlayerSpec(FAMILY, data=data, holdout=holdout), **changes)
    return Game(attach_alpha(nx.DiGraph([("large", "small"), ("large", "other")]), 0.3), specs)


def test_the_gain_equals_an_independent_computation():
    game = game_of()
    outcome = play(game, moves=3, keep_states=True)
    pool = np.concatenate([spec.holdout["x"] for spec in game.specs.values()])
    for player in outcome.players:
        spec, mean = game.specs[player.player], outcome.states[player.player]["model"]["mean"]
        for rows, x in (("held_out", spec.holdout["x"]), ("pooled", pool)):
            differences = (stats.norm.logpdf(x, mean) - stats.norm.logpdf(x, spec.data["x"].mean(axis=0))).sum(axis=1)
            gain = player.gains.get(rows=rows)
            assert (gain.value, gain.error) == pytest.approx((differences.mean(), stats.sem(differences)), abs=1e-9)
    assert outcome.headline.endswith(
        ". Compared with training alone, by log-likelihood "
        "for each player's own population (own held-out rows), 1 of 3 players gained (small), 1 lost (other) and 1 "
        "shows no clear difference. For the overall population (all held-out rows), 2 of 3 players "
        "gained and 1 shows no clear difference."
    )
    summary, gains = outcome.summary()["gain"], [player.gain for player in outcome.players]
    assert summary["mean"] == pytest.approx(np.mean([gain.value for gain in gains]))
    assert summary["error"] == pytest.approx(np.linalg.norm([gain.error for gain in gains]) / 3)
    assert (summary["worst"], summary["worst_player"]) == (min(gain.value for gain in gains), "other")
    assert (summary["players"], summary["gained"], summary["lost"], summary["note"]) == (3, 1, 1, None)


SETTINGS = {
    "classes": CLASSES,
    "slow start": ["model.start=reference", "model.step.size=0.2"],
    "unequal moves": ["model.start=reference", "model.step.size=0.2", "play.runner=virtual", "network.speed={0: 3}"],
    "stream": ["data.stream={rows: 5}", "model.step.size=0.5"],
    "gaps": [*TABLE, f"model={{kind: naive-bayes, options: {{{COLUMNS}}}}}", "data.missing={default: {radius: 0.5}}"],
    "estimator": [*TABLE, "model={kind: kernel-density, options: {variables: [radius], rows: 20}}", "baseline=true"],
    "trees": [  # The baseline has no protection, and a budget derives no clusters.
        *TABLE,
        f"model={{kind: trees, release: public, sender: generate, options: {{{COLUMNS}, clusters: false}}}}",
        *("model.personal.kind=null", "play.baseline=true", "play.moves=1"),
    ],
}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", SETTINGS)
def test_the_baseline_is_the_run_with_self_weight_one(name):
    together, alone = played(*SETTINGS[name]), played(*SETTINGS[name], "alpha.self_weight=1")
    for player, isolated in zip(together.players, alone.players, strict=True):
        assert player.gain.value == pytest.approx(player.held_out - isolated.held_out)
        assert player.gain.value != 0
        assert {(gain.value, gain.verdict) for gain in isolated.gains.measured} == {(0.0, "unclear")}
        assert player.gain.alone_with_noise is None


PRIVATE = {
    "family": ([], "privacy={epsilon: 1, secret: false, clip: 3}"),
    "trees": ([*SETTINGS["trees"], "topology.arguments.n=3"], "privacy={epsilon: 1, secret: false}"),
    "network": (
        [*TABLE, f"model={{kind: dependency-network, options: {{{COLUMNS}, steps: 2}}}}", "baseline=true", "moves=1"],
        "privacy={epsilon: 1, secret: false}",
    ),
}


@pytest.mark.parametrize("name", ["family", *(pytest.param(n, marks=pytest.mark.slow) for n in ("trees", "network"))])
def test_the_baseline_of_a_private_player_has_no_noise(name):
    settings, budget = PRIVATE[name]
    if name != "family":  # A budget selects the declared schema of a built-in table, so the plain run needs it too.
        settings = [*settings, "data.declared=true"]
    private, plain = played(*settings, budget), played(*settings)
    assert all(player.gains.measured for player in private.players)
    for player, other in zip(private.players, plain.players, strict=True):
        assert [gain.alone for gain in player.gains.measured] == [gain.alone for gain in other.gains.measured]
        assert player.gains.measured[0].alone_with_noise not in (None, player.gains.measured[0].alone)
    without = played(*settings, budget, "play.baseline=false")
    np.testing.assert_equal(private.states, without.states)


def test_the_noisy_baseline_is_the_private_run_with_self_weight_one(tmp_path):
    budget = PRIVATE["family"][1]
    run = run_experiment("ring", [*SMALL, budget], out=str(tmp_path), progress=False)
    alone = played(budget, "alpha.self_weight=1")
    for rows in ("held_out", "pooled"):
        expected = [player.gains.get(rows=rows).played for player in alone.players]
        assert [p["gains"][rows]["log_likelihood"]["alone_with_noise"] for p in run.players] == pytest.approx(expected)
        assert run.summary["gain"][rows]["log_likelihood"]["alone_with_noise"] == pytest.approx(np.mean(expected))
    assert all(player.gain.played == player.gain.alone_with_noise != player.gain.alone for player in alone.players)
    assert run._answer().gain_columns["alone with noise"][0] == f"{-np.mean(expected):.4g}"


def test_a_factory_that_returns_the_played_model_does_not_lift_its_budget():
    game, model = game_of(), ExponentialFamilyModel(FAMILY, own=np.zeros(8), privacy=Privacy(1.0, seed=0))
    spec = replace(game.specs["small"], family=None, model=lambda: model, privacy=Privacy(1.0, seed=0))
    outcome = play(Game(game.graph, {**game.specs, "small": spec}), moves=1)
    assert "returned the player's own model" in outcome.gain["note"]
    assert model.accountant is not None


def test_averaged_parameters_are_compared_with_training_alone():
    averaged, alone = played("play.exchange=fedavg"), played("alpha.self_weight=1")
    assert [p.gain.alone for p in averaged.players] == pytest.approx([p.held_out for p in alone.players])
    assert all(p.gain.value != 0 for p in averaged.players)


def test_the_baseline_changes_nothing_else():
    on, off = (played(*SETTINGS["estimator"], f"play.baseline={value}") for value in ("true", "false"))
    np.testing.assert_equal(on.states, off.states)
    assert off.gain["note"].startswith("not measured: the baseline is off (play.baseline=false")


@pytest.mark.slow
def test_test_rows_are_reported_beside_held_out_rows_or_in_their_place():
    settings = [*TABLE, "model={family: class-conditional-product, smoothing: 1}", "data.test_share=0.3"]
    both, alone = played(*settings), played(*settings, "alpha.self_weight=1")
    assert (both.gain["rows"], both.gain["pooled"]) == ("held_out", None)
    for player, isolated in zip(both.players, alone.players, strict=True):
        for metric, name in (("log_likelihood", "log_density"), ("auc", "auc"), ("accuracy", "accuracy")):
            gain = player.gains.get(metric, "test")
            expected = getattr(player.scores, name), getattr(isolated.scores, name)
            assert (gain.played, gain.alone) == pytest.approx(expected)
    only = played(*settings, "data.holdout=0")
    assert (only.gain["rows"], only.players[0].gain.rows) == ("test", "test")
    assert "by accuracy for the overall population (test rows)" in only.headline


def test_a_family_with_another_class_variable_than_the_test_rows_does_not_classify_them():
    space, rng = Space(tuple(Variable(name, "categorical", categories=2) for name in "abc")), np.random.default_rng(0)
    family = family_for("class-conditional-product", space, label="a")
    train, test = (family.sample(family.reference, 30, rng) for _ in range(2))
    spec = PlayerSpec(family, data=train, smoothing=1)
    game = Game(attach_alpha(nx.path_graph(2), 0.5), {0: spec, 1: spec})
    player = play(game, moves=1, measurements=Measurements(test=test, label="b")).players[0]
    assert player.accuracy is None
    assert [gain.metric for gain in player.gains.measured] == ["log_likelihood"]
    assert player.gain.played == pytest.approx(player.scores.log_density)


def test_a_baseline_without_effect_is_reported_only_if_no_rows_are_held_out():
    settings = [*SMALL, *TABLE, "model={kind: naive-bayes}", "data.holdout=0", "play.baseline=true"]
    assert list(ignored_in(prepare(load_experiment("ring", settings)).review)) == ["play.baseline"]
    assert not ignored_in(prepare(load_experiment("ring", [*settings, "data.train_rows=20"])).review)


def test_a_model_without_a_density_is_compared_by_its_classes():
    family, rng = ClassConditional(2, Gaussian((2,))), np.random.default_rng(0)

    def model():
        return GeneratorWithClassifier(EmpiricalModel(family.space), ConditionalGaussianModel(family.space))

    rows = [family.sample(np.array([0.5, 0.5, 0, 0, 0.5, 0.5]), 40, rng) for _ in range(4)]
    specs = {k: PlayerSpec(model=model, data=rows[k], holdout=rows[k + 2]) for k in range(2)}
    game = Game(attach_alpha(nx.path_graph(2), 0.5), specs)
    assert play(game, moves=1).gain["note"] == (
        "not measured: the baseline trains each GeneratorWithClassifier again; request it with play.baseline=true or "
        "Measurements(baseline=True)"
    )
    outcome = play(game, moves=1, measurements=Measurements(baseline=True))
    assert (outcome.gain["metric"], outcome.gain["mean"], outcome.gain["players"]) == ("auc", None, 2)
    assert outcome.gain["note"] == "partly measured: GeneratorWithClassifier has no log-density"


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("settings", "note"),
    [
        (["data.holdout=0"], "not measured: there are no held-out or test rows; set data.holdout"),
        (["play.runner=fleet"], "not measured: the run has no baseline; only the runners rounds, virtual and ray"),
        (
            [*TABLE, "model={kind: empirical}", "model.personal.kind=null"],
            "not measured: EmpiricalModel has no log-density and does not classify",
        ),
        ([*TABLE, "model={kind: naive-bayes}", "data.pool=true"], "not measured: the baseline is off"),
        ([*TABLE, "model={kind: naive-bayes}", "data.split={kind: whole}"], "or the split `whole`"),
    ],
)
def test_a_run_without_gains_says_why(settings, note, capsys):
    steps = prepare(load_experiment("ring", [*SMALL, *settings])).playthrough()
    list(steps)
    outcome = steps.outcome()
    assert outcome.summary()["gain"]["mean"] is None
    assert "training alone" not in outcome.headline
    Console(width=200).print(run_summary(outcome, outcome._answer()))
    assert note in capsys.readouterr().out


def test_attackers_commons_and_absent_players_are_not_counted():
    outcome = played(
        "topology.arguments.n=5",
        "play.runner=virtual",
        "changes={kind: membership, events: [[2, 0, leave]]}",
        "commons=[1]",
        "conduct.players={2: {kind: poisoner, how: shift, by: 3}}",
    )
    assert outcome.players[0].gains is None
    assert outcome.gain["players"] == 2
    assert outcome.gain["note"] == "not measured for player 1: a commons does not train a model"


def test_a_black_box_without_private_rows_has_no_baseline():
    game = game_of(family=None, model=lambda: ExponentialFamilyModel(FAMILY))
    graph = attach_alpha(nx.DiGraph([("large", "small"), ("large", "other")]), {"small": 0, "large": 1, "other": 0.3})
    outcome = play(Game(graph, {**game.specs, "small": replace(game.specs["small"], data=None)}), moves=2)
    assert outcome.gain["players"] == 2
    assert "player small: a player without private rows has no model of its own" in outcome.gain["note"]


def test_a_factory_that_returns_the_played_model_does_not_get_it_trained_again():
    game, model = game_of(), ExponentialFamilyModel(FAMILY)
    spec = replace(game.specs["small"], family=None, model=lambda: model)
    outcome = play(Game(game.graph, {**game.specs, "small": spec}), moves=2)
    assert "returned the player's own model, expected a new one at each call" in outcome.gain["note"]
    assert not np.allclose(model.mean_parameters, spec.data["x"].mean(axis=0))


def test_an_unknown_choice_of_baseline_is_refused():
    with pytest.raises(ValueError, match="baseline is 'yes', expected 'auto', True or False"):
        Measurements(baseline="yes")


@pytest.mark.slow
def test_infinite_gains_are_stored_as_null_with_their_verdict(tmp_path):
    sparse = ["data={source: random-tables, options: {tables: 1, rows: 60}}", "model={kind: table}"]
    sparse += ["data.options.sizes={a: 3, b: 3}", "topology.arguments.n=6"]
    run = run_experiment("ring", [*SMALL, *sparse], out=str(tmp_path), progress=False)
    infinite = [p for p in run.players if p["gains"] and p["gain"] is None and "held_out" in p["gains"]]
    assert "gained" in {p["gains"]["held_out"].get("log_likelihood", {}).get("verdict") for p in infinite}
    assert run.summary["gain"]["mean"] is None
    assert "not finite" in render_report(run)


@pytest.mark.slow
def test_gains_are_stored_drawn_and_rebuilt_from_the_records(tmp_path):
    run = run_experiment("ring", [*SMALL, *CLASSES], out=str(tmp_path), progress=False)
    outcome = played(*CLASSES)
    assert run.summary["gain"] == outcome.summary()["gain"]
    assert run.headline == outcome.headline
    for row, player in zip(run.players, outcome.players, strict=True):
        assert (row["gain"], row["gain_se"]) == (player.gain.value, player.gain.error)
        assert row["accuracy"] == row["gains"]["pooled"]["accuracy"]["played"]
    panel = next(one for one in draw_gains(run).axes if one.get_xlabel() == "reduction in loss (nats/row)")
    bars = [bar for container in panel.containers for bar in container[2][0].get_segments()]
    expected = [[p.gain.value - 2 * p.gain.error, p.gain.value + 2 * p.gain.error] for p in outcome.players]
    np.testing.assert_allclose([bar[:, 0] for bar in sorted(bars, key=lambda bar: bar[0, 1])], expected)

    for name in ("summary.json", "players.json", "diagnosis.json"):
        (tmp_path / name).unlink()
    app(["conclude", str(tmp_path)], standalone_mode=False)
    assert json.loads((tmp_path / "summary.json").read_text("utf-8"))["gain"] == run.summary["gain"]


@pytest.mark.slow
def test_a_resumed_run_has_the_gains_of_an_undisturbed_one(tmp_path):
    run_experiment("ring", [*SMALL, *SETTINGS["stream"]], out=str(tmp_path), progress=False)
    app(["resume", str(tmp_path), "--moves", "7"], standalone_mode=False)
    assert read_run(tmp_path).summary["gain"] == played(*SETTINGS["stream"], "play.moves=7").summary()["gain"]


@pytest.mark.slow
def test_a_study_ranks_by_gain(tmp_path):
    file = {"name": "gain", "experiment": "ring", "vary": {"alpha.self_weight": [0.1, 1.0]}, "seeds": 2}
    found = study(file, settings=[*SMALL, "data.spread=5"], objective="max:gain_mean", out=tmp_path / "study", jobs=1)
    assert "alpha.self_weight" in found.answer
    mixed, alone = found.points.to_pylist()
    assert mixed["gain_worst"] < mixed["gain_mean"] < alone["gain_mean"] == 0
    assert mixed["gain_lost"] > alone["gain_lost"] == 0


@pytest.mark.parametrize(
    ("cares_about", "rows", "verdicts"),
    [
        ("own", "their own held-out rows", "1 of 3 players gained (small), 1 lost (other)"),
        ("all", "the held-out rows of all players", "2 of 3 players gained (small, other)"),
    ],
)
def test_cares_about_chooses_the_headline_and_changes_no_metric(cares_about, rows, verdicts):
    plain, stated = play(game_of(), moves=3), play(game_of(), moves=3, cares_about=cares_about)
    assert f"({cares_about} held-out rows), {verdicts} and 1 shows no clear difference. For " in stated.headline
    assert stated.summary()["gain"] == plain.summary()["gain"] | {"cares_about": cares_about}
    lines = [sorted(zip(*one._answer().gain_columns.values(), strict=True)) for one in (stated, plain)]
    assert lines[0] == lines[1]
    assert stated._answer().gain_columns["rows"][0] == f"{cares_about} held-out"
    assert str(stated).split("loss on ")[1].startswith(rows.replace("their", "the players'"))


def test_headline_says_that_the_wanted_gain_was_not_measured():
    tested = [*TABLE, "model={kind: conditional-gaussian}", "data.test_share=0.3", "data.holdout=0"]
    outcome = played(*tested, "cares_about=own")
    assert "The players care about their own distribution, on which no gain was measured." in outcome.headline
    assert replace(outcome, cares_about="all").headline == replace(outcome, cares_about=None).headline
    with pytest.raises(ValueError, match="cares_about is 'mine', expected 'own', 'all' or None"):
        play(game_of(), cares_about="mine")


@pytest.mark.slow
def test_stored_demo_leads_with_the_rows_of_all_players(tmp_path):
    run_experiment(load_experiment("digits", SMALL[:1] + SMALL[2:]), out=tmp_path / "run")
    run = read_run(tmp_path / "run")
    assert "accuracy for the overall population (all held-out rows), all 10 players gained." in run.headline
    assert (run.summary["gain"]["rows"], run.summary["gain"]["lost"]) == ("held_out", 10)
    html = run._repr_html_()
    assert html.index("overall population") < html.index("own population")


@pytest.mark.slow
def test_study_keeps_its_trials_when_its_experiment_states_cares_about(tmp_path):
    experiment = {"topology": {"generator": "ring", "arguments": {"n": 3}}, "model": {"family": "gaussian"}}
    trials = []
    for stated in ({}, {"cares_about": "all"}):
        content = {"experiment": {"name": "three", **experiment, **stated}, "set": {"play.moves": 2}, "seeds": 1}
        study(content, out=tmp_path, jobs=1, on_trial=trials.append)
    assert len(trials) == 1
    assert not (tmp_path / "earlier").exists()
