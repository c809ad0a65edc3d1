"""Graphs as graph programs, network archives and people write them: the players, who hears whom, and how much."""

import json

import networkx as nx
import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.sections.player_names import PlayerNames
from nashgossip.runners.experiments.sections.topology.graph import graph_notes, graph_with_alpha
from nashgossip.runners.experiments.sections.topology.keys import AlphaSection
from nashgossip.topology import GraphFileError, mixing_matrix, read_graph, write_graph


def read(folder, name, text, **options):
    (folder / name).write_bytes(text.encode() if isinstance(text, str) else text)
    return read_graph(folder / name, **options)


def hears(G):
    """(speaker, listener) → weight."""
    both = [] if G.is_directed() else [(i, j, weight) for j, i, weight in G.edges(data="weight")]
    return {(j, i): weight for j, i, weight in [*G.edges(data="weight"), *both]}


VERTICES = '*Network trade\n% made by hand\n*Vertices 4\n1 "Ulm" 0.1 0.2 0.5\n 2 "Bad Ems"\n3 Kiel ic Red\n'


@pytest.mark.parametrize(
    ("below", "expected"),
    [
        ("*Arcs\n*Edges\n1 2 3\n", {("Ulm", "Bad Ems"): 3, ("Bad Ems", "Ulm"): 3}),
        ('*arcs :1 "sells"\n1 2 3 c Blue\n*edges\n3 4\n', {("Ulm", "Bad Ems"): 3, ("Kiel", "4"): 1, ("4", "Kiel"): 1}),
        ("*Arcs\n1 2 3\n1 2 2\n", {("Ulm", "Bad Ems"): 5}),
        ("*Arcslist\n2 1 3 4\n", {("Bad Ems", "Ulm"): 1, ("Bad Ems", "Kiel"): 1, ("Bad Ems", "4"): 1}),
        ("*Edgeslist\n1 3\n", {("Ulm", "Kiel"): 1, ("Kiel", "Ulm"): 1}),
        ("*Matrix\n0 2 0 0\n0 0 0 0\n0 0 0 1\n0 0 0 0\n", {("Ulm", "Bad Ems"): 2, ("Kiel", "4"): 1}),
    ],
    ids=["edges after empty arcs", "arcs and edges", "two relations", "list of arcs", "list of edges", "matrix"],
)
def test_pajek(tmp_path, below, expected):
    G = read(tmp_path, "trade.net", VERTICES + below)
    assert list(G) == ["Ulm", "Bad Ems", "Kiel", "4"]
    assert hears(G) == expected


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("*Vertices 5 2\n*Edges\n1 3\n", "is a two-mode network .* expected players of one kind"),
        ("*Vertices 2\n*Edges\n1 3\n", "line 3 of .* is '1 3', expected vertices from 1 to 2"),
        ("*Vertices 2\n*Arcs\n1 2 heavy\n", "line 3 of .* expected two vertices and a number"),
        ("*Vertices 2\n*Matrix\n1 2 3\n", "line 3 of .* expected 2 numbers"),
        ("1 2\n", "has no .Vertices"),
    ],
)
def test_pajek_that_cannot_be_meant(tmp_path, text, words):
    with pytest.raises(GraphFileError, match=words):
        read(tmp_path, "trade.net", text)


def test_gml_of_any_program(tmp_path):
    text = """Creator "someone [1]"
    # nodes
    graph [ _note "a
    b" directed 0 node [ id 7 label "Ulm &#38; Neu-Ulm" _pos [ x 1.5 y 2 ] ] node [ id 9 label "Kiel" ]
    edge [ source 7 target 9 value 2 ] edge [ source 9 target 7 value 0.5 ] ]"""
    G = read(tmp_path, "towns.gml", text)
    assert hears(G) == {("Ulm & Neu-Ulm", "Kiel"): 2.5, ("Kiel", "Ulm & Neu-Ulm"): 2.5}
    for broken, words in (
        ("graph [ node [ id 1 ]", "ends within brackets"),
        ("graph [ ] ]", "line 1 of .* is not valid GML"),
    ):
        with pytest.raises(GraphFileError, match=words):
            read(tmp_path, "broken.gml", broken)


@pytest.mark.parametrize(
    "content",
    [
        {"nodes": [{"name": "Ulm"}, {"name": "Kiel"}], "links": [{"source": 0, "target": 1, "value": 3}]},
        {"nodes": [{"id": "Ulm"}, {"id": "Kiel"}], "links": [{"source": "Ulm", "target": "Kiel", "weight": "3"}]},
        {
            "nodes": [{"id": 4, "label": "Ulm"}, {"id": 5, "label": "Kiel"}],
            "edges": [{"from": 4, "to": 5, "weight": 3}],
        },
        {"graph": {"nodes": {"Ulm": {}, "Kiel": {}}, "edges": [{"source": "Ulm", "target": "Kiel", "weight": 3}]}},
        {
            "elements": {
                "nodes": [{"data": {"id": "u", "name": "Ulm"}}, {"data": {"id": "k", "name": "Kiel"}}],
                "edges": [{"data": {"source": "u", "target": "k", "weight": 3}}],
            }
        },
    ],
    ids=["d3 by number", "d3 by id", "vis", "JSON Graph Format", "Cytoscape"],
)
def test_json_of_graph_programs(tmp_path, content):
    assert hears(read(tmp_path, "towns.json", json.dumps(content))) == {("Ulm", "Kiel"): 3, ("Kiel", "Ulm"): 3}


@pytest.mark.parametrize(
    "namespace", ["http://www.gexf.net/1.2draft", "http://gexf.net/1.3", "http://www.gexf.net/1.1draft"]
)
def test_gexf_with_one_way_and_two_way_edges(tmp_path, namespace):
    text = f"""<gexf xmlns="{namespace}"><graph defaultedgetype="directed"><nodes><node id="0" label="Ulm"/>
    <node id="1" label="Kiel"/><node id="2" label="Jena"/></nodes><edges><edge source="0" target="1" weight="2"/>
    <edge source="1" target="2" type="undirected"/></edges></graph></gexf>"""
    found = hears(read(tmp_path, "towns.gexf", text))
    assert found == {("Ulm", "Kiel"): 2, ("Kiel", "Jena"): 1, ("Jena", "Kiel"): 1}


def test_arrowheads_of_a_drawing_hold(tmp_path):
    def line(j, i, source, target):
        arrows = f'<y:Arrows source="{source}" target="{target}"/>'
        return f'<edge source="{j}" target="{i}"><data key="e"><y:PolyLineEdge>{arrows}</y:PolyLineEdge></data></edge>'

    text = (
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml">'
        '<key for="edge" id="e" yfiles.type="edgegraphics"/><graph edgedefault="directed">'
        + "".join(f'<node id="{name}"/>' for name in "abcd")
        + line("a", "b", "none", "none")
        + line("b", "c", "none", "standard")
        + line("c", "d", "standard", "none")
        + "</graph></graphml>"
    )
    assert set(hears(read(tmp_path, "drawing.graphml", text))) == {("a", "b"), ("b", "a"), ("b", "c"), ("d", "c")}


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


@pytest.mark.parametrize(
    "head",
    [
        "origin,destination,km",
        "Von,Nach,km",
        "émetteur,récepteur,km",
        "Source ID,Target ID,km",
        "station_a,station_b,km",
        "FromNodeId,ToNodeId,km",
        "Exports 2024\norigen,destino,km",
    ],
)
def test_a_first_line_that_names_columns_makes_no_players(tmp_path, head):
    G = read(tmp_path, "lines.csv", f"{head}\nUlm,Kiel,700\nKiel,Jena,500\n")
    assert set(G) == {"Ulm", "Kiel", "Jena"}
    assert "does not affect the weights" in G.graph["read"]


def test_a_first_line_that_may_be_either_is_asked_about(tmp_path):
    lines = "Ulm,Kiel\nKiel,Jena\nJena,Ulm\n"
    with pytest.raises(GraphFileError, match="line 1 of .* may name two columns or two players, 'Malta' and 'Gozo'"):
        read(tmp_path, "lines.csv", f"Malta,Gozo\n{lines}")
    assert len(read(tmp_path, "lines.csv", f"from,to\nMalta,Gozo\n{lines}")) == 5
    assert len(read(tmp_path, "lines.csv", f"#Malta,Gozo\n{lines}")) == 3


def test_contacts_are_counted_and_lines_back_are_the_same_edge(tmp_path):
    G = read(tmp_path, "calls.csv", "from,to,day\nUlm,Kiel,Mon\nKiel,Ulm,Tue\nUlm,Kiel,Wed\nKiel,Jena,Mon\n")
    assert (G.edges["Ulm", "Kiel"]["weight"], G.edges["Kiel", "Jena"]["weight"]) == (3, 1)
    assert "1 edges occur more than once, such as ('Ulm', 'Kiel'): they are counted" in G.graph["read"]
    G = read(tmp_path, "trade.csv", "from,to,weight\nUlm,Kiel,2\nUlm,Kiel,3\nKiel,Jena,1\n")
    assert G.edges["Ulm", "Kiel"]["weight"] == 5
    G = read(tmp_path, "trade.csv", "from,to,weight\nUlm,Kiel,2\nUlm,Kiel,\nKiel,Jena,1\n")
    assert "weight" not in G.edges["Ulm", "Kiel"]  # whoever plays with it is told
    assert set(hears(read(tmp_path, "ends.txt", "a b\nb a\nb c\n")).values()) == {None}


@pytest.mark.parametrize(
    "text",
    [
        "0 1 1 0\n1 0 0 0\n1 0 0 1\n0 0 1 0\n",
        "0.0e+00 1.0e+00 1.0e+00\n1.0e+00 0.0e+00 0.0e+00\n1.0e+00 0.0e+00 0.0e+00\n",
        "a;b;c\n0;1;1\n1;0;0\n1;0;0\n",
        '"a" "b" "c"\n"a" 0 1 1\n"b" 1 0 0\n"c" 1 0 0\n',
        ";b;c;a;remark\na;1;1;0;x\nb;0;0;1;\nc;0;0;1;\n",
    ],
    ids=["four", "numpy", "names above", "R", "another order"],
)
def test_matrices(tmp_path, text):
    G = read(tmp_path, "net.csv" if ";" in text else "net.txt", text)
    first, second, third = list(G)[:3]
    assert {(first, second), (second, first), (first, third), (third, first)} <= set(G.edges)
    assert len(G) == (4 if text.startswith("0 1") else 3)


def test_a_mixing_matrix_comes_back(tmp_path):
    np.savetxt(tmp_path / "mixing.txt", W := np.array([[0.5, 0.3, 0.2], [0.1, 0.9, 0], [0.25, 0.25, 0.5]]))
    assert np.allclose(mixing_matrix(read_graph(tmp_path / "mixing.txt")), W)


@pytest.mark.parametrize("name", ["Berne", "Ulm"])
def test_a_matrix_with_a_name_that_is_not_above_or_comes_again_is_refused(tmp_path, name):
    with pytest.raises(
        GraphFileError, match=f"line 3 of .* begins with '{name}', expected a name that also stands above"
    ):
        read(tmp_path, "net.csv", f",Ulm,Bern\nUlm,0,1\n{name},1,0\n")


def test_a_number_sign_begins_a_comment_or_stands_in_a_name(tmp_path):
    G = read(tmp_path, "wards.csv", "# who knows whom\n% twice\nHub,Ward #1 # the old one\nHub,Ward # 2\n")
    assert list(G) == ["Hub", "Ward #1", "Ward # 2"]


def test_numbers_as_people_write_them(tmp_path):
    G = read(tmp_path, "trade.csv", "von;nach;Gewicht\na;b;1.234,5\nb;c;12,25\nc;a;\u00a03\n")
    assert [weight for *_, weight in G.edges(data="weight")] == [1234.5, 3, 12.25]
    with pytest.raises(GraphFileError, match="line 2 of .* has 1,234, which may be 1234 or 1.2340"):
        read(tmp_path, "trade.csv", "von;nach;Gewicht\na;b;1,234\n")


def test_a_directed_column_and_what_overrules_it(tmp_path):
    text = "Source,Target,Type\na,b,Directed\nb,c,Undirected\n"
    assert set(read(tmp_path, "net.csv", text).edges) == {("a", "b"), ("b", "c"), ("c", "b")}
    assert not read(tmp_path, "net.csv", text, directed=False).is_directed()


def test_players_listen_by_weights_that_all_edges_have(tmp_path):
    G = read(tmp_path, "labs.csv", "from,to,weight\na,b,3\nb,c,\nc,a,1\n")
    with pytest.raises(ExperimentError, match=r"the edge from 'b' to 'c' has no weight, .* set alpha.scheme=uniform"):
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


@pytest.mark.parametrize("encoding", ["utf-16", "cp1252", "utf-8-sig"])
@pytest.mark.parametrize("name", ["towns.csv", "towns.graphml", "towns.net"])
def test_other_encodings(tmp_path, name, encoding):
    text = {
        "towns.csv": "from,to\nKöln,Ulm\nUlm,Bünde\n",
        "towns.graphml": '<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph edgedefault="undirected">'
        '<node id="Köln"/><node id="Ulm"/><node id="Bünde"/></graph></graphml>',
        "towns.net": '*Vertices 3\n1 "Köln"\n2 "Ulm"\n3 "Bünde"\n',
    }[name]
    assert list(read(tmp_path, name, text.encode(encoding))) == ["Köln", "Ulm", "Bünde"]


def test_graphml_in_a_central_european_encoding(tmp_path):
    towns = ["Łódź", "Gdańsk", "Białystok"]
    nodes = "".join(f'<node id="{town}"/>' for town in towns)
    text = f'<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph>{nodes}</graph></graphml>'
    assert list(read(tmp_path, "towns.graphml", text.encode("cp1250"))) == towns


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        ("", set()),
        ('<edge source="b" target="c"/>', {("b", "c"), ("c", "b")}),
        ('<edge source="a" target="b" directed="true"/>', {("a", "b")}),
    ],
)
def test_a_one_way_edge_in_undirected_graphml_keeps_its_direction(tmp_path, other, expected):
    text = (
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph edgedefault="undirected">'
        f'<node id="a"/><node id="b"/><node id="c"/><edge source="b" target="a" directed="true"/>{other}'
        "</graph></graphml>"
    )
    assert set(hears(read(tmp_path, "net.graphml", text))) == {("b", "a"), *expected}
