"""A file gives the same rows and warnings as test rows and as rows to predict."""

import warnings
from functools import cache
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.data.dataset import values_of
from nashgossip.games.data.errors import DatasetError, DatasetWarning
from nashgossip.games.data.evaluation_rows import source_tests
from nashgossip.runners import load_experiment, predict, run_experiment
from nashgossip.runners.experiments.files.object_files import table_file
from nashgossip.runners.experiments.sections.data.loading import prepared_data
from nashgossip.runners.runs.trained.classify import _predictor

pytestmark = pytest.mark.slow

N = 120
RNG = np.random.default_rng(0)
HOUSES = pd.DataFrame(
    {
        "area": RNG.uniform(30, 200, N).round(1),
        "bedrooms": RNG.integers(1, 6, N),
        "heating": RNG.choice(["gas", "oil", "wood"], N),
        "garden": RNG.random(N) < 0.5,
        "visits": RNG.poisson(20, N),
        "distance": [f"{value:.1f} km" for value in RNG.uniform(1, 30, N)],
        "built": RNG.choice(pd.date_range("2001-01-01", periods=40, freq="53D").strftime("%d.%m.%Y"), N),
        "radon": np.where(np.arange(N) % 9 == 8, "<5", RNG.uniform(5, 90, N).round(1).astype(str)),
        "photo": [f"{k % 4}.png" for k in range(N)],
    }
)
HOUSES["y"] = np.where(HOUSES["area"] > 110, "dear", "cheap")
NEW = HOUSES[:6]
SCHEMA = {
    "columns": {
        "area": {"kind": "real", "bounds": [0, 250], "decimals": 1, "gaps": True},
        "heating": {"kind": "categorical", "categories": ["oil", "gas", "wood", "other"], "fill": "other"},
        "garden": {"kind": "binary"},
        "y": {"kind": "categorical", "categories": ["dear", "cheap"]},
    }
}
CATEGORICAL = ["bedrooms", "heating", "garden"]
SETTINGS = {
    "plain": {},
    "schema": {"schema": SCHEMA},
    "classes": {"classes": ["dear", "cheap"]},
    "separate with a schema": {"schema": SCHEMA, "classes": ["cheap", "dear"], "blind": True},
    "images": {"drop": CATEGORICAL, "encoders": {"photo": None}},
}


def with_cell(column, value):
    return NEW.assign(**{column: [value, *NEW[column][1:]]})


TABLES = {
    "regular": (NEW, None),
    "one row": (NEW[:1], None),
    "other order and case": (NEW.iloc[:, ::-1].rename(columns=str.upper).assign(more=1), None),
    "empty cell": (with_cell("area", None), None),
    "empty column": (NEW.assign(radon=np.nan), None),
    "bound": (with_cell("radon", "<5"), None),
    "new number": (with_cell("bedrooms", 6), "bedrooms"),
    "new word": (with_cell("heating", "solar"), "heating"),
    "word among numbers": (with_cell("area", "large").astype(str), "area"),
    "word among dates": (with_cell("built", "soon"), "built"),
    "another unit": (with_cell("distance", "3.5 mi"), "distance"),
    "capitals": (NEW.assign(garden=NEW["garden"].astype(str).str.upper()), None),
    "one compact date": (NEW[:1].assign(built=20030314), None),
    "unexpected unit": (with_cell("visits", "4 dozen").astype(str), "visits"),
    "leading zero": (with_cell("visits", "021").astype(str), None),
}


def content(**data):
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"label": "y", **data},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    }


def houses(setting):
    return {"source": "table", "file": "houses.csv", "drop": ["photo"], **SETTINGS[setting]}


@pytest.fixture(scope="module", autouse=True)
def _beside_the_files(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("houses"))
        HOUSES.to_csv("houses.csv", index=False)
        for k in range(4):
            Image.fromarray(np.full((3, 3), 60 * k, np.uint8)).save(f"{k}.png")
        yield


def played(name, data=None, **sections):
    if not Path(name).exists():
        with warnings.catch_warnings(action="ignore"):
            run_experiment(content(**(data or houses(name))) | sections, out=name, progress=False)
    return name


def as_test_rows(data, file, **options):
    if data["source"] == "npz" and not isinstance(file, str):
        file = table_file(file)  # Beside an archive, a test frame stands for the array x.
    test = {"file": file, **options} if isinstance(file, str) else file
    return source_tests(prepared_data(load_experiment(content(**data, test=test)), [0, 1]))[0]


@cache
def reader_of(run):
    return _predictor(run, 0, None, None).reader


def assert_same_rows(run, data, given, named, **test):
    """Compares both ways of reading. Each must warn of the variable `named`, and of nothing else."""
    reader = reader_of(run)
    with warnings.catch_warnings(record=True, action="always") as caught:
        ((_, parts),) = reader.read([given])
        tests = as_test_rows(data, file=given, **test)
    messages = [str(warning.message) for warning in caught]
    assert len(messages) == (2 if named else 0), messages
    assert all(named in message for message in messages)
    expected = {part.variable.name: part for part in values_of(tests)}
    assert {part.variable.name for part in parts} == expected.keys() - {"y"}
    for variable, values, missing in parts:
        np.testing.assert_array_equal(values, expected[variable.name].values)
        np.testing.assert_array_equal(missing, expected[variable.name].missing)
    return tests


@pytest.mark.parametrize("case", TABLES)
@pytest.mark.parametrize("setting", SETTINGS)
def test_a_table_gives_the_same_rows_for_tests_and_predictions(setting, case):
    table, named = TABLES[case]
    if named in houses(setting)["drop"]:
        named = None
    table.to_csv("new.csv", index=False, sep=";", decimal=",")
    table.to_excel("new.xlsx", index=False)
    frames = [] if setting == "images" else [table]  # A test frame needs absolute paths.
    for given in ["new.csv", "new.xlsx", *frames]:
        tests = assert_same_rows(played(setting), houses(setting), given, named)
        (classes,) = [column.words for column in tests.columns if column.name == "y"]
        assert [classes[k] for k in tests.labels] == NEW["y"].tolist()[: len(table)]


@pytest.mark.parametrize("setting", ["plain", "schema"])
def test_arrays_are_read_like_the_columns_of_a_table(setting):
    table = with_cell("heating", "solar")
    days = (pd.to_datetime(table["built"], dayfirst=True) - pd.Timestamp(0)).dt.days
    np.savez("new.npz", **table.assign(built=days).to_dict("list"))
    assert_same_rows(played(setting), houses(setting), "new.npz", "heating", source="npz")
    with pytest.warns(DatasetWarning, match="heating"):
        np.testing.assert_array_equal(predict(setting, "new.npz", player=0), predict(setting, table, player=0))


@pytest.mark.parametrize("encoders", [{}, {"x": "patches"}])
def test_an_archive_gives_the_same_rows_for_tests_and_predictions(encoders):
    pixels = np.random.default_rng(1).integers(256, size=(N, 16, 16), dtype=np.uint8)
    arrays = {"x": pixels, **HOUSES[["area", "y"]].to_dict("list")}
    np.savez("houses.npz", **arrays)
    data = {"source": "npz", "file": "houses.npz", "encoders": encoders}
    run = played(f"arrays {len(encoders)}", data)
    for change in ({"x": pixels.astype(np.float32)}, {"area": np.arange(N)}):
        np.savez("new.npz", **arrays | change)
        assert_same_rows(run, data, "new.npz", None)
    np.testing.assert_array_equal(predict(run, arrays, player=0), predict(run, "houses.npz", player=0))
    with pytest.warns(DatasetWarning, match="lacks area"):
        predict(run, pixels, player=0)
    with pytest.raises(DatasetError, match="'area' has shape"):
        predict(run, arrays | {"area": np.ones((N, 2))}, player=0)


def test_a_new_category_in_an_archive_is_a_missing_value():
    np.savez("words.npz", **HOUSES[["area", "heating", "y"]].to_dict("list"))
    data = {"source": "npz", "file": "words.npz"}
    table = with_cell("heating", "solar")
    np.savez("new.npz", **table.to_dict("list"))
    run = played("words", data, model={"kind": "trees"})
    for given in ("new.npz", table):
        assert assert_same_rows(run, data, given, "solar").gaps.sum() == 1


def test_a_missing_column_is_named():
    renamed = NEW.rename(columns={"area": "area_m2"})
    assert_same_rows(played("classes"), houses("classes"), renamed, "lacks area")
    with pytest.warns(DatasetWarning, match="lacks area"):
        predict(played("plain"), renamed, player=0)
    with pytest.raises(ValueError, match="'area'"):
        as_test_rows(houses("plain"), file=renamed)
    with pytest.raises(DatasetError, match="area, bedrooms"):
        predict("plain", NEW[["y"]], player=0)


@pytest.mark.parametrize(
    ("setting", "column", "value", "read_as"),
    [("plain", "bedrooms", 6, None), ("schema", "heating", "solar", "other"), ("schema", "area", 900, 250)],
)
def test_a_new_value_is_missing_unless_the_schema_replaces_it(setting, column, value, read_as):
    expected = predict(played(setting), with_cell(column, read_as), player=0)
    with pytest.warns(DatasetWarning, match=column):
        assert predict(setting, with_cell(column, value), player=0).equals(expected)


def test_the_predictions_for_a_frame_have_its_index():
    frame = HOUSES.iloc[[8, 3, 3]]
    found = predict(played("plain"), frame, player=0)
    assert found.index.equals(frame.index)
    np.testing.assert_allclose(found, predict("plain", "houses.csv", player=0).iloc[[8, 3, 3]])
    with pytest.raises(DatasetError, match="no row"):
        predict("plain", frame[:0], player=0)


def test_a_frame_may_stand_for_one_array():
    x = HOUSES[["area", "visits"]]
    run = played("pair", {"source": (x, HOUSES["y"].to_numpy(str)), "label": "label"})
    np.testing.assert_array_equal(predict(run, x, player=0), predict(run, x.to_numpy(), player=0))
    for reordered in (x.iloc[:, ::-1], {"x": x.iloc[:, ::-1]}, (x.iloc[:, ::-1], HOUSES["y"])):
        np.testing.assert_array_equal(predict(run, reordered, player=0), predict(run, x, player=0))
    with pytest.warns(DatasetWarning, match="but player 0 generates"):
        predict(run, 1000 * x, player=0)


def test_test_rows_without_gaps_get_the_indicator_of_missing_values():
    HOUSES[HOUSES["radon"] != "<5"].to_csv("new.csv", index=False)
    data = houses("separate with a schema")
    assert "radon (gap)" in as_test_rows(data, file="new.csv").batch.space


def test_a_frame_that_names_variables_is_not_taken_for_an_array_of_its_width():
    rng = np.random.default_rng(0)
    np.savez("mixed.npz", x=rng.normal(size=(N, 2)), age=rng.normal(size=N), y=np.arange(N) % 2)
    reader = reader_of(played("mixed-arrays", {"source": "npz", "file": "mixed.npz"}))
    with pytest.warns(DatasetWarning, match="lacks x"):
        ((_, parts),) = reader.read([pd.DataFrame({"age": [0.5, -0.25], "y": [0, 1]})])
    assert [part.variable.name for part in parts] == ["age"]


def test_a_fraction_of_a_count_is_rounded_down():
    tests = assert_same_rows(played("plain"), houses("plain"), with_cell("visits", 20.5), "visits")
    assert tests.batch["visits"][0] == 20
