"""A personal network that learns in every move."""

from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest
import torch
from sklearn.linear_model import LogisticRegression
from torch import nn

from nashgossip import Game, attach_alpha, play, run_experiment
from nashgossip.agents import LowRankMixtureModel, Source, blueprints
from nashgossip.agents.models.neural.classification.averaged_network import AveragedNetwork
from nashgossip.agents.models.neural.classification.predictor import TorchClassifier
from nashgossip.agents.personal.training import train_personal
from nashgossip.games import GameError, Gossip, Personal, Privacy
from nashgossip.runners import Duration, Link, Measurements, Network, Virtual, load_personal, rounds, virtual
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.scoring.pooled_training import pooled_scores, pooled_trainer, pooling_obstacle

from ...trees import differences, through_a_file
from .test_personal_models import SPACE, TEST, game_with, network, played, rows_of

CONTINUAL = Personal(network, {"steps": 7, "batch": 10, "rate": 0.1}, training="continual")
ACCURATE = Personal("mlp", {"steps": 60, "rate": 0.03, "standardise": True}, training="continual")
SCORED = Measurements(count=3, test=TEST, label="c", baseline=False)
LOSSY = Network(Duration("exponential", 1.0), link=Link(latency=0.3, loss=0.2), example_time=0.005)


class FailsLater(nn.Linear):
    """Passes the checks before play, whose batches have fewer than ten rows."""

    def __init__(self):
        super().__init__(16, 3)

    def forward(self, x):
        if self.training and len(x) == 10:
            raise RuntimeError("out of memory")
        return super().forward(x.flatten(1))


def messages_of(game, engine=virtual, **options):
    sent = []
    seen = list(engine(game, seed=3, moves=4, on_delivery=lambda *delivery: sent.append(delivery), **options))
    digests = [(j, i, message.sequence, message.checked(SPACE, 1000).digest()) for j, i, message in sent]
    return digests, [(one.simulated_time, one.messages) for one in seen]


def test_the_average_equals_that_of_a_plain_loop():
    rows = rows_of([0, 1, 2, 1])
    torch.manual_seed(0)
    plain = nn.Sequential(nn.Flatten(), nn.Linear(16, 3))

    def classifier():
        copy = nn.Sequential(nn.Flatten(), nn.Linear(16, 3))
        copy.load_state_dict(plain.state_dict())
        return TorchClassifier(copy, SPACE, "c", steps=1, batch=4, rate=0.5)

    averaged = AveragedNetwork(classifier())
    optimizer = torch.optim.AdamW(plain.parameters(), weight_decay=0.05)
    expected = 0
    for step in range(1, 13):
        averaged.learn([Source(rows, 1.0, own=True)], np.random.default_rng(step))
        optimizer.param_groups[0]["lr"] = 0.5 * step / 100
        logits = plain(torch.tensor(rows["x"], dtype=torch.float32))
        nn.functional.cross_entropy(logits, torch.tensor(rows["c"]).long(), label_smoothing=0.1).backward()
        optimizer.step()
        optimizer.zero_grad()
        expected += plain[1].weight.detach().numpy() * (step**6 - (step - 1) ** 6) / 12**6
    result = classifier()
    averaged.copy_to(result)
    np.testing.assert_allclose(result.state()["network"]["1.weight"], expected, atol=1e-5)


@pytest.mark.slow
def test_every_measurement_has_a_score_and_measuring_changes_nothing():
    game = game_with(ACCURATE)
    with_curve = list(rounds(game, seed=0, moves=4, measurements=replace(SCORED, count=5)))
    without = list(rounds(game, seed=0, moves=4, measurements=replace(SCORED, count=2)))
    assert [len(one.scores) for one in with_curve] == [0, 1, 1, 1, 1]
    assert with_curve[-1].scores[0].accuracy > 0.95
    assert not differences(with_curve[-1].personal_states[0], without[-1].personal_states[0])


def test_the_baseline_is_the_network_of_an_isolated_player():
    game = game_with(CONTINUAL, classes=lambda k: [k, (k + 1) % 3] * 15)
    player, neighbour, _ = (one.build() for one in blueprints(game, 0))
    player.open()
    player.move()
    assert not differences(train_personal(player).state(), train_personal(player, alone=True).state())
    player.receive(neighbour.open().messages[0])
    player.move()
    assert differences(train_personal(player).state(), train_personal(player, alone=True).state())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("settings", [{"gossip": Gossip(balanced=True)}, {"rule": "trust"}], ids=["balanced", "trust"])
def test_no_message_depends_on_the_network(settings):
    with_network = game_with(CONTINUAL, replace(CONTINUAL, kind=FailsLater), **settings)
    assert messages_of(with_network) == messages_of(game_with(**settings))


@pytest.mark.parametrize(("classes", "kept_moves"), [([0, 0], 2), ([0, 1], 3)])
def test_the_training_on_a_single_class_is_discarded(classes, kept_moves):
    game = game_with(CONTINUAL, classes=lambda k: (np.array(classes * 15) + k) % 3)
    assert play(game, moves=2, keep_states=True).states[0]["personal"]["steps"] == 7 * kept_moves


def test_a_failure_ends_only_the_training():
    failed, sound, _ = played(game_with(replace(CONTINUAL, kind=FailsLater), CONTINUAL)).players
    assert failed.scores is None
    assert "its training stopped in move 0 (RuntimeError: out of memory)" in failed.gains.note
    assert sound.scores is not None


def test_a_player_without_rows_learns_from_its_messages():
    game = game_with(ACCURATE)
    specs = {**game.specs, 0: replace(game.specs[0], data=None)}
    outcome = played(Game(attach_alpha(nx.complete_graph(3), {0: 0.0, 1: 0.5, 2: 0.5}), specs))
    assert outcome.players[0].accuracy > 0.6  # No player has the first class.


def test_training_adds_to_the_duration_of_a_move():
    def duration(*personal):
        timed = Network(2.0, example_time=0.01)
        *_, last = virtual(game_with(*personal), seed=0, moves=3, network=timed, mode="synchronous")
        return last.simulated_time

    assert duration(CONTINUAL) - duration(replace(CONTINUAL, training="final")) == pytest.approx(3 * 7 * 10 * 0.01)


def test_no_formula_is_used_for_moves_that_training_lengthens():
    engine = Virtual(Network(Duration("exponential", 1.0), example_time=0.01))
    assert engine.played_schedule(game_with()).known
    assert not engine.played_schedule(game_with(CONTINUAL)).known
    assert engine.stand_in(game_with(CONTINUAL)) is None


@pytest.mark.slow
def test_under_a_privacy_budget_neither_messages_nor_their_times_depend_on_the_network():
    budget = Privacy(50.0, clip=10.0, seed=0)
    private = partial(game_with, classes=lambda k: [k] * 200, privacy=budget)
    assert messages_of(private(CONTINUAL), network=LOSSY) == messages_of(private(), network=LOSSY)
    assert messages_of(game_with(CONTINUAL), network=LOSSY) != messages_of(game_with(), network=LOSSY)


@pytest.mark.slow
@pytest.mark.parametrize("kind", [network, "cnn"], ids=["batch norm and dropout", "channels last"])
@pytest.mark.parametrize(
    ("engine", "hook"), [(rounds, "on_round"), (partial(virtual, network=LOSSY), "on_observation")]
)
def test_a_checkpoint_resumes_to_the_same_classifier(engine, hook, kind, tmp_path):
    run = partial(engine, game_with(replace(CONTINUAL, kind=kind)), seed=1, moves=6, measurements=SCORED)
    states = []
    *_, whole = run(**{hook: lambda simulation: states.append(simulation.state())})
    *_, resumed = run(resume=through_a_file(states[2], tmp_path))
    assert states[2]["players"][0]["personal"]["steps"] < states[-1]["players"][0]["personal"]["steps"]
    assert not differences(resumed.personal_states[0], whole.personal_states[0])


def test_under_a_privacy_budget_the_derived_length_does_not_depend_on_the_training():
    def moves(training):
        experiment = {
            "name": "private",
            "topology": {"generator": "ring", "arguments": {"n": 3}},
            "data": {"source": "digits", "split": {"kind": "iid"}},
            "model": {"kind": "low-rank-mixture", "personal": {"kind": "mlp", "training": training}},
            "privacy": {"epsilon": 10, "clip": 8, "secret": False},
            "network": {"example_time": 0.001},
            "play": {"runner": "virtual"},
        }
        return prepare(experiment_of(experiment), examined=False).experiment.play.moves

    assert moves("continual") == moves("final") < 200


@pytest.mark.slow
def test_the_state_does_not_grow():
    def values(tree):
        if isinstance(tree, dict | list):
            return sum(map(values, tree.values() if isinstance(tree, dict) else tree))
        return np.size(tree)

    short, long = (play(game_with(CONTINUAL), moves=moves, keep_states=True).states[0] for moves in (1, 8))
    assert values(short["personal"]) == values(long["personal"])


@pytest.mark.slow
def test_pooled_training_is_scored_for_the_players_that_have_a_network():
    game = game_with(None, ACCURATE)
    assert pooling_obstacle(game) is None
    train = pooled_trainer(game, played(game))
    (score,) = (one for one in pooled_scores(game, train, SCORED) if one.metric == "accuracy")
    assert score.player == "1"
    assert score.value > 0.95


@pytest.mark.slow
def test_a_stored_run_loads_its_classifier(tmp_path):
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "digits", "test_share": 0.2, "split": {"kind": "iid"}},
        "model": {"personal": {"kind": "mlp", "training": "continual"}},
        "play": {"runner": "rounds", "moves": 1, "samples": 200},
    }
    run = run_experiment(experiment, out=tmp_path / "run")
    assert run.summary["accuracy"]["mean"] > 0.9
    assert load_personal(run, 0).examples == 200 * 64


@pytest.mark.parametrize("kind", [LogisticRegression, LowRankMixtureModel, "same"])
def test_only_networks_learn_continually(kind):
    with pytest.raises(GameError, match=r"but continual training needs a classifier network; .* training=final"):
        played(game_with(Personal(kind, training="continual")))
