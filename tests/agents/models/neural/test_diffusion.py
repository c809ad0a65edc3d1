"""Diffusion models as players: they learn images and class shares, and load what diffusers saves."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest
import torch

from nashgossip.agents import Source, check_model
from nashgossip.agents.models.neural import DiffusionModel, MemoryLimitError, PretrainedError
from nashgossip.agents.models.neural.diffusion import schedulers_of
from nashgossip.agents.models.neural.modules.denoising import Diffusion
from nashgossip.games import Privacy, Space, SpaceError, Variable
from nashgossip.games.privacy import PrivacyError

diffusers = pytest.importorskip("diffusers")

PLAIN = {
    "block_out_channels": [16, 16],
    "down_block_types": ["DownBlock2D"] * 2,
    "up_block_types": ["UpBlock2D"] * 2,
}
IMAGE = Variable("x", "real", (8, 8))
CLASS = Variable("c", "categorical", categories=2)


def bars(n: int, kind: int, space: Space) -> Any:
    """Images of one vertical (0) or horizontal (1) bar, with their class where the space has one."""
    images = np.zeros((n, 8, 8))
    images[(slice(None), slice(None), 3) if kind == 0 else (slice(None), 3)] = 1.0
    return space.batch({"x": images, **({"c": np.full(n, kind)} if "c" in space else {})})


@pytest.mark.exhaustive
def test_it_draws_images_of_each_class_in_the_shares_of_its_sources() -> None:
    space = Space((CLASS, IMAGE))
    model = DiffusionModel(space, model=PLAIN, steps=250, batch=24, rate=3e-3, inference_steps=10)
    sources = [Source(bars(50, 0, space), 0.75, own=True), Source(bars(50, 1, space), 0.25)]
    model.learn(sources, np.random.default_rng(0))
    drawn = model.generate(300, np.random.default_rng(1))
    assert (drawn["c"] == 1).mean() == pytest.approx(0.25, abs=4 * np.sqrt(0.25 * 0.75 / 300) + 0.03)
    for kind in (0, 1):
        mean = drawn["x"][drawn["c"] == kind].mean(axis=0)
        own, other = (bars(1, k, space)["x"][0] for k in (kind, 1 - kind))
        assert np.abs(mean - own).mean() < 0.5 * np.abs(mean - other).mean()


@pytest.mark.slow
def test_it_plays_by_the_protocol() -> None:
    space = Space((CLASS, Variable("x", "binary", (3, 4, 4))))

    def make() -> DiffusionModel:
        return DiffusionModel(space, model=PLAIN, steps=25, batch=16, rate=5e-3, inference_steps=4, pixels=(0, 1))

    assert "resumes" in check_model(make, rows=100)


@pytest.mark.exhaustive
def test_a_pipeline_that_diffusers_saved_is_loaded(tmp_path: Path) -> None:
    unet = diffusers.UNet2DModel(sample_size=8, in_channels=1, out_channels=1, norm_num_groups=8, **PLAIN)
    diffusers.DDPMPipeline(unet, diffusers.EulerDiscreteScheduler()).save_pretrained(tmp_path)
    model = DiffusionModel(Space((IMAGE,)), model=tmp_path, inference_steps=20, steps=150, batch=32, rate=3e-3)
    assert type(model._scheduler).__name__ == "EulerDiscreteScheduler"
    rows = bars(50, 0, model.space)
    model.learn([Source(rows, 1.0)], np.random.default_rng(0))
    drawn = np.median(model.generate(200, np.random.default_rng(0))["x"], axis=0)  # a few draws go astray
    assert np.abs(drawn - rows["x"][0]).mean() < 0.1


@pytest.mark.slow
def test_what_does_not_fit_is_refused(tmp_path: Path) -> None:
    with pytest.raises(SpaceError, match=r"over one image and a class or none, the space has c"):
        DiffusionModel(Space((CLASS,)))
    with pytest.raises(PretrainedError, match="does not take images of 1 colours and 7 × 7 pixels"):
        DiffusionModel(Space((Variable("x", "real", (7, 7)),)), model=PLAIN)
    with pytest.raises(PretrainedError, match="scheduler 'Nothing' is not in diffusers"):
        DiffusionModel(Space((IMAGE,)), model=PLAIN, scheduler="Nothing")
    with pytest.raises(PretrainedError, match="HF_HOME"):
        DiffusionModel(Space((IMAGE,)), model="nobody/nothing")
    model = DiffusionModel(Space((CLASS, IMAGE)), model=PLAIN)
    with pytest.raises(SpaceError, match="got rows without c, which this model cannot complete"):
        model.learn([Source(bars(3, 0, Space((IMAGE,))), 1.0)], np.random.default_rng(0))


@pytest.mark.filterwarnings("ignore:__array:DeprecationWarning")
@pytest.mark.parametrize("name", ["DDIM", "HeunDiscrete", "KDPM2Discrete", "LMSDiscrete", "UniPCMultistep"])
def test_training_has_the_noise_levels_of_sampling(name: str) -> None:
    sampling, training = schedulers_of(None, {"_class_name": f"{name}Scheduler", "prediction_type": "v_prediction"})
    assert torch.equal(training.alphas_cumprod, sampling.alphas_cumprod)
    assert training.config.prediction_type == "v_prediction"


@pytest.mark.filterwarnings("ignore:__array:DeprecationWarning")
@pytest.mark.parametrize(
    "scheduler",
    [
        "EDMEulerScheduler",
        "DPMSolverMultistepInverseScheduler",
        "CogVideoXDPMScheduler",
        {"_class_name": "UniPCMultistepScheduler", "use_flow_sigmas": True},
    ],
)
def test_a_scheduler_of_another_noise_process_is_refused(scheduler: Any) -> None:
    with pytest.raises(PretrainedError, match="discrete noise levels"):
        schedulers_of(None, scheduler)


@pytest.mark.filterwarnings("ignore:__array:DeprecationWarning")
@pytest.mark.parametrize("name", ["EulerDiscrete", "HeunDiscrete", "DPMSolverMultistep", "UniPCMultistep"])
def test_a_scheduler_keeps_its_tables_on_the_cpu(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The device `meta` stands for a GPU. It has no values, so only the start of sampling can run."""

    def first_prediction(noisy: torch.Tensor, *_: Any, **__: Any) -> None:
        raise StopIteration(noisy.device)

    unet = SimpleNamespace(config=SimpleNamespace(in_channels=1, out_channels=1, num_class_embeds=None))
    unet.device = torch.device("meta")
    module = Diffusion(unet, (1, 4, 4), 1, scheduler=f"{name}Scheduler")
    monkeypatch.setattr(module, "_predict", first_prediction)
    monkeypatch.setattr("nashgossip.agents.models.neural.modules.denoising._stream", lambda device: None)
    scheduler = type(module._scheduler)
    set_timesteps = scheduler.set_timesteps
    monkeypatch.setattr(scheduler, "set_timesteps", lambda self, *given, device=None: set_timesteps(self, *given))
    with pytest.raises(StopIteration, match="meta"):
        module.sample(2)


def test_memory_that_runs_out_names_what_to_reduce(monkeypatch: pytest.MonkeyPatch) -> None:
    model = DiffusionModel(Space((IMAGE,)), model=PLAIN)

    def exhausted(*_: Any, **__: Any) -> None:
        raise torch.OutOfMemoryError("CUDA out of memory")

    monkeypatch.setattr(model.network, "forward", exhausted)
    with pytest.raises(MemoryLimitError, match="reduce the model's option chunk"):
        model.generate(3, np.random.default_rng(0))


def test_only_a_finite_budget_of_privacy_is_refused() -> None:
    with pytest.raises(PrivacyError, match="a diffusion model cannot learn with a privacy budget"):
        DiffusionModel(Space((IMAGE,)), model=PLAIN, privacy=Privacy(epsilon=1.0, seed=0))
    assert DiffusionModel(Space((IMAGE,)), model=PLAIN, privacy=Privacy(epsilon=float("inf"))).accountant is None
