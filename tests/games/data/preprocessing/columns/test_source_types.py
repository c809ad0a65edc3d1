"""Rows get the types of their source again, also after the columns have been stored."""

import json
from datetime import date, time

import numpy as np
import pandas as pd

from nashgossip.games.data.preprocessing.columns.stored_types import source_frame
from nashgossip.games.metadata.columns import Column

from .....tables import load_table

K = np.arange(48) % 12
STAMPS = pd.Series(pd.Timestamp("2020-01-01") + pd.to_timedelta(K * 7, unit="h")).dt.as_unit("us")
TABLE = pd.DataFrame(
    {
        "insured": K > 3,
        "smokes": pd.Series(K > 3, dtype="boolean").mask(K == 0),
        "grade": (K % 3 * 10).astype(np.int16),
        "stage": pd.Series(K % 3, dtype="Int64").mask(K == 0),
        "pulse": pd.Series(K * 9, dtype="Int32").mask(K == 0),
        "dose": (K / 4).astype(np.float32),
        "area": pd.Categorical(K * K),
        "ward": pd.Series(pd.Categorical(np.take(["1", "2"], K % 2))).mask(K == 0),
        "answer": np.take(["False", "True"], K % 2),
        "seen": STAMPS,
        "left": STAMPS.dt.tz_localize("Europe/Oslo").mask(K == 0),
        "born": [date(1990, 1 + k, 20) for k in K],
        "woke": [time(k, 30) for k in K],
        "waited": pd.to_timedelta(K * 7, unit="min").as_unit("us"),
    }
)


def restored(file, rows=slice(None)):
    data = load_table(file, model_gaps=True)
    columns = [Column.from_json(json.loads(json.dumps(column.as_json()))) for column in data.columns]
    return source_frame(data.table(data.batch.select(rows)), columns)


def test_a_typed_file_gets_its_types_whichever_rows_are_generated(tmp_path):
    TABLE.to_parquet(tmp_path / "t.parquet")
    pd.testing.assert_frame_equal(restored(tmp_path / "t.parquet"), TABLE)
    pd.testing.assert_frame_equal(restored(tmp_path / "t.parquet", slice(1)), TABLE[:1])


def test_a_csv_file_gets_the_types_with_which_pandas_reads_it(tmp_path):
    TABLE[["insured", "grade", "dose", "born"]].to_csv(tmp_path / "t.csv", index=False)
    pd.testing.assert_frame_equal(restored(tmp_path / "t.csv"), pd.read_csv(tmp_path / "t.csv"))


def test_repeated_numbers_of_the_type_category_are_categories(tmp_path):
    TABLE[["area"]].assign(size=pd.Categorical(np.arange(48) / 7)).to_parquet(tmp_path / "t.parquet")
    assert [column.kind for column in load_table(tmp_path / "t.parquet").columns] == ["categorical", "real"]
