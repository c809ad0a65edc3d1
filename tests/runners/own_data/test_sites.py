"""`run_data` and `study_data` take another kind of data for each site."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.files.data_objects import with_data_objects
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.own_data.arguments import data_and_settings

QUICK = {"play.moves": 3, "play.samples": 400, "play.measure": 0, "after_play": []}
RING = {"generator": "ring"}
PENS = np.array(["biro", "felt", "quill"])


@pytest.fixture(autouse=True)
def _somewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def rows(seed, n=150):
    """Returns images whose bright row is their class, a table that shows the class too, and the classes."""
    rng = np.random.default_rng(seed)
    label = np.arange(n) % 3
    x = rng.integers(25, size=(n, 4, 4), dtype=np.uint8)
    x[np.arange(n), label] += 200
    pen = np.where(rng.random(n) < 0.8, PENS[label], "chalk")
    return x, pd.DataFrame({"ink": rng.normal(10 + 6 * label).round(seed % 3), "pen": pen}), label


def three_sites():
    (x, _, label), (paired, table, _), (_, own, _) = map(rows, range(3))
    return {"eye": {"x": x, "kind": label}, "both": {"x": paired, "table": table}, "clerk": own}


def game_of(sites, settings=(), label="kind"):
    path, given, changes = data_and_settings(sites, label, None, None, settings)
    return prepare(draft_experiment(path, [*given, *changes]).experiment()).game


def test_labels_cross_from_images_to_a_table_and_each_site_generates_its_own_variables():
    sites = three_sites()
    x, table, label = rows(5)
    settings = QUICK | {"data.test": {"x": x, "table": table, "kind": label}}
    run = ng.run_data(sites, label="kind", graph=nx.path_graph(list(sites)), settings=settings, progress=False)

    assert run.experiment.model.kind == "low-rank-mixture"
    assert run.experiment.model.players["clerk"]["kind"] == "trees"
    assert min(row["accuracy"] for row in run.players) > 0.9
    assert "both ↔ eye" in str(run)
    assert ng.predict(run, x[:3], player="both", variable="x").to_numpy().argmax(axis=1).tolist() == [0, 1, 2]
    for site, new in {"both": {"x": x[:6], "table": table[:6]}, "clerk": table[:6]}.items():
        assert ng.predict(run, new, player=site).to_numpy().argmax(axis=1).tolist() == label[:6].tolist()
        made = ng.generate(run, site, rows=3000).table()
        assert (made["pen"] == "chalk").mean() == pytest.approx(0.2, abs=0.08)
        assert made.groupby("kind")["ink"].mean().tolist() == pytest.approx([10, 16, 22], abs=1)


def test_the_answer_names_a_site_that_can_learn_nothing():
    (x, _, label), (_, table, _) = map(rows, range(2))
    run = ng.run_data({"eye": (x, label > 0), "clerk": (table, label > 0)}, settings=QUICK, progress=False)
    assert "players clerk, eye can learn nothing" in run.diagnosis["flow"]


def test_frames_with_the_same_columns_are_one_table():
    frames = {site: table.assign(kind=label) for site, (_, table, label) in zip("ab", map(rows, (1, 4)), strict=True)}
    joined = pd.concat(frames, names=["site"]).reset_index("site")
    by_site, by_column = game_of(frames), game_of(joined, {"data.player": "site"})
    assert by_site.space(by_site.players[0]) == by_column.space(by_column.players[0])
    assert [spec.rows for spec in by_site.specs.values()] == [spec.rows for spec in by_column.specs.values()]


def test_few_distinct_numbers_at_one_site_are_no_categories_if_they_are_amounts_at_another():
    x, _, label = rows(0)
    sites = {"few": {"age": label + 20, "kind": label}, "many": {"x": x, "age": np.arange(150) * 7 % 61, "kind": label}}
    game = game_of(sites)
    assert game.edge_space("few", "many")["age"].kind == "real"
    assert set(game.specs["few"].data["age"]) == {20, 21, 22}


def test_choices_of_columns_reach_the_sites_that_have_them():
    game = game_of(three_sites(), {"data.drop": ["pen"], "data.options.kinds.ink": "real"})
    assert {site: set(game.space(site).names) for site in game.players} == {
        "eye": {"x", "kind"},
        "both": {"x", "ink", "kind"},
        "clerk": {"ink", "kind"},
    }
    x, table, label = rows(0)
    assert "x" not in game_of({"a": {"x": x, "t": table, "kind": label}, "b": table}, {"data.drop": ["x"]}).space("a")
    with pytest.raises(ValueError, match="'pan'"):
        game_of(three_sites(), {"data.drop": ["pan"]})


def test_an_experiment_gives_a_frame_of_words_the_table_model_and_shares_its_numbers_with_arrays():
    (x, table, label), (_, own, _) = map(rows, (1, 2))
    sources = {"both": {"x": x, "ink": table["ink"].to_numpy(), "label": label}, "clerk": own.assign(label=label)}
    data = {"label": "label", "players": {site: {"source": source} for site, source in sources.items()}}
    plan = {"topology": nx.path_graph(list(sources)), "data": data, "play": {"runner": "rounds", "moves": 1}}
    assert ng.run_experiment(plan, progress=False).experiment.model.players["clerk"]["kind"] == "trees"
    # As in `run_data`, neither a budget nor the kinds of the columns change the choice, so no cell does.
    data["players"]["clerk"]["source"] = own[["ink"]].assign(label=label)
    private = plan | {"privacy": {"epsilon": 4, "secret": False}, "topology": RING, "name": "two"}
    assert experiment_of(with_data_objects(private)).model.players["clerk"] == {"kind": "trees", "options": {}}


def test_all_sites_get_the_predictor_if_one_generator_does_not_classify():
    game = game_of(three_sites(), {"model.players.eye.kind": "flow-matching"})
    assert {spec.personal.kind for spec in game.specs.values()} == {"ensemble"}


@pytest.mark.parametrize(
    ("change", "named"),
    [
        ({"clerk": {"x": np.zeros((9, 5))}}, "'x' has the shape"),
        ({"clerk": {"x": np.zeros((9, 4, 4)), "kind": np.zeros(8)}}, "rows of clerk"),
        ({"clerk": "clerk.csv"}, "data of clerk"),
        ({"default": np.zeros((9, 4, 4))}, "'default'"),
    ],
)
def test_sites_that_do_not_fit_are_explained(change, named):
    with pytest.raises(ValueError, match=named):
        ng.run_data(three_sites() | change, label="kind")


@pytest.mark.slow
def test_a_study_compares_graphs_of_sites_and_ray_gives_the_checks_of_rounds():
    sites = three_sites()
    graphs = {"path": nx.path_graph(list(sites)), "complete": nx.complete_graph(list(sites))}
    study = ng.study_data(sites, label="kind", graph=graphs, settings={"play.moves": 2, "seeds": 1}, jobs=1)
    assert not study.failed
    assert list(study.frame("points")["topology"]) == list(graphs)

    engines = ({"play.runner": "rounds"}, {"play.runner": "ray", "play.mode": "synchronous"})
    runs = [ng.run_data(sites, label="kind", settings=QUICK | engine, progress=False) for engine in engines]
    here, on_ray = ([row["nash_check"] for row in run.players] for run in runs)
    assert here == on_ray


@pytest.mark.slow
def test_a_column_with_numbers_at_one_site_and_words_at_another_is_generated(tmp_path):
    rng = np.random.default_rng(0)
    sites = {
        name: pd.DataFrame({name: rng.normal(size=42), "y": [0, 1] * 21, "visits": np.resize(visits, 42)})
        for name, visits in (("a", [0, 1]), ("b", ["0", "1", "many"]))
    }
    run = ng.run_data(sites, label="y", settings={"play.moves": 1, "after_play": []}, out=tmp_path / "run")
    assert set(ng.generate(run, rows=200).table(typed=True)["visits"]) == {"0", "1", "many"}


SPECIES = ["heron", "lynx", "otter", "viper"]


class Folder:
    """Numbers its classes by their sorted names, as a folder of images does. Each row shows its species' position."""

    def __init__(self, *names, with_column=False):
        self.class_to_idx = {name: label for label, name in enumerate(sorted(names))}
        rng = np.random.default_rng(len(names))
        self._items = []
        for name in names * 20:
            item = {"x": SPECIES.index(name) + rng.random(3) / 4, "label": self.class_to_idx[name]}
            self._items.append(item | {"age": rng.normal()} if with_column else item)

    def __len__(self):
        return len(self._items)

    def __getitem__(self, k):
        return self._items[k]


def as_sites(sites, data):
    path, given, changes = data_and_settings(sites, "label", None, None, {f"data.{key}": data[key] for key in data})
    return draft_experiment(path, [*given, *changes]).experiment()


def as_experiment(sites, data):
    data = {"label": "label", "players": {site: {"source": rows} for site, rows in sites.items()}, **data}
    plan = {"name": "species", "topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data}
    return experiment_of(with_data_objects(plan | {"play": {"runner": "rounds"}}))


def labels_of_species(batches):
    return {(int(x[0]), int(label)) for rows in batches for x, label in zip(rows["x"], rows["label"], strict=True)}


@pytest.mark.parametrize("entrance", [as_sites, as_experiment])
@pytest.mark.parametrize("with_column", [False, True])
@pytest.mark.parametrize(
    ("first", "second", "data"),
    [
        (("heron", "lynx", "viper"), ("otter", "viper"), {}),
        (("heron", "otter"), ("lynx", "viper"), {"classes": SPECIES}),
        (SPECIES, SPECIES, {}),
    ],
)
def test_classes_of_data_sets_and_their_test_rows_are_matched_by_name(entrance, with_column, first, second, data):
    sites = {"marsh": Folder(*first, with_column=with_column), "forest": Folder(*second, with_column=with_column)}
    ready = prepare(entrance(sites, data | {"test": Folder("lynx", "otter", "viper", with_column=with_column)}))
    assert labels_of_species(spec.data for spec in ready.game.specs.values()) == {(k, k) for k in range(4)}
    assert labels_of_species(map(ready.measurements.test_of, ready.game.players)) == {(k, k) for k in range(1, 4)}


def test_each_sites_test_rows_are_matched_by_name():
    sites = {"marsh": Folder("heron", "lynx", "viper"), "forest": Folder("otter", "viper")}
    ready = prepare(as_sites(sites, {"test": {"marsh": Folder("lynx", "viper"), "forest": Folder("viper")}}))
    assert labels_of_species(map(ready.measurements.test_of, ready.game.players)) == {(1, 1), (3, 3)}


@pytest.mark.parametrize("entrance", [as_sites, as_experiment])
def test_data_sets_without_a_common_class_are_matched_by_name(entrance, caplog):
    entrance({"marsh": Folder("heron", "otter"), "forest": Folder("lynx", "viper")}, {})
    assert "0 heron, 1 lynx, 2 otter, 3 viper" in caplog.text


@pytest.mark.slow
def test_a_site_without_the_target_has_its_r2_and_no_failure():
    def houses(seed):
        area, age, noise = np.random.default_rng(seed).normal(size=(3, 100))
        return pd.DataFrame({"area": area, "age": age, "price": 2 * area + 0.3 * noise})

    test = houses(2)
    sites = {"town": houses(0), "village": houses(1).drop(columns="price")}
    run = ng.run_data(sites, label="price", settings=QUICK | {"data.test": test}, progress=False)
    predicted = ng.predict(run, test.drop(columns="price"), player="village", typed=True).iloc[:, 0]
    error = np.mean((predicted - test["price"]) ** 2)

    scores = run.frame("scores").query("player == 'village'").set_index("metric")
    assert scores.loc["r2", "score"] == pytest.approx(1 - error / test["price"].var(ddof=0), abs=1e-4)
    assert scores.loc["rmse", "score"] == pytest.approx(error**0.5, abs=1e-4)
    assert scores.loc[["r2", "rmse"], "alone"].isna().all()
    assert f"R² is {scores.loc['r2', 'score']:.3f}" in str(run)
    assert "failed" not in str(run)


def test_a_column_in_other_capitals_is_the_same_or_a_finding():
    north, south = (table.assign(kind=PENS[label]) for _, table, label in map(rows, (1, 2)))
    sites = {"north": north, "south": south.rename(columns={"ink": "Ink"})}
    run = ng.run_data(sites, label="kind", settings=QUICK, progress=False)
    assert list(ng.generate(run, "south", rows=2).table()) == ["ink", "pen", "kind"]
    sites["south"] = sites["south"].drop(columns="pen")
    with pytest.raises(ValueError, match="call a column ink and others Ink"):
        ng.run_data(sites, label="kind", settings=QUICK, progress=False)
