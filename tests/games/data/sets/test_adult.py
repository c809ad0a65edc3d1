"""The Adult table, from small files in its two formats."""

import gzip

import numpy as np
import pytest

from nashgossip.games import load_dataset
from nashgossip.games.data import DatasetCorrupt
from nashgossip.games.data.sets import adult

ROW = "{}, {}, 1000, 11th, 7, Divorced, Sales, Unmarried, White, Male, 0, 0, 40, Peru, {}\n"
TRAIN = ROW.format(39, "Private", "<=50K") + ROW.format(25, "?", ">50K")
TEST = "|1x3 Cross validator\n" + ROW.format(31, "Private", ">50K.") + ROW.format(39, "Private", "<=50K.")


def published(folder, test=TEST):
    (folder / "adult.data").write_text(TRAIN + "\n")
    (folder / "adult.test").write_text(test)
    return load_dataset("adult", root=folder)


def test_published_files_and_a_merged_table_give_the_same_rows(tmp_path):
    first = published(tmp_path)
    assert (first.label, first.gaps) == ("income", None)
    assert first.batch["income"].tolist() == [0, 0, 1]  # by age, without the repeated row; `high` is class 0
    rows = [ROW.format(39, "Private", "low"), ROW.format(31, "Private", "high"), ROW.format(25, "unknown", "high")]
    (tmp_path / "own").mkdir()
    text = ",".join(adult._COLUMNS) + "\n" + "".join(rows).replace(", ", ",")
    (tmp_path / "own" / "adult.csv.gz").write_bytes(gzip.compress(text.encode()))
    second = load_dataset("adult", root=tmp_path / "own")
    assert first.batch.space == second.batch.space
    assert np.array_equal(first.batch.matrix(), second.batch.matrix())


@pytest.mark.parametrize(
    ("text", "message"),
    [("", "is no table"), ("1, 2\n", "is no table of 15 columns"), (ROW.format(1, "?", "x"), "has the income 'x'")],
)
def test_damaged_file_is_named(tmp_path, text, message):
    with pytest.raises(DatasetCorrupt, match=f"adult.test {message}"):
        published(tmp_path, text)
