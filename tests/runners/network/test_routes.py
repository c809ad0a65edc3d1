"""Physical networks from files, and the placement of players on their sites."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import ExperimentError, Network, Routes, load_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.network.public_networks import PUBLIC_NETWORKS, is_on_disk
from nashgossip.topology import IgnoredSettingWarning

MATRIX = [[0, 1.5, 2], [3, 0, 4], [5, 6, 0]]
NAMED = ",a,b,c\na,0,1.5,2\nb,3,0,4\nc,5,6,0\n"


@pytest.fixture
def read(tmp_path):
    def read(text, players=range(3), **options):
        (tmp_path / "latencies").write_text(text, "utf-8")
        return Routes.read(tmp_path / "latencies", players, **options)

    return read


@pytest.mark.parametrize(
    "text",
    [
        "0\t1.5\t2\t\n3\t0\t4\t\n5\t6\t0\t\n",
        "# measured in May\n0   1.5 2\n3   0   4\n5   6   0\n",
        ",1.5,2\n3,,4\n5,6,\n",
        NAMED,
        "\ufeffsite;c;a;b\r\na;2;-;1,5\r\nb;4;3;-\r\nc;-;5;6\r\n",
        "a,b,c\n0,1.5,2\n3,0,4\n5,6,0\n",
        "NA,EU,US\n0,1.5,2\n3,0,4\n5,6,0\n",
        '"a" "b" "c"\n"a" 0 1.5 2\n"b" 3 0 4\n"c" 5 6 0\n',
        ",0,1,2\n0,0,1.5,2\n1,3,0,4\n2,5,6,0\n",
        "0,1,2\n0,1.5,2\n3,0,4\n5,6,0\n",
        "0,1500 ms,2 s\n3 s,0,4 s\n5 s,6 s,0\n",
    ],
)
def test_layouts_of_a_matrix(read, text):
    assert read(text).latency.tolist() == MATRIX


def test_round_trips_are_halved_and_rows_are_senders(read):
    routes = read(NAMED, "cab", unit="ms", round_trip=True)
    assert (routes.between("a", "c")[0], routes.between("c", "a")[0]) == (0.001, 0.0025)
    assert Network(routes=routes).in_seconds
    assert routes == read(NAMED, "cab", unit="ms", round_trip=True) != read(NAMED, "cab")


def test_zeros_are_filled_from_the_opposite_direction_or_the_shortest_path(read):
    routes = read("0,0,0\n3,0,4\n0,6,0\n")
    assert routes.latency.tolist() == [[0, 3, 7], [3, 0, 4], [9, 6, 0]]
    assert routes.notes[1].startswith("3 latencies")
    assert read("0,0,0\n3,0,4\n0,6,0\n", fill_zeros=False).latency[0].tolist() == [0, 0, 0]


@pytest.mark.parametrize(
    ("text", "options", "message"),
    [
        ("0,1,2,3\n1,0,2,3\n", {}, "set columns"),
        ("0,1\n1,0\n", {}, "has 2 sites for 3 players"),
        (NAMED, {"players": [0, 1]}, "sample or order"),
        (NAMED, {"assignment": "any"}, "the assignment is 'any'"),
        (NAMED.replace("4", "-4"), {}, "the row b of .* has '-4'"),
        ("0,1,-\n1,0,-\n-,-,0\n", {}, "has no path from site 0 to site 2"),
        (NAMED.replace("4", "slow"), {}, "the row b of .* has 'slow'"),
        (NAMED.replace("4", "4 ms"), {}, "has '1.5', expected a unit"),
        (NAMED.replace("\nc", "\nd"), {}, "has the name 'c'"),
        (NAMED.replace("\nc", "\nb"), {}, "has the name 'b'"),
        (NAMED + ",1,2,3\n", {}, "has the name ''"),
        ("site,a,b\n,0,1\n,1,0\n,2,3\n", {}, "set columns"),
        ("0;1,200\n7;0\n", {}, "may separate thousands"),
        ("0,1,0\n1,0,0\n0,0,0\n", {}, "no path from site 0 to site 2.* fill_zeros"),
        ("", {}, "holds no latencies"),
        (NAMED, {"unit": "km"}, "the unit 'km'"),
        (NAMED, {"capacity": 5}, "per_km and capacity need a graph with distances"),
        (NAMED, {"players": ["a", "bb"]}, "has no site 'bb'"),
        (NAMED, {"assignment": {7: "a"}}, "the assignment names player '7'"),
        (NAMED, {"assignment": {0: "a"}}, "the assignment has no site for players"),
        (NAMED, {"assignment": {"a": [0], "b": [0]}}, "player '0', expected one site"),
    ],
)
def test_invalid_input_is_refused(read, text, options, message):
    with pytest.raises(ValueError, match=message):
        read(text, **options)


@pytest.mark.parametrize(
    "text",
    [
        "Source,a,b,c\na,,1,\nb,1,,2\nc,N/A,-,\n",
        "Source,a,b\na,,1\nb,1,\nc,3,2\n",
        "Source,a,b,c\na,,1,3\nc,3,2,\n",
        "Source,a,b,c\na,,,\nb,1 s,,\nc,3 s,2 s,\n",
        "0,1,3\n,0,2\n,,0\n",
    ],
)
@pytest.mark.parametrize("fill_zeros", [True, False])
def test_missing_cells_rows_and_columns_are_estimated(read, text, fill_zeros):
    assert read(text, fill_zeros=fill_zeros).latency.tolist() == [[0, 1, 3], [1, 0, 2], [3, 2, 0]]


def test_a_matrix_may_have_many_more_rows_than_columns(read):
    text = "Source,a,b\na,,1\nb,1,\nc,2,3\nd,4,5\ne,6,7\n"
    routes = read(text, "abcde")
    assert routes.latency[2].tolist() == [2, 3, 0, 6, 8]


@pytest.mark.parametrize(
    "text", [",{0},{1},{2}\n{0},0,10,25\n{2},26,22,0", "site,{0},{1}\n{0},0,10\n{1},12,0\n{2},25,22"]
)
def test_a_numbered_site_may_lack_its_row_or_its_column_like_a_named_one(read, text):
    assert read(text.format(*"123"), "123").latency.tolist() == read(text.format(*"abc"), "abc").latency.tolist()


def test_a_frame_holds_latencies():
    frame = pd.DataFrame(MATRIX, index=list("abc"), columns=list("abc"))
    plan = load_experiment("ring", {"network.sites": {"file": frame, "assignment": "even"}})
    assert prepare(plan, examined=False).engine.network.routes.latency.tolist() == MATRIX


def test_assignments(read):
    assert read(NAMED, assignment={"c": [0, 2], "default": "b"}).sites == {0: 2, 1: 1, 2: 2}
    assert list(read(NAMED, range(6), assignment="even").sites.values()) == [0, 0, 1, 1, 2, 2]
    first, again, other = (Routes.read("generated-aws", range(9), assignment="sample", seed=k).sites for k in (0, 0, 1))
    assert first == again != other
    assert len(set(first.values())) == 9


def test_regions():
    routes = Routes.read({"eu": {"us": 40}}, range(4), assignment="even", within=2)
    assert [routes.between(2, k)[0] for k in (0, 3)] == [40, 2]
    assert Routes.read({"eu": {"us": 40, "asia": 90}}, range(3)).between(1, 2)[0] == 130


def test_physical_network_follows_shortest_paths(tmp_path):
    graph, file = nx.Graph(), tmp_path / "net.graphml"
    graph.add_weighted_edges_from([("a", "b", 100), ("b", "c", 0), ("a", "c", 500)], weight="distance")
    nx.write_graphml(graph, file)
    routes = Routes.read(file, "abc", per_km="10 us", capacity="8 kbit/s")
    assert routes.between("a", "c") == pytest.approx((0.001, 500))
    assert routes.between("c", "b") == pytest.approx((0, 1000))
    graph.add_node("d")
    nx.write_graphml(graph, file)
    with pytest.raises(ValueError, match="has no path from a to d"):
        Routes.read(file, "abc")
    graph.add_edge("a", "d")
    nx.write_graphml(graph, file)
    with pytest.raises(ValueError, match="the link from a to d in .* needs a .distance"):
        Routes.read(file, "abc")


def test_missing_public_network_is_generated_on_request_with_a_warning(tmp_path, monkeypatch):
    monkeypatch.setenv("NASHGOSSIP_DATA", str(tmp_path))
    monkeypatch.setattr("pooch.os_cache", lambda name: tmp_path)
    sites = "network.sites={file: gaia, assignment: sample, if_missing: generate}"
    plan = load_experiment("ring", ["play.runner=virtual", sites])
    assert "file: generated-gaia" in dump_experiment(plan)
    with pytest.warns(IgnoredSettingWarning, match="gaia was not found, so the results are for a generated network"):
        assert prepare(plan, examined=False).engine.network.routes.latency.shape == (11, 11)


def test_misspelt_network_lists_the_public_ones():
    with pytest.raises(ExperimentError, match="network.sites: there is no file planetlabs, .* planetlab, seattle"):
        prepare(load_experiment("ring", ["play.runner=virtual", "network.sites=planetlabs"]))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["planetlab", "seattle"])
def test_public_matrices(name):
    if not is_on_disk(name):
        pytest.skip(f"{name} is not in NASHGOSSIP_DATA")
    latency = Routes.read(name, range(PUBLIC_NETWORKS[name].sites)).latency
    between = latency[~np.eye(len(latency), dtype=bool)]
    assert between.min() > 0
    assert np.median(between) == pytest.approx({"planetlab": 0.135, "seattle": 0.21}[name] / 2, rel=1e-3)


@pytest.mark.parametrize(
    ("header", "line", "columns"),
    [
        ('"source","destination","timestamp","min","avg","max"', '"{a}","{b}","2020-07-19 00:00:00",1,{x},9', None),
        ("rtt;dst;src", "{x};{b};{a}", None),
        ("", "{a} {b} {x}", None),
        ("p,q,r,s", "7,{x},{b},{a}", {"from": "s", "to": "r", "latency": 2}),
    ],
)
def test_layouts_of_a_list(read, header, line, columns):
    lines = [line.format(a=a + 8, b=b + 8, x=MATRIX[a][b]) for a in (2, 0, 1) for b in range(3) if a != b]
    routes = read("\n".join([header, *lines]), columns=columns)
    assert routes.latency.tolist() == MATRIX
    assert "read with columns={" in routes.notes[0]


def test_a_list_may_repeat_omit_and_fail_measurements(read):
    routes = read("from,to,delay_ms\na,b,1\na,b,2\na,b,90\na,b,-1\nb,c,4\na,c,\n", "abc")
    assert routes.latency * 1000 == pytest.approx(np.array([[0, 2, 6], [2, 0, 4], [6, 4, 0]]))
    assert read("from,to,rtt_min\na,b,3", "ab", columns={"latency": 3}).latency[0, 1] == 3
    for three_by_three in ("from,to,delay\n0,1,5\n0,2,6\n1,2,7", "a,b,5\na,c,6\nb,c,7"):
        assert read(three_by_three).latency.tolist() == [[0, 5, 6], [5, 0, 7], [6, 7, 0]]


@pytest.mark.parametrize(
    ("text", "columns", "message"),
    [
        ("from,to,min,max\na,b,1,2", None, "column of latency.*set columns"),
        ("from,to,km\na,b,1", None, "column of latency"),
        ("from,to,rtt\na,b,1\nc,d,1", None, "no path from a to c, also through other sites"),
        ("from,to,rtt\na,b,1\nc,,1", None, "line 3 of .* is incomplete"),
        ("from,to,rtt\na,b,1\nb,c,1e999", None, "line 3 of .* is incomplete"),
        ("from,to,rtt\na,b,1 ms\nb,c,1", None, "line 3 of .* expected a unit"),
        ("from,to,rtt\na,b,-1", None, "latencies of 0 sites"),
        ("p,q,r\na,b,1", {"latency": "r"}, "column of from and to"),
        pytest.param("from,to,rtt" + "".join(f"\n0,{k},1" for k in range(5001)), None, "1 to 5,000", id="large"),
    ],
)
def test_invalid_lists_are_refused(read, text, columns, message):
    with pytest.raises(ValueError, match=message):
        read(text, columns=columns)


def test_link_lengths_follow_from_coordinates(tmp_path):
    graph, file, degree = nx.path_graph("abcd"), tmp_path / "map.gml", 6371 * np.pi / 180

    def lengths(**columns):
        nx.write_gml(graph, file)
        return np.diag(Routes.read(file, "abcd", per_km=1, columns=columns).latency, 1)

    for site, east in {"a": 175, "b": -175, "d": -171}.items():
        graph.add_node(site, Latitude=0, Longitude=east, x=east / 2)
    with pytest.raises(ValueError, match="the link from b to c in .* `latitude`"):
        lengths()
    graph.add_node("c", Latitude=0, Longitude=-173, x=-86.5)
    assert lengths() == pytest.approx(degree * np.array([10, 2, 2]))
    graph.add_edge("a", "b", length="7")
    assert lengths(distance="length", longitude="x") == pytest.approx([7, degree, degree])
    with pytest.raises(ValueError, match="the link from a to b"):
        lengths(latitude="Longitude")
    with pytest.raises(ValueError, match="columns applies to a file of your own"):
        Routes.read("generated-gaia", range(11), columns={"distance": "length"})


def test_an_edge_list_with_distances_is_a_map(tmp_path):
    (tmp_path / "links.csv").write_text("a,b,5\nb,c,7\nb,c,9")
    assert Routes.read(tmp_path / "links.csv", "abc", per_km=1, columns={"distance": 3}).latency[0, 2] == 12
