"""Edge lists, contact lists and matrices as people save them are read as they are meant, or refused by their cause."""

import random

import numpy as np
import pytest

from nashgossip.topology import GraphFileError, mixing_matrix, read_graph

CONTACTS = [(100, 11, 12), (120, 12, 13), (140, 11, 12), (160, 13, 14), (180, 14, 11), (200, 12, 13), (220, 11, 13)]
RING = "0 1\n1 2\n2 3\n3 0\n"


@pytest.fixture
def read(tmp_path):
    def read(text, **options):
        (tmp_path / "net.txt").write_bytes(text.encode() if isinstance(text, str) else text)
        return read_graph(tmp_path / "net.txt", **options)

    return read


def weights(graph):
    return {tuple(sorted((j, i))): weight for j, i, weight in graph.edges(data="weight")}


@pytest.mark.parametrize(
    ("text", "edges"),
    [
        ("from;to;weight\nÅbo;Oslo;2,5\nOslo;Bergen;1\n", {("Oslo", "Åbo"): 2.5, ("Bergen", "Oslo"): 1}),
        ('"San Jose","New York",3\n"New York",Lima,1\n', {("New York", "San Jose"): 3, ("Lima", "New York"): 1}),
        ("id\ttarget\tsource\n7\tb\ta\n8\tc\tb\n", {("a", "b"): None, ("b", "c"): None}),
        ("\ufeffSource ID,TargetId,\r\na,b,\r\n\r\nb,c,\r\n", {("a", "b"): None, ("b", "c"): None}),
        ("from,to\nKöln,Ulm\n".encode("utf-16"), {("Köln", "Ulm"): None}),
        ("who,whom,call count\na,b,4\nb,c,2\n", {("a", "b"): 4, ("b", "c"): 2}),
        (",child,parent,km\n0,1,0,7\n1,2,1,8\n", {(0, 1): None, (1, 2): None}),
        ("node1,node2\nnode2,node3\n", {("node1", "node2"): None, ("node2", "node3"): None}),
        ("# who\n% whom\nHub,Ward #1 # old\nHub,Ward # 2\n", {("Hub", "Ward #1"): None, ("Hub", "Ward # 2"): None}),
        ("a b\nb a\nb c\n", {("a", "b"): None, ("b", "c"): None}),
        ("from,to,weight\na,b,2\na,b,3\nb,c,1\n", {("a", "b"): 5, ("b", "c"): 1}),
        ("from,to,day\na,b,Mon\nb,a,Tue\nb,c,Mon\n", {("a", "b"): 2, ("b", "c"): 1}),
        ("0 CONN a b up\n5 CONN a b down\n7 CONN a b up\n9 CONN b c down", {("a", "b"): 2, ("b", "c"): 1}),
        ("0 1 2\n0 2 1\n1 2 3\n2 3 1\n", {(0, 1): 2, (0, 2): 1, (1, 2): 3, (2, 3): 1}),
        ("1 2 1000000000\n2 3 1500000000\n", {(1, 2): 1e9, (2, 3): 1.5e9}),
        ("1.0,2.0,0.1\n2.0,10.0,0.7\n", {(1, 2): 0.1, (2, 10): 0.7}),
    ],
)
def test_lists_are_read_as_they_are_meant(read, text, edges):
    graph = read(text)
    assert weights(graph) == edges
    assert "read with columns={" in graph.graph["read"]


@pytest.mark.parametrize(
    ("header", "line"),
    [
        ("t\ti\tj", "{t}\t{i}\t{j}"),
        ("", "{t} {i} {j}"),
        ("# src dst time", "{i} {j} 1700000{t}"),
        ("", "1700000{t}000,{i},{j}"),
        ("Timestamp;Person;Partner", "{t};{i};{j}"),
        ("time_start,time_end,one,other", "{t},9{t},{i},{j}"),
        ("t,i,j,class,room", "{t},{i},{j},1A,hall"),
    ],
)
def test_contacts_are_counted_and_no_time_is_a_player(read, header, line):
    graph = read("\n".join([header, *(line.format(t=t, i=i, j=j) for t, i, j in CONTACTS)]))
    assert weights(graph) == {(11, 12): 2, (12, 13): 2, (13, 14): 1, (11, 14): 1, (11, 13): 1}


def test_one_odd_contact_does_not_turn_times_into_players(read):
    rows = [(5000 + 20 * k, *random.Random(k).sample(range(12), 2)) for k in range(120)]
    rows[50] = (6000, 3, 3)
    assert list(read("\n".join(f"{t} {i} {j}" for t, i, j in rows))) == list(range(12))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a,b\nb,\n", "line 2 of net.txt has '', expected the name of a player"),
        ("from,to,weight\na,b,much\n", "line 2 of net.txt has 'much', expected a number"),
        ("from;to;weight\na;b;1,234\n", "line 2 .* may separate thousands"),
        ("from;to;weight\na;b;1.234\nb;c;2,5\n", "line 3 .* may separate thousands"),
        ("from,to\n1,a,b\n", "names fewer columns"),
        ("12\nfrom,to\na,b\n", "if it is a title or a count"),
        ("hospital_a,hospital_b\nUlm,Kiel\nKiel,Jena\n", "'hospital_a' and 'hospital_b', which may be names"),
        (f"4\n{RING}", "put # before it"),
        (f"4 4\n{RING}", "put # before it"),
        ("a,b,1,2\n", "set columns"),
        ("site,age,label\na,70,ill\nb,31,well\n", "set columns"),
        ("age1,age2,badge1,badge2\n1,2,7,8\n2,1,8,9\n", "set columns"),
        ("s,t,capacity\n1,2,1\n2,3,2\n", "set columns"),
        ("0 3 4\n0 4 5\n1 3 5\n1 5 3\n2 4 3\n", "may have a time and two players"),
        ("Source,Target,Type\na,b,Directed\nb,c,Undirected\n", "type: null"),
        (",Ulm,Bern\nUlm,0,1\nBerne,1,0\n", "has the name 'Bern'"),
        (",Ulm,Bern\nUlm,0,1\nUlm,1,0\n", "has the name 'Ulm'"),
    ],
)
def test_an_unclear_table_is_refused(read, text, message):
    with pytest.raises(GraphFileError, match=message):
        read(text)


@pytest.mark.parametrize(
    ("text", "columns", "data"),
    [
        ("callee,caller\nb,a", {"from": "Caller", "to": "callee"}, {}),
        ("from,to,weight,calls\na,b,1,7", {"weight": "calls"}, {"weight": 7}),
        ("from,to,value\na,b,7", {"weight": None}, {}),
        ("x,,b,a,7", {"from": 4, "to": 3, "weight": 5}, {"weight": 7}),
        ("a b 7", {"weight": None}, {}),
        ("a b 0.5", {"alpha": 3}, {"alpha": 0.5}),
        ("a b {'calls': 7}", {"weight": "calls"}, {"weight": 7}),
    ],
)
def test_roles_select_the_ends_and_the_weight(read, text, columns, data):
    assert list(read(text, columns=columns, directed=True).edges(data=True)) == [("a", "b", data)]


def test_a_list_joins_columns(read):
    assert list(read("h1,m1,h2,m2\nP,1,Q,1", columns={"from": ["h1", "m1"], "to": ["h2", "m2"]})) == ["P 1", "Q 1"]


@pytest.mark.parametrize(
    "columns",
    [{"form": 1}, {"time": 0}, {"time": "when"}, {"time": 3, "weight": "n"}, {"time": {"units": "s"}}, {"to": None}],
)
def test_wrong_roles_are_refused(read, columns):
    with pytest.raises(GraphFileError, match="columns"):
        read("from,to,n\na,b,1", columns=columns)


def test_gephi_states_the_direction(read):
    text = "Source,Target,Type\na,b,Directed\n"
    assert read(text).is_directed()
    assert not read(text, directed=False).is_directed()


@pytest.mark.parametrize(
    "text",
    [
        "0 1 1\n1 0 0\n0 1 0\n",
        "a;b;c\n0;1;1\n1;0;0\n0;1;0\n",
        '"a" "b" "c"\n"a" 0 1 1\n"b" 1 0 0\n"c" 0 1 0\n',
        ";b;c;a\na;1;1;0\nb;0;0;1\nc;1;;0\n",
        ",0,1,2\n0,0,1,1\n1,1,0,0\n2,0,1,0\n",
    ],
)
def test_the_rows_of_a_matrix_are_senders(read, text):
    graph = read(text)
    a, b, c = graph
    assert set(graph.edges) == {(a, b), (a, c), (b, a), (c, b)}


def test_a_mixing_matrix_comes_back(tmp_path):
    np.savetxt(tmp_path / "mixing.txt", W := np.array([[0.5, 0.3, 0.2], [0.1, 0.9, 0], [0.25, 0.25, 0.5]]))
    assert np.array_equal(mixing_matrix(read_graph(tmp_path / "mixing.txt")), W)
