"""Language models as players of an experiment: from a folder of texts and a model on disk to the report."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.agents.models.neural.language_models.language import train_language_model
from nashgossip.games import Space
from nashgossip.games.metadata.texts import encode_texts, text_variable
from nashgossip.runners.cli.main import app

pytest.importorskip("transformers")

WORDS = {"animals": ["cat", "dog", "hen", "cow", "pig"], "colours": ["red", "blue", "pink", "grey"]}
SMALL = {"model_type": "gpt2", "n_embd": 24, "n_layer": 1, "n_head": 2, "n_positions": 64}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """What a researcher has: a model, and a folder of texts with a folder for each player."""
    place, rng = tmp_path_factory.mktemp("writers"), np.random.default_rng(0)
    lines = []
    for kind, words in WORDS.items():
        (place / "texts" / kind).mkdir(parents=True)
        some = [" ".join(rng.choice(words, 4)) for _ in range(120)]
        (place / "texts" / kind / "some.txt").write_text("\n".join(some))
        lines += some
    space = Space((text_variable(24),))
    batch = space.batch({"text": encode_texts(lines, 24)})
    train_language_model(batch, place / "model", architecture=SMALL, vocabulary=280, steps=150)
    (place / "game.yaml").write_text(f"""\
name: my-writers
topology: {{generator: complete, arguments: {{n: 2}}}}
alpha: {{self_weight: 0.5}}
data: {{source: text, file: {place}/texts, player: folder, judge: true, options: {{by: line, length: 24}}}}
model: {{kind: causal-lm, options: {{model: {place}/model, warmup: 20, steps: 15, rate: 0.003, decay: 60.0}}}}
play: {{moves: 6, samples: 100, measure: 300}}
""")
    return place


def ran(*arguments: str) -> Any:
    result = CliRunner().invoke(app, [*arguments, "--json"])
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


@pytest.mark.slow
def test_two_writers_mix_their_texts_as_predicted_and_the_report_shows_them(folder: Path, tmp_path: Path) -> None:
    summary = ran("run", str(folder / "game.yaml"), "--out", str(tmp_path / "run"))
    assert summary["total_variation"]["max"] < 0.2
    sheet = (tmp_path / "run" / "words.txt").read_text()
    before, after = sheet.split("0 after:")[0], sheet.split("0 after:")[1]
    assert any(word in before for word in WORDS["animals"])
    assert "1 before:" in after
    result = CliRunner().invoke(app, ["report", str(tmp_path / "run")])
    assert result.exit_code == 0, result.output
    page = next((tmp_path / "run").glob("*.html")).read_text("utf-8")
    assert "Generated texts" in page
    for player in json.loads((tmp_path / "run" / "players.json").read_text()):
        told = zip(player["shares_by_class"].values(), player["quality"]["share_errors"], strict=True)
        assert all(f"{share:.2f} ± {error:.2f}" in page for share, error in told)


@pytest.mark.exhaustive
def test_a_run_that_goes_on_ends_as_one_that_was_not_stopped(folder: Path, tmp_path: Path) -> None:
    whole, parts = tmp_path / "whole", tmp_path / "parts"
    ran("run", str(folder / "game.yaml"), "--set", "play.moves=4", "--out", str(whole))
    ran("run", str(folder / "game.yaml"), "--set", "play.moves=2", "--out", str(parts))
    ran("resume", str(parts), "--moves", "4")
    last = [(place / "words.txt").read_text() for place in (whole, parts)]
    assert last[0] == last[1]
