"""Codes, constants, dates and repeated words are read as what they are, and are written back unchanged."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.games.data.preprocessing.columns.columns import Table
from nashgossip.games.data.preprocessing.columns.known_columns import table_like
from nashgossip.games.data.preprocessing.columns.stored_types import typed_frame
from nashgossip.games.metadata.columns import Column

from .....tables import load_table

DAYS = pd.date_range("2022-01-05", periods=24, freq="17D")


def read(folder, cells, name="x", **options):
    pd.DataFrame({name: cells, "group": "a"}).to_csv(folder / "t.csv", index=False)
    return load_table(folder / "t.csv", model_gaps=True, **options)


def written(data):
    """The first column of a CSV file with the rows of a data set."""
    text = typed_frame(data.table(), data.columns, ".csv").to_csv(index=False)
    return [line.split(",")[0] for line in text.splitlines()[1:]]


@pytest.mark.parametrize(
    ("name", "cells", "kind"),
    [
        ("x", ["731000000000000119", "731000000000000107", ""] * 4, "categorical"),
        ("x", ["731000000000000119", "900000000000207008", ""] * 4, "categorical"),
        ("x", ["73100000000000011900001", "90000000000020700800001"] * 4, "categorical"),
        ("x", ["1", "1a", "2", "3"] * 6, "categorical"),
        ("x", ["1a", "2a", "3a"] * 6, "categorical"),
        ("x", ["5 mg", "10 mg"] * 6, "categorical"),
        ("x", ["0303", "1200"] * 6, "categorical"),
        ("zip_code", [str(10_000 + 977 * k) for k in range(14)] * 3, "categorical"),
        ("icd9", ["250.1", "250.10", "401.9"] * 4, "categorical"),
        ("lines_of_code", [str(10_000 + 977 * k) for k in range(14)] * 3, "real"),
        ("x", [str(1000 + 977 * k) for k in range(30)] + ["N"] * 20 + [""], "real"),
        ("x", [str(1000 + 977 * k) for k in range(30)] + [""], "real"),
        ("x", [f"{k}.5" for k in range(5, 20)] + ["<5"] * 20, "real"),
        ("x", ["1", "2", "3", "N"] * 6, "categorical"),
        ("x", ["2.50"] * 7, "real"),
        ("x", ["1.0"] * 7, "categorical"),
        ("x", [str(20_000_000 + 7919 * k) for k in range(30)], "real"),
        ("x", [*DAYS.strftime("%Y%m%d"), "0", "0", "0"], "date"),
        ("x", [*DAYS.strftime("%d%b%Y").str.upper()], "date"),
        ("x", [f"{day:02}JAN2023" for day in range(1, 20)], "date"),
        ("x", [*DAYS.strftime("%d%b%Y:08:30:15").str.lower().str.title()], "date"),
        ("x", [*DAYS.strftime("%Y-%m-%d"), *["ongoing"] * 9], "date"),
    ],
)
def test_a_column_has_its_kind_and_is_written_as_it_was_read(tmp_path, name, cells, kind):
    data = read(tmp_path, cells, name)
    assert data.views[0].kind == kind
    assert written(data) == cells


def test_the_first_and_the_last_date_are_written_as_they_were_read(tmp_path):
    cells = [*DAYS.strftime("%Y-%m-%d"), *["9999-12-31", "0001-01-01"] * 3]
    assert written(read(tmp_path, cells)) == cells


def test_dates_with_a_time_of_midnight_are_generated_at_midnight(tmp_path):
    column = read(tmp_path, DAYS.strftime("%Y-%m-%dT%H:%M:%S")).columns[0]
    assert {cell[10:] for cell in column.cells(np.linspace(-1, 1, 7))} == {"T00:00:00"}


def test_two_digit_years_lie_in_one_period(tmp_path):
    born = pd.date_range("1955-03-20", "1984-12-31", freq="200D")
    data = read(tmp_path, born.strftime("%d.%m.%y"))
    assert data.columns[0].numbers(data.batch["x"]) == pytest.approx((born - pd.Timestamp("1970-01-01")).days)
    assert data.notes[0].endswith("from 1955 to 1984")


def test_dates_are_rounded_to_the_unit_of_their_format():
    assert Column("x", "x", "real", date="%Y-%m-%d").cells([0.4, 0.6, -0.4]) == [
        "1970-01-01",
        "1970-01-02",
        "1970-01-01",
    ]
    assert Column("x", "x", "real", date="%H:%M").cells([0.499999, 0.999999]) == ["12:00", "23:59"]


@pytest.mark.parametrize(("value", "generated"), [(0.1, [-3.0, 2.0]), (0.12345678901234568, [1.0]), (2024, [0, 1])])
def test_a_constant_is_exact_whatever_a_model_generates(value, generated):
    (column,) = Dataset.of({"x": [value] * 7}).columns
    assert Column.from_json(column.as_json()).cells(generated) == [value] * len(generated)


@pytest.mark.parametrize(
    ("name", "cells", "kind"),
    [
        ("zip_code", [str(10_000 + 977 * k) for k in range(14)] * 3, "real"),
        ("x", [*DAYS.strftime("%Y%m%d")], "real"),
        ("x", [*DAYS.strftime("%d%b%Y")], "identifier"),
        ("x", [str(1000 + 977 * k) for k in range(30)] * 2 + ["N"] * 20, "categorical"),
        ("Unnamed: 0", [str(k * 37 % 101) for k in range(30)], "real"),
    ],
)
def test_some_kinds_are_recognised_only_with_detailed_kinds(tmp_path, name, cells, kind):
    assert read(tmp_path, cells, name, detailed_kinds=False).views[0].kind == kind
    assert read(tmp_path, cells, name).views[0].kind != kind


WEIGHTS = [50.5 + k for k in range(20)]


@pytest.mark.parametrize(
    ("others", "options", "gaps"),
    [
        (WEIGHTS, {}, 3),
        ([-20.5, *WEIGHTS], {}, 3),
        ([-700.0, *WEIGHTS], {}, 0),
        ([-700.0, *WEIGHTS], {"robust_kinds": True}, 3),
        (WEIGHTS, {"kinds": {"x": "real"}}, 0),
    ],
)
def test_a_code_far_below_all_numbers_is_a_missing_value(others, options, gaps):
    (column,) = Dataset.of({"x": [*others, *[-999] * 3]}, **options).columns
    assert column.gaps == gaps
    assert Column.from_json(column.as_json()).placeholder == (-999 if gaps else None)
    assert ("-999" in column.note) == bool(gaps)


def test_the_code_is_missing_in_further_rows_too():
    known = Dataset.of({"x": [*WEIGHTS, -999]})
    further = Table("new", pd.DataFrame({"x": [60.5, -999]}))
    assert table_like(known, further, {}, {})["x"].missing.tolist() == [False, True]


def test_a_street_is_no_unit():
    addresses = [f"{k} {('High', 'Mill')[k % 2]} Road, Leeds" for k in range(1, 60)]
    assert Dataset.of({"home": addresses, "ward": "a"}).columns[0].kind == "identifier"


def test_a_column_of_lists_is_refused_unless_it_is_dropped():
    rows = {"tags": [["a"], ["b", "c"]], "x": [1.5, 2.5]}
    with pytest.raises(DatasetCorrupt, match="--drop tags"):
        Dataset.of(rows)
    assert Dataset.of(rows, drop=["tags"]).batch.space.names == ("x",)
