"""The keys of a dictionary are sites or variables by their names, whatever the lengths and types of the values."""

import io
from types import MappingProxyType

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from nashgossip.runners.experiments.files.objects import given_arrays, given_table
from nashgossip.runners.own_data.arguments import data_and_settings

RNG = np.random.default_rng(0)
X = RNG.normal(size=(40, 3))
Y = np.arange(40) % 2
TEXTS = [f"text number {k} of this site" for k in range(40)]
FRAME = pd.DataFrame(X, columns=["u", "v", "y"])


def sites_in(data, label=None, player=None, settings=()):
    return [site.name for site in data_and_settings(data, label, player, None, settings)[0].sites]


@pytest.mark.parametrize("rows", [40, 30])
@pytest.mark.parametrize(
    "of_site",
    [
        lambda n: X[:n],
        lambda n: X[:n].tolist(),
        lambda n: (X[:n], Y[:n]),
        lambda n: {"image": X[:n]},
        lambda n: FRAME[:n],
        lambda n: FRAME[["u"]][:n],
        lambda n: pa.table(FRAME[:n]),
        lambda n: TEXTS[:n],
        lambda n: tuple(TEXTS[:n]),
        lambda n: np.array(TEXTS[:n]),
        lambda n: pd.Series(TEXTS[:n]),
        lambda n: pa.array(TEXTS[:n]),
    ],
)
def test_keys_are_sites(of_site, rows):
    assert sites_in(MappingProxyType({"Aden": of_site(40), "Bern": of_site(rows)})) == ["Aden", "Bern"]


@pytest.mark.parametrize("rows", [X, FRAME])
def test_a_site_may_be_named_like_a_label(rows):
    assert sites_in({"x": rows, "y": rows, "z": rows}) == ["x", "y", "z"]


@pytest.mark.parametrize(
    ("data", "roles"),
    [
        ({"x": X, "y": Y}, {}),
        ({"x": X, "site": Y}, {}),
        ({"a": X, "b": X, "kind": Y}, {"label": "kind"}),
        ({"a": X, "b": X, "owner": Y}, {"player": "owner"}),
        ({"a": X, "person": Y}, {"settings": {"data.group": "person"}}),
        ({"x_train": X, "x_test": X}, {}),
        ({"all": {"a": X, "b": X}}, {}),
    ],
)
def test_keys_are_variables_if_one_names_a_role(data, roles):
    assert sites_in(data, **roles) == ["data"]


@pytest.mark.parametrize("rows", [40, 30])
@pytest.mark.parametrize(
    ("first", "second", "cause"),
    [
        (FRAME[["u"]], FRAME[["v"]], "share no variable"),
        (X[:, 0], X[:, 1], "only one number"),
        (TEXTS, ["yes", "no"] * 20, "'b' has only one number or category"),
        (X, X[:, :2], r"shape \(3,\)"),
    ],
)
def test_keys_that_look_like_variables_are_refused(first, second, cause, rows):
    with pytest.raises(ValueError, match=f"{cause}.*'all'"):
        sites_in({"a": first, "b": second[:rows]})


def test_test_rows_do_not_become_a_site():
    with pytest.raises(ValueError, match=r"train on 'test'.*data\.test"):
        sites_in({"train": FRAME, "test": FRAME})


def test_a_table_in_memory_has_the_values_of_its_stored_file():
    days = pd.date_range("2020-01-01", periods=4)
    frame = pd.DataFrame(
        {
            "codes": pd.Categorical([3, 1, 3, None]),
            "words": pd.Categorical(["b", "a", "b", None], ["c", "b", "a"]),
            "seconds": days.astype("datetime64[s]"),
            "zoned": days.tz_localize("Europe/Oslo"),
            "dates": days.date,
            "spans": days - days[0],
            "counts": pd.array([1, None, 3, 4], "Int16"),
            "flags": [True, None, False, True],
            "bins": pd.cut([1, 2, 3, 4], 2),
        }
    )
    given = given_table(frame, {"image": X[:4]})
    stored = pq.read_table(io.BytesIO(given.content()))
    assert stored.to_pydict() == given.value.to_pydict()
    pd.testing.assert_frame_equal(stored.to_pandas()[list(frame)], given.value.to_pandas()[list(frame)])


def test_later_changes_of_an_object_do_not_reach_the_experiment():
    x = X.copy()
    frame = pd.DataFrame(x, columns=list("abc"), copy=False)
    arrays, table = given_arrays({"x": x}, (), "arrays"), given_table(frame)
    x[:] = 0
    assert np.array_equal(arrays.value["x"], X)
    assert np.array_equal(table.value["a"], X[:, 0])
