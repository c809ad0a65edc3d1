"""Every output format of generated rows holds all variables."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest

from nashgossip.games import Space, Variable
from nashgossip.games.data.readers.arrays.npz import load_npz
from nashgossip.games.data.readers.media.folders import load_folder
from nashgossip.games.data.readers.texts import load_texts
from nashgossip.games.metadata.columns import Column
from nashgossip.runners import generate, run_experiment
from nashgossip.runners.runs import GenerationError, Synthetic
from nashgossip.runners.runs.trained.synthetic import DeferredBatches

VARIABLES = {
    "image": Variable("image", "real", (2, 2)),
    "scan": Variable("scan", "binary", (2, 2)),
    "sound": Variable("sound", "real", (3,)),
    "text": Variable("text", "categorical", (2,), categories=256),
    "site": Variable("site", "categorical", categories=2),
    "label": Variable("label", "categorical", categories=2),
}
VALUES = {
    "image": np.linspace(0, 1, 16).reshape(4, 2, 2),
    "scan": np.eye(4, dtype=np.uint8).reshape(4, 2, 2),
    "sound": np.arange(12.0).reshape(4, 3),
    "text": [[97, 0], [98, 99], [100, 0], [101, 0]],
    "site": [0, 0, 1, 1],
    "label": [1, 0, 1, 0],
}
ANIMALS = (Column("label", "label", "categorical", ("cat", "dog")),)


def rows(*names):
    return Space(tuple(VARIABLES[name] for name in names)).batch({name: VALUES[name] for name in names})


def files_in(folder):
    return sorted(file.relative_to(folder).as_posix() for file in folder.rglob("*") if file.is_file())


@pytest.mark.parametrize("columns", [ANIMALS, ()])
def test_npz_is_read_back_unchanged(tmp_path, columns):
    batch = rows("image", "scan", "sound", "label")
    read = load_npz(Synthetic({"a": batch}, columns).write(tmp_path / "new" / "g.npz"), "label")
    assert read.batch == batch
    assert [column.words for column in read.columns] == [column.words for column in columns]
    with pytest.raises(GenerationError, match="exists already"):
        Synthetic({"a": batch}).write(tmp_path / "new" / "g.npz")


def test_npz_marks_what_a_player_lacks_and_streams_the_same_rows(tmp_path, caplog):
    batches = {"eye": rows("scan", "text", "label"), "ear": rows("sound")}
    chunks = lambda player: (batches[player].select(slice(k, k + 3)) for k in (0, 3))  # noqa: E731
    lazy = DeferredBatches({player: batch.space for player, batch in batches.items()}, 4, chunks)
    file = Synthetic(batches).write(tmp_path / "g.npz")
    assert "scan is written as floats" in caplog.text
    assert Synthetic(lazy).write(tmp_path / "lazy.npz").read_bytes() == file.read_bytes()
    read = load_npz(file, "label", player="player")
    assert read.owners.tolist() == ["eye"] * 4 + ["ear"] * 4
    assert read.gaps.tolist() == [[False, False, False, True]] * 4 + [[True, True, True, False]] * 4
    assert read.labels[:4].tolist() == VALUES["label"]
    assert np.load(file)["text"][:4].tolist() == ["a", "bc", "d", "e"]


def test_npz_has_the_names_units_and_gaps_of_a_table(tmp_path, caplog):
    space = Space((Variable("t", "real"), Variable("gap", "categorical", categories=3, gap_of="t")))
    fever = Column("Fever", "t", "real", mean=38, deviation=0.5, decimals=1, gap_variable="gap", gap_texts=("<35",))
    batch = space.batch({"t": [2.0, 0.0, 0.0], "gap": [0, 1, 2]})
    written = dict(np.load(Synthetic({"a": batch}, (fever,)).write(tmp_path / "g.npz")))
    np.testing.assert_equal(written, {"Fever": np.array([39.0, np.nan, np.nan])})
    assert "in Fever, <35 become missing values" in caplog.text


def test_npz_refuses_two_shapes_under_one_name(tmp_path):
    other = Space((replace(VARIABLES["sound"], shape=(2,)),)).batch({"sound": np.zeros((4, 2))})
    with pytest.raises(GenerationError, match="write a file for each player"):
        Synthetic({"a": rows("sound"), "b": other}).write(tmp_path / "g.npz")


def test_folder_holds_all_images_and_texts_and_the_other_variables(tmp_path, caplog):
    batch = rows("site", "image", "scan", "text", "sound", "label")
    out = Synthetic({"a": batch}, ANIMALS, label="label").write(tmp_path / "out")
    stems = ["cat/000001", "cat/000003", "dog/000000", "dog/000002"]
    media = [
        f"{name}/{stem}.{'txt' if name == 'text' else 'png'}" for name in ("image", "scan", "text") for stem in stems
    ]
    assert files_in(out) == sorted([*media, "others.npz"])
    assert "neither an image nor a text: site, sound" in caplog.text
    np.testing.assert_equal(np.load(out / "others.npz")["sound"], VALUES["sound"])


@pytest.mark.parametrize(("name", "load"), [("image", partial(load_folder, "image")), ("text", load_texts)])
def test_folder_with_other_variables_is_read_back(tmp_path, name, load):
    read = load(Synthetic({"a": rows(name, "sound", "label")}, ANIMALS).write(tmp_path / "out"))
    assert (len(read), read.classes) == (4, 2)


def test_features_and_players_without_images_go_to_the_arrays(tmp_path):
    batches = {"eye": rows("scan"), "ear": rows("image", "label")}
    out = Synthetic(batches, ANIMALS, encoders={"image": "log-mel"}).write(tmp_path / "out")
    assert files_in(out) == [*(f"eye/00000{k}.png" for k in range(4)), "others.npz"]
    others = np.load(out / "others.npz")
    np.testing.assert_equal(others["image"][others["player"] == "ear"], VALUES["image"])
    assert others["label"].tolist() == [""] * 4 + ["dog", "cat"] * 2


def test_values_that_an_image_cannot_hold_are_refused(tmp_path):
    with pytest.raises(GenerationError, match="image has values far outside 0 to 1"):
        Synthetic({"a": rows("image").space.batch({"image": 255 * VALUES["image"]})}).write(tmp_path / "out")
    assert not list(tmp_path.iterdir())


def test_stored_run_generates_all_variables_with_class_names(tmp_path):
    rng = np.random.default_rng(0)
    np.savez(tmp_path / "d.npz", image=rng.random((40, 2, 2)), sound=rng.random((40, 3)), label=["cat", "dog"] * 20)
    plan = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": str(tmp_path / "d.npz"), "label": "label", "split": {"kind": "iid"}},
        "model": {"kind": "conditional-gaussian", "options": {"smoothing": 1}},
        "play": {"moves": 1, "measure": 0, "runner": "rounds"},
    }
    run_experiment(plan, out=str(tmp_path / "run"), progress=False)
    written = np.load(generate(tmp_path / "run", 0, rows=30).write(tmp_path / "g.npz"))
    assert {name: written[name].shape for name in written} == {"image": (30, 2, 2), "sound": (30, 3), "label": (30,)}
    assert set(written["label"]) == {"cat", "dog"}
