"""Flows and conditionals with a budget: the gradient is the plain one where nothing is clipped, and ends with ε."""

import copy
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import Source
from nashgossip.agents.models import PrivacyPlan
from nashgossip.agents.models.neural import DependencyNetwork, FlowModel, LossError
from nashgossip.agents.models.neural.conditionals import FastConditionals
from nashgossip.agents.models.sampling import PrivateMinibatches
from nashgossip.games import Batch, Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError

PLANE = Space((Variable("x", "real", (2,)),))
SCENE = Space(
    (
        Variable("c", "categorical", categories=3),
        Variable("v", "real", (2,)),
        Variable("s", "binary", (8, 8)),
        Variable("i", "real", (8, 8)),
    )
)
FREE = Privacy(1.0, clip=1e6, noise=1e-15, seed=0)
"""Nothing is clipped, and no noise is seen."""
PLAN = PrivacyPlan(40, ((1.0, 1), (0.5, 2)))  # mostly with ε = 2: the search for the noise is slow, and cached


def flow(privacy: Privacy | None = None, **options: Any) -> FlowModel:
    settings: dict[str, Any] = {"transforms": 2, "hidden": (16,), "steps": 2, "rate": 0.05, "batch": 20}
    return FlowModel(PLANE, **(settings | {"scaling": (0.0, 1.0), "privacy": privacy, "plan": PLAN} | options))


def scene(privacy: Privacy | None = None, **options: Any) -> DependencyNetwork:
    settings: dict[str, Any] = {"batch": 20, "steps": 2, "sweeps": 1, "rate": 1e-2}
    sizes = FastConditionals(width=2, hidden=8, code=3, bits_code=2)
    return DependencyNetwork(SCENE, architecture=sizes, privacy=privacy, plan=PLAN, **(settings | options))


def scenes(n: int, seed: int = 0) -> Batch:
    rng = np.random.default_rng(seed)
    columns = {
        "c": rng.integers(3, size=n),
        "v": rng.normal(size=(n, 2)),
        "s": rng.integers(2, size=(n, 8, 8)),
        "i": rng.random((n, 8, 8)),
    }
    return SCENE.batch(columns)


def points(n: int, seed: int = 0) -> Batch:
    return PLANE.batch({"x": np.random.default_rng(seed).normal(0.5, 0.3, (n, 2))})


MODELS = {"flow": (flow, points), "conditionals": (scene, scenes)}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("kind", MODELS)
def test_learning_ends_with_the_budget_and_goes_on_from_a_state(kind):
    make, rows = MODELS[kind]
    model, rng = make(Privacy(2.0, seed=0)), np.random.default_rng(0)
    model.learn([Source(rows(40), 1.0, own=True)], rng)
    other = make(Privacy(2.0, seed=0))
    other.load(model.state())
    mixture = [Source(rows(40), 0.5, own=True), Source(rows(60, 1), 0.5)]
    for one in (model, other):
        rng = np.random.default_rng(1)
        for _ in range(2):
            one.learn(mixture, rng)
        assert one.accountant.spent().exhausted
        assert 1.99 < one.accountant.spent().epsilon <= 2.0
    before = model.state()["module"]
    model.learn(mixture, rng)
    after, same = model.state()["module"], other.state()["module"]
    assert all(np.array_equal(before[name], after[name]) for name in before)
    assert all(np.array_equal(before[name], same[name]) for name in before)
    with pytest.raises(PrivacyError, match="use the original privacy settings"):
        make().load(model.state())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("kind", MODELS)
def test_the_clone_of_the_laboratory_learns_on(kind):
    make, rows = MODELS[kind]
    model = make(Privacy(2.0, seed=0))
    for _ in range(4):
        model.learn([Source(rows(40), 1.0, own=True)], np.random.default_rng(0))
    before = copy.deepcopy(model.state()["module"])
    assert model.accountant.spent().exhausted
    model.accountant = None
    model.learn([Source(rows(40), 1.0, own=True)], np.random.default_rng(0))
    assert not all(np.array_equal(before[name], values) for name, values in model.state()["module"].items())


@pytest.mark.slow
def test_a_private_flow_learns_where_noise_is_small():
    model = flow(Privacy(30.0, seed=0), plan=PrivacyPlan(400, ((1.0, 3),)), steps=20, batch=100, rate=2e-2)
    before = model.log_density(points(500, 9)).mean()
    for k in range(3):
        model.learn([Source(points(400), 1.0, own=True)], np.random.default_rng(k))
    assert model.log_density(points(500, 9)).mean() > before + 0.5


def test_a_flow_does_not_take_its_scaling_from_private_rows():
    with pytest.raises(PrivacyError, match="was given without `scaling`"):
        flow(Privacy(2.0, seed=0), scaling=None)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("options", [{}, {"learns": "classifier"}, {"latents": {"z": 3}}])
def test_without_clipping_and_noise_the_gradient_is_that_of_the_plain_loss(options):
    """All rows come, at rate 1, so that expected and realised numbers are the same."""
    model = scene(FREE, hide=0.0, **options)
    own, heard = scenes(12), scenes(12, 1)
    if options:
        heard = heard.restrict(Space(tuple(v for v in SCENE if v.name != "i")))
    sources = [Source(own, 0.6, own=True), Source(heard, 0.4)]
    filled = PrivateMinibatches(sources, 20)
    assert (filled.size, filled.rate) == (20, 1.0)
    picks = [np.arange(12), np.arange(8)]
    found = []
    for expected in (0, filled.size):
        model.network.zero_grad()
        stream = torch.Generator().manual_seed(0)
        losses = model.losses(model._minibatch(sources, picks, expected=expected), stream)
        if not expected:
            for loss in (part for each in losses for part in each.sums(20, 50)):
                loss.backward()
        else:
            assert not list(model._private.losses(losses, expected, 50, stream))
        found.append({name: p.grad for name, p in model.network.named_parameters() if p.grad is not None})
    assert found[0].keys() == found[1].keys()
    for name, gradient in found[0].items():
        assert torch.allclose(found[1][name], gradient, rtol=1e-3, atol=1e-4), name


@pytest.mark.parametrize("learns", ["all", "classifier"])
def test_a_row_of_a_scene_moves_the_gradient_by_no_more_than_its_share_of_the_bound(learns):
    model = scene(Privacy(1.0, clip=0.5, noise=1e-9, seed=0), learns=learns, hide=0.0)
    minibatch = model._minibatch([Source(scenes(40), 1.0, own=True)], [np.arange(9)], expected=20)
    losses = list(model.losses(minibatch, torch.Generator().manual_seed(0)))
    found = []
    for rows in (8, 9):
        some = [replace(each, rows={name: values[:rows] for name, values in each.rows.items()}) for each in losses]
        model.network.zero_grad()
        assert not list(model._private.losses(some, 20, 50, torch.Generator().manual_seed(0)))
        found.append(torch.cat([p.grad.flatten() for p in model.network.parameters() if p.grad is not None]))
    far = (found[1] - found[0]).norm().item()
    assert 0 < far <= 0.5 / 20 * (1 + 1e-3)


class _Centred(nn.Module):
    """Takes from what it is given the mean over the rows that come with it."""

    def __init__(self, inner: nn.Module) -> None:
        super().__init__()
        self.inner = inner

    def forward(self, vector, planes):
        return self.inner(vector - vector.mean(0), planes)


class _Mixing(FastConditionals):
    def __init__(self, name: str) -> None:
        super().__init__(width=2, hidden=8)
        object.__setattr__(self, "name", name)

    def conditional(self, target, others):
        made = super().conditional(target, others)
        if target.name == self.name:
            part = "body" if hasattr(made, "body") else "decoder"
            setattr(made, part, _Centred(getattr(made, part)))
        return made


@pytest.mark.parametrize("name", SCENE.names)
def test_networks_by_which_one_row_changes_what_is_said_of_another_are_refused(name):
    with pytest.raises(
        PrivacyError, match="network of this DependencyNetwork cannot learn privately: the loss of a row"
    ):
        DependencyNetwork(SCENE, architecture=_Mixing(name), privacy=Privacy(2.0, seed=0), plan=PLAN)
    assert DependencyNetwork(SCENE, architecture=_Mixing(name)).accountant is None


def test_models_tell_their_budget():
    budget = Privacy(2.0, 1e-6, noise=2.0, seed=5)
    for make, _ in MODELS.values():
        model = make(budget)
        assert model.accountant.budget == budget
        assert make().accountant is make(Privacy(np.inf)).accountant is None


def test_a_plain_loss_that_is_lost_is_still_told():
    model = flow(rate=1e30, steps=4)
    with pytest.raises(LossError):
        model.learn([Source(points(40), 1.0, own=True)], np.random.default_rng(0))


@pytest.mark.slow
@pytest.mark.parametrize("kind", sorted(MODELS))
def test_networks_learn_with_the_noise_of_their_budgets_seed(kind):
    make, rows = MODELS[kind]
    found = []
    for seed in (0, 0, 1):
        model = make(Privacy(5.0, noise=2.0, seed=seed))
        model.learn([Source(rows(40), 1.0, own=True)], np.random.default_rng(7))
        found.append(np.concatenate([values.ravel() for values in model.state()["module"].values()]))
    assert np.array_equal(found[0], found[1])
    assert not np.array_equal(found[0], found[2])


def test_a_row_of_which_no_class_can_be_told_is_not_seen_from_outside():
    """A value beyond float32 becomes infinite, and the shares of its class no numbers."""
    values = np.zeros((40, 2))
    values[0] = 1e60
    model = scene(Privacy(100.0, noise=3.0, seed=0), batch=40)
    space = Space(tuple(v for v in SCENE if v.name == "v"))
    with np.errstate(over="ignore"):
        model.learn([Source(space.batch({"v": values}), 1.0, own=True)], np.random.default_rng(0))
    assert model.accountant.spent().epsilon > 0
    assert all(np.isfinite(weights).all() for weights in model.state()["module"].values())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("change", [{"rate": 0.04}, {"seed": 1}, {"scaling": (0.0, 2.0)}], ids=repr)
def test_another_setting_of_the_model_gets_other_noise(change):
    def first_step(**options):
        # The noise dominates the gradient, so Adam's first step has the opposite sign of the noise.
        model = flow(Privacy(1.0, noise=1e4, seed=0), steps=1, **options)
        before = model.get_parameters()
        model.learn([Source(points(40), 1.0, own=True)], np.random.default_rng(0))
        return np.concatenate([np.sign(v - before[k]).ravel() for k, v in model.get_parameters().items()])

    same, other = first_step() * first_step(chunk=7), first_step() * first_step(**change)
    assert same.min() >= 0
    assert abs(other.mean()) < 4 / np.sqrt(len(other))
