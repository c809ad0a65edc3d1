"""The same rows and the same keys give the same game from each container."""

import io
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip import load_experiment, run_experiment
from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.runners import classify, generate
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.data.entries import is_blind
from nashgossip.runners.experiments.sections.data.loading import load_data, load_groups, load_tests

CLASSES = np.repeat([0, 1, 2], 8)
PIXELS = (np.random.default_rng(0).integers(2, 40, (24, 3, 3)) + 80 * CLASSES[:, None, None]).astype(np.uint8)
ROWS = pd.DataFrame({"heat": PIXELS[:, 0, 0] + 0.5, "make": ["new", "old", "old"] * 8, "label": 10 * CLASSES})
ALL = np.arange(24)


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def plan(data, **sections):
    content = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "play": {"moves": 1, "samples": 60}}
    return load_experiment({**content, "data": data, **sections})


def png(pixels):
    stream = io.BytesIO()
    Image.fromarray(pixels).save(stream, "PNG")
    return stream.getvalue()


def archive(name, labels, rows=ALL):
    np.savez(name, x=PIXELS[rows], label=labels[rows])
    return {"source": "npz", "file": f"{name}.npz", "label": "label"}


def parquet(name, labels, rows=ALL):
    pd.DataFrame({"image": map(png, PIXELS[rows]), "label": labels[rows]}).to_parquet(f"{name}.parquet")
    return {"source": "images", "file": f"{name}.parquet", "label": "label"}


def folder(name, labels, rows=ALL):
    for k in rows:
        Path(f"{name}/{labels[k]:g}").mkdir(parents=True, exist_ok=True)
        Path(f"{name}/{labels[k]:g}/{k:02}.png").write_bytes(png(PIXELS[k]))
    return {"source": "images", "file": name, "label": "label"}


def paths(name, labels, rows=ALL):
    folder(name, labels, rows)
    files = [f"{name}/{labels[k]:g}/{k:02}.png" for k in rows]
    pd.DataFrame({"x": files, "label": labels[rows]}).to_csv(f"{name}.csv", index=False)
    return {"source": "table", "file": f"{name}.csv", "label": "label", "encoders": {"x": None}}


def texts(name, labels, rows=ALL):
    pd.DataFrame({"text": [f"row {k}" for k in rows], "label": labels[rows]}).to_csv(f"{name}.csv", index=False)
    return {"source": "text", "file": f"{name}.csv", "label": "label"}


def table(name, labels, rows=ALL):
    ROWS.assign(label=labels).iloc[rows].to_csv(f"{name}.csv", index=False)
    return {"source": "table", "file": f"{name}.csv", "label": "label"}


def one_file(save, labels):
    return save("all", labels) | {"test_share": 0.25}


def with_test_file(save, labels):
    return save("train", labels, ALL[::2]) | {"test": {"file": save("test", labels, ALL[9::2])["file"]}}


def sites(save, labels):
    data = save("north", labels, ALL[:12])
    players = {"south": {"file": save("south", labels, ALL[12:])["file"]}, "north": {"file": data.pop("file")}}
    return data | {"players": players, "test_share": 0.25}


def game_and_tests(data):
    ready = prepare(plan(data), examined=False)
    tests = load_tests(ready.experiment, ready.game.players)
    found = {"model": ready.experiment.model.kind}
    for (player, spec), test in zip(ready.game.specs.items(), tests, strict=True):
        rows = [dict(batch.arrays) for batch in (*spec.parts, spec.holdout, test.batch)]
        found[player] = [spec.variables["label"].categories, *rows]
    return found


def words_of(dataset):
    return next((column.words for column in dataset.columns if column.name == "label"), dataset.classes)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("layout", [one_file, with_test_file, sites])
@pytest.mark.parametrize("labels", [1.0 * CLASSES, 10 * CLASSES + 10, 10 * CLASSES - 10])
def test_images_give_the_same_game_from_each_container(layout, labels):
    expected = game_and_tests(layout(archive, CLASSES))
    for save in (archive, parquet, folder, paths):
        np.testing.assert_equal(game_and_tests(layout(save, labels)), expected, save.__name__)


@pytest.mark.slow
def test_images_give_the_same_scores_from_each_container():
    scores = []
    for save in (archive, parquet, folder, paths):
        run = run_experiment(plan(one_file(save, 10 * CLASSES), model={"release": "public"}), out=save.__name__)
        scores.append(run.summary["accuracy"])
        assert "x" in load_data(load_stored(Path(save.__name__))).batch.space
    assert scores == [scores[0]] * 4


def test_a_table_gives_the_same_game_from_each_format_and_from_a_column_of_owners():
    ROWS.to_parquet("rows.parquet")
    ROWS.to_json("rows.jsonl", orient="records", lines=True)
    data = with_test_file(table, 10 * CLASSES)
    expected = game_and_tests(data | table("rows", 10 * CLASSES))
    for file in ("rows.parquet", "rows.jsonl"):
        np.testing.assert_equal(game_and_tests(data | {"file": file}), expected)
    ROWS.assign(site=np.repeat(["north", "south"], 12)).to_csv("owned.csv", index=False)
    by_column = game_and_tests(data | {"file": "owned.csv", "player": "site", "holdout": 0})
    by_file = game_and_tests(sites(table, 10 * CLASSES) | {"test": data["test"], "test_share": 0, "holdout": 0})
    np.testing.assert_equal(list(by_file.values()), list(by_column.values()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("save", [archive, paths, table, texts])
def test_sites_share_their_test_rows(save):
    def labels(data):
        experiment = plan(data, model={"kind": "naive-bayes"})
        return [tests.labels.tolist() for tests in load_tests(experiment, ["north", "south"])]

    assert labels(sites(save, CLASSES)) == [[0, 0, 1, 1, 2, 2]] * 2
    assert labels(with_test_file(save, CLASSES)) == [CLASSES[9::2].tolist()] * 2


def test_sites_name_the_players_of_a_generated_graph():
    data = sites(archive, CLASSES)
    game = build_game(plan(data, alpha={"self_weight": {"south": 0.9, "default": 0.5}}))
    assert list(game.players) == ["north", "south"]
    assert game.graph["south"]["south"]["alpha"] == 0.9
    with pytest.raises(ExperimentError, match="3 numbered players; .* topology.arguments.n=2"):
        build_game(plan(data, topology={"generator": "ring", "arguments": {"n": 3}}))


@pytest.mark.parametrize("generator", ["d_cliques", "overlay_tree"])
def test_sites_name_the_players_of_a_designed_graph(generator):
    Path("sites.csv").write_text("from,to,latency\nnorth,south,10 ms\n")
    sections = {"network": {"sites": {"file": "sites.csv"}}, "play": {"runner": "virtual"}}
    experiment = plan(sites(archive, CLASSES), topology={"generator": generator, "arguments": {"n": 2}}, **sections)
    assert build_game(experiment).graph.has_edge("north", "south")


@pytest.mark.parametrize("schema", [None, {"columns": {"heat": {"kind": "real", "bounds": [0, 99], "decimals": 1}}}])
def test_a_test_table_is_read_with_the_columns_of_the_private_rows(schema):
    rows = ROWS.assign(seen=[f"{k + 1:02}/03/2024" for k in ALL], dose=[f"{k}.5 mg" if k % 4 else "<1" for k in ALL])
    rows.to_csv("all.csv", index=False)
    rows.iloc[7:10, ::-1].to_csv("test.csv", index=False)
    data = {"source": "table", "file": "all.csv", "label": "label", "schema": schema}
    expected = load_data(plan(data)).select(ALL[7:10])
    (tests,) = load_tests(plan(data | {"test": {"file": "test.csv"}}), [0])
    np.testing.assert_equal(dict(tests.batch.arrays), dict(expected.batch.arrays))
    np.testing.assert_equal(tests.gaps, expected.gaps)


def test_the_test_table_of_one_player_is_read_with_its_columns():
    rows = ROWS.assign(visits=ALL)
    rows.to_csv("all.csv", index=False)
    rows[:2].to_csv("test.csv", index=False)  # On their own, these visits would be binary.
    entry = {"file": "all.csv", "test": {"file": "test.csv"}}
    experiment = plan({"source": "table", "label": "label", "players": {"default": entry}})
    expected = load_data(experiment, **entry).select(ALL[:2])
    (tests,) = load_tests(experiment, [0])
    for name, values in expected.batch.arrays.items():
        assert tests.batch[name] == pytest.approx(values)
    ROWS.to_csv("test.csv", index=False)
    with pytest.raises(ValueError, match="test.csv lacks visits"):
        load_tests(experiment, [0])


def test_cells_of_a_test_table_that_do_not_fit():
    rows = ROWS.assign(visits=ALL % 4, dose=[f"{k}.5 mg" for k in ALL])
    rows.to_csv("all.csv", index=False)
    data = {"source": "table", "file": "all.csv", "label": "label", "test": {"file": "test.csv"}}

    def read(**cells):
        rows.assign(**cells).to_csv("test.csv", index=False)
        return load_tests(plan(data | {"options": {"kinds": {"visits": "count"}}}), [0])[0]

    for cells, message in (
        ({"make": "other"}, "has make other, expected one of"),
        ({"label": 5}, "has label 5, expected one of 0, 10, 20"),
        ({"heat": "warm"}, "holds texts, expected numbers"),
        ({"heat": "2024-03-14"}, "holds dates or durations"),
        ({"dose": "1.5 kg"}, "is in kg, expected mg"),
    ):
        with pytest.raises(DatasetCorrupt, match=message):
            read(**cells)


@pytest.mark.parametrize("save", [archive, parquet, paths, table])
def test_a_site_may_have_only_empty_labels(save):
    data = sites(save, np.where(ALL < 12, CLASSES, np.nan))
    north, south = load_groups(plan(data), [data["players"][name] for name in ("north", "south")])
    assert (north.classed.all(), south.classed.any(), south.classes) == (True, False, 2)
    assert [len(tests) for tests in load_tests(plan(data), ["north", "south"])] == [3, 3]
    with pytest.raises(DatasetCorrupt, match="the label 'label' is empty in all rows of south"):
        load_data(plan(data | {"blind": True}), **data["players"]["south"])


def test_labels_are_collected_only_where_that_is_allowed():
    sparse = archive("sparse", 10 * CLASSES + 10)
    signed = archive("signed", 10 * CLASSES - 10)
    budget = {"epsilon": 1}
    assert words_of(load_data(plan(sparse))) == ("10", "20", "30")
    assert words_of(load_data(plan(sparse | {"options": {"classes": 40}}))) == 40
    assert words_of(load_data(plan(sparse, privacy=budget))) == 31
    listed = load_data(plan(signed | {"classes": [10, 5, 0, -10]}, privacy=budget))
    assert listed.labels[::8].tolist() == [3, 2, 0]
    with pytest.raises(ExperimentError, match="signed has negative labels, .* data.classes"):
        load_data(plan(signed, privacy=budget))


def four_logits():
    import torch

    return torch.nn.Sequential(torch.nn.Flatten(), torch.nn.Linear(9, 4))


def test_own_code_gets_the_labels_as_the_file_numbers_them():
    assert load_data(plan(archive("dense", CLASSES + 1))).classes == 4
    sparse = np.where(CLASSES == 2, 3, 0)
    data = archive("all", sparse)
    assert load_data(plan(data)).classes == 2
    rows = load_data(plan(data, model={"personal": {"kind": four_logits}}))
    assert (rows.classes, rows.labels.tolist()) == (4, sparse.tolist())


@pytest.mark.parametrize("marker", [-1, 255])
def test_an_integer_may_mark_unlabelled_rows(marker):
    data = archive("some", np.where(CLASSES == 2, marker, CLASSES))
    rows = load_data(plan(data | {"players": {"default": {"unlabelled": marker}}}), unlabelled=marker)
    assert (rows.classes, rows.classed.sum()) == (2, 16)


@pytest.mark.slow
def test_predictions_and_generated_rows_have_the_labels_of_the_file():
    labels = np.array([-10, 2, 10])[CLASSES]
    run = run_experiment(plan(archive("all", labels)), ["model.release=public"], out="run")
    assert classify(run, "all.npz", player=0).idxmax(axis=1).tolist() == list(map(str, labels))
    generate(run, 0, rows=5, given={"label": -10}).write("made.npz")
    with np.load("made.npz") as made:
        assert made["label"].tolist() == [-10] * 5


def test_unlabelled_images_have_test_rows():
    folder("flat", CLASSES)
    for k in (0, 1):
        pd.DataFrame({"image": map(png, PIXELS[k == CLASSES])}).to_parquet(f"{k}.parquet")
    for file, other in (("flat/0", "flat/1"), ("0.parquet", "1.parquet")):
        data = {"source": "images", "file": file}
        assert len(load_tests(plan(data | {"test_share": 0.25}), [0])[0]) == 2
        assert len(load_tests(plan(data | {"test": {"file": other}}), [0])[0]) == 8


@pytest.mark.slow
@pytest.mark.parametrize(("save", "layout"), [(archive, one_file), (table, with_test_file)])
def test_unlabelled_test_rows_are_scored_by_their_density(save, layout):
    experiment = plan(layout(save, CLASSES) | {"label": None, "drop": ["label"]}, play={"moves": 1, "baseline": True})
    run = run_experiment(experiment, out="run")
    assert np.isfinite(run.summary["gain"]["test"]["log_likelihood"]["played"])


def test_a_table_of_paths_gets_the_default_model_of_images():
    entry = {"source": "table", "file": paths("all", CLASSES)["file"]}
    assert plan({"players": {"default": entry}}).model.kind == "low-rank-mixture"
    assert plan({"players": {"default": entry | {"drop": ["x"]}}}).model.kind == "trees"
    pd.read_csv("all.csv").assign(make=ROWS["make"]).to_csv("all.csv", index=False)
    assert plan({"players": {"default": entry}}).model.kind == "low-rank-mixture"


def test_a_table_of_paths_keeps_a_table_model_where_the_mixture_would_be_refused():
    data = {"players": {"default": {"source": "table", "file": paths("all", CLASSES)["file"]}}}
    assert plan(data, play={"exchange": "fedavg"}).model.kind == "naive-bayes"


def test_test_arrays_are_suggested_only_if_they_are_unused():
    np.savez("all", x_train=PIXELS, y_train=CLASSES, x_test=PIXELS, y_test=CLASSES)
    data = {"source": "npz", "file": "all.npz", "label": "y"}
    assert "can evaluate" in " ".join(view_data(plan(data)).notes)
    assert "can evaluate" not in " ".join(view_data(plan(data | {"test": {"part": "test"}})).notes)


def test_arrays_are_selected_like_columns():
    np.savez("all", x_train=PIXELS, y_train=CLASSES, x_test=PIXELS, y_test=CLASSES, names=["a", "b", "c"])
    data = {"source": "npz", "file": "all.npz", "label": "y"}
    for keys in ({"columns": ["x"]}, {"drop": ["names"]}):
        assert load_data(plan(data | keys)).batch.space.names == ("x", "y")
    for keys, message in (
        ({"drop": ["name"]}, "did you mean 'names'"),
        ({"drop": ["y"]}, "which is the label"),
        ({"label": None, "drop": ["x", "y", "names"]}, "leave no array"),
        (folder("all", CLASSES) | {"player": "site"}, "give each player a folder in data.players"),
    ):
        with pytest.raises(ValueError, match=message):
            load_data(plan(data | keys))


def test_medmnist_takes_the_key_file_and_counts_as_private():
    arrays = {"images": PIXELS, "labels": CLASSES[:, None]}
    np.savez("scans", **{f"{part}_{name}": arrays[name] for part in ("train", "val", "test") for name in arrays})
    data = {"source": "medmnist", "file": "scans.npz", "label": "finding"}
    assert build_game(plan(data)).specs[0].label == "finding"
    assert is_blind(plan(data, privacy={"epsilon": 1, "secret": False}))
