"""A table with too many columns is refused, unless options select among them."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data.errors import DatasetOptionError
from nashgossip.games.data.preprocessing.columns import columns

from .....tables import load_table, load_tables

FRAME = pd.DataFrame(np.random.default_rng(0).normal(size=(6, 8)).round(2), columns=list("abcdefgh"))

WRITERS = {
    "csv": lambda path: FRAME.to_csv(path, index=False),
    "xlsx": lambda path: FRAME.to_excel(path, index=False),
    "parquet": FRAME.to_parquet,
    "json": FRAME.to_json,
    "jsonl": lambda path: FRAME.to_json(path, orient="records", lines=True),
    "dta": lambda path: FRAME.to_stata(path, write_index=False),
    "sav": lambda path: pytest.importorskip("pyreadstat").write_sav(FRAME, str(path)),
    "xpt": lambda path: pytest.importorskip("pyreadstat").write_xport(FRAME, str(path)),
}


@pytest.fixture(autouse=True)
def _low_limit(monkeypatch):
    monkeypatch.setattr(columns, "_MOST_COLUMNS", 5)


@pytest.mark.parametrize("suffix", WRITERS)
def test_only_the_kept_columns_count(tmp_path, suffix):
    WRITERS[suffix](file := tmp_path / f"t.{suffix}")
    with pytest.raises(DatasetOptionError, match="8 columns"):
        load_table(file)
    assert load_table(file, columns=["b"]).batch.space.names == ("b",)
    assert load_table(file, drop=list("abc")).batch.space.names == tuple("defgh")


@pytest.mark.parametrize("options", [{}, {"drop": ["a"]}, {"decimal": "."}])
def test_the_width_is_refused_before_damaged_rows_are_found(tmp_path, options):
    (file := tmp_path / "t.csv").write_text(FRAME.to_csv(index=False) + "1," * 20)
    for load in (load_table, lambda file, **given: load_tables([{"file": file, **given}])):
        with pytest.raises(DatasetOptionError, match="8 columns"):
            load(file, **options)
