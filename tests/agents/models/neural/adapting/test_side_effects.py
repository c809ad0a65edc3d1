"""With a privacy budget, code that uses private rows outside of DP-SGD is refused, or listed as not covered."""

from functools import partial

import networkx as nx
import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import Source
from nashgossip.agents.models.neural import HVAE, DependencyNetwork, Fast, FlowModel, RowLosses
from nashgossip.games import Game, PlayerSpec, Privacy, Space, Variable
from nashgossip.games.checks.privacy_caveats import privacy_caveats
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners.experiments.files.loading import load_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import attach_alpha

from ..ordinary_code import AVERAGING, Shift, WithDropout, field

PAIR = Space((Variable("x", "real", (2,)),))
ROWS = PAIR.batch({"x": np.random.default_rng(0).normal(size=(100, 2))})
BUDGET = Privacy(50.0, noise=1.0, seed=1)


def trained(make):
    model = make(PAIR, steps=2, privacy=BUDGET)
    model.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(0))
    return model


class InBuffer(Shift):
    def make(self):
        made = nn.ModuleDict({"field": field()})
        made.register_buffer("highest", torch.full((2,), 5.0))
        return made

    def before_step(self, x):
        self.network.highest.copy_(torch.maximum(self.network.highest, x.amax(0)))


class InWeights(Shift):
    def before_step(self, x):
        self.network["field"][-1].bias.copy_(x.mean(0))


class InAttribute(Shift):
    def __init__(self, space, **training):
        super().__init__(space, **training)
        self.lowest = -1.0

    def before_step(self, x):
        self.lowest = min(self.lowest, float(x.min()))

    def draw(self, n, stream):
        return {"x": super().draw(n, stream)["x"] + self.lowest}


class Checking(InBuffer):
    def before_step(self, x):
        if x.abs().max() > 100:
            raise ValueError("the rows are out of range")
        super().before_step(3 * x)


class Transforming(Shift):
    part = "all"

    def transform(self, x):
        return x

    def losses(self, minibatch, stream):
        x = self.transform(torch.cat([part.rows["x"] for part in minibatch]))
        yield RowLosses(lambda rows: (self.network["field"](rows["x"]) - 1).square().sum(1), {"x": x}, self.part)


class Centred(Transforming):
    def transform(self, x):
        return x - x.mean(0)


class CentredLater(Transforming):
    mean = 0.0

    def transform(self, x):
        centred, self.mean = x - self.mean, x.mean(0)
        return centred


class Standardised(Transforming):
    def transform(self, x):
        return x / x.std(0)


class Doubled(Transforming):
    def transform(self, x):
        return torch.cat([x, -x])


class CalledPublic(Transforming):
    part = None


class Sorted(Transforming):
    def transform(self, x):
        return x[x[:, 0].argsort()]


class Filtered(Transforming):
    def transform(self, x):
        kept = x[x[:, 0] < 10]
        return kept + torch.randn(2, len(kept)).T


class Logging(Shift):
    def __init__(self, space, **training):
        super().__init__(space, **training)
        self.means, self.sizes, self.calls = [], [], 0

    def before_step(self, x):
        self.means.append(float(x.mean()))
        self.sizes.append(len(x))
        self.calls += 1
        if self.calls > 2:  # No trial gets here.
            self.last = x


@pytest.mark.parametrize(
    ("make", "named"),
    [
        (InBuffer, "network.highest"),
        (InWeights, "network.field.3.bias"),
        (InAttribute, "lowest"),
        (Centred, "other rows"),
        (Checking, "network.highest"),
        (CentredLater, "other rows"),
        (Standardised, "other rows"),
        (Doubled, "other rows"),
        (CalledPublic, "`part`"),
    ],
)
def test_a_use_of_private_rows_outside_of_dp_sgd_is_refused_before_the_first_step(make, named):
    model = make(PAIR, privacy=BUDGET)
    with pytest.raises(PrivacyError, match=named):
        model.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(0))
    assert (model.steps, model.accountant.spent().epsilon) == (0, 0)
    assert model.generate(5, np.random.default_rng(0)) == make(PAIR).generate(5, np.random.default_rng(0))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("make", [*AVERAGING, WithDropout, Sorted, Filtered])
def test_harmless_code_trains_and_resumes_exactly(make):
    model, resumed = trained(make), make(PAIR, steps=2, privacy=BUDGET)
    resumed.load(model.state())
    for one in (model, resumed):
        one.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(1))
    assert model.steps == 4
    assert model.generate(5, np.random.default_rng(0)) == resumed.generate(5, np.random.default_rng(0))


def test_a_log_of_private_values_is_allowed_but_not_stored():
    model = Logging(PAIR, steps=3, privacy=BUDGET)
    model.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(0))
    assert (len(model.means), model.calls) == (3, 3)  # The trials have left no trace.
    assert [change["path"] for change in model.state()["attributes"]] == [["calls"]]


@pytest.mark.slow
@pytest.mark.parametrize("kind", [HVAE, DependencyNetwork, FlowModel])
def test_subclasses_of_built_in_networks_pass(kind):
    label, image = Variable("c", "categorical", categories=2), Variable("x", "real", (6, 6))
    mine = partial(type("Mine", (kind,), {"__module__": __name__}), steps=1, batch=10, privacy=BUDGET)
    model = {
        HVAE: lambda: mine(image, {"z": 2}, label=label, class_prior="adaptive", architecture=Fast(width=8)),
        DependencyNetwork: lambda: mine(Space((label, image)), sweeps=1),
        FlowModel: lambda: mine(Space((image,)), scaling=(0.0, 1.0)),
    }[kind]()
    model.learn([Source(model.generate(50, np.random.default_rng(0)), 1.0, own=True)], np.random.default_rng(0))
    assert model.steps == 1


def caveats_of(make):
    spec = PlayerSpec(model=partial(make, PAIR, privacy=BUDGET), data=ROWS, privacy=BUDGET)
    return privacy_caveats(Game(attach_alpha(nx.path_graph(2)), {0: spec, 1: spec}))


def test_caveats_name_a_users_losses_and_repeatable_noise():
    noise, losses = caveats_of(Shift)
    assert "losses of Shift" in losses
    assert caveats_of(partial(DependencyNetwork, sweeps=0)) == (noise,)


@pytest.mark.parametrize("secret", [True, False])
@pytest.mark.parametrize("networks", [0, 1, 2])
def test_only_repeatable_noise_is_a_caveat_of_any_model(secret, networks):
    network = {"kind": "dependency-network", "options": {"sweeps": 0}}
    experiment = {
        "topology": nx.path_graph(2),
        "seed": 2**100,
        "data": {"source": {"x": ROWS["x"]}},
        "model": {"kind": "low-rank-mixture", "players": {str(k): network for k in range(networks)}},
        "privacy": {"epsilon": 1.0, "clip": 3.0, "secret": secret},
    }
    caveats = " ".join(privacy_caveats(prepare(load_experiment(experiment)).game))
    assert ("No privacy guarantee holds" in caveats) != secret
