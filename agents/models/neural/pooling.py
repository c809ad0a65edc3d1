"""Reduces the tokens of a pretrained network to one vector for each image or text."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, final

import torch
from safetensors.torch import load_file
from torch import Tensor, nn

from ....games.data.preprocessing.encoders.network_files import network_file
from ....topology._support.json_text import load_json

_MODES = {
    "pooling_mode_cls_token": "cls",
    "pooling_mode_max_tokens": "max",
    "pooling_mode_mean_tokens": "mean",
    "pooling_mode_mean_sqrt_len_tokens": "mean_sqrt_len_tokens",
    "pooling_mode_weightedmean_tokens": "weightedmean",
    "pooling_mode_lasttoken": "lasttoken",
}
"""The modes by their flags in older configurations, in the order in which their results are concatenated."""


def image_features(network: nn.Module, pixels: Tensor, pooling: str | None = None, **options: Any) -> Tensor:
    """Returns a network's features of images, `[n, d]`.

    A feature map is averaged. Tokens are pooled as `pooling` says: `cls` takes the first, and `mean` averages them.
    By default, the features are the class token, or else the network's pooled output, or else the mean token.
    `options` are passed to the network.
    """
    output = network(pixel_values=pixels, **options)
    last: Tensor = output.last_hidden_state
    if last.dim() == 4:
        return last.mean((2, 3))
    if pooling == "mean":
        return last.mean(1)
    if pooling == "cls" or _has_class_token(network):
        return last[:, 0]
    pooled: Tensor | None = getattr(output, "pooler_output", None)
    return last.mean(1) if pooled is None else pooled.flatten(1)


@final
class SentencePooling:
    """The pooling and the later layers that a Sentence Transformers model lists in its `modules.json`.

    Arguments:
        name, revision: see `SentenceNetwork`.
        pooling: `cls` or `mean`, in place of the model's own modules. A model without any uses the mean.

    Raises:
        ValueError: a module is not supported, or one of its files is missing.
    """

    def __init__(self, name: str, revision: str | None, pooling: str | None) -> None:
        self._name = name
        self._revision = revision
        self._modes = [pooling or "mean"]
        self._layers: list[Callable[[Tensor], Tensor]] = []
        if pooling is None and (listed := network_file(name, revision, "modules.json")):
            for module in load_json(listed, list):
                self._add(module["type"].rpartition(".")[2], module["path"])
        if self._layers[-1:] == [nn.functional.normalize]:
            self._layers.pop()

    def __call__(self, tokens: Tensor, mask: Tensor) -> Tensor:
        """Pools tokens `[n, t, d]`, up to a positive factor for each text. `mask`, `[n, t]`, is 0 for padding."""
        if self._modes == ["mean"] and not self._layers:
            # A division would change the rounding, and the privacy noise of a stored run depends on its exact rows.
            return (tokens * mask[..., None]).sum(1)
        features = torch.cat([_pooled(mode, tokens, mask) for mode in self._modes], dim=1)
        for layer in self._layers:
            features = layer(features)
        return features

    def _add(self, kind: str, folder: str) -> None:
        if kind == "Pooling":
            self._modes = _modes_of(load_json(self._file(folder, "config.json"), dict))
        elif kind == "Dense":
            self._layers.append(self._dense(folder))
        elif kind == "Normalize":
            self._layers.append(nn.functional.normalize)
        elif kind not in ("Transformer", "Dropout"):
            raise ValueError(f"the module {kind} is not supported")

    def _dense(self, folder: str) -> nn.Module:
        config = load_json(self._file(folder, "config.json"), dict)
        activation = config["activation_function"]
        takes_tokens = config.get("module_input_name") not in (None, "sentence_embedding")
        if takes_tokens or config.get("use_residual") or not activation.startswith("torch.nn."):
            raise ValueError(f"the settings of {folder} are not supported")
        weights = _read_weights(self._file(folder, "model.safetensors", "pytorch_model.bin"))
        linear = nn.Linear(config["in_features"], config["out_features"], bias=config["bias"], device="meta")
        linear.load_state_dict({key.removeprefix("linear."): one for key, one in weights.items()}, assign=True)
        return nn.Sequential(linear, getattr(nn, activation.rpartition(".")[2])()).float().eval()

    def _file(self, folder: str, *names: str) -> Path:
        for name in names:
            if found := network_file(self._name, self._revision, f"{folder}/{name}"):
                return found
        raise ValueError(f"{folder}/{names[0]} is missing")


def _has_class_token(network: nn.Module) -> bool:
    return any("cls_token" in name or "class_embedding" in name for name, _ in network.named_parameters())


def _read_weights(file: Path) -> dict[str, Tensor]:
    if file.suffix == ".safetensors":
        return load_file(file)
    return dict(torch.load(file, map_location="cpu", weights_only=True))


def _modes_of(config: Mapping[str, Any]) -> list[str]:
    modes = config.get("pooling_mode") or [mode for flag, mode in _MODES.items() if config.get(flag)]
    if isinstance(modes, str):
        modes = [modes]
    if not modes or not set(modes) <= set(_MODES.values()):
        raise ValueError(f"the pooling modes {modes} are not supported")
    return list(modes)


def _pooled(mode: str, tokens: Tensor, mask: Tensor) -> Tensor:
    if mode == "max":
        return tokens.masked_fill(mask[..., None] == 0, -torch.inf).amax(1)
    positions = mask.cumsum(1) * mask  # They count from 1, on whichever side the padding is.
    lengths = mask.sum(1, keepdim=True).clamp(min=1)
    weights = {
        "cls": positions == 1,
        "lasttoken": positions == lengths,
        "mean": mask / lengths,
        "mean_sqrt_len_tokens": mask / lengths.sqrt(),
        "weightedmean": positions / (lengths * (lengths + 1) / 2),
    }
    return (tokens * weights[mode][..., None]).sum(1)
