"""Encoded rows from which single rows can be selected."""

import numpy as np
import pytest

from nashgossip.games import BatchError, Space, Variable
from nashgossip.games.messages.row_columns import RowCodec

SPACE = Space(
    (
        Variable("flag", "binary"),
        Variable("class", "categorical", categories=3),
        Variable("mask", "binary", (3, 3)),
        Variable("n", "count"),
        Variable("x", "real", (2,), low=-0.1, high=2.1),
    )
)


@pytest.mark.parametrize(
    ("encoding", "row_bytes", "error"),
    [
        ("plain", 38, 0),
        ("compact", 21, 0),
        ("compact-32", 13, 2**-22),
        ("compact-16", 9, 2**-9),
        ("compact-8", 7, 2.2 / 255),
    ],
)
def test_rows_keep_the_precision_of_their_encoding(encoding, row_bytes, error):
    rng = np.random.default_rng(0)
    arrays = {v.name: rng.integers(2, size=(50, *v.shape)) for v in SPACE}
    rows = SPACE.batch(arrays | {"n": 300 * arrays["n"], "x": rng.normal(1, 1, (50, 2)).clip(-0.1, 2.1)})
    codec = RowCodec(SPACE, encoding)
    grids = codec.grids_for(rows)
    columns = codec.checked(codec.encode(rows, grids, rng), 50)
    assert sum(values.nbytes for values in columns.values()) == 50 * row_bytes
    assert np.abs(codec.decode(columns, np.stack([grids] * 50)).matrix() - rows.matrix()).max() <= error
    with pytest.raises(BatchError, match="above 2"):
        codec.checked(columns | {"values.1": columns["values.1"] + 2}, 50)
