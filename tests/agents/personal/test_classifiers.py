"""The wrappers that train networks and scikit-learn classifiers on weighted sources."""

import numpy as np
import pytest
import torch
from sklearn.dummy import DummyClassifier
from sklearn.ensemble import RandomForestClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline
from sklearn.svm import LinearSVC
from torch import nn

from nashgossip.agents import Source
from nashgossip.agents.models.encoding import Inputs
from nashgossip.agents.models.neural.classification.cnn import cnn
from nashgossip.agents.models.neural.classification.predictor import TorchClassifier
from nashgossip.agents.models.scikit_learn.predictor import SklearnClassifier
from nashgossip.games import Space, Variable

LABEL = Variable("c", "categorical", categories=3)


def images(shape=(6, 6), n=60):
    """Rows whose brightness is their class."""
    classes = np.arange(n) % 3
    pixels = classes.reshape(-1, *[1] * len(shape)) / 2 + 0.05 * np.random.default_rng(0).normal(size=(n, *shape))
    return Space((LABEL, Variable("x", "real", shape))).batch({"c": classes, "x": pixels})


def trained(model, rows, seed=0):
    model.learn([Source(rows, 1.0)], np.random.default_rng(seed))
    return model


class Viewing(nn.Module):
    """Has running statistics and dropout, and uses `view`, which fails in the layout channels-last."""

    def __init__(self):
        super().__init__()
        self.features = nn.Sequential(nn.Conv2d(1, 4, 3), nn.BatchNorm2d(4), nn.ReLU(), nn.Dropout(0.2))
        self.head = nn.Linear(64, 3)

    def forward(self, x):
        return self.head(self.features(x).view(len(x), -1))


@pytest.mark.parametrize("shape", [(28, 28), (3, 32, 32), (17, 40, 3), (8, 8), (4, 20)])
def test_cnn_fits_grey_and_colour_images_of_any_size(shape):
    rows = images(shape, 6)
    model = TorchClassifier(cnn(Inputs(rows.space, "c").shape, 3), rows.space, "c", steps=1, batch=2)
    assert trained(model, rows).class_probabilities(rows).sum(axis=1) == pytest.approx(np.ones(6))


def test_last_channel_axis_is_moved_to_the_front():
    rows = images((5, 6, 3))
    assert np.array_equal(Inputs(rows.space, "c").encode(rows)[:, 1], rows["x"][..., 1].astype(np.float32))


def test_network_is_scored_in_evaluation_mode_and_restored_with_its_buffers():
    rows = images()
    with torch.random.fork_rng():
        torch.manual_seed(0)
        model, restored = (TorchClassifier(Viewing(), rows.space, "c", steps=60) for _ in range(2))
    shares = trained(model, rows).class_probabilities(rows)
    assert np.array_equal(shares.argmax(axis=1), rows["c"])
    assert model.network.features[1].num_batches_tracked == 60
    assert model.class_probabilities(rows.select([4])) == pytest.approx(shares[[4]], abs=1e-6)
    restored.load(model.state())
    assert np.array_equal(restored.class_probabilities(rows), shares)


def test_network_learns_the_weights_of_its_sources():
    rows = Space((LABEL, Variable("x", "real", (1,)))).batch({"c": [0] * 9 + [1], "x": np.zeros((10, 1))})
    network = nn.Linear(1, 3)
    nn.init.zeros_(network.bias)
    model = TorchClassifier(network, rows.space, "c", steps=300, batch=256, rate=0.1, weight_decay=0, label_smoothing=0)
    model.learn([Source(rows.select(slice(9)), 0.25), Source(rows.select([9]), 0.75)], np.random.default_rng(0))
    error = (0.25 * 0.75 / 256) ** 0.5  # of a single minibatch
    assert model.class_probabilities(rows)[0] == pytest.approx([0.25, 0.75, 0], abs=error)


def test_divergence_is_reported():
    rows = images((4,))
    huge = rows.space.batch({"c": rows["c"], "x": rows["x"] * 1e30})
    with pytest.raises(ValueError, match="training diverged at the learning rate 1e"):
        trained(TorchClassifier(nn.Linear(4, 3), rows.space, "c", steps=5, rate=1e30), huge)


@pytest.mark.parametrize(
    "estimator",
    [
        LogisticRegression(),
        LinearSVC(),
        KNeighborsClassifier(3),
        make_pipeline(RandomForestClassifier(3, max_features=1)),
    ],
    ids=lambda estimator: type(estimator).__name__,
)
def test_estimator_is_restored_by_refitting_and_knows_absent_classes(estimator):
    rows = images()
    rows = rows.select(np.flatnonzero(rows["c"] != 1))
    model = trained(SklearnClassifier(estimator, rows.space, "c"), rows)
    assert np.array_equal(model.class_probabilities(rows).argmax(axis=1), rows["c"])
    restored = SklearnClassifier(estimator, rows.space, "c")
    restored.load(model.state())
    assert np.array_equal(restored.class_probabilities(images()), model.class_probabilities(images()))
    assert not model.class_probabilities(images())[:, 1].any()


@pytest.mark.parametrize("most", [1000, 20])
def test_estimator_gets_weights_directly_or_by_resampling(most):
    rows = images()
    model = SklearnClassifier(DummyClassifier(), rows.space, "c", rows=most)
    sources = [Source(rows.select(np.flatnonzero(rows["c"] == c)), w) for c, w in enumerate([0.1, 0.2, 0.7])]
    model.learn(sources, np.random.default_rng(0))
    assert model.class_probabilities(rows)[0] == pytest.approx([0.1, 0.2, 0.7])


def test_estimator_with_one_class_predicts_it():
    rows = images()
    model = trained(SklearnClassifier(LogisticRegression(), rows.space, "c"), rows.select([2]))
    assert model.class_probabilities(rows)[0].tolist() == [0, 0, 1]


def test_table_is_standardised_and_missing_values_become_the_mean():
    age, constant, sex = Variable("age", "real"), Variable("k", "real"), Variable("sex", "categorical", categories=2)
    space = Space((LABEL, age, constant, sex))
    whole = space.batch({"c": [0, 1], "age": [20, 40], "k": [7, 7], "sex": [0, 1]})
    partly = Space((LABEL, constant)).batch({"c": [2], "k": [7]})
    unlabelled = Space((age,)).batch({"age": [1000]})
    examples = Inputs(space, "c").fit([Source(whole, 0.25), Source(partly, 0.25), Source(unlabelled, 0.5)])
    assert examples.inputs == pytest.approx(np.array([[-1, 0, 1, 0], [1, 0, 0, 1], [0, 0, 0.5, 0.5]]))
    assert examples.weights.tolist() == [0.25, 0.25, 0.5]
