"""The built-in flow matching, through its adapter."""

import numpy as np
import pytest
import torch
from sklearn.datasets import load_digits
from sklearn.svm import SVC

import nashgossip as ng
from nashgossip.agents import Source
from nashgossip.agents.models.neural import FlowMatching, ModuleModel
from nashgossip.games import Space, Variable

from .....stored_states import through_store

CLASS = Variable("c", "categorical", categories=10)


def rng(seed=0):
    return np.random.default_rng(seed)


@pytest.mark.parametrize("shape", [(2,), (40,), (6, 6), (3, 4, 4), (1, 3, 4, 4)])
def test_a_stored_model_continues_exactly_whether_or_not_it_has_sampled(shape, tmp_path):
    space = Space((CLASS, Variable("x", "real", shape)))
    sources = [Source(space.batch({"c": np.arange(30) % 2, "x": rng().random((30, *shape))}), 1.0)]
    arguments = {"label": "c", "options": {"clusters": 2}, "steps": 3, "batch": 16}
    model, restored = (ModuleModel(space, FlowMatching, **arguments) for _ in range(2))
    model.learn(sources, rng())
    restored.load(through_store(model.state(), tmp_path))
    model.generate(3, rng(1))
    for one in (model, restored):
        one.learn(sources, rng(2))
    assert np.array_equal(model.generate(5, rng())["x"], restored.generate(5, rng())["x"])


@pytest.mark.slow
def test_generated_digits_train_a_classifier_and_keep_the_variance():
    digits, space = load_digits(), Space((CLASS, Variable("x", "real", (8, 8))))
    model = ModuleModel(space, FlowMatching, label="c")
    model.learn([Source(space.batch({"c": digits.target[::2], "x": digits.images[::2]}), 1.0)], rng())
    rows = model.generate(2000, rng())
    classifier = SVC().fit(rows.matrix(["x"]), rows["c"])
    assert classifier.score(digits.data[1::2], digits.target[1::2]) > 0.93
    assert rows["x"].var(axis=0).sum() == pytest.approx(digits.images[::2].var(axis=0).sum(), rel=0.1)


def test_clusters_find_the_modes_of_a_class_and_keep_their_shares():
    centres = np.array([[-6.0, 0], [6, 0], [0, 9]])
    modes = rng().choice(3, 900, p=[0.6, 0.3, 0.1])
    space = Space((Variable("x", "real", (2,)),))
    model = ModuleModel(space, FlowMatching, options={"clusters": 6, "width": 16}, steps=60)
    model.learn([Source(space.batch({"x": rng(1).normal(centres[modes], 0.3)}), 1.0)], rng())
    distances = np.linalg.norm(model.generate(1000, rng())["x"][:, None] - centres, axis=2)
    assert np.mean(distances.min(axis=1) < 2) > 0.9
    assert np.bincount(distances.argmin(axis=1)) / 1000 == pytest.approx(np.bincount(modes) / 900, abs=4 * 0.016)


def test_short_moves_share_a_calibration(monkeypatch):
    space = Space((Variable("x", "real", (2,)),))
    model = ModuleModel(space, FlowMatching, options={"width": 8}, steps=1, batch=8)
    calls = []
    matching = FlowMatching._matching_map
    monkeypatch.setattr(FlowMatching, "_matching_map", lambda *given: calls.append(1) or matching(*given))
    for move in range(45):
        model.learn([Source(space.batch({"x": rng().random((30, 2))}), 1.0)], rng(move))
        model.generate(4, rng())
    assert len(calls) == 2


def test_a_loaded_state_dict_is_calibrated_anew():
    y = torch.zeros(50, dtype=torch.int64)
    first, second = (FlowMatching((2,), width=8) for _ in range(2))
    first.loss(torch.linspace(0, 1, 100).view(50, 2), y)
    second.loss(torch.linspace(5, 9, 100).view(50, 2), y)
    second.eval().load_state_dict(first.eval().state_dict())
    second.sample(50, y)
    assert torch.equal(first._gain_and_offset, second._gain_and_offset)


@pytest.mark.parametrize(
    ("rows", "settings", "clusters"),
    [
        (100, {}, 1),
        (800, {}, 5),
        (800, {"data.label": None}, 10),
        (8000, {}, 25),
        (800, {"model.options.clusters": 3}, 3),
    ],
)
def test_the_number_of_clusters_follows_from_the_training_rows(rows, settings, clusters):
    source = {"x": rng().random((rows, 3)), "c": np.arange(rows) % 2}
    data = {"source": source, "label": "c", "holdout": 0.2, "split": {"kind": "iid"}}
    plan = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "model": {"kind": "flow-matching"},
    }
    game = ng.runners.build_game(ng.runners.load_experiment(plan, settings))
    assert game.specs[0].model().network.clusters == clusters
