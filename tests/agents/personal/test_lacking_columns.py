"""A classifier must not recognise a class by the placeholder of a column that its senders lack."""

import networkx as nx
import numpy as np

import nashgossip as ng


def test_a_class_known_only_from_a_site_without_a_column_is_recognised(tmp_path):
    rng = np.random.default_rng(6)
    means = 0.9 * rng.normal(size=(3, 12))

    def rows(classes, n):
        y = rng.choice(classes, n)
        return {"x": means[y] + rng.normal(size=(n, 12)), "y": y}

    sites = {"sender": rows([0, 1, 2], 300), "receiver": rows([0, 1], 300)}
    sites["sender"]["x"][:, 7] = np.nan
    settings = {"play.runner": "rounds", "play.baseline": False, "after_play": []}
    run = ng.run_data(sites, label="y", graph=nx.path_graph(sites), settings=settings, out=tmp_path / "run")
    predicted = np.asarray(ng.predict(run, {"x": rows([2], 500)["x"]}, player="receiver")).argmax(axis=1)
    assert (predicted == 2).mean() > 0.8  # It is 0.6 with the placeholder.
