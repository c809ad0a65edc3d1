"""Tables of one's own become variables by a rule that is told; gaps stay gaps."""

import gzip
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError
from nashgossip.games.data.partition.owners import split_by_owner
from nashgossip.games.data.partition.splits import SplitError
from nashgossip.games.data.readers.media.folders import load_folder
from nashgossip.topology import UnknownNameError

from .....tables import load_table

ROWS = pd.DataFrame(
    {
        "site": ["north", "south", "north", "south"] * 30,
        "illness": ["flu", "none", None, "cold"] * 30,
        "fever": [39.5, 36.6, 38.25, None] * 30,
        "visits": np.random.default_rng(0).poisson(20, 120),
        "age": np.arange(120),
        "ward": [1, 2, 3, 1] * 30,
        "insured": [True, False, True, True] * 30,
    }
)


def test_columns_become_variables_by_the_rule_and_the_rule_is_told() -> None:
    found = Dataset.of(ROWS, "illness", player="site")
    space = found.batch.space
    assert {v.name: v.kind for v in space} == {
        "illness": "categorical",
        "fever": "real",
        "visits": "count",
        "age": "real",
        "ward": "categorical",
        "insured": "categorical",
    }
    assert space["illness"].categories == 3
    assert found.gaps is not None
    assert found.gaps.sum(axis=0).tolist() == [30, 30, 0, 0, 0, 0]
    there = found.batch["fever"][~found.gaps[:, 1]]
    assert (there.mean(), there.std()) == pytest.approx((0, 1))
    assert found.notes[0] == "illness: 3 categories (cold as 0, flu as 1, none as 2), 30 missing"
    assert Dataset.of(ROWS, kinds={"ward": "count"}).batch.space["ward"].kind == "count"


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("name", "write"),
    [
        ("t.csv", lambda path: ROWS.to_csv(path, index=False)),
        ("t.csv.gz", lambda path: path.write_bytes(gzip.compress(ROWS.to_csv(index=False).encode()))),
        ("german.csv", lambda path: ROWS.to_csv(path, index=False, sep=";", decimal=",", encoding="utf-8-sig")),
        ("t.tsv", lambda path: ROWS.to_csv(path, index=False, sep="\t")),
        ("t.parquet", lambda path: ROWS.to_parquet(path)),
        ("t.jsonl", lambda path: ROWS.to_json(path, orient="records", lines=True)),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_every_format_holds_the_same(tmp_path: Path, name: str, write) -> None:
    write(tmp_path / name)
    found, expected = load_table(tmp_path / name, "illness", player="site"), Dataset.of(ROWS, "illness", player="site")
    assert found.batch.space == expected.batch.space
    assert np.array_equal(found.gaps, expected.gaps)
    for variable in found.batch.space.names:
        assert found.batch[variable] == pytest.approx(expected.batch[variable]), variable


def test_each_site_has_its_own_rows() -> None:
    found, rng = Dataset.of(ROWS, player="site"), np.random.default_rng(0)
    north, south = split_by_owner(found, ["north", "south"], rng)
    assert (len(north.train) + len(north.holdout), len(south.train)) <= (60, 60)
    assert north.gaps is not None
    assert len(split_by_owner(found, ["0", "1"], rng)) == 2
    with pytest.raises(SplitError, match="no rows of 'a', 'b', 'c'.*n=2"):
        split_by_owner(found, ["a", "b", "c"], rng)


def test_what_is_no_table_is_refused_by_name(tmp_path: Path) -> None:
    (tmp_path / "empty.csv").write_text("a,b\n")
    for wrong, error in (
        (lambda: load_table(tmp_path / "none.csv"), DatasetNotFound),
        (lambda: load_table(tmp_path / "empty.csv"), DatasetCorrupt),
        (lambda: load_table(tmp_path / "t.docx"), DatasetOptionError),
        (lambda: Dataset.of(ROWS, "ilness"), UnknownNameError),
        (lambda: Dataset.of(ROWS, kinds={"site": "real"}), DatasetCorrupt),
        (lambda: Dataset.of({"x": [None, None]}), DatasetCorrupt),
        (lambda: Dataset.of({"site": ["a", None], "x": [1.5, 2]}, player="site"), DatasetCorrupt),
    ):
        with pytest.raises(error):
            wrong()


def test_a_folder_of_pictures_for_each_class(tmp_path: Path) -> None:
    from PIL import Image

    for name, value in (("cats", 255), ("dogs", 51)):
        (tmp_path / name).mkdir()
        Image.new("RGB", (4, 6), (value,) * 3).save(tmp_path / name / "one.png")
    found = load_folder("image", tmp_path)
    assert found.batch["x"][:, 0, 0].tolist() == pytest.approx([1.0, 0.2])
    assert found.batch["x"].shape == (2, 6, 4)
    assert load_folder("image", tmp_path, size=3, binarize=0.5).batch["x"][:, 0, 0].tolist() == [1, 0]
    (tmp_path / "dogs" / "two.png").write_text("no picture")
    with pytest.raises(DatasetCorrupt, match=r"two.png is not a readable image"):
        load_folder("image", tmp_path)


@pytest.mark.parametrize("suffix", ["jsonl", "parquet", "xlsx"])
def test_versions_in_quotes_are_words_and_measures_are_numbers(tmp_path: Path, suffix: str) -> None:
    rows = pd.DataFrame({"version": ["2.10", "2.1", "2.9"] * 8, "weight": [f"{60 + k / 4:.2f}" for k in range(24)]})
    file = tmp_path / f"t.{suffix}"
    if suffix == "jsonl":
        rows.to_json(file, orient="records", lines=True)
    else:
        (rows.to_parquet if suffix == "parquet" else rows.to_excel)(file, index=False)
    found = load_table(file)
    assert found.columns[0].words == ("2.1", "2.10", "2.9")
    assert found.batch.space["weight"].kind == "real"
