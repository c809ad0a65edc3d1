"""Giving one key at its derived value changes no other key."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment, written_content
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.runners.studies.planning.within_budgets import prepare_trial

ROWS = 240
OWNED = {"label": "y", "test_share": 0.2, "split": {"kind": "label", "options": {"classes_per_player": 1}}}
TABLE = {"data": {"source": "table", "file": "own.csv", **OWNED}}
IMAGES = {"data": {"source": "npz", "file": "own.npz", **OWNED}}
TEXTS = {"data": {"source": "text", "file": "texts.txt"}}
LABELLED_TEXTS = {"data": {"source": "text", "file": "texts.csv", **OWNED}}
MODULE = IMAGES | {"model": {"kind": "flow-matching", "options": {"steps": 5}}}
CHURN = {"play": {"runner": "virtual"}, "network": {"churn": {"up": 9, "down": 1}}}
GAMES = {
    "images": IMAGES,
    "table": TABLE,
    "texts": TEXTS,
    "labelled texts": LABELLED_TEXTS,
    "numeric target": {"data": {"source": "table", "file": "own.csv", "label": "u"}},
    "network": IMAGES | {"model": {"personal": {"kind": "mlp"}}},
    "module": MODULE,
    "module with churn": MODULE | CHURN,
    "table with churn": TABLE | CHURN,
    "mixed kinds": TABLE | {"model": {"players": {"0": {"kind": "naive-bayes"}}}},
    "many large images": {
        "topology": {"generator": "ring", "arguments": {"n": 24}},
        "data": {"source": "npz", "file": "large.npz", "label": "y", "split": {"kind": "iid"}},
    },
}
PRIVATE = {"privacy": {"epsilon": 50, "secret": False, "selection": 0.0}}
RECIPE = {"privacy": PRIVATE["privacy"] | {"recipe": True}}


@pytest.fixture(autouse=True)
def own_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    y = np.arange(ROWS) % 4
    np.savez("own.npz", x=rng.integers(0, 256, (ROWS, 8, 8), np.uint8), y=y)
    np.savez("large.npz", x=rng.normal(size=(ROWS, 40, 40)), y=y)
    pd.DataFrame({"u": rng.normal(y), "v": rng.normal(size=ROWS), "y": y}).to_csv("own.csv", index=False)
    texts = [f"This is the text with the number {k}." for k in range(ROWS)]
    Path("texts.txt").write_text("\n\n".join(texts))
    pd.DataFrame({"text": texts, "y": y}).to_csv("texts.csv", index=False)


def prepared(keys, settings=(), budget=None):
    """Prepares a trial, which derives all that a run does and its measurements."""
    experiment = {"topology": {"generator": "ring", "arguments": {"n": 4}}, **keys}
    file = parse_study({"name": "s", "experiment": experiment, "seeds": 1, "budget": budget})
    [trial] = plan_trials(file, file.base())
    return prepare_trial(file.base(), replace(trial, settings=(*trial.settings, *settings)))


def played(ready):
    specs = ready.game.specs.values()
    players = [(spec.samples, spec.gossip, spec.personal and spec.personal.options) for spec in specs]
    return written_content(ready.experiment), players, ignored_in(ready.review)


def require_independent_keys(keys, budget=None):
    if "mlp" in str(keys) or "flow-matching" in str(keys):
        pytest.importorskip("torch")
    ready = prepared(keys, budget=budget)
    settings = ready.derived.assignments()
    assert settings
    if any(
        "samples" in keys for path, keys in ready.derived.sections.items() if "players" in path
    ):  # A given size applies to all.
        settings.remove(f"play.samples={ready.experiment.play.samples}")
    for setting in {*settings, f"play.moves={ready.experiment.play.moves}"}:
        assert played(prepared(keys, [setting], budget)) == played(ready), setting
    stored = prepare(parse_experiment(dump_experiment(ready.experiment)), examined=False)
    assert played(stored) == played(ready)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("name", GAMES)
def test_without_a_budget(name):
    require_independent_keys(GAMES[name])


@pytest.mark.slow
@pytest.mark.parametrize("privacy", [PRIVATE, RECIPE], ids=["plain", "recipe"])
@pytest.mark.parametrize("name", ["images", "table", "module"])
def test_with_a_privacy_budget(name, privacy):
    require_independent_keys(GAMES[name] | privacy)


@pytest.mark.slow
@pytest.mark.parametrize("size", [20_000, 300_000])
def test_with_a_budget_of_bytes(size):
    require_independent_keys(IMAGES, {"bytes": size})


@pytest.mark.parametrize(("keys", "kind"), [(IMAGES, "low-rank-mixture"), (TABLE, "trees"), (TEXTS, "text-ngram")])
def test_a_named_default_generator_derives_the_same_settings(keys, kind):
    keys = keys | {"play": {"measurements": 2}}
    assert played(prepared(keys, [f"model.kind={kind}"])) == played(prepared(keys))
