"""Names, subject numbers and lines behind a stray quote do not become categories."""

import itertools

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.games.data.sources.cells import read_cells

from .....tables import load_table

SYLLABLES = ["Bra", "Tol", "Mek", "Zan", "Orv", "Quil"]
NAMES = [f"{a}na {b}wick" for a, b in itertools.product(SYLLABLES, repeat=2)]
PEOPLE = [
    ("patient_name", NAMES),
    ("who", NAMES),
    ("Name", NAMES[:6]),
    ("seen", [", ".join(name.upper().split()) for name in NAMES]),
    ("LastName", [name.replace(" ", "").lower() for name in NAMES]),
    ("code", [f"S-{k:04}" for k in range(36)]),
    ("x", [f"P{k}" for k in range(36)]),
    ("x", [f"01-70{k % 3}-{1000 + k}" for k in range(36)]),
    ("x", [f"{k * 2654435761 % 16**8:08x}ab" for k in range(1, 37)]),
    ("contact", [f"u{k}@example.org" for k in range(6)]),
    ("subject", list(range(101, 137))),
    ("SUBJID", [7 * k + 10000 for k in range(36)]),
    ("Patient No.", list(range(8))),
    ("record_id", list(range(500, 536))),
]
CATEGORIES = [
    ("country", [f"{a}{b.lower()}ia" for a, b in itertools.product(SYLLABLES, repeat=2)]),
    ("native_country", NAMES),
    ("occupation", [f"{a} Engineer" for a in SYLLABLES] + [f"{a} Clerk" for a in SYLLABLES]),
    ("drug_name", [f"{a}{b}mycin".lower() for a, b in itertools.product(SYLLABLES, repeat=2)]),
    ("icd", [f"{letter}{k}" for letter in "EIJ" for k in range(10, 22)]),
    ("zip", [f"0{k}" for k in range(1000, 1036)]),
    ("subject", [f"{a}{b}logy".lower() for a, b in itertools.product(SYLLABLES, repeat=2)]),
    ("patient", ["yes", "no"]),
    ("week", list(range(1, 37))),
]


def visits(name, values, rows):
    return pd.DataFrame({"fever": np.linspace(36, 40, len(values) * rows), name: values * rows})


@pytest.mark.slow_after(12)
@pytest.mark.parametrize("rows", [2, 3, 20])
@pytest.mark.parametrize(("name", "values"), PEOPLE)
def test_people_with_several_rows_are_left_out_with_a_note(name, values, rows):
    data = Dataset.of(visits(name, values, rows))
    assert data.batch.space.names == ("fever",)
    assert data.notes[1].startswith(f"{name}: left out")


@pytest.mark.parametrize("rows", [3, 20])
@pytest.mark.parametrize(("name", "values"), CATEGORIES)
def test_categories_with_many_levels_stay(name, values, rows):
    assert name in Dataset.of(visits(name, values, rows)).batch.space


@pytest.mark.parametrize(
    "option",
    [
        {"kinds": {"who": "categorical"}},
        {"columns": ["who"]},
        {"schema": {"columns": {"who": {"kind": "categorical", "categories": NAMES}}}},
    ],
)
def test_options_keep_a_column_that_looks_like_people(option):
    assert Dataset.of(visits("who", NAMES, 3), **option).batch.space["who"].categories == len(NAMES)


def written(tmp_path, cells, separator=",", column=1):
    """The path of a table of 60 rows with some remarks as they are given, and its rows."""
    rows = [[str(20 + k), ["flu", "cold"][k % 2]] for k in range(60)]
    for k, row in enumerate(rows):
        row.insert(column, cells.get(k, ["calm", "tired", "well"][k % 3]))
    names = ["age", "diagnosis"]
    names.insert(column, "remark")
    path = tmp_path / ("t.tsv" if separator == "\t" else "t.csv")
    path.write_text("".join(separator.join(row) + "\n" for row in [names, *rows]))
    return path, rows


@pytest.mark.parametrize("column", [0, 1, 2])
@pytest.mark.parametrize(
    "cells",
    [
        {5: '"', 50: '"'},
        {5: '"', 6: '"'},
        {0: '"', 7: '"', 30: '"'},
        {5: '"big', 50: '12"'},
        {5: '"big', 6: '12"'},
        {5: '"big', 9: '"small'},
        {5: '"never closed'},
    ],
)
def test_stray_quotes_are_refused_by_their_line_or_are_characters_between_tabs(tmp_path, cells, column):
    path, _ = written(tmp_path, cells, ",", column)
    with pytest.raises(DatasetCorrupt, match=r"lines? (2|7|32) .*t.csv"):
        read_cells(path)
    path, rows = written(tmp_path, cells, "\t", column)
    assert read_cells(path).frame.to_numpy().tolist() == rows


def test_inch_marks_are_ordinary_characters(tmp_path):
    path, rows = written(tmp_path, {5: '12" pipe', 50: '3"'})
    assert read_cells(path).frame.to_numpy().tolist() == rows


@pytest.mark.parametrize("column", [0, 1, 2])
@pytest.mark.parametrize(
    "text", ["one\ntwo", "a, b\nc, d", "a, b, c\nd, e, f\ng, h, i", "\nfirst\n", 'said ""no""\n\nand left']
)
def test_quoted_cells_of_several_lines_are_read(tmp_path, text, column):
    path, _ = written(tmp_path, {5: f'"{text}"', 40: f'"{text}"'}, column=column)
    table = read_cells(path)
    assert (len(table.frame), table.notes) == (60, ())
    assert table.frame["remark"][40] == text.replace('""', '"')


def test_a_stray_quote_before_a_quoted_cell_of_several_lines(tmp_path):
    path, _ = written(tmp_path, {5: '"', 40: '"one\ntwo"'})
    with pytest.raises(DatasetCorrupt, match="line 7 of t.csv opens a quote"):
        read_cells(path)


def test_addresses_whose_lines_are_as_wide_as_rows_are_read(tmp_path):
    rows = "".join(f'{["north", "south"][k % 2]},"{k} Long Road\nTown, ST"\n' for k in range(30))
    (tmp_path / "t.csv").write_text(f"site,address\n{rows}")
    assert len(load_table(tmp_path / "t.csv")) == 30
