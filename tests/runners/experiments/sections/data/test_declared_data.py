"""Experiments with the declared schemas of built-in data, and with declared rules."""

import warnings

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import load_dataset
from nashgossip.games.checks.privacy_caveats import inferred_columns, privacy_caveats
from nashgossip.games.data import load_census
from nashgossip.games.data.preprocessing.schemas.declared_rules import breaks_rules
from nashgossip.games.data.sets.census_schema import census_schema
from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import build_game, generate, load_experiment, run_experiment
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare

COLUMNS = ["MSP", "PINCP_DECILE", "NOC", "NPF"]
PLAN = {
    "name": "districts",
    "seed": 731_942_865_017_356_482,
    "topology": {"generator": "complete", "arguments": {"n": 2}},
    "data": {"source": "census", "options": {"file": "own.csv", "columns": COLUMNS}, "holdout": 0.0},
    "model": {"kind": "trees"},
    "privacy": {"epsilon": 1.0, "secret": False},
    "play": {"runner": "rounds", "moves": 2, "samples": 100, "measure": 0},
}
FAMILY = "model={family: product, smoothing: 1.0}"


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    child, children = rng.random(200) < 0.2, rng.integers(0, 4, 200)
    frame = pd.DataFrame(
        {
            "PUMA": np.repeat(["a", "b"], 100),
            "MSP": np.where(child, "N", rng.choice(["1", "6"], 200)),
            "PINCP_DECILE": np.where(child, "N", rng.choice(["0", "9"], 200)),
            "NOC": children,
            "NPF": children + 2,
            "PETS": rng.integers(0, 3, 200),
        }
    )
    frame.to_csv("own.csv", index=False)
    return frame


def prepared(*settings):
    return prepare(experiment_of(PLAN, settings=settings))


def broken(table):
    children, persons = (pd.to_numeric(table[name], errors="coerce") for name in ("NOC", "NPF"))
    return int((((table.MSP == "N") != (table.PINCP_DECILE == "N")) | (children >= persons)).sum())


def categories(game):
    return game.specs[0].variables["NOC"].categories


def test_a_budget_selects_the_code_book():
    assert categories(prepared().game) == categories(prepared("privacy={}", "data.declared=true").game) == 21
    assert categories(prepared("privacy={}").game) == 4
    assert categories(prepared("data.declared=false", "privacy.epsilon=50").game) == 4
    assert categories(prepared("privacy={players: {0: {epsilon: 1}}}").game) == 21


def test_an_own_census_file_is_private_and_only_the_code_books_columns_are_declared(rows):
    assert privacy_caveats(prepared("privacy.secret=true").game) == ()
    assert "columns MSP, PINCP_DECILE, NOC, NPF, which" in privacy_caveats(prepared("data.declared=false").game)[1]
    assert "column PETS, which" in privacy_caveats(prepared("data.options.columns=[MSP, PETS]").game)[1]
    rows.loc[0, ["MSP", "NOC"]] = "7", 19
    rows.to_csv("own.csv", index=False)
    notes = "\n".join(prepared().notes)
    assert "cells of MSP: 1 empty or outside the schema, replaced by '1'" in notes
    assert "the rule 'NOC < NPF' is broken in 1 of 200 rows, first in line 2 of own.csv" in notes


def test_a_stored_run_keeps_its_declared_categories(tmp_path):
    run_experiment(experiment_of(PLAN, settings=[FAMILY]), out="run", progress=False)
    file = tmp_path / "run" / "experiment.yaml"
    assert categories(build_game(load_experiment(file))) == 21


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("budget", ["privacy.epsilon=1", "privacy={}"])
def test_every_message_of_a_long_game_keeps_the_rules(budget):
    sent, ready = [], prepared(budget, "data.declared=true", "play.moves=12")
    list(ready.playthrough(on_delivery=lambda sender, _, message: sent.append(message.content)))
    data = load_census(file="own.csv", columns=COLUMNS, declared=True)
    assert len(sent) >= 24
    assert broken(pd.concat(map(data.table, sent))) == 0


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("model", ["model={kind: trees}", FAMILY, "model={kind: naive-bayes}"])
def test_generate_keeps_the_rules_for_every_model(model):
    settings = [
        model,
        "data.declared=true",
        "privacy.epsilon=4",
        "privacy.secret=false",
        *(["privacy={}", "data.options.label=MSP"] if "bayes" in model else []),
    ]
    run_experiment(experiment_of(PLAN, settings=settings), out="run", progress=False)
    for given in (None, {"MSP": "N"}):
        made = generate("run", rows=500, given=given)
        assert (len(made.table()), broken(made.table())) == (1000, 0)
        assert given is None or set(made.table().MSP) == {"N"}
        assert any("were mended" in note for note in made.notes) == ("trees" not in model)
    if model == FAMILY:  # Rejection would leave about 6 % of children, as 0.2² is to 0.2² + 0.8².
        assert (generate("run", rows=2000).table().MSP == "N").mean() > 0.13
        with pytest.raises(ValueError, match="rows of player a keep the declared rules, expected at least 0.1%"):
            generate("run", "a", rows=10, given={"MSP": "N", "PINCP_DECILE": "9"})


@pytest.mark.parametrize("model", ["model={kind: trees}", FAMILY])
def test_the_owner_is_told_of_too_few_rows(model):
    with pytest.warns(PrivacyWarning, match="privacy noise exceeds the signal of 2 players with fewer than"):
        prepared(model, "privacy.epsilon=0.1", "data.train_rows=5").playthrough()
    with warnings.catch_warnings(action="error"):
        prepared(model).playthrough()


def test_the_code_book_has_every_industry_once():
    schema = census_schema(["INDP", "INDP_CAT"])
    assert len(set(schema["columns"]["INDP"]["categories"])) == 271  # as the data dictionary says, with N


@pytest.mark.slow
def test_the_published_census_conforms_to_its_code_book(require_data):
    require_data("census")
    plain = load_census()
    data = load_census(declared=True, columns=[column.name for column in plain.columns if column.kind != "player"])
    assert inferred_columns(data.columns) == ()
    assert all("as declared" in note for note in data.notes)
    assert not breaks_rules(data.batch).any()
    assert [name for name in plain.batch.space.names if (plain.batch[name] != data.batch[name]).any()] == ["NOC", "NPF"]


def test_declared_tumours_are_scaled_by_their_published_ranges():
    data = load_dataset("breast-cancer", declared=True)
    values = data.batch.matrix(data.batch.space.names[1:])
    assert data.batch.space["area"].bounds == (-1, 1)
    assert values.min(axis=0).max() < -0.7  # The description rounds small ranges to three decimals.
    assert values.max(axis=0).min() > 0.95
    raw, clipped = (load_dataset("breast-cancer", standardize=False, declared=one) for one in (False, True))
    assert np.abs(raw.batch.matrix() - clipped.batch.matrix()).max().round(9) <= 0.0005
