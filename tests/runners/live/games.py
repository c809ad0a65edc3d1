"""The games of the tests of pauses and forks, and the comparison of their runs."""

import networkx as nx
import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.runners.runs.record_tables.record_schemas import SCHEMAS
from nashgossip.runners.runs.trained.stored_models import stored_players
from nashgossip.runners.storage.growing_table import read_table

from ...trees import frozen

SITES = ["Oslo", "Bern", "Rome", "Riga"]
HALVES = nx.Graph([("Oslo", "Bern"), ("Rome", "Riga")])
QUICK = {"play.moves": 6, "play.samples": 100, "play.measure": 50, "play.baseline": False, "after_play": []}
QUICK |= {"model.kind": "naive-bayes", "model.personal.kind": None}
NETWORK = {
    "network.compute": {"kind": "exponential", "mean": "2 s"},
    "network.latency": {"kind": "exponential", "mean": "3 s"},
    "network.loss": 0.1,
}


def patients(seed=0, rows=400):
    rng = np.random.default_rng(seed)
    site = rng.integers(len(SITES), size=rows)
    age = rng.normal(35 + 10 * site, 5)
    diagnosis = np.where(age + rng.normal(0, 8, rows) > 50, "ill", "well")
    return pd.DataFrame(
        {"age": age, "bmi": rng.normal(25, 3, rows), "diagnosis": diagnosis, "clinic": np.array(SITES)[site]}
    )


def clinics(settings=(), graph=None, **more):
    """Starts a game of four clinics, by default on a ring with their names."""
    graph = nx.cycle_graph(SITES) if graph is None else graph
    arguments = {"label": "diagnosis", "player": "clinic", "graph": graph, "progress": False}
    return ng.start(patients(), **arguments, settings=QUICK | dict(settings), **more)


def gaussians(settings=(), **more):
    """Starts a game of six Gaussian players on a ring."""
    content = {
        "topology": {"generator": "ring", "arguments": {"n": 6}},
        "data": {"spread": 4.0},
        "model": {"family": "gaussian", "dimension": 3},
        "play": {"moves": 12, "samples": 200},
    }
    return ng.start(ng.load_experiment(content, dict(settings)), progress=False, **more)


def records(run):
    """The record tables without the seconds of the wall clock."""
    tables = {name: read_table(run.records, name, schema) for name, schema in SCHEMAS.items()}
    return {
        name: {column: repr(table[column].to_pylist()) for column in table.column_names if column != "seconds"}
        for name, table in tables.items()
        if table
    }


def assert_same_run(run, other):
    """The records, the models and the scores agree to the bit."""
    mine, theirs = records(run), records(other)
    assert mine.keys() == theirs.keys()
    for name, table in mine.items():
        assert [column for column in table if table[column] != theirs[name][column]] == [], name
    models = [[frozen(player.state) for player in stored_players(one)[1]] for one in (run, other)]
    assert models[0] == models[1]
    assert run.players == other.players
    assert run.headline == other.headline
