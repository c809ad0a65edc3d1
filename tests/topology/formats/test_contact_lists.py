"""Contact lists as static graphs, counts above an edge list, and the attribute types of GraphML."""

import pytest

from nashgossip.topology import GraphFileError, read_graph

CONTACTS = [(100, 11, 12), (120, 12, 13), (140, 11, 12), (160, 13, 14), (180, 14, 11), (200, 12, 13), (220, 11, 13)]
RING = "0 1\n1 2\n2 3\n3 0\n"


def read(folder, text, name="net.txt"):
    (folder / name).write_text(text, encoding="utf-8")
    return read_graph(folder / name)


def weights(graph):
    return {tuple(sorted((j, i))): weight for j, i, weight in graph.edges(data="weight")}


@pytest.mark.parametrize(
    ("header", "line"),
    [
        ("t\ti\tj", "{t}\t{i}\t{j}"),
        ("Ward 3,,\n\nt,i,j", "{t},{i},{j}"),
        ("", "{t} {i} {j}"),
        ("", "{t}\t{i}\t{j}\t1A\tTeachers"),
        ("# src dst time", "{i} {j} 1700000{t}"),
        ("", "1700000{t}000,{i},{j}"),
        ("", "{i} {j} 1 1700000{t}"),
        ("", "{i} {j} 1700000{t} 1700001{t}"),
        ("", "2024-03-01 08:00:00.{t} {i} {j}"),
        ("\ufeffTimestamp;Person;Partner", "{t};{i};{j}"),
        ("start,end,i,j", "{t},9{t},{i},{j}"),
        ("onset,terminus,tail,head", "{t},9{t},{i},{j}"),
        ("time_start,time_end,one,other", "{t},9{t},{i},{j}"),
        ("t,i,j,class,room", "{t},{i},{j},1A,hall"),
        ("source,target,time", "{i},{j},{t}"),
    ],
)
def test_a_contact_list_is_aggregated_and_no_time_is_a_player(tmp_path, header, line):
    text = "\n".join([header, *(line.format(t=t, i=i, j=j) for t, i, j in CONTACTS)]).lstrip("\n")
    graph = read(tmp_path, text, "contacts.dat")
    assert weights(graph) == {(11, 12): 2, (12, 13): 2, (13, 14): 1, (11, 14): 1, (11, 13): 1}
    assert "is the time" in graph.graph["read"]


@pytest.mark.parametrize(
    ("text", "players"),
    [
        ("0 1 2\n0 2 1\n1 2 3\n2 3 1\n3 4 2\n", [0, 1, 2, 3, 4]),
        ("1 11 5\n1 12 3\n2 11 4\n3 12 1\n4 11 2\n", [1, 2, 3, 4, 11, 12]),
        ("0 3 4\n0 4 5\n1 3 5\n1 5 3\n2 4 3\n", [0, 1, 2, 3, 4, 5]),
        ("1 2 1000000000\n2 3 2500000000\n", [1, 2, 3]),
        ("1700000001 1700000002 3\n1700000002 1700000003 4\n", [1700000001, 1700000002, 1700000003]),
        ("s,t,capacity,cost\n1,2,7,8\n2,3,7,9\n", [1, 2, 3]),
        ("t1,t2,goals,year\n1,2,7,8\n2,3,7,9\n", [1, 2, 3]),
        ("id,length,start,end\n7,50,1,2\n8,60,2,3\n", [1, 2, 3]),
    ],
)
def test_other_edge_lists_are_not_contact_lists(tmp_path, text, players):
    graph = read(tmp_path, text)
    assert list(graph) == players
    assert "is the time" not in graph.graph["read"]


@pytest.mark.parametrize("counts", ["4", "4 4", "4\n4", "4 4 4"])
def test_counts_above_an_edge_list_are_skipped(tmp_path, counts):
    graph = read(tmp_path, f"{counts}\n{RING}")
    assert set(weights(graph)) == {(0, 1), (1, 2), (2, 3), (0, 3)}
    assert "line 1 " in graph.graph["read"]


def test_counts_that_are_no_players_are_skipped(tmp_path):
    assert list(read(tmp_path, f"4 5\n{RING}0 2\n")) == [0, 1, 2, 3]
    assert weights(read(tmp_path, "3\n0 1 0\n1 0 2\n0 2 0\n")) == {(0, 1): 1, (1, 2): 2}


def test_counts_that_may_be_an_edge_are_kept_with_a_note(tmp_path):
    graph = read(tmp_path, "3 2\n2 1\n1 0\n")
    assert graph.has_edge(3, 2)
    assert "line 1 is read as an edge, so put # before it if it counts" in graph.graph["read"]


def test_a_wrong_count_is_refused(tmp_path):
    with pytest.raises(GraphFileError, match="line 1 .* is '7', .* the 4 players or 4 edges below it; remove the line"):
        read(tmp_path, f"7\n{RING}")


@pytest.mark.parametrize(
    ("kind", "text", "value"),
    [("vector_float", "0.5, 1.5", "0.5, 1.5"), ("double", "0x1.8p+0", 1.5), ("int", "NA", "NA"), ("boolean", "?", "?")],
)
def test_graphml_attributes_of_other_types_are_kept(tmp_path, kind, text, value):
    graph = read(
        tmp_path,
        f"""<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
        <key id="p" for="node" attr.name="pos" attr.type="{kind}"/>
        <key id="w" for="edge" attr.name="weight" attr.type="double"/>
        <graph edgedefault="undirected"><node id="a"><data key="p">{text}</data></node><node id="b"/>
        <edge source="a" target="b"><data key="w">2.5</data></edge></graph></graphml>""",
        "net.graphml",
    )
    assert (graph.nodes["a"], weights(graph), graph.is_directed()) == ({"pos": value}, {("a", "b"): 2.5}, False)
