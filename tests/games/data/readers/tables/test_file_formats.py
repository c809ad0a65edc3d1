"""Typed files keep their data types from input to output, and the files of pandas, Stata, SAS and SPSS are read."""

import sys
from datetime import date, time

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from nashgossip.games.data.errors import DatasetNotFound
from nashgossip.games.data.preprocessing.columns.stored_types import typed_frame
from nashgossip.runners.storage.export import write_table

from .....tables import load_table, load_tables

N = 24
STAMPS = pd.date_range("2024-03-01 08:30:15", periods=N, freq="49h", unit="us")
TYPED = pd.DataFrame(
    {
        "insured": [True, False] * (N // 2),
        "seen": STAMPS,
        "born": [date(1950 + k, 3, 1 + k) for k in range(N)],
        "woke": [time(k, 30) for k in range(N)],
        "waited": pd.to_timedelta(np.arange(N) * 7, "min").as_unit("us"),
        "stayed": pd.to_timedelta(np.arange(N) % 3, "D").as_unit("us"),
        "ward": ["101", "102"] * (N // 2),
        "day": [20220301 + k for k in range(N)],
    }
)
PLAIN = pd.DataFrame({"ward": ["east", "west"] * (N // 2), "pulse": np.arange(N) / 2})


def round_trip(source, target):
    data = load_table(source, model_gaps=True)
    write_table(target, [typed_frame(data.table(), data.columns, target.suffix)])
    return target


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("gaps", [False, True])
def test_parquet_keeps_types_and_values(tmp_path, gaps):
    rows = TYPED.assign(
        zoned=STAMPS.tz_localize("Europe/Oslo"),
        offset=STAMPS.tz_localize("+05:30"),
        fever=(36 + np.arange(N) / 10).astype(np.float32),
        finding=[731000000000000119, 731000000000000107] * (N // 2),
    )
    table = pa.Table.from_pandas(rows).replace_schema_metadata()
    if gaps:
        table = table.take(pa.array([*range(N), None]))
    pq.write_table(table, tmp_path / "in.parquet")
    after = pq.read_table(round_trip(tmp_path / "in.parquet", tmp_path / "out.parquet"))
    assert after.schema.types == table.schema.types
    assert after.to_pydict() == table.to_pydict()
    assert {column.name: column.decimals for column in load_table(tmp_path / "in.parquet").columns}["fever"] == 1


def test_a_workbook_keeps_types_and_values(tmp_path):
    rows = TYPED.assign(crp=[*(np.arange(N - 4) + 5.5), *["<5"] * 4], left=[*STAMPS[4:], *["ongoing"] * 4])
    write_table(tmp_path / "in.xlsx", [rows])
    round_trip(tmp_path / "in.xlsx", tmp_path / "out.xlsx")
    before, after = (
        pd.read_excel(tmp_path / name, dtype=object, engine="openpyxl") for name in ("in.xlsx", "out.xlsx")
    )
    assert after.map(repr).to_dict() == before.map(repr).to_dict()
    mixed = pd.read_parquet(round_trip(tmp_path / "in.xlsx", tmp_path / "out.parquet"))
    assert mixed["crp"].tolist() == list(map(str, rows["crp"]))


def test_what_excel_cannot_hold_is_written_as_text(tmp_path):
    rows = pd.DataFrame({"seen": STAMPS.tz_localize("Europe/Oslo"), "finding": 731000000000000119})
    rows.to_parquet(tmp_path / "in.parquet")
    first = pd.read_excel(
        round_trip(tmp_path / "in.parquet", tmp_path / "out.xlsx"), dtype=object, engine="openpyxl"
    ).iloc[0]
    assert first.tolist() == ["2024-03-01T08:30:15+01:00", "731000000000000119"]


def test_the_files_of_several_players_keep_the_types_on_which_they_agree(tmp_path):
    TYPED.to_parquet(tmp_path / "a.parquet")
    TYPED[["seen", "insured"]].astype({"insured": str}).to_parquet(tmp_path / "b.parquet")
    first, _ = load_tables([{"file": tmp_path / name} for name in ("a.parquet", "b.parquet")])
    assert [column.dtype for column in first.columns[:5]] == ["", "datetime", "date", "time", "duration[min]"]


@pytest.mark.parametrize("writer", ["csv", "excel", "parquet", "stata", "json"])
def test_the_index_of_a_shuffled_frame_is_not_a_variable(tmp_path, writer):
    file = tmp_path / f"t.{ {'excel': 'xlsx', 'stata': 'dta'}.get(writer, writer) }"
    getattr(PLAIN.set_axis(np.arange(N) * 37 % 101), f"to_{writer}")(file)
    assert load_table(file).table().equals(PLAIN)


def test_a_named_index_is_kept_on_request(tmp_path):
    PLAIN.set_index("ward").to_parquet(tmp_path / "t.parquet")
    assert "ward: left out, as it is the index of a pandas frame" in load_table(tmp_path / "t.parquet").notes[1]
    assert load_table(tmp_path / "t.parquet", "ward").batch.space.names == ("pulse", "ward")


@pytest.mark.parametrize("orient", ["columns", "index", "split", "table", "records"])
def test_the_json_layouts_of_pandas_are_read(tmp_path, orient):
    rows = PLAIN.assign(finding=pd.array([731000000000000119, 731000000000000107, None] * (N // 3), "Int64"))
    rows.to_json(tmp_path / "t.json", orient=orient, indent=1)
    assert load_table(tmp_path / "t.json", model_gaps=True).table().equals(rows)


def test_stata_is_read_with_labels_and_dates(tmp_path):
    rows = pd.DataFrame({"sex": [1, 2] * 12, "seen": STAMPS.normalize(), "answer": [1, 2, 3] * 8})
    labels = {"sex": {1: "male", 2: "female"}, "answer": {1: "yes", 2: "other", 3: "other"}}
    rows.to_stata(tmp_path / "t.dta", value_labels=labels, convert_dates={"seen": "td"})
    data = load_table(tmp_path / "t.dta")
    assert data.table().iloc[1].tolist() == ["female", "2024-03-03", "other"]


def test_spss_and_sas_are_read_with_labels_and_dates(tmp_path):
    pyreadstat = pytest.importorskip("pyreadstat")
    rows = pd.DataFrame({"sex": [1.0, 2.0] * 12, "age": [*range(20, 80, 3), *[99.0] * 4], "born": TYPED["born"]})
    labels = {"sex": {1: "male", 2: "female"}, "age": {99: "refused"}}
    pyreadstat.write_sav(rows, str(tmp_path / "t.sav"), variable_value_labels=labels)
    pyreadstat.write_xport(rows, str(tmp_path / "t.xpt"))
    spss, sas = (load_table(tmp_path / name, model_gaps=True) for name in ("t.sav", "t.xpt"))
    assert spss.table().iloc[[0, -1]].to_numpy().tolist() == [
        ["male", 20, "1950-03-01"],
        ["female", "refused", "1973-03-24"],
    ]
    assert sas.table().iloc[-1].tolist() == [2, 99, "1973-03-24"]


def test_a_missing_extra_is_named(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "pyreadstat", None)
    (tmp_path / "t.sav").write_bytes(b"$FL2")
    with pytest.raises(DatasetNotFound, match="t.sav is a file of SAS or SPSS, which needs the extra 'sas-spss'"):
        load_table(tmp_path / "t.sav")
