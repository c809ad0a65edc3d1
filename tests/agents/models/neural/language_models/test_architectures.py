"""Models of many architectures score, sample and take adapters as they do in transformers and peft."""

import numpy as np
import pytest
import torch

from nashgossip.agents import Source
from nashgossip.agents.models.neural import LanguageModel, PretrainedError

from .test_language import batch_of, over

transformers = pytest.importorskip("transformers")
peft = pytest.importorskip("peft")

pytestmark = pytest.mark.filterwarnings("ignore:fan_in_fan_out")

SIZES = {
    "vocab_size": 256,
    "hidden_size": 32,
    "intermediate_size": 32,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "num_key_value_heads": 2,
    "max_position_embeddings": 64,
    "initializer_range": 0.2,
    "bos_token_id": 0,
    "eos_token_id": 0,
    "pad_token_id": None,
}
NOTHING = {}
HEADS = {"head_dim": 16}
EXPERTS = HEADS | {"num_experts": 2, "num_local_experts": 2, "num_experts_per_tok": 1, "moe_intermediate_size": 16}
ARCHITECTURES = {
    **dict.fromkeys(["gpt2", "llama", "olmo2", "mamba", "rwkv", "gpt_neox", "bloom", "opt", "falcon", "mpt"], NOTHING),
    **dict.fromkeys(["gpt_bigcode", "openai-gpt", "ctrl", "xglm", "biogpt", "falcon_mamba", "persimmon"], NOTHING),
    **dict.fromkeys(["mistral", "qwen2", "qwen3", "gemma", "gemma2", "gemma3_text", "phi", "phi3", "olmo"], HEADS),
    **dict.fromkeys(["granite", "cohere", "starcoder2", "stablelm", "smollm3", "nemotron", "glm", "lfm2"], HEADS),
    **dict.fromkeys(["mixtral", "qwen3_moe", "olmoe", "granitemoe", "gpt_oss", "minimax"], EXPERTS),
    "gptj": {"rotary_dim": 8},
    "codegen": {"rotary_dim": 4, "num_attention_heads": 4},
    "gpt_neo": {"attention_types": [[["global", "local"], 1]]},
    "bert": {"is_decoder": True},
    "mamba2": HEADS | {"num_heads": 4, "n_groups": 1, "state_size": 4, "chunk_size": 4},
    "bamba": {"attn_layer_indices": [1], "mamba_n_heads": 2, "mamba_d_state": 4, "mamba_chunk_size": 4},
    "jamba": EXPERTS | {"attn_layer_period": 2, "attn_layer_offset": 1, "use_mamba_kernels": False},
}
TEXTS = ["ab", "hello"]
ROWS = batch_of(TEXTS, 6)


def new_network(architecture, **settings):
    config = transformers.AutoConfig.for_model(architecture, **SIZES | settings)
    with torch.random.fork_rng():
        torch.manual_seed(0)
        return transformers.AutoModelForCausalLM.from_config(config).eval()


def trained(network, **options):
    model = LanguageModel(ROWS.space, model=network, steps=1, batch=2, rate=0.01, **options)
    model.learn([Source(ROWS, 1.0, own=True)], np.random.default_rng(0))
    return model


@torch.no_grad()
def log_density(network, text):
    ids = torch.tensor([0, *text.encode(), 0])
    return network(input_ids=ids[None, :-1], use_cache=False).logits[0].log_softmax(1).gather(1, ids[1:, None]).sum()


@torch.no_grad()
def samples(network, n, seed):
    """Samples with the random numbers of `generate`, but from passes over whole texts, as in training."""
    stream = torch.Generator().manual_seed(seed)
    ids = torch.zeros((n, 1), dtype=torch.int64)
    for _ in range(6):
        probabilities = network(input_ids=ids, use_cache=False).logits[:, -1].softmax(1)
        ids = torch.cat([ids, torch.multinomial(probabilities, 1, generator=stream)], 1)
    return ids[:, 1:] * (ids[:, 1:] != 0).cumprod(1)


@pytest.mark.slow_after(5)
@pytest.mark.parametrize("architecture", ARCHITECTURES)
def test_scores_and_samples_are_those_of_the_network_and_adapters_learn(architecture):
    network = new_network(architecture, **ARCHITECTURES[architecture])
    expected = [log_density(network, text) for text in TEXTS]
    model = LanguageModel(ROWS.space, model=network)
    np.testing.assert_allclose(model.log_density(ROWS), expected, rtol=1e-5)
    assert torch.equal(model.draw(8, torch.Generator().manual_seed(1))["text"], samples(network, 8, seed=1))
    assert trained(network, lora=8).log_density(ROWS).sum() > sum(expected) + 1e-3


def test_a_model_that_generates_from_other_positions_is_refused():
    with pytest.raises(PretrainedError, match="other probabilities"):
        LanguageModel(over(2), model=new_network("roberta", is_decoder=True, pad_token_id=1))


def test_lora_takes_the_arguments_of_peft():
    model = trained(new_network("llama"), lora={"r": 2, "task_type": "CAUSAL_LM", "target_modules": ["o_proj"]})
    assert all(".o_proj.lora_" in name for name in model.get_parameters())


@pytest.mark.parametrize("frozen", [False, True])
def test_a_model_with_adapters_trains_them(frozen):
    network = peft.get_peft_model(new_network("llama"), peft.LoraConfig(r=2, inference_mode=frozen))
    model = trained(network)
    assert all(".lora_" in name for name in model.get_parameters())
    assert model.log_density(ROWS).sum() > sum(log_density(network, text) for text in TEXTS) + 1e-3
    with pytest.raises(PretrainedError, match="`lora`"):
        trained(network, lora=2)


def test_a_model_with_merged_adapters_trains_all_weights():
    network = peft.get_peft_model(new_network("llama"), peft.LoraConfig(r=2)).merge_and_unload()
    assert trained(network).get_parameters().keys() == dict(network.named_parameters()).keys()
