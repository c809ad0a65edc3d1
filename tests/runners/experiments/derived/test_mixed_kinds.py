"""Games in which some players name their own models."""

from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.files.python_values import overrides_of
from nashgossip.runners.experiments.prepare import prepare

from ....summaries import answer_here
from ...cli.pictures import no_pictures as no_pictures
from .test_table_options import HALVES, experiment

BAYES = "model.players={'0': {kind: naive-bayes}}"
UNLABELLED = "model.players={'0': {kind: gaussian-mixture}}"
DEFAULT = "model.kind=default"
OTHERS = ["ensemble"] * 3


class Constant:
    def __init__(self, value=0):
        self.value = value

    def fit(self, frame):
        self.width = frame.shape[1]

    def sample(self, n):
        return np.full((n, self.width), self.value)


def prepared(folder, *settings):
    return prepare(experiment(folder, HALVES, *settings), answer_here, examined=False)


def senders(ready):
    """Returns the message size, the gossip policy and the generator's plain options of each player."""
    found = []
    for spec in ready.game.specs.values():
        options = {name: one for name, one in spec.model.make.keywords.items() if isinstance(one, str | int | float)}
        found.append((spec.samples, spec.gossip, options))
    return found


def personal_models(ready):
    return [spec.personal and vars(spec.personal) for spec in ready.game.specs.values()]


@pytest.mark.parametrize(
    ("settings", "kinds"),
    [
        ((BAYES,), ["ensemble", *OTHERS]),
        ((BAYES, "data.label=x"), ["ensemble", *OTHERS]),
        ((UNLABELLED,), [None, *OTHERS]),
        (("model.players={'0': {personal: {kind: same}}}",), ["same", *OTHERS]),
        (("model.players={'0': {personal: null}}",), [None] * 4),
        ((BAYES, "model.kind=trees"), [None] * 4),
    ],
)
def test_the_predictor_is_derived_for_each_player_and_stored(settings, kinds, tmp_path):
    ready = prepared(tmp_path, *settings)
    assert [one and one["kind"] for one in personal_models(ready)] == kinds
    stored = prepare(parse_experiment(dump_experiment(ready.experiment)), examined=False)
    assert personal_models(stored) == personal_models(ready)
    assert stored.derived.notes() == []


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "settings",
    [
        (),
        ("data.label=x",),
        ("data={source: digits}", "model.players.0.kind=conditional-gaussian"),
        ("privacy={epsilon: 5, secret: false, recipe: true}",),
        ("data.where=players", "play.runner=ray"),
    ],
)
def test_default_players_keep_their_settings_and_store_them(settings, tmp_path):
    mixed = prepared(tmp_path, BAYES, *settings)
    uniform = prepared(tmp_path, *settings, "model={}")
    assert senders(mixed)[1:] == senders(uniform)[1:]
    assert mixed.derived.play == uniform.derived.play
    assert mixed.derived.notes()[1:] == uniform.derived.notes()[1:]
    samples, gossip, options = senders(mixed)[0]
    assert (samples, gossip.balanced) == (100, False)
    assert options.keys().isdisjoint(uniform.derived.within("model", "options"))
    stored = prepare(parse_experiment(dump_experiment(mixed.experiment)), answer_here, examined=False)
    assert senders(stored) == senders(mixed)
    assert stored.derived.notes() == []


@pytest.mark.parametrize(
    ("settings", "moves", "sizes"),
    [
        ((UNLABELLED,), 200, [100, 500]),
        ((UNLABELLED, "play.moves=5"), 5, [100, 4000]),
        ((BAYES, "model.players.0.options.step.size=0.1"), 200, [100, 500]),
        ((BAYES, "model.players.0.samples=7", "model.players.1.samples=9"), 3, [7, 9]),
        ((BAYES, "play.samples=300"), 3, [300, 300]),
        (("model.players.0.kind=trees",), 3, [4000, 4000]),
    ],
)
def test_moves_and_sizes_follow_the_named_generator_and_given_keys(settings, moves, sizes, tmp_path):
    ready = prepared(tmp_path, *settings)
    assert ready.experiment.play.moves == moves
    assert [samples for samples, _, _ in senders(ready)[:2]] == sizes


def test_a_player_that_names_plain_trees_keeps_them(tmp_path):
    ready = prepared(tmp_path, DEFAULT, "model.players.0.kind=trees")
    assert ["clusters" in options for _, _, options in senders(ready)] == [False, True, True, True]
    assert senders(prepare(ready.experiment, examined=False)) == senders(ready)


def test_default_is_the_same_as_no_kind(tmp_path):
    assert prepared(tmp_path, BAYES, DEFAULT).experiment == prepared(tmp_path, BAYES).experiment
    assert load_experiment({"topology": nx.path_graph(3)}, ["model.family=gaussian"]).model.kind == "family"


@pytest.mark.parametrize("setting", ["samples=0", "samples=true", "samples=many", "balanced=1"])
def test_invalid_message_keys_of_a_player_are_refused(setting, tmp_path):
    with pytest.raises(ExperimentError, match=f"players.0.{setting.partition('=')[0]}"):
        experiment(tmp_path, HALVES, f"model.players.0.{setting}")


@pytest.mark.parametrize(("make", "value"), [(Constant, 0), (partial(Constant, value=1), 1)])
def test_a_synthesizer_can_be_given_as_an_object(make, value, tmp_path):
    settings = overrides_of({"model.players.0": {"kind": "synthesizer", "options": {"make": make}}})
    spec = next(iter(prepared(tmp_path, *settings).game.specs.values()))
    model = spec.model()
    rng = np.random.default_rng(0)
    model.learn([Source(spec.parts[0], 1.0, own=True)], rng)
    assert set(model.generate(5, rng)["y"]) == {value}


@pytest.mark.parametrize("key", ["topology.generator", "alpha.scheme", "model.family", "play.runner"])
def test_a_key_that_takes_a_name_takes_an_object(key):
    assert overrides_of({key: Constant}) == [(key, f"{__name__}:Constant")]
