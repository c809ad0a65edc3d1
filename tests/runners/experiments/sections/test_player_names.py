"""A site's name means that site, under every key, on every kind of graph, and for every kind of name."""

import json
from dataclasses import replace

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip.games import Game
from nashgossip.runners import ExperimentError, audit_run, build_game, load_experiment, load_personal
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import reloadable_content
from nashgossip.runners.experiments.prepare import deployment_of, prepare
from nashgossip.runners.experiments.remote_rows import spec_sources
from nashgossip.runners.reports.layout import drawing_of
from nashgossip.runners.reports.plots.weights import draw_weights
from nashgossip.topology import attach_alpha, self_weights

from ....summaries import answer_here

SITES = {
    "from 0": ["0", "1", "2", "3"],
    "from 1": ["1", "2", "3", "4"],
    "from 2": ["2", "3", "4", "5"],
    "tens": ["10", "20", "30", "40"],
    "words": ["bern", "kyiv", "oslo", "rome"],
    "mixed": ["1", "2", "oslo", "rome"],
}
GRAPHS = {
    "networkx": lambda sites: {"file": nx.complete_graph(4)},
    "generator": lambda sites: {"generator": "complete", "arguments": {"n": 4}},
    "matrix": lambda sites: {"file": np.ones((4, 4)) - np.eye(4)},
    "edge list": lambda sites: {"file": nx.to_pandas_edgelist(nx.complete_graph([2, 0, 3, 1]))},
    "edges": lambda sites: {"generator": "edges", "arguments": {"edges": [*map(list, nx.complete_graph(4).edges)]}},
    "named nodes": lambda sites: {"file": nx.complete_graph(sites[::-1])},
}
FROM_1 = SITES["from 1"]
CLASSES = list("abcde")


def table_of(sites, rows=30):
    """Returns a table in which only the site at position k has the class k + 1."""
    rng = np.random.default_rng(0)
    kind = np.repeat(np.arange(1, 5), rows) * np.tile([0, 1], 2 * rows)
    values = {name: rng.normal(kind) for name in "uv"}
    return pd.DataFrame({"site": np.repeat(sites, rows), **values, "kind": np.take(list("abcde"), kind)})


def experiment_on(graph, sites, settings):
    plan = {
        "topology": GRAPHS[graph](sites),
        "data": {"source": "table", "file": table_of(sites), "player": "site", "label": "kind", "classes": CLASSES},
        "model": {"kind": "naive-bayes"},
        "play": {"runner": "virtual", "moves": 3},
    }
    return load_experiment(plan, settings)


def sites_at(game, nodes):
    return [game.specs[node].owner for node in nodes]


def sites_with(game, has):
    return [spec.owner for spec in game.specs.values() if has(spec)]


def cases():
    """Returns all pairs of a graph and sites. Those with the first graph or the sites 1 to 4 are quick."""
    return [
        pytest.param(graph, sites, id=f"{graph}-{kind}", marks=() if graph == "networkx" or sites == FROM_1 else SLOW)
        for graph in GRAPHS
        for kind, sites in SITES.items()
    ]


SLOW = pytest.mark.slow


@pytest.mark.parametrize(("graph", "sites"), cases())
def test_the_keys_of_players_name_sites(graph, sites):
    a, b, c, d = sites
    settings = {
        "privacy": {"players": {a: {"epsilon": 8}}, "secret": False, "selection": 0},
        "model.players": {b: {"samples": 17}, d: {"personal": {"kind": "same"}}},
        "conduct.players": {c: {"kind": "poisoner"}},
        "alpha.self_weight": {"default": 0.3, b: 0.9},
        "data.observed": {c: ["u", "kind"]},
    }
    game = build_game(experiment_on(graph, sites, settings))
    assert sites_with(game, lambda spec: spec.privacy) == [a]
    assert sites_with(game, lambda spec: spec.samples == 17) == [b]
    assert sites_with(game, lambda spec: spec.conduct) == [c]
    assert sites_with(game, lambda spec: spec.personal and spec.personal.like_generator) == [d]
    assert sites_with(game, lambda spec: "v" not in spec.parts[0].space) == [c]
    assert sites_at(game, [game.players[self_weights(game.graph).argmax()]]) == [b]

    settings = {"commons": [a], "defence.players": {b: {"screen": {}}}, "verifier.players": {c: {"kind": "near"}}}
    game = build_game(experiment_on(graph, sites, settings))
    assert sites_with(game, lambda spec: spec.commons) == [a]
    assert sites_with(game, lambda spec: spec.defence) == [b]
    assert sites_with(game, lambda spec: spec.verifier) == [c]


@pytest.mark.parametrize(("graph", "sites"), cases())
def test_the_keys_of_the_network_name_sites(graph, sites):
    a, b, c, d = sites
    latencies = pd.DataFrame(np.ones((4, 4)) - np.eye(4), index=[c, a, d, b], columns=[c, a, d, b])
    network = {
        "speed": {a: 2},
        "uplink": {b: 1e6},
        "downlink": {c: 1e6},
        "edges": [{"sender": a, "listener": b, "loss": 0.5}],
        "events": [[1, b, "down"]],
        "events_file": pd.DataFrame({"time": [2], "player": [c], "event": ["down"]}),
        "partitions": [{"start": 1, "end": 2, "groups": [[a], [b, c, d]]}],
        "sites": {"file": latencies},
    }
    changes = {"kind": "membership", "events": [[1, a, "leave"]]}
    ready = prepare(experiment_on(graph, sites, {"network": network, "changes": changes}), examined=False)
    game, built = ready.game, ready.engine.network
    assert sites_at(game, [*built.speed, *built.uplink, *built.downlink]) == [a, b, c]
    assert sites_at(game, next(iter(built.links))) == [a, b]
    assert sites_at(game, [player for _, player, _ in built.events]) == [b, c]
    assert sites_at(game, built.partitions[0].groups[0]) == [a]
    assert sites_at(game, sorted(built.routes.sites, key=built.routes.sites.get)) == [c, a, d, b]
    assert sites_at(game, set(game.players) - set(ready.engine.phases(game).games[-1].players)) == [a]

    placed = experiment_on(graph, sites, {"play.runner": "ray", "cluster.players": {a: {"cpus": 1}}})
    assert [spec.owner for node, spec in game.specs.items() if str(node) in deployment_of(placed).players] == [a]


@pytest.mark.parametrize("assignment", [{"1": "eu", "default": "us"}, {"eu": ["1"], "us": ["2", "3", "4"]}])
def test_an_assignment_to_regions_names_sites(assignment):
    section = {"regions": {"eu": {"us": "40 ms"}}, "within": "1 ms", "assignment": assignment}
    ready = prepare(experiment_on("networkx", FROM_1, {"network.sites": section}), examined=False)
    assert ready.engine.network.routes.sites == {0: 0, 1: 1, 2: 1, 3: 1}


@pytest.mark.parametrize("names", [FROM_1, ["0", "1", "2", "3"]])
@pytest.mark.parametrize("key", ["alpha.edges", "changes.files", "changes.graphs"])
def test_edges_are_written_in_sites_or_in_nodes(key, names):
    star = nx.star_graph(names)
    edges = [[j, i, 0.5 / star.degree[i]] for j, i in star.to_directed().edges] + [[i, i, 0.5] for i in star]
    edges += [[j, i, 0.0] for j, i in nx.complement(star).to_directed().edges]
    settings = {
        "alpha.edges": {"alpha.edges": edges},
        "changes.files": {"changes": {"kind": "files", "files": [[1, star]]}},
        "changes.graphs": {"changes": {"kind": "cycle", "graphs": [star]}},
    }
    ready = prepare(experiment_on("networkx", FROM_1, settings[key]), examined=False)
    graph = ready.game.graph if key == "alpha.edges" else ready.engine.traits.graphs.graphs[-1]
    assert {i for j, i, alpha in graph.edges(data="alpha") if j == 3 and alpha} == {0, 3}


@pytest.mark.parametrize(
    ("graph", "sites", "names", "protected"),
    [
        ("networkx", "from 1", ["0"], ["1"]),
        ("networkx", "from 1", ["0", "1", "2", "3"], ["4", "1", "2", "3"]),
        ("generator", "from 1", ["0", "1"], ["4", "1"]),
        ("networkx", "tens", ["1", "40"], ["20", "40"]),
        ("generator", "words", ["1", "rome"], ["kyiv", "rome"]),
    ],
)
def test_a_number_that_names_no_site_is_a_node(graph, sites, names, protected):
    budgets = {name: {"epsilon": k + 1} for k, name in enumerate(names)}
    game = build_game(experiment_on(graph, SITES[sites], {"privacy.players": budgets, "privacy.selection": 0}))
    found = {spec.owner: spec.privacy.epsilon for spec in game.specs.values() if spec.privacy}
    assert found == {site: k + 1 for k, site in enumerate(protected)}


@pytest.mark.parametrize(("names", "message"), [(["0", "bern"], "'0' and 'bern'"), (["olso"], "bern.*'oslo'")])
def test_a_repeated_or_unknown_player_is_refused(names, message):
    with pytest.raises(ExperimentError, match=f"privacy.players.*{message}"):
        build_game(experiment_on("networkx", SITES["words"], {"privacy.players": {n: {"epsilon": 1} for n in names}}))


@pytest.mark.parametrize("name", ["0", "1", "2"])
def test_derived_entries_reach_the_same_sites_when_they_are_read_again(name):
    settings = {"model": {"kind": "default", "players": {name: {"kind": "empirical"}}}, "play": {"runner": "rounds"}}
    ready = prepare(experiment_on("networkx", FROM_1, settings), examined=False)
    assert any(one.startswith("model.players.") for one in ready.derived.assignments())
    again = build_game(load_experiment(reloadable_content(ready.experiment)))
    sizes = [spec.samples for spec in ready.game.specs.values()]
    assert len(set(sizes)) == 2
    assert [spec.samples for spec in again.specs.values()] == sizes


def test_the_driver_learns_the_sites_from_the_players(tmp_path):
    file = tmp_path / "table.csv"
    table_of(FROM_1).to_csv(file, index=False)

    def read_elsewhere(*arguments):
        (tmp_path / "hidden.csv").rename(file)
        specs = answer_here(*arguments)
        file.rename(tmp_path / "hidden.csv")
        return specs

    settings = {"data.file": str(file), "data.where": "players", "play.runner": "ray"}
    settings |= {
        "conduct.players.1.kind": "poisoner",
        "cluster.players.1.cpus": 1,
        "alpha.self_weight": {"default": 0.3, "1": 0.9},
    }
    experiment = experiment_on("networkx", FROM_1, settings)
    assert spec_sources(experiment)(0)().conduct
    file.rename(tmp_path / "hidden.csv")
    assert deployment_of(experiment).players
    ready = prepare(experiment, read_elsewhere, examined=False)
    assert sites_with(ready.game, lambda spec: spec.conduct) == ["1"]
    assert self_weights(ready.game.graph).argmax() == 0
    assert list(ready.engine.deployment.players) == ["0"]


QUICK = {
    "data.classes": CLASSES,
    "model.kind": "naive-bayes",
    "play.moves": 1,
    "alpha.self_weight": 0.95,
    "after_play": [],
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("form", "kind", "graph"),
    [
        ("column", "from 1", nx.path_graph(4)),
        ("column", "tens", "ring"),
        ("column", "words", nx.path_graph(4)),
        ("dictionary", "from 1", nx.path_graph(4)),
    ],
)
def test_a_run_its_resumption_and_its_models_name_sites(form, kind, graph, tmp_path):
    sites = SITES[kind]
    table = table_of(sites, 200)
    data = {"data": table, "player": "site"}
    if form == "dictionary":
        data = {"data": {site: rows.drop(columns="site") for site, rows in table.groupby("site")}}
    settings = {
        **QUICK,
        "privacy": {"players": {sites[0]: {"epsilon": 8}}, "secret": False, "selection": 0},
        "model.players": {sites[1]: {"personal": {"kind": "same"}}},
    }
    run = ng.run_data(**data, label="kind", graph=graph, settings=settings, out=tmp_path / "run", progress=False)
    resumed = CliRunner().invoke(app, ["resume", str(run.path), "--moves", "2"])
    assert resumed.exit_code == 0, resumed.output

    players = json.loads((run.path / "players.json").read_text())
    assert [one.get("owner") or one["player"] for one in players if one["epsilon"]] == sites[:1]
    for k, site in enumerate(sites):
        rows = ng.generate(run, site, rows=500).batches[site]
        assert np.bincount(rows["kind"], minlength=5)[1:].argmax() == k
    assert list(ng.generate(run, sites[1], personal=True).batches) == [sites[1]]
    assert load_personal(run, sites[1]).space
    models = [ng.predict(run, table[["u", "v"]].head(), player=site).attrs["model"] for site in sites]
    assert models == ["generator", "personal model", "generator", "generator"]


@pytest.mark.slow
def test_a_stored_run_needs_no_data_to_find_its_sites(tmp_path):
    table_of(FROM_1).to_csv(tmp_path / "table.csv", index=False)
    settings = {**QUICK, "model.players.4.personal.kind": "same", "data.observed.4": ["u", "kind"]}
    options = {"label": "kind", "player": "site", "graph": nx.path_graph(4), "progress": False}
    run = ng.run_data(tmp_path / "table.csv", settings=settings, out=tmp_path / "run", **options)
    (tmp_path / "table.csv").unlink()
    assert list(ng.generate(run, 4, personal=True).batches) == ["4"]
    assert list(ng.generate(run, 0).batches) == list(ng.generate(run, 1).batches) == ["1"]


RULED = {"alpha.rule": "learned", "play.measure": 50}


@pytest.mark.parametrize("graph", ["networkx", "generator"])
@pytest.mark.parametrize("sites", [FROM_1, pytest.param(SITES["words"], marks=SLOW)])
def test_all_frames_name_sites(graph, sites, tmp_path):
    experiment = experiment_on(graph, sites, RULED)
    game = ng.start(experiment, out=tmp_path / "run", progress=False).advance(2)
    assert sorted(game.sites) == sites
    paused = [game.frame(name) for name in ("players", "weights", "messages")]
    run = game.finish()
    stored = [run.frame(name) for name in ("players", "weights", "messages", "outcome", "scores")]
    built = build_game(experiment)
    outcome = ng.play(built, moves=2)
    for frame in (*paused, *stored, built.frame(), outcome.frame(), outcome.frame("weights")):
        for column in {"player", "source", "sender"} & set(frame):
            assert set(frame[column]) == set(sites)

    assert [player.title for player in outcome.players] == game.sites
    for row in run.frame("outcome").itertuples():
        assert row.own_class_names == ["a", CLASSES[sites.index(row.player) + 1]]


@pytest.mark.slow
def test_plots_of_weights_and_audits_name_sites(tmp_path):
    sites = SITES["words"]
    experiment = experiment_on("generator", sites, RULED | {"audit.batches": 2})
    run = ng.run_experiment(experiment, out=tmp_path / "run", progress=False)
    legend = draw_weights(run).axes[0].get_legend()
    assert [text.get_text() for text in legend.get_texts()] == [f"player {site}" for site in sites]
    assert drawing_of(run).names == run.names
    audit = audit_run(run, shadows=0)
    assert {*audit.untested, *(finding.player for finding in audit.players)} == set(sites)


@pytest.mark.parametrize(
    ("graph", "sites", "hub"),
    [("star", FROM_1, "1"), ("star", SITES["mixed"], "1"), (nx.star_graph(3), SITES["words"], "bern")],
)
def test_the_nodes_of_a_run_on_data_are_its_sites(graph, sites, hub, tmp_path):
    settings = {"model.kind": "naive-bayes", "play.moves": 2, "data.classes": CLASSES, "after_play": []}
    settings["alpha.self_weight"] = {"default": 0.5, 0 if hub == "bern" else hub: 0.9}
    run = ng.run_data(
        table_of(sites), label="kind", player="site", graph=graph, settings=settings, out=tmp_path / "run"
    )
    assert sorted(map(str, run.graph)) == sorted(run.names) == sites
    assert dict(zip(run.names, self_weights(run.graph), strict=True)) == dict.fromkeys(sites, 0.5) | {hub: 0.9}
    assert str(max(run.graph, key=run.graph.degree)) == hub
    for row in run.players:
        assert row["own_class_names"] == ["a", CLASSES[sites.index(row["player"]) + 1]]


def test_sites_that_are_integers_name_nodes_as_integers():
    assert build_game(experiment_on("generator", FROM_1, {"data.sites": FROM_1})).players == [1, 2, 3, 4]


def test_other_data_brings_its_own_sites():
    experiment = experiment_on("generator", SITES["words"], {"data.sites": SITES["words"]})
    assert build_game(experiment).players == SITES["words"]
    game = build_game(load_experiment(experiment, {"data.file": table_of(SITES["tens"])}))
    assert sites_at(game, game.players) == SITES["tens"]


def test_players_with_the_same_site_keep_the_names_of_their_nodes():
    game = build_game(experiment_on("generator", SITES["words"], {}))
    specs = {player: replace(spec, owner="bern") for player, spec in game.specs.items()}
    outcome = ng.play(Game(attach_alpha(nx.complete_graph(4), self_weight=0.3), specs), moves=1)
    assert outcome.frame()["player"].tolist() == [player.title for player in outcome.players] == list("0123")
