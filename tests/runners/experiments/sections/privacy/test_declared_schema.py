"""With a declared schema ε covers a table; without one, a run says what it does not cover."""

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.games import Game, Privacy
from nashgossip.games.checks.privacy_caveats import REPEATABLE_NOISE, privacy_caveats
from nashgossip.runners import build_game, generate, load_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import experiment_of

from .....tools import epsilon as empirical
from ....cli.pictures import no_layout as no_layout
from ....cli.pictures import no_pictures as no_pictures

SECRET_SEED = 731_942_865_017_356_482
SCHEMA = """\
columns:
  diagnosis: {kind: categorical, categories: [flu, cold]}
  drug: {kind: categorical, categories: [none, aspirin, NO, 010]}
  events: {kind: real, bounds: [0, 2.5e3], decimals: 0}
"""
PLAN = {
    "name": "clinics",
    "seed": SECRET_SEED,
    "topology": {"generator": "complete", "arguments": {"n": 2}},
    "data": {"source": "table", "file": "t.csv", "label": "diagnosis", "player": "clinic"},
    "model": {"family": "class-conditional-product", "smoothing": 1.0},
    "privacy": {"epsilon": 1.0, "clip": 3.0, "secret": False},
    "play": {"moves": 3, "measure": 0},
}


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    frame = pd.DataFrame(
        {
            "clinic": np.repeat(["A", "B"], 100),
            "diagnosis": rng.choice(["flu", "cold"], 200),
            "drug": rng.choice(["aspirin", "none"], 200),
            "events": rng.normal(1000, 200, 200).round(),
        }
    )
    frame.loc[3, "drug"] = "zidovudine"
    frame.to_csv("t.csv", index=False)
    (tmp_path / "schema.yaml").write_text(SCHEMA)
    (tmp_path / "plan.yaml").write_text(yaml.safe_dump(PLAN))
    return frame


def game_of(*settings):
    return build_game(experiment_of(PLAN, settings=settings))


def caveats_of(*settings):
    return tuple(one for one in privacy_caveats(game_of(*settings)) if one != REPEATABLE_NOISE)


def invoke(*arguments):
    result = CliRunner().invoke(app, list(arguments))
    assert result.exit_code == 0, result.output
    return result


def test_caveats_name_the_columns_that_no_reviewed_schema_declares():
    [caveat] = caveats_of()
    assert "does not cover the kinds, scales and decimals of the columns drug, events" in caveat
    assert "data.schema" in caveat
    [caveat] = caveats_of("schema={columns: {drug: {kind: identifier}}}")
    assert "of the column events," in caveat
    assert caveats_of("data.schema=schema.yaml") == ()
    assert caveats_of("privacy={}") == ()
    assert privacy_caveats(build_game(load_experiment("private"))) == ()


def test_a_game_that_is_built_in_python_has_the_caveat_of_its_columns():
    game = game_of("privacy.selection=0")
    specs = {p: replace(spec, privacy=Privacy(1.0, clip=3.0, seed=p)) for p, spec in game.specs.items()}
    assert privacy_caveats(Game(game.graph, specs)) == privacy_caveats(game)


def test_a_schema_does_not_hide_other_caveats():
    [caveat] = caveats_of("data.schema=schema.yaml", "data.player=null", "data.drop=[clinic]", "data.split.kind=whole")
    assert "does not cover the split 'whole'" in caveat


def test_rows_that_may_be_empty_throughout_are_a_caveat():
    schema = "schema={columns: {diagnosis: {kind: categorical, categories: [flu], gaps: true}}}"
    model = "model={kind: dependency-network}"
    [caveat] = caveats_of(schema, model, "data.columns=[diagnosis]", "privacy.noise=5")
    assert "does not cover the number of rows that are empty throughout" in caveat


def test_the_classes_of_arrays_are_covered_unless_their_selection_is_turned_off():
    np.savez("t.npz", c=np.arange(400) % 2, x=np.linspace(0, 1, 400))
    data = "data={source: npz, file: t.npz, label: c}"
    assert caveats_of(data) == ()
    [caveat] = caveats_of(data, "privacy.selection=0")
    assert "does not cover the kinds and categories of c," in caveat
    assert caveat.endswith("; list the classes in data.classes.")
    assert caveats_of(data, "privacy.selection=0", "data.options.classes=2") == ()


@pytest.mark.parametrize("settings", [[], ["data.player=null", "data.drop=[clinic]"]])
def test_the_class_of_one_row_does_not_decide_which_other_rows_are_held_out(rows, settings):
    def learned_from():
        game = game_of("data.schema=schema.yaml", "data.test_share=0.1", *settings)
        return [spec.parts[0]["events"].tolist() for spec in game.specs.values()]

    rows.assign(diagnosis="flu").to_csv("t.csv", index=False)
    before = learned_from()
    rows.assign(diagnosis=["cold"] + ["flu"] * 199).to_csv("t.csv", index=False)
    assert learned_from() == before


@pytest.mark.slow
def test_a_run_stores_its_schema_and_writes_declared_values_only(tmp_path):
    assert "does not cover" not in invoke("run", "plan.yaml", "--set", "schema=schema.yaml", "--out", "R").output
    (tmp_path / "schema.yaml").unlink()
    invoke("resume", "R", "--moves", "5")
    columns = json.loads((tmp_path / "R" / "columns.json").read_text())
    assert columns[2]["words"] == ["none", "aspirin", "NO", "010"]
    table = generate("R", rows=2000).table()
    assert set(table["drug"]) <= set(columns[2]["words"])
    assert table["events"].between(0, 2500).all()


def test_a_run_without_a_schema_prints_the_caveat():
    assert "ε does not cover" in invoke("run", "plan.yaml", "--out", "R").output


@pytest.mark.slow
def test_a_draft_reads_the_table_unchanged_and_counts_only_after_its_review(tmp_path, rows):
    more = {"seen": ["31.01.2021", "02.03.2024"], "at": ["08:30", "17:00"], "no": ["1.5 kg", "2.25 kg"]}
    rows.assign(**{name: cells * 100 for name, cells in more.items()}, id=range(200)).to_csv("t.csv", index=False)
    draft = invoke("data", "t.csv", "--player", "clinic", "--draft-schema").stdout
    assert "derived from private rows and must be reviewed" in draft
    assert "may reveal a person: ['zidovudine']" in draft
    (tmp_path / "schema.yaml").write_text(draft)
    assert "cells of" not in invoke("data", "plan.yaml", "--set", "schema=schema.yaml").output
    assert len(caveats_of("schema=schema.yaml")) == 1
    (tmp_path / "schema.yaml").write_text(draft.replace("\ndraft: true", ""))
    assert caveats_of("schema=schema.yaml") == ()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["digits"], "only tables have a schema"), (["plan.yaml", "--set", "schema=schema.yaml"], "has a schema already")],
)
def test_only_a_table_without_a_schema_is_drafted(arguments, message):
    result = CliRunner().invoke(app, ["data", *arguments, "--draft-schema"])
    assert (result.exit_code, message in result.output) == (2, True)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["schema=missing.yaml"], "data.schema: its file cannot be read"),
        (["schema=t.csv"], "data.schema: the schema is"),
        (["schema={columns: {drug: {kind: log}}}"], "data.schema: column 'drug' in the schema has no bounds"),
        (["schema=schema.yaml", "data.source=digits"], "but a schema declares a table"),
        (
            ["schema={columns: {events: {kind: binary, gaps: true}}}"],
            "allows missing values in 'events', but the family",
        ),
    ],
)
def test_an_unusable_schema_is_refused_with_its_key(settings, message):
    with pytest.raises(ExperimentError, match=message):
        game_of(*settings)


@pytest.mark.exhaustive
def test_messages_and_files_stay_within_epsilon_with_and_without_a_schema():
    assert max(empirical.measured_epsilon(empirical.SCHEMA, 1.0, seeds=80).values()) <= 2.0
    assert max(empirical.measured_epsilon(None, 1.0, seeds=80).values()) <= 2.0
    assert min(empirical.measured_epsilon(empirical.SCHEMA, float("inf"), seeds=80).values()) > 2.0


@pytest.mark.exhaustive
@pytest.mark.parametrize("files", [empirical.tables, empirical.arrays])
def test_messages_of_the_recipe_stay_within_epsilon_only_with_noise(files):
    assert empirical.measured_with_recipe(files, 1.0) <= 2.0
    assert empirical.measured_with_recipe(files, float("inf")) > 2.0
