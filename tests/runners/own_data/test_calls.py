"""`run_data` and `study_data` give the results of the commands, for objects in place of files."""

import networkx as nx
import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from matplotlib.text import Text
from sklearn.mixture import GaussianMixture
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.files.overrides import with_settings
from nashgossip.runners.experiments.files.python_values import overrides_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.own_data.arguments import data_and_settings, tell_assumptions
from nashgossip.runners.own_data.options import recipe_settings, with_options
from nashgossip.topology._support.notes import Remedy

from ...notes import remedies

SITES = ["west", "north", "east"]
QUICK = {"model.kind": "naive-bayes", "play.moves": 3, "play.samples": 100, "play.measure": 100}


@pytest.fixture(autouse=True)
def _somewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.fixture
def table():
    rng = np.random.default_rng(0)
    site = np.arange(300) % 3
    kind = np.where(rng.random(300) < 0.8, site, rng.integers(3, size=300))
    columns = {"site": np.take(SITES, site), "u": rng.normal(3 * kind).round(2), "v": rng.normal(size=300).round(2)}
    return pd.DataFrame(columns).assign(kind=np.take(["x", "y", "z"], kind))


def prepared(data, label=None, player=None, graph=None, settings=()):
    path, given, changes = data_and_settings(data, label, player, graph, settings)
    return prepare(draft_experiment(path, [*given, *changes]).experiment())


def test_a_frame_gives_scores_curves_rows_and_predictions(table, caplog):
    run = ng.run_data(table, label="kind", player="site", settings=QUICK)
    assert "test rows" in caplog.text
    assert (run.path / "report.html").is_file()
    assert run.summary["leak"]["sentence"]

    scores = run.frame("scores").set_index(["metric", "population", "player"]).sort_index()
    wide = run.frame("outcome").set_index("owner").sort_index()
    for population in ("own", "all"):
        columns = [f"accuracy_{population}{suffix}" for suffix in ("", "_alone", "_gain")]
        np.testing.assert_allclose(scores.loc["accuracy", population][["score", "alone", "gain"]], wide[columns])
    assert set(scores.index.get_level_values("player")) == set(SITES)
    assert list(ng.generate(run, "west", rows=5).table()) == list(table)
    assert list(ng.predict(run, pd.DataFrame({"u": [0.0, 6.0], "v": 0.0}), player="west").idxmax(axis=1)) == ["x", "z"]


@pytest.mark.slow
@pytest.mark.parametrize("label", ["kind", "u"])
def test_the_call_and_the_command_agree(table, label):
    table.to_csv("table.csv", index=False)
    result = CliRunner().invoke(app, ["run", "table.csv", "--label", label, "--player", "site", "--out", "command"])
    assert result.exit_code == 0, result.output
    scores = ng.run_data(table, label=label, player="site").frame("scores")
    pd.testing.assert_frame_equal(scores, ng.read_run("command").frame("scores"))
    rmse = scores[scores["metric"] == "rmse"]
    assert len(rmse) == (6 if label == "u" else 0)
    np.testing.assert_allclose(rmse["gain"], rmse["alone"] - rmse["score"])


@pytest.mark.slow
def test_a_run_draws_secret_noise_and_a_study_warns_that_it_spends_the_budget_again(table, caplog):
    arguments = {"label": "kind", "player": "site", "epsilon": np.float64(4)}
    run = ng.run_data(table, **arguments, settings={"privacy": {"delta": 1e-6}})
    assert "schema-draft.yaml" in caplog.text
    assert "ε does not cover" in str(run)
    assert run.experiment.privacy.secret
    assert run.summary["privacy"]["epsilon_max"] == pytest.approx(4, abs=0.01)
    assert "not private" not in caplog.text
    assert ng.study_data(table, **arguments, settings={"seeds": 1}, jobs=1).failed == 0
    assert "not private" in caplog.text


def test_a_study_names_its_graphs_and_draws_their_curves(table):
    graphs = {"line": nx.path_graph(SITES), "all": "complete"}
    study = ng.study_data(table, label="kind", player="site", graph=graphs, settings=QUICK | {"seeds": 1}, jobs=1)
    assert study.frame().set_index("topology")["messages"].to_dict() == {"line": 3 * 4, "all": 3 * 6}
    labels = [text.get_text() for text in ng.draw_convergence(study).findobj(Text)]
    assert set(labels) >= {"line", "all"}


def test_arrays_and_pairs_are_data(table):
    x = table[["u", "v"]]
    assert set(prepared((x, table["kind"])).game.specs[0].data.space.names) == {"u", "v", "label"}
    assert len(prepared((x.to_numpy(), table["kind"]), graph=nx.cycle_graph(4)).game.players) == 4
    arrays = {"x": x.to_numpy(), "kind": table["kind"], "site": table["site"]}
    assert {spec.owner for spec in prepared(arrays, "kind", "site").game.specs.values()} == set(SITES)


@pytest.mark.parametrize("in_file", [False, True])
def test_a_pair_of_test_rows_gets_the_form_of_the_data(table, in_file):
    table = table.drop(columns="site").assign(band=pd.cut(table["v"], 3))
    table.to_csv("table.csv", index=False)
    pair = table.drop(columns="kind"), table["kind"]
    _, _, (setting,) = data_and_settings("table.csv" if in_file else pair, "kind", None, None, {"data.test": pair})
    tests = with_settings({}, [setting])["data"]["test"]["file"].value.to_pandas()
    assert tests[list(table)].astype(str).equals(table.astype(str))


@pytest.mark.parametrize(
    "form",
    [
        nx.Graph,
        nx.to_pandas_edgelist,
        nx.to_pandas_adjacency,
        nx.to_numpy_array,
        nx.adjacency_matrix,
        lambda G: nx.to_numpy_array(G, dtype=bool),
        lambda G: pa.table(nx.to_pandas_edgelist(G)),
    ],
)
def test_a_frame_or_an_array_is_a_graph(table, form):
    game = prepared(table, "kind", "site", form(nx.path_graph(SITES))).game
    senders = {spec.owner: len(game.graph.pred[player].keys() - {player}) for player, spec in game.specs.items()}
    assert senders == {"west": 1, "north": 2, "east": 1}


def test_a_name_in_a_frame_of_edges_is_no_comment(table):
    edges = pd.DataFrame({"from": ["a", "b", "#c"], "to": ["b", "#c", "a"]})
    assert prepared(table.drop(columns="site"), "kind", graph=edges).game.graph.has_edge("#c", "a")


def test_a_whole_section_overrides_only_the_options_that_it_names():
    settings = overrides_of({"privacy": {"delta": 1e-6}})
    privacy = with_settings({}, with_options(recipe_settings(2), settings))["privacy"]
    assert privacy == {"epsilon": 2, "recipe": True, "delta": 1e-6}


class Shifted:
    def __init__(self, shift=0.0):
        self.shift = shift

    def fit(self, frame):
        self.mean = frame.mean() + self.shift

    def sample(self, n):
        return np.tile(self.mean, (n, 1))


def test_a_site_plays_a_class_with_fit_and_sample_on_the_terms_of_the_others(table):
    own = prepared(table, "kind", "site", settings={"model.players.west": {"kind": Shifted, "options": {"shift": 1}}})
    default = prepared(table, "kind", "site")
    assert own.game.specs["west"].owner == "west"
    assert type(own.game.specs["west"].model()).__name__ == "SynthesizerModel"
    assert own.game.specs["west"].samples == default.game.specs["west"].samples
    assert own.experiment.play.moves == default.experiment.play.moves


class Copier:
    def fit(self, frame):
        assert frame.notna().all(axis=None)
        self.frame = frame

    def sample(self, n):
        return self.frame.sample(n, replace=True)


@pytest.mark.slow
def test_a_synthesizer_gets_imputed_values_that_fit_their_rows(table):
    table["u"] = table["u"].mask(np.random.default_rng(1).random(len(table)) < 0.4)
    settings = {"model.players.west.kind": Copier, "model.release": "public"}
    run = ng.run_data(table, label="kind", player="site", settings=settings)
    means = ng.generate(run, "west").table().groupby("kind")["u"].mean()
    # Each class has about 50 observed training values. Imputing the overall mean would shift two classes by 1.2.
    np.testing.assert_allclose(means, [0, 3, 6], atol=4 / np.sqrt(50))


@pytest.mark.slow
def test_a_mixture_of_scikit_learn_plays_as_a_class(table):
    mixture = {"kind": GaussianMixture, "options": {"n_components": 3}}
    run = ng.run_data(table, label="kind", player="site", settings={"model.players.west": mixture})
    first_rows = ng.generate(run, "west", rows=3000).table().head(500)
    np.testing.assert_allclose(first_rows.groupby("kind")["u"].mean(), [0, 3, 6], atol=4 / np.sqrt(50))


def test_remedies_are_worded_for_python(table, caplog):
    with pytest.raises(ValueError, match=r"label=\.\.\.") as refusal:
        ng.run_data(table, label="kind", player="kind")
    assert remedies(refusal.value) == [Remedy("data.label"), Remedy("data.player")]
    path, given, _ = data_and_settings(table, "kind", None, None)
    tell_assumptions(draft_experiment(path, given).notes)
    assert 'settings={"data.player": None}' in caplog.text
    assert not any("--" in message for message in caplog.messages)


def test_wrong_arguments_are_explained(table):
    with pytest.raises(TypeError, match="label is a Series"):
        ng.run_data(table, label=table["kind"])
    with pytest.raises(TypeError, match="the data is a int"):
        ng.run_data(3)
    with pytest.raises(ValueError, match="no file or folder demo"):
        ng.run_data("demo")
    for graph, remedy in (([(0, 1)], r"Graph\(edges\)"), (nx.MultiGraph([(0, 1)]), r"Graph\(G\)")):
        with pytest.raises(ValueError, match=remedy):
            ng.run_data(table, label="kind", graph=graph)
    with pytest.raises(ValueError, match="'kinds'"):
        ng.run_data(table, label="kinds")
    with pytest.raises(ValueError, match="both name 'kind'"):
        ng.run_data(table, label="kind", player="kind")
    with pytest.raises(ValueError, match="^epsilon is 0"):
        ng.run_data(table, label="kind", epsilon=0)
    with pytest.raises(ValueError, match="both graph and vary"):
        ng.study_data(table, graph=["ring"], vary={"topology": ["star"]})
