"""The gaps of private rows are as secret as their values: one row moves a private gradient by at most the clip."""

import numpy as np
import pytest
import torch

from nashgossip.agents.models import PrivacyPlan
from nashgossip.agents.models.neural import HVAE, DependencyNetwork, Fast
from nashgossip.agents.models.neural.conditionals import FastConditionals
from nashgossip.agents.models.protocol import own_sources
from nashgossip.games import Privacy, Space, Variable

LABEL, IMAGE = Variable("c", "categorical", categories=2), Variable("x", "binary", (6, 6))
ROWS, LABELLED = 40, 10


def model_of(kind, clip, plan=None, noise=1e-12):
    options = {"privacy": Privacy(1.0, clip=clip, noise=noise, seed=0), "plan": plan, "batch": ROWS, "steps": 1}
    if kind == "hvae":
        return HVAE(IMAGE, {"z": 2}, label=LABEL, architecture=Fast(8), learns="classifier", **options)
    sizes = FastConditionals(width=2, hidden=8, bits_code=0)
    return DependencyNetwork(Space((LABEL, IMAGE)), architecture=sizes, learns=kind, hide=0.0, **options)


def sources_with(labels):
    """Equal images, of which the first ones have these labels."""
    images = np.ones((ROWS, 6, 6), np.uint8)
    labelled = Space((LABEL, IMAGE)).batch({"c": np.array(labels, int), "x": images[: len(labels)]})
    parts = [labelled, Space((IMAGE,)).batch({"x": images[len(labels) :]})]
    return own_sources([part for part in parts if len(part)], 1.0)


def losses_of(model, labels):
    sources = sources_with(labels)
    minibatch = model._minibatch(sources, [np.arange(len(source.batch)) for source in sources], expected=ROWS)
    return model.losses(minibatch, torch.Generator().manual_seed(0))


def gradient_sum(model, labels):
    model.network.zero_grad()
    assert not list(model._private.losses(losses_of(model, labels), ROWS, 50, torch.Generator().manual_seed(0)))
    return ROWS * torch.cat([p.grad.flatten() for p in model.network.parameters() if p.grad is not None])


def sensitivity(kind):
    """How far one more label moves the sum of gradients, as a multiple of the clip, which just spares the others."""
    clip = gradient_sum(model_of(kind, 1e3), [0] * LABELLED).norm().item() / LABELLED
    model = model_of(kind, clip)
    return (gradient_sum(model, [0] * LABELLED + [1]) - gradient_sum(model, [0] * LABELLED)).norm().item() / clip


@pytest.mark.parametrize("kind", ["classifier", "hvae"])
def test_filling_one_gap_moves_the_gradient_by_at_most_the_clip(kind):
    assert 0 < sensitivity(kind) <= 1 + 1e-4  # the rounding of float32


def test_divisors_follow_the_gaps_only_if_these_are_public():
    def divisors(plan):
        return {each.part: each.count for each in losses_of(model_of("all", 1.0, plan), [0] * LABELLED)}

    assert divisors(None) == divisors(PrivacyPlan(ROWS, ((1.0, 1),))) == {"c": ROWS, "x": ROWS}
    assert divisors(PrivacyPlan(ROWS, ((1.0, 1),), public_gaps=True)) == {"c": LABELLED, "x": ROWS}


@pytest.mark.parametrize("kind", ["classifier", "hvae"])
def test_a_private_classifier_takes_steps_on_minibatches_without_labelled_rows(kind):
    model = model_of(kind, 1.0, noise=20.0)
    model.batch = 2  # the labelled row is in one minibatch of 20
    for seed in range(3):
        model.learn(sources_with([0]), np.random.default_rng(seed))
    assert model.steps == 3
