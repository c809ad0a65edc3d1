"""`Rows` have the names and units of the user's data, and turn into a frame and back."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Batch, BatchError, Rows, Space, Variable
from nashgossip.games.data.dataset import dataset_of
from nashgossip.games.metadata.texts import text_variable
from nashgossip.games.named.rows import Codebook

N = 60


def patients():
    rng = np.random.default_rng(0)
    table = pd.DataFrame(
        {
            "smoker": rng.choice(["no", "yes"], N),
            "grade": rng.choice([1, 2, 5], N),
            "insured": rng.random(N) < 0.5,
            "age": rng.integers(18, 90, N),
            "visits": rng.poisson(20, N),
            "fever": rng.normal(38, 1, N).round(1),
            "income": rng.lognormal(10, 1, N).round(2),
            "seen": pd.Timestamp("2020-01-01") + pd.to_timedelta(rng.integers(900, size=N), "D"),
            "woke": pd.Timestamp("2020-01-01") + pd.to_timedelta(rng.integers(10**7, size=N), "s"),
            "stay": pd.to_timedelta(rng.integers(500, size=N), "h"),
        }
    )
    gaps = {f"{name}?": table[name].mask(rng.random(N) < 0.2) for name in ("smoker", "grade", "fever", "seen")}
    return table.assign(**gaps)


TABLE = patients()
DATA = dataset_of(TABLE, kinds={"income": "log"}, model_gaps=True)


@pytest.fixture
def rows():
    return Codebook(DATA.columns).rows(DATA.batch)


@pytest.fixture
def generated():
    """Rows whose real values lie between the decimal places of their columns, also under missing values."""
    rng = np.random.default_rng(1)
    real = {v.name: rng.normal(size=N) for v in DATA.batch.space if v.kind == "real"}
    return Codebook(DATA.columns).rows(DATA.batch.replace(real))


@pytest.mark.parametrize("name", TABLE.columns)
def test_a_column_has_the_values_of_the_table(rows, name):
    known = TABLE[name].notna().to_numpy()
    for values in (rows[name], rows.frame()[name].to_numpy()):
        assert (pd.isna(values) == ~known).all()
        assert (values[known] == TABLE[name].to_numpy()[known]).all()


@pytest.mark.parametrize("name", TABLE.columns)
def test_new_values_are_encoded_like_those_of_the_table(rows, generated, name):
    backwards = TABLE[name][::-1]
    pd.testing.assert_series_equal(
        generated.replace({name: backwards}).frame()[name], rows.select(slice(None, None, -1)).frame()[name]
    )


def test_unchanged_rows_and_cells_keep_their_bits(generated):
    batch, frame, order = generated.batch, generated.frame(), np.random.default_rng(0).integers(N, size=99)
    assert generated.replace({name: generated[name] for name in generated.columns}).batch == batch
    assert generated.from_frame(frame[frame.columns[::-1]]).batch == batch
    assert generated.from_frame(frame.iloc[order].reset_index(drop=True)).batch == batch.select(order)
    assert generated.from_frame(frame.iloc[:0]).batch == batch.select([])
    assert generated.from_frame(frame.assign(smoker="yes")).batch == batch.replace(smoker=np.ones(N, int))
    assert Batch.concatenate([generated, frame]).batch == Batch.concatenate([batch, batch])


def test_rows_that_look_equal_keep_their_own_bits(generated):
    ages = generated.restrict(generated.space._only(["age"]))
    assert len(set(ages["age"])) < N
    assert ages.from_frame(ages.frame()[::-1]).batch == ages.batch.select(slice(None, None, -1))


@pytest.mark.parametrize(
    "compare",
    [
        lambda values: values == 1,
        lambda values: values != "Yes",
        lambda values: values[:5].copy() == "Yes",
        lambda values: values == np.ones(N, int),
        lambda values: values.isin(["yes", "No"]) if hasattr(values, "isin") else np.isin(values, {"yes", "No"}),
    ],
)
@pytest.mark.parametrize("name", ["smoker", "smoker?"])
def test_a_comparison_with_no_category_lists_the_names(rows, name, compare):
    for values in (rows[name], rows.frame()[name], rows.frame().query("age > 0").copy()[name]):
        with pytest.raises(BatchError, match="'no', 'yes'"):
            compare(values)


def test_numbers_and_dates_compare_as_in_the_table(rows):
    assert ((rows["grade"] == 5) == (TABLE.grade == 5)).all()
    assert ((rows["grade?"] > 1.5) == (TABLE["grade?"] > 1.5)).all()
    assert (np.isin(rows["grade"], [1, 2]) == (TABLE.grade < 5)).all()
    assert (~rows["insured"] == ~TABLE.insured).all()
    assert ((rows["seen?"] >= "2021-01-01") == (TABLE["seen?"] >= "2021-01-01")).all()
    assert rows.categories("grade") == [1, 2, 5]
    np.testing.assert_array_equal(rows.matrix(["grade", "fever?"]), TABLE[["grade", "fever?"]])
    assert rows.matrix().shape == TABLE.shape
    for name, other in (("grade", 0), ("grade", "1"), ("insured", "yes"), ("seen", 0)):
        with pytest.raises(BatchError, match=name):
            np.equal(rows[name], other)


@pytest.mark.parametrize("form", [lambda times: times, lambda times: times.astype(str)], ids=["typed", "texts"])
def test_a_time_with_a_zone_means_the_same_instant(form, rows):
    times = TABLE["woke"].dt.tz_localize("Asia/Tokyo")
    data = dataset_of(pd.DataFrame({"at": form(times)}))
    zoned = Codebook(data.columns).rows(data.batch)
    instant = times[0].tz_convert("America/Lima")
    for other in (times[0].isoformat(), instant.isoformat(), instant.to_pydatetime(), instant):
        assert ((zoned["at"] < other) == (times < other)).all()
        assert ((zoned["at"] == other) == (times == other)).all()
        with pytest.raises(BatchError, match=r"'woke'.*local time"):
            np.less(rows["woke"], other)
    assert zoned.replace(at=times.dt.tz_convert("America/Lima")).batch == data.batch


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"smoker": "Yes"}, "'smoker'.*'Yes'"),
        ({"smoker": 1}, "'no', 'yes'"),
        ({"smoking": "yes"}, "'smoking'"),
        ({"visits": 1.5}, "'visits'"),
        ({"age": np.nan}, "'age'.*missing"),
    ],
)
def test_a_value_that_does_not_fit_is_named(rows, change, message):
    with pytest.raises(ValueError, match=message):
        _ = rows.replace(change).batch
    with pytest.raises(ValueError, match=message):
        _ = rows.from_frame(rows.frame().assign(**change)).batch


def test_a_column_that_some_rows_lack_is_missing_there(rows):
    joined = Rows.concatenate([rows.restrict(rows.space._without("smoker")), rows])
    assert joined["smoker"].tolist() == [None] * N + TABLE.smoker.tolist()
    assert joined.select(slice(N, None)).restrict(rows.space).batch == rows.batch


def test_texts_are_strings_and_pixels_are_bytes():
    pixels = np.arange(256).reshape(2, 8, 16)
    space = Space((text_variable(3), Variable("x", "real", (8, 16))))
    batch = space.batch({"text": [[110, 195, 169], [255, 97, 0]], "x": pixels / 255})
    rows = Codebook(pixels=["x"]).rows(batch)
    assert rows["text"].tolist() == rows.texts() == ["né", "\ufffda"]
    np.testing.assert_array_equal(rows["x"], pixels)
    assert rows.from_frame(rows.frame()).batch == batch
    changed = rows.replace(text=["abcd", "b"], x=255 - rows["x"]).batch
    assert changed.texts() == ["abc", "b"]
    np.testing.assert_array_equal(changed["x"], (255 - pixels) / 255)
