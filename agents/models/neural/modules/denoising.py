"""A user's diffusers UNet as a plain module."""

from collections.abc import Mapping
from functools import partial
from typing import Any, final

import torch
from torch import Tensor, nn

from ...protocol import require_at_least
from ..diffusion import denoised, noised, schedulers_of
from .contract import ContractError


class _Denoising(nn.Module):
    """A denoising diffusion model around `unet`. The options are those of `DiffusionModel`."""

    def __init__(
        self,
        unet: Any,
        shape: tuple[int, ...],
        classes: int,
        *,
        scheduler: str | Mapping[str, Any] | None = None,
        inference_steps: int = 25,
    ) -> None:
        super().__init__()
        require_at_least(1, inference_steps=inference_steps)
        config = unet.config
        fits_images = len(shape) == 3 and config.in_channels == config.out_channels == shape[0]
        if not fits_images or (config.num_class_embeds or classes) < classes:
            raise ContractError(
                f"the UNet has in_channels={config.in_channels}, out_channels={config.out_channels} and "
                f"num_class_embeds={config.num_class_embeds}, but the rows have the shape {shape} and {classes} classes"
            )
        self.unet = unet
        self._shape = shape
        self._inference_steps = inference_steps
        self._scheduler, self._noise_scheduler = schedulers_of(None, scheduler)

    def _loss(self, x: Tensor, y: Tensor | None) -> Tensor:
        examples = noised(self._noise_scheduler, 2 * x - 1, _stream(x.device))
        return (self._predict(examples["noisy"], examples["times"], y) - examples["goal"]).square().mean()

    def _sample(self, n: int, y: Tensor | None) -> Tensor:
        noise = torch.randn(n, *self._shape, device=self.unet.device)
        predict = partial(self._predict, y=y)
        x = denoised(self._scheduler, predict, noise, self._inference_steps, _stream(noise.device))
        return (x + 1) / 2

    def _predict(self, noisy: Tensor, times: Tensor, y: Tensor | None) -> Tensor:
        prediction: Tensor = self.unet(noisy, times, class_labels=y).sample
        return prediction


@final
class Diffusion(_Denoising):
    """The module of a UNet without class embeddings."""

    def loss(self, x: Tensor) -> Tensor:
        """Returns the mean squared error of the predictions for noised images."""
        return self._loss(x, None)

    def sample(self, n: int) -> Tensor:
        """Samples n images."""
        return self._sample(n, None)


@final
class ConditionalDiffusion(_Denoising):
    """The module of a UNet with class embeddings."""

    def loss(self, x: Tensor, y: Tensor) -> Tensor:
        """Returns the mean squared error of the predictions for noised images."""
        return self._loss(x, y)

    def sample(self, n: int, y: Tensor) -> Tensor:
        """Samples one image of each of the n classes in `y`."""
        return self._sample(n, y)


def denoising_class(unet: Any) -> type[nn.Module]:
    """Returns the class of the module for a `UNet2DModel`."""
    return ConditionalDiffusion if unet.config.num_class_embeds else Diffusion


def _stream(device: torch.device) -> torch.Generator:
    """Returns a generator that is seeded from the global one."""
    return torch.Generator(device).manual_seed(int(torch.randint(2**62, ())))
