"""Diffusion models from the diffusers library, which generate images with or without a class."""

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Self

import torch
from torch import Tensor, nn

from ....games import Space, SpaceError
from ....games.model_traits import ModelTags
from ....topology._support.phrases import on_one_line
from ....topology._support.signatures import parameters_of
from ..encoding import Encoding, by_range
from .pretrained import PretrainedError, loading
from .steps import RowLosses, SourceRows
from .subclassing import refuse_privacy, whole_rows
from .tensors import Rows, chunk_sizes, draw_classes, is_image, joined, normal, stratify_by
from .training import TorchModel

_EXTRA = "diffusion"

_SMALL: Mapping[str, Any] = {
    "block_out_channels": [32, 64],
    "down_block_types": ["DownBlock2D", "AttnDownBlock2D"],
    "up_block_types": ["AttnUpBlock2D", "UpBlock2D"],
    "layers_per_block": 1,
    "norm_num_groups": 8,
}
"""The settings of the default U-Net, which has half a million parameters and suits small images."""

_MEMORY = 0.05
"""The weight of a minibatch in the moving average of class frequencies. The average spans about 20 minibatches."""

_PROBED_STEPS = 10
"""The number of steps at which a scheduler's direction is read. Schedulers of a higher order need several."""


class DiffusionModel(TorchModel["_Denoiser"]):
    """A denoising diffusion model p(c) p(x | c) of images. Conditioning on a class is optional.

    p(c) is the class frequency in the minibatches. The minibatches are sampled from the sources in proportion to their
    weights.

    Arguments:
        space: one binary or real-valued image, `(rows, columns)` or `(colours, rows, columns)`, and optionally a class.
        model: the network to start from. It may be a name on the Hugging Face Hub, or a folder to which
            `save_pretrained` wrote a `UNet2DModel` or a pipeline. It may also be a mapping of settings for a new
            `UNet2DModel`. These settings override the settings of a small default network. An experiment also takes a
            `UNet2DModel` itself, which it plays as a `ModuleModel`.
        scheduler: the name of a diffusers scheduler, or its settings with the name as `_class_name`. None uses the
            pipeline's scheduler, or otherwise `DDIMScheduler`.
        inference_steps: the number of denoising steps per generated image.
        pixels: the pixel values that stand for black and for white in the data. These values are rescaled to −1 and 1
            for the network. Most schedulers clip samples to this range (`clip_sample`, `clip_sample_range`). With
            None, they are 0 and 1 if the first training images fit that range, and otherwise their extreme pixels.
        training: the training options of `TorchModel`. The defaults are 100 steps with a batch size of 64.

    Raises:
        SpaceError: the space is not one image and at most one class.
        PrivacyError: a privacy budget is given, which this model does not support.
        PretrainedError: the network cannot be loaded, or does not accept images of this shape.

    Sources: Ho, Jain & Abbeel, *Denoising Diffusion Probabilistic Models*, 2020; Song, Meng & Ermon, *Denoising
    Diffusion Implicit Models*, 2021.

    >>> import numpy as np
    >>> from nashgossip.games import Variable
    >>> model = DiffusionModel(Space((Variable("x", "real", (8, 8)),)), inference_steps=5)
    >>> model.generate(3, np.random.default_rng(0))["x"].shape
    (3, 8, 8)
    """

    model_tags = ModelTags(integers="pixels")
    stratifies = True

    def __init__(
        self,
        space: Space,
        *,
        model: str | Path | Mapping[str, Any] | None = None,
        scheduler: str | Mapping[str, Any] | None = None,
        inference_steps: int = 25,
        pixels: tuple[float, float] | None = None,
        **training: Any,
    ) -> None:
        images = [v for v in space if is_image(v)]
        if len(images) != 1 or len(space.names) != 1 + len(space.labels[:1]):
            raise SpaceError(
                f"a diffusion model is over one image and a class or none, the space has {', '.join(space.names)}; "
                "select its variables with the option `variables`"
            )
        black, white = (0.0, 1.0) if pixels is None else pixels
        if inference_steps < 1 or not black < white:
            raise ValueError(
                f"inference_steps is {inference_steps} and pixels {pixels}, expected at least 1, and a < b"
            )
        self._image, self._class = images[0], next(iter(space.labels), None)
        self._inference_steps, self._pixels = inference_steps, (float(black), float(white))
        refuse_privacy("a diffusion model", training.get("privacy"))
        self._scheduler, self._noise_scheduler = schedulers_of(model, scheduler)
        shape = images[0].shape if len(images[0].shape) == 3 else (1, *images[0].shape)
        count = None if self._class is None else space[self._class].categories
        super().__init__(
            space, lambda: _Denoiser(model, shape, count), **{"batch": 64, "steps": 100, "chunk": 100, **training}
        )
        if pixels is None:
            self._row_encoding = Encoding(images, by_range)

    @classmethod
    def from_options(cls, space: Space, *, label: bool = False, **options: Any) -> Self:
        """Builds the model from the options of an experiment. With `label`, `space` includes the class."""
        return cls(space, **options)

    def losses(self, minibatch: Sequence[SourceRows], stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the squared error of the network's predictions for noised images.

        Raises:
            SpaceError: the rows lack the image or the class.
        """
        rows = whole_rows(self.space, minibatch)
        low, high = self._pixels
        clean = (rows[self._image.name].reshape(-1, *self.network.shape) - low) / (high - low) * 2 - 1
        examples = noised(self._noise_scheduler, clean, stream)
        if self._class is not None:
            examples["class"] = rows[self._class]
            self.network.remember(examples["class"])
        yield RowLosses(self._squared_error, examples)

    def draw(self, n: int, stream: Any) -> Rows:
        """Samples n images, each with its class if the model has one."""
        return joined([self._denoise(size, stream) for size in chunk_sizes(n, self.chunk)])

    def _squared_error(self, rows: Rows) -> Tensor:
        prediction = self.network(rows["noisy"], rows["times"], rows.get("class"))
        each: Tensor = (prediction - rows["goal"]).square().flatten(1).mean(1)
        return each

    def _denoise(self, n: int, stream: torch.Generator) -> Rows:
        rows: Rows = {}
        classes: Tensor | None = None
        in_class = stream
        if self._class is not None:
            classes = rows[self._class] = draw_classes(self.network.shares.expand(n, -1), stream)
            in_class = stratify_by(stream, classes)
        noise = normal((n, *self.network.shape), in_class)
        x = denoised(self._scheduler, partial(self.network, classes=classes), noise, self._inference_steps, stream)
        low, high = self._pixels
        image = ((x + 1) / 2 * (high - low) + low).reshape(n, *self._image.shape)
        if self._image.kind == "binary":
            image = (image > (low + high) / 2).float()
        return {self._image.name: image, **rows}


class _Denoiser(nn.Module):
    """The network of a diffusion model, which is a `UNet2DModel` together with the class frequencies.

    Given noisy images, it predicts the target that the scheduler expects, such as the noise that was added.
    """

    shares: Tensor
    seen: Tensor

    def __init__(
        self, model: str | Path | Mapping[str, Any] | None, shape: tuple[int, ...], classes: int | None
    ) -> None:
        super().__init__()
        self.shape = shape
        with loading("model", model or {}, _EXTRA):
            from diffusers import UNet2DModel

            if model is None or isinstance(model, Mapping):
                fixed = {"sample_size": shape[1:], "in_channels": shape[0], "out_channels": shape[0]}
                self.unet = UNet2DModel(**{**_SMALL, **(model or {}), **fixed, "num_class_embeds": classes})
            else:
                inner = {"subfolder": "unet"} if _is_pipeline(model) else {}
                self.unet = UNet2DModel.from_pretrained(str(model), use_safetensors=True, **inner)
        embeds = self.unet.config.num_class_embeds
        if (embeds or 0) < (classes or 0) or (embeds and not classes):
            raise PretrainedError(
                f"{model} knows {embeds or 'no'} classes, and the player's model is over {classes or 'none'}; set the "
                "model's option `label`, or give the network as a Python object"
            )
        self.register_buffer("shares", torch.full((classes or 1,), 1 / (classes or 1)))
        self.register_buffer("seen", torch.zeros((), dtype=torch.int64))
        self.eval()
        try:
            with torch.no_grad():
                output = self(torch.zeros(1, *shape), torch.zeros(1), torch.zeros(1).long() if classes else None)
        except (RuntimeError, ValueError) as error:
            raise PretrainedError(
                f"the network does not take images of {shape[0]} colours and {shape[1]} × {shape[2]} pixels "
                f"({on_one_line(error):.200}); each block but the last halves their size, so use fewer blocks"
            ) from error
        if output.shape[1:] != shape:
            raise PretrainedError(
                f"{model} gives {output.shape[1]} colours for {shape[0]}; take a network without learned variance"
            )

    def forward(self, noisy: Tensor, times: Tensor, classes: Tensor | None) -> Tensor:
        prediction: Tensor = self.unet(noisy, times, class_labels=classes).sample
        return prediction

    def remember(self, classes: Tensor) -> None:
        """Updates the moving average of the class frequencies with the classes of a minibatch."""
        now = torch.bincount(classes, minlength=len(self.shares)) / len(classes)
        self.seen.add_(1)
        self.shares.lerp_(now, max(_MEMORY, 1 / int(self.seen)))


def noised(scheduler: Any, clean: Tensor, stream: torch.Generator) -> Rows:
    """Returns `noisy` images at random `times`, and the `goal` that the network should predict for them."""
    noise = normal(clean.shape, stream)
    times = torch.randint(scheduler.config.num_train_timesteps, (len(clean),), generator=stream, device=clean.device)
    kind = scheduler.config.prediction_type
    goal = noise if kind == "epsilon" else clean
    if kind == "v_prediction":
        goal = scheduler.get_velocity(clean, noise, times)
    return {"noisy": scheduler.add_noise(clean, noise, times), "times": times, "goal": goal}


def denoised(
    template: Any, predict: Callable[[Tensor, Tensor], Tensor], noise: Tensor, steps: int, stream: torch.Generator
) -> Tensor:
    """Turns noise into images between −1 and 1. `predict` takes images and a time, and `template` is a scheduler."""
    scheduler = type(template).from_config(template.config)  # a copy, as schedulers are stateful
    scheduler.set_timesteps(steps, device=noise.device)
    options = {"generator": stream} if "generator" in parameters_of(scheduler.step) else {}
    x: Tensor = noise * scheduler.init_noise_sigma
    for time in scheduler.timesteps:
        x = scheduler.step(predict(scheduler.scale_model_input(x, time), time), time, x, **options).prev_sample
    return x


def _is_pipeline(model: str | Path) -> bool:
    """Returns whether a folder or a name on the Hub holds a whole pipeline, and not only a network."""
    from diffusers import DiffusionPipeline

    try:
        DiffusionPipeline.load_config(str(model))
    except OSError:
        return False
    return True


def schedulers_of(model: Any, wanted: str | Mapping[str, Any] | None) -> tuple[Any, Any]:
    """Returns the scheduler for sampling, and the scheduler that adds noise during training.

    The sampling scheduler has the requested name or settings, and otherwise the settings of the pipeline. The training
    scheduler is a `DDPMScheduler` with the same noise levels, because other schedulers may expect images to be scaled
    before the network sees them.

    Raises:
        PretrainedError: the scheduler is unknown, or does not reverse the noise process of `DDPMScheduler`.
    """
    with loading("scheduler", wanted or model or {}, _EXTRA):
        import diffusers

        settings: dict[str, Any] = {"_class_name": "DDIMScheduler"}
        if isinstance(model, str | Path) and _is_pipeline(model):
            settings = dict(diffusers.DDIMScheduler.load_config(str(model), subfolder="scheduler"))
        settings.update({"_class_name": wanted} if isinstance(wanted, str) else wanted or {})
        kind = getattr(diffusers, str(settings["_class_name"]), None)
        if kind is None or not hasattr(kind, "add_noise"):
            raise PretrainedError(
                f"scheduler {settings['_class_name']!r} is not in diffusers, expected one such as DDIMScheduler or "
                "DDPMScheduler"
            )
        drawing = kind.from_config({name: value for name, value in settings.items() if name[0] != "_"})
        if not _reverses_ddpm(drawing):
            raise PretrainedError(
                f"with these settings, {kind.__name__} does not sample with the discrete noise levels on which the "
                "network is trained; use a scheduler such as DDIMScheduler, EulerDiscreteScheduler or "
                "DPMSolverMultistepScheduler, or write a module with your own `loss` and `sample`"
            )
        noising = diffusers.DDPMScheduler(len(drawing.alphas_cumprod), prediction_type=drawing.config.prediction_type)
        noising.alphas_cumprod = drawing.alphas_cumprod.float()  # Equal settings need not give equal levels.
        return drawing, noising


def _reverses_ddpm(scheduler: Any) -> bool:
    """Returns whether a scheduler descends through the levels `alphas_cumprod`, and needs only one prediction."""
    config = scheduler.config
    has_other_times = config.get("use_flow_sigmas") or config.get("timestep_type") == "continuous"
    has_known_goal = config.get("prediction_type") in ("epsilon", "sample", "v_prediction")
    if has_other_times or not has_known_goal or not hasattr(scheduler, "alphas_cumprod"):
        return False
    try:
        inspect.signature(scheduler.step).bind("prediction", "time", "images")
    except TypeError:
        return False
    probe = type(scheduler).from_config(config)
    probe.set_timesteps(min(_PROBED_STEPS, len(scheduler.alphas_cumprod)))
    return bool(probe.timesteps[0] >= probe.timesteps[-1])
