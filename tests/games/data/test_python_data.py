"""Each form of Python data gives the same table or the same arrays, or an error that names the cause."""

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from nashgossip.games.data.errors import DataSpecError
from nashgossip.games.data.python_data import arrays_of_parts, is_data, named_parts, needs_table, table_of_parts
from nashgossip.games.data.values import as_array

X = pd.DataFrame({"u": [0.5, 1.5, 2.5], "v": [3.0, 4.0, 5.0]})
Y = pd.Series(pd.Categorical([10, 20, 10]))
TABLE = X.assign(y=Y)


class Foreign:
    """A frame that has only the Arrow interface."""

    columns = tuple(X)

    def __arrow_c_stream__(self, requested_schema=None):
        return pa.table(X).__arrow_c_stream__(requested_schema)


class Items:
    def __len__(self):
        return len(X)

    def __getitem__(self, k):
        return X.to_numpy()[k], Y[k]


@pytest.mark.parametrize(
    "data",
    [
        TABLE,
        pa.Table.from_pandas(TABLE),
        (X.set_axis([7, 7, 1]), Y),
        (Foreign(), Y.to_frame("other")),
        (TABLE.assign(y=0), Y),
        {"first": X[["u"]], "v": [3.0, 4.0, 5.0], "y": Y},
    ],
)
def test_a_table_keeps_its_names_and_types(data):
    table = table_of_parts(named_parts(data, "y"), "y")
    pd.testing.assert_frame_equal(table, TABLE, check_column_type=False)


@pytest.mark.parametrize(
    "data",
    [(X.to_numpy().tolist(), list(Y)), (X[["v", "u"]], Y), {"x": Foreign(), "label": pa.array(list(Y))}, Items()],
)
def test_arrays_have_the_order_of_the_training_columns(data):
    arrays = arrays_of_parts(named_parts(data, "label"), [["u", "v"]])
    np.testing.assert_equal(arrays, {"x": X.to_numpy(), "label": np.asarray(Y)})


def test_other_names_are_matched_by_position_with_a_warning(caplog):
    arrays = arrays_of_parts(named_parts(X, "label"), [["a", "b"]])
    np.testing.assert_array_equal(arrays["x"], X)
    assert [record.args for record in caplog.records] == [("u, v",)]


def test_integers_of_arrow_keep_their_digits_beside_missing_values():
    assert named_parts(pa.table({"n": [2**60 + 1, None]}), "label")["x"]["n"].equals(
        pd.Series([2**60 + 1, None], dtype="Int64")
    )


@pytest.mark.parametrize(
    ("data", "expected"),
    [((X, Y.to_frame()), False), (TABLE, True), (X.assign(w="a"), True), ({"x": np.eye(3), "more": TABLE}, False)],
)
def test_only_types_that_an_array_would_lose_need_a_table(data, expected):
    assert needs_table(named_parts(data, "label"), "label") == expected


def test_names_and_options_are_no_data():
    assert not any(map(is_data, ["mnist", ["a", "b"], {"file": X}, {"size": [28, 28]}, None]))
    assert all(map(is_data, [X, Foreign(), Items(), ([[1.0]], [0]), {"x": np.eye(2)}]))


@pytest.mark.parametrize(
    ("data", "named"),
    [([X, X], "u, v"), ((Items(), Items()), "Items"), ((X, [1]), "'y'"), ({"a": X, "b": np.eye(3)}, r"\(3, 3\)")],
)
def test_a_refusal_names_its_cause(data, named):
    with pytest.raises(DataSpecError, match=named):
        table_of_parts(named_parts(data, "y"), "y")


@pytest.mark.parametrize("dtype", [int, float])
def test_masked_entries_are_missing(dtype):
    values = np.ma.masked_equal(np.array([3, -1, 5], dtype), -1)
    np.testing.assert_array_equal(as_array(values), [3, np.nan, 5])


@pytest.mark.parametrize("convert", [arrays_of_parts, lambda parts: table_of_parts(parts, "y")])
def test_one_index_in_two_orders_is_refused(convert):
    with pytest.raises(DataSpecError, match="same index in different orders"):
        convert({"x": X, "y": Y[::-1]})
    assert list(convert({"x": X[::-1], "y": Y[::-1]})["y"]) == list(Y[::-1])
