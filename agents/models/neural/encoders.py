"""Features of sentences and images from pretrained Hugging Face networks."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray

from ....games.data.preprocessing.encoders.pixels import rgb_bytes
from ....topology._support.signatures import parameters_of
from .pooling import SentencePooling, image_features
from .pretrained import PretrainedError, load_backbone, loading, without_progress


@final
class SentenceNetwork:
    """Encodes each text with a network and its own pooling, scaled to a root mean square of 1.

    Arguments:
        name: a name on the Hugging Face Hub, or a folder written by `save_pretrained`.
        revision: the commit or tag on the Hub; None for the newest.
        tokens: the number of tokens after which a text is cut.
        pooling: `cls` for the first token or `mean` for the mean token, in place of the network's own pooling.

    Raises:
        PretrainedError: the network cannot be loaded.

    Source: Reimers & Gurevych, *Sentence-BERT: Sentence Embeddings using Siamese BERT-Networks*, 2019.
    """

    def __init__(self, name: str, revision: str | None, tokens: int, pooling: str | None = None) -> None:
        with loading("the sentence encoder", name, "language-models"), without_progress():
            import transformers

            library: Any = transformers
            self._tokenizer = library.AutoTokenizer.from_pretrained(name, revision=revision, trust_remote_code=False)
            self._network = load_backbone(name, revision).float().eval()
        self._tokens = min(tokens, self._tokenizer.model_max_length)
        try:
            self._pooling = SentencePooling(name, revision, pooling)
        except Exception as error:  # The readers of damaged weights raise their own errors.
            raise PretrainedError(
                f"the pooling of the sentence encoder {name!r} cannot be loaded ({error!s:.200}); to do without it, "
                "set the encoder's option `pooling` to mean or cls"
            ) from error

    def __call__(self, texts: Sequence[str]) -> NDArray[np.float32]:
        """Returns the features of texts, `[n, d]`."""
        batch = self._tokenizer(
            list(texts), padding=True, truncation=True, max_length=self._tokens, return_tensors="pt"
        )
        with torch.inference_mode():
            tokens = self._network(**batch).last_hidden_state
            return _of_order_one(self._pooling(tokens, batch["attention_mask"]))


@final
class ImageNetwork:
    """Encodes each image with a network and its own preprocessing, scaled to a root mean square of 1.

    `image_features` describes the pooling.

    Arguments:
        name, revision, pooling: see `SentenceNetwork`.
        size: the height and width to which whole images are resized, in place of the network's own size and crop.

    Raises:
        PretrainedError: the network cannot be loaded.
    """

    def __init__(self, name: str, revision: str | None, pooling: str | None = None, size: int | None = None) -> None:
        with loading("the image encoder", name, "language-models"), without_progress():
            from transformers.models.auto import image_processing_auto

            processors: Any = image_processing_auto.AutoImageProcessor
            self._processor = processors.from_pretrained(
                name, revision=revision, backend="pil", trust_remote_code=False
            )
            network = load_backbone(name, revision)
        self._network = getattr(network, "vision_model", network).float().eval()
        self._pooling = pooling
        self._size = size
        self._options: dict[str, Any] = {}
        if size is not None and "interpolate_pos_encoding" in parameters_of(self._network.forward):
            self._options["interpolate_pos_encoding"] = True  # ViT and CLIP otherwise accept only their training size.

    def __call__(self, images: Sequence[NDArray[Any]]) -> NDArray[np.float32]:
        """Returns the features of images, `[n, d]`. `rgb_bytes` describes the forms that an image may have."""
        pixels = self._preprocessed(images)
        try:
            with torch.inference_mode():
                return _of_order_one(image_features(self._network, pixels, self._pooling, **self._options))
        except (RuntimeError, ValueError) as error:
            if self._size is None:
                raise
            raise ValueError(f"the network fails at size {self._size}; change or omit this option: {error}") from error

    def _preprocessed(self, images: Sequence[NDArray[Any]]) -> Any:
        from PIL import Image

        pictures = [Image.fromarray(np.moveaxis(rgb_bytes(image), 0, 2)) for image in images]
        steps = {}
        if self._size is not None:  # Processors differ in what their own argument `size` means.
            pictures = [picture.resize((self._size, self._size), Image.Resampling.BICUBIC) for picture in pictures]
            steps = {"do_resize": False, "do_center_crop": False}
        return self._processor(images=pictures, return_tensors="pt", **steps)["pixel_values"]


def _of_order_one(features: torch.Tensor) -> NDArray[np.float32]:
    """Scales each row on its own, so that no scale is fitted on private rows."""
    return np.asarray((torch.nn.functional.normalize(features) * features.shape[1] ** 0.5).numpy(), np.float32)
