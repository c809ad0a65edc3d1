"""Language models that generate with the options of transformers, and continue prompts."""

import numpy as np
import pytest
import torch
from scipy.stats import chisquare

import nashgossip as ng
from nashgossip.agents.models.neural import LanguageModel

from .test_language import GPT, LLAMA, folders, over  # noqa: F401
from .test_short_runs import SMALL, experiment  # noqa: F401


def model_of(length=8, architecture=GPT, **options):
    return LanguageModel(over(length), model={**architecture, "initializer_range": 0.3}, **options)


def drawn(model, n=6, seed=0):
    return model.generate(n, np.random.default_rng(seed))


def first_byte_probabilities(model):
    with torch.no_grad():
        return model.network(input_ids=torch.zeros((1, 1), dtype=torch.int64)).logits[0, 0].double().softmax(0).numpy()


def with_fixed_logits(logits):
    """Returns a network that gives these logits after any text."""
    settings = {**GPT, "vocab_size": len(logits), "tie_word_embeddings": False}
    network = LanguageModel(over(1), model=settings).network
    with torch.no_grad():
        network.transformer.ln_f.weight.zero_()
        network.transformer.ln_f.bias.fill_(1 / 16)
        network.lm_head.weight.copy_(logits[:, None].expand(-1, 16))
    return network


def uniform_over(tokens):
    return with_fixed_logits(torch.full((256,), -1e4).index_fill(0, torch.tensor(list(tokens)), -20.0))


@pytest.mark.parametrize("prompts", [None, ["z", "yyy"]])
@pytest.mark.parametrize("generation", [{"repetition_penalty": 3.0}, {"no_repeat_ngram_size": 1}])
def test_the_start_token_is_no_repetition_of_the_end(generation, prompts):
    model = LanguageModel(over(8), model=uniform_over(b"\0abc"), generation=generation, prompts=prompts)
    texts = drawn(model, 100).texts()
    assert all(len(set(text)) == len(text) for text in texts)
    assert chisquare(np.bincount([len(text) for text in texts], minlength=4)).pvalue > 0.001


def test_a_text_ends_at_any_end_token_of_the_model():
    network = uniform_over(b"a\n")
    network.generation_config.eos_token_id = [0, ord("\n")]
    texts = drawn(LanguageModel(over(8), model=network), 20).texts()
    assert set("".join(texts)) == {"a"}
    assert "" in texts


def test_the_end_token_of_another_tokenizer_ends_no_text():
    network = uniform_over([2])
    network.generation_config.eos_token_id = 2
    assert drawn(LanguageModel(over(3), model=network), 1).texts() == ["\2\2\2"]


@pytest.mark.parametrize("stops", ["..", ["..", "x"]])
def test_a_text_ends_after_its_first_stop_string(stops):
    model = LanguageModel(over(60), model=uniform_over(b"a."), generation={"stop_strings": stops})
    assert all(text.index("..") == len(text) - 2 for text in drawn(model, 20).texts())


def test_an_option_of_none_has_its_default():
    plain, unset = model_of(), model_of(generation={"top_k": None, "max_new_tokens": None})
    assert drawn(plain) == drawn(unset)


@pytest.mark.parametrize("sampler", ["gumbel", "cumulative"])
def test_temperature_and_top_p_apply_to_both_samplers(sampler):
    logits = torch.full((256,), -1e4)
    logits[1:4] = torch.tensor([3.0, 2.0, 1.0]).log()
    options = {"temperature": 0.5, "top_p": 0.9, "sampler": sampler, "chunk": 1300}
    rows = drawn(LanguageModel(over(1), model=with_fixed_logits(logits), **options), 1300)
    counts = np.bincount(rows["text"][:, 0])
    assert chisquare(counts[1:], [900, 400]).pvalue > 0.001


def test_texts_that_leave_the_batch_do_not_change_the_others():
    model = model_of(12, LLAMA, sampler="cumulative", prompts=["a", "long"], public_prompts=True)
    model.network.lm_head.register_forward_hook(lambda _, __, logits: logits + 5.0 * (torch.arange(256) == 0))
    rows = model.draw(30, torch.Generator().manual_seed(1))["text"].tolist()
    assert len({row.count(0) for row in rows}) > 5
    stream = torch.Generator().manual_seed(1)
    levels = torch.cat([torch.rand((30, 1), dtype=torch.float64, generator=stream) for _ in range(12)], 1)
    for row, own in zip(rows, levels, strict=True):
        start = 1 if row[0] == ord("a") else 4
        ends = model.network(input_ids=torch.tensor([[0, *row[:-1]]])).logits[0, start:].double().softmax(1).cumsum(1)
        expected = torch.searchsorted(ends, own[: len(ends), None])[:, 0]
        assert row[start:] == (expected * (expected != 0).cumprod(0)).tolist()


def test_top_k_samples_the_likeliest_tokens_in_proportion():
    model = model_of(1, generation={"top_k": 3}, temperature=0.5, chunk=1000)
    p = first_byte_probabilities(model) ** 2
    best = p.argsort()[-3:]
    counts = np.bincount(drawn(model, 1000)["text"][:, 0], minlength=256)[best]
    assert chisquare(counts, 1000 * p[best] / p[best].sum()).pvalue > 0.001


def test_min_p_alone_decides_which_tokens_remain():
    model = model_of(1, generation={"min_p": 0.02}, chunk=2000)
    p = first_byte_probabilities(model)
    seen = np.unique(drawn(model, 2000)["text"])
    assert len(seen) > 50
    assert p[seen].min() >= 0.02 * p.max()


def test_beams_find_a_likelier_text_than_greedy_decoding():
    greedy, beams = (model_of(2, generation=one) for one in ({"do_sample": False}, {"num_beams": 100}))
    assert len(np.unique(drawn(beams, 2)["text"], axis=0)) == 1
    assert beams.log_density(drawn(beams, 1)) > greedy.log_density(drawn(greedy, 1))


@pytest.mark.parametrize("lora", [None, 2])
def test_texts_depend_on_the_seed_alone(lora):
    model = model_of(architecture=LLAMA, generation={"top_k": 20}, lora=lora)
    before = torch.random.get_rng_state()
    first, again, other = (drawn(model, seed=seed)["text"] for seed in (0, 0, 1))
    assert np.array_equal(first, again)
    assert not np.array_equal(first, other)
    assert torch.equal(before, torch.random.get_rng_state())


def test_a_row_holds_its_prompt_only_if_prompts_are_public(folders):  # noqa: F811
    prompts = ["the cat", "a dog ran to", "é"]
    for folder in folders:
        options = {"model": folder, "prompts": prompts, "generation": {"do_sample": False, "max_new_tokens": 4}}
        private = drawn(LanguageModel(over(40), **options)).texts()
        public = drawn(LanguageModel(over(40), **options, public_prompts=True)).texts()
        used = [whole.removesuffix(rest) for whole, rest in zip(public, private, strict=True)]
        assert sorted(used) == sorted(2 * prompts)
        assert drawn(LanguageModel(over(40), **options, chunk=1)).texts() == private  # Padding changes nothing.


def test_the_settings_of_the_model_itself_are_ignored():
    network = model_of().network
    network.generation_config.update(do_sample=True, min_p=1.0)
    model = LanguageModel(over(8), model=network, prompts=["a"])
    assert len(np.unique(drawn(model)["text"], axis=0)) > 1
    assert network.generation_config.min_p == 1.0


@pytest.mark.parametrize(
    ("options", "named"),
    [
        ({"generation": {"top_kk": 5}}, "top_kk"),
        ({"generation": {"max_time": 1.0}}, "max_time"),
        ({"generation": {"top_k": -1}}, "top_k"),
        ({"generation": {"num_beams": 2, "min_p": 0.1}}, "min_p"),
        ({"generation": {"max_new_tokens": 64}}, "63 new tokens"),
        ({"generation": "top_k"}, "generation"),
        ({"prompts": "one"}, "prompts"),
        ({"prompts": []}, "prompts"),
        ({"prompts": ["a" * 63]}, "context"),
        ({"prompts": ["a"], "public_prompts": "no"}, "public_prompts"),
    ],
)
def test_invalid_options_are_refused(options, named):
    with pytest.raises(ValueError, match=named):
        model_of(**options)


def test_an_unknown_option_is_refused_before_play(experiment, tmp_path):  # noqa: F811
    with pytest.raises(ValueError, match="top_kk"):
        ng.run_experiment(experiment, {"model.options.generation.top_kk": 5}, out=tmp_path / "run")
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize("runner", ["virtual", pytest.param("ray", marks=pytest.mark.slow)])
def test_all_engines_generate_the_same_texts(runner, experiment, tmp_path):  # noqa: F811
    settings = SMALL | {"model.options.generation.top_k": 5, "model.options.prompts": ["the", "ein H"], "play.moves": 2}
    runs = [
        ng.run_experiment(experiment, settings | {"play.runner": name, "play.mode": "synchronous"}, out=tmp_path / name)
        for name in ("rounds", runner)
    ]
    assert runs[0].frame("scores").equals(runs[1].frame("scores"))
    assert ng.generate(runs[0], rows=5).table().equals(ng.generate(runs[1], rows=5).table())
