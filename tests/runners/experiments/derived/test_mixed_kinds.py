"""Games in which some players name their own models."""

from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import NaiveBayesModel, Source, TreeModel
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.derived.notice import WITHHELD_NOTE
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.experiment import derives_per_player
from nashgossip.runners.experiments.files.loading import dump_experiment, experiment_of, parse_experiment
from nashgossip.runners.experiments.files.python_values import setting_texts
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.definition.drafting import draft_study
from nashgossip.runners.studies.definition.study_file import parse_study

from ....summaries import answer_here
from ...cli.pictures import no_pictures as no_pictures
from .test_table_options import HALVES, experiment

BAYES = "model.players={'0': {kind: naive-bayes}}"
UNLABELLED = "model.players={'0': {kind: gaussian-mixture}}"
DEFAULT = "model.kind=default"
RING = {"generator": "ring", "arguments": {"n": 4}}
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


def content(folder, **keys):
    """Returns a dictionary of plain values, in which player 0 names its generator."""
    file = experiment(folder, HALVES).data.file
    data = {"source": "table", "file": str(file), "label": "y", "player": "owner"}
    return {"topology": RING, "data": data, "model": {"players": {"0": {"kind": "naive-bayes"}}}, **keys}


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
    mixed = prepared(tmp_path, BAYES, DEFAULT, *settings)
    uniform = prepared(tmp_path, *settings, "model={}")
    assert senders(mixed)[1:] == senders(uniform)[1:]
    assert mixed.derived.play == uniform.derived.play
    assert mixed.derived.notes()[1:] == uniform.derived.notes()[1:]
    samples, gossip, options = senders(mixed)[0]
    assert (samples, gossip.balanced) == (100, False)
    assert options.keys().isdisjoint(uniform.derived.options)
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
    ready = prepared(tmp_path, DEFAULT, *settings)
    assert ready.experiment.play.moves == moves
    assert [samples for samples, _, _ in senders(ready)[:2]] == sizes


def test_a_player_that_names_plain_trees_keeps_them(tmp_path):
    ready = prepared(tmp_path, DEFAULT, "model.players.0.kind=trees")
    assert ["clusters" in options for _, _, options in senders(ready)] == [False, True, True, True]
    assert senders(prepare(ready.experiment, examined=False)) == senders(ready)


def test_default_changes_nothing_without_own_kinds(tmp_path):
    assert prepared(tmp_path, DEFAULT).experiment == prepared(tmp_path).experiment
    assert load_experiment({"topology": nx.path_graph(3)}, ["model.family=gaussian"]).model.kind == "family"


@pytest.mark.parametrize("setting", ["samples=0", "samples=true", "samples=many", "balanced=1"])
def test_invalid_message_keys_of_a_player_are_refused(setting, tmp_path):
    with pytest.raises(ExperimentError, match=f"players.0.{setting.partition('=')[0]}"):
        experiment(tmp_path, HALVES, f"model.players.0.{setting}")


def new_trees(space):
    return TreeModel(space)


@pytest.mark.parametrize(
    ("kind", "implied"),
    [("trees", False), (TreeModel, False), (new_trees, False), (Constant, True), (partial(Constant, value=1), True)],
)
def test_only_a_class_with_fit_and_sample_implies_default(kind, implied, tmp_path):
    keys = content(tmp_path, topology=nx.cycle_graph(4)) | {"model": {"players": {"0": {"kind": kind}}}}
    assert derives_per_player(load_experiment(load_experiment(keys))) == implied
    assert not derives_per_player(load_experiment(keys, ["model.kind=trees"]))
    base = parse_study({"name": "s", "experiment": keys, "seeds": range(2)}).whole().base()
    assert derives_per_player(experiment_of(base)) == implied
    assert derives_per_player(experiment_of(base, settings=["model={}", BAYES])) == implied


def test_without_a_shared_kind_only_the_predictor_is_derived(tmp_path):
    keys = content(tmp_path, model={"players": {"0": {"kind": NaiveBayesModel}}})
    now = prepare(load_experiment(keys), examined=False)
    assert [samples for samples, _, _ in senders(now)] == [100] * 4
    assert [spec.personal.name for spec in now.game.specs.values()] == ["ensemble", *OTHERS]
    assert WITHHELD_NOTE in now.derived.notes()


def test_drafts_say_default(tmp_path):
    experiment(tmp_path, HALVES)
    arguments = (tmp_path / "own.csv", ["data.label=y", BAYES])
    assert derives_per_player(load_experiment(draft_experiment(*arguments).save(tmp_path)))
    assert derives_per_player(experiment_of(parse_study(draft_study(*arguments).content).base()))


@pytest.mark.parametrize(("make", "value"), [(Constant, 0), (partial(Constant, value=1), 1)])
def test_a_synthesizer_can_be_given_as_an_object(make, value, tmp_path):
    settings = setting_texts({"model.players.0": {"kind": "synthesizer", "options": {"make": make}}})
    spec = next(iter(prepared(tmp_path, *settings).game.specs.values()))
    model = spec.model()
    rng = np.random.default_rng(0)
    model.learn([Source(spec.parts[0], 1.0, own=True)], rng)
    assert set(model.generate(5, rng)["y"]) == {value}


@pytest.mark.parametrize("key", ["topology.generator", "alpha.scheme", "model.family", "play.runner"])
def test_a_key_that_takes_a_name_takes_an_object(key):
    assert setting_texts({key: Constant}) == [f"{key}={__name__}:Constant"]
