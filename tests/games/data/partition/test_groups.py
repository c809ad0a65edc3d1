"""The rows of a group stay at one site and on one side of every split, and each site's test rows can be held out."""

import io

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.data import SplitError
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.sections.data.loading import load_tests, prepared_data, rows_to_deal
from nashgossip.topology import UnknownNameError

PATIENT = np.repeat(np.arange(30), 4)
LABEL = PATIENT % 3
FEATURES = np.random.default_rng(0).normal(size=(120, 2)).round(4)
TABLE = pd.DataFrame({"who": PATIENT, "a": FEATURES[:, 0], "b": FEATURES[:, 1], "label": LABEL})


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    TABLE.to_csv("rows.csv", index=False)


def plan(data, **more):
    data = {"source": "table", "file": "rows.csv", "label": "label", "group": "who", "test_share": 0.2, **data}
    data = {key: value for key, value in data.items() if value is not None}
    return load_experiment({"topology": {"generator": "complete", "arguments": {"n": 3}}, "data": data, **more})


def places(experiment, groups=PATIENT):
    """Returns the groups in each player's training rows and held-out rows, and in the test rows."""
    data = prepared_data(experiment, range(3))
    rows = [own for part in data.parts.values() for own in (part.training_rows, part.held_out_rows)]
    return [set(groups[own]) for own in (*rows, *data.test_shares)]


def assert_disjoint(sets, total=30):
    assert all(sets)
    assert sum(map(len, sets)) == len(set().union(*sets)) == total


@pytest.mark.parametrize(
    "split",
    [
        {"kind": "iid"},
        {"kind": "dirichlet", "options": {"concentration": 0.5, "minimum": 2}},
        {"kind": "label", "options": {"classes_per_player": 2}},
        {"kind": "quantity", "options": {"exponent": 0.5}},
    ],
)
def test_no_split_separates_a_group(split):
    assert_disjoint(places(plan({"split": split})))
    assert sum(map(len, places(plan({"split": split, "group": None})))) > 30
    assert "who" not in build_game(plan({"split": split})).space(0)


def test_every_container_has_groups():
    np.savez("rows.npz", x=FEATURES, label=LABEL, who=np.char.add("p", PATIENT.astype(str)))
    images = []
    for k in range(120):
        Image.new("L", (2, 2), k).save(stream := io.BytesIO(), "PNG")
        images.append(stream.getvalue())
    TABLE[["who", "label"]].assign(image=images).to_parquet("images.parquet")
    TABLE.assign(text=[f"note {k}" for k in range(120)]).to_csv("texts.csv", index=False)
    assert_disjoint(places(plan({"source": "npz", "file": "rows.npz"})))
    assert_disjoint(places(plan({"source": "npz", "file": "rows.npz", "columns": ["x"]})))
    assert_disjoint(places(plan({"source": "images", "file": "images.parquet"})))
    assert_disjoint(places(plan({"source": "text", "file": "texts.csv"}, model={"kind": "ngram"})))


def test_subfolders_of_classes_are_groups(tmp_path):
    for k, patient in enumerate(PATIENT):
        file = tmp_path / "scans" / f"c{patient // 10}" / f"p{patient:02}" / f"{k:03}.png"
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.new("L", (2, 2), k).save(file)
    assert_disjoint(places(plan({"source": "images", "file": "scans", "label": None, "group": "folder"})))


def test_equal_rows_are_a_group():
    TABLE.groupby("who").transform("first").to_csv("rows.csv", index=False)
    assert_disjoint(places(plan({"group": "*"})))
    assert_disjoint(places(plan({"group": "*", "noise": 0.1})))


@pytest.mark.parametrize("holdout", [0.2, "test"])
def test_a_patient_of_several_sites_is_on_one_side_in_all(holdout):
    TABLE.assign(site=np.arange(120) % 3).to_csv("rows.csv", index=False)
    *own, tested = places(plan({"player": "site", "holdout": holdout}))
    assert tested
    assert tested.isdisjoint(set().union(*own[::2]))

    for k in range(3):
        TABLE[k::3].to_csv(f"{k}.csv", index=False)
    files = {str(k): {"file": f"{k}.csv"} for k in range(3)}
    data = prepared_data(plan({"file": None, "players": files, "holdout": holdout}), range(3))
    trained = {key for part in data.parts.values() for key in part.dataset.row_keys["who"][part.training_rows]}
    tested = {
        key for one, rows in zip(data.datasets, data.test_shares, strict=True) for key in one.row_keys["who"][rows]
    }
    assert tested
    assert tested.isdisjoint(trained)


def test_a_site_without_labels_gives_up_the_tested_groups():
    TABLE[::2].drop(columns="label").to_csv("0.csv", index=False)
    TABLE[1::2].to_csv("1.csv", index=False)
    data = prepared_data(plan({"players": {"0": {"file": "0.csv"}, "default": {"file": "1.csv"}}}), range(3))
    tested = set(data.datasets[1].row_keys["who"][data.test_shares[1]])
    assert tested
    assert tested.isdisjoint(data.datasets[0].row_keys["who"][data.parts[0].training_rows])


def test_players_that_read_their_own_files_get_the_same_rows_alone():
    for k in range(3):
        TABLE[k::3].to_csv(f"{k}.csv", index=False)
    keys = {
        "file": None,
        "players": {str(k): {"file": f"{k}.csv"} for k in range(3)},
        "test_share": 0,
        "where": "players",
    }
    together = prepared_data(plan(keys), range(3))
    for k in range(3):
        alone = prepared_data(plan(keys), range(3), [k])
        np.testing.assert_array_equal(alone.parts[k].training_rows, together.parts[k].training_rows)
    with pytest.raises(UnknownNameError, match="whom"):
        prepared_data(plan({**keys, "group": "whom"}), range(3), [0])


def test_a_judge_gets_no_test_rows_of_the_real_split():
    TABLE[:60].to_csv("other.csv", index=False)
    experiment = plan({"group": None, "holdout": "test", "players": {"2": {"file": "other.csv"}}})
    data = prepared_data(experiment, range(3))
    tested = data.datasets[0].batch["a"][data.test_shares[0]]
    assert not np.isin(rows_to_deal(experiment, range(3)).batch["a"], tested).any()


def test_groups_with_all_classes_are_held_out_too():
    TABLE.assign(who=np.arange(120) // 12, label=np.arange(120) % 12).to_csv("rows.csv", index=False)
    assert_disjoint(places(plan({}), np.arange(120) // 12), total=10)


def test_surplus_rows_of_a_group_are_not_held_out():
    assert not any(a & b for a, b in zip(*[iter(places(plan({"train_rows": 10}))[:-1])] * 2, strict=True))


def test_unusable_groups_are_refused():
    with pytest.raises(UnknownNameError, match=r"data\.group.*'whom'"):
        build_game(plan({"group": "whom"}))
    with pytest.raises(ExperimentError, match=r"data\.group and data\.label"):
        build_game(plan({"group": "label"}))
    with pytest.raises(ExperimentError, match=r"data\.group divides whole groups"):
        build_game(plan({"split": {"kind": "few", "options": {"rows_per_class": 2}}}))
    TABLE.assign(who=PATIENT % 2).to_csv("rows.csv", index=False)
    with pytest.raises(SplitError, match=r"data\.group"):
        build_game(plan({}))


def test_the_held_out_rows_of_all_sites_are_the_test_rows():
    experiment = plan({"group": None, "drop": ["who"], "holdout": "test"})
    game = build_game(experiment)
    assert [(spec.rows, len(spec.holdout)) for spec in game.specs.values()] == [(32, 8)] * 3
    held_out = np.concatenate([spec.holdout["a"] for spec in game.specs.values()])
    for tests in load_tests(experiment, range(3)):
        np.testing.assert_array_equal(np.sort(tests.batch["a"]), np.sort(held_out))
    assert not np.isin(rows_to_deal(experiment, range(3)).batch["a"], held_out).any()
    with pytest.raises(ExperimentError, match=r"data\.holdout is test"):
        build_game(plan({"holdout": "test", "test_share": 0}))
