"""The roles of the columns of graph files: named by the user, inferred, or asked for."""

import gzip
import random

import networkx as nx
import pytest

from nashgossip.topology import GraphFileError, read_graph
from nashgossip.topology._support.bounded_files import read_bounded

PAIRS = [random.Random(k).sample(range(12), 2) for k in range(120)]


@pytest.fixture
def read(tmp_path):
    def read(text, name="net.csv", **options):
        (tmp_path / name).write_text(text, "utf-8")
        return read_graph(tmp_path / name, **options)

    return read


def table(header, row):
    return "\n".join([header, *(",".join(map(str, row(k, a, b))) for k, (a, b) in enumerate(PAIRS))])


@pytest.mark.parametrize("odd", [(6000, 3, 3), (10, 3, 4), ("NA", 3, 4)])
def test_one_odd_contact_does_not_turn_times_into_players(read, odd):
    graph = read(table("", lambda k, a, b: odd if k == 50 else (5000 + 20 * k, a, b)))
    assert list(graph) == list(range(12))
    assert "read with columns={time: 1, from: 2, to: 3}" in graph.graph["read"]


def test_a_truncated_contact_is_named(read):
    with pytest.raises(GraphFileError, match="line 122 .* has 2 columns, expected 3"):
        read(table("", lambda k, a, b: (5000 + 20 * k, a, b)) + "\n9000,3")


def test_unsorted_numbers_before_two_players_need_roles(read):
    text = table("", lambda k, a, b: (5000 + k * 77 % 120, a, b))
    with pytest.raises(GraphFileError, match="may be a time and two players, .* set columns, as in {time: 1,"):
        read(text)
    assert (len(read(text, columns={"time": 1})), len(read(text, columns={"weight": 3}))) == (12, 132)


@pytest.mark.parametrize(
    ("header", "row"),
    [
        ("t,i,j,age1,age2", lambda k, a, b: (k, a, b, a % 3, b % 3)),
        ("i,j,Ci,Cj", lambda k, a, b: (a, b, "PQR"[a % 3], "PQR"[b % 3])),
        ("age1,age2,badge1,badge2", lambda k, a, b: (a % 3, b % 3, a, b)),
        ("badge1,age1,badge2,age2", lambda k, a, b: (a, a % 3, b, b % 3)),
        ("from_age,to_age,from_tag,to_tag", lambda k, a, b: (a % 3, b % 3, a, b)),
        ("caller,callee,age1,age2", lambda k, a, b: (a, b, a % 3, b % 3)),
        ("flag1,flag2,src_ip,dst_ip", lambda k, a, b: (k % 3, k % 5, a, b)),
        ("team1,team2,goals1,goals2", lambda k, a, b: (a, b, k % 3, k % 5)),
    ],
)
def test_attributes_of_the_ends_are_not_the_players(read, header, row):
    assert list(read(table(header, row))) == list(range(12))


def test_players_may_be_named_by_several_columns(read):
    text = table("h1,m1,h2,m2,age1,age2,day", lambda k, a, b: (a // 4, a % 4, b // 4, b % 4, a % 2, b % 2, k // 50))
    with pytest.raises(GraphFileError, match=r"set columns, as in {from: \[h1, m1\], to: \[h2, m2\]}"):
        read(text)
    assert len(read(text, columns={"from": ["h1", "m1"], "to": ["h2", "m2"]})) == 12


@pytest.mark.parametrize(
    ("text", "columns", "weight"),
    [
        ("callee,caller\nb,a", {"from": "Caller", "to": "callee"}, None),
        ("from,to,weight,calls\na,b,1,7", {"weight": "calls"}, 7),
        ("from,to,value\na,b,7", {"weight": None}, None),
        ("from,to,seconds\na,b,7", {"weight": "seconds"}, 7),
        ("x,,b,a,7", {"from": 4, "to": 3, "weight": 5}, 7),
        ("a b 7", {"weight": None}, None),
        ("a b 0.5", {"weight": 3}, 0.5),
        ("a b {'calls': 7}", {"weight": "calls"}, 7),
        ("0 CONN a b up\n5 CONN a b down\n7 CONN a b up\n9 CONN a b down", None, 2),
    ],
)
def test_roles_select_the_ends_and_the_weight(read, text, columns, weight):
    assert list(read(text, columns=columns, directed=True).edges(data="weight")) == [("a", "b", weight)]


@pytest.mark.parametrize(
    ("columns", "message"),
    [
        (["from"], "expected a mapping such as"),
        ({"form": 1}, "has the role 'form', expected one of from, to"),
        ({"from": 1}, "only one of the roles from and to"),
        ({"time": 0}, "expected a column's name, or its number from 1"),
        ({"time": "when"}, r"'when', which names 0 columns .* \(from, to, n\) or a number from 1 to 3"),
        ({"time": 3, "weight": "n"}, "gives time and weight the same column"),
        ({"time": {"units": "s"}}, "expected only the keys column and unit"),
        ({"event": {"values": 3}}, "values must be a mapping"),
        ({"duration": 3}, "expected a time and one of end, duration and event"),
    ],
)
def test_wrong_roles_are_refused(read, columns, message):
    with pytest.raises(GraphFileError, match=message):
        read("from,to,n\na,b,1", columns=columns)


def test_roles_name_attributes_in_the_formats_of_programs(read):
    text = "\n".join(nx.generate_gml(nx.Graph([("a", "b", {"weight": 1, "calls": 7})])))
    assert read(text, "net.gml", columns={"weight": "calls"}).edges["a", "b"]["weight"] == 7
    with pytest.raises(GraphFileError, match="columns.weight is 'cals', expected an attribute in .*: weight, calls"):
        read(text, "net.gml", columns={"weight": "cals"})


@pytest.mark.parametrize(
    ("part", "message"),
    [(b"1" * 1023 + b"\n", "8 MiB"), (b"1,1\n", "100,000 lines"), (b"1,", "4 MiB in one line")],
    ids=["bytes", "lines", "one line"],
)
def test_decompression_stops_at_the_limit(tmp_path, part, message):
    (tmp_path / "big.gz").write_bytes(gzip.compress(part * (2**20 // len(part))) * 20 + b"never reached")
    with pytest.raises(ValueError, match=f"big.gz holds more than {message}"):
        read_bounded(tmp_path / "big.gz", 8 << 20, 100_000)
