"""A module learns the same on a second kind of device, or says why it stays on the CPU."""

import warnings

import numpy as np
import pytest
import torch

from nashgossip.agents import Source
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.games import Space, Variable
from nashgossip.games.model_hooks import users_model
from nashgossip.games.model_traits import building_on_cpu

from .....stored_states import through_store
from .....torch_draws import use_torchs_generator
from .imitated_gpu import GPU, imitated_gpu
from .ways import SIZE, WAYS, GlobalTensor, Plain

SPACE = Space((Variable("x", "real", (SIZE,)),))
SOURCES = [Source(SPACE.batch({"x": np.random.default_rng(0).exponential(size=(40, SIZE))}), 1.0, own=True)]


def player(module, device="auto", **options):
    return ModuleModel(SPACE, module, steps=4, batch=16, rate=0.1, device=device, **{"tries": False} | options)


def move(model, number):
    model.learn(SOURCES, np.random.default_rng(number))
    return model.generate(7, np.random.default_rng(number))["x"]


@pytest.mark.parametrize("name", [name for name in WAYS if name != "Recurrent"])  # It would call cuDNN.
def test_no_device_is_mixed_and_no_parameter_is_lost(name, tmp_path, monkeypatch):
    use_torchs_generator(monkeypatch)
    module, _, fits_gpu = WAYS[name]
    on_cpu = player(module, "cpu")
    expected = [move(on_cpu, number) for number in range(3)]
    with imitated_gpu(), warnings.catch_warnings(record=True) as caught:
        warnings.filterwarnings("always", ".*plays on the CPU")
        model = player(module)
        found = [move(model, 0)]
        restored = player(module)
        restored.load(through_store(model.state(), tmp_path / "first"))
        found.append(move(restored, 1))
        devices = {one.device.type for one in restored.network.parameters()}
        notes = restored._computation().notes
        saved = through_store(restored.state(), tmp_path / "second")
    without_gpu = player(module, "cpu")
    without_gpu.load(saved)
    found.append(move(without_gpu, 2))

    assert devices == {"cuda" if fits_gpu else "cpu"}
    assert {str(one.message) for one in caught} == set(notes)
    assert len(notes) == (0 if fits_gpu else 1)
    # The imitation has no autocast, so it computes in single precision.
    np.testing.assert_allclose(found, expected, atol=0.1 if name == "Autocasting" else 1e-5)


class NamesTheGPU(Plain):
    def sample(self, n):
        return self.decode(torch.randn(n, 3, device=GPU))


def test_the_driver_tries_a_module_that_names_the_gpu_there_and_others_on_the_cpu():
    with imitated_gpu(), building_on_cpu():
        assert [player(module, tries=True).device.type for module in (NamesTheGPU, Plain)] == ["cuda", "cpu"]


@pytest.mark.parametrize("module", [NamesTheGPU, Plain])
def test_the_module_that_a_user_gets_samples_by_itself(module):
    with imitated_gpu():
        model = player(module)
        move(model, 0)
        given = users_model(model)
        assert given.sample(5).shape == (5, SIZE)
        assert torch.equal(given.decoder.weight.cpu(), model.network.decoder.weight.cpu())


def test_a_module_does_not_leave_a_device_that_the_user_has_named():
    with imitated_gpu(), pytest.raises(RuntimeError, match="same device"):
        move(player(GlobalTensor, "cuda"), 0)


class FailsOnce(Plain):
    calls = 0

    def loss(self, x):
        self.calls += 1
        if self.calls == 6:
            raise RuntimeError("a fault of its own")
        return super().loss(x)


def test_an_error_that_no_device_causes_is_not_retried():
    with imitated_gpu():
        model = player(FailsOnce)
        move(model, 0)
        with pytest.raises(RuntimeError, match="a fault of its own"):
            move(model, 1)
