"""Each finding stops a run, each remedy that it names works, and legitimate data has none."""

import numpy as np
import pandas as pd
import pytest
from sklearn.datasets import load_iris

from nashgossip.games.data.preprocessing.classes import row_classes
from nashgossip.games.data.preprocessing.targets import target_numbers
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.experiment import as_stored
from nashgossip.runners.experiments.sections.data.loading import data_findings, prepared_data
from nashgossip.topology._support.notes import Remedy

from ....notes import remedies

BUDGET = {"privacy": {"epsilon": 4, "secret": False}}
REGRESSION = {"options": {"kinds": {"y": "real"}}}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(n=200, seed=0, classes=("B", "M"), means=None):
    """Returns rows in which the k-th class has the mean `means[k]` in all features, by default k."""
    rng = np.random.default_rng(seed)
    k = np.arange(n) % len(classes)
    features = rng.normal(np.take(means or range(len(classes)), k)[:, None], 1, (n, 4))
    return pd.DataFrame(features.round(4), columns=list("abcd")).assign(y=np.take(classes, k))


def prices(*extremes, n=240, seed=0):
    values = np.random.default_rng(seed + 1).normal(75_000, 18_000, n).round()
    values[: len(extremes)] = extremes
    return table(n, seed).assign(y=values)


def plan(*frames, form="table", more=None, **data):
    """Returns an experiment with one shared file, or with one file for each player."""
    files = [f"{k}.{'csv' if form == 'table' else 'npz'}" for k in range(len(frames))]
    for file, frame in zip(files, frames, strict=True):
        if form == "table":
            frame.to_csv(file, index=False)
        else:
            np.savez(file, **frame.to_dict("list"))
    where = {"file": files[0]} if len(files) == 1 else {"players": {str(k): {"file": f} for k, f in enumerate(files)}}
    data = {"source": form, "label": "y", "test_share": 0.2, **where, **data}
    topology = {"generator": "complete", "arguments": {"n": max(len(files), 2)}}
    return load_experiment({"topology": topology, "data": data, **(more or {})})


def prepared(experiment):
    return prepared_data(experiment, range(experiment.topology.arguments["n"]))


def findings(experiment):
    return data_findings(experiment, prepared(experiment))


def resolved(experiment, *settings):
    """Returns the data with some remedies, after checking that it has no finding."""
    changed = load_experiment(experiment, [setting.setting for setting in settings])
    assert findings(changed) == []
    return prepared(changed).datasets


def classes_in(datasets):
    return {name for dataset in datasets for name in row_classes(dataset)}


def test_one_error_has_all_findings_and_the_data_can_still_be_described():
    frame = table(classes=(-1, 0, 1))
    experiment = plan(frame.assign(code=frame["y"].map({-1: "u", 0: "v", 1: "w"})))
    with pytest.raises(ExperimentError, match=r"(?s)column code alone.*the value '-1'"):
        build_game(experiment)
    assert sum("would refuse" in note for note in view_data(experiment).notes) == 2
    build_game(as_stored(experiment, repairs=True))


def test_legitimate_data_has_no_finding():
    iris = load_iris(as_frame=True).frame.rename(columns={"target": "y"})
    rooms = table().assign(rooms=np.arange(200) % 5 + 1, y=np.arange(200) % 5 > 2)
    tail = np.random.default_rng(1).lognormal(sigma=1.5, size=200)
    for frame in (table(), iris, iris.assign(y=iris["y"] > 0), rooms, table(classes=(-1, 1))):
        assert findings(plan(frame)) == []
    for target in (tail, tail * (np.arange(200) < 9)):
        assert findings(plan(table().assign(y=target), **REGRESSION)) == []


@pytest.mark.parametrize("frame", [table(classes=("B",)), table()[["y"]], table().assign(y=2.5)])
def test_nothing_to_predict(frame):
    experiment = plan(frame)
    (found,) = findings(experiment)
    assert found.kind == "nothing to learn"
    resolved(experiment, remedies(found)[1])


@pytest.mark.parametrize("form", ["table", "npz"])
@pytest.mark.parametrize("sites", [1, 2])
def test_minus_one_is_a_placeholder_or_a_class(form, sites):
    experiment = plan(*(table(seed=k, classes=(-1, 0, 1)) for k in range(sites)), form=form)
    (found,) = findings(experiment)
    *unlabelled, listed = remedies(found)
    assert classes_in(resolved(experiment, *unlabelled)) == {"", "0", "1"}
    assert classes_in(resolved(experiment, listed)) == {"-1", "0", "1"}


@pytest.mark.parametrize("form", ["table", "npz"])
@pytest.mark.parametrize("sites", [1, 2])
def test_an_extreme_target_is_a_placeholder_or_real(form, sites):
    experiment = plan(*(prices(*[-999999] * 6, seed=k) for k in range(sites)), form=form, **REGRESSION)
    (found,) = findings(experiment)
    settings = remedies(found)
    assert np.nanmin(target_numbers(resolved(experiment, *settings[:sites])[0])) > 0
    assert np.nanmin(target_numbers(resolved(experiment, *settings[sites:])[0])) == -999999


def test_extreme_targets_of_test_files_count_but_not_those_of_rows_under_a_budget():
    prices(9999999, n=10, seed=5).to_csv("new.csv", index=False)
    experiment = plan(prices(), test={"file": "new.csv"}, test_share=0, **REGRESSION)
    (found,) = findings(experiment)
    assert "9999999" in found
    resolved(experiment, remedies(found)[0])
    assert findings(plan(prices(9999999), more=BUDGET, **REGRESSION)) == []


def test_capitals_are_merged_except_under_a_budget_and_in_older_runs():
    sites = table(classes=("no", "yes")), table(100, 1, ("No", "Yes"))
    assert classes_in(resolved(plan(*sites))) == classes_in(resolved(plan(pd.concat(sites)))) == {"no", "yes"}
    assert len(classes_in(prepared(as_stored(plan(*sites), repairs=False)).datasets)) == 4
    assert len(classes_in(resolved(plan(*sites), Remedy("data.classes", ["No", "Yes", "no", "yes"])))) == 4
    experiment = plan(*sites, blind=True)
    (found,) = findings(experiment)
    assert classes_in(resolved(experiment, *remedies(found))) == {"no", "yes"}


@pytest.mark.parametrize("classes", [("A", "a", "B", "b"), ("AA", "Aa", "aa")])
def test_letters_and_genotypes_stay_apart(classes):
    assert classes_in(resolved(plan(table(classes=classes)))) == set(classes)


@pytest.mark.parametrize(
    "codings",
    [
        (("B", "M"), ("benign", "malignant")),
        (("Y", "N"), ("yes", "no"), ("ja", "nein")),
        ((0, 1), (1, 2)),
        ((0, 1), (2, 4)),
        (("Y", "No"), ("Yes", "No"), ("Yes", "No")),
    ],
)
def test_sites_that_code_the_label_differently(codings):
    experiment = plan(*(table(seed=k, classes=classes) for k, classes in enumerate(codings)))
    (found,) = findings(experiment)
    assert found.kind == "differing codes"
    resolved(experiment, Remedy("data.classes", sorted({str(name) for own in codings for name in own})))


@pytest.mark.parametrize(
    "owned", [("ab", "cd"), ("ab", "cd", "ef"), ("ab", "bc", "ca"), ("a", "b"), ("01", "12"), ("ab", "ab", "bc")]
)
def test_label_skew_is_no_difference_in_coding(owned):
    frames = [table(seed=k, classes=list(own), means=[int(c, 16) for c in own]) for k, own in enumerate(owned)]
    assert findings(plan(*frames)) == []


def test_two_of_many_sets_of_classes_may_resemble_each_other():
    means = [(0, 5), (0, 5), (10, 20), (30, 40)]
    frames = [table(seed=k, classes=list(own), means=means[k]) for k, own in enumerate(("ab", "cd", "ef", "gh"))]
    assert findings(plan(*frames)) == []


@pytest.mark.parametrize("form", ["table", "npz"])
def test_a_column_that_reveals_the_label_or_the_site(form):
    frame = table()
    leaks = {
        "revealing column": plan_of(frame.assign(leak=frame["y"].map({"B": "D24", "M": "C50"}))),
        "site column": plan_of(table().assign(leak="coast"), table(seed=1).assign(leak="hills")),
    }
    for kind, make in leaks.items():
        experiment = make(form)
        (found,) = findings(experiment)
        drop, keep = remedies(found)
        assert found.kind == kind
        assert "leak" not in resolved(experiment, drop)[0].batch.space
        assert resolved(experiment, keep)[0].batch.space == prepared(experiment).datasets[0].batch.space


def plan_of(*frames):
    return lambda form: plan(*frames, form=form)


def test_a_function_of_the_target_and_an_array_of_row_numbers():
    (found,) = findings(plan(prices().assign(tax=prices()["y"] / 5), **REGRESSION))
    assert "column tax alone" in found
    experiment = plan(table().assign(no=np.arange(200) + 1), form="npz")
    (found,) = findings(experiment)
    assert found.kind == "identifier"
    for remedy in remedies(found):
        resolved(experiment, remedy)


def test_a_column_of_site_names_is_left_out():
    experiment = plan(*(table(seed=k).assign(centre=k) for k in range(2)))
    (dataset, _) = resolved(experiment)
    assert "centre" not in dataset.batch.space
    assert "centre" in resolved(experiment, *remedies(dataset.notes[-1]))[0].batch.space


def test_amounts_that_the_model_takes_for_classes():
    experiment = plan(table().assign(y=18 + np.arange(200) % 50), more={"model": {"kind": "conditional-gaussian"}})
    (found,) = findings(experiment)
    as_amounts, as_classes = remedies(found)
    assert resolved(experiment, as_amounts)[0].target == "y"
    assert resolved(experiment, as_classes)[0].classes == 50


def test_classes_that_no_player_owns():
    experiment = plan(table(classes=list("pqrs")), split={"kind": "label", "options": {"classes_per_player": 2}})
    (found,) = findings(experiment)
    assert "classes s;" in found
    resolved(experiment, Remedy("data.split.options.classes_per_player", 3))
    resolved(experiment, Remedy("data.split.options", {"classes_per_player": None, "assignment": [[0], [1]]}))


def test_arrays_on_different_scales():
    for k, factor in enumerate((1, 1000)):
        np.savez(f"x{k}.npz", x=factor * table(seed=k)[list("abcd")], y=np.arange(200) % 2)
    experiment = plan(table(), table(), form="npz", players={str(k): {"file": f"x{k}.npz"} for k in range(2)})
    found = findings(experiment)[0]
    assert found.kind == "differing scales"
    resolved(experiment, *remedies(found))


@pytest.mark.parametrize(
    "mark", ["NA", "#N/A", "nan", "?", "-", "unlabelled", "not labelled", "_unlabeled", "no_label"]
)
def test_a_mark_of_missing_labels_is_a_placeholder_or_a_class(mark):
    experiment = plan(table(classes=("B", "M", mark)))
    (found,) = findings(experiment)
    assert classes_in(resolved(experiment, *remedies(found))) == {"", "B", "M"}
    assert classes_in(resolved(experiment, Remedy("data.classes", ["B", "M", mark]))) == {"B", "M", mark}


@pytest.mark.parametrize("classes", [("+", "-"), ("none", "mild"), ("known", "unknown"), ("nano", "nap")])
def test_ordinary_classes_are_no_placeholders(classes):
    assert findings(plan(table(classes=classes))) == []


@pytest.mark.parametrize("other", [("Y", "N"), (0, 1), ("true", "false")])
def test_names_show_different_codes_where_features_do_not(other):
    (found,) = findings(plan(table(classes=("yes", "no"), means=(0, 0)), table(200, 1, other, (0, 0))))
    assert found.kind == "differing codes"


@pytest.mark.parametrize(("code", "count"), [(999999, 20), (-9999, 3), (-999, 60), (-1, 20), (-9, 5)])
def test_a_target_of_nines_is_a_placeholder(code, count):
    experiment = plan(prices(*[code] * count), **REGRESSION)
    (found,) = findings(experiment)
    assert np.isnan(target_numbers(resolved(experiment, remedies(found)[0])[0])).sum() == count
    assert findings(plan(prices(99999, 9999), **REGRESSION)) == []


@pytest.mark.parametrize("name", ["", "All wards", "Total"])
@pytest.mark.parametrize("is_first", [False, True])
def test_a_row_of_totals_is_skipped_or_found(name, is_first):
    frame = table().assign(a=np.arange(200) % 37 + 0.5)
    frame.insert(0, "ward", np.take(["east", "west", "north"], np.arange(200) % 3))
    totals = pd.DataFrame({"ward": [name], "a": [frame["a"].sum()]})
    experiment = plan(pd.concat([totals, frame] if is_first else [frame, totals])[frame.columns])
    if name == "Total":
        assert len(resolved(experiment)[0]) == 200
    else:
        assert [found.kind for found in findings(experiment)] == ["totals"]


@pytest.mark.parametrize("code", [-99, -9, 99, 999])
def test_nines_beside_numbered_classes_are_a_placeholder(code):
    experiment = plan(table(classes=(0, 1, code)))
    (found,) = findings(experiment)
    assert classes_in(resolved(experiment, *remedies(found))) == {"", "0", "1"}


@pytest.mark.parametrize("repairs", [True, False])
def test_simulated_sites_keep_rows_without_a_label_except_in_older_runs(repairs):
    split = {"kind": "dirichlet", "options": {"concentration": 0.5}}
    experiment = plan(table(300, classes=("B", "M", None)), split=split, test_share=0, holdout=0)
    parts = prepared(as_stored(experiment, repairs=repairs)).parts.values()
    assert [np.sum(~part.dataset.labelled[part.training_rows]) for part in parts] == [50 * repairs] * 2
