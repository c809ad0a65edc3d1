"""An Arrow table has the same cells as the Parquet and Arrow files in which it is stored."""

from datetime import date
from decimal import Decimal

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from nashgossip.games.data.preprocessing.columns.typed_tables import with_array_columns
from nashgossip.games.data.sources.cells import read_cells
from nashgossip.topology._support.input_files import Given

CHAT = [{"role": "user", "content": "Hello"}, {"role": "assistant", "content": "Yes?"}]
FRAME = pd.DataFrame(
    {
        "area": pd.Categorical([10, 20] * 3),
        "ward": pd.Categorical(["b", "a", None] * 2),
        "code": pd.array([731000000000000119, 0, None] * 2, "Int64"),
        "version": ["1.10", "1.2"] * 3,
        "price": [Decimal("1.50")] * 6,
        "dose": np.float32(0.1),
        "born": date(1990, 1, 2),
        "seen": pd.date_range("2024-03-01", periods=6, tz="Europe/Oslo", unit="ms"),
        "chat": [CHAT] * 6,
    }
)


@pytest.mark.parametrize("suffix", [".parquet", ".arrow"])
def test_an_object_has_the_cells_of_its_file(tmp_path, suffix):
    images = np.arange(24).reshape(6, 2, 2)
    table = with_array_columns(pa.Table.from_pandas(FRAME), {"x": images})
    pq.write_table(table, tmp_path / "t.parquet")
    with pa.ipc.new_stream(tmp_path / "t.arrow", table.schema) as stream:
        stream.write(table)
    given = read_cells(Given("t.parquet", table, write=pytest.fail))
    stored = read_cells(tmp_path / f"t{suffix}")
    pd.testing.assert_frame_equal(given.frame, stored.frame)
    assert (given.types, given.source_dtypes, given.codes) == (stored.types, stored.source_dtypes, stored.codes)
    assert given.codes == {"area", "ward", "version"}
    assert given.arrays["x"].tolist() == stored.arrays["x"].tolist() == images.tolist()
    assert given.frame["code"][:2].tolist() == [731000000000000119, 0]
    assert given.frame["chat"][0] == "user: Hello\nassistant: Yes?"
