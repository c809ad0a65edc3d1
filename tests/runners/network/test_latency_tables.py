"""Latency matrices whose sites have numbers for names."""

import numpy as np
import pytest

from nashgossip.runners.network.latency_tables import read_latencies


@pytest.mark.parametrize(
    "text", [",{0},{1},{2}\n{0},0,10,25\n{2},26,22,0", "site,{0},{1}\n{0},0,10\n{1},12,0\n{2},25,22"]
)
def test_a_numbered_site_may_lack_its_row_or_its_column_like_a_named_one(tmp_path, text):
    tables = []
    for names in ("abc", "123"):
        (tmp_path / "latencies.csv").write_text(text.format(*names))
        tables.append(read_latencies(tmp_path / "latencies.csv"))
    assert tables[1].names == ("1", "2", "3")
    np.testing.assert_array_equal(tables[0].values, tables[1].values)
