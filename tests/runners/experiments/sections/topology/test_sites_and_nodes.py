"""Each site plays at the node of its name, or the run is refused."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.experiments.experiment import as_stored

SITES = ["Aden", "Bern", "Cork"]
TABLE = pd.DataFrame({"x": np.random.default_rng(0).normal(size=60), "site": SITES * 20})


def experiment_on(graph, **topology):
    data = {"source": "table", "file": TABLE, "player": "site"}
    return load_experiment({"topology": {"file": graph, **topology}, "data": data, "model": {"family": "gaussian"}})


def owners(experiment):
    return {player: spec.owner for player, spec in build_game(experiment).specs.items()}


@pytest.mark.parametrize("nodes", [[0, 1, 2], [1, 2, 3], ["ADEN", "bern", "Cork"]])
def test_numbered_nodes_get_the_sites_in_order_and_others_by_name(nodes):
    assert owners(experiment_on(nx.path_graph(nodes))) == dict(zip(nodes, SITES, strict=True))


@pytest.mark.parametrize(
    ("nodes", "message"), [(SITES[:2], "the sites 'Cork' are not in the graph"), ("xyz", "'x'.* has the sites 'Aden'")]
)
def test_a_mismatch_is_refused_except_in_a_stored_run(nodes, message):
    experiment = experiment_on(nx.path_graph(nodes))
    with pytest.raises(ValueError, match=message):
        build_game(experiment)
    assert owners(as_stored(experiment, repairs=False)) == dict(zip(nodes, SITES, strict=False))


def test_a_site_may_be_isolated_or_dropped_on_request():
    graph = nx.path_graph(SITES[:2])
    with pytest.raises(ValueError, match="'Cork' are not in the graph"):
        build_game(experiment_on(graph, isolated="drop"))
    graph.add_node("Cork")
    assert list(owners(experiment_on(graph))) == SITES
    assert list(owners(experiment_on(graph, isolated="drop"))) == SITES[:2]


def test_a_forecast_drops_no_site():
    graphs = {"all": nx.path_graph(SITES), "pair": nx.path_graph(SITES[:2])}
    forecast = ng.forecast(TABLE, label=None, player="site", graph=graphs)
    assert "'Cork' are not in the graph" in forecast.answer
