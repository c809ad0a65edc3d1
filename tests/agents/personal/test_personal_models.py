"""Personal models in games, experiments and stored runs."""

import re
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pytest
import torch
from sklearn.dummy import DummyClassifier
from sklearn.linear_model import LinearRegression, LogisticRegression
from torch import nn

from nashgossip import Game, PlayerSpec, attach_alpha, generate_graph, play, run_experiment, study
from nashgossip.agents import ConditionalGaussianModel, EmpiricalModel, LowRankMixtureModel
from nashgossip.agents.metrics.scoring.comparison import own_predictor
from nashgossip.games import GameError, Gossip, Personal, Space, Variable
from nashgossip.runners import Measurements, build_game, load_personal, rounds, virtual
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology._support import names

from ...ray_runs import ray_session
from ...trees import differences

SPACE = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4, 4))))


def rows_of(classes, seed=0):
    noise = np.random.default_rng(seed).normal(size=(len(classes), 4, 4))
    return SPACE.batch({"c": classes, "x": np.reshape(classes, (-1, 1, 1)) + 0.3 * noise})


TEST = rows_of(np.arange(60) % 3, 9)


def network(classes):
    layers = nn.Conv2d(1, 2, 3), nn.BatchNorm2d(2), nn.Dropout(0.1), nn.Flatten(), nn.Linear(8, classes)
    return nn.Sequential(*layers)


NETWORK = Personal(network, {"steps": 30, "rate": 0.1}, curve=True)


def game_with(*personal, classes=lambda k: [k] * 30, generator=LowRankMixtureModel, **more):
    """Three players with one class each. The first of them get the given personal models."""
    models = [*personal, None, None, None]
    specs = {
        k: PlayerSpec(model=partial(generator, SPACE), data=rows_of(classes(k), k), personal=models[k], **more)
        for k in range(3)
    }
    return Game(attach_alpha(generate_graph("complete", n=3), 0.5), specs)


def played(game, runner="rounds", *, seed=0, count=2, baseline="auto", **options):
    measurements = Measurements(count=count, test=TEST, label="c", baseline=baseline)
    return play(game, runner, seed=seed, moves=2, measurements=measurements, **options)


# --- independence of the game -----------------------------------------------------------------------------------------


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("engine", "settings"),
    [
        (rounds, {"gossip": Gossip(balanced=True)}),
        (virtual, {"gossip": Gossip(fan_out=1, memory=2), "rule": "trust"}),
        (virtual, {"gossip": Gossip(style="pull"), "rule": "learned"}),
    ],
    ids=["balanced", "trust", "learned"],
)
def test_no_message_or_random_stream_depends_on_personal_models(engine, settings):
    def trace(*personal):
        sent, before = [], torch.get_rng_state()

        def keep(sender, receiver, message):
            sent.append((sender, receiver, message))

        asked = Measurements(rows=5, count=4, test=TEST, label="c", baseline=bool(personal))
        game = game_with(*personal, samples=20, **settings)
        seen = list(engine(game, seed=3, moves=3, measurements=asked, keep_states=True, on_delivery=keep))
        assert torch.equal(torch.get_rng_state(), before)
        assert not personal or [len(one.scores) for one in seen] == [0, 3, 3, 3]
        messages = [[j, i, message.sequence, message.checked(SPACE, 100).digest()] for j, i, message in sent]
        return messages, [one.samples for one in seen], list(seen[-1].states.values())

    generative = Personal(partial(ConditionalGaussianModel, smoothing=1.0), curve=True, own_rows="generated")
    plain, beside = trace(), trace(NETWORK, Personal(LogisticRegression, curve=True), generative)
    assert plain[0]
    assert plain[:2] == beside[:2]
    assert not differences(plain[2], beside[2])  # The states include all random streams.


def test_failed_training_is_reported_and_the_run_ends():
    class Failing(DummyClassifier):
        def fit(self, X, y):
            if len(y) > 200:  # The trial before play has fewer rows.
                raise RuntimeError("out of luck")
            return super().fit(X, y)

    outcome = played(game_with(Failing()))
    assert re.search("the personal model failed: .*RuntimeError: out of luck", outcome.gain["note"])
    assert "No personal model was scored" in outcome.headline


# --- training and scores ----------------------------------------------------------------------------------------------


def test_scores_and_gains_describe_only_personal_models():
    outcome = played(game_with(NETWORK, LogisticRegression()), baseline=True)
    assert [player.accuracy for player in outcome.players] == [1, 1, None]
    assert [player.gains.get("accuracy").alone for player in outcome.players[:2]] == pytest.approx([1 / 3] * 2)
    summary = outcome.summary()
    assert (summary["personal_models"], summary["accuracy"]["mean"], summary["gain"]["players"]) == (2, 1, 2)
    assert "describe the personal models of 2 of 3 players (0, 1)" in outcome.headline
    assert outcome.summary()["accuracy"]["mean"] == 1
    assert outcome.frame()["personal_model"].tolist()[:2] == ["network", "LogisticRegression"]
    assert "personal_models" not in played(game_with()).summary()


def test_only_cheap_models_get_a_baseline_by_default():
    costly, cheap, _ = played(game_with(NETWORK, LogisticRegression)).players
    assert "request it with play.baseline=true" in costly.gains.note
    assert (cheap.gains.get("accuracy").verdict, cheap.gains.note) == ("gained", None)


def test_model_is_trained_once_unless_a_curve_is_wanted():
    fits = []

    class Counting(DummyClassifier):
        def fit(self, X, y):
            fits.append(len(y))
            return super().fit(X, y)

    for curve, scored in ((False, [False, False, True]), (True, [False, True, True])):
        fits.clear()
        outcome = played(game_with(Personal(Counting, curve=curve, own_rows="private")), count=3, baseline=False)
        assert [one.scores[0] is not None for one in outcome.measurements] == scored
        assert len(fits) == 1 + sum(scored)  # The first is the trial before play.


@pytest.mark.slow
def test_network_follows_the_seed():
    game = game_with(NETWORK)
    first, again, other = (played(game, seed=seed).personal_states[0] for seed in (0, 0, 1))
    assert not differences(first, again)
    assert differences(first, other)


def test_network_object_is_copied():
    own = network(3)
    before = own[0].weight.clone()
    outcome = played(game_with(Personal(own, {"steps": 3})))
    assert torch.equal(own[0].weight, before)
    assert not torch.equal(load_personal(outcome, 0).network[0].weight, before)


def training_rows(personal, **more):
    """Returns the class shares that player 0 trained on, and whether any of its private rows was among the rows."""
    game = game_with(personal, **more)
    outcome = played(game)
    inputs, own = outcome.personal_states[0]["training"]["inputs"], game.specs[0].data["x"].astype(np.float32)
    private = bool((inputs[:, None] == own.reshape(len(own), -1)).all(axis=2).any())
    return load_personal(outcome, 0).class_probabilities(TEST)[0], private


def test_defaults_adapt_to_label_skew_on_images():
    assert training_rows(DummyClassifier)[0] == pytest.approx([1 / 3] * 3)
    assert not training_rows(LogisticRegression)[1]  # A constant answer would fail the check on the private images.
    shares, private = training_rows(Personal(DummyClassifier, class_weights="unchanged", own_rows="private"))
    assert shares[0] > 0.5
    assert private
    assert training_rows(DummyClassifier, classes=lambda k: np.arange(90) % 3)[1]


def test_resumed_run_trains_the_same_model():
    game, saved = game_with(NETWORK), []
    options = {"seed": 1, "moves": 3, "measurements": Measurements(test=TEST, label="c")}
    *_, whole = rounds(game, on_round=lambda simulation: saved.append(simulation.state()), **options)
    *_, resumed = rounds(game, resume=saved[-1], **options)
    assert not differences(whole.personal_states[0], resumed.personal_states[0])


@pytest.mark.slow
def test_ray_trains_the_same_models_as_rounds():
    game = game_with(NETWORK, LogisticRegression)
    with ray_session(models=sys.modules[__name__]):
        remote, asynchronous = played(game, "ray", mode="synchronous"), played(game, "ray")
    local = played(game)
    assert not differences(list(local.personal_states.values()), list(remote.personal_states.values()))
    assert [player.scores is not None for player in asynchronous.players] == [True, True, False]


# --- bad input --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("personal", "message"),
    [
        (
            partial(network, classes=5),
            "has the shapes [[3, 5]], expected exactly one of [3, 3]",
        ),
        (nn.Conv2d(3, 3, 4), "the network fails on a float32 batch of the shape [3, 1, 4, 4] (RuntimeError"),
        (network(3).requires_grad_(False), "the network has no trainable parameter"),
        (Personal("cnn", {"step": 5}), "did you mean 'steps'"),
        (Personal("cnn", {"steps": 0}), "steps is 0"),
        (Personal("cnn", {"rate": -1}), "expected a positive number"),
        (Personal("cnn", label="x"), "a classifier needs a class label and another variable"),
        (LinearRegression(), "LinearRegression is a regressor, but the target c is not one number"),
        (LogisticRegression(tol=-1), "The 'tol' parameter"),
        (EmpiricalModel, "EmpiricalModel has no log-density and does not classify"),
    ],
    ids=lambda value: value[:30] if isinstance(value, str) else "",
)
def test_unusable_model_is_refused_before_play(personal, message):
    with pytest.raises(GameError, match=f"the personal model of player 0 cannot be used: .*{re.escape(message)}"):
        played(game_with(personal))


def test_invalid_specifications_are_refused():
    with pytest.raises(GameError, match="the personal model is 'trees', expected 'same', 'cnn'"):
        Personal("trees")
    with pytest.raises(GameError, match="own_rows is 'real', expected auto, private, generated"):
        Personal("cnn", own_rows="real")
    with pytest.raises(GameError, match="a commons does not train a model"):
        replace(game_with("cnn").specs[0], commons=True)


def test_engine_of_a_user_is_refused(monkeypatch):
    monkeypatch.setattr(names, "_TRUSTED", [__name__])
    with pytest.raises(ValueError, match=r"does not support a personal model \(player 0\)"):
        played(game_with("cnn"), f"{__name__}:own_engine")


def own_engine(game, **options):
    return rounds(game, **options)


# --- experiments ------------------------------------------------------------------------------------------------------

TABLE = {
    "name": "table",
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "data": {"source": "table", "file": "rows.csv", "label": "ill"},
    "model": {"kind": "naive-bayes", "personal": {"kind": "sklearn.linear_model:LogisticRegression"}},
    "play": {"runner": "rounds", "moves": 2, "measure": 0},
}


@pytest.fixture
def table(tmp_path, monkeypatch):
    """Changes into a folder with a table that has gaps and a rare class."""
    rng = np.random.default_rng(0)
    ill = rng.random(240) < 0.2
    ages = [f"{age:.1f}" if k % 9 else "" for k, age in enumerate(rng.normal(40 + 30 * ill, 5))]
    lines = [f"{age},{rng.choice(['f', 'm'])},{'yes' if one else 'no'}" for age, one in zip(ages, ill, strict=True)]
    (tmp_path / "rows.csv").write_text("\n".join(["age,sex,ill", *lines]))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(names, "_TRUSTED", ["sklearn.linear_model", "sklearn.dummy"])


@pytest.mark.slow
def test_models_differ_between_players_and_are_loaded_without_the_data(table):
    own = "model.players={1: {personal: {kind: trees}}, 2: {personal: null}, 3: {personal: {options: {tol: 0.1}}}}"
    stored = run_experiment(TABLE, [own], out="run", progress=False)
    kinds = [player["personal_model"] for player in stored.players]
    assert kinds == ["LogisticRegression", "TreeModel", None, "LogisticRegression"]
    assert stored.summary["personal_models"] == 3
    assert "personal models of 3 of 4 players" in stored.headline
    game = build_game(experiment_of(TABLE))
    Path("rows.csv").unlink()
    assert load_personal("run", 3).estimator.tol == 0.1
    for player in (0, 1, 3):
        parts, model = game.specs[player].holdout_parts, load_personal("run", player)
        model = own_predictor(model, game.specs[player].parts, "ill")
        inputs = [rows.restrict(Space(tuple(v for v in rows.space if v.name != "ill"))) for rows in parts]
        right = np.concatenate(
            [model.class_probabilities(x).argmax(axis=1) == rows["ill"] for x, rows in zip(inputs, parts, strict=True)]
        )
        assert right.mean() == stored.players[player]["gains"]["held_out"]["accuracy"]["played"]
    with pytest.raises(ValueError, match="holds no personal model of player 2; choose one of 0, 1"):
        load_personal("run", 2)
    with pytest.raises(ValueError, match="this outcome holds no personal model; a run keeps them if"):
        load_personal(played(game_with()), 0)


@pytest.mark.slow
def test_defaults_keep_the_class_frequencies_and_private_rows_of_a_table(table):
    def state(*settings):
        game = build_game(experiment_of(TABLE, settings=settings))
        return play(game, moves=1).personal_states[0]

    assert not differences(state(), state("model.personal.class_weights=unchanged", "model.personal.own_rows=private"))
    assert differences(state(), state("model.personal.class_weights=equal"))


def test_sample_follows_the_seed_and_leaves_out_attackers(table):
    def chosen(*settings):
        game = build_game(experiment_of(TABLE, settings=["topology.arguments.n=12", *settings]))
        return {player for player, spec in game.specs.items() if spec.personal is not None}

    three = chosen("model.personal.sample=3")
    assert len(three) == 3
    assert three < chosen("model.personal.sample=5")
    assert three != chosen("model.personal.sample=3", "seed=1")
    attacker = f"conduct.players={{{min(three)}: {{kind: poisoner, how: flip}}}}"
    assert len(chosen("model.personal.sample=3", attacker) - three) == 1


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("model.personal.kind=cnn", "expected one image of at least 4 × 4 pixels"),
        ("model.personal.kind=cnm", "did you mean 'cnn'"),
        ("model.personal={kind: kernel-density, options: {variables: [age]}}", "rows lack age, which EstimatorModel"),
        ("model.personal.options.variables=age", "expected a list of names"),
        ("model.players={0: {personal: cnn}}", "model.players.0.personal is 'cnn', expected keys such as"),
        ("model.players={0: {personal: {sample: 1}}}", "key of model.players.0.personal"),
        ("model.players={0: {personal: {own_rows: x}}}", "model.players.0.personal.own_rows is 'x'"),
        ("model={kind: naive-bayes, players: {0: {personal: {curve: true}}}}", "personal has no kind"),
        ("play.exchange=fedavg", "is LogisticRegression, expected a torch network"),
    ],
)
def test_invalid_keys_are_refused(table, setting, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        prepare(experiment_of(TABLE, settings=[setting]))


def test_privacy_caveat_names_personal_models(table):
    game = build_game(experiment_of(TABLE, settings=["model.kind=trees", "privacy.epsilon=5", "privacy.secret=false"]))
    outcome = play(game, moves=1)
    assert any("ε does not cover personal models" in caveat for caveat in outcome.privacy_caveats)
    assert outcome.summary()["personal_models"] == 4


@pytest.mark.slow
def test_study_counts_the_personal_models(table):
    file = {"name": "sampled", "experiment": TABLE, "vary": {"model.personal.sample": [1, 3]}, "seeds": 1}
    assert study(file, out="study", jobs=1).frame("points")["personal_models"].tolist() == [1, 3]
