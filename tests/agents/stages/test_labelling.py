"""A player without labels infers them from the first labelled rows that it receives, before it releases its rows."""

import networkx as nx
import numpy as np
import pytest
from scipy.spatial.distance import cdist

import nashgossip as ng
from nashgossip.agents import Source
from nashgossip.agents.blueprint import blueprints
from nashgossip.agents.releases.arrays.labels import inferred_labels
from nashgossip.games import Space, Variable
from nashgossip.runners import build_game
from nashgossip.runners.runs.trained.stored_models import stored_players

from ...trees import frozen

CLASSES, WIDTH = 4, 24
MEANS = {
    view: 0.7 * np.random.default_rng(k).normal(size=(CLASSES, WIDTH)) for k, view in enumerate(["image", "sound"])
}
SHORT = {"play.runner": "rounds", "play.moves": 3, "play.samples": 400, "play.measure": 0, "after_play": [], "seed": 10}
SHORT |= {"data.holdout": 0, "model.personal.kind": None}


def rows_of(seed, *names, classes=CLASSES, n=160):
    rng = np.random.default_rng(seed)
    label = np.arange(n) % classes
    rows = {view: means[label] + rng.normal(size=(n, WIDTH)) for view, means in MEANS.items()} | {"label": label}
    return {name: rows[name] for name in names}


def start(settings=(), *, graph=None, eye=None, **options):
    sites = {
        "eye": eye or rows_of(10, "image", "label"),
        "both": rows_of(11, "image", "sound"),
        "ear": rows_of(12, "sound"),
    }
    settings = SHORT | {"data.test": rows_of(13, "image", "sound", "label", n=400)} | dict(settings)
    graph = nx.path_graph(list(sites)) if graph is None else graph
    return ng.start(sites, label="label", graph=graph, settings=settings, progress=False, **options)


def models_of(run):
    return [frozen(player.state) for player in stored_players(run)[1]]


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    return start(out=tmp_path_factory.mktemp("labelling") / "run").finish()


def test_labels_cross_two_modalities_and_the_answer_names_the_stage(run):
    outcome = run.frame("outcome").set_index("player")
    assert outcome["accuracy"]["ear"] > max(outcome["accuracy"]["eye"] - 0.1, 0.75)
    assert outcome["accuracy_all_alone"]["ear"] < 0.4  # Training alone must not use the inferred labels.
    assert sorted(run.summary["stages"]["labelled"]) == ["both", "ear"]
    assert "inferred labels from received rows before the release" in str(run)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("moves", "sender"), [(2, "pass-on"), (1, "generate"), (0, "pass-on")])
def test_a_restored_game_continues_with_the_same_labels(moves, sender):
    game = start({"model.sender": sender})
    restored = (game.advance(moves) if moves else game).fork().finish()
    assert models_of(restored) == models_of(game.finish())


@pytest.mark.parametrize("runner", ["virtual", pytest.param("ray", marks=pytest.mark.slow)])
def test_other_engines_give_the_same_models(run, runner):
    other = start({"play.runner": runner, "play.mode": "synchronous"}).finish()
    assert models_of(other) == models_of(run)
    assert other.summary["stages"] == run.summary["stages"]


def test_the_rows_are_labelled_once_and_before_the_first_message(run):
    players = {one.name: one.build() for one in blueprints(build_game(run.experiment), 10)}
    eye, both = players["eye"], players["both"]
    assert not both.open().messages
    both.receive(eye.open().messages["both"])
    assert both.move().messages
    (labelled,) = both.training_rows
    assert (labelled["label"] == cdist(both.data[0]["sound"], MEANS["sound"]).argmin(axis=1)).mean() > 0.9
    both.receive(eye.move().messages["both"])
    both.move()
    assert both.training_rows[0] is labelled


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
@pytest.mark.parametrize("settings", [{"model.release": "public"}, {"privacy.epsilon": 8}])
def test_real_rows_and_rows_under_a_budget_are_not_labelled(settings):
    assert "labelled" not in start(settings).finish().summary["stages"]


def test_rows_are_sent_without_inferred_labels_if_the_received_ones_lack_classes():
    found = start({"data.classes": list(range(CLASSES))}, eye=rows_of(10, "image", "label", classes=2)).finish()
    assert "labelled" not in found.summary["stages"]
    assert "both" in set(found.frame("messages")["sender"])


def test_players_that_no_label_can_reach_send_their_other_variables():
    game = start(graph=nx.DiGraph([("ear", "both"), ("both", "ear"), ("both", "eye")]))
    assert game.advance(1).messages("eye")["both"].columns == ("image",)
    assert "labelled" not in game.finish().summary["stages"]


def batch_of(rows):
    label = Variable("label", "categorical", categories=CLASSES)
    return Space(tuple(label if name == "label" else Variable(name, "real", (WIDTH,)) for name in rows)).batch(rows)


@pytest.mark.parametrize("classes", [CLASSES, 2, 1])
def test_a_player_may_have_only_some_of_the_received_classes(classes):
    received = batch_of(rows_of(10, "image", "label"))
    own = batch_of(rows_of(11, "image", "sound", classes=classes))
    labels = inferred_labels(own, [Source(received, 1.0)], received.space["label"])
    assert (labels == np.arange(len(own)) % classes).mean() > 0.9


def test_rows_that_share_no_variable_get_no_labels():
    received = batch_of(rows_of(10, "image", "label"))
    assert inferred_labels(batch_of(rows_of(11, "sound")), [Source(received, 1.0)], received.space["label"]) is None
