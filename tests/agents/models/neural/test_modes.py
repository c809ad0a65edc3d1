"""Networks with batch normalisation or dropout are scored in evaluation mode, and trained from the seed."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import ConformanceError, Source, check_model
from nashgossip.agents.models.neural import HVAE, Fast, TorchModel
from nashgossip.agents.models.neural.trainer.modes import TrainingMode
from nashgossip.games import Privacy, Space, Variable

SPACE = Space((Variable("label", "categorical", (), categories=2), Variable("x", "binary", (4, 4))))
LABELS = np.arange(60) % 2
PIXELS = np.random.default_rng(0).random((60, 4, 4)) < 0.2 + 0.6 * LABELS[:, None, None]
ROWS = SPACE.batch({"label": LABELS, "x": PIXELS.astype(np.uint8)})


class Head(nn.Sequential):
    def forward(self, vector, image):
        return super().forward(image.flatten(1))


class FunctionalDropout(nn.Module):
    def forward(self, values):
        return nn.functional.dropout(values, 0.3, self.training)


def batch_norm():
    return nn.BatchNorm1d(8)


def model_with(layer, **options):
    class Mine(Fast):
        def classifier(self, classes, shape):
            return Head(nn.Linear(16, 8), layer(), nn.Linear(8, classes))

    options = {"steps": 5, "batch": 20, "rate": 0.05, **options}
    return HVAE(SPACE["x"], {"z": 2}, label=SPACE["label"], architecture=Mine(width=8), **options)


def trained(layer, seed=0, **options):
    model = model_with(layer, **options)
    model.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(seed))
    return model


@pytest.mark.parametrize("layer", [batch_norm, nn.Dropout, FunctionalDropout])
def test_score_of_a_row_is_independent_of_its_batch_and_changes_nothing(layer):
    model = trained(layer)
    before = model.get_parameters()
    together = model.class_probabilities(ROWS)
    for part in (slice(0, 1), slice(0, None, 2)):
        np.testing.assert_allclose(model.class_probabilities(ROWS.select(part)), together[part], atol=1e-6)
    np.testing.assert_equal(model.get_parameters(), before)


def test_running_statistics_are_trained_unless_the_layer_is_frozen():
    assert trained(batch_norm).network.labels[1].running_mean.any()
    assert not trained(lambda: batch_norm().eval()).network.labels[1].running_mean.any()


@pytest.mark.parametrize("layer", [nn.Dropout, FunctionalDropout])
def test_dropout_is_active_and_follows_the_seed_also_in_threads(layer):
    before = torch.random.get_rng_state()
    first = trained(layer).class_probabilities(ROWS)
    assert torch.equal(torch.random.get_rng_state(), before)
    torch.rand(1)
    with ThreadPoolExecutor(3) as pool:
        results = pool.map(lambda seed: trained(layer, seed).class_probabilities(ROWS), [0, 0, 1])
    assert [np.array_equal(first, result) for result in results] == [True, True, False]
    assert not np.array_equal(first, trained(nn.Identity).class_probabilities(ROWS))


def test_dropout_follows_the_seed_under_a_privacy_budget():
    first, second = (trained(nn.Dropout, privacy=Privacy(50.0, noise=1.0, seed=1)) for _ in range(2))
    assert first.steps == 5
    np.testing.assert_equal(first.get_parameters(), second.get_parameters())


def test_networks_with_dropout_or_running_statistics_are_not_stacked():
    modes = [
        TrainingMode(nn.Sequential(layer), TorchModel) for layer in (nn.Identity(), nn.Dropout(), nn.BatchNorm1d(2))
    ]
    assert [mode.stackable for mode in modes] == [True, False, False]


class AlwaysTraining:
    """A model whose network never leaves training mode."""

    def __init__(self, layer):
        self.model = model_with(layer)
        self.space, self.generate = self.model.space, self.model.generate
        self.state, self.load = self.model.state, self.model.load

    def learn(self, sources, rng):
        self.model.learn(sources, rng)
        self.class_probabilities(ROWS)

    def class_probabilities(self, batch):
        self.model.network.train()
        return self.model.class_probabilities(batch)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("layer", "message", "unseeded"),
    [
        (batch_norm, "changed the state of the model", False),
        (lambda: nn.BatchNorm1d(8, track_running_stats=False), "depends on the other rows in its batch", False),
        (nn.Dropout, "on the same rows gave different results", True),
    ],
)
def test_check_model_detects_training_mode_and_unseeded_dropout(layer, message, unseeded):
    with pytest.raises(ConformanceError) as error:
        check_model(lambda: AlwaysTraining(layer), rows=100)
    assert message in error.value.failures["scoring-is-pure"]
    assert ("global-randomness" in error.value.failures) == unseeded


@pytest.mark.slow
def test_check_model_accepts_both_layers_in_a_torch_model():
    passed = check_model(lambda: model_with(lambda: nn.Sequential(batch_norm(), nn.Dropout())), rows=100)
    assert "scoring-is-pure" in passed
