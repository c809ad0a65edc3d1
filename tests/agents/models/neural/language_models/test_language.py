"""Language models as players: exact densities and draws, adapters, tokenizers, and what is refused."""

from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import numpy as np
import pytest
import torch
from scipy.stats import chisquare

from nashgossip.agents import Source, check_model
from nashgossip.agents.models.neural import LanguageModel, MemoryLimitError, PretrainedError
from nashgossip.agents.models.neural.language_models import language_memory
from nashgossip.agents.models.neural.language_models.language import train_language_model
from nashgossip.games import Privacy, Space, SpaceError, Variable
from nashgossip.games.metadata.texts import decode_texts, encode_texts, text_variable
from nashgossip.games.model_traits import ModelFactory
from nashgossip.games.privacy import PrivacyError

pytest.importorskip("transformers")

GPT = {"model_type": "gpt2", "n_embd": 16, "n_layer": 1, "n_head": 2, "n_positions": 64}
LLAMA = {
    "model_type": "llama",
    "hidden_size": 32,
    "intermediate_size": 64,
    "num_hidden_layers": 1,
    "num_attention_heads": 2,
    "max_position_embeddings": 64,
}
TEXTS = ["the cat sat on the mat", "a dog ran to the cat", "the mat is red", "a cat and a dog"] * 10


def over(length: int) -> Space:
    return Space((text_variable(length),))


def batch_of(texts: list[str], length: int = 24) -> Any:
    return over(length).batch({"text": encode_texts(texts, length)})


@pytest.fixture(scope="module")
def folders(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """Two models with tokenizers of their own, saved as transformers does."""
    place = tmp_path_factory.mktemp("models")
    return tuple(  # type: ignore[return-value]
        train_language_model(batch_of(TEXTS), place / kind["model_type"], architecture=kind, vocabulary=size, steps=40)
        for kind, size in ((GPT, 270), (LLAMA, 300))
    )


def of_two_bytes(**options: Any) -> LanguageModel:
    return LanguageModel(over(2), model={**GPT, "initializer_range": 1.0}, chunk=4000, **options)


@pytest.fixture(scope="module")
def all_texts() -> tuple[Any, Any]:
    """All texts of up to two bytes, and their probabilities, which do not depend on the sampler."""
    first, second = np.divmod(np.arange(256 * 256), 256)
    possible = (first > 0) | (second == 0)  # behind its end a text has zeros alone
    rows = over(2).batch({"text": np.stack([first, second], 1)[possible]})
    return rows, np.exp(of_two_bytes().log_density(rows))


@pytest.mark.parametrize("sampler", ["gumbel", "cumulative"])
def test_the_probabilities_of_all_texts_sum_to_one_and_draws_follow_them(sampler: str, all_texts: Any) -> None:
    rows, p = all_texts
    assert p.sum() == pytest.approx(1.0, abs=1e-4)
    drawn = of_two_bytes(sampler=sampler).generate(4000, np.random.default_rng(0))["text"]
    expected = np.bincount(rows["text"][:, 0], p, 256) * 4000
    counts = np.bincount(drawn[:, 0], minlength=256)
    many = expected > 5
    seen, told = ([*x[many], x[~many].sum()] for x in (counts, expected))
    assert chisquare(seen, np.array(told) * sum(seen) / sum(told)).pvalue > 1e-3


@pytest.mark.slow
def test_it_plays_by_the_protocol() -> None:
    def make() -> LanguageModel:
        return LanguageModel(over(12), model=GPT, steps=20, rate=0.05)

    assert "resumes" in check_model(make, rows=100, learn_calls=2)


@pytest.mark.slow
def test_players_with_other_tokenizers_learn_from_each_other(folders: tuple[Path, Path]) -> None:
    speaker, listener = (LanguageModel(over(24), model=folder, rate=0.01, steps=60) for folder in folders)
    said = batch_of(["zebra zoo"] * 20)
    speaker.learn([Source(said, 1.0, own=True)], np.random.default_rng(0))
    heard = speaker.generate(40, np.random.default_rng(1))
    assert "zebra" in " ".join(decode_texts(heard["text"]))
    before = listener.log_density(said).mean()
    listener.learn([Source(heard, 1.0)], np.random.default_rng(2))
    assert listener.log_density(said).mean() > before + 5


@pytest.mark.slow
def test_adapters_alone_are_learned_and_kept(folders: tuple[Path, Path]) -> None:
    def make() -> LanguageModel:
        return LanguageModel(over(24), model=folders[1], lora=2, steps=5)

    model, other = make(), make()
    base = {name: p.clone() for name, p in model.network.named_parameters() if "lora" not in name}
    model.learn([Source(batch_of(TEXTS), 1.0, own=True)], np.random.default_rng(0))
    assert all(torch.equal(p, base[name]) for name, p in model.network.named_parameters() if name in base)
    state = model.state()
    assert all("lora" in name for name in state["module"])
    other.load(state)
    assert other.generate(5, np.random.default_rng(1)) == model.generate(5, np.random.default_rng(1))


def test_likely_tokens_alone_are_said_where_that_is_asked(folders: tuple[Path, Path]) -> None:
    common: dict[str, Any] = {"model": folders[1]}
    plain, cold, narrow = (
        LanguageModel(over(24), **common, **asked) for asked in ({}, {"temperature": 0.3}, {"top_p": 0.3})
    )
    levels = [plain.log_density(m.generate(100, np.random.default_rng(0))).mean() for m in (plain, cold, narrow)]
    assert levels[0] + 2 < min(levels[1:])


@pytest.mark.slow
def test_half_precision_resumes_exactly(folders: tuple[Path, Path]) -> None:
    models = [LanguageModel(over(24), model=folders[1], precision="bfloat16", steps=3, rate=2e-5) for _ in range(2)]
    sources = [Source(batch_of(TEXTS), 1.0)]
    models[0].learn(sources, np.random.default_rng(0))
    models[1].load(models[0].state())
    for model in models:
        model.learn(sources, np.random.default_rng(1))
    assert all(map(torch.equal, models[0].network.parameters(), models[1].network.parameters(), strict=True))
    assert models[0].generate(5, np.random.default_rng(1)) == models[1].generate(5, np.random.default_rng(1))


@pytest.mark.slow_after(1)
@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
@pytest.mark.parametrize("lora", [None, 2, {"r": 2, "bias": "all", "modules_to_save": ["ln_f"]}])
def test_half_precision_keeps_small_updates(lora: Any, folders: tuple[Path, Path]) -> None:
    updates, computed = [], set()
    for precision in ("float32", "bfloat16"):
        model = LanguageModel(over(24), model=folders[0], precision=precision, lora=lora, rate=2e-5, steps=4, batch=4)
        before = model.get_parameters()
        computed.clear()
        model.network.get_output_embeddings().register_forward_hook(lambda _, __, logits: computed.add(logits.dtype))
        model.learn([Source(batch_of(TEXTS), 1.0)], np.random.default_rng(0))
        updates.append({name: now - before[name] for name, now in model.get_parameters().items()})
    full, half = updates
    for name in (name for name in full if full[name].any()):  # each update is nearer to that of float32 than to none
        assert np.linalg.norm(half[name] - full[name]) < np.linalg.norm(half[name]), name
    model.generate(2, np.random.default_rng(0))
    assert computed == {torch.bfloat16}
    if lora == 2:
        assert {p.dtype for p in model.network.parameters() if not p.requires_grad} == {torch.bfloat16}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("lora", "gigabytes"), [(None, (16_000, 16_000)), (8, (4000, 2000))])
def test_memory_estimate_halves_for_frozen_weights_only(lora: Any, gigabytes: tuple[int, int]) -> None:
    huge = {"model_type": "gpt2", "n_embd": 1000, "n_head": 1, "n_layer": 1, "n_positions": 10**9}
    for precision, needed in zip(("float32", "bfloat16"), gigabytes, strict=True):
        with pytest.raises(MemoryLimitError, match=rf"million parameters takes at least {needed:,}\.\d GB"):
            LanguageModel(over(24), model=huge, lora=lora, precision=precision)


def test_texts_that_exceed_the_context_are_counted_and_refused() -> None:
    own = [Source(batch_of(["a" * 20, "b"], 24), 1.0, own=True)]
    short = {**GPT, "n_positions": 10}
    with pytest.raises(
        ValueError, match=r"1 of 2 texts have up to 21 tokens, and the model's context holds 9;.*cut: true"
    ):
        LanguageModel(over(24), model=short).learn(own, np.random.default_rng(0))
    model = LanguageModel(over(24), model=short, cut=True, steps=1)
    model.learn(own, np.random.default_rng(0))
    assert (model.generate(5, np.random.default_rng(0))["text"] != 0).sum(1).max() <= 9


def test_a_tokenizer_that_cannot_write_what_it_reads_is_refused(folders: tuple[Path, Path], tmp_path: Path) -> None:
    from tokenizers import normalizers
    from transformers import AutoTokenizer

    lower = AutoTokenizer.from_pretrained(folders[0])
    lower.backend_tokenizer.normalizer = normalizers.Lowercase()
    lower.save_pretrained(tmp_path)
    model = LanguageModel(over(24), model=LLAMA, tokenizer=tmp_path)
    with pytest.raises(PretrainedError, match="1 of 2 texts come back changed, such as 'The Cat' as 'the cat'"):
        model.learn([Source(batch_of(["The Cat", "a dog"]), 1.0, own=True)], np.random.default_rng(0))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("kind", ["bert", "t5"])
def test_a_model_that_is_no_causal_one_is_refused(folders: tuple[Path, Path], tmp_path: Path, kind: str) -> None:
    import transformers

    small = {"vocab_size": 300, "num_hidden_layers": 1, "num_attention_heads": 2}
    if kind == "bert":
        config = transformers.BertConfig(hidden_size=16, intermediate_size=16, **small)
        transformers.BertForMaskedLM(config).save_pretrained(tmp_path)
    else:
        config = transformers.T5Config(d_model=16, d_ff=16, d_kv=8, num_layers=1, num_heads=2, vocab_size=300)
        transformers.T5ForConditionalGeneration(config).save_pretrained(tmp_path)
    with pytest.raises(PretrainedError, match="is not a causal language model|Unrecognized configuration class"):
        LanguageModel(over(24), model=tmp_path, tokenizer=folders[0])


def test_what_cannot_be_loaded_says_both_ways_round_the_hub(tmp_path: Path) -> None:
    with pytest.raises(PretrainedError, match=r"Either name a folder that save_pretrained wrote, or .*HF_HOME"):
        LanguageModel(over(24), model="nobody/nothing")
    with pytest.raises(PretrainedError, match="the folder has none"):
        LanguageModel(over(24), model=tmp_path)


def test_memory_that_runs_out_names_what_to_reduce(monkeypatch: pytest.MonkeyPatch) -> None:
    model = LanguageModel(over(24), model=GPT)

    def exhausted(*_: Any, **__: Any) -> None:
        raise torch.OutOfMemoryError("CUDA out of memory")

    monkeypatch.setattr(model.network, "forward", exhausted)
    with pytest.raises(MemoryLimitError, match=r"option chunk, or the length of texts \(data.options.length\)"):
        model.generate(3, np.random.default_rng(0))
    with pytest.raises(MemoryLimitError, match=r"model chunk"):
        model.learn([Source(batch_of(TEXTS), 1.0)], np.random.default_rng(0))


def test_places_for_tokens_that_do_not_exist_are_never_said(folders: tuple[Path, Path]) -> None:
    wide = {**GPT, "vocab_size": 400, "initializer_range": 1.0}
    made = LanguageModel(over(24), model=wide, tokenizer=folders[0]).generate(50, np.random.default_rng(0))
    assert len(made) == 50


def test_other_variables_and_numbers_out_of_range_are_refused() -> None:
    with pytest.raises(SpaceError, match="over one text, the space has x"):
        LanguageModel(Space((Variable("x", "real"),)), model=GPT)
    with pytest.raises(ValueError, match="temperature is 0 and top_p 1.0, expected above 0"):
        LanguageModel(over(4), model=GPT, temperature=0)
    with pytest.raises(ValueError, match="precision.*float8"):
        LanguageModel(over(4), model=GPT, precision="float8")


@pytest.mark.slow
def test_a_model_that_the_machine_cannot_hold_is_refused_at_once() -> None:
    with pytest.raises(MemoryLimitError, match=r"million parameters takes at least [\d,.]+ GB .*; use a smaller model"):
        LanguageModel(over(24), model={"model_type": "gpt2", "n_embd": 12000, "n_layer": 100})


def test_parameters_in_half_precision_can_be_exchanged() -> None:
    first, second = (of_two_bytes(precision="bfloat16", seed=seed) for seed in (0, 1))
    second.set_parameters(first.get_parameters())
    assert all(map(torch.equal, first.network.parameters(), second.network.parameters(), strict=True))


@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
@pytest.mark.parametrize("lora", [None, 2])
def test_each_trained_parameter_is_exchanged_once(lora: int | None) -> None:
    model = LanguageModel(over(4), model=GPT, lora=lora)
    assert model.network.get_input_embeddings().weight is model.network.get_output_embeddings().weight
    trained = sum(p.numel() for p in model.network.parameters() if p.requires_grad)
    assert sum(values.size for values in model.get_parameters().values()) == trained
    assert lora is None or trained == 2 * (16 + 48)


def test_only_a_finite_budget_of_privacy_is_refused() -> None:
    with pytest.raises(PrivacyError, match="a language model cannot learn with a privacy budget"):
        LanguageModel(over(4), model=GPT, privacy=Privacy(epsilon=1.0, seed=0))
    assert LanguageModel(over(4), model=GPT, privacy=Privacy(epsilon=float("inf"))).accountant is None


@pytest.mark.slow
def test_memory_guard_counts_activations_and_the_other_models_of_the_process(monkeypatch: pytest.MonkeyPatch) -> None:
    short, long = (batch_of([text], 24) for text in ("ab", "a" * 23))
    first, second, third = (LanguageModel(over(24), model=GPT, steps=1) for _ in range(3))
    few, many = first._memory([short]), first._memory([long])
    assert many.activations == 8 * few.activations > 0  # 24 tokens and 3, with the end of the text
    assert few.kept == few.step == 16 * sum(p.numel() for p in first.network.parameters())
    monkeypatch.setattr(language_memory, "_LIVE", WeakKeyDictionary())
    monkeypatch.setattr(language_memory, "memory_limit", lambda: few.peak)
    with pytest.raises(MemoryLimitError, match=r"in its process, and this machine or job has 0.\d GB; reduce the"):
        first.learn([Source(long, 1.0)], np.random.default_rng(0))
    second.learn([Source(short, 1.0)], np.random.default_rng(0))
    with pytest.raises(MemoryLimitError, match="including any other language models in its process"):
        third.learn([Source(short, 1.0)], np.random.default_rng(0))


def test_model_that_the_driver_inspects_needs_room_for_its_weights_only(monkeypatch: pytest.MonkeyPatch) -> None:
    count = sum(p.numel() for p in LanguageModel(over(24), model=GPT).network.parameters())
    monkeypatch.setattr(language_memory, "_LIVE", WeakKeyDictionary())
    monkeypatch.setattr(language_memory, "memory_limit", lambda: language_memory.PROCESS_BYTES + 4 * count)
    factory = ModelFactory(lambda: LanguageModel(over(24), model=GPT, device="cpu"))
    assert factory.traits.space == over(24)
    with pytest.raises(MemoryLimitError):
        factory()


@pytest.mark.parametrize(
    ("text", "has_ended"), [("the cat", True), ("the cat sat on", False), ("кот", True), ("a собака", False)]
)
def test_a_cut_text_has_no_end_token(folders, text, has_ended):
    model = LanguageModel(over(9), model=folders[0])
    rows = batch_of([text], 9)
    (tokens,) = model._tokens.read(rows["text"])
    assert (tokens[-1] == model._tokens.end) == has_ended
    logs = model.byte_log_density(rows)
    assert np.isfinite(logs[0, -1]) == has_ended
    assert np.nansum(logs) == pytest.approx(model.log_density(rows)[0])
