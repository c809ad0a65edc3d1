"""`nashgossip topology FILE` describes edge lists, and refuses tables of data."""

import json

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app
from nashgossip.topology import GraphFileError, read_graph
from nashgossip.topology._support.roles import Roles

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


def edge_list(edges, *columns):
    frame = pd.DataFrame([(f"n{j}", f"n{i}") for j, i in edges], columns=columns)
    return frame.assign(km=RNG.random(len(frame)), cable=RNG.choice(["glass", "copper"], len(frame)), year=7)


def read(frame, folder):
    frame.to_csv(folder / "file.csv", index=False)
    return read_graph(folder / "file.csv", columns=Roles(may_be_data=True))


@pytest.mark.parametrize(
    "columns",
    [
        "site age smoker insured weight label",
        "smoker insured age site label",
        "patient site age label",
        "number ward age pressure",
        "x1 x2 site label",
        "q1 q2 site label",
        "age pressure ward",
        "site date age smoker label",
        "admission_source age site target",
        "site age label",
    ],
)
def test_a_table_of_data_is_refused(columns, tmp_path):
    with pytest.raises(GraphFileError, match="looks like a table of data.*from: "):
        read(PATIENTS[columns.split()], tmp_path)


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
    assert len(read(edge_list(edges, *columns), tmp_path)) == len(nx.Graph(list(edges)))


def test_the_command_refuses_a_table_unless_its_columns_are_named(tmp_path):
    PATIENTS[["site", "age", "smoker", "label"]].to_csv(tmp_path / "patients.csv", index=False)
    command = ["topology", str(tmp_path / "patients.csv"), "--json"]
    refused = CliRunner().invoke(app, command)
    assert refused.exit_code == 2
    assert "topology.columns" in refused.output
    named = CliRunner().invoke(app, [*command, "--set", "topology.columns={from: site, to: smoker}"])
    assert json.loads(named.stdout)["players"] == 6
