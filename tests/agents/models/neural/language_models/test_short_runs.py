"""Models of transformers as the kind of a player."""

import runpy
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

import nashgossip as ng
from nashgossip.agents.models.neural import LanguageModel, PretrainedError
from nashgossip.games import Space
from nashgossip.games.metadata.texts import text_variable
from nashgossip.runners import load_experiment, read_run
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.model.kinds import find_kind
from nashgossip.topology import UnknownNameError

from .....conftest import missing_data

transformers = pytest.importorskip("transformers")


SMALL = {"play.samples": 20, "play.measure": 20, "model.options.steps": 3}


def new_gpt(vocab_size=256):
    config = transformers.GPT2Config(
        vocab_size=vocab_size, n_embd=16, n_layer=1, n_head=2, n_positions=32, bos_token_id=0, eos_token_id=0
    )
    with torch.random.fork_rng():
        torch.manual_seed(0)
        return transformers.GPT2LMHeadModel(config)


@pytest.fixture
def experiment(tmp_path):
    rng = np.random.default_rng(0)
    words = {"a": ["the", "cat", "sat"], "b": ["ein", "Hund", "lief"]}
    rows = [(" ".join(rng.choice(some, 2)), site) for site, some in words.items() for _ in range(40)]
    pd.DataFrame(rows, columns=["text", "site"]).to_csv(tmp_path / "texts.csv", index=False)
    data = {"source": "text", "file": str(tmp_path / "texts.csv"), "player": "site", "options": {"length": 12}}
    return {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data, "model": {"kind": new_gpt()}}


def test_a_path_or_a_saved_model_is_a_language_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("base", "trees"):
        new_gpt().save_pretrained(folder)
    for name in ("EleutherAI/pythia-14m", "base", "./trees", "a/b/c", str(tmp_path / "base")):
        assert find_kind(name).defaults == {"model": name}
    assert not find_kind("trees").defaults
    for name in ("gpt2", "causal_lm", "my/module:Model"):
        with pytest.raises(UnknownNameError):
            find_kind(name)


def test_a_missing_model_is_named_in_the_error(experiment, tmp_path):
    with pytest.raises(Exception, match="'nobody/nothing' cannot be loaded"):
        ng.run_experiment(experiment, {"model.kind": "nobody/nothing"}, out=tmp_path / "run")


def test_steps_moves_and_messages_are_derived_unless_they_are_given(experiment):
    derived = prepare(load_experiment(experiment, {"model.options.batch": 4})).derived
    assert derived.play == {"moves": 2, "samples": 250, "measure": 250}
    assert derived.within("model", "options") == {"steps": 50, "sampler": "cumulative"}


def test_a_pretrained_model_gets_the_rate_for_fine_tuning(experiment, tmp_path):
    new_gpt().save_pretrained(tmp_path / "saved")
    for kind in ("owner/name", transformers.AutoModelForCausalLM.from_pretrained(tmp_path / "saved")):
        assert (
            prepare(load_experiment(experiment, {"model.kind": kind})).derived.within("model", "options")["rate"]
            == 5e-5
        )


@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
def test_new_weights_and_adapters_keep_the_general_rate(experiment, tmp_path):
    peft = pytest.importorskip("peft")
    new_gpt().save_pretrained(tmp_path)
    new = transformers.GPT2LMHeadModel(transformers.AutoConfig.from_pretrained(tmp_path))
    adapted = peft.get_peft_model(transformers.AutoModelForCausalLM.from_pretrained(tmp_path), peft.LoraConfig(r=2))
    for kind in (new, adapted):
        derived = prepare(load_experiment(experiment, {"model.kind": kind})).derived.within("model", "options")
        assert derived.keys() == {"steps", "batch", "sampler"}


def test_causal_lm_keeps_its_released_defaults(experiment):
    model = {"kind": "causal-lm", "options": {"model": {"model_type": "gpt2"}}}
    assert not prepare(load_experiment({**experiment, "model": model})).derived.assignments()


def test_an_object_needs_a_token_for_each_byte():
    with pytest.raises(PretrainedError, match="tokenizer"):
        LanguageModel(Space((text_variable(8),)), model=new_gpt(vocab_size=100))


def test_an_object_plays_and_stays_unchanged(experiment, tmp_path):
    run = ng.run_experiment(experiment, SMALL, out=tmp_path / "run")
    assert all(map(torch.equal, experiment["model"]["kind"].parameters(), new_gpt().parameters(), strict=True))
    scores = run.frame("scores").query("metric == 'perplexity'")
    assert sorted(scores.player + " " + scores.population) == ["a all", "a own", "b all", "b own"]
    assert (scores.gain == scores.alone - scores.score).all()
    assert "perplexity" in str(run)
    assert len(ng.generate(read_run(tmp_path / "run"), "a", rows=3).table()) == 3


@pytest.mark.slow
def test_a_run_of_an_object_resumes_exactly_in_another_process(experiment, tmp_path):
    whole = ng.run_experiment(experiment, SMALL | {"play.moves": 2}, out=tmp_path / "whole")
    ng.run_experiment(experiment, SMALL | {"play.moves": 1}, out=tmp_path / "part")
    subprocess.run([sys.executable, "-m", "nashgossip", "resume", tmp_path / "part", "--moves", "2"], check=True)
    assert read_run(tmp_path / "part").frame("scores").equals(whole.frame("scores"))


def test_the_driver_announces_the_training_of_tiny(experiment, tmp_path, monkeypatch, caplog):
    from nashgossip.agents.models.neural.language_models.language import _announce_training

    _announce_training.cache_clear()
    monkeypatch.setattr("pooch.os_cache", lambda project: tmp_path)
    (tmp_path / "language-models" / "tiny-1-version-1").mkdir(parents=True)
    for name, is_announced in (("tiny-1", False), ("tiny", True)):
        prepare(load_experiment({**experiment, "model": {"kind": "causal-lm", "options": {"model": name}}}))
        assert ("two minutes" in caplog.text) == is_announced


@pytest.mark.slow
def test_pythia_beside_ngrams_on_ray_equals_virtual(tmp_path):
    if reason := missing_data("sib200"):
        pytest.skip(reason)
    script = runpy.run_path(str(Path(__file__).parents[5] / "benchmarks" / "texts" / "beside_ngrams.py"))
    texts = script["sentences"](letters=30).groupby("language").head(100)
    short = {"play.moves": 2, "play.measurements": 2, "play.samples": 20, "play.measure": 20}
    short["model.players.english.options.steps"] = 3
    virtual, ray = (script["play"](texts, runner, tmp_path, short) for runner in script["RUNNERS"])
    assert script["are_equal"](virtual, ray)
    assert len(ray.frame("scores").query("metric == 'perplexity'")) == 3 * 2
    assert "perplexity" in (tmp_path / "ray" / "report.html").read_text("utf-8")
