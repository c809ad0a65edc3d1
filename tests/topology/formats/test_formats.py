"""Graphs as graph programs, network archives and people write them: the players, who hears whom, and how much."""

import json

import networkx as nx
import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.sections.player_names import PlayerNames
from nashgossip.runners.experiments.sections.topology.graph import file_graph, graph_notes, graph_with_alpha
from nashgossip.runners.experiments.sections.topology.keys import AlphaSection
from nashgossip.topology import GraphFileError, read_graph, write_graph
from nashgossip.topology._support.input_files import Given
from nashgossip.topology._support.roles import Roles


def read(folder, name, text, **options):
    (folder / name).write_bytes(text.encode() if isinstance(text, str) else text)
    return read_graph(folder / name, **options)


def hears(G):
    """(speaker, listener) → weight."""
    both = [] if G.is_directed() else [(i, j, weight) for j, i, weight in G.edges(data="weight")]
    return {(j, i): weight for j, i, weight in [*G.edges(data="weight"), *both]}


VERTICES = '*Network trade\n% made by hand\n*Vertices 3\n1 "Ulm" 0.1 0.2 0.5\n 2 "Bad Ems"\n3 Kiel ic Red\n'


@pytest.mark.parametrize(
    ("below", "expected"),
    [
        ("*Arcs\n*Edges\n1 2 3\n", {("Ulm", "Bad Ems"): 3, ("Bad Ems", "Ulm"): 3}),
        ("*Arcs\n1 2 3\n1 2 2\n3 1\n*Edges\n", {("Ulm", "Bad Ems"): 5, ("Kiel", "Ulm"): 1}),
        ("*Matrix\n0 2 0\n0 0 0\n1 0 0\n", {("Ulm", "Bad Ems"): 2, ("Kiel", "Ulm"): 1}),
    ],
)
def test_pajek(tmp_path, below, expected):
    G = read(tmp_path, "trade.net", VERTICES + below)
    assert list(G) == ["Ulm", "Bad Ems", "Kiel"]
    assert hears(G) == expected


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("*Vertices 2\n*Edges\n1 2\n", "a line for each vertex"),
        (VERTICES + "*Edges\n1 4\n", "the vertex '4'"),
        (VERTICES.replace("Kiel", "Ulm"), "the vertex 'Ulm'"),
        (VERTICES + "*Arcs\n1 2\n*Edges\n2 3\n", "one of .Arcs"),
        (VERTICES + "*Arcslist\n1 2 3\n", "Arcslist"),
    ],
)
def test_pajek_that_cannot_be_meant(tmp_path, text, words):
    with pytest.raises(GraphFileError, match=words):
        read(tmp_path, "trade.net", text)


def test_gml_of_any_program(tmp_path):
    text = """Creator "someone [1]"
    # nodes
    graph [ directed 0 node [ id 7 label "Ulm &#38; Neu-Ulm"
    _pos [ x 1.5 y 2 ] ] node [ id 9 label "Kiel" ]
    edge [ source 7 target 9 value 2 calls 1 ] edge [ source 9 target 7 value 5e-01 calls 7 ] ]"""
    assert hears(read(tmp_path, "towns.gml", text))["Ulm & Neu-Ulm", "Kiel"] == 2.5
    assert hears(read(tmp_path, "towns.gml", text, columns={"weight": "calls"}))["Kiel", "Ulm & Neu-Ulm"] == 8
    with pytest.raises(GraphFileError, match="columns has weight: 'cals', .*: value, calls"):
        read(tmp_path, "towns.gml", text, columns={"weight": "cals"})
    with pytest.raises(GraphFileError, match="cannot be read as GML"):
        read(tmp_path, "broken.gml", "graph [ node [ id 1 ]")


@pytest.mark.parametrize(
    "content",
    [
        {"nodes": [{"name": "Ulm"}, {"name": "Kiel"}], "links": [{"source": 0, "target": 1, "value": 3}]},
        {"nodes": [{"id": "Ulm"}, {"id": "Kiel"}], "links": [{"source": "Ulm", "target": "Kiel", "weight": "3"}]},
    ],
)
def test_json_of_graph_programs(tmp_path, content):
    assert hears(read(tmp_path, "towns.json", json.dumps(content))) == {("Ulm", "Kiel"): 3, ("Kiel", "Ulm"): 3}


@pytest.mark.parametrize(
    "namespace", ["http://www.gexf.net/1.2draft", "http://gexf.net/1.3", "http://www.gexf.net/1.1draft"]
)
def test_gexf_of_any_version(tmp_path, namespace):
    text = f"""<gexf xmlns="{namespace}"><graph defaultedgetype="directed"><nodes><node id="0" label="Ulm"/>
    <node id="1" label="Kiel"/><node id="2" label="Jena"/></nodes><edges><edge source="0" target="1" weight="2"/>
    <edge source="1" target="2" type="undirected"/></edges></graph></gexf>"""
    with pytest.raises(GraphFileError, match="directed and undirected edges"):
        read(tmp_path, "towns.gexf", text)
    found = hears(read(tmp_path, "towns.gexf", text.replace("undirected", "directed")))
    assert found == {("Ulm", "Kiel"): 2, ("Kiel", "Jena"): 1}


def test_a_link_to_an_unknown_node_is_refused(tmp_path):
    with pytest.raises(GraphFileError, match="are ids"):
        read(tmp_path, "a.json", json.dumps({"nodes": [{"name": "Ulm"}], "links": [{"source": "Ulm", "target": 0}]}))
    with pytest.raises(GraphFileError, match="a.gexf"):
        read(tmp_path, "a.gexf", '<gexf><graph><node id="a"/><edge source="a" target="b"/></graph></gexf>')


def test_graphml_attributes_of_unknown_types_are_text(tmp_path):
    text = """<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
        <key id="p" for="node" attr.name="pos" attr.type="vector_float"/>
        <graph><node id="a"><data key="p">0.5, 1.5</data></node></graph></graphml>"""
    assert read(tmp_path, "net.graphml", text).nodes["a"] == {"pos": "0.5, 1.5"}


def test_arrowheads_of_a_drawing_hold(tmp_path):
    def line(j, i, source, target):
        arrows = f'<y:Arrows source="{source}" target="{target}"/>'
        return f'<edge source="{j}" target="{i}"><data key="e"><y:PolyLineEdge>{arrows}</y:PolyLineEdge></data></edge>'

    text = (
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml">'
        '<key for="edge" id="e" yfiles.type="edgegraphics"/><graph edgedefault="directed">'
        + "".join(f'<node id="{name}"/>' for name in "abcd")
        + line("a", "b", "none", "none")
        + "</graph></graphml>"
    )
    assert set(hears(read(tmp_path, "drawing.graphml", text))) == {("a", "b"), ("b", "a")}
    with pytest.raises(GraphFileError, match="different arrowheads"):
        read(tmp_path, "drawing.graphml", text.replace("</graph>", line("b", "c", "none", "standard") + "</graph>"))


def test_names_are_those_that_are_shown_and_a_written_graph_keeps_its_own(tmp_path):
    G = nx.path_graph(4)
    nx.set_node_attributes(G, {0: "Ulm", 1: "Kiel", 2: "Ulm"}, "name")
    nx.write_graphml(G, tmp_path / "towns.graphml")
    assert list(read_graph(tmp_path / "towns.graphml", labels=False)) == [0, 1, 2, 3]
    assert list(nx.Graph(read_graph(tmp_path / "towns.graphml"))) == [0, 1, 2, 3]  # half of them share a name
    G.nodes[3]["name"] = "Jena"
    nx.write_graphml(G, tmp_path / "towns.graphml")
    assert list(read_graph(tmp_path / "towns.graphml")) == ["Ulm (0)", "Kiel", "Ulm (2)", "Jena"]
    write_graph(G, tmp_path / "own.graphml")
    assert list(read_graph(tmp_path / "own.graphml")) == [0, 1, 2, 3]


def test_players_listen_by_weights_that_all_edges_have(tmp_path):
    G = read(tmp_path, "labs.csv", "from,to,weight\na,b,3\nb,c,\nc,a,1\n")
    with pytest.raises(
        ExperimentError, match=r"the edge from 'b' to 'c' has the weight None, .* set alpha.scheme=uniform"
    ):
        graph_with_alpha(G, AlphaSection(), {})
    assert graph_with_alpha(G, AlphaSection(scheme="uniform"), {}).edges["b", "c"]["alpha"] == pytest.approx(0.35)
    G.edges["b", "c"]["weight"] = 1
    assert graph_with_alpha(G, AlphaSection(), {}).edges["b", "a"]["alpha"] == pytest.approx(0.7 * 3 / 4)
    assert "in proportion to the edge weights" in graph_notes(G, load_experiment("ring", ["alpha={}"]), own=True)[-1]


def test_players_are_found_however_blanks_and_accents_are_stored():
    players = ["Ko\u0308ln", "Ulm", 3]
    assert PlayerNames(players).nodes(["K\u00f6ln", " Ulm ", "3"], "alpha.self_weight") == players
    with pytest.raises(ExperimentError, match="names player 'Ulmm'; .* did you mean 'Ulm'?"):
        PlayerNames(players).nodes(["Ulmm"], "alpha.self_weight")


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
@pytest.mark.parametrize("name", ["towns.csv", "towns.graphml", "towns.net"])
def test_other_encodings(tmp_path, name, encoding):
    text = {
        "towns.csv": "from,to\nKöln,Ulm\nUlm,Bünde\n",
        "towns.graphml": '<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph edgedefault="undirected">'
        '<node id="Köln"/><node id="Ulm"/><node id="Bünde"/></graph></graphml>',
        "towns.net": '*Vertices 3\n1 "Köln"\n2 "Ulm"\n3 "Bünde"\n',
    }[name]
    assert list(read(tmp_path, name, text.encode(encoding))) == ["Köln", "Ulm", "Bünde"]


def test_graphml_has_the_encoding_that_it_declares(tmp_path):
    text = '<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph><node id="Łódź"/></graph></graphml>'
    declared = f'<?xml version="1.0" encoding="windows-1250"?>{text}'
    assert list(read(tmp_path, "towns.graphml", declared.encode("cp1250"))) == ["Łódź"]
    with pytest.raises(GraphFileError, match="UTF-8"):
        read(tmp_path, "towns.graphml", text.encode("cp1250"))


@pytest.mark.parametrize("kind", [nx.Graph, nx.DiGraph])
@pytest.mark.parametrize("names", [(10, 2, 7), ("b", (0, 1), 3), (2.0, 1.0, 3.0)])
def test_a_graph_from_python_equals_its_stored_file(kind, names, monkeypatch):
    a, b, c = names
    G = kind([(a, b, {"value": np.float32(0.1)}), (c, a, {"value": 2}), (b, c, {"value": "3", "path": [1]})])
    nx.set_node_attributes(G, dict(zip(names, "xyz", strict=True)), "label")
    given = load_experiment("ring", {"topology": G}).topology.file
    stored = file_graph(Given.of_bytes(given.name, given.content()), None, Roles())
    monkeypatch.delattr(nx, "read_graphml")
    direct = file_graph(given, None, Roles())
    assert type(direct) is type(stored) is kind
    assert list(direct.nodes(data=True)) == list(stored.nodes(data=True))
    assert list(direct.edges(data=True)) == list(stored.edges(data=True))
    assert sorted(weight for *_, weight in direct.edges(data="weight")) == [float(np.float32(0.1)), 2, 3]
