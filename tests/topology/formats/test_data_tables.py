"""`nashgossip topology FILE` describes edge lists, warns of those that resemble data, and refuses tables of sites."""

import json

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app

RNG = np.random.default_rng(0)
PATIENTS = pd.DataFrame(
    {
        "site": RNG.choice(list("abcd"), 200),
        "number": np.arange(200),
        "patient": [f"p{k}" for k in range(200)],
        "age": RNG.integers(20, 90, 200),
        "pressure": RNG.integers(90, 180, 200),
        "weight": RNG.normal(80, 9, 200).round(1),
        "date": pd.Timestamp("2024-01-01") + pd.to_timedelta(RNG.integers(300, size=200), "D"),
        **{name: RNG.normal(size=200) for name in ("x1", "x2")},
        **{name: RNG.integers(1, 6, 200) for name in ("q1", "q2", "ward")},
        **{name: RNG.choice(["yes", "no"], 200) for name in ("smoker", "insured", "label", "target")},
        "admission_source": RNG.choice(["home", "clinic"], 200),
    }
)
TREE = pd.DataFrame([(k, (k - 1) // 3, k % 5 + 1) for k in range(1, 13)], columns=["child", "parent", "km"])


def edge_list(edges, *columns):
    frame = pd.DataFrame([(f"n{j}", f"n{i}") for j, i in edges], columns=columns)
    return frame.assign(km=RNG.random(len(frame)), cable=RNG.choice(["glass", "copper"], len(frame)), year=7)


def describe(frame, folder, *options):
    frame.to_csv(folder / "file.csv", index=False)
    return CliRunner().invoke(app, ["topology", str(folder / "file.csv"), "--json", *options])


@pytest.mark.parametrize(
    "columns",
    [
        "site age smoker insured weight label",
        "smoker insured age site label",
        "patient site age label",
        "x1 x2 site label",
        "q1 q2 site label",
        "site date age smoker label",
        "admission_source age site target",
        "site age label",
        "site label age",
    ],
)
def test_a_table_of_data_is_refused(columns, tmp_path):
    refused = describe(PATIENTS[columns.split()], tmp_path)
    assert refused.exit_code == 2
    assert "topology.columns" in refused.stderr


@pytest.mark.parametrize(
    ("frame", "players"),
    [
        (TREE, 13),
        (TREE.set_axis(["site", "target", "km"], axis="columns"), 13),
        (TREE.assign(label=["glass", "copper"] * 6), 13),
        (TREE.assign(site=["north", "south"] * 6), 13),
        (pd.DataFrame({"doctor": range(100, 112), "clinic": [1, 2, 3] * 4, "km": 5}), 15),
        (PATIENTS[["q1", "smoker", "age"]], 7),
    ],
)
def test_an_edge_list_that_resembles_data_is_read_with_a_warning(frame, players, tmp_path):
    described = describe(frame, tmp_path)
    assert json.loads(described.stdout)["players"] == players
    assert "looks like a table of data" in " ".join(described.stderr.split())


@pytest.mark.parametrize("columns", [("from", "to"), ("node1", "node2"), ("clinic", "partner")])
@pytest.mark.parametrize(
    "edges",
    [
        nx.cycle_graph(8).edges,
        nx.star_graph(7).edges,
        nx.balanced_tree(3, 2).edges,
        nx.complete_bipartite_graph(3, 5).edges,
        [(0, 0), (0, 1), (1, 1), (1, 2), (2, 2)],
        [*nx.complete_graph(6).edges] * 3,
    ],
)
def test_an_edge_list_with_attributes_is_read(edges, columns, tmp_path):
    described = describe(edge_list(edges, *columns), tmp_path)
    assert json.loads(described.stdout)["players"] == len(nx.Graph(list(edges)))
    assert "table of data" not in " ".join(described.stderr.split())


def test_a_table_is_read_if_its_columns_are_named(tmp_path):
    table = PATIENTS[["site", "age", "smoker", "label"]]
    named = describe(table, tmp_path, "--set", "topology.columns={from: site, to: smoker}")
    assert json.loads(named.stdout)["players"] == 6
