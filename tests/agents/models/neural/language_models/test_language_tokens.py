"""Tokenizers with special, unknown and additional tokens, and the folders that hold them."""

import json

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.neural import LanguageModel, PretrainedError
from nashgossip.agents.models.neural.encoders import ImageNetwork, SentenceNetwork
from nashgossip.agents.models.neural.pretrained import PretrainedFeatures

from .test_language import GPT, TEXTS, batch_of, over

transformers = pytest.importorskip("transformers")
tokenizers = pytest.importorskip("tokenizers")

pytestmark = pytest.mark.filterwarnings("ignore:fan_in_fan_out")


def saved_model(folder, pieces=None):
    pieces = pieces or tokenizers.ByteLevelBPETokenizer()
    pieces.train_from_iterator(TEXTS, 280, show_progress=False, special_tokens=["</s>", "<unk>"])
    backend = tokenizers.Tokenizer.from_str(pieces.to_str())
    tokenizer = transformers.PreTrainedTokenizerFast(tokenizer_object=backend, eos_token="</s>", unk_token="<unk>")
    tokenizer.save_pretrained(f"{folder}-tokenizer")
    LanguageModel(over(24), model=GPT, tokenizer=f"{folder}-tokenizer").save(folder)
    return tokenizer


def learn(model, texts):
    model.learn([Source(batch_of(texts), 1.0, own=True)], np.random.default_rng(0))


@pytest.mark.parametrize("text", ["a <unk> cat", "a cat</s>"])
def test_the_name_of_a_special_token_is_text_except_in_a_prompt(text, tmp_path):
    tokenizer = saved_model(tmp_path)
    model = LanguageModel(over(24), model=tmp_path, steps=1)
    learn(model, [text])
    tokens = model._tokens
    assert tokenizer.decode(tokens.read(batch_of([text])["text"])[0], skip_special_tokens=True) == text
    assert tokens.read_prompt(text) == tokenizer.encode(text)


@pytest.mark.parametrize("unknown", ["<unk>", None])
@pytest.mark.parametrize("text", ["的一是不了人我在", "a cat 的一", "的一 cat"])
def test_lost_bytes_are_scored_as_uniform_guesses(text, unknown, tmp_path):
    saved_model(tmp_path, tokenizers.SentencePieceBPETokenizer(unk_token=unknown, fuse_unk=True))
    (logs,) = LanguageModel(over(24), model=tmp_path).byte_log_density(batch_of([text]))
    assert np.isfinite(logs[:-1]).sum() == len(text.encode())
    assert np.nansum(logs) <= -np.log(256) * sum(byte > 127 for byte in text.encode())


def test_a_model_may_lack_special_tokens_but_no_others(tmp_path):
    tokenizer = saved_model(tmp_path)
    tokenizer.add_special_tokens({"pad_token": "<pad>"})
    tokenizer.save_pretrained(tmp_path)
    model = LanguageModel(over(24), model=tmp_path, steps=1)
    learn(model, ["a <pad>"])
    assert len(model.generate(3, np.random.default_rng(0))) == 3
    tokenizer.add_tokens(["zebra"])
    tokenizer.save_pretrained(tmp_path)
    with pytest.raises(PretrainedError, match=f"at least the {len(tokenizer)} of its tokenizer"):
        LanguageModel(over(24), model=tmp_path)


@pytest.mark.parametrize("lora", [None, 2])
@pytest.mark.parametrize("has_tokenizer", [False, True])
def test_a_saved_model_gives_the_same_scores(has_tokenizer, lora, tmp_path):
    saved_model(tmp_path / "base")
    model = LanguageModel(over(24), model=tmp_path / "base" if has_tokenizer else GPT, lora=lora, steps=2, rate=0.1)
    learn(model, TEXTS)
    model.save(tmp_path / "saved")
    rows = batch_of(TEXTS[:4])
    loaded = LanguageModel(over(24), model=tmp_path / "saved")
    np.testing.assert_allclose(loaded.log_density(rows), model.log_density(rows), rtol=1e-5)


def test_saving_replaces_only_its_own_files(tmp_path):
    model = LanguageModel(over(24), model=GPT)
    for _ in range(2):
        model.save(tmp_path)
    (tmp_path / "config.json").write_text("mine")
    before = {file: file.read_bytes() for file in tmp_path.iterdir()}
    with pytest.raises(ValueError, match=r"config\.json exists already"):
        model.save(tmp_path)
    assert {file: file.read_bytes() for file in tmp_path.iterdir()} == before


def test_a_folder_without_its_tokenizer_is_refused(tmp_path):
    saved_model(tmp_path)
    for file in tmp_path.glob("tokenizer*"):
        file.unlink()
    with pytest.raises(PretrainedError, match="tokenizer"):
        LanguageModel(over(24), model=tmp_path)


@pytest.mark.parametrize(
    "load",
    [
        lambda folder: LanguageModel(over(24), model=folder),
        lambda folder: LanguageModel(over(24), model=GPT, tokenizer=folder / "tokens"),
        lambda folder: SentenceNetwork(str(folder), None, 8),
        lambda folder: ImageNetwork(str(folder), None),
        PretrainedFeatures,
    ],
)
def test_nobody_is_asked_to_run_the_code_of_a_model(load, tmp_path, monkeypatch):
    questions = []
    monkeypatch.setattr("builtins.input", lambda question: questions.append(question) or "n")
    classes = dict.fromkeys(["AutoConfig", "AutoModel", "AutoModelForCausalLM", "AutoImageProcessor"], "own.Own")
    config = {"model_type": "own", "vocab_size": 256, "auto_map": classes | {"AutoTokenizer": ["own.Own", None]}}
    (tmp_path / "tokens").mkdir()
    for name in ("config.json", "preprocessor_config.json", "tokens/tokenizer_config.json"):
        (tmp_path / name).write_text(json.dumps(config))
    with pytest.raises(PretrainedError):
        load(tmp_path)
    assert not questions
