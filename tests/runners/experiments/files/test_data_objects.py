"""A frame or an array gives the same rows as the file in whose place it stands."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.experiments.files.python_values import plain_settings

PAIR = {"generator": "complete", "arguments": {"n": 2}}


@pytest.fixture(autouse=True)
def _somewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def rows_of(data, settings=()):
    game = build_game(load_experiment({"topology": PAIR, "data": {"label": "label", **data}}, settings))
    return {player: dict(spec.data.arrays) for player, spec in game.specs.items()}


def table(seed, colours):
    values = np.random.default_rng(seed).normal(seed, size=40).round(2)
    return pd.DataFrame({"u": values, "colour": colours * 20, "label": ["no"] * 20 + ["yes"] * 20})


def arrays(seed):
    return {"x": np.random.default_rng(seed).normal(size=(40, 3)), "label": np.arange(40) % 2}


def test_frames_of_players_share_their_categories():
    tables = {"St. Gall": table(0, ["red", "blue"]), "Bern": table(1, ["red", "green"])}
    for name, rows in tables.items():
        rows.to_parquet(f"{name}.parquet")
    files = {name: {"file": f"{name}.parquet"} for name in tables}
    frames = {name: {"source": rows} for name, rows in tables.items()}
    np.testing.assert_equal(rows_of({"players": frames}), rows_of({"source": "table", "players": files}))


@pytest.mark.parametrize("key", ["source", "file"])
def test_arrays_of_players(key):
    np.savez("a.npz", **arrays(0))
    np.savez("b.npz", **arrays(1))
    files = {"source": "npz", "players": {"a": {"file": "a.npz"}, "b": {"file": "b.npz"}}}
    objects = {"source": "npz", "players": {"a": {key: arrays(0)}}}
    found = rows_of(objects, {f"data.players.b.{key}": tuple(arrays(1).values())})
    np.testing.assert_equal(found, rows_of(files))


@pytest.mark.parametrize("key", ["data.test", "data.test.file"])
def test_test_rows_are_a_setting_of_their_own(key):
    tests = table(1, ["red", "blue"])
    experiment = {"topology": PAIR, "data": {"source": table(0, ["red", "blue"]), "label": "label"}}
    for value in (tests, {"file": tests}) if key == "data.test" else (tests,):
        pd.testing.assert_frame_equal(
            load_experiment(experiment, {key: value}).data.test["file"].value.to_pandas(), tests
        )


def test_a_frame_of_numbers_is_an_array_unless_a_key_names_a_column():
    frame = pd.DataFrame({"u": [0.5, 1.5], "site": [0, 1]})
    assert plain_settings({"data.source": frame})["data.source"] == "npz"
    assert plain_settings({"data.source": frame, "data.player": "site"})["data.source"] == "table"
    assert plain_settings({"data": {"source": frame, "player": "site"}})["data"]["source"] == "table"


def test_test_rows_get_the_order_of_a_frame_that_is_an_array():
    x = pd.DataFrame({"u": [0.5, 1.5], "v": [2.5, 3.5]})
    keys = plain_settings({"data.source": (x, [0, 1]), "data.test": (x[["v", "u"]], [0, 1])})
    np.testing.assert_array_equal(keys["data.test"]["file"].value["x"], x)


def test_an_array_holds_measured_times():
    settings = {"play.runner": "virtual", "network.compute": {"kind": "trace", "file": np.array([1.0, 3.0])}}
    np.savetxt("times.csv", [1.0, 3.0])
    from_file = load_experiment("ring", settings | {"network.compute": {"kind": "trace", "file": "times.csv"}})
    assert load_experiment("ring", settings).network.compute == from_file.network.compute


def test_the_values_of_a_varied_file_stay_separate():
    frames = table(0, ["red", "blue"]), table(1, ["red", "blue"])
    varied = plain_settings({"data.file": np.array(["a.csv", "b.csv"]), "data.test.file": frames})
    assert varied["data.file"] == ["a.csv", "b.csv"]
    assert [file.rpartition(".")[2] for file in varied["data.test.file"]] == ["parquet", "parquet"]
