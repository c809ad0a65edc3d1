"""A run names each column that it leaves out, and the remedy that it prints keeps the column."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners.experiments.data_view import data_lines
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology._support.notes import has_kind

from ....notes import remedies

POSTCODES = [f"z{95600 + 3 * (k % 41)}" for k in range(200)]


def described(folder, columns, settings=()):
    size, price = np.random.default_rng(0).normal(size=(2, 200))
    frame = pd.DataFrame({**columns, "site": ["A", "B"] * 100, "size": size, "price": price})
    frame.to_csv(folder / "t.csv", index=False)
    ready = prepare(draft_experiment(folder / "t.csv", ["data.label=price", *settings]).experiment())
    return data_lines(ready.game, ready.notes, "more"), [
        column.variable for column in next(iter(ready.game.specs.values())).columns
    ]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("name", "cells"),
    [("carrier", POSTCODES), ("owner's no. 1", POSTCODES), ("rank", range(200)), ("shop_id", np.arange(200) % 41)],
)
def test_the_printed_settings_keep_the_column(tmp_path, name, cells):
    lines, before = described(tmp_path, {name: cells})
    (note,) = [line for line in lines if has_kind(line, "left out") and line.about == name]
    _, after = described(tmp_path, {name: cells}, [remedy.setting for remedy in remedies(note)])
    assert set(after) ^ set(before) == {name}


def test_columns_are_named_even_if_their_notes_do_not_fit(tmp_path):
    columns = {f"remark_{letter}": [f"text {k}" for k in range(200)] for letter in "abcdefghijkl"}
    lines, _ = described(tmp_path, columns)
    assert len(lines) <= 9
    assert all(any(name in line and "left out" in line for line in lines) for name in columns)


@pytest.mark.slow
def test_the_printed_settings_keep_the_index_of_a_frame(tmp_path):
    size, price = np.random.default_rng(0).normal(size=(2, 1200))
    index = pd.Index(np.arange(1200) ** 2, name="depth")
    pd.DataFrame({"site": ["A", "B"] * 600, "size": size, "price": price}, index).to_parquet(tmp_path / "t.parquet")

    def prepared(*settings):
        return prepare(draft_experiment(tmp_path / "t.parquet", ["data.label=price", *settings]).experiment())

    (note,) = [line for line in prepared().notes if has_kind(line, "left out")]
    assert "depth" in prepared(*[remedy.setting for remedy in remedies(note)]).game.space("A")
