"""Settings follow from what a generator declares, and not from its name."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import SynthesizerModel
from nashgossip.games import ModelTags, Recommendation
from nashgossip.games.specs.recommendation import Cost
from nashgossip.runners import ExperimentError, predict, run_data
from nashgossip.runners.experiments.default_models import DEFAULTS, Default
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.files.python_values import overrides_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.processes import Machine, with_chosen_engine
from nashgossip.runners.experiments.sections.model.kinds import _KINDS

from .test_table_options import HALVES, experiment


class Jitter:
    def __init__(self, width=0.1):
        self.width = width

    def fit(self, frame):
        self.frame = frame

    def sample(self, n):
        rows = self.frame.sample(n, replace=True)
        return rows.assign(x=rows.x + np.random.normal(0, self.width, n))  # noqa: NPY002


def recommend(game):
    return Recommendation(options={"rows": 100 * len(game.everyone)}, message_factor=3)


class NewDefault(SynthesizerModel):
    model_tags = ModelTags(label=True, few_exchanges=True, cost=Cost(start=100.0), recommend=recommend)

    def __init__(self, space, *, rows=10):
        super().__init__(space, make=Jitter, rows=rows)


class WithSteps(SynthesizerModel):
    model_tags = ModelTags(label=True, few_exchanges=True, privacy="steps")

    def __init__(self, space, privacy=None):
        super().__init__(space, make=Jitter)


@pytest.fixture
def new_default(monkeypatch):
    monkeypatch.setitem(_KINDS, "new", lambda: NewDefault)
    monkeypatch.setitem(DEFAULTS, "table", Default("new"))


def prepared(folder, keys, *settings):
    return prepare(experiment(folder, HALVES, *overrides_of(keys), *settings), examined=False)


def test_one_table_entry_gives_a_new_default_its_settings_and_an_engine(new_default, tmp_path, monkeypatch):
    monkeypatch.setattr("nashgossip.runners.experiments.processes._has_own_ray", lambda: False)
    ready = prepared(tmp_path, {"play.runner": "rounds", "model.kind": "default"})
    model, play = ready.experiment.model, ready.experiment.play
    assert (model.kind, model.options, model.personal.kind) == ("new", {"rows": 400}, "ensemble")
    assert (play.moves, play.samples) == (3, 6000)  # The diameter of the ring is 2.
    _, keys = with_chosen_engine(ready, Machine(cpus=2, memory=None))
    assert (keys["play"]["runner"], keys["cluster"]["players_per_actor"]) == ("ray", 2)


@pytest.mark.slow
def test_a_new_default_gets_scores_a_gain_and_a_report(new_default, tmp_path):
    experiment(tmp_path, HALVES)
    settings = {"play.runner": "rounds", "play.samples": 500}
    run = run_data(tmp_path / "own.csv", label="y", player="owner", settings=settings, out=tmp_path / "run")
    assert run.experiment.model.kind == "new"
    outcome = run.frame("outcome")
    # Each player has one of two equally frequent classes, whose Bayes accuracy is 0.69 on 480 test rows.
    assert outcome["accuracy"].min() > 0.69 - 4 * np.sqrt(0.69 * 0.31 / 480)
    scores = run.frame("scores").query("metric == 'accuracy' and population == 'all'")
    assert len(scores) == 4
    assert (scores["gain"] > 0).all()
    assert predict(run, {"x": np.array([-3.0, 3.0])}, player="0").to_numpy().argmax(axis=1).tolist() == [0, 1]
    assert run.summary["gain"]["note"] is None
    assert (tmp_path / "run" / "report.html").is_file()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("keys", "settings", "kinds"),
    [
        ({"model.kind": Jitter}, (), ["ensemble"] * 4),
        ({"model.kind": "naive-bayes", "model.players.0.kind": Jitter}, (), [None] * 4),
        ({"data": {"source": "digits"}, "model.kind": "default", "model.players.0.kind": "ppca"}, (), ["ensemble"] * 4),
        ({"data": {"source": "digits"}, "model.players.0.kind": "ppca"}, (), ["ensemble"] * 4),
        ({"model.kind": Jitter, "model.players.0.kind": "gaussian-mixture"}, (), [None, *["ensemble"] * 3]),
        ({"model.kind": "naive-bayes"}, (), [None] * 4),
        ({"model.kind": "gaussian-mixture"}, (), [None] * 4),
        ({"model.kind": Jitter, "model.personal.kind": None}, (), [None] * 4),
    ],
)
def test_a_generator_that_models_the_label_but_does_not_classify_gets_the_predictor(keys, settings, kinds, tmp_path):
    ready = prepared(tmp_path, keys, *settings)
    stored = prepare(parse_experiment(dump_experiment(ready.experiment)), examined=False)
    for game in (ready.game, stored.game):
        assert [spec.personal and spec.personal.kind for spec in game.specs.values()] == kinds


def test_support_of_dp_sgd_does_not_lengthen_a_run_without_a_budget(tmp_path):
    play = prepared(tmp_path, {"model.kind": WithSteps}).experiment.play
    assert (play.moves, play.samples) == (3, 2000)


def test_the_arguments_of_a_partial_class_become_its_options(tmp_path):
    model = experiment(tmp_path, HALVES, *overrides_of({"model.kind": partial(Jitter, width=0.3)})).model
    assert (model.kind, model.options) == (f"{__name__}:Jitter", {"width": 0.3})


class OnlyFits:
    fit = print


def test_a_class_without_sample_is_refused(tmp_path):
    with pytest.raises(ExperimentError, match="`sample`"):
        prepared(tmp_path, {"model.kind": OnlyFits})
