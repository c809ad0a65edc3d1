"""Loading of pretrained Hugging Face models, and image features from a pretrained vision transformer."""

from collections.abc import Iterator
from contextlib import contextmanager
from logging import LogRecord, getLogger
from pathlib import Path
from typing import Any, final

import numpy as np
import torch
from numpy.typing import ArrayLike, NDArray
from torch import nn

from ....games.data.errors import abridged
from ....topology._support.extras import missing_extra
from ....topology._support.notes import Note
from ....topology._support.phrases import on_one_line
from .pooling import image_features
from .trainer.errors import MemoryLimitError


class PretrainedError(ValueError):
    """A pretrained model or tokenizer cannot be loaded, or is not of the required kind.

    Unlike `ArchitectureError`, this error does not concern the saved state of a player's model.
    """


@contextmanager
def loading(what: str, name: Any, extra: str) -> Iterator[None]:
    """Converts errors from loading with a Hugging Face library into a `PretrainedError` that states a remedy.

    Arguments:
        what: the kind of object that is loaded, such as `model` or `tokenizer`.
        name: the folder, the name on the Hub, or the settings of a new object.
        extra: the name of the nashgossip extra that installs the library.

    Raises:
        PretrainedError: the library is missing, or raised an exception.
    """
    try:
        yield
    except ModuleNotFoundError as error:
        raise PretrainedError(missing_extra("this", extra, error.name)) from None
    except PretrainedError, MemoryLimitError:
        raise
    except Exception as error:
        cause = on_one_line(error)
        if not isinstance(name, str | Path):
            raise PretrainedError(f"{what} cannot be made with the settings {name}: {cause:.300}") from error
        remedy = (
            f"it needs the files that save_pretrained writes of a whole model, with safetensors; the folder has "
            f"{', '.join(sorted(f.name for f in Path(name).iterdir())[:8]) or 'none'}"
            if Path(name).is_dir()
            else "there is no such folder, and it could not be downloaded from the hub. Either name a folder that "
            "save_pretrained wrote, or download it where there is a connection (`hf download NAME`) and set HF_HOME to "
            "that cache"
        )
        message = Note(f"{what} {str(name)!r} cannot be loaded: {remedy}. ({cause:.300})", kind="not loadable")
        raise PretrainedError(message) from error


@contextmanager
def without_progress() -> Iterator[None]:
    """Disables the progress bars of transformers inside the block."""
    from transformers.utils import logging

    showing = logging.is_progress_bar_enabled()
    logging.disable_progress_bar()
    try:
        yield
    finally:
        if showing:
            logging.enable_progress_bar()


def load_backbone(name: str, revision: str | None = None) -> Any:
    """Loads a network without its head. It refuses missing weights, but not unused ones such as the head's."""
    from transformers import AutoModel

    with _without_load_report():
        network, report = AutoModel.from_pretrained(
            name, revision=revision, output_loading_info=True, trust_remote_code=False
        )
    # Classifiers such as ViT are saved without this layer, which the features of a class token do not pass through.
    missing = sorted(key for key in report["missing_keys"] if not key.startswith("pooler."))
    if missing:
        raise PretrainedError(f"the network {name} lacks the weights {abridged(missing, 3)}; check its files")
    return network


@contextmanager
def _without_load_report() -> Iterator[None]:
    """Hides the table of unused and missing weights that transformers logs, unless it explains an error."""

    def is_shown(record: LogRecord) -> bool:
        message = record.getMessage()
        explains_error = "MISMATCH" in message or "CONVERSION" in message
        return explains_error or "LOAD REPORT" not in message

    logger = getLogger("transformers.modeling_utils")
    logger.addFilter(is_shown)
    try:
        yield
    finally:
        logger.removeFilter(is_shown)


_MEAN, _DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
"""The channel means and standard deviations of ImageNet. They normalise images for pretrained networks."""


@final
class PretrainedFeatures:
    """An image feature extractor that returns the class token of a pretrained vision transformer.

    A network without a class token gives its pooled output, or the mean of its last layer.

    Arguments:
        model: a name on the Hugging Face Hub, or a folder written by `save_pretrained`.
        size: the height and width to which images are resized.
        chunk: the number of images per forward pass.

    Raises:
        PretrainedError: the model cannot be loaded.

    Source: Oquab et al., *DINOv2: Learning Robust Visual Features without Supervision*, 2023; Stein et al., *Exposing
    flaws of generative model evaluation metrics*, 2023, for their use in Fréchet distances.
    """

    def __init__(self, model: str | Path = "facebook/dinov2-small", *, size: int = 224, chunk: int = 50) -> None:
        with loading("model", model, "language-models"), without_progress():
            self._network = load_backbone(str(model)).eval()
        self._size, self._chunk = size, chunk

    def __call__(self, images: ArrayLike) -> NDArray[np.float32]:
        """Returns the features of images, `[n, d]`.

        Arguments:
            images: the images, with pixel values from 0 to 1. The shape is `[n, rows, columns]` for greyscale images,
                and `[n, 3, rows, columns]` for colour images.
        """
        pixels = torch.as_tensor(np.asarray(images, np.float32))
        pixels = pixels[:, None].expand(-1, 3, -1, -1) if pixels.dim() == 3 else pixels
        mean, deviation = (torch.tensor(values).view(3, 1, 1) for values in (_MEAN, _DEVIATION))
        features = []
        with torch.no_grad():
            for part in torch.split(pixels, self._chunk):
                large = nn.functional.interpolate(part, (self._size, self._size), mode="bilinear", antialias=True)
                features.append(image_features(self._network, (large - mean) / deviation))
        return np.asarray(torch.cat(features).numpy(), np.float32)
