"""Cached features, stored runs and studies after their encoder has changed."""

import json
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.games.data.preprocessing.encoders.encoder import _known_features
from nashgossip.runners import ExperimentError, build_game, classify, load_experiment, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.topology._support import names

torch = pytest.importorskip("torch")

OWN = "import torch\nK = 1\n@torch.no_grad()\ndef encode(texts): return [[K * len(text)] for text in texts]\n"
REPOSITORY = Path("hub/models--someone--bert")


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(names, "_TRUSTED", ["own_encoder"])
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    _known_features.cache_clear()
    define(OWN)
    pd.DataFrame({"text": ["kiwi " * k for k in range(1, 25)], "label": ["a", "b"] * 12}).to_csv("t.csv", index=False)


@pytest.fixture
def hub(tmp_path, monkeypatch):
    """An empty cache of the hub."""
    monkeypatch.setattr(pytest.importorskip("huggingface_hub.constants"), "HF_HUB_CACHE", str(tmp_path / "hub"))


def define(source):
    Path("own_encoder.py").write_text(source)
    sys.modules.pop("own_encoder", None)


def save_network(folder, seed=0):
    transformers = pytest.importorskip("transformers")
    torch.manual_seed(seed)
    sizes = {"hidden_size": 8, "num_hidden_layers": 1, "num_attention_heads": 1, "intermediate_size": 8}
    transformers.BertModel(transformers.BertConfig(vocab_size=6, **sizes)).save_pretrained(folder)
    Path(folder, "vocab.txt").write_text("[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\nkiwi\n")
    Path(folder, "modules.json").write_text('[{"type": "sentence_transformers.models.Pooling", "path": "pool"}]')
    Path(folder, "pool").mkdir()
    Path(folder, "pool/config.json").write_text('{"pooling_mode": "cls"}')


def publish(number):
    commit = str(number) * 40
    save_network(REPOSITORY / "snapshots" / commit, number)
    (REPOSITORY / "refs").mkdir(exist_ok=True)
    (REPOSITORY / "refs" / "main").write_text(commit)
    return REPOSITORY / "snapshots" / commit


def content(encoder="own_encoder:encode"):
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "text", "file": "t.csv", "label": "label", "holdout": 0, "encoders": {"text": encoder}},
        "model": {"kind": "naive-bayes"},
        "play": {"runner": "rounds", "moves": 1, "samples": 20, "measure": 0},
    }


def sentence(name, **options):
    return content({"kind": "sentence", "options": {"name": name, **options}})


def features(experiment):
    return build_game(load_experiment(experiment)).specs[0].parts[0]["text"].tolist()


def resume():
    return CliRunner().invoke(app, ["resume", "run", "--moves", "2"])


def test_a_decorated_encoder_is_called_again_only_after_an_edit(capsys):
    first = features(content())
    assert "encoding text" in capsys.readouterr().err
    define(OWN)
    assert features(content()) == first
    assert "encoding text" not in capsys.readouterr().err
    define(OWN.replace("K *", "2 *"))
    np.testing.assert_array_equal(features(content()), 2 * np.array(first))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("of_players", [False, True])
def test_a_run_notices_its_edited_encoder(of_players, caplog):
    plan = content()
    if of_players:
        own = {key: plan["data"].pop(key) for key in ("source", "file", "encoders")}
        plan["data"]["players"] = {"0": own, "1": own}
    run_experiment(plan, out="run")
    define(OWN + "# A comment.")
    classify("run", "t.csv", player=0)
    define(OWN)
    classify("run", "t.csv", player=0)
    assert "own_encoder" not in caplog.text
    sys.modules["own_encoder"].K = 2
    with pytest.raises(ExperimentError, match="own_encoder:encode .* has changed"):
        classify("run", "t.csv", player=0)
    define(OWN.replace("K = 1", "K = 2"))
    with pytest.raises(ExperimentError, match=r"own_encoder:encode of data\..*text has changed since run was played"):
        classify("run", "t.csv", player=0)
    assert resume().exit_code == 2
    Path("run/encoders.json").write_text("[")
    with pytest.raises(ExperimentError, match="encoders.json is damaged"):
        classify("run", "t.csv", player=0)
    Path("run/encoders.json").write_text("{}")
    classify("run", "t.csv", player=0)


def test_an_encoder_that_cannot_be_checked_is_reported(caplog):
    define(OWN + "encode.stream = (k for k in [])")
    run_experiment(content(), out="run")
    classify("run", "t.csv", player=0)
    assert "data.encoders.text cannot be checked for edits" in caplog.text


@pytest.mark.slow
def test_a_change_anywhere_in_the_folder_of_a_network_gives_new_features():
    save_network("bert")
    assert features(sentence("bert")) == features(sentence("bert", pooling="cls"))
    Path("bert/pool/config.json").write_text('{"pooling_mode": "mean"}')
    assert features(sentence("bert")) == features(sentence("bert", pooling="mean"))
    Path("bert/pool/config.json").unlink()
    with pytest.raises(ValueError, match="pooling of the sentence encoder 'bert' cannot be loaded .*config.json is"):
        features(sentence("bert"))
    with pytest.raises(ValueError, match="expected cls, mean or null"):
        features(sentence("bert", pooling="median"))


@pytest.mark.slow
def test_a_new_commit_gives_new_features_but_a_stored_run_keeps_its_own(hub):
    plan = sentence("someone/bert")
    publish(1)
    first = features(plan)
    run_experiment(plan, out="run")
    labels = classify("run", "t.csv", player=0)
    publish(2)
    assert features(plan) != first
    assert classify("run", "t.csv", player=0).equals(labels)
    assert resume().exit_code == 0
    assert features(load_stored(Path("run"))) == first


@pytest.mark.slow
def test_a_network_without_modules_takes_the_mean_token(hub, caplog):
    plan = sentence("someone/bert")
    (publish(1) / "modules.json").unlink()
    first = features(plan)
    assert "takes the mean token, because its modules.json does not exist or cannot be downloaded" in caplog.text
    run_experiment(plan, out="run")
    assert features(plan) == features(load_stored(Path("run"))) == first


@pytest.mark.slow
def test_a_study_repeats_the_trials_of_another_commit_and_keeps_unrecorded_ones(hub, caplog):
    def played():
        rows = []
        study({"experiment": sentence("someone/bert"), "seeds": 1}, out="study", jobs=1, on_trial=rows.append)
        return len(rows)

    for number in (1, 2):
        publish(number)
        assert [played(), played()] == [1, 0]
    trial = Path("study/trials/000000.json")
    trial.write_text(json.dumps(json.loads(trial.read_text()) | {"sources": {}}))
    assert played() == 0
