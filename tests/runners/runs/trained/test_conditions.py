"""Rows on request from a run on a table: conditions, filled gaps, and columns that an owner lacks."""

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.runners import generate, read_run, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.runs.trained.synthetic import GenerationError

from ....agents.models.trees.test_trees import patients


def played(folder, **sections):
    frame = patients(400).assign(site=np.repeat(["north", "south"], 200))
    frame.loc[frame.site == "south", "cost"] = None
    frame.to_csv(folder / "patients.csv", index=False)
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(folder / "patients.csv"), "label": "outcome", "player": "site"},
        "play": {"moves": 2, "samples": 300},
        **sections,
    }
    run_experiment(experiment, out=str(folder / "run"), progress=False)
    return folder / "run"


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    return played(tmp_path_factory.mktemp("trees"))


@pytest.mark.slow
def test_rows_have_the_given_cells(run):
    rows = generate(run, rows=50, given={"city": "oslo", "age": 70, "crp": "<5"}).table()
    assert set(zip(rows.city, rows.country, rows.age, rows.crp, strict=True)) == {("Oslo", "NO", 70, "<5")}


@pytest.mark.slow
def test_a_gap_or_a_date_can_be_given(run):
    assert set(generate(run, rows=100, given={"death": None}).table().outcome) == {"alive"}
    assert (generate(run, rows=50, given={"admitted": "2021-01-05"}).table().left >= "2021-01-05").all()


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"city": "Paris"}, "no model has seen; it may be"),
        ({"age": 150}, "outside the range"),
        ({"age": "old"}, "expected a"),
        ({"city": "Rome", "country": "NO"}, "never seen such rows"),
        ({"site": "north"}, "`player`"),
    ],
)
def test_an_unseen_condition_is_refused(run, given, message):
    with pytest.raises(GenerationError, match=message):
        generate(run, "north", given=given)


@pytest.mark.slow
def test_command_fills_gaps_but_keeps_bounds(run, tmp_path):
    words = ["generate", str(run), "--given", "city=Rome", "--fill-gaps", "--rows", "200"]
    assert CliRunner().invoke(app, [*words, "--out", str(tmp_path / "a.csv")]).exit_code == 0
    rows = pd.read_csv(tmp_path / "a.csv")
    assert rows.notna().all(axis=None)
    assert (set(rows.city), "<5" in set(rows.crp)) == ({"Rome"}, True)
    assert CliRunner().invoke(app, [*words, "--given", "age", "--out", str(tmp_path / "b.csv")]).exit_code == 2


def test_a_column_that_an_owner_lacks_is_learned_from_its_neighbour(run):
    generated = generate(run, "south")
    assert generated.notes == ()  # exact zeros are not reported as clipped
    rows = generated.table()
    assert rows.cost.notna().all()
    assert 0.45 < (rows.cost == 0).mean() < 0.75


def test_data_lists_the_rules(run):
    output = CliRunner().invoke(app, ["data", str(run)]).output
    assert "rule: city determines country" in output
    assert "rule: admitted is never after left" in output


@pytest.mark.slow
def test_other_models_take_conditions_and_play_beside_trees(tmp_path):
    mixed = played(tmp_path, model={"kind": "trees", "players": {"0": {"kind": "naive-bayes"}}})
    assert set(generate(mixed, rows=30, given={"city": "Rome"}).table().city) == {"Rome"}
    assert set(generate(mixed, "north", rows=30, given={"admitted": "2021-01-05"}).table().admitted) == {"2021-01-05"}


@pytest.mark.slow
def test_a_run_with_a_budget_spends_it_once_and_generates(tmp_path):
    run = played(tmp_path, privacy={"epsilon": 5.0, "secret": False})
    spent = read_run(run).summary["privacy"]
    assert (spent["epsilon_max"], spent["exhausted"], spent["exhausted_networks"]) == (5.0, 2, 0)
    assert set(generate(run, rows=200).table().outcome) == {"alive", "dead"}


@pytest.mark.slow
@pytest.mark.parametrize("exchange", ["parameters", "fedavg"])
def test_the_default_model_can_be_averaged_where_an_experiment_asks_for_that(tmp_path, exchange):
    run = played(tmp_path, play={"moves": 1, "runner": "rounds", "exchange": exchange})
    assert read_run(run).experiment.model.kind == "naive-bayes"
