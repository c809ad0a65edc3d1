"""Plain modules play the baselines that average parameters."""

import numpy as np
import pytest
import torch
from torch import nn

import nashgossip as ng

from .....plain_modules import GAN, ClassMeans, Lazy

SITE = np.arange(300) // 100
NOISE = np.random.default_rng(0).normal(size=(300, 2))
SHORT = {"play.runner": "rounds", "play.measure": 0, "play.baseline": False, "after_play": []}
SHORT |= {"data.holdout": 0, "data.test_share": 0, "model.personal.kind": None}


class Moments(nn.Module):
    """Its parameters are the first two moments, so their mean over equally large sites is that of the pooled rows."""

    def __init__(self, shape):
        super().__init__()
        self.moments = nn.Parameter(torch.stack([torch.zeros(shape), torch.ones(shape)]))

    def loss(self, x):
        return (torch.stack([x, x.square()], 1) - self.moments).square().mean()

    def sample(self, n):
        mean, square = self.moments
        return mean + (square - mean.square()).clamp(min=0).sqrt() * torch.randn(n, *mean.shape)


def played(data, kind, exchange="fedavg", label=None, **options):
    settings = {"model.kind": kind, "model.options": {"steps": 150, "batch": 100, "rate": 0.1} | options}
    settings |= SHORT | {"play.exchange": exchange, "play.moves": 2}
    return ng.start(data, label=label, player="site", graph="complete", settings=settings, progress=False).advance(2)


@pytest.mark.slow
def test_sites_with_other_means_and_spreads_end_at_the_pooled_moments():
    x = 1e6 + 40 * SITE[:, None] + (1 + 9 * SITE[:, None]) * NOISE
    rows = played({"x": x, "site": SITE}, Moments).generate("0", rows=10_000)["x"]
    error = 4 * x.std(axis=0).max() / 100
    assert rows.mean(axis=0) == pytest.approx(x.mean(axis=0), abs=error)
    assert rows.std(axis=0) == pytest.approx(x.std(axis=0), abs=error)


@pytest.mark.slow
def test_gossip_of_parameters_brings_a_site_nearer_to_the_pooled_mean_than_to_its_own():
    rows = played({"x": 40 * SITE[:, None] + NOISE, "site": SITE}, Moments, "d-psgd").generate("0")["x"]
    assert rows.mean() == pytest.approx(40, abs=20)


@pytest.mark.slow
def test_images_of_sites_with_other_ranges_share_one_scale():
    x = (50 + 60 * SITE[:, None, None] + 5 * NOISE[:, :, None] * np.ones(2)).round().astype(np.uint8)
    rows = played({"x": x, "site": SITE}, Moments).generate("0", rows=10_000)["x"]
    assert rows.mean() == pytest.approx(x.mean(), abs=4 * x.std() / 100)


@pytest.mark.slow
def test_the_averaged_module_generates_the_classes_of_all_sites():
    game = played({"x": NOISE + SITE[:, None], "y": SITE // 2, "site": SITE}, ClassMeans, label="y", steps=2)
    assert (game.generate("0", rows=3000)["y"] == 1).mean() == pytest.approx(1 / 3, abs=4 * np.sqrt(2 / 9 / 3000))


@pytest.mark.slow
def test_a_module_with_its_own_optimisers_is_averaged_whole():
    game = played({"x": NOISE, "site": SITE}, GAN, steps=3)
    first, second = (dict(game.model(site).named_parameters()) for site in "01")
    torch.testing.assert_close(first, second)


@pytest.mark.parametrize(("kind", "options", "message"), [(Moments, {"anew": True}, "anew"), (Lazy, {}, "lazy")])
def test_parameters_that_cannot_be_averaged_are_refused(kind, options, message):
    with pytest.raises(ValueError, match=message):
        played({"x": np.ones((300, 8, 8)) * NOISE[:, :1, None], "site": SITE}, kind, **options)
