"""A module that uses `torch.compile` plays like the uncompiled one."""

import numpy as np
import pytest
import torch
from torch import nn

import nashgossip as ng

from .....torch_draws import use_torchs_generator
from ..contract.test_stacks import assert_same_messages, group, move
from ..contract.ways import Plain

pytestmark = pytest.mark.slow  # It imports torch's compiler.

DATA = {"x": np.random.default_rng(0).normal(size=(60, 4)), "site": np.arange(60) % 2}


class Eager(nn.Module):
    def __init__(self):
        super().__init__()
        self.layer = nn.Linear(4, 4)

    def forward(self, z):
        return self.layer(z).tanh()

    def loss(self, x):
        return (self(x.flip(1)) - x).square().mean()

    def sample(self, n):
        return self(torch.randn(n, 4))


class CompilesALayer(Eager):
    def __init__(self):
        super().__init__()
        self.layer = torch.compile(self.layer, backend="aot_eager")


class CompilesItself(Eager):
    def __init__(self):
        super().__init__()
        self.compile(backend="aot_eager")


class CompilesAMethod(Eager):
    def __init__(self):
        super().__init__()
        self.forward = torch.compile(self.forward, backend="aot_eager")


def rows_of(kind, folder):
    settings = {"model.kind": kind, "model.options": {"steps": 5}, "play.runner": "rounds", "play.moves": 2}
    settings |= {"play.samples": 20, "play.measure": 0, "play.baseline": False, "after_play": []}
    run = ng.run_data(DATA, player="site", settings=settings, out=folder, progress=False)
    return ng.generate(run, "0", rows=10).table().select_dtypes("float").to_numpy()


@pytest.mark.parametrize("module", [CompilesALayer, CompilesItself, CompilesAMethod])
def test_a_class_may_compile_its_parts(module, tmp_path, monkeypatch):
    use_torchs_generator(monkeypatch)
    np.testing.assert_allclose(rows_of(module, tmp_path / "a"), rows_of(Eager, tmp_path / "b"), atol=1e-4)


@pytest.mark.parametrize("with_layer", [False, True])
def test_a_compiled_object_plays(with_layer, tmp_path, monkeypatch):
    use_torchs_generator(monkeypatch)
    module = Eager()
    expected = rows_of(module, tmp_path / "b")
    if with_layer:
        module.layer = torch.compile(module.layer, backend="aot_eager")
    np.testing.assert_allclose(rows_of(torch.compile(module), tmp_path / "a"), expected, atol=1e-4)


def test_a_group_with_compiled_random_methods_sends_what_each_player_sends_alone():
    class Decorated(Plain):
        loss = torch.compile(Plain.loss, backend="aot_eager")
        sample = torch.compile(Plain.sample, backend="aot_eager")

    assert_same_messages(group(Decorated), group(Decorated))
    model = group(Decorated)[0]
    move(model, 0, 0)
    assert model.generate(5, np.random.default_rng(1)) != model.generate(5, np.random.default_rng(2))
