"""Tables as people, spreadsheets and databases save them hold the same rows, or are refused by line and value."""

from datetime import date
from decimal import Decimal
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.dataset import dataset_of
from nashgossip.games.data.errors import DatasetCorrupt, DatasetOptionError
from nashgossip.games.data.partition.dividing import split_dataset
from nashgossip.games.data.partition.owners import owner_notes, split_by_owner
from nashgossip.games.data.partition.splits import SplitError

from .....tables import load_table, load_tables

RIVERS = (
    "station,state,depth,fish\n"
    "Köln,clear,1.25,3\nBasel,muddy,2.5,0\nKöln,clear,3.75,5\nBasel,clear,-0.5,2\nKöln,muddy,12.25,9\n"
    "Basel,muddy,7.5,1\nKöln,clear,1001.5,4\nBasel,clear,4.25,12\n"
)


def read(folder: Path, text: str | bytes, name: str = "rivers.csv", **options) -> Dataset:
    (folder / name).write_bytes(text if isinstance(text, bytes) else text.encode())
    return load_table(folder / name, **options)


def comma(text: str) -> str:
    return text.replace(",", ";").replace(".", ",")


@pytest.mark.parametrize(
    "written",
    [
        RIVERS.encode("cp1252"),
        RIVERS.replace("\n", "\r"),
        RIVERS.replace(",", "\t"),
        RIVERS.replace(",", ", "),
        comma(RIVERS),
        comma(RIVERS).replace("1001,5", "1.001,5"),
        comma(RIVERS).replace("1001,5", "1\u00a0001,5"),
        RIVERS.replace("1001.5", '"1,001.5"'),
        RIVERS.replace("-0.5", "\u22120.5"),
        RIVERS.replace("-0.5", "(0.5)"),
        "sep=;\n" + RIVERS.replace(",", ";"),
        "Rivers of 2024\n\n" + RIVERS,
        "# Exported: 2024-05-06\n" + RIVERS,
        RIVERS.replace("fish\n", "fish\n,,m,-\n"),
        RIVERS.replace("\n", ",\n") + ",,,,\n,,,,\n",
        RIVERS + "Total,,1032.5,36\n",
        RIVERS + RIVERS.split("\n", 1)[0] + "\n",
        RIVERS.replace("muddy", "muddy ").replace("muddy ", "muddy", 1),
        RIVERS.replace("Köln", "Ko\u0308ln", 1),
        RIVERS.replace("station", "STATION").replace("state", "State "),
    ],
)
def test_the_same_table_in_other_forms(tmp_path: Path, written: str | bytes) -> None:
    found = read(tmp_path, written, label="state", player="station")
    expected = read(tmp_path, RIVERS, "plain.csv", label="state", player="station")
    assert found.owners.tolist() == expected.owners.tolist()
    assert found.gaps is None
    for mine, theirs in zip(found.batch.space, expected.batch.space, strict=True):
        assert found.batch[mine.name].tolist() == pytest.approx(expected.batch[theirs.name].tolist())
    assert found.table().iloc[:, :2].to_numpy().tolist() == expected.table().iloc[:, :2].to_numpy().tolist()


def test_a_workbook_is_read_from_its_largest_sheet(tmp_path: Path) -> None:
    frame = pd.DataFrame({"state": ["clear", "muddy"] * 4, "depth": np.arange(8) / 4, "seen": [date(2024, 5, 6)] * 8})
    with pd.ExcelWriter(tmp_path / "rivers.xlsx") as book:
        pd.DataFrame({"remark": ["see below"]}).to_excel(book, sheet_name="remarks", index=False)
        frame.to_excel(book, sheet_name="2024", index=False, startrow=2, startcol=1)
    found = load_table(tmp_path / "rivers.xlsx", "state")
    assert found.table()["depth"].tolist() == frame["depth"].tolist()
    assert found.table()["seen"].tolist() == ["2024-05-06"] * 8
    assert "several sheets (remarks, 2024), and 2024 was read" in found.notes[-1]
    assert len(load_table(tmp_path / "rivers.xlsx", sheet="remarks")) == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a,b\n1,x\n2,5,y\n3,z\n", r"line 3 of rivers.csv has 3 cells, more than the 2 columns"),
        ("a,b\n1,x\n2\n3,z\n", r"line 3 of rivers.csv has 1 cell, fewer than the 2 columns"),
        ('a,b\n1,x\n2,"y\nand more\n', r"line 3 of rivers.csv opens a quote that is never closed"),
        (
            "a;b\n1.234;x\n5.678;y\n",
            r"line 2 of rivers.csv: a is '1.234', .* decimal or a thousands separator; set .* decimal",
        ),
        ("a,b\n01/02/2024,x\n03/04/2024,y\n", r"line 2 of rivers.csv: a is '01/02/2024', .* set the option day_first"),
        ("station,b\nBern,1.5\n,2.5\n", r"line 3 of rivers.csv has no owner"),
        (bytes(range(256)) * 4, r"rivers.csv is not a text file"),
    ],
)
def test_what_can_be_read_in_two_ways_is_refused_by_line(tmp_path: Path, text: str | bytes, message: str) -> None:
    with pytest.raises(DatasetCorrupt, match=message):
        read(tmp_path, text, player="station" if "station" in str(text) else None)


def test_the_rest_of_the_table_or_an_option_decides(tmp_path: Path) -> None:
    thousands = "a;b\n1.234;0,5\n5.678;0,25\n"
    assert read(tmp_path, thousands).table()["a"].tolist() == [1234, 5678]
    assert read(tmp_path, "a;b\n1.234;x\n5.678;y\n", decimal=".").table()["a"].tolist() == [1.234, 5.678]
    days = "a,b\n01/02/2024,x\n03/05/2024,y\n"
    assert read(tmp_path, days, day_first=True).table()["a"].tolist() == ["01/02/2024", "03/05/2024"]
    spread = [read(tmp_path, days, day_first=first).columns[0].deviation for first in (True, False)]
    assert spread == [46.0, 31.5]  # half the days from 1 February to 3 May, and from 2 January to 5 March


def test_a_table_without_names_keeps_its_first_row(tmp_path: Path) -> None:
    found = read(tmp_path, RIVERS.split("\n", 1)[1])
    assert (len(found), found.batch.space.names[2]) == (8, "column 3")
    assert "set the option header to true" in found.notes[-1]
    assert len(read(tmp_path, RIVERS.split("\n", 1)[1], header=True)) == 7
    assert read(tmp_path, "land,2001,2002\na,1.5,2\nb,2.5,1\na,3.5,1\n").batch.space.names == ("land", "2001", "2002")


def test_cells_that_are_no_numbers_are_gaps_among_numbers_and_words_among_words() -> None:
    depth = [*np.arange(1.5, 31.5), None]
    rows = pd.DataFrame({"depth": [str(x) if x else "?" for x in depth], "state": ["None", "NA", "null"] * 10 + [""]})
    found = Dataset.of(rows)
    assert found.gaps.sum(axis=0).tolist() == [1, 1]
    assert found.notes[0].endswith("1 missing (1 with '?')")
    assert found.columns[1].words == ("NA", "None", "null")


def test_numbers_of_databases_units_dates_and_codes() -> None:
    rows = pd.DataFrame(
        {
            "price": [Decimal("3.50"), Decimal("4.25"), Decimal("5.00")] * 10,
            "dose": ["5 mg", "7.5 mg", "12 mg"] * 10,
            "born": ["31.12.1950", "01.02.1961", "05.06.1972"] * 10,
            "site": ["0101", "0202", "0303"] * 10,
            "day": pd.date_range("2024-05-06", periods=30, tz="Europe/Oslo"),
            "stay": pd.to_timedelta(np.arange(30) % 7 + 0.5, "D"),
            "year": np.arange(1950, 1980),
        }
    )
    found = Dataset.of(rows)
    kinds = {variable.name: variable.kind for variable in found.batch.space}
    assert [name for name, kind in kinds.items() if kind != "real"] == ["site"]
    assert found.columns[1].unit == "mg"
    back = found.table()
    for column in ("price", "born", "site", "year"):
        assert back[column].tolist() == rows[column].tolist()
    assert (back["dose"][0], back["day"][1], back["stay"][2]) == ("5.0 mg", "2024-05-07", 2.5)


def test_what_has_a_unit_is_measured_even_if_it_scatters_like_counts() -> None:
    weights = np.random.default_rng(0).poisson(70, 200)
    found = Dataset.of({"weight": [f"{x} kg" for x in weights], "visits": weights, "ill": ["yes", "no"] * 100})
    assert [variable.kind for variable in found.batch.space] == ["real", "count", "categorical"]


def test_what_names_or_numbers_the_rows_is_no_data() -> None:
    rng = np.random.default_rng(3)
    rows = pd.DataFrame(
        {
            "Unnamed: 0": np.arange(60),
            "patient": [f"N. {k}" for k in range(60)],
            "visit_id": np.repeat(np.arange(500, 520), 3),
            "ward": rng.choice(["a", "b"], 60),
            "pulse": rng.normal(70, 9, 60).round(1),
        }
    )
    found = Dataset.of(rows)
    assert found.batch.space.names == ("ward", "pulse")
    assert [column.kind for column in found.columns[:3]] == ["identifier"] * 3
    assert "patient: left out, as its 60 texts nearly all differ" in found.notes[1]
    assert Dataset.of(rows, columns=["patient", "pulse"]).batch.space.names == ("patient", "pulse")
    assert Dataset.of(rows, drop=["pulse"]).batch.space.names == ("ward",)


@pytest.mark.slow
def test_too_large_tables_are_refused_before_they_are_read(tmp_path: Path) -> None:
    names = ",".join(f"g{k}" for k in range(6000))
    with pytest.raises(DatasetOptionError, match=r"has 6,000 columns, expected at most 5,000; name those to keep"):
        read(tmp_path, f"{names}\n" + ",".join(["1.5"] * 6000))
    assert read(tmp_path, f"{names}\n" + ",".join(["1.5"] * 6000), columns=["g7"]).batch.space.names == ("g7",)
    with (tmp_path / "huge.csv").open("wb") as file:
        file.truncate(1 << 42)  # holds no block on disk
    with pytest.raises(DatasetCorrupt, match=r"huge.csv holds more than .* use a part"):
        load_table(tmp_path / "huge.csv")


def test_files_of_several_players_have_one_set_of_categories_and_one_scale(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("state,depth\nclear,1.5\nmuddy,2.5\n")
    (tmp_path / "b.csv").write_text("finding,depth\nfrozen,11.5\nmuddy,12.5\n")
    upper, lower = load_tables(
        [{"file": tmp_path / "a.csv", "label": "state"}, {"file": tmp_path / "b.csv", "label": "finding"}]
    )
    assert upper.batch.space == lower.batch.space
    assert (upper.labels.tolist(), lower.labels.tolist()) == ([0, 2], [1, 2])
    assert lower.batch["depth"].mean() - upper.batch["depth"].mean() == pytest.approx(
        10 / np.std([1.5, 2.5, 11.5, 12.5])
    )
    with pytest.raises(DatasetOptionError, match="read as one"):
        load_tables([{"file": tmp_path / "a.csv"}, {"file": tmp_path / "b.csv", "kinds": {"depth": "count"}}])


def test_units_and_codes_stay_with_a_column_that_the_first_file_spells_otherwise(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("depth,code\n1.5,1.3\n2.5,1.3\n")
    (tmp_path / "b.csv").write_text("Depth,code\nm,\n11.5,1.3\n12.5,1.3\n")
    (tmp_path / "c.jsonl").write_text('{"Code": "1.10"}\n{"Code": "1.1"}\n' * 2)
    first, *_ = load_tables([{"file": tmp_path / name} for name in ("a.csv", "b.csv", "c.jsonl")])
    depth, code = first.columns
    assert depth.unit == "m"
    assert code.words == ("1.1", "1.10", "1.3")


def owned(*names: str) -> Dataset:
    return Dataset.of(
        {"site": [name for name in names for _ in range(4)], "x": np.arange(4 * len(names)) / 2}, player="site"
    )


def test_owners_are_found_by_name_however_it_is_typed() -> None:
    rng = np.random.default_rng(0)
    data = owned("Zürich ", "basel", "Chur")
    shards = split_by_owner(data, ["Basel", "ZU\u0308RICH"], rng, holdout_fraction=0)
    assert [shard.owner for shard in shards] == ["basel", "Zürich"]
    with pytest.raises(SplitError, match=r"no rows of 'Base', and its rows of .*basel.* belong to no player; spell"):
        split_by_owner(data, ["Base", "Zürich", "Chur"], rng)


def test_rows_are_dealt_in_the_order_of_numbers_if_no_name_agrees() -> None:
    data = owned(*(f"ward {k}" for k in (10, 9, 1)))
    shards = split_by_owner(data, ["x", "y", "z"], np.random.default_rng(0))
    assert [shard.owner for shard in shards] == ["ward 1", "ward 9", "ward 10"]


def test_numbered_players_keep_their_own_sites_and_take_the_others_in_order() -> None:
    rng = np.random.default_rng(0)
    data = owned("10", "1", "9")
    assert [shard.owner for shard in split_by_owner(data, ["0", "1", "2"], rng)] == ["9", "1", "10"]
    assert "site 9 is node 0" in owner_notes(data, ["0", "1", "2"], ["9", "1", "10"])[0]
    for players in (["0", "1"], ["0", "1", "2", "3"], ["1", "2", "3"]):
        with pytest.raises(SplitError, match="no rows of"):
            split_by_owner(data, players, rng)


def test_the_sites_of_numbered_players_are_noted() -> None:
    data = owned("B", "A")
    assert owner_notes(data, ["0", "1"], ["A", "B"]) == [
        f"the sites in {data.name} get the graph's node numbers: site A is node 0, site B is node 1"
    ]


def test_classes_are_dealt_by_name_and_rows_without_one_to_nobody() -> None:
    rows = {"state": ["clear", "muddy", None, "frozen"] * 5, "depth": np.arange(20) / 2}
    data, rng = Dataset.of(rows, "state"), np.random.default_rng(0)
    parts = split_dataset(data, 2, rng, kind="label", assignment=[["Muddy"], ["clear", "frozen"]], holdout_fraction=0)
    assert [len(part.train) for part in parts] == [5, 10]
    assert set(parts[0].train["state"].tolist()) == {2}
    grades = Dataset.of({"grade": [1, 2, 3] * 5, "x": np.arange(15) / 2}, "grade")
    with pytest.raises(SplitError, match="class 1 is a name in table, and not number 1; write '1' in quotes"):
        split_dataset(grades, 2, rng, kind="label", assignment=[[1], [2]])


def test_a_table_of_which_some_rows_were_left_out_is_still_numbered() -> None:
    numbers = [k for k in range(1001, 1060) if k % 7]
    told = dataset_of({"patient": numbers, "fever": np.linspace(36, 41, len(numbers)) ** 2})
    assert told.batch.space.names == ("fever",)
    assert "it numbers the rows" in told.notes[0]


def test_a_column_of_kind_log_stays_above_0_and_keeps_its_shape() -> None:
    rng = np.random.default_rng(0)
    incomes = np.append(np.exp(rng.normal(7, 1, 2000)), [0.0])
    plain, logarithm = (dataset_of({"income": incomes}, kinds={"income": kind}) for kind in ("real", "log"))
    assert np.allclose(logarithm.columns[0].numbers(logarithm.batch["income"]), incomes, atol=0.01)
    drawn = rng.normal(size=5000)  # what a Gaussian model generates
    assert plain.columns[0].too_low(drawn) > 0.1
    assert logarithm.columns[0].too_low(drawn) < 0.01
    assert np.median(logarithm.columns[0].numbers(drawn)) == pytest.approx(np.median(incomes), rel=0.1)
    with pytest.raises(DatasetCorrupt, match="has numbers that are invalid for kind 'log'"):
        dataset_of({"income": [-1.5, 2.5]}, kinds={"income": "log"})


def test_a_frequent_word_among_numbers_of_one_unit_is_no_second_unit(tmp_path: Path) -> None:
    text = "\n".join(["ill,weight", *(f"flu,{60 + k} kg" for k in range(20)), *["cold,refused"] * 30])
    assert read(tmp_path, text, detailed_kinds=False).columns[1].kind == "categorical"
    weight = read(tmp_path, text).columns[1]
    assert (weight.kind, weight.unit, weight.gaps) == ("real", "kg", 30)


@pytest.mark.parametrize(("rows", "end"), [(3, "\n"), (3, "\r"), (5000, "\r\n")])
def test_a_byte_of_another_encoding_is_refused_by_its_line(tmp_path: Path, rows: int, end: str) -> None:
    text = "a,b\n" + "1,Bern\n" * rows + "2,Köln\n3,Bern\n"
    with pytest.raises(DatasetCorrupt, match=f"line {rows + 2} of rivers.csv is not utf-8"):
        read(tmp_path, text.replace("\n", end).encode("cp1252"), encoding="utf-8")


def test_a_gap_is_not_named_as_the_unclear_date(tmp_path: Path) -> None:
    with pytest.raises(DatasetCorrupt, match="line 3 of rivers.csv: a is '01/02/2024'"):
        read(tmp_path, "a,b\n?,x\n01/02/2024,x\n03/04/2024,y\n")
