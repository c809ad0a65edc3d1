"""Stored runs after their pretrained model has changed on the hub."""

import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip.games.data.errors import DatasetNotFound
from nashgossip.runners import generate, read_run, run_data
from nashgossip.runners.cli.main import app

torch = pytest.importorskip("torch")
transformers = pytest.importorskip("transformers")

REPOSITORY = Path("hub/models--someone--gpt")
TEXTS = {site: [f"{word} {k} sat" for k in range(30 + len(word))] for site, word in (("a", "cat"), ("b", "hund"))}


def publish(number):
    from tokenizers import ByteLevelBPETokenizer, Tokenizer

    commit = str(number) * 40
    learned = ByteLevelBPETokenizer()
    learned.train_from_iterator(TEXTS["a"], 257, show_progress=False, special_tokens=["<end>"])
    tokenizer = transformers.PreTrainedTokenizerFast(
        tokenizer_object=Tokenizer.from_str(learned.to_str()), eos_token="<end>"
    )
    sizes = {"vocab_size": 257, "n_embd": 16, "n_layer": 1, "n_head": 2, "n_positions": 32}
    config = transformers.GPT2Config(**sizes, bos_token_id=0, eos_token_id=0, initializer_range=0.5)
    with torch.random.fork_rng():
        torch.manual_seed(number)
        for part in (tokenizer, transformers.GPT2LMHeadModel(config)):
            part.save_pretrained(REPOSITORY / "snapshots" / commit)
    (REPOSITORY / "refs").mkdir(exist_ok=True)
    (REPOSITORY / "refs/main").write_text(commit)
    return commit


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "options"), [("someone/gpt", {}), ("causal-lm", {"model": "someone/gpt"})])
def test_a_run_keeps_the_commit_that_it_played(kind, options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path / "hub"))
    first = publish(1)
    model = {"model.kind": kind, "model.options": {"steps": 2, "lora": 2, **options}}
    play = {"play.runner": "rounds", "play.moves": 1, "play.samples": 8, "play.measure": 0, "after_play": []}
    run = run_data(TEXTS, settings=model | play, out="run", progress=False)
    assert run.about["revisions"] == {"someone/gpt": first}
    assert run.about["versions"]["transformers"] == transformers.__version__
    before = generate("run", "a", rows=5).table()

    publish(2)
    assert generate("run", "a", rows=5).table().equals(before)
    result = CliRunner().invoke(app, ["resume", "run", "--moves", "2"])
    assert result.exit_code == 0, result.output
    assert read_run("run").experiment.model == run.experiment.model
    assert first not in Path("run/experiment.yaml").read_text()

    shutil.rmtree(REPOSITORY / "snapshots" / first)
    with pytest.raises(DatasetNotFound, match=f"'someone/gpt' at the commit {first} cannot be downloaded"):
        generate("run", "a", rows=5)
