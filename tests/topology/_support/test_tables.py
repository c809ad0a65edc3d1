"""One reader gives the cells of edge lists, matrices and other tables, with their lines."""

import pytest

from nashgossip.topology._support.input_files import Given, InputError
from nashgossip.topology._support.tables import read_table


def read(text, name="t.csv", **how):
    return read_table(Given.of_bytes(name, text.encode()), **how)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("t.csv", "a,007\nNA,1.0\n"),
        ("t.csv", "a, 007\r\nNA, 1.0"),
        ("t.csv", "a;007\rNA;1.0\r"),
        ("t.edges", "a   007\n NA\t1.0 \n"),
        ("t.txt", '"a" "007"\nNA 1.0\n'),
    ],
)
def test_cells_stay_as_they_are_written(name, text):
    assert read(text, name, header=False).texts() == [["a", "007"], ["NA", "1.0"]]


def test_rows_know_their_lines():
    cells = read('# made by hand\nMy links\n\nfrom,to\nWard #1,"two\nlines"\n,\n% later\nb,\n', comments="#%")
    assert cells.header == ["from", "to"]
    assert cells.texts() == [["Ward #1", "two\nlines"], ["b", ""]]
    assert cells.place(1) == "line 9 of t.csv"
    assert cells.notes == ("line 2 is above the table and was skipped: 'My links'",)


@pytest.mark.parametrize(("first", "header"), [("from,to", ["from", "to"]), ("a,b", [])])
def test_a_function_decides_on_the_header(first, header):
    cells = read(f"{first}\nc,d\n", header=lambda row: "from" in row)
    assert (cells.header, len(cells.frame)) == (header, 2 - bool(header))


@pytest.mark.parametrize(
    ("text", "header", "rows"),
    [
        ("Visits, May 2024\nname,v,w\na,1,2\nb,2,3\n", ["name", "v", "w"], 2),
        ("a,,,d\nq,r,s,t\nw,x,y,z\n", ["a", "", "", "d"], 2),
        (",income\na,N\nb,2\nc,3\n", ["", "income"], 3),
        ("1,,\n2,x,y\n3,z,w\n", [], 3),
        ("a,b\n1,x\na,b\n2,y\n", ["a", "b"], 2),
    ],
)
def test_neither_a_header_nor_a_row_is_taken_for_a_title(text, header, rows):
    cells = read(text)
    assert (cells.header, len(cells.frame)) == (header, rows)


def test_only_ragged_rows_are_padded():
    text = "a\nb c d\nc a\n"
    assert read(text, "t.adjlist", header=False, ragged=True).texts() == [
        ["a", "", ""],
        ["b", "c", "d"],
        ["c", "a", ""],
    ]
    with pytest.raises(InputError, match="line 1 of t.adjlist has 1 cell"):
        read(text, "t.adjlist", header=False)


@pytest.mark.parametrize(("name", "text"), [("t.csv", ""), ("t.txt", "\n"), ("t.csv", "a,b\n"), ("t.jsonl", "")])
def test_a_table_may_be_empty(name, text):
    assert read(text, name).texts() == []


def test_half_of_a_surrogate_pair_is_replaced():
    cells = read('{"text": "day \\ud83d"}\n\n{"text": "\\ud83d\\ude00 \\\\ud83d"}\n', "t.jsonl")
    assert cells.texts() == [["day \ufffd"], ["😀 \\ud83d"]]
    assert cells.lines.tolist() == [1, 3]


def test_short_lines_count_towards_the_limit():
    with pytest.raises(InputError, match="more than 20 lines"):
        read("1\n" * 21, most_bytes=1000)
