"""However a module is written, it learns on a GPU, or says why it stays on the CPU."""

import subprocess
import sys

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents.models.neural import ModuleModel

from ..agents.models.neural.contract.test_devices import SPACE, NamesTheGPU, move, player
from ..agents.models.neural.contract.test_stacks import assert_same_messages, group, reasons
from ..agents.models.neural.contract.ways import SIZE, WAYS, Plain, TrainsALooseTensor
from ..stored_states import through_store

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*plays on the CPU")]


@pytest.mark.parametrize("name", WAYS)
def test_a_module_continues_exactly_on_its_device_and_also_on_the_cpu(name, tmp_path):
    module, _, fits_gpu = WAYS[name]
    model, restored, on_cpu = player(module), player(module), player(module, "cpu")
    move(model, 0)
    saved = through_store(model.state(), tmp_path / "state")
    restored.load(saved)
    on_cpu.load(saved)
    torch.testing.assert_close(on_cpu.network.state_dict(), model.network.state_dict(), check_device=False)
    assert np.array_equal(move(model, 1), move(restored, 1))
    assert np.isfinite(move(on_cpu, 1)).all()
    assert model.device.type == ("cuda" if fits_gpu else "cpu")
    assert len(model._computation().notes) == (0 if fits_gpu else 1)


@pytest.mark.parametrize("name", WAYS)
def test_a_group_sends_what_each_player_sends_alone(name):
    module, stacks, _ = WAYS[name]
    models = group(module, "auto")
    assert_same_messages(models, group(module, "auto"), range(3))
    assert reasons(models) == {None} or not stacks


def test_a_tensor_that_is_no_parameter_is_trained_and_the_counts_of_adam_stay_on_the_cpu():
    model, restored = player(TrainsALooseTensor), player(TrainsALooseTensor)
    move(model, 0)
    restored.load(model.state())
    assert model.network.log_scale.is_cuda
    assert model.network.log_scale.abs().min() > 0
    assert all(state["step"].is_cpu for state in restored.network.adam.state.values())


class HasAGeneratorOnItsDevice(Plain):
    def __init__(self, device):
        super().__init__()
        self.generator = torch.Generator(device).manual_seed(0)

    def loss(self, x):
        return super().loss(x + torch.randn(x.shape, generator=self.generator, device=x.device))


def test_the_state_of_a_generator_on_the_gpu_loads_on_the_cpu():
    model, first, second = (player(HasAGeneratorOnItsDevice, device) for device in ("cuda", "cpu", "cpu"))
    move(model, 0)
    first.load(model.state())
    second.load(model.state())
    assert np.array_equal(move(first, 1), move(second, 1))


class Attending(Plain):
    """The fast kernels of its attention, its embedding and its indexing add gradients in any order."""

    def __init__(self):
        super().__init__()
        self.embedding = nn.Embedding(4, 64)
        self.attention = nn.TransformerEncoderLayer(64, 2, 64, batch_first=True)
        self.decoder = nn.Sequential(nn.Linear(3, 64), nn.Linear(64, SIZE))

    def decode(self, z):
        tokens = self.embedding(torch.randint(4, (len(z), 600), device=z.device)) + self.decoder[0](z)[:, None]
        mixed = self.attention(tokens).index_select(1, torch.randint(3, (600,), device=z.device))
        return self.decoder[1](mixed.mean(1))


def test_training_repeats_to_the_bit_and_leaves_the_users_flags(monkeypatch):
    monkeypatch.setattr(torch.backends.cudnn, "benchmark", True)
    first, second = (ModuleModel(SPACE, Attending, steps=30, batch=16) for _ in range(2))
    assert np.array_equal(move(first, 0), move(second, 0))
    assert first.device.type == "cuda"
    assert (torch.backends.cudnn.benchmark, torch.are_deterministic_algorithms_enabled()) == (True, False)


@pytest.mark.parametrize("kind", [NamesTheGPU, lambda: NamesTheGPU().cuda()], ids=["class", "object"])
def test_a_module_that_names_the_gpu_plays_a_whole_run(kind):
    import nashgossip as ng

    data = {"x": np.random.default_rng(0).normal(size=(300, SIZE)), "site": np.arange(300) % 3}
    settings = {"model.kind": kind if isinstance(kind, type) else kind(), "model.options": {"steps": 10}}
    run = ng.run_data(data, player="site", settings=settings | {"play.moves": 2}, progress=False)
    assert run.summary["networks"]["devices"] == {"cuda": 3}
    assert run.model("0").sample(5).is_cuda


def test_a_lightning_module_trains_on_the_gpu():
    pytest.importorskip("lightning")
    from ..agents.models.neural.modules import lightning_modules, test_lightning

    weights = []
    for device in ("cuda", "cpu"):
        model = ModuleModel(test_lightning.SPACE, lightning_modules.Adversarial, steps=5, device=device)
        model.learn(test_lightning.SOURCES, np.random.default_rng(0))
        weights.append(model.network.layer.weight)
    assert weights[0].is_cuda
    torch.testing.assert_close(*weights, check_device=False, atol=1e-4, rtol=0)


def test_a_seed_that_the_user_set_before_cuda_began_survives():
    script = """if True:
        import torch
        from nashgossip.agents.models.seeding import seeded_globals
        torch.manual_seed(123)
        with seeded_globals(7):
            torch.randn(3, device="cuda")
        after = torch.randn(3, device="cuda")
        torch.manual_seed(123)
        print(torch.equal(after, torch.randn(3, device="cuda")))
    """
    assert (
        subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=120).stdout == "True\n"
    )
