"""Each check finds its fault, for Python callers too, and is silent on data without it."""

import warnings

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data.errors import DatasetWarning
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology._support.notes import in_python


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(n=300, seed=0, classes=("B", "M")):
    rng = np.random.default_rng(seed)
    frame = pd.DataFrame(rng.normal(size=(n, 4)).round(3), columns=list("abcd"))
    return frame.assign(y=rng.choice(classes, n))


def plan(n=2, **data):
    data = {"source": "table", "label": "y", "test_share": 0.2, **data}
    return load_experiment({"topology": {"generator": "complete", "arguments": {"n": n}}, "data": data})


def findings(frame, **data):
    frame.to_csv("rows.csv", index=False)
    return findings_of(plan(file="rows.csv", **data))


def findings_of(experiment):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        found = prepare(experiment).findings
    assert [str(one.message) for one in caught if one.category is DatasetWarning] == list(map(in_python, found))
    return found


def site_findings(*codings, **data):
    for k, classes in enumerate(codings):
        table(60, k, classes).to_csv(f"{k}.csv", index=False)
    entries = {str(k): {"file": f"{k}.csv"} for k in range(len(codings))}
    return findings_of(plan(len(codings), players=entries, **data))


def test_ordinary_data_has_no_finding():
    assert findings(table()) == ()


def test_a_single_class_and_a_label_alone():
    (found,) = findings(table(classes=("B",)))
    assert "only the class 'B'" in found
    (found,) = findings(table()[["y"]].assign(remark=[f"text {k}" for k in range(300)]))
    assert "nothing but its label" in found
    assert "remark" in found


@pytest.mark.parametrize(
    "codings",
    [
        (("B", "M"), ("benign", "malignant")),
        (("B", "M"), ("B", "M"), ("malignant",)),
        ((0, 1), (1, 2), (0, 1)),
        ((0, 1), (2, 4)),
        ((-1, 1), (0, 1)),
        (("Y", "No"), ("Yes", "No"), ("Yes", "No")),
        (("Yes", "No"), ("yes", "No")),
    ],
)
def test_sites_that_code_the_label_differently(codings):
    (found,) = site_findings(*codings)
    assert "code the label 'y' differently" in found
    assert site_findings(*codings, classes=sorted({str(name) for own in codings for name in own})) == ()


@pytest.mark.parametrize(
    "codings",
    [(("a", "b"), ("b", "c"), ("c", "a")), ((0, 1), (2, 3), (4, 5)), (("a",), ("b",)), ((0, 1), (1, 2), (2, 3))],
)
def test_label_skew_is_no_difference_in_coding(codings):
    assert site_findings(*codings) == ()


def test_owners_in_a_column_are_compared_like_files():
    frame = pd.concat([table(60).assign(site="east"), table(60, 1, ("benign", "malignant")).assign(site="west")])
    (found,) = findings(frame, player="site")
    assert "site west has benign, malignant" in found


def test_a_column_that_gives_the_label_away():
    frame = table()
    sick = frame["y"] == "M"
    leaks = {
        "code": sick.map({True: "C50", False: "D24"}),
        "dose": frame["a"] + 100 * sick,
        "stay": frame["b"].where(sick),
    }
    leaks["typed"] = frame["y"].mask(frame.index == 0, frame["y"].map({"B": "M", "M": "B"}))
    for name, column in leaks.items():
        (found,) = findings(frame.assign(**{name: column}))
        assert f"the column {name} alone" in found
    assert findings(frame.assign(marker=frame["a"] + 3 * sick)) == ()


REGRESSION = {"options": {"kinds": {"y": "real"}}}


def prices(*extremes, n=240, seed=0):
    values = np.random.default_rng(seed + 1).normal(75_000, 18_000, n).round()
    values[: len(extremes)] = extremes
    return table(n, seed).assign(y=values)


@pytest.mark.parametrize("extremes", [(9999999,), (750000, np.nan), (-999999,) * 6, (2000000, 900000000)])
def test_extreme_targets_are_quoted(extremes):
    (found,) = findings(prices(*extremes), **REGRESSION)
    assert f"{np.isfinite(extremes).sum()} extreme" in found
    assert str(extremes[0]) in found


def test_an_extreme_target_in_a_small_test_file_and_in_arrays():
    prices(9999999, n=10, seed=5).to_csv("new.csv", index=False)
    (found,) = findings(prices(), test={"file": "new.csv"}, test_share=0, **REGRESSION)
    assert "new.csv has 1 extreme value (9999999" in found
    frame = prices(9999999)
    np.savez("rows.npz", y=frame.pop("y"), x=frame)
    (found,) = findings_of(plan(source="npz", file="rows.npz", **REGRESSION))
    assert "9999999" in found


def test_long_tails_and_rare_amounts_are_not_extreme():
    tail = np.random.default_rng(1).lognormal(size=300)
    assert findings(table().assign(y=tail), **REGRESSION) == ()
    assert findings(table().assign(y=tail * (np.arange(300) < 9)), **REGRESSION) == ()


def test_no_value_is_quoted_under_a_budget():
    prices(9999999).to_csv("rows.csv", index=False)
    experiment = load_experiment(plan(file="rows.csv", **REGRESSION), {"privacy.epsilon": 4, "privacy.secret": False})
    with pytest.warns(DatasetWarning, match=r"^\D*extreme values\D*$"):
        view_data(experiment)
