"""Graphs as spreadsheets and drawing programs save them: read as they are meant, or refused with the line shown."""

import json
from pathlib import Path

import networkx as nx
import pytest

from nashgossip.topology import GraphFileError, attach_alpha, read_graph


def read(folder: Path, text: str, name: str = "net.csv", **options: bool) -> nx.Graph:
    (folder / name).write_bytes(text.encode() if isinstance(text, str) else text)
    return read_graph(folder / name, **options)


@pytest.mark.parametrize(
    ("text", "edges"),
    [
        ("from;to;weight\nÅbo;Oslo;2,5\nOslo;Bergen;1\n", {("Åbo", "Oslo"): 2.5, ("Oslo", "Bergen"): 1.0}),
        ('"San Jose","New York",3\n"New York",Lima,1\n', {("San Jose", "New York"): 3.0, ("New York", "Lima"): 1.0}),
        ("id\ttarget\tsource\n7\tb\ta\n8\tc\tb\n", {("a", "b"): None, ("b", "c"): None}),
        ("\ufeffsource,target\r\na,b\r\n\r\nb,c\r\n", {("a", "b"): None, ("b", "c"): None}),
        ("who,whom,weight\na,b,4\nb,c,2\n", {("a", "b"): 4.0, ("b", "c"): 2.0}),
    ],
    ids=["semicolons", "quotes", "columns by name", "Windows", "unknown words above numbers"],
)
def test_tables_are_read_as_they_are_meant(tmp_path: Path, text: str, edges: dict[tuple[str, str], float]) -> None:
    G = read(tmp_path, text)
    assert {frozenset(edge): G.edges[edge].get("weight") for edge in G.edges} == {
        frozenset(edge): weight for edge, weight in edges.items()
    }
    assert "net.csv" in G.graph["read"]


def test_numbers_without_a_name_are_shares_if_they_can_be_and_weights_otherwise(tmp_path: Path) -> None:
    assert read(tmp_path, "a a 0.5\nb b 0.5\na b 0.5\n", "pair.txt").edges["a", "b"] == {"alpha": 0.5}
    assert read(tmp_path, "a b 9\na c 1\n", "hours.txt").edges["a", "b"] == {"weight": 9.0}


def test_a_matrix_says_who_learns_from_whom(tmp_path: Path) -> None:
    G = read(tmp_path, ",a,b,c\na,0,3,0\nb,1,0,0\nc,1,0,0\n")
    assert dict(G.edges) == {("a", "b"): {"weight": 3}, ("b", "a"): {"weight": 1}, ("c", "a"): {"weight": 1}}


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("a,b\nc,\n", "line 2 of .*net.csv is 'c ', expected .* two players"),
        ("a,b,1,2\n", "line 1 of .* has 4 columns .* name the columns in the first line"),
        ("from,to,weight\na,b,much\n", "line 2 of .* has 'much' where a number is expected"),
        ("from,to\na,b,c\n", "line 2 of .* has 3 columns, expected 2"),
        (b"from,to\n\x00\x01,b\n\x00", "is not text in a known encoding; save the file as UTF-8"),
    ],
)
def test_what_cannot_be_meant_is_refused_with_its_line(tmp_path: Path, text: str, words: str) -> None:
    (tmp_path / "net.csv").write_bytes(text if isinstance(text, bytes) else text.encode())
    with pytest.raises(GraphFileError, match=words):
        read_graph(tmp_path / "net.csv")


def test_graph_programs_are_understood(tmp_path: Path) -> None:
    G = nx.relabel_nodes(nx.path_graph(3), {0: "a", 1: "b", 2: "c"})
    nx.write_gml(G, tmp_path / "net.gml")
    nx.write_gexf(G, tmp_path / "net.gexf")
    nx.write_pajek(G, tmp_path / "net.net")
    (tmp_path / "net.json").write_text(json.dumps(nx.node_link_data(G, edges="links")))
    for name in ("net.gml", "net.gexf", "net.net", "net.json"):
        found = read_graph(tmp_path / name)
        assert set(found) == {"a", "b", "c"}, name
        assert {frozenset(edge) for edge in found.edges} == {frozenset("ab"), frozenset("bc")}, name


def test_players_of_a_drawing_have_the_names_that_it_shows_and_lines_go_both_ways_on_request(tmp_path: Path) -> None:
    drawn: nx.DiGraph[str] = nx.DiGraph([("n1", "n0")])
    nx.set_node_attributes(drawn, {"n0": "Mill", "n1": "Port"}, "label")
    nx.write_graphml(drawn, tmp_path / "drawing.graphml")
    assert list(read_graph(tmp_path / "drawing.graphml").edges) == [("Port", "Mill")]
    both = attach_alpha(read_graph(tmp_path / "drawing.graphml", directed=False))
    assert both.has_edge("Mill", "Port")
    assert both.has_edge("Port", "Mill")


def test_whole_numbers_stand_in_their_order(tmp_path: Path) -> None:
    assert list(read(tmp_path, "10 2\n2 1\n", "links.edges")) == [1, 2, 10]


def test_a_player_without_neighbours_plays_alone_if_asked_to(tmp_path: Path) -> None:
    G: nx.Graph[str] = nx.Graph([("a", "b", {"weight": 1.0})])
    G.add_node("c")
    for scheme in ("uniform", "weight", "metropolis"):
        H = attach_alpha(G, 0.4, scheme, isolated="alone")
        assert H.edges["c", "c"]["alpha"] == 1.0
        assert H.edges["a", "b"]["alpha"] > 0
    explicit = attach_alpha(G, scheme="explicit", alpha={("a", "b"): 1.0, ("b", "a"): 1.0}, isolated="alone")
    assert explicit.edges["c", "c"]["alpha"] == 1.0


@pytest.mark.parametrize("comment", ['\n# a 5" disk', '\n% a 5" disk', ' # a 5" disk'])
@pytest.mark.parametrize("mark", [" ", ","])
def test_a_quotation_mark_in_a_comment_hides_no_edge(tmp_path: Path, mark: str, comment: str) -> None:
    text = f"1{mark}2\n2{mark}3{comment}\n3{mark}4\n"
    assert list(read(tmp_path, text, "net.txt").edges) == [(1, 2), (2, 3), (3, 4)]


@pytest.mark.parametrize("text", ['a b\nb c # 5" disk\nc d\n', 'a,b\n"b,c\nc,d\n'])
def test_a_quotation_mark_that_is_never_closed_is_refused_with_its_line(tmp_path: Path, text: str) -> None:
    with pytest.raises(GraphFileError, match="line 2 of .* opens a quotation mark that is never closed"):
        read(tmp_path, text, "net.txt")


def test_a_drawing_without_a_graph_is_refused(tmp_path: Path) -> None:
    with pytest.raises(GraphFileError, match="holds no <graph>"):
        read(tmp_path, '<graphml xmlns:y="yworks"><y:Arrows/></graphml>', "net.graphml")
