"""A column of new rows is read in any form that states its meaning, and refused in another unit."""

import io
import json

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data.dataset import dataset_of
from nashgossip.games.data.errors import DatasetError
from nashgossip.games.data.evaluation_rows import source_tests
from nashgossip.runners import load_experiment, predict, run_experiment
from nashgossip.runners.experiments.sections.data.loading import prepared_data
from nashgossip.runners.runs.trained.classify import _predictor

N = 200
RNG = np.random.default_rng(0)
PATIENTS = pd.DataFrame(
    {
        "kg": RNG.normal(80, 12, N).round(1),
        "mm": RNG.normal(1700, 90, N).round(),
        "cost": RNG.lognormal(8, 1.5, N).round(2),
        "refund": np.where(np.arange(N) < 12, RNG.uniform(500, 900, N).round(1), 0),
        "rare": np.where(np.arange(N) < 2, RNG.random(N).round(2), 0),
        "dose": 2.5,
        "rooms": RNG.integers(1, 6, N),
        "insured": RNG.random(N) < 0.5,
        "stay": pd.to_timedelta(RNG.integers(-20, 200, N), "h").where(np.arange(N) != 3),
        "leave": pd.to_timedelta(RNG.integers(4, size=N), "D"),
        "at": pd.date_range("2024-03-30", periods=N, freq="37min", tz="Europe/Berlin")[RNG.integers(N, size=N)],
        "y": RNG.choice(["ill", "well"], N),
    }
)


def content(**data):
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": PATIENTS, "label": "y", **data},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    }


def read_test_rows(table, **data):
    return source_tests(prepared_data(load_experiment(content(test=table, plain_split=True, **data)), [0, 1]))[0]


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tmp_path_factory.mktemp("patients") / "run"
    run_experiment(content(), out=folder, progress=False)
    return folder


@pytest.fixture(scope="module")
def read(run):
    reader = _predictor(run, 0, None, None).reader
    return lambda given: {part.variable.name: part for part in reader.read([given])[0][1]}


def test_each_form_of_durations_times_and_booleans_gives_the_same_rows(read, tmp_path):
    other = PATIENTS.assign(at=PATIENTS["at"].dt.tz_convert("Asia/Tokyo"), insured=PATIENTS["insured"].astype(int))
    other.to_csv(tmp_path / "new.csv", index=False)
    forms = {
        "frame": other,
        "arrow": pd.read_parquet(io.BytesIO(other.to_parquet()), dtype_backend="pyarrow"),
        "csv": tmp_path / "new.csv",
        "texts": other.astype({"insured": float}).astype(str).mask(other.isna()),
        "objects": other.astype({"stay": object, "leave": "category"}),
    }
    expected = read(PATIENTS)
    days = PATIENTS["stay"] / pd.Timedelta(days=1)
    np.testing.assert_allclose(expected["stay"].values, ((days - days.mean()) / days.std(ddof=0)).fillna(0), atol=1e-6)
    for form, given in forms.items():
        for name, (_, values, missing) in read(given).items():
            np.testing.assert_allclose(values, expected[name].values, atol=1e-6, err_msg=f"{form}: {name}")
            np.testing.assert_array_equal(missing, expected[name].missing, f"{form}: {name}")


@pytest.mark.parametrize("cell", [6, 0.25, "6", "1,5 h"])
@pytest.mark.parametrize("name", ["stay", "leave"])
def test_a_number_is_no_duration(read, name, cell):
    with pytest.raises(DatasetError, match=f"'{name}'.*expected durations"):
        read(PATIENTS[:1].assign(**{name: cell}))


def test_durations_of_arrow_are_days_in_training_too():
    table = PATIENTS[["stay"]]
    assert dataset_of(table.astype("duration[us][pyarrow]")).columns == dataset_of(table).columns


def test_a_duration_is_no_number(read):
    with pytest.raises(DatasetError, match=r"'kg'.*holds dates or durations"):
        read(PATIENTS.assign(kg=PATIENTS["stay"]))


def test_another_number_than_0_or_1_is_no_boolean(read):
    with pytest.raises(DatasetError, match="insured 2"):
        read(PATIENTS.assign(insured=PATIENTS["insured"] + 1))


@pytest.mark.parametrize("factor", [1000, 0.001])
@pytest.mark.parametrize("name", ["kg", "mm", "refund", "rooms"])
def test_a_column_on_another_scale_is_refused(read, name, factor):
    with pytest.raises(DatasetError, match=f"'{name}'.*expected the scale"):
        read(PATIENTS[:10].assign(**{name: PATIENTS[name] * factor}))


@pytest.mark.filterwarnings("ignore:.*cells of")
def test_swapped_columns_are_refused_for_predictions_and_tests(run):
    swapped = PATIENTS.rename(columns={"kg": "mm", "mm": "kg"})
    with pytest.raises(DatasetError, match="expected the scale"):
        predict(run, swapped, player=0)
    schema = {"columns": {"kg": {"kind": "real", "bounds": [0, 250], "decimals": 1}}}
    for data in ({}, {"schema": schema}):
        with pytest.raises(ValueError, match=r"'kg'.*expected the scale"):
            read_test_rows(swapped, **data)


def test_unusual_rows_subgroups_and_drift_are_read(read):
    numbers = PATIENTS[["kg", "mm", "cost", "refund", "rooms"]]
    tables = [PATIENTS.assign(**numbers * factor) for factor in (0, 0.3, 3)]
    tables += [select(10, name) for name in numbers for select in (PATIENTS.nlargest, PATIENTS.nsmallest)]
    tables += [PATIENTS[:9].assign(kg=numbers["kg"] * 1000), PATIENTS.assign(kg=[9e4, *numbers["kg"][1:]])]
    tables += [PATIENTS.assign(kg=999, dose=numbers["mm"], rare=numbers["mm"])]
    for table in tables:
        assert len(read(table)["kg"].values) == len(table)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
def test_no_limits_are_stored_under_a_budget(tmp_path):
    budget = {"privacy": {"epsilon": 5, "secret": False}}
    run_experiment(content(columns=["kg", "mm"]) | budget, out=tmp_path / "run", progress=False)
    stored = json.loads((tmp_path / "run" / "preprocessor.json").read_text())
    assert [entry["limits"] for entry in stored["fitted"]] == [{}]
