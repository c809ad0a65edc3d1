"""Pretrained encoders pool their tokens as their networks were trained to."""

import json

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from nashgossip.agents.models.neural.pooling import SentencePooling, image_features

SIZES = {"hidden_size": 8, "num_hidden_layers": 1, "num_attention_heads": 1, "intermediate_size": 8}


def write_modules(folder, **configs):
    for kind, config in configs.items():
        (folder / kind).mkdir()
        (folder / kind / "config.json").write_text(json.dumps(config))
    modules = [{"type": f"sentence_transformers.models.{kind}", "path": kind} for kind in configs]
    (folder / "modules.json").write_text(json.dumps(modules))


def pooled(folder):
    """Pools the tokens 1, 5, 4, 2, with padding on the right and on the left."""
    tokens = torch.tensor([[1.0, 5, 4, 2, 99], [99, 1, 5, 4, 2]])
    return SentencePooling(str(folder), None, None)(tokens[..., None], (tokens != 99).long()).detach().numpy()


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        ({"pooling_mode_cls_token": True, "pooling_mode_mean_tokens": False}, [1]),
        ({"pooling_mode_mean_tokens": True, "pooling_mode_max_tokens": True}, [5, 3]),
        ({"pooling_mode": "lasttoken"}, [2]),
        ({"pooling_mode": ["weightedmean", "mean_sqrt_len_tokens"]}, [3.1, 6]),
    ],
)
def test_a_sentence_is_pooled_as_its_model_declares(config, expected, tmp_path):
    write_modules(tmp_path, Pooling=config)
    np.testing.assert_allclose(pooled(tmp_path), [expected] * 2, rtol=1e-6)


@pytest.mark.parametrize(("save", "name"), [(save_file, "model.safetensors"), (torch.save, "pytorch_model.bin")])
def test_a_dense_layer_follows_the_pooling(save, name, tmp_path):
    dense = {"in_features": 1, "out_features": 1, "bias": True, "activation_function": "torch.nn.Tanh"}
    write_modules(tmp_path, Pooling={"pooling_mode": "mean"}, Dense=dense)
    with pytest.raises(ValueError, match="Dense/model.safetensors is missing"):
        pooled(tmp_path)
    save({"linear.weight": torch.tensor([[0.5]]), "linear.bias": torch.tensor([-1.0])}, tmp_path / "Dense" / name)
    np.testing.assert_allclose(pooled(tmp_path), np.tanh(0.5), rtol=1e-6)


@pytest.mark.parametrize(
    "modules", [{"LSTM": {}}, {"Pooling": {"pooling_mode": "median"}}, {"Dense": {"activation_function": "own.F"}}]
)
def test_an_unknown_module_is_refused(modules, tmp_path):
    write_modules(tmp_path, **modules)
    with pytest.raises(ValueError, match="not supported"):
        pooled(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "sizes", "expected"),
    [
        ("ViT", SIZES, "first"),
        ("Dinov2", SIZES, "first"),
        ("CLIPVision", SIZES, "first"),
        ("SiglipVision", SIZES, "pooled"),
        ("IJepa", SIZES, "mean"),
        ("Swin", {"embed_dim": 8, "depths": [1], "num_heads": [1], "window_size": 2}, "mean"),
    ],
)
def test_the_first_token_of_an_image_is_taken_only_if_it_is_a_class_token(name, sizes, expected):
    transformers = pytest.importorskip("transformers")
    torch.manual_seed(0)
    config = getattr(transformers, f"{name}Config")(image_size=8, patch_size=2, **sizes)
    network = getattr(transformers, f"{name}Model")(config).eval()
    pixels = torch.rand(2, 3, 8, 8)
    output = network(pixel_values=pixels)
    tokens = output.last_hidden_state
    features = {"first": tokens[:, 0], "mean": tokens.mean(1), "pooled": output.pooler_output}
    torch.testing.assert_close(image_features(network, pixels), features[expected])
    torch.testing.assert_close(image_features(network, pixels, "cls"), features["first"])
