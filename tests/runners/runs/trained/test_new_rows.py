"""Training rows, test rows and rows to predict are read alike."""

import unicodedata
import warnings
from functools import cache
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from PIL import Image

from nashgossip.games.data.dataset import values_by_name
from nashgossip.games.data.errors import DatasetError
from nashgossip.games.data.evaluation_rows import source_tests
from nashgossip.games.data.preprocessing.columns import known_columns
from nashgossip.runners import load_experiment, predict, run_experiment
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.runners.experiments.files.objects import given_table
from nashgossip.runners.experiments.sections.data.loading import prepared_data
from nashgossip.runners.runs.trained.classify import _predictor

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
NEW = HOUSES[:12]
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
    "new number": (with_cell("bedrooms", 6), None),
    "new word": (with_cell("heating", "solar"), "heating"),
    "word among numbers": (with_cell("area", "large").astype(str), "area"),
    "word among dates": (with_cell("built", "soon"), "built"),
    "another unit": (with_cell("distance", "3.5 mi"), "distance"),
    "capitals": (NEW.assign(garden=NEW["garden"].astype(str).str.upper()), None),
    "one compact date": (NEW[:1].assign(built=20030314), None),
    "fraction of a count": (with_cell("visits", 20.6), None),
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
    with pytest.MonkeyPatch.context() as context:
        context.chdir(tmp_path_factory.mktemp("houses"))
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
        file = given_table(file)  # Beside an archive, a test frame stands for the array x.
    test = {"file": file, **options} if isinstance(file, str) else file
    return source_tests(prepared_data(load_experiment(content(**data, test=test, plain_split=True)), [0, 1]))[0]


@cache
def reader_of(run):
    return _predictor(run, 0, None, None).reader


def assert_same_rows(run, data, given, named, **test):
    """Compares both ways of reading. Each must warn of the variable `named`, and of nothing else."""
    reader = reader_of(run)
    with patch.object(known_columns._LOG, "warning") as log:
        ((_, parts),) = reader.read([given])
        tests = as_test_rows(data, file=given, **test)
    messages = [str(call.args) for call in log.call_args_list]
    assert len(messages) == (2 if named else 0), messages
    assert all(named in message for message in messages)
    expected = values_by_name(tests)
    assert {part.variable.name for part in parts} == expected.keys() - {"y"}
    for variable, values, missing in parts:
        np.testing.assert_array_equal(values, expected[variable.name].values)
        np.testing.assert_array_equal(missing, expected[variable.name].missing)
    return tests


def assert_read_as_in_training(run, data, forms, **sections):
    reader = reader_of(played(run, data, **sections))
    with warnings.catch_warnings(action="ignore"):
        (dataset,) = prepared_data(load_stored(Path(run)), [0, 1]).datasets
    expected = values_by_name(dataset)
    for form, given in forms.items():
        with warnings.catch_warnings(action="ignore"):
            ((_, parts),) = reader.read(given if isinstance(given, list) else [given])
        assert tuple(part.variable.name for part in parts) == reader.space.names, form
        for variable, values, missing in parts:
            own = expected[variable.name]
            np.testing.assert_array_equal(missing, own.missing, f"{form}: {variable.name}")
            np.testing.assert_allclose(values, own.values, atol=1e-6, err_msg=f"{form}: {variable.name}")


def forms_of(table):
    """Returns a table in each container and each file format."""
    table.to_csv("all.csv", index=False)
    table.to_csv("all.tsv", index=False, sep="\t", encoding="utf-16")
    table.to_excel("all.xlsx", index=False)
    table.to_parquet("all.parquet")
    table.to_json("all.jsonl", orient="records", lines=True)
    files = {name: Path(name) for name in ("all.csv", "all.tsv", "all.xlsx", "all.parquet", "all.jsonl")}
    containers = {"frame": table, "columns": table.to_dict("list"), "arrow": pa.Table.from_pandas(table)}
    containers["series"] = dict(table.items())
    return files | containers | {"reordered": table.iloc[:, ::-1], "other index": table.set_axis(table.index[::-1])}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("setting", ["plain", "schema", "classes", "separate with a schema", "budget"])
def test_the_training_table_is_read_as_in_training(setting):
    table = HOUSES.assign(area=[np.nan, *HOUSES["area"][1:]], heating=["solar", None, *HOUSES["heating"][2:]])
    table.loc[2, "radon"] = "broken"
    table.to_csv("untidy.csv", index=False)
    data = houses("plain" if setting == "budget" else setting) | {"file": "untidy.csv"}
    sections = {"privacy": {"epsilon": 5, "secret": False}} if setting == "budget" else {}
    assert_read_as_in_training(f"untidy {setting}", data, forms_of(table), **sections)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("dtype", ["uint8", "float32"])
def test_the_training_images_are_read_as_in_training(dtype):
    pixels = np.random.default_rng(1).integers(256, size=(N, 4, 4)).astype(dtype)
    np.savez(f"{dtype}.npz", x=pixels, y=np.arange(N) % 2)
    forms = {
        "file": Path(f"{dtype}.npz"),
        "array": pixels,
        "mapping": {"x": pixels},
        "pair": (pixels, np.arange(N) % 2),
    }
    forms |= {"bytes": pixels.astype(np.uint8), "floats": pixels.astype(float)}
    assert_read_as_in_training(f"{dtype} run", {"source": "npz", "file": f"{dtype}.npz"}, forms)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("source", ["table", "text"])
def test_the_training_texts_are_read_as_in_training(source):
    clean = [f"한국어 café {k}\nzwei Wörter" for k in range(40)]
    texts = [unicodedata.normalize("NFD", text).replace(" ", "\u00a0").replace("\n", "\r\n") for text in clean]
    table = pd.DataFrame({"text": texts, "y": ["a", "b"] * 20})
    table.to_parquet("texts.parquet")
    for k, text in enumerate(texts):
        Path(f"{k}.txt").write_bytes(f"{text}\n".encode())
    data = {"source": source, "file": "texts.parquet", **({"encoders": {"text": None}} if source == "table" else {})}
    forms = {"strings": texts, "clean strings": clean, "files": [Path(f"{k}.txt") for k in range(40)]}
    forms |= {"frame": table, "table": Path("texts.parquet"), "columns": {"text": texts}, "series": table["text"]}
    assert_read_as_in_training(f"{source} run", data, forms)


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["plain", "schema"])
def test_arrays_are_read_like_the_columns_of_a_table(setting):
    table = with_cell("heating", "solar")
    days = (pd.to_datetime(table["built"], dayfirst=True) - pd.Timestamp(0)).dt.days
    np.savez("new.npz", **table.assign(built=days).to_dict("list"))
    assert_same_rows(played(setting), houses(setting), "new.npz", "heating", source="npz")
    np.testing.assert_array_equal(predict(setting, "new.npz", player=0), predict(setting, table, player=0))


@pytest.mark.slow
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
    with pytest.raises(DatasetError, match="lacks area"):
        predict(run, pixels, player=0)
    with pytest.raises(DatasetError, match="'area' has shape"):
        predict(run, arrays | {"area": np.ones((N, 2))}, player=0)


@pytest.mark.slow
def test_a_new_category_in_an_archive_is_a_missing_value():
    np.savez("words.npz", **HOUSES[["area", "heating", "y"]].to_dict("list"))
    data = {"source": "npz", "file": "words.npz"}
    table = with_cell("heating", "solar")
    np.savez("new.npz", **table.to_dict("list"))
    run = played("words", data, model={"kind": "trees"})
    for given in ("new.npz", table):
        assert assert_same_rows(run, data, given, "solar").gaps.sum() == 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("setting", ["plain", "classes"])
@pytest.mark.parametrize(
    ("table", "cause"),
    [
        (NEW.rename(columns={"area": "area_m2"}), "area"),
        (NEW.drop(columns="heating"), "heating"),
        (NEW.assign(heating=NEW["heating"].replace("gas", "natural gas")), "heating natural gas"),
        (NEW.assign(area=["large"] * 4 + [50] * 8).astype(str), "'area' .* holds texts"),
        (NEW.assign(area=NEW["area"].astype(str) + " %"), "'area' .* expected no unit"),
    ],
)
def test_a_table_that_would_be_misread_is_refused(table, cause, setting):
    with pytest.raises(DatasetError, match=cause):
        predict(played(setting), table, player=0)
    with pytest.raises(ValueError, match=cause):
        as_test_rows(houses(setting), file=table)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("setting", "column", "value", "read_as"),
    [
        ("plain", "bedrooms", 7, 5),
        ("plain", "bedrooms", 0, 1),
        ("plain", "visits", 20.6, 21),
        ("plain", "heating", "solar", None),
        ("schema", "heating", "solar", "other"),
        ("schema", "area", 900, 250),
    ],
)
@pytest.mark.filterwarnings("ignore:.*(solar|cells of)")
def test_a_new_value_is_read_as_the_nearest_known_one(setting, column, value, read_as):
    reader = reader_of(played(setting))
    (_, found), (_, expected) = reader.read([with_cell(column, value), with_cell(column, read_as)])
    for one, other in zip(found, expected, strict=True):
        np.testing.assert_array_equal(one.values, other.values)
        np.testing.assert_array_equal(one.missing, other.missing)


@pytest.mark.slow
def test_a_new_code_is_not_read_as_the_nearest_one():
    run = played("codes", houses("plain") | {"options": {"kinds": {"bedrooms": "categorical"}}})
    with pytest.raises(DatasetError, match="bedrooms 6"):
        predict(run, NEW.assign(bedrooms=6), player=0)


@pytest.mark.slow
def test_a_player_needs_only_the_columns_that_it_observes():
    data = houses("plain") | {"columns": ["area", "visits"], "drop": [], "observed": {"0": ["area", "y"]}}
    run = played("observed", data)
    assert len(predict(run, NEW[["area"]], player=0)) == len(NEW)
    assert len(predict(run, NEW[["area"]], player=1, variable="area")) == len(NEW)
    with pytest.raises(DatasetError, match="lacks visits"):
        predict(run, NEW[["area"]], player=1)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("is_stored", [True, False])
def test_arrays_on_another_scale_are_refused(is_stored):
    x, y = np.random.default_rng(1).random((N, 4, 4)), np.arange(N) % 2
    data = {"source": (x, y), "label": "label"}
    run = played(f"floats {is_stored}", data)
    if not is_stored:  # As under a privacy budget.
        file = Path(run, "preprocessor.json")
        file.write_text(file.read_text().replace('"scales"', '"unused"'))
    for few in (x[:1], x[x.max(axis=(1, 2)).argmin()][None], x * 0.7):
        predict(run, few, player=0)
    for other in (x * 255, x[:1] * 255, x * 16, x / 255, *([x / 16, 2 * x - 1] if is_stored else [])):
        with pytest.raises(DatasetError, match="expected the scale of the private rows"):
            predict(run, other, player=0)
    with pytest.raises(DatasetError, match="expected the scale of the private rows"):
        source_tests(prepared_data(load_experiment(content(**data, test=(x * 16, y))), [0, 1]))


@pytest.mark.slow
def test_the_predictions_for_a_frame_have_its_index():
    frame = HOUSES.iloc[[8, 3, 3]]
    found = predict(played("plain"), frame, player=0)
    assert found.index.equals(frame.index)
    np.testing.assert_allclose(found, predict("plain", "houses.csv", player=0).iloc[[8, 3, 3]])
    with pytest.raises(DatasetError, match="no row"):
        predict("plain", frame[:0], player=0)


@pytest.mark.slow
def test_a_frame_may_stand_for_one_array():
    x = HOUSES[["area", "visits"]]
    run = played("pair", {"source": (x, HOUSES["y"].to_numpy(str)), "label": "label"})
    np.testing.assert_array_equal(predict(run, x, player=0), predict(run, x.to_numpy(), player=0))
    for reordered in (x.iloc[:, ::-1], {"x": x.iloc[:, ::-1]}, (x.iloc[:, ::-1], HOUSES["y"])):
        np.testing.assert_array_equal(predict(run, reordered, player=0), predict(run, x, player=0))
    with pytest.raises(DatasetError, match="expected the scale"):
        predict(run, 1000 * x, player=0)


def test_test_rows_without_gaps_get_the_indicator_of_missing_values():
    HOUSES[HOUSES["radon"] != "<5"].to_csv("new.csv", index=False)
    data = houses("separate with a schema")
    assert "radon (gap)" in as_test_rows(data, file="new.csv").batch.space


@pytest.mark.slow
def test_a_frame_that_names_variables_is_not_taken_for_an_array_of_its_width():
    rng = np.random.default_rng(0)
    np.savez("mixed.npz", x=rng.normal(size=(N, 2)), age=rng.normal(size=N), y=np.arange(N) % 2)
    reader = reader_of(played("mixed-arrays", {"source": "npz", "file": "mixed.npz"}))
    with pytest.raises(DatasetError, match="lacks x"):
        reader.read([pd.DataFrame({"age": [0.5, -0.25], "y": [0, 1]})])


def test_the_end_of_a_long_text_counts():
    endings = {"a": "aaa aab aba", "b": "zzz zzy zyz"}
    rows = [(f"{text} {k}", name) for name, text in endings.items() for k in range(30)]
    pd.DataFrame(rows, columns=["text", "y"]).to_csv("ends.csv", index=False)
    run = played("ends", {"source": "text", "file": "ends.csv", "options": {"length": 20}})
    texts = [f"1 2 3 4 5 6 7 8 9 10 11 {text} {text}" for text in endings.values()]
    for given in (texts, pd.DataFrame({"text": texts})):
        assert predict(run, given, player=0).idxmax(axis=1).tolist() == ["a", "b"]
