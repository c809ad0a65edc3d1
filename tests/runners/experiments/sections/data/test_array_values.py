"""Arrays of integers, with missing cells and of bytes, from the file to the players."""

import tracemalloc

import numpy as np
import pytest

from nashgossip import predict
from nashgossip.games.data import load_npz
from nashgossip.runners import ExperimentError, classify, generate, load_experiment, run_experiment
from nashgossip.runners.experiments.prepare import prepare

LABELS = np.arange(200) % 2
NUMBERS = np.random.default_rng(0).poisson(3 + 20 * LABELS[:, None], (200, 6))
EXPERIMENT = {
    "topology": {"generator": "complete", "arguments": {"n": 2}},
    "data": {"source": "npz", "file": "rows.npz", "label": "y"},
    "play": {"runner": "rounds", "moves": 1, "samples": 100, "measure": 20},
}
TESTED = {"data.test": {"file": "test.npz"}, "data.plain_split": True}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def prepared(x, settings=None):
    np.savez("rows.npz", x=x, y=LABELS)
    return prepare(load_experiment(EXPERIMENT, settings))


def outcome_of(ready):
    steps = ready.playthrough(keep_states=True)
    list(steps)
    return steps.outcome()


def with_missing_cells(x):
    """Removes one cell from every row."""
    x = x.astype(float)
    x[np.arange(len(x)), np.random.default_rng(1).integers(x.shape[1], size=len(x))] = np.nan
    return x


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("x", [NUMBERS.astype(np.uint8), (NUMBERS - 9).astype(np.int8), NUMBERS**3, NUMBERS > 10])
def test_integers_classify_like_floats_and_are_generated_as_integers(x):
    np.savez("test.npz", x=x.astype(float), y=LABELS)
    as_floats = outcome_of(prepared(x.astype(float), TESTED)).summary()["accuracy"]["mean"]
    np.savez("test.npz", x=x, y=LABELS.astype(bool))
    outcome = outcome_of(prepared(x, TESTED))
    assert outcome.summary()["accuracy"]["mean"] == as_floats > 0.95
    assert not (outcome.after[0]["x"] % 1).any()
    with np.load(generate(outcome, 0).write("out.npz")) as written:
        assert written["x"].dtype.kind in "iu"
        assert (written["x"].min() < 0) == (x.min() < 0)


@pytest.mark.slow
@pytest.mark.parametrize("other", [NUMBERS - 9, NUMBERS + 0.5, NUMBERS > 10])
@pytest.mark.parametrize("settings", [TESTED, {"data.players": {"1": {"file": "test.npz"}}}])
def test_files_may_differ_in_their_number_types(other, settings):
    np.savez("test.npz", x=other, y=LABELS)
    assert not outcome_of(prepared(NUMBERS, settings)).players[0].rejected


def test_models_of_counts_keep_counts():
    assert prepared(NUMBERS, {"model.kind": "naive-bayes"}).game.space(0)["x"].kind == "count"
    with pytest.raises(ExperimentError, match="has negative integers, expected counts for this model"):
        prepared(NUMBERS - 9, {"model.kind": "naive-bayes", "privacy.epsilon": 1.0, "privacy.secret": False})


@pytest.mark.parametrize("settings", [{}, {"data.train_rows": 30}, {"data.classes": 2}])
def test_missing_cells_get_the_median_of_the_players_own_training_rows(settings):
    x = np.c_[np.arange(200), np.random.default_rng(0).normal(size=200)]  # The first column identifies the row.
    x[::3, 1] = np.nan
    ready = prepared(x, {"data.test_share": 0.2, **settings})
    assert any(note.startswith("67 missing cells of x in rows are imputed with the median") for note in ready.notes)
    for player, spec in ready.game.specs.items():
        median = np.nanquantile(x[spec.data["x"][:, 0].astype(int), 1], 0.5, method="lower")
        for rows in (spec.data, spec.holdout, ready.measurements.test[player]):
            in_file = x[rows["x"][:, 0].astype(int)]
            assert np.isnan(in_file).any()
            np.testing.assert_array_equal(rows["x"], np.nan_to_num(in_file, nan=median))


def test_rows_lack_an_array_only_without_any_cell():
    x = NUMBERS.astype(float)
    x[:10] = np.nan
    x[10:30, 0] = np.nan
    specs = prepared(x, {"data.holdout": 0}).game.specs.values()
    assert sum(len(part) for spec in specs for part in spec.parts if "x" not in part.space) == 10


def unmeasured(shape=(4,), measured=0):
    """The first of three sites has the third value in only `measured` rows, and single other cells are empty."""
    rng = np.random.default_rng(0)
    site = np.arange(600) % 3
    x = rng.normal([70, 120, 37, 5], 1, (600, 4))
    x[np.flatnonzero(site == 0)[measured:], 2] = np.nan
    x[:6, 0] = np.nan
    np.savez("rows.npz", x=x.reshape(600, *shape), y=(x[:, 3] > 5).astype(int), site=site)
    return EXPERIMENT | {"topology": {"generator": "complete", "arguments": {"n": 3}}}


@pytest.mark.parametrize("measured", [0, 2])
def test_a_site_sends_nothing_of_a_column_that_it_has_not_measured(measured):
    specs = prepare(load_experiment(unmeasured(measured=measured), {"data.player": "site"})).game.specs
    first, second, _ = specs.values()
    assert set(first.variables.names) == {"x 0", "x 1", "x 3", "y"}
    assert "x 2" in second.variables
    assert [part["x 0"].min() > 65 for part in first.parts] == [True]


@pytest.mark.slow
def test_other_sites_keep_an_unmeasured_column_and_new_rows_keep_their_form():
    run = run_experiment(unmeasured(), {"data.player": "site"}, out="run", progress=False)
    assert generate(run, "1", rows=500).table()["x 2"].between(32, 42).all()
    new = np.array([[70, 120, np.nan, 3], [70, 120, 37, 7]])
    for player in "01":
        for rows in (new, {"x": new}):
            assert predict(run, rows, player=player).to_numpy().argmax(axis=1).tolist() == [0, 1]


def test_an_unmeasured_position_of_a_matrix_is_refused():
    with pytest.raises(ValueError, match="1 of the 4 positions of x"):
        prepare(load_experiment(unmeasured((2, 2)), {"data.player": "site"}))


def test_a_column_that_a_split_takes_from_a_site_is_refused():
    x = np.c_[NUMBERS, np.where(LABELS, np.nan, 1.0)]
    with pytest.raises(ValueError, match="no value in 1 of the columns of x"):
        prepared(x, {"data.split": {"kind": "label", "options": {"classes_per_player": 1}}})


def test_an_empty_column_is_reported(caplog):
    ready = prepared(np.c_[NUMBERS, np.full(200, np.nan)])
    assert not ready.game.specs[0].data["x"][:, -1].any()
    assert "player 0 has no value in 1 of its columns" in caplog.text


@pytest.mark.slow
def test_a_stored_model_of_integers_classifies_rows_with_missing_cells(caplog):
    x = 100 * np.arange(6) + np.random.default_rng(0).integers(6, size=(200, 6)) + 10 * LABELS[:, None]
    np.savez("rows.npz", x=x, y=LABELS)
    np.savez("test.npz", x=with_missing_cells(x), y=LABELS)
    run = run_experiment(EXPERIMENT, TESTED, out="run", progress=False)
    assert run.summary["accuracy"]["mean"] > 0.95
    assert "test rows: 200 missing cells" in caplog.text
    assert (classify(run, "test.npz", player=0).to_numpy().argmax(axis=1) == LABELS).mean() > 0.95
    assert "missing cells of x in test.npz are imputed" in caplog.text
    with np.load(generate(run, 0).write("out.npz")) as written:
        assert written["x"].dtype == np.int64


def test_images_of_bytes_exist_only_once_as_floats():
    x = np.random.default_rng(0).integers(256, size=(200, 100, 100), dtype=np.uint8)
    prepared(x)  # This imports all modules.
    tracemalloc.start()
    try:
        prepared(x, {"data.holdout": 0, "gossip.encoding": "plain"})
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 12 * x.size
    dataset = load_npz("rows.npz")
    np.testing.assert_array_equal(dataset.batch.select([7, 3])["x"], x[[7, 3]] / 255)
    np.testing.assert_array_equal(dataset.batch.arrays["x"], x / 255)
    assert dataset.notes[0] == "x: images of 100×100 bytes, scaled to [0, 1]"


def test_many_pixels_stay_bytes_and_give_the_same_values(monkeypatch):
    x = np.random.default_rng(0).integers(0, 256, (200, 8, 8), np.uint8)
    scaled = prepared(x).game.specs[0].data
    monkeypatch.setattr("nashgossip.games.space._MOST_SCALED", 0)
    ready = prepared(x)
    outcome_of(ready)
    rows = ready.game.specs[0].data
    assert rows == scaled
    assert rows.digest() == scaled.digest()
    assert rows.compact["x"].levels.dtype == np.uint8
