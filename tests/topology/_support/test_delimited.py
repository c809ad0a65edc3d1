"""The detection of separators, titles and headers, and the parameters in which its two readers differ."""

import pytest

from nashgossip.topology._support.delimited import (
    column_kinds,
    count_titles,
    declared_separator,
    find_separator,
    has_header,
)


def kind(cell):
    return "gap" if not cell else "number" if cell.isdigit() else "word"


def rows_of(*lines):
    return [line.split(",") for line in lines]


@pytest.mark.parametrize("ragged", [False, True])
@pytest.mark.parametrize("mark", "\t;|, ")
def test_separator_is_found_below_a_title(mark, ragged):
    lines = ["Contacts", *(mark.join(row) for row in rows_of("from,to,n", "a,b,1", "b,c,2"))]
    assert find_separator(lines, ragged=ragged) == mark


def test_ragged_rows_need_the_separator_in_every_line():
    lines = ["a;b,1", "b;c;d,2", "c;d;e;f,3"]
    assert (find_separator(lines, ragged=True), find_separator(lines, ragged=False)) == (";", ",")


def test_decimal_comma_is_not_a_separator():
    assert find_separator(["weight", "70,5", "82,0"], ragged=False) is None
    assert find_separator(["a b 0,5", "b c 0,5"], ragged=True) == " "


def test_preferred_separator_wins_a_close_vote():
    lines = ["a\tb,c", "d\te,f", "g,h"]
    assert (find_separator(lines, ragged=False), find_separator(lines, ragged=False, prefer="\t")) == (",", "\t")


@pytest.mark.parametrize("ragged", [False, True])
def test_white_space_separates_only_if_allowed(ragged):
    assert find_separator(["New York", "San Jose"], ragged=ragged, blanks=False) is None


@pytest.mark.parametrize(("line", "expected"), [("sep=;\r\n", ";"), ('"sep=|"', "|"), ("sep=", ""), ("sep=a,b", None)])
def test_declared_separator(line, expected):
    assert declared_separator(line) == expected


def test_with_known_names_a_short_row_is_a_title_only_above_the_header():
    def is_header(rows):
        return rows[0][0] == "from"

    assert count_titles(rows_of("Contacts", "May", "from,to", "a,b"), kind, is_header=is_header) == 2
    assert count_titles(rows_of("a", "b,c", "c,d"), kind, is_header=is_header) == 0
    assert count_titles(rows_of("a", "b,c", "c,d"), kind) == 1


@pytest.mark.parametrize(
    ("lines", "strict", "lenient"),
    [
        (("site,n", "a,1", "b,"), True, True),
        (("site,n", "a,1", "b,2", "c,x"), False, True),
        (("2020,2021", "5,7"), False, True),
        (("a,b",), False, True),
        (("3,9", "5,7"), False, False),
        (("a,b", "a,c", "d,b"), False, False),
    ],
)
def test_strict_header_needs_a_word_above_a_column_of_numbers(lines, strict, lenient):
    assert has_header(rows_of(*lines), kind, strict=True) == strict
    assert has_header(rows_of(*lines), kind, strict=False) == lenient


def test_column_kinds_ignore_gaps():
    rows = rows_of("1,1,", ",2,", "3,x")
    assert column_kinds(rows, 3, kind) == ["number", "number", "gap"]
    assert column_kinds(rows, 3, kind, unanimous=True) == ["number", "word", "gap"]
