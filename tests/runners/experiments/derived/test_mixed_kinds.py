"""Games in which some players name their own models."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.games.data.reading_rules import ALL_DATA_RULES, DataRule
from nashgossip.runners import run_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.files.python_values import setting_texts
from nashgossip.runners.experiments.prepare import prepare

from ...cli.pictures import no_pictures as no_pictures
from .test_table_options import HALVES, experiment

BAYES = "model.players={'0': {kind: naive-bayes}}"
UNLABELLED = "model.players={'0': {kind: gaussian-mixture}}"
RELEASED = f"data.reading_rules=[{', '.join(sorted(ALL_DATA_RULES - {DataRule.DERIVED_PER_PLAYER}))}]"
OTHERS = ["ensemble"] * 3


class Constant:
    def __init__(self, value=0):
        self.value = value

    def fit(self, frame):
        self.width = frame.shape[1]

    def sample(self, n):
        return np.full((n, self.width), self.value)


def prepared(folder, *settings):
    return prepare(experiment(folder, HALVES, *settings), examined=False)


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
        ((BAYES, RELEASED), [None] * 4),
    ],
)
def test_the_predictor_is_derived_for_each_player_and_stored(settings, kinds, tmp_path):
    ready = prepared(tmp_path, *settings)
    assert [one and one["kind"] for one in personal_models(ready)] == kinds
    stored = prepare(parse_experiment(dump_experiment(ready.experiment)), examined=False)
    assert personal_models(stored) == personal_models(ready)
    assert stored.derived.notes() == []


def test_the_suggested_settings_are_those_of_a_game_of_default_models(tmp_path):
    mixed = prepared(tmp_path, BAYES).derived
    assert {"play.samples=4000", "model.options.clusters=true"} <= set(mixed.suggested)
    assert {*mixed.assignments(), *mixed.suggested} <= set(prepared(tmp_path).derived.assignments())
    assert "play.samples=4000" in mixed.notes()[-1]
    assert prepared(tmp_path, BAYES, *mixed.suggested).derived.suggested == ()


@pytest.mark.slow
@pytest.mark.parametrize("players", [BAYES, UNLABELLED])
def test_the_generators_and_their_scores_are_those_of_released_versions(players, tmp_path):
    def played(name, *settings):
        plan = experiment(tmp_path, HALVES, players, "play.moves=2", "data.test_share=0.8", *settings)
        return run_experiment(plan, out=tmp_path / name).frame("outcome")

    now = played("now")
    released = played("released", RELEASED)
    assert now["log_density"].tolist() == released["log_density"].tolist()
    lost = released.notna() & now.reindex(columns=released.columns).isna()
    assert set(lost.columns[lost.any()]) <= {"constant_answer"}  # It is the reference of an accuracy.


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
