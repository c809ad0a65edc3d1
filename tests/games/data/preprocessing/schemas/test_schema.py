"""A declared column depends on its declaration alone, and each cell is encoded by itself."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.errors import DatasetOptionError
from nashgossip.games.data.preprocessing.schemas.schema import Schema
from nashgossip.games.metadata.columns import Column
from nashgossip.topology import UnknownNameError

from .....tables import load_table, load_tables

COLUMNS = {
    "name": {"kind": "identifier"},
    "illness": {"kind": "categorical", "categories": ["flu", "cold", "measles"]},
    "ward": {"kind": "categorical", "categories": [10, 2], "gaps": True},
    "weight": {"kind": "real", "bounds": [0, 200], "decimals": 1, "format": "{} kg", "fill": 70},
    "cost": {"kind": "log", "bounds": [0, 10000], "decimals": 2},
    "visits": {"kind": "count", "bounds": [0, 30]},
    "insured": {"kind": "binary"},
    "seen": {"kind": "date", "bounds": ["2020-01-01", "2025-12-31"], "format": "%d.%m.%Y", "gaps": True},
}
SCHEMA = {"columns": COLUMNS}
ROWS = pd.DataFrame(
    [
        ["a", "flu", "2", "61.5 kg", "1,234.50", "3", "1", "01.02.2021"],
        ["b", "cold", "10", "80 kg", "0", "0", "0", "31.12.2024"],
        ["c", "Flu ", "2.0", "55.25", "1.234", "7", "1", "2022-05-06"],
    ],
    columns=list(COLUMNS),
)
ODD = ["zidovudine", "1e300", "-5", "1,5", "inf", "3 lb", "13.13.2020", "01.01.1900", None, 2.5, True, [1]]


def test_declared_columns_round_trip():
    data = Dataset.of(ROWS, "illness", schema=SCHEMA)
    assert data.batch["illness"].tolist() == [0, 1, 0]
    assert data.classes == 3
    assert data.table().to_numpy().tolist() == [
        ["flu", 2, "61.5 kg", 1234.5, 3, 1, "01.02.2021"],
        ["cold", 10, "80.0 kg", 0.0, 0, 0, "31.12.2024"],
        ["flu", 2, "55.2 kg", 1.23, 7, 1, "06.05.2022"],
    ]
    assert [Column.from_json(column.as_json()) for column in data.columns] == list(data.columns)


@pytest.mark.parametrize("cell", ODD, ids=str)
def test_one_row_changes_neither_the_columns_nor_the_other_rows(cell):
    usual = Dataset.of(ROWS, "illness", schema=SCHEMA)
    odd = Dataset.of(
        pd.DataFrame([*ROWS.to_numpy().tolist(), [cell] * 8], columns=ROWS.columns), "illness", schema=SCHEMA
    )
    assert odd.columns == usual.columns
    assert odd.batch.space == usual.batch.space
    assert odd.batch.select(slice(3)).digest() == usual.batch.digest()
    assert all(abs(odd.batch[name][3]) <= 1 + 1e-12 for name in ("weight", "cost", "seen"))
    assert 0 <= odd.batch["visits"][3] <= 30


def test_cells_outside_the_schema_are_clipped_filled_or_gaps_and_counted():
    rows = ROWS.assign(weight=["900 kg", "3 lb", None], ward=["7", None, "2"], illness="rare")
    data = Dataset.of(rows, schema=SCHEMA)
    assert data.table()["weight"].tolist() == ["200.0 kg", "70.0 kg", "70.0 kg"]
    assert data.notes[-3:] == (
        "cells of illness: 3 empty or outside the schema, replaced by 'flu'",
        "cells of ward: 1 outside the schema, read as missing",
        "cells of weight: 1 outside its bounds, clipped; 2 empty or outside the schema, replaced by '70.0 kg'",
    )
    assert data.overview().set_index("column")["gaps"]["ward"] == 2


def test_generated_values_stay_within_the_bounds():
    columns = {column.name: column for column in Dataset.of(ROWS, schema=SCHEMA).columns}
    assert columns["cost"].cells([-9.0, 9.0]) == [0, 10000]
    assert columns["visits"].cells(np.array([99])) == [30]
    assert columns["seen"].cells([-9.0, 9.0]) == ["01.01.2020", "31.12.2025"]


def test_typed_files_and_text_files_agree(tmp_path):
    rows = pd.DataFrame({"ward": [2, 10], "insured": [True, False], "seen": pd.to_datetime(["2021-02-01", None])})
    rows.to_parquet(tmp_path / "t.parquet")
    rows.astype({"insured": int}).to_csv(tmp_path / "t.csv", index=False)
    schema = {"columns": {name: COLUMNS[name] for name in rows}}
    typed, text = load_tables([{"file": tmp_path / name, "schema": schema} for name in ("t.parquet", "t.csv")])
    assert typed.batch.digest() == text.batch.digest()
    assert typed.table()["seen"][0] == "01.02.2021"


def test_a_partial_schema_and_a_draft_make_only_what_was_reviewed_public():
    partial = {"columns": {"ILLNESS": COLUMNS["illness"]}}
    rows = ROWS[["illness", "visits"]]
    assert {c.name: c.public for c in Dataset.of(rows, schema=partial).columns} == {"illness": True, "visits": False}
    assert not any(c.public for c in Dataset.of(ROWS, schema={**SCHEMA, "draft": True}).columns)


def test_the_encoding_is_not_guessed_from_rows(tmp_path):
    (tmp_path / "t.csv").write_bytes("illness\nflu\nfièvre et céphalée\n".encode("cp1252"))
    schema = {"columns": {"illness": COLUMNS["illness"]}}
    with pytest.raises(DatasetOptionError, match="with a schema its encoding is not guessed"):
        load_table(tmp_path / "t.csv", schema=schema)
    assert len(load_table(tmp_path / "t.csv", schema=schema, encoding="cp1252")) == 2


REAL = {"kind": "real", "bounds": [0, 1], "decimals": 1}


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("real", "column 'cost' in the schema is 'real', expected a kind"),
        ({"kind": "reel"}, "did you mean 'real'"),
        ({**REAL, "bound": 1}, "did you mean 'bounds'"),
        ({"kind": "log", "decimals": 1}, "has no bounds, which kind log needs"),
        ({"kind": "count", "fill": -1}, "fill of"),
        ({**REAL, "bounds": [1, 0]}, "expected two increasing finite numbers"),
        ({**REAL, "bounds": [0, "inf"]}, "expected two increasing finite numbers"),
        ({**REAL, "kind": "log", "bounds": [-1, 1]}, "finite numbers of at least 0"),
        ({"kind": "count", "bounds": [0, 1.5]}, "two increasing whole numbers"),
        ({"kind": "date", "bounds": [2020, "soon"]}, "two increasing dates"),
        ({**COLUMNS["seen"], "format": "dd.mm."}, "a format of strftime"),
        ({**REAL, "format": "{0.real} kg"}, "the place of the number beside its unit"),
        ({**REAL, "decimals": 1.5}, "a whole number from 0 to 16"),
        ({**REAL, "gaps": "some"}, "expected true or false"),
        ({**REAL, "gaps": True, "fill": 0}, "has both `gaps` and `fill`"),
        ({**REAL, "fill": 2}, "one of its declared values"),
        ({**COLUMNS["illness"], "fill": "gout"}, "one of its declared values"),
        ({"kind": "categorical", "categories": ["a", "a"]}, "different texts or numbers"),
        ({"kind": "categorical", "categories": "abc"}, "different texts or numbers"),
    ],
)
def test_an_invalid_declaration_is_refused(entry, message):
    with pytest.raises((DatasetOptionError, UnknownNameError), match=message):
        Dataset.of(ROWS, schema={"columns": {"cost": entry}})


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"schema": COLUMNS}, "expected a mapping such as"),
        ({"schema": {"columns": {"cots": REAL}}}, "did you mean 'cost'"),
        ({"schema": {"columns": {"cost": REAL, "Cost": REAL}}}, "'cost' is declared twice"),
        ({"label": "cost"}, "the label 'cost' has the kind log"),
        ({"player": "ward"}, "'ward' is declared twice"),
        ({"kinds": {"cost": "real"}}, "'cost' is declared twice"),
    ],
)
def test_a_schema_that_contradicts_the_table_or_the_options_is_refused(options, message):
    with pytest.raises((DatasetOptionError, UnknownNameError), match=message):
        Dataset.of(ROWS, **{"schema": SCHEMA, **options})


@pytest.mark.parametrize(
    ("entry", "cells", "written"),
    [
        ({"kind": "real", "bounds": [0, 3], "decimals": 3}, ["1,571", "0,818"], [1.571, 0.818]),
        ({"kind": "real", "bounds": [0, 5000], "decimals": 3}, ["1,571"], [1.571]),
        ({"kind": "real", "bounds": [0, 5000], "decimals": 0}, ["1,571"], [1571]),
        ({"kind": "binary"}, ["True", "False", "yes", "No"], [1, 0, 1, 0]),
        ({"kind": "date", "bounds": ["00:00", "23:59"]}, ["08:30", "17:45"], ["08:30", "17:45"]),
        ({"kind": "date", "bounds": ["1930-01-01", "2010-01-01"], "format": "%d.%m.%y"}, ["01.02.55"], ["01.02.55"]),
    ],
)
def test_the_declaration_decides_how_an_ambiguous_cell_is_read(entry, cells, written):
    declared = Schema.of({"columns": {"x": entry}}).columns["x"]
    values, _, note = declared.encode(pd.Series(cells), None)
    assert (list(declared.column.cells(values)), note) == (written, "")


def test_columns_without_bounds_keep_their_numbers_and_treat_impossible_ones_as_missing():
    kinds = {"level": "real", "visits": "count", "day": "date"}
    schema = {"columns": {name: {"kind": kind, "gaps": True} for name, kind in kinds.items()}}
    cells = {"level": [-1013.25, np.inf], "visits": [7, -1], "day": ["1970-02-01", "soon"]}
    data = Dataset.of(cells, schema=schema)
    assert [data.batch[name][0] for name in kinds] == [-1013.25, 7, 31]
    assert data.gaps.tolist() == [[False] * 3, [True] * 3]
    assert data.table().iloc[0].tolist() == [-1013.25, 7, "1970-02-01"]
    assert all(column.public for column in data.columns)


def test_a_rule_needs_the_bounds_of_its_columns():
    with pytest.raises(DatasetOptionError, match="needs the bounds of 'age'"):
        Schema.of({"columns": {"age": {"kind": "real"}}, "rules": ["age > 0"]})
