"""The rules of a schema: their syntax, their meaning, and the mending of rows that break them."""

import numpy as np
import pytest

from nashgossip.games import Dataset, Privacy
from nashgossip.games.data import DatasetOptionError
from nashgossip.games.data.dataset import renamed
from nashgossip.games.data.preprocessing.classes import with_classes
from nashgossip.games.data.preprocessing.columns.gap_variables import without_gaps
from nashgossip.games.data.preprocessing.schemas.allowed import mended
from nashgossip.games.data.preprocessing.schemas.declared_rules import breaks_rules, rules_of
from nashgossip.games.metadata.grid import Grid
from nashgossip.games.privacy import noise_generator

COLUMNS = {
    "age": {"kind": "real", "bounds": [0, 99], "decimals": 0},
    "status": {"kind": "categorical", "categories": ["child", "single", "not stated"]},
    "net income": {"kind": "log", "bounds": [0, 10_000], "decimals": 1, "gaps": True},
    "children": {"kind": "categorical", "categories": ["N", 0, 1, 2]},
    "visits": {"kind": "count", "bounds": [0, 9]},
    "came": {"kind": "date", "bounds": ["2020-01-01", "2020-12-31"]},
    "left": {"kind": "date", "bounds": ["2020-01-01", "2020-12-31"], "gaps": True},
    "name": {"kind": "identifier"},
}
ROWS = {
    "age": [14, 15, 3, 70],
    "status": ["child", "child", "single", "not stated"],
    "net income": [None, 0.3, 12.5, None],
    "children": ["N", "0", "2", "1"],
    "visits": [0, 0, 3, 9],
    "came": ["2020-03-01", "2020-03-02", "2020-03-03", "2020-12-31"],
    "left": ["2020-03-01", "2020-03-01", None, "2020-01-01"],
    "name": list("abcd"),
}


def table(*rules, **options):
    return Dataset.of(ROWS, schema={"columns": COLUMNS, "rules": list(rules)}, **{"model_gaps": True, **options})


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("rule", "rows"),
    [
        ("if age < 15 then status is child", [2]),
        ("if AGE <= 15 then status != child", [0, 1]),
        ("if status in [child, 'not stated'] then age>=15", [0]),
        ("if status not in [child] then age = 70 and visits is 3", [2, 3]),
        ("if age < 15 then 'net income' is missing", [2]),
        ('if age > 14 then "net income" is not missing', [3]),
        ("'net income' > 0.3", [1]),
        ("if 'net income' is 12.5 and age < 5 and visits > 2 then children is N", [2]),
        ("children >= 1", [1]),
        ("children < visits", [1]),
        ("came <= left", [1, 3]),
        ("came < left", [0, 1, 3]),
        ("if came >= 2020-03-03 then visits > 3", [2]),
    ],
)
def test_a_rule_is_broken_only_where_its_tests_are_decided(rule, rows):
    data = table(rule)
    assert np.flatnonzero(breaks_rules(data.batch)).tolist() == rows
    note = f"the rule {rule!r} is broken in {len(rows)} of 4 rows, first in row {rows[0] + 1} of table"
    for one in (data, table(rule, model_gaps=False)):
        assert any(text.startswith(note) for text in one.notes)
    assert data.batch == table().batch


@pytest.mark.parametrize(
    ("rule", "message"),
    [
        ({"if": "age"}, "expected a list of texts such as"),
        ("if agee < 15 then status is child", r"names 'agee', expected a declared column \(age, status"),
        ("name is a", "names 'name', expected a declared column"),
        ("if age < 15 status is child", "has 'status', expected 'and' or 'then'"),
        ("if age < 15 then", "ends, expected a column"),
        ("age < 15 or age > 20", "has 'or', expected 'and' or the end"),
        ("age between 1", "has 'between', expected is, is not, in"),
        ("status in child", "expected a list such as"),
        ("status in [child single]", "has 'single', expected ',' or ']'"),
        ("status is 'child", "has an unclosed quote"),
        ("status is adult", "gives status the value 'adult', expected one of child, single, not stated"),
        ("age is old", "gives age the value 'old', expected a number"),
        ("age < old", "compares age with 'old', expected a number, an ISO date or a column"),
        ("came < 5", "compares came with '5', expected .* an ISO date"),
        ("status < 2", "compares status, whose categories are not numbers"),
        ("age < came", "compares age with came, expected two numbers or two dates"),
        ("age is missing", "tests whether age is missing, which it never is; give it `gaps: true`"),
        ("age > 99", "no row can keep all rules"),
        ("if age >= 0 then status is child and status is single", "no row can keep all rules"),
    ],
)
def test_a_bad_rule_is_explained(rule, message):
    with pytest.raises(DatasetOptionError, match=message):
        table(rule)


def test_a_rule_applies_to_those_of_its_columns_that_are_kept():
    rule = "if age < 15 then status is child and visits is 0"
    assert len(rules_of(table(rule).batch.space).clauses) == 2
    assert len(rules_of(table(rule, drop=["visits"]).batch.space).clauses) == 1
    assert not rules_of(table(rule, drop=["age"]).batch.space)


def test_rules_follow_a_label_that_is_renamed_and_renumbered():
    data = table("if age < 15 then status is child", label="status")
    data = with_classes(renamed(data, "status", "label"), "label", ["single", "other", "not stated", "child"])
    assert breaks_rules(data.batch).tolist() == [False, False, True, False]


def test_rules_do_not_change_the_noise_of_a_query():
    spaces = table().batch.space, table("came <= left").batch.space
    assert len({noise_generator(Privacy(1.0, seed=0), [], space).random() for space in spaces}) == 1


def test_a_gap_that_a_rule_requires_is_not_filled():
    data = table("if age < 15 then 'net income' is missing")
    assert data.table(without_gaps(data.batch, data.columns))["net income"].isna().tolist() == [True] + [False] * 3


def test_mending_changes_only_free_cells_of_broken_rows():
    data = table("if age < 15 then status is child and 'net income' is missing", "came < left", "children < visits")
    grid = Grid(data.batch.space)
    rank = np.arange(len(grid.fields))  # the age is fixed
    cells = mended(rules_of(data.batch.space), grid.cells([data.batch]), rank, np.random.default_rng(0))
    rows = data.table(grid.batch(cells))
    assert not breaks_rules(grid.batch(cells)).any()
    assert rows.age.tolist() == ROWS["age"]
    assert rows.status.tolist() == ["child", "child", "child", "not stated"]
    assert (rows.came[3], rows.left[3]) == ("2020-01-01", "2020-12-31")
