"""Texts play under a privacy budget."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip.games import privacy
from nashgossip.games.checks.privacy_caveats import privacy_caveats
from nashgossip.games.releases.secret_noise import SecretGenerator
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.own_data.arguments import data_and_settings

RNG = np.random.default_rng(0)
COAST = [" ".join(RNG.choice(["tide", "gull", "sail", "rope", "salt"], 6)) for _ in range(300)]
PARK = ["".join(RNG.choice(["今天", "公园", "散步", "朋友", "花草"], 6)) for _ in range(300)]
FRAME = pd.DataFrame({"note": COAST + PARK, "label": ["coast"] * 300 + ["park"] * 300})
SMALL = {"play.samples": 40, "play.measure": 40, "play.moves": 2, "data.options.length": 50, "after_play": []}
REPEATABLE = {**SMALL, "privacy.secret": False}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def game_of(data):
    settings = {"privacy.epsilon": 4, "data.test_share": 0, "data.holdout": 0}
    path, given, changes = data_and_settings(data, None, None, None, settings)
    return prepare(draft_experiment(path, [*given, *changes]).experiment()).game


@pytest.mark.parametrize("sender", ["generate", "pass-on"])
@pytest.mark.parametrize("has_label", [False, True])
@pytest.mark.parametrize("recipe", [False, True])
def test_sites_learn_each_others_texts_within_the_budget(sender, has_label, recipe):
    frame = FRAME if has_label else FRAME[["note"]]
    settings = {**REPEATABLE, "model.sender": sender} | ({} if recipe else {"privacy.epsilon": 4})
    sites = {"a": frame[:300], "b": frame[300:]}
    run = ng.run_data(sites, epsilon=4 if recipe else None, settings=settings, progress=False)
    assert (run.summary["privacy"]["epsilon_max"], run.summary["privacy"]["exhausted"]) == (4, 2)
    texts = "".join(ng.generate(run, "a", rows=200).table()["note"])
    assert "sa" in texts
    assert "天" in texts
    assert "\ufffd" not in texts
    if has_label and recipe:
        probabilities = ng.predict(run, FRAME[["note"]], player="a", typed=True)
        assert (probabilities.idxmax(axis=1) == FRAME["label"]).mean() > 0.9


def test_a_resumed_run_draws_no_new_noise(monkeypatch):
    draws = []
    monkeypatch.setattr(privacy, "SecretGenerator", lambda: draws.append(1) or SecretGenerator())
    sites = {"a": FRAME[["note"]][:300], "b": FRAME[["note"]][300:]}
    ng.run_data(sites, epsilon=4, settings=SMALL, out="run", progress=False)
    released = Path("run/releases.safetensors").read_bytes()
    for words in (["resume", "run", "--moves", "3"], ["generate", "run", "--out", "texts.csv", "--rows", "20"]):
        result = CliRunner().invoke(app, words)
        assert result.exit_code == 0, result.output
    assert len(draws) == len(sites)
    assert Path("run/releases.safetensors").read_bytes() == released


def test_a_module_of_tokens_learns_from_the_release():
    pytest.importorskip("torch")
    from ...plain_modules import CharTransformer

    model = {"model.kind": CharTransformer, "model.options": {"steps": 30, "batch": 16, "rate": 0.01}}
    sites = {"a": FRAME[["note"]][:300], "b": FRAME[["note"]][300:]}
    run = ng.run_data(sites, epsilon=4, settings=REPEATABLE | model, progress=False)
    assert run.summary["privacy"]["exhausted"] == 2
    assert "sa" in "".join(ng.generate(run, "a", rows=100).table()["note"])


@pytest.mark.parametrize(("as_files", "words"), [(False, 1000), (True, 700_000)])
def test_a_long_text_changes_neither_the_length_nor_the_number_of_rows(as_files, words):
    for last in ("tide", "tide " * words):
        data = [*COAST[:299], last]
        if as_files:
            Path("data").mkdir(exist_ok=True)
            for k, text in enumerate(data):
                Path("data", f"{k}.txt").write_text(text, "utf-8")
        specs = game_of("data" if as_files else data).specs.values()
        assert [(spec.rows, spec.variables["text"].size) for spec in specs] == [(100, 500)] * 3


def test_the_run_states_what_it_has_read_from_the_texts():
    caveats = " ".join(privacy_caveats(game_of(COAST)))
    assert "the choice of text as the column of texts" in caveats
    assert "rows that are empty" in caveats
    Path("lines.txt").write_text("\n".join(COAST), "utf-8")
    assert "split into several rows, or skipped as empty" in " ".join(privacy_caveats(game_of("lines.txt")))
