"""Test rows and held-out rows are new to the players, or the data is refused, and rows may repeat by chance."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data import SplitError
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.sections.data.loading import load_tests, prepared_data
from nashgossip.runners.storage.formats import current_experiment
from nashgossip.topology._support.notes import Remedy

from ....notes import remedies

BUDGET = {"privacy": {"epsilon": 20.0, "secret": False}}
GIVEN = {"test_share": 0, "test": {"file": "test.csv"}}
PLAIN = Remedy("data.plain_split", True)


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(n=300, seed=0):
    rng = np.random.default_rng(seed)
    return pd.DataFrame(rng.normal(size=(n, 4)).round(3), columns=list("abcd")).assign(y=rng.choice(["B", "M"], n))


def answers(n, columns, seed=0):
    rng = np.random.default_rng(seed)
    return pd.DataFrame(rng.choice(list("uvw"), (n, columns))).add_prefix("q").assign(y=rng.choice(["B", "M"], n))


VISITS = table().assign(patient_id=np.arange(300) // 5 + 1001)


def plan(frame, more=None, **data):
    if frame is not None:
        frame.to_csv("rows.csv", index=False)
    data = {"source": "table", "file": "rows.csv", "label": "y", "test_share": 0.2, **data}
    return load_experiment({"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data, **(more or {})})


def divided(frame, more=None, **data):
    """Returns the indices of the training rows, the held-out rows and the test rows, and the first player's part."""
    prepared = prepared_data(plan(frame, more, **data), range(2))
    parts = prepared.parts.values()
    training = np.concatenate([part.training_rows for part in parts])
    return training, np.concatenate([part.held_out_rows for part in parts]), prepared.test_shares[0], prepared.parts[0]


def scored_rows(training, test, **data):
    test.to_csv("test.csv", index=False)
    return len(load_tests(plan(training, holdout=0, **GIVEN, **data), range(2))[0])


@pytest.mark.parametrize("data", [{}, {"drop": ["patient_id"]}, {"columns": ["a"]}, {"holdout": "test"}])
def test_patients_are_found(data):
    training, held_out, test, part = divided(VISITS, **data)
    assert part.group == "patient_id"
    assert not np.isin(np.r_[held_out, test] // 5, training // 5).any()
    training, _, test, _ = divided(VISITS, plain_split=True, **data)
    assert np.isin(test // 5, training // 5).any()


def test_identifiers_of_rows_and_of_sites_are_no_groups():
    site = np.arange(300) // 150
    assert divided(table().assign(site=site, patient_id=np.arange(300) % 150 + 1001), player="site")[3].group is None
    speakers = table().assign(y=np.arange(300) % 4, user_id=np.arange(300) % 4)
    assert divided(speakers)[3].group is None


def test_patients_with_one_row_at_each_site_or_in_each_file_are_told_from_independent_numbers():
    first, other = (table(150, seed).assign(patient_id=np.arange(150) + 1, site=seed) for seed in (0, 1))
    again = other.assign(y=first["y"])
    assert divided(pd.concat([first, again]), player="site")[3].group == "patient_id"
    assert scored_rows(first, other, drop=["site"]) == 150
    with pytest.raises(ExperimentError, match="patient_id"):
        scored_rows(first, again, drop=["site"])


def test_postcodes_are_a_variable():
    part = divided(table().assign(zip=[f"z{95600 + k % 40}" for k in range(300)]))[3]
    assert part.group is None
    assert "zip" in part.dataset.batch.space


def test_the_minimum_of_a_split_counts_rows_unless_a_group_is_given():
    split = {"kind": "dirichlet", "options": {"concentration": 1, "minimum": 40}}
    assert len(divided(VISITS, split=split)[0]) >= 180
    with pytest.raises(SplitError, match="patient_id"):
        divided(VISITS, split=split, group="patient_id")


@pytest.mark.parametrize("data", [{}, {"group": "patient_id"}, {"holdout": "test"}])
def test_a_large_group_is_never_scored(data):
    frame = table().assign(patient_id=np.maximum(np.arange(300), 100) // 2 + 1001)
    for seed in range(12):
        training, _, test, _ = divided(frame, {"seed": seed}, **data)
        assert np.isin(np.arange(100), training).all()
        assert len(test) >= 36


def test_few_copies_are_left_out_of_the_scores():
    frame = pd.concat([table(2000), table(2000)[:40]])
    training, held_out, test, part = divided(frame)
    assert np.array_equal(training, divided(frame, plain_split=True)[0])
    assert not np.isin(np.r_[held_out, test] % 2000, training % 2000).any()
    assert len(part.shard.holdout) == len(part.held_out_rows)
    assert "are not scored" in part.notes[-1]


def test_rows_with_few_values_repeat_by_chance():
    rng = np.random.default_rng(0)
    few = answers(600, 4)
    hidden = rng.random(600) < 0.5
    dependent = pd.DataFrame({f"q{k}": hidden ^ (rng.random(600) < 0.05) for k in range(24)})
    for features in (few.drop(columns="y"), pd.get_dummies(few.drop(columns="y")), dependent):
        frame = features.assign(y=few["y"])
        assert np.array_equal(divided(frame)[2], divided(frame, plain_split=True)[2])
        assert scored_rows(frame[:400], frame[400:]) == 200


def test_a_split_that_counts_rows_cannot_keep_patients_together():
    with pytest.raises(ExperimentError, match="patient_id") as error:
        divided(VISITS, split={"kind": "iid", "options": {"rows": 100}})
    assert PLAIN in remedies(error.value.args[0])


def test_a_second_identifier_that_crosses_the_groups_is_refused():
    frame = VISITS.assign(doctor_id=np.arange(300) % 20 + 1)
    with pytest.raises(ExperimentError, match="patient_id") as error:
        divided(frame)
    assert Remedy("data.group", "patient_id") in remedies(error.value.args[0])
    assert divided(frame, group="patient_id")[3].group == "patient_id"


def test_a_given_test_set_loses_its_repeats_or_is_refused():
    rows = table(400)
    assert scored_rows(rows[:300], rows[300:]) == scored_rows(rows[:300], rows[270:]) == 100
    visits = rows.assign(patient_id=np.arange(400) // 5 + 1001)
    assert scored_rows(visits[:302], visits[302:]) == 95
    few = answers(400, 6)
    for training, test in ((rows, rows[:100]), (visits.drop(visits.index[::5]), visits[::5]), (few, few[:100])):
        with pytest.raises(ExperimentError, match=r"test rows of test\.csv"):
            scored_rows(training, test)
        assert scored_rows(training, test, plain_split=True) == len(test)


def documents(count, **data):
    for k in range(count):
        Path(f"texts/{'ab'[k % 2]}").mkdir(parents=True, exist_ok=True)
        Path(f"texts/{'ab'[k % 2]}/{k:02}.txt").write_text("\n\n".join(f"line {j} of {k}" for j in range(10)))
    return divided(None, {"model": {"kind": "ngram"}}, **{"source": "text", "file": "texts", "label": "folder", **data})


def test_documents_are_groups_unless_they_are_collections():
    assert documents(2)[3].group is None
    assert documents(4, player="folder")[3].group is None
    training, held_out, test, _ = documents(12)
    assert not np.isin(np.r_[held_out, test] // 10, training // 10).any()


def test_too_few_groups_are_refused():
    with pytest.raises(SplitError, match="document") as error:
        documents(3, split={"kind": "dirichlet", "options": {"concentration": 1, "minimum": 5}})
    assert PLAIN in remedies(error.value.args[0])


def test_a_budget_refuses_repeated_persons_or_covers_them():
    once = table().assign(patient_id=np.minimum(np.arange(300), 298) + 1001)
    for frame in (VISITS, once):
        with pytest.raises(ExperimentError, match="patient_id") as error:
            build_game(plan(frame, BUDGET))
        assert remedies(error.value.args[0]) == [Remedy("data.group", "patient_id"), PLAIN]
    with pytest.raises(ExperimentError, match=r"data\.group is '\*'"):
        build_game(plan(table(), BUDGET, group="*"))

    spec = build_game(plan(VISITS, BUDGET, group="patient_id")).specs[0]
    assert len(set(spec.groups.training)) == spec.rows
    assert not any("patient_id" in caveat for caveat in spec.privacy.exclusions)
    spec = build_game(plan(VISITS, BUDGET, plain_split=True)).specs[0]
    assert any("share their patient_id" in caveat for caveat in spec.privacy.exclusions)


def test_copies_move_no_training_row_under_a_budget():
    rows = table()
    before = divided(rows, BUDGET)
    training, _, test, _ = before
    rows.iloc[training[0]] = rows.iloc[test[0]]
    assert all(map(np.array_equal, before[:3], divided(rows, BUDGET)[:3], strict=True))

    rows.iloc[training[:20]] = rows.iloc[test[:20]].to_numpy()
    after = divided(rows, BUDGET)
    assert np.array_equal(after[0], training)
    assert np.array_equal(after[2], test[20:])


def test_a_stored_run_keeps_its_plain_split_and_its_file_plays_with_groups(tmp_path):
    stored = plan(VISITS).model_dump(mode="json")
    del stored["data"]["plain_split"]
    stored["data"]["reading_rules"] = []
    assert current_experiment(stored, tmp_path)["data"]["plain_split"]
    assert current_experiment(stored, study="seeds: 2")["data"]["plain_split"]
    assert "plain_split" not in current_experiment(stored)["data"]
