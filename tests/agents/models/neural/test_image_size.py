"""The pretrained encoder `image` at a chosen size, and what it reports about its weights."""

import json
import logging
from dataclasses import replace

import numpy as np
import pytest
import torch
from safetensors.torch import load_file, save_file

from nashgossip.agents.models.neural.pretrained import load_backbone
from nashgossip.runners.experiments.sections.data.encoders import pretrained_encoder

pytestmark = pytest.mark.slow

TRANSFORMER = {"hidden_size": 8, "num_hidden_layers": 1, "num_attention_heads": 1, "intermediate_size": 8}
NETWORKS = {
    "ResNetForImageClassification": ("ConvNext", {"embedding_size": 8, "hidden_sizes": [8], "depths": [1]}),
    "ViTForImageClassification": ("ViT", TRANSFORMER),
    "Dinov2Model": ("Bit", TRANSFORMER),
    "CLIPVisionModel": ("CLIP", TRANSFORMER),
}
IMAGES = [np.eye(10), np.full((20, 50, 4), 0.5)]


@pytest.fixture
def log(caplog, monkeypatch):
    """The captured log, including that of transformers."""
    pytest.importorskip("transformers")
    monkeypatch.setattr(logging.getLogger("transformers"), "propagate", True)
    return caplog


def save(folder, name="ViTForImageClassification"):
    network = getattr(pytest.importorskip("transformers"), name)
    processor, sizes = NETWORKS[name]
    network(network.config_class(**sizes)).save_pretrained(folder)
    config = {"image_processor_type": f"{processor}ImageProcessor", "size": 224}
    (folder / "preprocessor_config.json").write_text(json.dumps(config))


def encoder(folder, size):
    return pretrained_encoder({"kind": "image", "options": {"name": str(folder), "size": size}})


def shape_seen_by(encode):
    shapes = []

    def record(module, inputs):
        if isinstance(module, torch.nn.Conv2d):
            shapes.append(inputs[0].shape)

    with torch.nn.modules.module.register_module_forward_pre_hook(record):
        assert encode(IMAGES).shape == (2, 8)
    return shapes[0]


@pytest.mark.parametrize("name", NETWORKS)
def test_the_network_sees_the_chosen_size_and_loads_quietly(name, tmp_path, log):
    save(tmp_path, name)
    assert shape_seen_by(encoder(tmp_path, 64)) == (2, 3, 64, 64)
    assert shape_seen_by(encoder(tmp_path, None)) == (2, 3, 224, 224)
    assert encoder(tmp_path, 64).version != encoder(tmp_path, None).version
    assert "UNEXPECTED" not in log.text


def test_an_unsuitable_size_is_refused(tmp_path):
    save(tmp_path)
    with pytest.raises(ValueError, match="the network fails at size 4; change or omit this option"):
        encoder(tmp_path, 4)(IMAGES)
    with pytest.raises(ValueError, match="a whole number from 1 to 1024, or null"):
        replace(encoder(tmp_path, 4), size=0)


def test_missing_and_unfit_weights_are_reported(tmp_path, log):
    save(tmp_path)
    file = tmp_path / "model.safetensors"
    weights = {name: tensor.clone() for name, tensor in load_file(file).items() if name != "vit.layernorm.bias"}
    save_file(weights, file)
    with pytest.raises(ValueError, match=r"lacks the weights layernorm\.bias"):
        load_backbone(str(tmp_path))
    save_file(weights | {"vit.layernorm.bias": torch.zeros(3)}, file)
    with pytest.raises(RuntimeError):
        load_backbone(str(tmp_path))
    assert "MISMATCH" in log.text
