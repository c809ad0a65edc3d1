"""The variables that the players of an experiment model and send."""

import numpy as np
import pytest

from nashgossip import runners
from nashgossip.agents import Player
from nashgossip.agents.edges import Neighbour
from nashgossip.agents.messages import Message
from nashgossip.games import load_dataset
from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.model.kinds import find_kind

BRIDGE = """
name: bridge
topology: {generator: path_graph, arguments: {n: [eye, both, ear]}}
data:
  source: npz
  file: rows.npz
  label: label
  test_share: 0.1
  observed: {eye: [image, label], both: [image, sound], ear: [sound]}
play: {runner: rounds, moves: 3, measure: 0}
"""


@pytest.fixture
def bridge(tmp_path):
    rng, label = np.random.default_rng(0), np.arange(300) % 3
    views = {name: 10 * np.eye(3)[label] + rng.normal(size=(300, 3)) for name in ("image", "sound")}
    np.savez(tmp_path / "rows.npz", label=label, **views)
    (tmp_path / "e.yaml").write_text(BRIDGE)
    return lambda *settings: prepare(runners.load_experiment(tmp_path / "e.yaml", list(settings)))


def accuracies(run):
    outcome = runners.play(run.game, run.engine, moves=run.experiment.play.moves, measurements=run.measurements)
    return outcome.measurements[-1].accuracies


def test_players_model_their_own_variables_and_learn_labels_through_a_bridge(bridge):
    run = bridge()
    assert set(run.game.space("ear").names) == {"sound", "label"}
    assert [spec.awaits for spec in run.game.specs.values()] == [(), ("label",), ("label",)]
    assert accuracies(run) == (1, 1, 1)


def test_a_player_is_silent_until_it_has_seen_labels(bridge):
    game = bridge().game
    spec, incoming = game.specs["both"], game.edge_space("eye", "both")

    def new_player():
        player = Player("both", spec.model(), spec, seed=0, index=0)
        player.connect(0.5, {"eye": Neighbour(0.5, incoming)}, {"ear": game.edge_space("both", "ear")})
        return player

    first, restored = new_player(), new_player()
    assert not first.open().messages
    restored.load(first.state())
    assert not restored.move().messages
    assert restored.answer("ear") is None
    restored.receive(Message.of(game.specs["eye"].parts[0].restrict(incoming), sender="eye", sequence=0))
    assert list(restored.move().messages) == ["ear"]
    first.load(restored.state())
    assert first.answer("ear") is not None


def test_a_variable_that_a_mixture_models_but_lacks_is_sent_only_on_request(bridge):
    everything = "model.options.variables=[image, sound, label]"
    assert set(bridge(everything).game.edge_space("ear", "both").names) == {"sound", "label"}
    game = bridge(everything, "model.players.ear.publish=[image]").game
    assert game.edge_space("ear", "both").names == game.specs["ear"].awaits == ("image",)


LISTED = "model={kind: conditional-gaussian, options: {variables: [image, sound, label]}}"
LABELLED = "data.observed={default: [image, label], ear: [sound, label]}"


def test_other_models_send_and_generate_all_variables_that_they_list(bridge):
    run = bridge(LISTED, LABELLED)
    assert set(run.game.edge_space("ear", "both").names) == {"image", "sound", "label"}
    assert [spec.awaits for spec in run.game.specs.values()] == [(), (), ()]
    outcome = runners.play(run.game, moves=3, keep_states=True)
    assert "sound" in runners.generate(outcome, "eye", rows=30).batches["eye"].space


def test_listed_variables_do_not_mislead_players_without_labels(bridge):
    assert accuracies(bridge(LISTED)) == (1, 1, 1)


def test_only_observed_variables_are_sent_on_request(bridge):
    game = bridge(LISTED, LABELLED, "model.publish=observed").game
    assert set(game.edge_space("ear", "both").names) == {"sound", "label"}


@pytest.mark.parametrize("method", ["fedavg", "d-psgd"])
def test_players_that_average_parameters_share_one_model_of_the_observed_variables(bridge, method):
    settings = "model.kind=naive-bayes", f"play.exchange={method}", "play.moves=12"
    assert accuracies(bridge(*settings)) == (1, 1, 1)
    game = bridge(*settings, "data.observed={default: [image, label]}").game
    assert set(game.space("ear").names) == {"image", "label"}


def test_publish_applies_to_all_players_unless_they_have_their_own(bridge):
    game = bridge("model.publish=[image, label]", "model.players.ear.publish=[sound]").game
    assert game.edge_space("both", "ear").names == ("label",)
    assert game.edge_space("ear", "both").names == ("sound",)
    with pytest.raises(ValueError, match=r"variable in model\.publish, 'imag'"):
        bridge("model.publish=[imag]")
    with pytest.raises(ValueError, match=r"model\.players\.ear\.publish is 'sound', expected a list"):
        bridge("model.players.ear.publish=sound")


def test_pooled_players_learn_from_all_variables_and_are_tested_on_their_own(bridge):
    run = bridge("data.pool=true", "alpha.self_weight=1", "play.moves=1")
    assert [set(rows.space.names) for rows in run.measurements.test["ear"]] == [{"sound", "label"}]
    assert accuracies(run) == (1, 1, 1)


def test_a_missing_option_is_named_by_its_key(bridge):
    with pytest.raises(ValueError, match=r"model 'synthesizer' needs model\.players\.ear\.options\.make"):
        bridge("model.players.ear.kind=synthesizer")
    with pytest.raises(ValueError, match=r"needs model\.options\.generator\.options\.make"):
        bridge("model.options.generator={kind: synthesizer}")
    assert find_kind("low-rank-mixture").required == []


@pytest.mark.slow
def test_the_parts_of_mfeat_are_disjoint_and_its_views_are_paired(tmp_path):
    row = np.arange(2000)
    for short, size in {"kar": 64, "fou": 76, "fac": 216, "pix": 240, "zer": 47, "mor": 6}.items():
        lines = (f"{k}," * size + str(k // 200) for k in row)
        (tmp_path / f"mfeat-{short}.csv").write_text("\n".join(["header", *lines]))
    parts = [load_dataset("mfeat", part=part, root=tmp_path).batch for part in ("fit", "validation", "test")]
    assert sorted(np.concatenate([part["shape"][:, 0] for part in parts])) == row.tolist()
    assert (parts[2]["image"][:, 0] // 200 == parts[2]["label"]).all()
    shuffled = load_dataset("mfeat", part="test", root=tmp_path, shuffled=["contour"]).batch
    assert shuffled["contour"][:, 0].tolist() != sorted(shuffled["contour"][:, 0]) == parts[2]["image"][:, 0].tolist()
    (tmp_path / "mfeat-kar.csv").write_text("header\n1,2\n")
    with pytest.raises(DatasetCorrupt, match="mfeat-kar.csv is not the published table"):
        load_dataset("mfeat", root=tmp_path)
