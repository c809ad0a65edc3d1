"""With `typed=True`, predictions and generated rows have the user's types. Without it, they have the released ones."""

import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip import generate, predict, run_experiment

K = np.arange(60) % 2
X = pd.DataFrame({"u": 20.0 * K + np.arange(60) / 60, "v": np.arange(60) % 7 / 2})


@pytest.fixture(autouse=True)
def _somewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def played(source, model="naive-bayes", **data):
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": source, "label": "y", **(data or {"split": {"kind": "iid"}})},
        "model": {"kind": model},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    }
    with warnings.catch_warnings(action="ignore"):
        run_experiment(experiment, out="run", progress=False)
    return "run"


@pytest.mark.parametrize(
    ("labels", "as_array"),
    [
        (K * 10 + 10, False),
        (K > 0, False),
        (pd.Categorical(K * 5), False),
        (K.astype(str), False),
        (K, True),
        (K * 10 + 10, True),
    ],
)
@pytest.mark.slow_after(1)
def test_labels_have_their_type(labels, as_array):
    run = played((X.to_numpy(), labels) if as_array else X.assign(y=labels))
    expected = pd.Series(labels, name="class")
    found = predict(run, X, player=0, with_class=True, typed=True)
    pd.testing.assert_series_equal(found.pop("class"), expected)
    assert list(found.idxmax(axis=1)) == list(expected)
    assert list(predict(run, X, player=0, with_class=True)["class"]) == list(map(str, expected))
    assert generate(run, 0, rows=9).table(typed=True)["y"].dtype == expected.dtype


@pytest.mark.parametrize("sites", [np.arange(60) // 30 + 7, (np.arange(60) // 30 + 7).astype(str)])
@pytest.mark.slow
def test_sites_have_their_type(sites):
    rows = generate(played(X.assign(y=K, site=sites), player="site"), rows=1)
    assert list(rows.table(typed=True)["site"]) == [sites[0], sites[-1]]
    assert list(rows.table()["site"]) == ["7", "8"]


@pytest.mark.parametrize("target", [pd.to_timedelta(X["u"].round(1), unit="h"), X["u"]])
@pytest.mark.slow
def test_a_target_has_its_type_and_the_same_values(target):
    run = played(X.assign(y=target), "default", options={"kinds": {"y": "real", "u": "real"}}, split={"kind": "iid"})
    typed = predict(run, X, player=0, typed=True)["y"]
    assert typed.dtype.kind == target.dtype.kind
    unit = pd.Timedelta(days=1) if target.dtype.kind == "m" else 1
    np.testing.assert_allclose(typed / unit, predict(run, X, player=0)["y"], atol=1 / 1440)


@pytest.mark.slow
def test_one_missing_cell_changes_no_type_of_a_declared_column(tmp_path):
    kinds = {"kind": "categorical", "categories": [0, 1]}
    schema = {"columns": {"k": {**kinds, "fill": 0}, "y": kinds}}
    found = []
    for first in (0, None):
        run = played(pd.DataFrame({"k": [first, *K[1:].tolist()], "y": K}), schema=schema, split={"kind": "iid"})
        found.append((generate(run, 0, rows=9).table(typed=True).dtypes["k"], Path(run, "columns.json").read_text()))
        Path(run).rename(tmp_path / str(first))
    assert found[0] == found[1]


@pytest.mark.slow
def test_class_labels_are_numbers_for_a_run_on_their_parquet_file():
    datasets = pytest.importorskip("datasets")
    rows = datasets.Dataset.from_dict({"colour": K, "y": K})
    rows = rows.cast_column("colour", datasets.ClassLabel(names=["red", "blue"]))
    rows.to_parquet("rows.parquet")
    run = played("table", file="rows.parquet", split={"kind": "iid"})
    assert list(predict(run, rows, player=0, with_class=True, typed=True)["class"]) == list(K)


@pytest.mark.slow
def test_predict_ignores_the_other_entries_of_a_dictionary():
    run = played((X, K))
    others = {"ids": pd.DataFrame({"id": range(60)}), "tokens": [[1] * (1 + k) for k in K]}
    assert list(predict(run, {"x": X[["v", "u"]], **others}, player=0).to_numpy().argmax(axis=1)) == list(K)


@pytest.mark.slow
def test_the_same_instants_in_another_time_zone_get_the_same_predictions():
    times = pd.Timestamp("2024-03-01", tz="Asia/Tokyo") + pd.to_timedelta(600 * K + np.arange(60), unit="min")
    rows = pd.DataFrame({"seen": times})
    run = played(rows.assign(y=K), "trees")
    local, in_utc = (predict(run, one, player=0) for one in (rows, rows.assign(seen=times.tz_convert("UTC"))))
    pd.testing.assert_frame_equal(local, in_utc)
